"""Turns what a Raft member logs about its own data into violations: mismatching hashes, lost entries and damaged files.

Such a line is proof by itself that `same_hash` or `durable_state` is violated. It only makes the verdict `unknown` if it is
about a temporary copy of the data (temporary.py), or if a damaged file may not belong to a Raft member at all.
"""

from collections.abc import Mapping, Sequence

from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.outcomes import DURABLE, SAME_HASH, Outcomes
from kubeproof.conformance.systems.kubernetes.logs.readers.components.temporary import find_temporary

_REPORTS = (Kind.CORRUPT, Kind.LOG_LOST, Kind.DAMAGED)


def check_reports(logs: Sequence[Log], names: Mapping[Entry, str], outcomes: Outcomes) -> None:
    """Report the first damage of each kind for each process. The process repeats it at each restart."""
    reported: set[tuple[str, Kind]] = set()
    for log in logs:
        temporary = find_temporary(log)
        is_of_raft = "etcd" in log.name or any(entry.member for entry in log.entries)
        for entry in log.entries:
            name = names[entry]
            if entry.kind not in _REPORTS or (name, entry.kind) in reported:
                continue
            if entry in temporary:
                # RKE2 copies the files while its etcd still writes them (rancher/rke2#9427).
                why = f"{name} {entry.hint} in a temporary copy of etcd's data, which may have been taken during a write"
                outcomes.doubts.setdefault(DURABLE, why)
            elif entry.kind is Kind.DAMAGED and not is_of_raft:
                outcomes.doubts.setdefault(DURABLE, f"{name} {entry.hint} ({entry.other}), but its log names no member")
            else:
                reported.add((name, entry.kind))
                _report(name, entry, outcomes)


def _report(name: str, entry: Entry, outcomes: Outcomes) -> None:
    if entry.kind is Kind.CORRUPT:
        outcomes.report_violation(
            SAME_HASH, f"{name} reports corruption: etcd's members have different data", (entry, entry.other)
        )
    elif entry.kind is Kind.LOG_LOST:
        reason = f"{name} has lost entries that it had acknowledged"
        outcomes.report_violation(DURABLE, reason, (entry, "it panics at a commit index beyond the end of its log"))
    else:
        outcomes.report_violation(
            DURABLE, f"{name} {entry.hint}: {entry.other}", (entry, f"{name} cannot read what it has stored")
        )
