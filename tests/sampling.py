"""Ways to run only a part of the cases."""

import re
from collections.abc import Collection, Iterable
from itertools import cycle, islice, product
from typing import Any

import pytest


def sample(values: Iterable[Any], quick: Collection[Any]) -> list[Any]:
    """Return all values as parameters. Those that are not among the `quick` ones have the marker `slow`."""
    return [value if value in quick else pytest.param(value, marks=pytest.mark.slow) for value in values]


def sample_first(cases: Iterable[Any]) -> list[Any]:
    """Return all cases as parameters. All but the first have the marker `slow`. A plain tuple holds the arguments of one case."""
    first, *others = cases
    return [first, *map(_mark_slow, others)]


def sample_pairs(firsts: Collection[Any], seconds: Collection[Any]) -> list[Any]:
    """Return all pairs as parameters. All have the marker `slow`, except so many that each value occurs in one."""
    count = max(len(firsts), len(seconds))
    quick = [*islice(zip(cycle(firsts), cycle(seconds), strict=False), count)]
    return [pair if pair in quick else _mark_slow(pair) for pair in product(firsts, seconds)]


def _mark_slow(case: Any) -> Any:
    if hasattr(case, "marks"):  # It comes from pytest.param, whose class is not public.
        return pytest.param(*case.values, marks=[*case.marks, pytest.mark.slow], id=case.id)
    return pytest.param(*(case if type(case) is tuple else [case]), marks=pytest.mark.slow)


def parse_shard(text: str) -> slice:
    """Return the cases of a shard such as 3/16. They are dealt in turn, since neighbours cost about the same."""
    if match := re.fullmatch(r"(\d+)/(\d+)", text):
        number, count = map(int, match.groups())
        if 1 <= number <= count:
            return slice(number - 1, None, count)
    raise pytest.UsageError(f"--shard: expected one of 1/N to N/N, got {text!r}")
