"""Presents the timeline of an incident for `kubeproof report`: as sentences in the terminal, and as data for time_axis.js.

The checker of a control plane's logs puts that timeline into its result: a lane for each component, with bands for periods such
as a leadership, and marks for events such as a crash. This module adds a mark for each violation, and reads the cited log lines
again, so that a click on the page can show the original text.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any

import msgspec

from kubeproof.conformance.report.fields import get_incident, get_violations
from kubeproof.conformance.report.results import format_check_result, make_printable
from kubeproof.conformance.run.details.check import Incident, TimelineLane, TimelineMark
from kubeproof.conformance.run.details.evidence import PropertyViolation
from kubeproof.conformance.run.ndjson import read_blocks
from kubeproof.conformance.run.verdict import InvalidInput, Result

LONGEST_TEXT = 4000
"""So many characters of a line are put into a page."""
VIOLATIONS = "violations"
"""The lane of the violations that are not about one component."""
_RED = ("wrong", "unfenced")
_LEGEND = {
    ("bands", "leader"): "Orange bands are leaders.",
    ("bands", "former"): "Violet bands are stale leaders: replaced without knowing it.",
    ("bands", "gap"): "Red lines are times without a leader.",
    ("marks", "wrong"): "Red marks are violations.",
    ("marks", "leader"): "Blue marks are changes of the leader.",
    ("marks", "fault"): "Squares are faults.",
    ("marks", "hint"): "Yellow marks are hints at the cause.",
    ("marks", "drawn"): "Grey marks are other events.",
}
_TIMES = [re.compile(rb'"%s\\*":\s*\\*"(\d{4}-[^"\\]+)' % name) for name in (b"stageTimestamp", b"t1", b"t", b"timestamp")]
"""The time of an audit event, of a client's request, of a watch event, and of an entry of Google. Exports escape the quotes."""


def format_incident_report(result: Result, *, all_violations: bool = False) -> list[str]:
    """Return the lines of a result, and below them the main events of the incident with their times."""
    incident = _complete_incident(result)
    lines = format_check_result(result, all_violations=all_violations)
    if incident is None or not incident.sentences:
        return lines
    times = [datetime.fromtimestamp(mark.time, UTC) for mark in incident.sentences]
    form = "%H:%M:%S" if len({time.date() for time in times}) == 1 else "%m-%d %H:%M:%S"
    story = [f"{time:{form}} {make_printable(mark.what)}" for time, mark in zip(times, incident.sentences, strict=True)]
    if incident.omitted:
        story.append(f"{incident.omitted:,} more are on the page")
    return [*lines, "", *story, ""]


def build_time_axis(result: Result) -> Mapping[str, Any] | None:
    """Return the incident as JSON for time_axis.js, with the `texts` of its log lines by file and line."""
    incident = _complete_incident(result)
    if incident is None:
        return None
    wanted: dict[str, set[int]] = defaultdict(set)
    for lane in incident.lanes:
        for item in lane.bands + lane.marks:
            wanted[item.file].add(item.line)
    if not wanted:
        return None
    return {**msgspec.to_builtins(incident), "texts": {path: _read_texts(path, lines) for path, lines in wanted.items()}}


def format_legend(result: Result) -> str:
    """Explain the kinds of bands and marks that the time axis has."""
    incident = _complete_incident(result)
    if incident is None:
        return ""
    drawn = {("bands", band.kind) for lane in incident.lanes for band in lane.bands}
    drawn |= {("marks", mark.kind) for lane in incident.lanes for mark in lane.marks}
    return " ".join(text for kind, text in _LEGEND.items() if kind in drawn)


def _complete_incident(result: Result) -> Incident | None:
    """Return the incident, with a mark for each violation that it lacks, and a sentence for the first of each property."""
    incident = get_incident(result)
    if incident is None:
        return None
    lanes = {lane.name: lane for lane in incident.lanes}
    marked = {(mark.file, mark.line) for lane in lanes.values() for mark in lane.marks if mark.kind in _RED}
    marks = [*_mark_violations(get_violations(result), marked)]
    if not marks:
        return incident
    lane = lanes.get(VIOLATIONS, TimelineLane(VIOLATIONS, [], []))
    lanes[VIOLATIONS] = TimelineLane(VIOLATIONS, lane.bands, [*lane.marks, *(mark for _, mark in marks)])
    first_by_property = dict(reversed(marks))
    sentences = sorted([*incident.sentences, *first_by_property.values()], key=lambda mark: mark.time)
    return Incident([*lanes.values()], sentences, incident.omitted)


def _mark_violations(violations: Sequence[PropertyViolation], marked: set[tuple[str, int]]) -> Iterator[tuple[str, TimelineMark]]:
    """Yield the property and a mark for each violation that is not `marked` yet.

    The checker orders writes by resourceVersion and keeps few times, so these are read from the logs again.
    """
    wanted: dict[str, dict[int, PropertyViolation]] = defaultdict(dict)
    for violation in violations:
        for evidence in violation.evidence[:1]:
            if evidence.file and evidence.line and (evidence.file, evidence.line) not in marked:
                wanted[evidence.file].setdefault(evidence.line, violation)
    for path, by_line in wanted.items():
        for line, text in sorted(_read(path, set(by_line))):
            if (time := _parse_time(text)) is not None:
                name = by_line[line].property
                message = by_line[line].message.removeprefix(f"line {line}: ")
                yield name, TimelineMark(time, f"{name}: {message}", path, line, "wrong")


def _parse_time(text: bytes) -> float | None:
    """Return the time of a log line, or None if it has no time or several records."""
    times: list[bytes] = next(filter(None, (pattern.findall(text) for pattern in _TIMES)), [])
    with suppress(ValueError, OverflowError):
        if len(times) == 1 and (time := datetime.fromisoformat(times[0].decode())).tzinfo:
            return time.astimezone(UTC).timestamp()
    return None


def _read_texts(path: str, wanted: set[int]) -> dict[int, str]:
    return {number: text[:LONGEST_TEXT].decode(errors="replace").strip() for number, text in _read(path, wanted)}


def _read(path: str, wanted: set[int]) -> Iterator[tuple[int, bytes]]:
    """Yield the wanted lines of a file. Standard input and pipes cannot be read again, nor can a line that is a whole export."""
    if path != "-" and os.path.isfile(path):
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
