"""Presents the timeline of an incident for `kubeproof check` as data for time_axis.js.

The checker of a control plane's logs puts that timeline into its result: a lane for each component, with bands for periods such
as a leadership, and marks for events such as a crash. This module has the writes added that the result cites, and the opening
sentences. It reads ordinary lines again, so that a click on the page can quote them.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

import msgspec
from msgspec import structs

from kubeproof.conformance.commands.check.lines import read_lines
from kubeproof.conformance.commands.check.quotes import TEXT_MAX, quote_line
from kubeproof.conformance.commands.check.writes import format_write_diff, index_unexplained
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.details.check import CheckDetails, Incident
from kubeproof.conformance.run.results.details.evidence import PropertyViolation
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.incident.requests import Citation, add_requests
from kubeproof.conformance.systems.kubernetes.logs.incident.summary import summarize_incident
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Severity

_LEGEND = {
    ("bands", "leader"): "Orange bands are leaders.",
    ("bands", "former"): "Violet bands are stale leaders: replaced without knowing it.",
    ("bands", "gap"): "Red lines are times without a leader.",
    ("bands", "outage"): "Yellow bands are outages.",
    ("bands", "down"): "Grey bands are processes that fail or are down.",
    ("marks", "wrong"): "Red marks are violations.",
    ("marks", "doubt"): "Red rings may be violations.",
    ("marks", "leader"): "Blue marks are changes of the leader.",
    ("marks", "fault"): "Squares are faults.",
    ("marks", "hint"): "Yellow marks are hints at the cause.",
    ("marks", "drawn"): "Grey marks are other events.",
}


def complete_incident(result: Result, limits: Limits) -> Result:
    """Return a result whose incident has the cited writes and a summary. This reads the logs again, unless it has them."""
    incident = get_incident(result)
    if incident is None or incident.summary:
        return result
    try:
        incident = add_requests(incident, [*_cite_lines(result.get_details(CheckDetails))], limits)
    except LimitReached as reached:
        incident = structs.replace(incident, limit=str(reached), summary=["The timeline is incomplete, so it has no summary."])
    else:
        incident.summary = summarize_incident(incident, result.message if result.verdict is Verdict.VIOLATED else "")
    return replace(result, details=structs.replace(result.details, incident=incident))


def build_time_axis(result: Result, limits: Limits | None = None) -> Mapping[str, Any] | None:
    """Return the incident as JSON for time_axis.js, with the `texts` of the log lines that have no diff, by file and line."""
    limits = limits or Limits()
    incident = get_incident(complete_incident(result, limits))
    if incident is None or not any(lane.bands or lane.marks for lane in incident.lanes):
        return None
    with_diff = {(mark.file, mark.line) for lane in incident.lanes for mark in lane.marks if mark.diff}
    wanted: dict[str, set[int]] = defaultdict(set)
    for lane in incident.lanes:
        for item in lane.bands + lane.marks:
            if (item.file, item.line) not in with_diff:
                wanted[item.file].add(item.line)
    return {**msgspec.to_builtins(incident), "texts": {path: _read_texts(path, lines, limits) for path, lines in wanted.items()}}


def format_legend(result: Result) -> str:
    """Explain the kinds of bands and marks that the time axis has."""
    incident = get_incident(result)
    if incident is None:
        return ""
    drawn = {("bands", band.kind) for lane in incident.lanes for band in lane.bands}
    drawn |= {("marks", mark.kind) for lane in incident.lanes for mark in lane.marks}
    return " ".join(text for kind, text in _LEGEND.items() if kind in drawn)


def _cite_lines(details: CheckDetails) -> Iterator[Citation]:
    """Yield the lines of all findings. A write that the reference does not explain is compared with the reference's."""
    writes = index_unexplained(details)
    citations = [
        *_cite_violations(details.violations or (), Severity.VIOLATION),
        *_cite_violations(details.unconfirmed or (), Severity.DOUBT),
        *_cite_violations(details.former_leaders or (), Severity.OUTAGE),
    ]
    for place, write in writes.items():
        if write.doubt:
            citations.append(Citation(place, f"{write.what} (not proven)", Severity.DOUBT, write.controller))
        else:
            citations.append(Citation(place, write.what, Severity.VIOLATION))
    for citation in citations:
        if found := writes.get(citation.place):
            yield citation._replace(diff=format_write_diff(found), is_missing=found.status == "missing")
        else:
            yield citation


def _cite_violations(violations: Sequence[PropertyViolation], severity: Severity) -> Iterator[Citation]:
    """Yield the evidence of violations. The first line of each completes it, and the others have led to it."""
    caveat = " (not proven)" if severity is Severity.DOUBT else ""
    for violation in violations:
        for index, evidence in enumerate(violation.evidence):
            place = (evidence.file or "", evidence.line or 0)
            if index == 0:
                message = violation.sentence or violation.message
                yield Citation(place, f"{message}{caveat}", severity, violation.property)
            else:
                yield Citation(place, evidence.what, Severity.NONE)


def _read_texts(path: str, wanted: set[int], limits: Limits) -> dict[int, str]:
    return {number: quote_line(text, "kubernetes", TEXT_MAX) for number, text in read_lines(path, wanted, limits)}


def get_incident(result: Result) -> Incident | None:
    """Return the timeline of the logs of a control plane."""
    if isinstance(result.details, CheckDetails):
        return result.details.incident or None
    return None
