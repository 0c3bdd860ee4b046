"""Shortens the numbered steps of a counterexample, in which a clock may tick many times in a row."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from itertools import groupby

from kubeproof.conformance.report.lines import abridge

REPEATS_MIN = 3
_NUMBER = re.compile(r"^\d+\. ")


def merge_repeated_steps(lines: Iterable[str]) -> Iterator[str]:
    """Yield the lines. By default, steps that differ only in their numbers are printed as one."""
    for sentence, group in groupby(lines, lambda line: _NUMBER.sub("", line)):
        steps = [*group]
        if len(steps) < REPEATS_MIN or sentence in steps:
            yield from steps
        else:
            first, last = (step.partition(".")[0] for step in (steps[0], steps[-1]))
            yield from abridge(steps, [f"{first}-{last}. {sentence} ({len(steps)} times)"])
