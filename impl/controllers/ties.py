"""Ties: where Kubernetes goes by random uids, by the order of a map or by ages, a controller asks which candidates to take."""

from collections.abc import Callable, Sequence
from typing import Any

Pick = Callable[[Sequence[Any], int], Sequence[Any]]
"""Takes so many of equally good candidates, or all if there are fewer. An explorer passes one that records the alternatives."""


def first(candidates: Sequence[Any], count: int) -> Sequence[Any]:
    """Take the first candidates, as a running controller does."""
    return candidates[:count]
