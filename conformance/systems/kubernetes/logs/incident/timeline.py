"""The data structure of the incident timeline, which is like a Gantt chart with a lane for each process.

A `Band` is a period, such as a leader's term, and a `Mark` an event, such as a crash. Both point to the log line that shows
them. The other modules of this folder add them. `build_incident` exports all lanes for the HTML report, and chooses 20 marks for
the terminal to print as sentences: the changes around the start of the incident, and a few hints.
"""

from collections import defaultdict
from collections.abc import Sequence
from enum import IntEnum
from math import isfinite
from typing import NamedTuple

from msgspec import UNSET

from kubeproof.conformance.run.results.details.check import Incident, TimelineBand, TimelineLane, TimelineMark
from kubeproof.conformance.systems.kubernetes.logs.incident.wording import format_time_span
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import Depth, rate_error
from kubeproof.conformance.systems.kubernetes.logs.readers.components.times import is_plausible

MAX_SENTENCES = 20
MAX_HINTS = 4
"""So many hints accompany the changes of the state."""
SERIES_S = 600.0
"""Equal sentences with a longer pause between them are not folded."""
MAX_PER_LANE = 1000
"""Each lane keeps its latest 1,000 bands and marks, and the marks that have a sentence."""

Place = tuple[str, int]
"""A file and a line."""


class Weight(IntEnum):
    """How much a mark matters, the most important first.

    WRONG is a violation, and DOUBT a possible one. DRAWN gets no sentence, nor does UNFENCED, a former leader's further write.
    """

    WRONG = 0
    DOUBT = 1
    OUTAGE = 2
    CRASH = 3
    LEADER = 4
    FAULT = 5
    HINT = 6
    DRAWN = 7
    UNFENCED = 8


class Severity(IntEnum):
    """How bad an event is."""

    NONE = 0
    WARNING = 1
    FAULT = 2
    FAILOVER = 3
    OUTAGE = 4
    DOUBT = 5
    VIOLATION = 6


_USUAL_SEVERITY = {
    Weight.WRONG: Severity.VIOLATION,
    Weight.DOUBT: Severity.DOUBT,
    Weight.OUTAGE: Severity.OUTAGE,
    Weight.CRASH: Severity.OUTAGE,
    Weight.FAULT: Severity.FAULT,
}


class Mark(NamedTuple):
    """Something that has happened at one time. `what` is a sentence. TimelineMark describes the other fields.

    By default, the `severity` follows from the weight, and the `subject` is the lane.
    """

    time: float
    weight: Weight
    what: str
    place: Place
    severity: Severity = Severity.NONE
    subject: str = ""
    error: str = ""
    depth: Depth = Depth.NONE
    cause: str = ""
    duration_s: float = 0.0
    is_complaint: bool = False
    is_broken_link: bool = False

    def attribute_to(self, entries: Sequence[Entry]) -> Mark:
        """Return this mark with the error of some lines that explains most."""
        error = max([self.error, *(entry.error for entry in entries)], key=rate_error)
        return self._replace(error=error, depth=rate_error(error))


class Band(NamedTuple):
    """A `kind` of period: "leader", "former" for a stale leader, "gap", "down" or "outage".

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
        self._vacancies: set[str] = set()
        self.failovers: dict[str, list[float]] = defaultdict(list)
        """The times of the changes of leader, by their subject."""
        self.complaint: Mark | None = None
        """The error that matters most, if the state has no failure (complaints.py)."""

    def add(self, lane: str, item: Mark | Band) -> None:
        """Add a mark or a band to a lane, unless its date is implausible."""
        if isinstance(item, Mark) and not item.subject:
            item = item._replace(subject=lane)
        if is_plausible(item[0]):
            self._lanes[lane].append(item)
            if isinstance(item, Mark) and item.severity is Severity.FAILOVER:
                self.failovers[item.subject].append(item.time)

    def add_vacancy(self, lane: str, band: Band) -> None:
        """Add a period without a leader to a lane such as "no Raft leader". These lanes come last."""
        self._vacancies.add(lane)
        self.add(lane, band)

    def build_incident(self, files: Sequence[str], start: float | None) -> Incident:
        """Return the lanes and sentences. `files` are the audit logs and watches, and `start` is that of the worst state."""
        lanes = []
        marks = [item for items in self._lanes.values() for item in items if isinstance(item, Mark)]
        with_sentence = _fold(sorted(mark for mark in marks if mark.weight < Weight.DRAWN))
        chosen = _choose_marks(with_sentence, start)
        places = {mark.place for mark in chosen}
        times = [item.time if isinstance(item, Mark) else item.end for items in self._lanes.values() for item in items]
        last = max(filter(isfinite, times), default=0.0)
        for name, items in sorted(self._lanes.items(), key=lambda lane: (lane[0] in self._vacancies, lane[0])):
            lane_marks = sorted(item for item in items if isinstance(item, Mark))
            bands = sorted(item._replace(end=min(item.end, max(last, item.begin))) for item in items if isinstance(item, Band))
            kept = [mark for mark in lane_marks[:-MAX_PER_LANE] if mark.place in places] + lane_marks[-MAX_PER_LANE:]
            lanes.append(TimelineLane(name, [*map(_export_band, bands[-MAX_PER_LANE:])], [*map(_export_mark, kept)]))
        complaint = _export_mark(self.complaint) if self.complaint else UNSET
        return Incident(lanes, [*map(_export_mark, chosen)], len(with_sentence) - len(chosen), [*files], main_error=complaint)


def _fold(marks: list[Mark]) -> list[Mark]:
    """Return the marks with each series of three or more equal sentences as its first, with their number."""
    series: list[list[Mark]] = []
    latest: dict[tuple[str, str], list[Mark]] = {}
    for mark in marks:
        key = mark.what, mark.error
        if key in latest and mark.time - latest[key][-1].time <= SERIES_S:
            latest[key].append(mark)
        else:
            latest[key] = [mark]
            series.append(latest[key])
    folded = []
    for equal in series:
        first = equal[0]
        repeats = f"{len(equal):,} times in {format_time_span(equal[-1].time - first.time)}"
        folded += equal if len(equal) < 3 else [first._replace(what=f"{first.what} ({repeats})")]
    return folded


def _choose_marks(marks: list[Mark], start: float | None) -> list[Mark]:
    """Return the marks that are nearest to the first violation, or to the start of the worst state, or else the latest."""
    wrong = [mark.time for mark in marks if mark.weight is Weight.WRONG]
    centre = min(wrong, default=start or max((mark.time for mark in marks), default=0.0))
    nearest = sorted(marks, key=lambda mark: (min(mark.weight, Weight.CRASH), abs(mark.time - centre)))
    changes = [mark for mark in nearest if mark.weight is not Weight.HINT]
    hints = [mark for mark in nearest if mark.weight is Weight.HINT]
    if changes:
        # Every cluster has unknown errors. Those near an incident are quoted with it.
        hints = sorted((mark for mark in hints if not mark.is_complaint), key=lambda mark: -mark.depth)[:MAX_HINTS]
    chosen = [*changes, *hints][:MAX_SENTENCES]
    return sorted(chosen, key=lambda mark: (mark.time, -mark.weight))  # within a whole second, a cause comes first


def _export_band(band: Band) -> TimelineBand:
    return TimelineBand(band.begin, band.end, band.kind, band.what, *band.place)


def _export_mark(mark: Mark) -> TimelineMark:
    kind = "fault" if mark.weight in (Weight.OUTAGE, Weight.CRASH) else mark.weight.name.lower()
    severity = mark.severity or _USUAL_SEVERITY.get(mark.weight, Severity.NONE)
    subject = mark.subject if severity else ""
    depth = int(mark.depth)
    return TimelineMark(
        mark.time,
        mark.what,
        *mark.place,
        kind,
        int(severity),
        subject,
        mark.error,
        depth,
        cause=mark.cause,
        duration_s=mark.duration_s,
        is_complaint=mark.is_complaint,
        is_broken_link=mark.is_broken_link,
    )


def make_mark(
    entry: Entry, weight: Weight, what: str, severity: Severity = Severity.NONE, subject: str = "", depth: Depth = Depth.NONE
) -> Mark:
    """Return a mark with the time, the line and the error of a log entry."""
    place = (entry.log.path, entry.line)
    return Mark(entry.time, weight, what, place, severity, subject, entry.error, max(depth, rate_error(entry.error)))
