"""The incident in the logs of a control plane: sentences for the terminal, and the data that time_axis.js draws."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any, cast

from kubeproof.conformance.report.results import check_lines, printable
from kubeproof.conformance.run.ndjson import read_blocks
from kubeproof.conformance.run.verdict import InvalidInput, Result

LONGEST_TEXT = 4000
"""So many characters of a line are put into a page."""


def incident_lines(result: Result) -> list[str]:
    """The result, and below it what has happened."""
    incident, lines = _incident(result), check_lines(result)
    times = [datetime.fromtimestamp(each["time"], UTC) for each in incident.get("sentences", ())]
    form = "%H:%M:%S" if len({each.date() for each in times}) == 1 else "%m-%d %H:%M:%S"
    told = [f"{time:{form}} {printable(each['what'])}" for time, each in zip(times, incident.get("sentences", ()), strict=True)]
    omitted = [f"{incident['omitted']:,} more are on the page"] if incident.get("omitted") else []
    return [*lines, "", *told, *omitted, ""] if told else lines


def time_axis_of(result: Result) -> Mapping[str, Any] | None:
    """The incident with the `texts` of its lines, by file and line."""
    incident = _incident(result)
    wanted: dict[str, set[int]] = defaultdict(set)
    for lane in incident.get("lanes", ()):
        for item in (*lane["bands"], *lane["marks"]):
            wanted[item["file"]].add(item["line"])
    return {**incident, "texts": {path: _texts(path, lines) for path, lines in wanted.items()}} if wanted else None


def _incident(result: Result) -> Mapping[str, Any]:
    return cast(Mapping[str, Any], result.details.get("incident") or {})


def _texts(path: str, wanted: set[int]) -> dict[int, str]:
    """Standard input cannot be read again, nor can a line that is a whole export."""
    texts: dict[int, str] = {}
    with suppress(InvalidInput):
        for number, text in _lines(read_blocks(path) if path != "-" else (), wanted):
            texts[number] = text[:LONGEST_TEXT].decode(errors="replace").strip()
    return texts


def _lines(blocks: Iterable[bytes], wanted: set[int]) -> Iterator[tuple[int, bytes]]:
    """An indented object comes with the lines up to its end."""
    first, last = 1, max(wanted)
    for block in blocks:
        lines = block.removesuffix(b"\n").split(b"\n")
        for number in wanted.intersection(range(first, first + len(lines))):
            line, *following = lines[number - first : number - first + LONGEST_TEXT]
            end = line.replace(b"{", b"}").rstrip()
            count = next((at for at, each in enumerate(following, 1) if each.startswith(end)), 0) if end.strip() == b"}" else 0
            yield number, b"\n".join([line, *following[:count]])
        if (first := first + len(lines)) > last:
            return
