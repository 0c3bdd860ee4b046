"""Adds the likely causes of an incident to its timeline: panics, fatal errors, damaged files and warnings in components' logs.

ordinary.py calls it with the parsed logs. To keep the story short, a crash loop gets one sentence with a count, and a panic
that is printed twice counts once. What a temporary etcd on a copy of the data logs is labelled as such, or omitted.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence

from kubeproof.conformance.systems.kubernetes.logs.incident.repeats import describe_repeats, split_runs
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Severity, Timeline, Weight, make_mark
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import SIMULTANEOUS_S, Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import Depth
from kubeproof.conformance.systems.kubernetes.logs.readers.components.members import LEASE_KINDS
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import APPLIES_SLOWLY, QUERIES_SLOWLY, Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.replicas import compare_names, find_exit
from kubeproof.conformance.systems.kubernetes.logs.readers.components.roles import find_roles
from kubeproof.conformance.systems.kubernetes.logs.readers.components.temporary import find_temporary

CRASH_LOOP_S = 600.0
"""Equal failures with shorter pauses get one sentence. The kubelet waits up to five minutes before a restart."""
SLOW_PERIOD_S = 600.0
"""Of equal hints with shorter pauses, only one gets a sentence."""
STALL_S = 1.0
"""etcd warns of applies from 100 ms on, which healthy clusters have. Kubernetes' SLO for an API call allows this long."""
_FAILURES = (Kind.CRASHES, Kind.LOG_LOST, Kind.DAMAGED, Kind.EXITS)


def draw_faults(logs: Sequence[Log], names: Mapping[Entry, str], wrong: Collection[Entry], timeline: Timeline) -> None:
    """Add the faults and hints of all logs. `wrong` are the lines that complete violations, which have their own marks."""
    for log in logs:
        temporary = find_temporary(log)
        # terms.py and leases.py draw the shutdowns that matter to an election. The tail of a log may not show any role.
        has_role = any(entry.member or entry.kind in LEASE_KINDS for entry in log.entries)
        failures: dict[tuple[str, str], list[Entry]] = defaultdict(list)
        hints: dict[tuple[str, str], list[Entry]] = defaultdict(list)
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
            elif entry.kind is Kind.STOPS and not has_role and entry not in temporary:
                timeline.add(name, make_mark(entry, Weight.FAULT, f"{name} is shut down", Severity.WARNING, depth=Depth.STOP))
            elif entry.kind is Kind.HINT and entry not in temporary:
                hints[name, entry.hint].append(entry)
            previous = entry
        for (name, what), repeats in failures.items():
            for run in split_runs(repeats, CRASH_LOOP_S):
                if len(run) == 1 and _is_restarted_bystander(run[0], logs):
                    timeline.add(name, make_mark(run[0], Weight.FAULT, f"{name} {what}", Severity.WARNING))
                else:
                    _draw_failures(name, what, run, wrong, timeline)
        for (name, _), repeats in hints.items():
            for run in split_runs(repeats, SLOW_PERIOD_S):
                _draw_hints(name, run, timeline)


def _is_restarted_bystander(crash: Entry, logs: Sequence[Log]) -> bool:
    """Whether a crash is of no component, and its next container runs. Add-ons exit at boot until the API server is up."""
    log = crash.log
    if crash.kind is not Kind.CRASHES or find_roles(log.name, log.lines):
        return False
    later = [other for other in logs if other.lines[0].time > crash.time and not any(compare_names(log.name, other.name))]
    return bool(later) and not any(map(find_exit, later))


def _draw_hints(name: str, run: Sequence[Entry], timeline: Timeline) -> None:
    """Draw equal hints, with a sentence for the slowest or first. Brief applies are no incident, but may explain one."""
    slowest = max(run, key=lambda entry: entry.duration_s)
    for entry in run:
        mark = make_mark(entry, Weight.DRAWN, f"{name} {describe_hint(entry)}", depth=Depth.SYMPTOM)
        if entry is slowest:
            mark = mark._replace(weight=Weight.HINT, severity=Severity.NONE if is_brief(entry) else Severity.WARNING)
        timeline.add(name, mark)


def is_brief(entry: Entry) -> bool:
    """Whether a line tells of a slow request that healthy clusters have, too."""
    return entry.hint in (APPLIES_SLOWLY, QUERIES_SLOWLY) and 0 < entry.duration_s < STALL_S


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


def describe_hint(entry: Entry) -> str:
    """Return a verb phrase with the longest duration of some equal hints, and their number."""
    details = []
    if duration := re.sub(r"\d+\.\d+", lambda number: f"{float(number[0]):.1f}", entry.other):
        details.append(f"up to {duration}" if entry.count > 1 else duration)
    if entry.count > 1:
        details.append(f"{entry.count} times")
    return f"{entry.hint} ({', '.join(details)})" if details else entry.hint
