"""Adds the errors in components' logs to the incident timeline, with their own words: Forbidden, x509, NOSPACE and others.

A failing process logs its error many times a second, so errors of one meaning get one sentence with a count. Failed heartbeats
are drawn here, too: a kubelet or an API server renews a Lease only to show that it is alive, and takes part in no election.
ordinary.py calls this module with the parsed logs.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence

from kubeproof.conformance.systems.kubernetes.logs.incident.repeats import describe_repeats, split_runs
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Severity, Timeline, Weight, make_mark
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import DISK_FAILS, OVER_QUOTA, Depth, classify_error
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind

PAUSE_S = 600.0
"""Errors with a longer pause between them get two sentences."""
_LEASE = re.compile(r'(?:/leases/|leases\.coordination\.k8s\.io ")([\w.-]{1,253})')


def draw_errors(logs: Iterable[Log], names: Mapping[Entry, str], drawn: Collection[Entry], timeline: Timeline) -> None:
    """Add the errors that belong to no other mark."""
    for log in logs:
        by_meaning: dict[tuple[str, str], list[Entry]] = defaultdict(list)
        for entry in log.errors:
            if entry not in drawn:
                by_meaning[names[entry], entry.hint].append(entry)
        for entry in log.entries:
            if entry.kind is Kind.PEERS and (known := classify_error(entry.error)):
                by_meaning[names[entry], known.meaning].append(entry)
        for (name, meaning), entries in by_meaning.items():
            for run in split_runs(sorted(entries, key=lambda entry: entry.time), PAUSE_S):
                _draw_run(name, meaning, run, timeline)


def _draw_run(name: str, meaning: str, run: Sequence[Entry], timeline: Timeline) -> None:
    first, *others = run
    what = f"{name} {meaning}"
    repeats = f" ({describe_repeats(run)})" if others or first.count > 1 else ""
    mark = make_mark(first, Weight.HINT, what + repeats, Severity.WARNING).attribute_to(run)
    if meaning == OVER_QUOTA:
        subject = "etcd, which accepts only reads and deletions during this alarm"
        mark = mark._replace(weight=Weight.CRASH, severity=Severity.OUTAGE, subject=subject, depth=Depth.ROOT)
    elif meaning == DISK_FAILS:
        mark = mark._replace(weight=Weight.FAULT, severity=Severity.FAULT)
    elif first.kind is Kind.HEARTBEAT and repeats:
        lease = _LEASE.search(first.error)
        subject = f"the heartbeat in Lease {lease[1]}" if lease else ""
        mark = mark._replace(weight=Weight.FAULT, severity=Severity.FAULT, subject=subject)
    timeline.add(name, mark)
    for entry in others:
        timeline.add(name, make_mark(entry, Weight.DRAWN, what))
