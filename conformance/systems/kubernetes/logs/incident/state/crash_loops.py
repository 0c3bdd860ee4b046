"""Finds the periods in which the leaders of a Lease crash as soon as they are elected.

Some candidate is always waiting then, so each replica looks as if it were back. But nothing is done until a leader stays up.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from math import inf
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.incident.starts import START_S
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import (
    LASTING_S,
    Period,
    Span,
    Status,
    Subject,
    open_period,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.processes import is_crash, is_work
from kubeproof.conformance.systems.kubernetes.logs.incident.state.symptoms import read_symptom
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import MANAGER, Kind

_ENDS = (Kind.ACQUIRES, Kind.ATTEMPTS, Kind.FAILS, Kind.EXITS, Kind.STOPS)


class _Leader(NamedTuple):
    """A process that has acquired the Lease, and its crash if that has followed soon."""

    elected: float
    has_worked: bool = False
    crash: Entry | None = None


def find_crash_loops(
    lease: str, candidates: Iterable[Sequence[Entry]], running: Sequence[Span], held: Sequence[Span], end: float
) -> Iterator[Period]:
    """Yield the outages of one Lease. `running` are the times in which a candidate is up, and `held` those with a holder."""
    leaders = sorted((leader for lines in candidates for leader in _list_leaders(lines)), key=lambda leader: leader.elected)
    loop: list[tuple[_Leader, Entry]] = []
    for leader, successor in pairwise([*leaders, _Leader(inf)]):
        if leader.crash is None:
            continue
        loop.append((leader, leader.crash))
        if _may_have_holder((leader.crash.time, min(successor.elected, end)), running, held):
            over = leader.crash.time
        elif successor.crash:
            continue
        else:
            over = successor.elected if _has_recovered(successor, loop, end) else inf
        # One crash and a takeover are an ordinary failover.
        if len(loop) > 1 or (over == inf and _logs_its_work(lease) and not leader.has_worked):
            period = open_period(Subject.ELECTION, lease, Status.DOUBTFUL, loop[0][1])
            yield period._replace(end=leader.crash.time).show(read_symptom(leader.crash)).last_until(over)
        loop = []


def _list_leaders(lines: Sequence[Entry]) -> Iterator[_Leader]:
    leader: _Leader | None = None
    for line in lines:
        if leader and (line.kind in _ENDS or is_crash(line)):
            yield leader._replace(crash=line) if is_crash(line) and line.time - leader.elected < START_S else leader
            leader = None
        if line.kind is Kind.ACQUIRES:
            leader = _Leader(line.time)
        elif leader and not leader.has_worked and is_work(line):
            leader = leader._replace(has_worked=True)
    if leader:
        yield leader


def _logs_its_work(lease: str) -> bool:
    """Whether a new leader logs that it has started to work. A scheduler is silent."""
    return lease.endswith(f"/{MANAGER}")


def _may_have_holder(vacancy: Span, running: Sequence[Span], held: Sequence[Span]) -> bool:
    """Whether the logs lack a takeover. A candidate would not wait for long if the Lease were free."""
    start, end = vacancy
    has_waited = any(min(end, last) - max(start, first) > START_S for first, last in running)
    return has_waited or any(last > start + CLOCKS_DIFFER_S and first < end - CLOCKS_DIFFER_S for first, last in held)


def _has_recovered(successor: _Leader, loop: Sequence[tuple[_Leader, Entry]], end: float) -> bool:
    """Whether a leader has got further than those that crashed, or has clearly outlasted them."""
    if successor.has_worked and not all(leader.has_worked for leader, _ in loop):
        return True
    return end - successor.elected > LASTING_S + max(crash.time - leader.elected for leader, crash in loop)
