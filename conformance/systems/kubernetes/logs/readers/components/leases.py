"""Checks `one_active_leader` in components' own logs: that no two processes believed to hold a Lease at the same time.

client-go's leader election logs when it acquires a Lease and when it fails to renew it. Together with lines that only a leader
writes, such as "Successfully bound pod", that gives each process a period in which it believed to be leader: a `Belief`. Two
beliefs that overlap by more than clocks may differ are a violation.

If an overlap may be an artifact of time zones, of a missing file, of several processes in one file, or of two clusters, the
verdict is `unknown`.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import LEASE_OF_API_SERVERS
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import ONE_LEADER
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.names import are_successive
from kubeproof.conformance.systems.kubernetes.logs.readers.components.outcomes import Outcomes

_ENDS = (Kind.FAILS, Kind.EXITS, Kind.STOPS)
ZONES_DIFFER_S = 14 * 60
"""An overlap of this length may be the difference of two time zones, which is at least a quarter of an hour."""
AT_ONCE_S = 1.0
"""A candidate that has its Lease so soon after its start has found it free. Otherwise it would have waited for its expiry."""
NOTICE_S = 30.0
"""A running leader notices within this time that another process has its Lease."""


@dataclass(slots=True, eq=False)
class Belief:
    """A process believes that it holds a Lease, at least from the line `first` to `last`.

    `first` is its acquisition, or the first line of a log that starts later. `is_given_up` means that it steps down at `last`.
    Otherwise its log just ends, or continues with a `restart`. `is_mixed` means that its log has several processes with the
    same pid, so `first` and `last` may be from different ones. `has_found_free` means that it has not had to wait.
    """

    lease: str
    first: Entry
    last: Entry
    is_given_up: bool = False
    restart: Entry | None = None
    is_mixed: bool = False
    has_found_free: bool = False

    @property
    def name(self) -> str:
        return self.first.log.name


def collect_beliefs(logs: Sequence[Log]) -> dict[str, list[Belief]]:
    """Return the beliefs by Lease, the earliest first, without duplicates from a log that was saved twice."""
    by_lease: dict[str, list[Belief]] = defaultdict(list)
    beliefs = [belief for entries in join_rotated(logs) for belief in _track_beliefs(entries)]
    mixed = {(log, pid) for log in logs for pid in _find_shared_pids(log)}
    for belief in sorted(beliefs, key=lambda other: other.first.time):
        belief.is_mixed = (belief.last.log, belief.last.pid) in mixed
        of_lease = by_lease[belief.lease]
        if not of_lease or belief.first.time - of_lease[-1].first.time >= 1 or belief.first.pid != of_lease[-1].first.pid:
            of_lease.append(belief)
        elif belief.last.time > of_lease[-1].last.time:
            of_lease[-1] = belief
    return by_lease


def _find_shared_pids(log: Log) -> Iterator[str]:
    """Yield the pids whose lines go back to a time that they have covered already. In a container, each process has pid 1."""
    runs: dict[str, list[list[float]]] = defaultdict(list)
    for entry in log.entries:
        if entry.kind in (Kind.ATTEMPTS, Kind.ACQUIRES, Kind.RENEWS, Kind.WORKS, *_ENDS):
            pid_runs = runs[entry.pid]
            if not pid_runs or entry.time < pid_runs[-1][-1] - CLOCKS_DIFFER_S:
                pid_runs.append([])
            pid_runs[-1].append(entry.time)
    for pid, pid_runs in runs.items():
        periods = sorted((min(run), max(run)) for run in pid_runs)
        if any(later[0] < earlier[1] - CLOCKS_DIFFER_S for earlier, later in pairwise(periods)):
            yield pid


def join_rotated(logs: Iterable[Log]) -> Iterator[list[Entry]]:
    """Yield the entries of each log, with rotated files joined: a process may acquire a Lease in one, and lose it in the next."""
    by_name: dict[str, list[Log]] = defaultdict(list)
    for log in sorted(logs, key=lambda other: other.entries[0].time):
        by_name[log.name].append(log)
    for namesakes in by_name.values():
        if are_successive(namesakes):
            yield [entry for log in namesakes for entry in log.entries]
        else:
            yield from (log.entries for log in namesakes)


def _track_beliefs(entries: Iterable[Entry]) -> Iterator[Belief]:
    """Yield each belief in a log when it starts, and keep updating it from the later lines. Keys are (pid, Lease)."""
    held: dict[tuple[str, str], Belief] = {}
    first_of: dict[str, Entry] = {}
    waiting: set[tuple[str, str]] = set()
    attempts: dict[tuple[str, str], float] = {}
    latest: dict[str, Belief] = {}
    for entry in entries:
        key = (entry.pid, entry.other)
        first = first_of.setdefault(entry.pid, entry)
        if entry.kind is Kind.ATTEMPTS:
            waiting.add(key)
            attempts[key] = entry.time
            for belief in held.values():
                if belief.lease == entry.other and belief.restart is None and entry.time > belief.last.time:
                    belief.restart = entry
            held.pop(key, None)
            latest.pop(entry.pid, None)
        elif entry.kind is Kind.WORKS and (own_belief := latest.get(entry.pid)) and own_belief.lease != LEASE_OF_API_SERVERS:
            # A request that was in flight may be logged just after the process has stepped down.
            if not own_belief.is_given_up or entry.time > own_belief.last.time + CLOCKS_DIFFER_S:
                own_belief.last = entry
        elif entry.kind is Kind.ACQUIRES or (entry.kind in (Kind.RENEWS, Kind.FAILS) and key not in held and key not in waiting):
            waiting.add(key)
            held[key] = latest[entry.pid] = Belief(entry.other, entry if entry.kind is Kind.ACQUIRES else first, entry)
            held[key].has_found_free = key in attempts and entry.time - attempts[key] < AT_ONCE_S
            yield held[key]
        if entry.kind in (Kind.RENEWS, *_ENDS):
            # A line that names no Lease, such as a shutdown, concerns all that the process holds.
            for pid, lease in list(held):
                if pid == entry.pid and entry.other in ("", lease):
                    belief = held[pid, lease]
                    belief.last = entry
                    belief.is_given_up = entry.kind is not Kind.RENEWS
                    belief.restart = None
                    if belief.is_given_up:
                        del held[pid, lease]


def find_overlapping_beliefs(beliefs: Sequence[Belief]) -> Iterator[tuple[Belief, Belief]]:
    """Yield each stale leader, with the successor that has acquired the Lease while it still believed to hold it."""
    for former, successor in pairwise(beliefs):
        if _outlasts_takeover(former, successor) and not (_may_be_two(former, successor) or _may_be_apart(former, successor)):
            yield former, successor


def _may_be_two(former: Belief, successor: Belief) -> bool:
    """Whether the late line of a former leader may be that of another process."""
    return former.is_mixed or (former.last.log, former.last.pid) == (successor.first.log, successor.first.pid)


def _may_be_apart(former: Belief, successor: Belief) -> bool:
    """Whether two leaders may be of two clusters, since neither has met the other at its Lease, and both have long led."""
    has_noticed = former.last.kind in (Kind.FAILS, Kind.EXITS)
    return successor.has_found_free and not has_noticed and former.last.time - successor.first.time > NOTICE_S


def _outlasts_takeover(former: Belief, successor: Belief) -> bool:
    return successor.first.kind is Kind.ACQUIRES and former.last.time - successor.first.time > CLOCKS_DIFFER_S


def check_lease(beliefs: Sequence[Belief], outcomes: Outcomes, audited: tuple[float, float] | None) -> None:
    """Check the beliefs about one Lease, except in the period that is `audited`, for which the audit log decides.

    A log that just ends proves nothing: its process may have been killed, or may still believe that it is leader.
    """
    is_alone = len({belief.first.log for belief in beliefs}) == 1
    for former, next_ in pairwise(beliefs):
        is_another = former.first.log is not next_.first.log or former.first.time < next_.first.time < former.last.time
        if is_another and next_.first.kind is Kind.ACQUIRES and (former.is_given_up or former.restart):
            outcomes.checked.add(ONE_LEADER)
    for former, next_ in pairwise(beliefs):
        if not _is_audited(former.first, next_.last, audited) and (why := _find_doubt(former, next_, is_alone=is_alone)):
            outcomes.doubts.setdefault(ONE_LEADER, why)
    for former, next_ in find_overlapping_beliefs(beliefs):
        if _is_audited(next_.first, former.last, audited):
            continue
        seconds = former.last.time - next_.first.time
        if seconds >= ZONES_DIFFER_S and not (former.last.has_zone and next_.first.has_zone):
            why = f"the logs of {former.name} and {next_.name} may be in two time zones: save them with --timestamps"
            outcomes.doubts.setdefault(ONE_LEADER, why)
            continue
        if seconds >= ZONES_DIFFER_S and former.first.log is not former.last.log:
            why = f"{former.name} may have acquired Lease {former.lease} again between its files: join them if none is missing"
            outcomes.doubts.setdefault(ONE_LEADER, why)
            continue
        successor = "another process of this name" if next_.name == former.name else next_.name
        outcomes.report_violation(
            ONE_LEADER,
            f"{former.name} believes it is leader {seconds:.1f} s after {successor} has taken over",
            (former.first, f"{former.name} holds Lease {former.lease}"),
            (next_.first, f"{next_.name} acquires the Lease"),
            (former.last, f"{former.name} {'steps down' if former.last.kind in _ENDS else 'is still leader'}"),
            hazard=f"{former.name} was paused or stalled, and Kubernetes has no fencing",
        )


def _is_audited(first: Entry, last: Entry, audited: tuple[float, float] | None) -> bool:
    return audited is not None and audited[0] <= first.time and last.time <= audited[1] + CLOCKS_DIFFER_S


def _find_doubt(former: Belief, successor: Belief, *, is_alone: bool) -> str:
    """Return why the logs cannot rule out that two beliefs overlap, or "" if they can."""
    if _outlasts_takeover(former, successor) and _may_be_two(former, successor):
        place = f"{former.last.log.path}:{former.last.line}"
        return f"{place} may be of any of the processes in that file, whose times go back: save each pod's log apart"
    if _may_be_apart(former, successor):
        both = f"{successor.name} finds Lease {former.lease} free, while {former.name} holds it and notices nothing"
        return f"{both}, so they may be of two clusters: keep the logs of each in a folder of their own, or add the audit log"
    if successor.first.kind is not Kind.ACQUIRES:
        has_ended = (former.is_given_up or former.restart) and former.last.time < successor.last.time + 1
        if has_ended or former.first.kind is not Kind.ACQUIRES or successor.last.time - former.first.time <= CLOCKS_DIFFER_S:
            return ""
        after = f"{successor.name} holds Lease {former.lease} after {former.name} has acquired it"
        return f"{after}, but {successor.last.log.path} does not say since when: add its earlier lines"
    if not is_alone or former.is_given_up or former.first.pid != successor.first.pid:
        return ""
    # The last such line is near the end of a log, so the search starts there.
    log = successor.first.log
    last = next((entry for entry in reversed(log.entries) if entry.kind in (Kind.RENEWS, Kind.WORKS, *_ENDS)), None)
    if last is None or last.time - successor.first.time <= CLOCKS_DIFFER_S:
        return ""
    return f"{log.path}:{last.line} may be of either process that acquires Lease {former.lease} there: save each pod's log apart"
