"""Upper bounds on the time for which a former leader works beside its successor, by the formulas of `failover --lease`."""

from __future__ import annotations

from collections.abc import Iterator
from fractions import Fraction
from functools import cache
from math import inf
from typing import NamedTuple

from kubeproof.conformance.failover.bounds.bounds import Bounds
from kubeproof.conformance.failover.bounds.servers import LATENCY_S, bound_retransmission
from kubeproof.conformance.failover.inputs.periods import Period, find_longest, intersect, subtract, unite
from kubeproof.conformance.failover.inputs.records import Process
from kubeproof.conformance.systems.election.coordinated_time import analyze_coordinated
from kubeproof.conformance.systems.election.failover_time import Timing, analyze_component, compute_takeover_time

PAUSED = "a paused leader resumes after its Lease has expired, and works until its renew deadline"
CUT_OFF = "a leader that cannot reach the API works for longer than its Lease lasts"
LATE = "a leader that gets a late response to its last renewal works for longer than its Lease lasts"


class Overlaps(NamedTuple):
    """The seconds with two leaders that some timers allow."""

    paused: float
    cut_off: float
    late: float
    silence: float
    """The shortest pause in which the Lease can expire."""
    attempt: float
    """The time that an attempt to renew may waste."""


@cache
def compute_overlaps(timing: Timing, *, is_coordinated: bool = False) -> Overlaps:
    """Return what some timers allow."""
    analyze = analyze_coordinated if is_coordinated else analyze_component
    together = {failure.name: float(failure.together or 0) for failure in analyze(timing, Fraction(1))}
    silence = float(compute_takeover_time(timing).first - timing.retry_period)
    attempt = float(timing.request_timeout + timing.retry_period)
    return Overlaps(together["pause"], together["partition"], together["slow API server"], silence, attempt)


def bound_overlap(bounds: Bounds, component: str, *, is_erratic: bool) -> Period:
    """Return the length and the cause of the longest time with two leaders. An erratic API may fail any request."""
    leaders = bounds.plane.list_running(component)
    return find_longest(period for leader in leaders for period in _list_overlaps(bounds, leader, is_erratic=is_erratic))


def _list_overlaps(bounds: Bounds, leader: Process, *, is_erratic: bool) -> Iterator[Period]:
    timing = leader.timers.election
    allowed = compute_overlaps(timing, is_coordinated=leader.timers.is_coordinated)
    if is_erratic and len(bounds.plane.list_running(leader.component)) > 1:
        yield Period(0.0, allowed.late, LATE)
    faults = bounds.list_faults(leader.host, leader.component)
    pauses = [Period(fault.start, fault.end) for fault in faults if fault.manner.pauses_processes]
    cuts = bounds.bound_access(leader)
    for fault in faults:
        if fault.manner.isolates_processes and not fault.manner.pauses_processes:
            cuts.append(Period(fault.start, fault.end + bound_retransmission(fault)))
    for silence in unite([*cuts, *pauses]):
        is_cut = any(silence.start <= cut.start <= silence.end for cut in cuts)
        if silence.end < 0 or silence.length + LATENCY_S + (allowed.attempt if is_cut else 0.0) <= allowed.silence:
            continue
        overlap = _bound_cut(bounds, leader, silence, allowed)
        if any(silence.start <= pause.start <= silence.end and pause.end < inf for pause in pauses):
            release_s = float(timing.request_timeout) if is_cut and timing.release_on_cancel else 0.0
            overlap = find_longest([overlap, Period(0.0, allowed.paused + release_s, PAUSED)])
        if overlap.length and _may_be_succeeded(bounds, leader, silence):
            yield overlap


def _bound_cut(bounds: Bounds, leader: Process, silence: Period, allowed: Overlaps) -> Period:
    """Bound the overlap of a leader that runs on when a fault cuts it off."""
    faults = bounds.list_faults(leader.host, leader.component)
    stops = [fault for fault in faults if fault.manner.ends_processes or fault.manner.pauses_processes]
    during = [fault for fault in bounds.schedule if silence.start <= fault.start <= silence.end and not fault.step]
    starts = [silence.start, *[fault.start for fault in during]]
    if all(start < 0 or any(stop.start <= start < stop.end for stop in stops) for start in starts):
        return Period(0.0, 0.0)
    # One fault may hold up the response to a renewal, and the next one prevent all others.
    if min((fault.end for fault in during if not fault.manner.ends_processes), default=inf) <= max(starts):
        return Period(0.0, allowed.late, LATE)
    return Period(0.0, allowed.cut_off, CUT_OFF)


def _may_be_succeeded(bounds: Bounds, leader: Process, silence: Period) -> bool:
    """Whether another replica may write the Lease while the leader cannot. The pod of an operator may also be replaced."""
    plane = bounds.plane
    others = [bounds.list_absences(host, leader.component) for host in plane.list_hosts(leader.component) if host != leader.host]
    obstacles = [*bounds.list_certain_minorities()]
    faults = bounds.list_faults(leader.host, leader.component)
    frozen = [fault.end - fault.start for fault in faults if fault.manner.pauses_processes and fault.component is None]
    if leader.component not in plane.operators or sum(frozen) <= leader.timers.toleration:
        obstacles += intersect(others) if others else [Period(-inf, inf)]
    return bool(subtract([silence.extend(LATENCY_S)], obstacles))
