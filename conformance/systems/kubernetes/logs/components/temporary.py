"""Separates the temporary etcd of k3s and RKE2 from the member whose id it has.

At each restart, a server reads its certificates from an etcd that runs on a copy of its data, in `etcd-tmp`, with
force-new-cluster (k3s, pkg/etcd/etcd.go, StartEmbeddedTemporary). That etcd elects itself, and is then discarded.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.logs.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.components.messages import Kind

_OF_A_START = (Kind.CLUSTER, Kind.FORCED, Kind.ROLE)


def find_temporary(log: Log) -> set[Entry]:
    """Return the entries from each start of a temporary etcd up to the next start of the member."""
    entries = log.entries
    return {entry for first in _find_starts(entries) for entry in entries[first : _find_end(entries, first)]}


def _find_starts(entries: Sequence[Entry]) -> Iterator[int]:
    """An excerpt may lack the lines that name the copy. Only these servers start etcd twice in one process."""
    forced: int | None = None
    starts = 0
    for index, entry in enumerate(entries):
        if entry.kind is Kind.TEMPORARY:
            yield index
        elif entry.kind is Kind.FORCED:
            forced = index
            starts = 0
        elif entry.kind is Kind.START and forced is not None:
            starts += 1
            # In a container, each start has the pid 1.
            if starts == 2 and entry.pid == entries[forced].pid and entry.pid not in ("", "1"):
                yield forced


def _find_end(entries: Sequence[Entry], first: int) -> int:
    """Return the index of the first entry that is not of the temporary etcd."""
    has_started = False
    for index in range(first + 1, len(entries)):
        entry = entries[index]
        is_of_a_cluster = entry.kind is Kind.KNOWS and entry.other != entry.member  # The copy has no peers.
        is_restart = has_started and entry.kind is Kind.START
        if entry.kind in (Kind.NAME, Kind.TEMPORARY) or (entry.kind is Kind.CLUSTER and not has_started):
            return index
        if is_of_a_cluster or is_restart:
            while index > first + 1 and entries[index - 1].kind in _OF_A_START:
                index -= 1
            return index
        has_started |= entry.kind is Kind.START
    return len(entries)
