"""Adds the likely causes of an incident to its timeline: panics, fatal errors, damaged files and warnings in components' logs.

ordinary.py calls it with the parsed logs. To keep the story short, a crash loop gets one sentence with a count, and a panic
that is printed twice counts once. What a temporary etcd on a copy of the data logs is labelled as such, or omitted.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence

from kubeproof.conformance.systems.kubernetes.logs.incident.repeats import describe_repeats, split_runs
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Severity, Timeline, Weight, make_mark
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import SIMULTANEOUS_S, Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import Depth
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.temporary import find_temporary

CRASH_LOOP_S = 600.0
"""Equal failures with shorter pauses get one sentence. The kubelet waits up to five minutes before a restart."""
_FAILURES = (Kind.CRASHES, Kind.LOG_LOST, Kind.DAMAGED, Kind.EXITS)


def draw_faults(logs: Iterable[Log], names: Mapping[Entry, str], wrong: Collection[Entry], timeline: Timeline) -> None:
    """Add the faults and hints of all logs. `wrong` are the lines that complete violations, which have their own marks."""
    for log in logs:
        temporary = find_temporary(log)
        failures: dict[tuple[str, str], list[Entry]] = defaultdict(list)
        previous: Entry | None = None
        for entry in log.entries:
            name = names[entry]
            if entry.kind in _FAILURES and not _is_echo(entry, previous):
                failures[name, _describe_failure(entry, is_temporary=entry in temporary)].append(entry)
            elif entry.kind is Kind.TEMPORARY and not (previous and previous.kind is Kind.TEMPORARY):
                timeline.add(name, make_mark(entry, Weight.DRAWN, f"{name} starts a temporary etcd on a copy of its data"))
            elif entry.kind is Kind.FORCED and entry not in temporary:
                timeline.add(
                    name, make_mark(entry, Weight.FAULT, f"{name} is restarted with --force-new-cluster", depth=Depth.ROOT)
                )
            elif entry.kind is Kind.HINT and entry not in temporary:
                what = f"{name} {_describe_hint(entry)}"
                timeline.add(name, make_mark(entry, Weight.HINT, what, Severity.WARNING, depth=Depth.SYMPTOM))
            previous = entry
        for (name, what), repeats in failures.items():
            for run in split_runs(repeats, CRASH_LOOP_S):
                _draw_failures(name, what, run, wrong, timeline)


def _is_echo(entry: Entry, previous: Entry | None) -> bool:
    """Whether a line only repeats the previous failure. Go prints a panic again after the logger has."""
    if previous is None or entry.kind is Kind.EXITS or entry.time - previous.time >= SIMULTANEOUS_S:
        return False
    return previous.kind in _FAILURES and previous.hint == entry.hint


def _draw_failures(name: str, what: str, run: Sequence[Entry], wrong: Collection[Entry], timeline: Timeline) -> None:
    first, *others = run
    repeats = f" ({describe_repeats(run)})" if others else ""
    mark = make_mark(first, Weight.CRASH, f"{name} {what}{repeats}")
    if first.kind is Kind.EXITS:
        timeline.add(name, mark._replace(weight=Weight.CRASH if others else Weight.FAULT, severity=Severity.FAULT))
    elif others or first.kind is not Kind.DAMAGED or first not in wrong:
        timeline.add(name, mark._replace(depth=Depth.ROOT))
    for entry in others:
        timeline.add(name, make_mark(entry, Weight.DRAWN, f"{name} {what}"))


def _describe_failure(entry: Entry, *, is_temporary: bool) -> str:
    if entry.kind is Kind.EXITS:
        return "exits, since it is no longer leader"
    where = " in a temporary copy of etcd's data" if is_temporary and entry.kind is Kind.DAMAGED else ""
    return f"{entry.hint}{where}: {entry.other.strip()}"


def _describe_hint(entry: Entry) -> str:
    details = [re.sub(r"(\.\d)\d+", r"\1", entry.other)] if entry.other else []
    if entry.count > 1:
        details.append(f"{entry.count} times")
    return f"{entry.hint} ({', '.join(details)})" if details else entry.hint
