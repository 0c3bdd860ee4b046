"""Presents the timeline of an incident for `kubeproof check`: as sentences in the terminal, and as data for time_axis.js.

The checker of a control plane's logs puts that timeline into its result: a lane for each component, with bands for periods such
as a leadership, and marks for events such as a crash. This module has the writes added that the result cites, and the opening
sentences. It reads ordinary lines again, so that a click on the page can show the original text.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

import msgspec
from msgspec import structs

from kubeproof.conformance.commands.check.writes import format_write_diff
from kubeproof.conformance.report.lines import detail, indent
from kubeproof.conformance.run.details.check import CheckDetails, Incident, UnexplainedWrite
from kubeproof.conformance.run.details.evidence import PropertyViolation
from kubeproof.conformance.run.ndjson import is_regular_file, read_blocks
from kubeproof.conformance.run.verdict import InvalidInput, Result, Verdict
from kubeproof.conformance.systems.kubernetes.logs.incident.requests import Citation, add_requests
from kubeproof.conformance.systems.kubernetes.logs.incident.summary import find_main_events, summarize_incident
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Severity
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer, collect_values, conceal

LONGEST_TEXT = 4000
"""So many characters of a line are put into a page."""
MAX_DIFF_LINES = 12
"""A longer diff is only on the page."""
_LEGEND = {
    ("bands", "leader"): "Orange bands are leaders.",
    ("bands", "former"): "Violet bands are stale leaders: replaced without knowing it.",
    ("bands", "gap"): "Red lines are times without a leader.",
    ("marks", "wrong"): "Red marks are violations.",
    ("marks", "doubt"): "Red rings may be violations.",
    ("marks", "leader"): "Blue marks are changes of the leader.",
    ("marks", "fault"): "Squares are faults.",
    ("marks", "hint"): "Yellow marks are hints at the cause.",
    ("marks", "drawn"): "Grey marks are other events.",
}


def complete_incident(result: Result) -> Result:
    """Return a result whose incident has the cited writes and a summary. This reads the logs again, unless it has them."""
    incident = get_incident(result)
    if incident is None or incident.summary:
        return result
    incident = add_requests(incident, [*_cite_lines(result.get_details(CheckDetails))])
    incident.summary = summarize_incident(incident, result.message if result.verdict is Verdict.VIOLATED else "")
    return replace(result, details=structs.replace(result.details, incident=incident))


def format_incident(result: Result) -> list[str]:
    """Return the summary of the incident, and its main events with their times. Only `-v` says that nothing has happened."""
    result = complete_incident(result)
    incident = get_incident(result)
    if incident is None:
        return []
    summary = f"summary: {' '.join(incident.summary)}"
    if not incident.sentences:
        return [summary] if find_main_events(incident) else detail([summary])
    times = [datetime.fromtimestamp(mark.time, UTC) for mark in incident.sentences]
    form = "%H:%M:%S" if len({time.date() for time in times}) == 1 else "%m-%d %H:%M:%S"
    # The lines of the result have the diffs of unexplained writes.
    compared = _index_unexplained(result.get_details(CheckDetails))
    rows = []
    for time, mark in zip(times, incident.sentences, strict=True):
        rows.append(f"{time:{form}}  {mark.describe()}")
        if mark.severity >= Severity.DOUBT and len(mark.diff) <= MAX_DIFF_LINES and (mark.file, mark.line) not in compared:
            rows += indent(mark.diff)
    if incident.omitted:
        rows.append(f"and {incident.omitted:,} more, which are on the page that --report FILE writes")
    timeline = ["timeline (UTC):", *indent(rows, "  ")]
    if [mark.severity for mark in incident.sentences] == [Severity.VIOLATION]:  # The summary would say it a third time.
        return [*detail([summary]), *timeline]
    return [summary, *timeline]


def build_time_axis(result: Result) -> Mapping[str, Any] | None:
    """Return the incident as JSON for time_axis.js, with the `texts` of the log lines that have no diff, by file and line."""
    incident = get_incident(complete_incident(result))
    if incident is None or not any(lane.bands or lane.marks for lane in incident.lanes):
        return None
    with_diff = {(mark.file, mark.line) for lane in incident.lanes for mark in lane.marks if mark.diff}
    wanted: dict[str, set[int]] = defaultdict(set)
    for lane in incident.lanes:
        for item in lane.bands + lane.marks:
            if (item.file, item.line) not in with_diff:
                wanted[item.file].add(item.line)
    return {**msgspec.to_builtins(incident), "texts": {path: _read_texts(path, lines) for path, lines in wanted.items()}}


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
    writes = _index_unexplained(details)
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


def _index_unexplained(details: CheckDetails) -> dict[tuple[str, int], UnexplainedWrite]:
    return {(write.file, write.line): write for write in details.unexplained_writes or () if write.status != "undecided"}


def _cite_violations(violations: Sequence[PropertyViolation], severity: Severity) -> Iterator[Citation]:
    """Yield the evidence of violations. The first line of each completes it, and the others have led to it."""
    caveat = " (not proven)" if severity is Severity.DOUBT else ""
    for violation in violations:
        for index, evidence in enumerate(violation.evidence):
            place = (evidence.file or "", evidence.line or 0)
            if index == 0:
                message = violation.message.removeprefix(f"line {evidence.line}: ")
                yield Citation(place, f"{violation.property}: {message}{caveat}", severity, violation.property)
            else:
                yield Citation(place, evidence.what, Severity.NONE)


def _read_texts(path: str, wanted: set[int]) -> dict[int, str]:
    return {number: _conceal_line(text.decode(errors="replace").strip())[:LONGEST_TEXT] for number, text in _read(path, wanted)}


def _conceal_line(line: str) -> str:
    """Return a line of a log without confidential values. It may end with an event in JSON."""
    prefix, brace, rest = line.partition("{")
    try:
        event = msgspec.json.decode(brace + rest.removesuffix(","))
    except (ValueError, RecursionError):
        return str(conceal(line))
    concealed = Concealer(known=collect_values([event])).conceal([prefix, event])
    return line if concealed == [prefix, event] else f"{concealed[0]}{msgspec.json.encode(concealed[1]).decode()}"


def _read(path: str, wanted: set[int]) -> Iterator[tuple[int, bytes]]:
    """Yield the wanted lines of a file. Standard input and pipes cannot be read again, nor can a line that is a whole export."""
    if is_regular_file(path):
        with suppress(InvalidInput):
            yield from _select_lines(read_blocks(path), wanted)


def _select_lines(blocks: Iterable[bytes], wanted: set[int]) -> Iterator[tuple[int, bytes]]:
    """Yield the wanted lines with their numbers. A line that opens an indented JSON object comes with the rest of it."""
    first = 1
    last = max(wanted)
    for block in blocks:
        lines = block.removesuffix(b"\n").split(b"\n")
        for number in wanted.intersection(range(first, first + len(lines))):
            line, *following = lines[number - first : number - first + LONGEST_TEXT]
            count = 0
            closing = line.replace(b"{", b"}").rstrip()  # The closing brace has the indentation of the opening one.
            if closing.strip() == b"}":
                count = next((at for at, later in enumerate(following, 1) if later.startswith(closing)), 0)
            yield number, b"\n".join([line, *following[:count]])
        if (first := first + len(lines)) > last:
            return


def get_incident(result: Result) -> Incident | None:
    """Return the timeline of the logs of a control plane."""
    if isinstance(result.details, CheckDetails):
        return result.details.incident or None
    return None
