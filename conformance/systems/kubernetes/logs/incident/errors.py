"""Adds the errors in components' logs to the incident timeline, with their own words: Forbidden, x509, NOSPACE and others.

A failing process logs its error many times a second, so errors of one meaning get one sentence with a count. Failed heartbeats
are drawn here, too: a kubelet or an API server renews a Lease only to show that it is alive, and takes part in no election.
ordinary.py calls this module with the parsed logs.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence

from kubeproof.conformance.systems.kubernetes.logs.incident.repeats import describe_repeats, split_errors, split_runs
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Severity, Timeline, Weight, make_mark
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import DISK_FAILS, Depth, classify_error
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind

PAUSE_S = 600.0
"""Errors with a longer pause between them get two sentences."""
_NUMBER = re.compile(r"[0-9a-f]")
_LEASE = re.compile(r'(?:/leases/|leases\.coordination\.k8s\.io ")([\w.-]{1,253})')


def draw_errors(logs: Iterable[Log], names: Mapping[Entry, str], drawn: Collection[Entry], timeline: Timeline) -> None:
    """Add the errors that belong to no other mark."""
    for log in logs:
        by_meaning: dict[tuple[str, str], list[Entry]] = defaultdict(list)
        for entry in log.errors:
            if entry not in drawn:
                by_meaning[names[entry], entry.hint].append(entry)
        for entry in log.lines:
            if entry.kind in (Kind.PEERS, Kind.PROBE_FAILS) and entry not in drawn and (known := classify_error(entry.error)):
                by_meaning[names[entry], known.meaning].append(entry)
            elif entry.kind is Kind.FOREIGN:
                by_meaning[names[entry], "has a peer with another cluster id"].append(entry)
        for (name, meaning), entries in by_meaning.items():
            for run in split_errors(sorted(entries, key=lambda entry: entry.time), PAUSE_S):
                _draw_run(name, meaning, run, timeline)
        _draw_complaints(log, names, timeline)


def _draw_complaints(log: Log, names: Mapping[Entry, str], timeline: Timeline) -> None:
    """Draw each unknown error where it is new. One that a statement of the code keeps logging explains no later event."""
    by_statement: dict[str, list[Entry]] = defaultdict(list)
    for entry in log.lines:
        if entry.kind is Kind.COMPLAINS:
            # Before 3.4, etcd names only the package of a statement.
            by_statement[entry.other if ".go:" in entry.other else _NUMBER.sub("", entry.error)].append(entry)
    for entries in by_statement.values():
        for first, *_ in split_runs(entries, PAUSE_S):
            mark = make_mark(first, Weight.HINT, f"{names[first]} logs an error")
            timeline.add(names[first], mark._replace(depth=Depth.NONE, is_complaint=True))


def _draw_run(name: str, meaning: str, run: Sequence[Entry], timeline: Timeline) -> None:
    first, *others = run
    what = f"{name} {meaning}"
    repeats = f" ({describe_repeats(run)})" if others or first.count > 1 else ""
    mark = make_mark(first, Weight.HINT, what + repeats, Severity.WARNING)
    if meaning == DISK_FAILS:
        mark = mark._replace(weight=Weight.FAULT, severity=Severity.FAULT)
    elif first.kind is Kind.HEARTBEAT and repeats:
        lease = _LEASE.search(first.error)
        subject = f"the heartbeat in Lease {lease[1]}" if lease else ""
        mark = mark._replace(weight=Weight.FAULT, severity=Severity.FAULT, subject=subject)
    timeline.add(name, mark)
    for entry in others:
        timeline.add(name, make_mark(entry, Weight.DRAWN, what))
