"""The live progress line that `kubeproof explore` shows on a terminal.

The total number of states is unknown in advance. Once the levels of the breadth-first search start to shrink, the line includes
an estimate of the remaining states and time.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import TextIO

from kubeproof.conformance.explore.explorer import Exploration, Statistics
from kubeproof.conformance.run.limits import resident_mb
from kubeproof.conformance.run.terminal import get_unescaped_stderr, rewrite_line

EVERY_S = 0.2


@contextmanager
def progress_line(stream: TextIO | None = None) -> Iterator[Callable[[Exploration], None] | None]:
    """Show states, rate, depth, memory and an estimate in one line, which is rewritten in place and cleared at the end.

    Yields None if the stream, by default standard error, is not a terminal.
    """
    stream = stream or get_unescaped_stderr()
    if not stream.isatty():
        yield None
        return
    started = last = time.monotonic()

    def show(exploration: Exploration) -> None:
        nonlocal last
        now = time.monotonic()
        if now - last >= EVERY_S:
            last = now
            rewrite_line(stream, format_progress(exploration.statistics, now - started))

    try:
        yield show
    finally:
        rewrite_line(stream, "")


def format_progress(statistics: Statistics, seconds: float) -> str:
    """Describe the progress of a search after this many seconds."""
    rate = statistics.distinct / seconds
    summary = f"{statistics.distinct:,} states, {rate:,.0f}/s, depth {statistics.depth}, {resident_mb():,.0f} MB"
    return summary + _format_estimate(statistics.levels, rate)


def _format_estimate(levels: Sequence[int], rate: float) -> str:
    """Estimate the remaining states as a geometric series, once the last levels have shrunk."""
    if len(levels) < 3 or not levels[-3] > levels[-2] > levels[-1] > 0:
        return ", levels still grow"
    ratio = levels[-1] / levels[-2]
    left = levels[-1] * ratio / (1 - ratio)
    return f", about {left:,.0f} to come ({left / rate:,.0f} s)"
