"""Numbers of pods in topology domains, by the value of the label that nodes of a domain have in common."""

from collections import ChainMap
from collections.abc import Mapping

Numbers = Mapping[str, int]


def with_number(numbers: Numbers, domain: str, number: int) -> Numbers:
    """The numbers with another one for a domain. This takes no longer if there are many, as each node may be a domain."""
    changes, unchanged = numbers.maps if isinstance(numbers, ChainMap) else ({}, numbers)
    return ChainMap({**changes, domain: number}, unchanged)  # type: ignore[arg-type] # only the first one is written to
