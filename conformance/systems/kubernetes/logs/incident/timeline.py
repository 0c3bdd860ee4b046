"""Collects bands and marks in lanes, and chooses the marks that the terminal prints."""

from __future__ import annotations

from collections import defaultdict
from enum import IntEnum
from math import isfinite
from typing import NamedTuple

from kubeproof.conformance.run.details.check import Incident, TimelineBand, TimelineLane, TimelineMark
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.times import is_plausible

SENTENCES = 20
IN_A_LANE = 1000
"""Each lane keeps its latest 1,000 bands and marks."""

Place = tuple[str, int]
"""A file and a line."""


class Weight(IntEnum):
    """How much a mark matters. The last two get no sentence; UNFENCED are the further writes of a former leader."""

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
        """Add something to a lane, unless its line has a date that no clock shows."""
        if is_plausible(item[0]):
            self._lanes[lane].append(item)

    def build_incident(self) -> Incident:
        """Return the field `incident` of a result."""
        lanes = []
        marks = []
        times = [each.time if isinstance(each, Mark) else each.end for items in self._lanes.values() for each in items]
        last = max(filter(isfinite, times), default=0.0)
        for name, items in sorted(self._lanes.items(), key=lambda lane: (lane[0].startswith("no "), lane[0])):
            own = sorted(each for each in items if isinstance(each, Mark))
            bands = sorted(each._replace(end=min(each.end, max(last, each.begin))) for each in items if isinstance(each, Band))
            marks += own
            lanes.append(TimelineLane(name, [*map(_export_band, bands[-IN_A_LANE:])], [*map(_export_mark, own[-IN_A_LANE:])]))
        told = [each for each in marks if each.weight < Weight.DRAWN]
        return Incident(lanes, [*map(_export_mark, _chosen(told))], omitted=max(0, len(told) - SENTENCES))


def _chosen(marks: list[Mark]) -> list[Mark]:
    """The weightiest marks. Among equal ones, those next to the first wrong thing, or else the latest."""
    wrong = [each.time for each in marks if each.weight is Weight.WRONG]
    centre = min(wrong, default=max((each.time for each in marks), default=0.0))
    chosen = sorted(marks, key=lambda each: (each.weight, abs(each.time - centre)))[:SENTENCES]
    return sorted(chosen, key=lambda each: (each.time, -each.weight))  # within a whole second, a cause comes first


def _export_band(band: Band) -> TimelineBand:
    return TimelineBand(band.begin, band.end, band.kind, band.what, *band.place)


def _export_mark(mark: Mark) -> TimelineMark:
    kind = "fault" if mark.weight is Weight.CRASH else mark.weight.name.lower()
    return TimelineMark(mark.time, mark.what, *mark.place, kind)


def mark_of(entry: Entry, weight: Weight, what: str) -> Mark:
    """The mark of a line."""
    return Mark(entry.time, weight, what, (entry.log.path, entry.line))
