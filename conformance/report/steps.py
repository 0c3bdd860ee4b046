"""Shortens the steps of a counterexample, in which a clock may tick many times in a row."""

from collections.abc import Iterable
from itertools import groupby

REPEATS_MIN = 3


def merge_repeated_steps(steps: Iterable[str]) -> tuple[str, ...]:
    """Return the steps with one for each run of equal ones."""
    merged = []
    for step, group in groupby(steps):
        count = len([*group])
        if count < REPEATS_MIN:
            merged += [step] * count
        else:
            merged.append(f"{step} ({count} times)")
    return tuple(merged)
