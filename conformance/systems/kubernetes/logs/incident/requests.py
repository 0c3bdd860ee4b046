"""Adds the requests of audit logs to the incident timeline: those that a result cites, what led to them, and failed ones.

A cited write is drawn with its diff in the lane of its process, and in that of its workload after the earlier writes. Requests
that fail with Forbidden or an error of the server are drawn with that error. This reads the logs again, so only a report asks
for it (commands/check/time_axis.py).
"""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from http import HTTPStatus
from typing import NamedTuple

from msgspec import structs

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import Incident, TimelineLane, TimelineMark
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import describe_named_object, name_kind
from kubeproof.conformance.systems.kubernetes.logs.incident.events import (
    Event,
    decode_body,
    find_events,
    read_events,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.failures import FailedRequests, Failures
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Place, Severity
from kubeproof.conformance.systems.kubernetes.logs.incident.wording import format_time_span
from kubeproof.conformance.systems.kubernetes.logs.incident.workloads import Workloads, format_name
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import rate_error, shorten_error
from kubeproof.conformance.systems.kubernetes.logs.readers.components.times import is_plausible
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer, collect_values

PHRASES = {status.value: status.phrase for status in HTTPStatus}
MAX_FAILURES = 5
"""The most frequent kinds of failed request are drawn."""
_FAILED = rb'code": ?(?:401|403|429|5\d\d)\b'
_PHRASES = {"binding": "binds", "eviction": "evicts", "scale": "scales"}

Process = tuple[str, str]
"""A program and its address."""


class Citation(NamedTuple):
    """A line that a result cites. The first one of each `topic`, such as a property, gets a sentence.

    Without a `diff` of its own, it is drawn with what its write has changed. A write that `is_missing` is cited by the line that
    called for it, whose sender is not to blame.
    """

    place: Place
    what: str
    severity: Severity
    topic: str = ""
    diff: Sequence[str] = ()
    is_missing: bool = False


def add_requests(incident: Incident, citations: Sequence[Citation], limits: Limits) -> Incident:
    """Return the incident with the cited lines, their workloads, and the failed requests. Raises LimitReached."""
    marked = {(mark.file, mark.line) for lane in incident.lanes for mark in lane.marks}
    events = dict(_read_places(incident.files, marked | {citation.place for citation in citations}, limits))
    workloads = Workloads(events.values())
    failures = FailedRequests()
    for path in incident.files:
        for event in find_events(path, [_FAILED, *workloads.list_patterns()], limits):
            workloads.add(event)
            failures.add(event)
    drawing = _Drawing(incident, events, workloads)
    for citation in sorted(citations, key=lambda citation: -citation.severity):
        if citation.place in events:
            drawing.draw_citation(citation, events[citation.place])
    of_starts, others = failures.split(incident.files, limits)
    for group in of_starts[:MAX_FAILURES]:
        drawing.draw_failures(group, is_of_start=True)
    for group in others[:MAX_FAILURES]:
        drawing.draw_failures(group, is_of_start=False)
    return drawing.finish()


def _read_places(paths: Sequence[str], places: Collection[Place], limits: Limits) -> Iterator[tuple[Place, Event]]:
    """Yield the event at each place, unless that line has several, as an export without line breaks does."""
    for path in paths:
        if lines := {line for file, line in places if file == path}:
            yield from _read_single_events(path, lines, limits)


def _read_single_events(path: str, lines: Collection[int], limits: Limits) -> Iterator[tuple[Place, Event]]:
    found: dict[Place, Event | None] = {}
    for event in read_events(path, lines, limits):
        found[event.place] = None if event.place in found else event
    return ((place, event) for place, event in found.items() if event)


class _Drawing:
    """A copy of an incident's lanes and sentences, to which marks are added. Its own marks get their diffs and workloads."""

    def __init__(self, incident: Incident, events: Mapping[Place, Event], workloads: Workloads) -> None:
        self._incident = incident
        self._events = events
        self._workloads = workloads
        self._processes = {lane.name: [*map(self._add_diff, lane.marks)] for lane in incident.lanes}
        self._sentences = [*map(self._add_diff, incident.sentences)]
        self._cited: dict[Place, TimelineMark] = {}
        self._topics = {""}
        self._lane_names: dict[Process, set[str]] = defaultdict(set)
        for name, marks in self._processes.items():
            for mark in marks:
                if event := events.get((mark.file, mark.line)):
                    self._lane_names[event.program, event.address].add(name)
                    if mark.kind in ("wrong", "unfenced"):
                        self._cited[event.place] = mark

    def draw_citation(self, citation: Citation, event: Event) -> None:
        """Mark a cited line, unless it has a mark."""
        is_renewal = event.target.resource == "leases" and not citation.severity
        if event.place in self._cited or is_renewal:
            return
        kind = {Severity.VIOLATION: "wrong", Severity.DOUBT: "doubt"}.get(citation.severity, "drawn")
        mark = self._add_diff(TimelineMark(event.time, citation.what, *event.place, kind, severity=int(citation.severity)))
        mark.diff = [*citation.diff] or mark.diff
        self._cited[event.place] = mark
        if not citation.is_missing:
            self._add_to_process(event, mark)
        if citation.topic not in self._topics:
            self._topics.add(citation.topic)
            self._sentences.append(mark)

    def draw_failures(self, failures: Failures, *, is_of_start: bool) -> None:
        """Mark the first of some failed requests. Those of a start get no sentence."""
        event = failures.first
        status = f"{event.code} {PHRASES.get(event.code, '')}".strip()
        target = describe_named_object(event.target.resource, format_name(event.target))
        what = f"{_name_sender(event)} cannot {event.verb} {target}: {status}"
        if failures.total > 1:
            what += f" ({failures.total:,} such responses in {format_time_span(failures.end - event.time)})"
        if is_of_start:
            self._add_to_process(event, TimelineMark(event.time, what, *event.place, "drawn"))
            return
        mark = TimelineMark(event.time, what, *event.place, "hint", severity=int(Severity.WARNING))
        mark.subject = self._name_process(event)
        mark.diff = self._workloads.diff_event(event)
        mark.error = shorten_error(Concealer(known=collect_values([decode_body(event.request)])).conceal(event.error))
        mark.depth = int(rate_error(event.error or status))
        self._add_to_process(event, mark)
        self._sentences.append(mark)

    def finish(self) -> Incident:
        """Return the incident. The lanes of workloads follow those of processes."""
        by_workload: dict[str, list[TimelineMark]] = defaultdict(list)
        history: dict[Place, Event] = {}
        for place, mark in self._cited.items():
            by_workload[mark.subject].append(mark)
            history |= {write.place: write for write in self._workloads.list_history(self._events[place])}
        for place, write in history.items():
            if place not in self._cited:
                mark = TimelineMark(write.time, _describe_write(write), *place, "drawn", diff=self._workloads.diff_event(write))
                by_workload[self._workloads.name_workload(write)].append(mark)
                self._add_to_process(write, mark)
        bands = {lane.name: lane.bands for lane in self._incident.lanes}
        lanes = [TimelineLane(name, bands.get(name, []), _sort(marks)) for name, marks in self._processes.items()]
        lanes += [TimelineLane(name, [], _sort(marks)) for name, marks in sorted(by_workload.items())]
        return structs.replace(self._incident, lanes=lanes, sentences=_sort(self._sentences))

    def _add_diff(self, mark: TimelineMark) -> TimelineMark:
        event = self._events.get((mark.file, mark.line))
        if event is None:
            return mark
        subject = self._workloads.name_workload(event) or "the API"
        if event.target.resource == "leases":
            subject = f"Lease {format_name(event.target)}"
        return structs.replace(mark, subject=subject, diff=self._workloads.diff_event(event))

    def _add_to_process(self, event: Event, mark: TimelineMark) -> None:
        if event.verb:  # A watch does not tell who has written.
            self._processes.setdefault(self._name_process(event), []).append(mark)

    def _name_process(self, event: Event) -> str:
        """Return the lane of a sender. One that has held a Lease has a lane already."""
        names = self._lane_names[event.program, event.address]
        if len(names) == 1:
            return min(names)
        return " at ".join(filter(None, (event.program or _name_sender(event), event.address)))


def _sort(marks: Sequence[TimelineMark]) -> list[TimelineMark]:
    return sorted((mark for mark in marks if is_plausible(mark.time)), key=lambda mark: mark.time)


def _name_sender(event: Event) -> str:
    name = event.user.removeprefix("system:").removeprefix("serviceaccount:kube-system:") or event.program or "a client"
    return f"{name} (impersonated by {event.impersonator})" if event.impersonator else name


def _describe_write(event: Event) -> str:
    verb = "patches" if event.verb == "patch" else f"{event.verb}s"
    if event.subresource:
        verb = _PHRASES.get(event.subresource, f"{verb} the {event.subresource} of")
    return f"{_name_sender(event)} {verb} {event.kind or name_kind(event.target.resource)} {format_name(event.target)}"
