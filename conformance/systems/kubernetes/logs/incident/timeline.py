"""The data structure of the incident timeline, which is like a Gantt chart with a lane for each process.

A `Band` is a period, such as a leader's term, and a `Mark` an event, such as a crash. Both point to the log line that shows
them. The other modules of this folder add them. `build_incident` exports all lanes for the HTML report, and chooses the 20 most
important marks for the terminal to print as sentences.
"""

from __future__ import annotations

from collections import defaultdict
from enum import IntEnum
from math import isfinite
from typing import NamedTuple

from kubeproof.conformance.run.details.check import Incident, TimelineBand, TimelineLane, TimelineMark
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.times import is_plausible

MAX_SENTENCES = 20
MAX_PER_LANE = 1000
"""Each lane keeps its latest 1,000 bands and marks."""

Place = tuple[str, int]
"""A file and a line."""


class Weight(IntEnum):
    """How much a mark matters, the most important first.

    WRONG is a violation. DRAWN and UNFENCED get no sentence; the latter is for the further writes of a former leader.
    """

    WRONG = 0
    CRASH = 1
    LEADER = 2
    FAULT = 3
    HINT = 4
    DRAWN = 5
    UNFENCED = 6


class Mark(NamedTuple):
    """Something that has happened at one time. `what` is a sentence."""

    time: float
    weight: Weight
    what: str
    place: Place


class Band(NamedTuple):
    """A `kind` of period: "leader", "former" for a stale leader, whose successor was elected, or "gap".

    Its `end` is infinite if no log has one.
    """

    begin: float
    end: float
    kind: str
    what: str
    place: Place


class Timeline:
    """Lanes have the names of components, clusters and Leases."""

    def __init__(self) -> None:
        self._lanes: dict[str, list[Mark | Band]] = defaultdict(list)

    def add(self, lane: str, item: Mark | Band) -> None:
        """Add a mark or a band to a lane, unless its date is implausible."""
        if is_plausible(item[0]):
            self._lanes[lane].append(item)

    def build_incident(self) -> Incident:
        """Return the field `incident` of a result."""
        lanes = []
        marks = []
        times = [item.time if isinstance(item, Mark) else item.end for items in self._lanes.values() for item in items]
        last = max(filter(isfinite, times), default=0.0)
        # The lanes of gaps, such as "no Raft leader", come last.
        for name, items in sorted(self._lanes.items(), key=lambda lane: (lane[0].startswith("no "), lane[0])):
            lane_marks = sorted(item for item in items if isinstance(item, Mark))
            bands = sorted(item._replace(end=min(item.end, max(last, item.begin))) for item in items if isinstance(item, Band))
            marks += lane_marks
            lanes.append(
                TimelineLane(name, [*map(_export_band, bands[-MAX_PER_LANE:])], [*map(_export_mark, lane_marks[-MAX_PER_LANE:])])
            )
        with_sentence = [item for item in marks if item.weight < Weight.DRAWN]
        return Incident(
            lanes, [*map(_export_mark, _choose_marks(with_sentence))], omitted=max(0, len(with_sentence) - MAX_SENTENCES)
        )


def _choose_marks(marks: list[Mark]) -> list[Mark]:
    """Return the most important marks, by time. Among equal ones prefer those near the first violation, or else the latest."""
    wrong = [mark.time for mark in marks if mark.weight is Weight.WRONG]
    centre = min(wrong, default=max((mark.time for mark in marks), default=0.0))
    chosen = sorted(marks, key=lambda mark: (mark.weight, abs(mark.time - centre)))[:MAX_SENTENCES]
    return sorted(chosen, key=lambda mark: (mark.time, -mark.weight))  # within a whole second, a cause comes first


def _export_band(band: Band) -> TimelineBand:
    return TimelineBand(band.begin, band.end, band.kind, band.what, *band.place)


def _export_mark(mark: Mark) -> TimelineMark:
    kind = "fault" if mark.weight is Weight.CRASH else mark.weight.name.lower()
    return TimelineMark(mark.time, mark.what, *mark.place, kind)


def make_mark(entry: Entry, weight: Weight, what: str) -> Mark:
    """Return a mark at the time and the line of a log entry."""
    return Mark(entry.time, weight, what, (entry.log.path, entry.line))
