"""Ways to run only a part of the cases."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from typing import Any

import pytest


def sample(values: Iterable[Any], quick: Collection[Any]) -> list[Any]:
    """Return all values as parameters. Those that are not among the `quick` ones have the marker `slow`."""
    return [value if value in quick else pytest.param(value, marks=pytest.mark.slow) for value in values]


def parse_shard(text: str) -> slice:
    """Return the cases of a shard such as 3/16. They are dealt in turn, since neighbours cost about the same."""
    if match := re.fullmatch(r"(\d+)/(\d+)", text):
        number, count = map(int, match.groups())
        if 1 <= number <= count:
            return slice(number - 1, None, count)
    raise pytest.UsageError(f"--shard: expected one of 1/N to N/N, got {text!r}")
