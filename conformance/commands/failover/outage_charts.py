"""Lays out the two charts of a failure on the page of `kubeproof failover`.

The table and the limits are about the length of the longest outage, so the first chart compares lengths. If a failure has
several faults, there may be further outages. They are in a second chart, over time, which has no bounds.
All charts of a page have the same scale.
"""

from collections.abc import Iterable
from math import ceil
from typing import NamedTuple

from kubeproof.conformance.commands.failover.outages import find_excess, format_cell, name_column
from kubeproof.conformance.run.results.details.failover import FailoverDetails, OutageTimes
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_count

TICKS = 5


class Bar(NamedTuple):
    """A bar with its class in outages.css. It starts and ends at these seconds, and without an end fills the axis."""

    style: str
    start: float
    end: float | None


class Lane(NamedTuple):
    """A row of a chart."""

    name: str
    bars: list[Bar]
    text: str
    excess: Verdict | None = None


def draw_lengths(row: FailoverDetails) -> list[Lane]:
    """Return the numbers of the table as bars."""
    return [
        Lane(name_column(row, name), _list_lengths(times), format_cell(row, [name]), find_excess(row, name))
        for name, times in row.times.items()
    ]


def _list_lengths(times: OutageTimes) -> list[Bar]:
    bars = []
    if times.worst is None:
        bars.append(Bar("never", 0, None))
    elif times.worst and not times.doubt:
        bars.append(Bar("possible", 0, times.worst))
    if times.typical:
        bars.append(Bar("simulated", 0, times.typical))
    return bars


def draw_timeline(row: FailoverDetails) -> list[Lane]:
    """Return the outages of a typical simulation over time, or nothing if they all start with the failure."""
    if not any(outage.start for times in row.times.values() for outage in times.simulated):
        return []
    lanes = []
    for name, times in row.times.items():
        if not times.simulated:
            continue
        text = format_count(len(times.simulated), "pause")
        lengths = [outage.end - outage.start for outage in times.simulated if outage.end is not None]
        if len(lengths) == len(times.simulated):
            text += f", {sum(lengths):.0f} s in all"
        lanes.append(Lane(name_column(row, name), [Bar("gap", outage.start, outage.end) for outage in times.simulated], text))
    return lanes


def choose_ticks(rows: Iterable[FailoverDetails]) -> range:
    """Return the seconds on the axis of all charts of some failures. It ends after every bar that has an end."""
    bars = []
    for row in rows:
        bars += [bar for times in row.times.values() for bar in _list_lengths(times)]
        bars += [bar for lane in draw_timeline(row) for bar in lane.bars]
    last = max((bar.end or bar.start for bar in bars), default=0.0)
    step = 5 * ceil((last + 1) / (5 * TICKS))
    return range(0, TICKS * step, step)
