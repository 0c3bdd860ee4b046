"""A result as a few lines of text, for the command line and the library."""

from __future__ import annotations

import os
import shlex
import sys
from collections.abc import Callable, Mapping, Sequence
from typing import Any, cast

import click

from kubeproof.conformance.run.properties import counted
from kubeproof.conformance.run.verdict import Result, Verdict

Lines = Callable[[Result], list[str]]
"""Formats a result for people."""


SKIPPED_MAX = 10
"""The line about skipped files names at most so many."""
_COLOUR = {Verdict.HOLDS: "green", Verdict.VIOLATED: "red", Verdict.UNKNOWN: "yellow", Verdict.INVALID: "magenta"}
COLOURED = {verdict: click.style(verdict.value.upper().ljust(8), fg=colour, bold=True) for verdict, colour in _COLOUR.items()}

# Integers in the details of a result that are not amounts.
_NO_FIGURES = frozenset({"accepted", "event", "line", "nodes", "seed", "cache_lag_s"})

_LABELS = {
    "distinct": "states",
    "outside": "beyond the bounds",
    "ends": "terminal",
    "commit": "entries committed",
    "cache_lag_s": "seconds of cache lag",
}
_SINGULAR = {"entries committed": "entry committed"} | {
    each: each[:-1] for each in ("states", "steps", "events", "tests", "elections", "attempts")
}

UNCHECKED_MAX, SHOWN_MAX = 30, 5
"""So many unchecked properties are named, and so many hazards or properties of an audit rule."""


def lines_for_people(result: Result, *, all_violations: bool = False) -> list[str]:
    """A line with the verdict and, below it, the reason. Of several violations of a property, only the first is shown."""
    amounts = (_amount(name, value) for name, value in result.details.items() if type(value) is int and name not in _NO_FIGURES)
    figures = ", ".join(filter(None, (*amounts, counted(result), f"{result.seconds:.2f} s")))
    lines = [f"{coloured(result.verdict)}  {printable(result.subject)}  ({figures})"]
    if result.property or result.message:
        lines.append("          " + ": ".join(printable(text) for text in (result.property, result.message) if text))
    lines += _rejected_by(result.details)
    evidence = in_time_order(cast(Sequence[Mapping[str, object]], result.details.get("evidence") or ()), result)
    at = result.details.get("line")
    event = result.details.get("event")
    for item in evidence:
        if at is None or item["line"] != at or result.details.get("rules") == "raft":  # there each line has a sentence
            lines.append(f"          {_place(item, result)}{printable(str(item['what']))}")
        elif event is not None:  # the message describes this event, but names no line
            lines.append(f"          {_place(item, result)}event {event}")
    violations = cast(Sequence[Any], result.details.get("violations") or ())
    lines += [f"          {each['advice']}" for each in violations[:1] if "advice" in each]
    first_of_each = {each["property"]: each for each in reversed(violations)}
    for other in violations[1:] if all_violations else [each for each in first_of_each.values() if each != violations[0]][::-1]:
        lines.append(f"          {other['property']}: {printable(other['message'])}")
        lines += _rejected_by(other)
        evidence = in_time_order(other["evidence"], result)
        lines += [f"          {_place(item, result)}{printable(str(item['what']))}" for item in evidence]
        lines += [f"          {other['advice']}"] if "advice" in other and f"          {other['advice']}" not in lines else []
    run = result.details.get("run")
    if command := result.details.get("replay") or (run and f"kubeproof replay {shlex.quote(str(run))}"):
        lines += [f"          replay: {printable(str(command))}"] if result.verdict is Verdict.VIOLATED else []
    if diff := result.details.get("diff"):
        lines += [f"          {printable(line)}" for line in str(diff).splitlines()]
    if skipped := cast(Sequence[str], result.details.get("skipped_files")):
        more = f", and {len(skipped) - SKIPPED_MAX:,} more (--json lists all)" if len(skipped) > SKIPPED_MAX else ""
        lines.append(f"          skipped, not recognised: {printable(', '.join(skipped[:SKIPPED_MAX]))}{more}")
    return lines


def in_time_order(evidence: Sequence[Mapping[str, object]], result: Result) -> Sequence[Mapping[str, object]]:
    """Sort evidence if the incident has the times of all its lines. JSON starts with the line that completes the violation."""
    lanes = cast(Mapping[str, Any], result.details.get("incident") or {}).get("lanes", ())
    times = {(each["file"], each["line"]): each["begin"] for lane in lanes for each in lane["bands"] if each["kind"] == "leader"}
    times |= {(each["file"], each["line"]): each["time"] for lane in lanes for each in lane["marks"]}
    if all((each.get("file"), each.get("line")) in times for each in evidence):
        return sorted(evidence, key=lambda each: times[each["file"], each["line"]])
    return evidence


def label_of(field: str) -> str:
    """Return what people call a field of a result's details. The field keeps its name in JSON."""
    return _LABELS.get(field, field.replace("_", " "))


def _amount(field: str, count: int) -> str:
    label = label_of(field)
    return f"{count:,} {_SINGULAR.get(label, label) if count == 1 else label}"


def _rejected_by(violation: Mapping[str, object]) -> list[str]:
    """The guard that rejects a violation, if a specification has one."""
    guard = cast(Mapping[str, str], violation.get("guard"))
    return [f"          rejected by {guard['spec']}.{guard['action']}: guard {guard['guard']} fails"] if guard else []


def _place(item: Mapping[str, object], result: Result) -> str:
    if item["line"] is None:
        return ""
    file = item.get("file", result.subject)
    return f"line {item['line']}: " if file == result.subject else f"{printable(str(file))}:{item['line']}: "


def event_of(result: Result) -> str:
    """Return the event of a result about manifests, such as `drain`. It is empty for all other results."""
    return str(result.details.get("event", "")) if result.kind == "manifests" else ""


def title_of(result: Result) -> str:
    """Return what tells a result from the others of its command."""
    return ": ".join(filter(None, (result.subject, event_of(result))))


def coloured(verdict: Verdict) -> str:
    """A verdict, eight characters wide, and in colour on a terminal."""
    is_coloured = sys.stdout is not None and sys.stdout.isatty() and not os.environ.get("NO_COLOR")
    return COLOURED[verdict] if is_coloured else click.unstyle(COLOURED[verdict])


def check_lines(result: Result, *, all_violations: bool = False) -> list[str]:
    """The result for people, with the properties that were not checked; --json says why."""
    lines = lines_for_people(result, all_violations=all_violations)
    if not_judged := cast(Mapping[str, str], result.details.get("not_judged")):
        lines.append(f"          not checked: {printable(_name_some([*not_judged], UNCHECKED_MAX))}")
    if (lag_s := result.details.get("cache_lag_s")) is not None:
        lines.append(f"          assumed: caches lag by at most {lag_s:g} s, or longer after a disturbance (--cache-lag)")
    for hazard in cast(Sequence[Mapping[str, Any]], result.details.get("former_leaders", ()))[:SHOWN_MAX]:
        [line] = hazard["evidence"]
        lines.append(printable(f"          hazard: {line['file']}:{line['line']}: {hazard['property']}: {hazard['message']}"))
    for rule, names in cast(Mapping[str, Sequence[str]], result.details.get("audit_rules", {})).items():
        lines.append(f"          audit rule for {_name_some(names, SHOWN_MAX)}: {rule}")
    return lines


def _name_some(names: Sequence[str], most: int) -> str:
    return ", ".join(names[:most]) + (f" and {len(names) - most} more (--json)" if len(names) > most else "")


def printable(text: str) -> str:
    """Escape control characters, as input may contain terminal sequences."""
    return "".join(c if c.isprintable() else f"\\x{ord(c):02x}" for c in text)
