"""Finds the lines that a log must have lost, since a later one presupposes them, and doubts the properties that need them.

Only a holder renews a Lease, and only a candidate wins an election. A log that merely starts late lacks such lines too. So a
line counts as lost only if the log has an earlier state of the same process, which the later line contradicts.
"""

import re
from bisect import bisect_left, bisect_right, insort
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from math import inf

from kubeproof.conformance.run.settings.names import is_misspelling
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import ONE_LEADER
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.leases import join_rotated
from kubeproof.conformance.systems.kubernetes.logs.readers.components.members import Cluster, Process
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import MANAGER, SCHEDULER, Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.outcomes import ELECTION_SAFETY, ONE_VOTE, Outcomes
from kubeproof.conformance.systems.kubernetes.logs.readers.components.raft import find_leader_witnesses

_OF_A_LEASE = (Kind.ATTEMPTS, Kind.ACQUIRES, Kind.RENEWS, Kind.FAILS)
_OF_A_HOLDER = (Kind.RENEWS, Kind.FAILS, Kind.WORKS, Kind.EXITS)
_BUILT_IN = {f"kube-system/{MANAGER}", f"kube-system/{SCHEDULER}"}
"""The programs of other Leases also say that they have lost the election when a standby is stopped."""
_IN_NAME_OF_LEASE = {MANAGER: MANAGER, SCHEDULER: "scheduler"}


def doubt_lost_lines(logs: Sequence[Log], clusters: Sequence[Cluster], outcomes: Outcomes) -> None:
    """Put each property in doubt that a lost line could violate."""
    lost = [(ONE_LEADER, *found) for entries in join_rotated(logs) for found in _find_lost_of_leases(entries)]
    lost += [(ONE_LEADER, entry, "the end of a record") for entry in _find_strays(logs)]
    for cluster in clusters:
        led: dict[str, list[int]] = defaultdict(list)
        for witness in find_leader_witnesses(cluster):
            insort(led[witness.leader], witness.term)
        has_terms = bool(led)
        for process in (process for processes in cluster.members.values() for process in processes):
            lost += _find_lost_of_etcd(process, led) if process.is_etcd else _find_lost_of_hashicorp(process, has_terms)
    for id_, entry, what in lost:
        why = f"{entry.log.path} has a gap: before line {entry.line}, {what} is lost or damaged; save the log again"
        outcomes.doubts.setdefault(id_, why)


def _find_lost_of_leases(entries: Sequence[Entry]) -> Iterator[tuple[Entry, str]]:
    """Yield the lines that only a holder writes, of processes that were last known not to be one."""
    mentions = Counter(entry.other for entry in entries if entry.kind in _OF_A_LEASE)
    if not mentions:
        return
    ends = {entry.pid: entry for entry in entries}
    states: dict[str, dict[str, Entry]] = defaultdict(dict)
    stopped = set()
    started = set()
    for entry in entries:
        own = states[entry.pid]
        lease = entry.other
        if entry.kind is Kind.STOPS:
            stopped.add(entry.pid)
        elif entry.kind in (Kind.WORKS, Kind.EXITS) and entry.pid not in stopped:
            last = _find_needed(entry, own)
            # A request of the previous process with this pid may be logged a moment after the start of the next.
            if last and last.kind is Kind.ATTEMPTS and entry.time > last.time + CLOCKS_DIFFER_S:
                yield entry, f"the acquisition of Lease {last.other}"
        elif entry.kind in _OF_A_LEASE:
            if entry.kind is Kind.ATTEMPTS:
                stopped.discard(entry.pid)
                started.add(entry.pid)
            elif mentions[lease] == 1 and (meant := _find_meant(lease, own, has_start=entry.pid in started)):
                yield entry, f"the name of Lease {meant}"
            elif entry.kind is not Kind.ACQUIRES and _has_not_held(entry, states, ends):
                yield entry, f"the acquisition of Lease {lease}"
            own[lease] = entry


def _find_strays(logs: Sequence[Log]) -> Iterator[Entry]:
    """Yield the lines of holders that follow the remains of a record, which was cut off before the end of its header.

    The remains look like a part of a name. So such a line is the only one of its log, while the same file has a holder with the
    same pid and the rest of that name.
    """
    alone = [log.entries[0] for log in logs if len(log.lines) == 1 and log.entries[0].kind in _OF_A_HOLDER]
    paths = {entry.log.path for entry in alone}
    names = {log: {*log.origin.name.split("/")} - {""} for log in logs if log.path in paths}
    for entry in alone:
        own = entry.log
        for log, name in names.items():
            if name < names[own] and (log.path, log.origin.file) == (own.path, own.origin.file) and _is_holder(log, entry):
                yield entry


def _is_holder(log: Log, stray: Entry) -> bool:
    """Whether a process with the pid of a line was last known to hold its Lease, or any if it names none."""
    for entry in reversed(log.entries):
        if entry.pid != stray.pid or entry.time > stray.time:
            continue
        if entry.kind is Kind.WORKS:
            return True
        if entry.kind in _OF_A_LEASE and (stray.kind not in _OF_A_LEASE or entry.other == stray.other):
            return entry.kind in (Kind.ACQUIRES, Kind.RENEWS)
    return False


def _find_needed(entry: Entry, own: dict[str, Entry]) -> Entry | None:
    """Return the last line about the Lease that a line without any name presupposes. k3s has several in one process."""
    if entry.kind is Kind.EXITS:
        names = [*own] if len(own) == 1 and own.keys() <= _BUILT_IN else []
    else:
        names = [name for name in own if _IN_NAME_OF_LEASE[entry.hint] in name.partition("/")[2]]
    return own[names[0]] if len(names) == 1 else None


def _has_not_held(entry: Entry, states: dict[str, dict[str, Entry]], ends: dict[str, Entry]) -> bool:
    """Whether a log says that a process was no holder, or reaches back to before its start."""
    if last := states[entry.pid].get(entry.other):
        # A line that is not later belongs to a second copy of the log.
        return last.kind in (Kind.ATTEMPTS, Kind.FAILS) and entry.time > last.time
    former = ((own[entry.other], ends[pid]) for pid, own in reversed(states.items()) if entry.other in own)
    return any(last.kind is not Kind.ATTEMPTS and end.log is entry.log and _precedes(end, entry) for last, end in former)


def _precedes(one: Entry, other: Entry) -> bool:
    return one.line < other.line and one.time < other.time


def _find_meant(name: str, known: Iterable[str], *, has_start: bool) -> str | None:
    """Return the Lease whose name a line has garbled. A log with the start of a process has named all of its Leases."""
    return next((other for other in known if _is_garbled(name, other) and (has_start or not _are_siblings(name, other))), None)


def _are_siblings(one: str, other: str) -> bool:
    """Whether two names differ only in their numbers or by whole words, as `k3s` and `k3s-etcd` do."""
    shorter, longer = sorted(re.sub(r"\d+", "0", name) + "-" for name in (one, other))
    return longer.startswith(shorter)


def _is_garbled(name: str, known: str) -> bool:
    """Whether a name is a known one that is cut off, that runs into the next line, or that has one wrong character."""
    return name != known and (known.startswith(name) or name.startswith(known) or is_misspelling(name, known))


def _find_lost_of_etcd(process: Process, led: dict[str, list[int]]) -> Iterator[tuple[str, Entry, str]]:
    """`led` has the sorted terms in which some log names each member as leader. Any such line makes up for a lost one."""
    role: Entry | None = None
    leader: Entry | None = None
    for entry in process.entries:
        if entry.kind is Kind.NO_QUORUM and role and role.other != "leader":
            if not _has_term(led[process.member], role.term or 0, inf):
                yield ELECTION_SAFETY, entry, f"the election that {process.name} has won"
        elif entry.kind is Kind.LOSES and leader:
            if not _has_term(led[entry.other], leader.term or 0, entry.term or 0):
                yield ELECTION_SAFETY, entry, f"the election of the leader that {process.name} loses"
        elif entry.kind is Kind.REQUESTS and role and (role.term or 0) < (entry.term or 0):
            yield ONE_VOTE, entry, f"the vote of {process.name} for itself in term {entry.term}"
        elif entry.kind is Kind.ROLE and entry.other == "leader" and role and role.term == entry.term:
            if role.other == "follower":
                yield ONE_VOTE, entry, f"the vote of {process.name} for itself in term {entry.term}"
        if entry.kind is Kind.ROLE:
            role = entry
        elif entry.kind in (Kind.START, Kind.KNOWS, Kind.LOSES):
            leader = entry


def _has_term(terms: list[int], first: int, last: float) -> bool:
    return bisect_left(terms, first) < bisect_right(terms, last)


def _find_lost_of_hashicorp(process: Process, has_terms: bool) -> Iterator[tuple[str, Entry, str]]:
    """A server becomes a candidate, wins, and becomes leader. A win counts only with its term, which older versions omit.

    The oldest ones omit that of a candidacy, too. Then no line of the cluster `has_terms`, and no election is checked.
    """
    state = ""
    term = None
    for entry in process.entries:
        is_leader = (entry.kind, entry.other) == (Kind.ENTERS, "leader") or entry.kind is Kind.NO_QUORUM
        lacks_term = state in ("follower", "leader") or (state == "candidate" and has_terms and not term)
        if entry.kind is Kind.WINS and entry.term is None and lacks_term:
            yield ELECTION_SAFETY, entry, f"the term that {process.name} wins"
        elif is_leader and state in ("follower", "candidate"):
            yield ELECTION_SAFETY, entry, f"the election that {process.name} has won"
        if entry.kind in (Kind.ENTERS, Kind.WINS):
            state = "won" if entry.kind is Kind.WINS else entry.other
            term = entry.term
