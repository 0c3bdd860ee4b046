"""Makes the steps of a problem from the numbered lines of a counterexample, in which a clock may tick many times in a row."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import groupby

REPEATS_MIN = 3


def strip_numbers(lines: Iterable[str]) -> tuple[str, ...]:
    """Return the steps without their numbers. A line without one, which marks a loop, joins the step after it."""
    steps: list[str] = []
    marks: list[str] = []
    for line in lines:
        number = f"{len(steps) + 1}. "
        if line.startswith(number):
            steps.append(" ".join([*marks, line.removeprefix(number)]))
            marks = []
        else:
            marks.append(line)
    return *steps, *marks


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
