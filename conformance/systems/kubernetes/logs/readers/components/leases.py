"""Checks what the logs of client-go's electors can prove: that two processes have believed to lead at the same time."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import ONE_LEADER
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.names import are_successive
from kubeproof.conformance.systems.kubernetes.logs.readers.components.outcomes import Outcomes

_ENDS = (Kind.FAILS, Kind.EXITS, Kind.STOPS)
ZONES_DIFFER_S = 14 * 60
"""An overlap of this length may be the difference of two time zones, which is at least a quarter of an hour."""


@dataclass(slots=True, eq=False)
class Belief:
    """A process believes to hold a Lease from `first` to `last` at least. The first line is its acquisition, or the log's.

    It `is_given_up` at `last`, or else its log just ends, or goes on with a `restart`.
    If it `is_mixed`, its log has several processes with its pid, so `first` and `last` may be of two.
    """

    lease: str
    first: Entry
    last: Entry
    is_given_up: bool = False
    restart: Entry | None = None
    is_mixed: bool = False

    @property
    def name(self) -> str:
        return self.first.log.name


def beliefs_in(logs: Sequence[Log]) -> dict[str, list[Belief]]:
    """By Lease, the earliest first. A log may have been saved twice."""
    found: dict[str, list[Belief]] = defaultdict(list)
    beliefs = [belief for entries in _join_rotated(logs) for belief in _beliefs(entries)]
    mixed = {(log, pid) for log in logs for pid in _find_shared_pids(log)}
    for belief in sorted(beliefs, key=lambda each: each.first.time):
        belief.is_mixed = (belief.last.log, belief.last.pid) in mixed
        same = found[belief.lease]
        if not same or belief.first.time - same[-1].first.time >= 1 or belief.first.pid != same[-1].first.pid:
            same.append(belief)
        elif belief.last.time > same[-1].last.time:
            same[-1] = belief
    return found


def _find_shared_pids(log: Log) -> Iterator[str]:
    """Yield the pids whose lines go back to a time that they have covered already. In a container, each process has pid 1."""
    runs: dict[str, list[list[float]]] = defaultdict(list)
    for entry in log.entries:
        if entry.kind in (Kind.ATTEMPTS, Kind.ACQUIRES, Kind.RENEWS, Kind.WORKS, *_ENDS):
            own = runs[entry.pid]
            if not own or entry.time < own[-1][-1] - CLOCKS_DIFFER_S:
                own.append([])
            own[-1].append(entry.time)
    for pid, own in runs.items():
        periods = sorted((min(run), max(run)) for run in own)
        if any(later[0] < earlier[1] - CLOCKS_DIFFER_S for earlier, later in pairwise(periods)):
            yield pid


def _join_rotated(logs: Iterable[Log]) -> Iterator[list[Entry]]:
    """A process may acquire a Lease in one file, and give it up in the next."""
    by_name: dict[str, list[Log]] = defaultdict(list)
    for log in sorted(logs, key=lambda each: each.entries[0].time):
        by_name[log.name].append(log)
    for same in by_name.values():
        if are_successive(same):
            yield [entry for log in same for entry in log.entries]
        else:
            yield from (log.entries for log in same)


def _beliefs(entries: Iterable[Entry]) -> Iterator[Belief]:
    held: dict[tuple[str, str], Belief] = {}
    first_of: dict[str, Entry] = {}
    waiting: set[tuple[str, str]] = set()
    latest: dict[str, Belief] = {}
    for entry in entries:
        key = (entry.pid, entry.other)
        first = first_of.setdefault(entry.pid, entry)
        if entry.kind is Kind.ATTEMPTS:
            waiting.add(key)
            for belief in held.values():
                if belief.lease == entry.other and belief.restart is None and entry.time > belief.last.time:
                    belief.restart = entry
            held.pop(key, None)
            latest.pop(entry.pid, None)
        elif entry.kind is Kind.WORKS and (own_belief := latest.get(entry.pid)):
            # A request that was in flight may be logged just after the process has stepped down.
            if not own_belief.is_given_up or entry.time > own_belief.last.time + CLOCKS_DIFFER_S:
                own_belief.last = entry
        elif entry.kind is Kind.ACQUIRES or (entry.kind in (Kind.RENEWS, Kind.FAILS) and key not in held and key not in waiting):
            waiting.add(key)
            held[key] = latest[entry.pid] = Belief(entry.other, entry if entry.kind is Kind.ACQUIRES else first, entry)
            yield held[key]
        if entry.kind in (Kind.RENEWS, *_ENDS):
            for own in [each for each in held if each[0] == entry.pid and entry.other in ("", each[1])]:
                held[own].last, held[own].is_given_up, held[own].restart = entry, entry.kind is not Kind.RENEWS, None
                if held[own].is_given_up:
                    del held[own]


def overlaps(beliefs: Sequence[Belief]) -> Iterator[tuple[Belief, Belief]]:
    """The former leaders, each with the first process that has acquired the Lease while it still believed to hold it."""
    for former, next_ in pairwise(beliefs):
        if _is_late(former, next_) and not _may_be_two(former, next_):
            yield former, next_


def _may_be_two(former: Belief, next_: Belief) -> bool:
    """Whether the late line of a former leader may be that of another process."""
    return former.is_mixed or (former.last.log, former.last.pid) == (next_.first.log, next_.first.pid)


def _is_late(former: Belief, next_: Belief) -> bool:
    return next_.first.kind is Kind.ACQUIRES and former.last.time - next_.first.time > CLOCKS_DIFFER_S


def check_lease(beliefs: Sequence[Belief], outcomes: Outcomes, audited: tuple[float, float] | None) -> None:
    """Check all times but the `audited` ones.

    A log that just ends proves nothing: its process may have been killed, or may still believe to lead.
    """
    is_alone = len({belief.first.log for belief in beliefs}) == 1
    for former, next_ in pairwise(beliefs):
        is_another = former.first.log is not next_.first.log or former.first.time < next_.first.time < former.last.time
        if is_another and next_.first.kind is Kind.ACQUIRES and (former.is_given_up or former.restart):
            outcomes.checked.add(ONE_LEADER)
    for former, next_ in pairwise(beliefs):
        if not _is_audited(former.first, next_.last, audited) and (why := _find_doubt(former, next_, is_alone=is_alone)):
            outcomes.doubts.setdefault(ONE_LEADER, why)
    for former, next_ in overlaps(beliefs):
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
        outcomes.violated(
            ONE_LEADER,
            f"{former.name} believes that it holds Lease {former.lease} for at least {seconds:.1f} s "
            f"after {successor} has acquired it; only an audit log tells whether both have written",
            (former.first, f"{former.name} is leader"),
            (next_.first, f"{next_.name} acquires the Lease"),
            (former.last, f"{former.name} {'steps down' if former.last.kind in _ENDS else 'is still leader'}"),
        )


def _is_audited(first: Entry, last: Entry, audited: tuple[float, float] | None) -> bool:
    return audited is not None and audited[0] <= first.time and last.time <= audited[1] + CLOCKS_DIFFER_S


def _find_doubt(former: Belief, next_: Belief, *, is_alone: bool) -> str:
    """Say why a later line may show that a process has led for too long, if the logs do not tell whose line it is."""
    if _is_late(former, next_) and _may_be_two(former, next_):
        place = f"{former.last.log.path}:{former.last.line}"
        return f"{place} may be of any of the processes in that file, whose times go back: save each pod's log apart"
    if next_.first.kind is not Kind.ACQUIRES:
        has_ended = (former.is_given_up or former.restart) and former.last.time < next_.last.time + 1
        if has_ended or former.first.kind is not Kind.ACQUIRES or next_.last.time - former.first.time <= CLOCKS_DIFFER_S:
            return ""
        after = f"{next_.name} holds Lease {former.lease} after {former.name} has acquired it"
        return f"{after}, but {next_.last.log.path} does not say since when: add its earlier lines"
    if not is_alone or former.is_given_up or former.first.pid != next_.first.pid:
        return ""
    # The last such line is near the end of a log, so the search starts there.
    log = next_.first.log
    last = next((entry for entry in reversed(log.entries) if entry.kind in (Kind.RENEWS, Kind.WORKS, *_ENDS)), None)
    if last is None or last.time - next_.first.time <= CLOCKS_DIFFER_S:
        return ""
    return f"{log.path}:{last.line} may be of either process that acquires Lease {former.lease} there: save each pod's log apart"
