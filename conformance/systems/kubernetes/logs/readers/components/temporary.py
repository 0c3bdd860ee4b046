"""Recognizes the log lines of the temporary etcd that k3s and RKE2 start, so that the Raft checks can ignore them.

At each restart, such a server reads its certificates from an etcd that runs on a copy of its data, in `etcd-tmp`, with
force-new-cluster (k3s, pkg/etcd/etcd.go, StartEmbeddedTemporary). That etcd has the real member's id, elects itself, and is
then discarded. Taken for the member, it would look like a second leader of a term.
"""

from collections.abc import Iterable, Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.outcomes import ELECTION_SAFETY, Outcomes

ELECTED_S = 30.0
"""A temporary etcd has elected itself this long after its start. That takes one election timeout, which is 5 s in k3s."""

_OF_A_START = (Kind.CLUSTER, Kind.FORCED, Kind.ROLE)
_OF_ELECTIONS = (Kind.ROLE, Kind.CAMPAIGNS, Kind.REQUESTS, Kind.VOTE, Kind.KNOWS, Kind.LOSES, Kind.NO_QUORUM, Kind.START)


def find_temporary(log: Log) -> set[Entry]:
    """Return the entries from each start of a temporary etcd up to the first of the member."""
    entries = log.entries
    return {entry for first in _find_starts(entries) for entry in entries[first : _find_end(entries, first)]}


def _find_starts(entries: Sequence[Entry]) -> Iterator[int]:
    """Yield the index at which each temporary etcd starts.

    An excerpt may lack the lines that name the copy. But only these servers start etcd twice in one process.
    """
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
    """Return the index of the first entry that is not of the temporary etcd. An excerpt may lack the start of the member."""
    has_started = False
    win = first
    for index in range(first + 1, len(entries)):
        entry = entries[index]
        if entry.kind in (Kind.NAME, Kind.TEMPORARY) or (entry.kind is Kind.CLUSTER and not has_started):
            return index
        if entry.pid and entries[first].pid and entry.pid != entries[first].pid:
            return index
        is_restart = has_started and entry.kind is Kind.START
        # The copy has no peers, so it wins one election and keeps that term.
        is_of_a_cluster = entry.kind in (Kind.KNOWS, Kind.VOTE, Kind.LOSES) and entry.other != entry.member
        is_repeated = (entry.kind, entry.term) == (Kind.KNOWS, entries[win].term)
        if is_restart or is_of_a_cluster or (win > first and entry.kind in _OF_ELECTIONS and not is_repeated):
            while index > win + 1 and entries[index - 1].kind in _OF_A_START:
                index -= 1
            return index
        has_started |= entry.kind is Kind.START
        if _is_win(entry):
            win = index
    return len(entries)


def _is_win(entry: Entry) -> bool:
    return entry.kind is Kind.KNOWS or (entry.kind, entry.other) == (Kind.ROLE, "leader")


def doubt_elections(logs: Iterable[Log], outcomes: Outcomes) -> None:
    """Put `election_safety` in doubt if an ignored win comes too late to be certainly that of the temporary etcd.

    An excerpt may lack both the copy's election and the member's start.
    """
    for log in logs:
        for first in _find_starts(log.entries):
            started = log.entries[first]
            for entry in log.entries[first : _find_end(log.entries, first)]:
                if entry.kind in (Kind.FORCED, Kind.START):
                    started = entry
                elif _is_win(entry) and entry.time - started.time > ELECTED_S:
                    why = f"{log.path}:{entry.line} may be of a temporary etcd or of its member: add the lines before it"
                    outcomes.doubts.setdefault(ELECTION_SAFETY, why)
