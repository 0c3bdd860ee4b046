"""The live progress line that `kubeproof explore` shows on a terminal.

The total number of states is unknown in advance. Once the levels of the breadth-first search start to shrink, the line includes
an estimate of the remaining states and time.
"""

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

from kubeproof.conformance.explore.explorer import Exploration, Statistics
from kubeproof.conformance.run.limits import resident_mb
from kubeproof.conformance.run.text.progress import is_progress_shown, show_progress


@contextmanager
def progress_line() -> Iterator[Callable[[Exploration], None] | None]:
    """Yield a function that shows states, rate, depth, memory and an estimate, or None if there is no progress line."""
    started = time.perf_counter()

    def show(exploration: Exploration) -> None:
        show_progress(format_progress(exploration.statistics, time.perf_counter() - started))

    yield show if is_progress_shown() else None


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
