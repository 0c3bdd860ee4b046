"""Upper bounds on the time for which a former leader works beside its successor, by the formulas of `failover --lease`.

Two leaders need all of these:

1. The leader is silent: it cannot renew its Lease, because it is paused or reaches no API server.
2. The silence lasts for so long that the Lease can expire.
3. Another replica can take the Lease meanwhile.
4. The former leader still works: it was running when it was cut off, or it resumes after its pause.

The timers alone decide how long it then works, and the faults only decide which of their formulas applies.
"""

from collections.abc import Iterator
from dataclasses import replace
from fractions import Fraction
from functools import cache
from math import inf
from typing import NamedTuple

from kubeproof.conformance.outages.bounds.bounds import Bounds
from kubeproof.conformance.outages.bounds.renewal import Interruption
from kubeproof.conformance.outages.bounds.servers import LATENCY_S, bound_retransmission
from kubeproof.conformance.outages.inputs.faults import Fault
from kubeproof.conformance.outages.inputs.periods import NO_OUTAGE, Period, find_longest, intersect, subtract, unite
from kubeproof.conformance.outages.inputs.records import Process
from kubeproof.conformance.systems.election.coordinated_time import analyze_coordinated
from kubeproof.conformance.systems.election.failover_time import Timing, analyze_component, compute_takeover_time

PAUSED = "a paused leader resumes after its Lease has expired, and works until its renew deadline"
CUT_OFF = "a leader that cannot reach the API works for longer than its Lease lasts"
LATE = "a leader that gets a late response to its last renewal works for longer than its Lease lasts"


class Overlaps(NamedTuple):
    """The seconds with two leaders that some timers allow."""

    paused: float
    """After the leader resumes from a pause."""
    cut_off: float
    """If all its requests fail from some time on."""
    late: float
    """If the response to its last renewal is late, and all further requests fail."""
    silence: float
    """The shortest pause in which the Lease can expire."""
    attempt: float
    """The time that an attempt to renew may waste."""


class Silence(NamedTuple):
    """A period in which a leader may not renew its Lease."""

    period: Period
    has_cut: bool
    """Whether it reaches no API server during a part of that period."""
    resumes: bool
    """Whether it is paused during a part of that period, and runs again afterwards."""


@cache
def compute_overlaps(timing: Timing, *, is_coordinated: bool = False) -> Overlaps:
    """Return what some timers allow."""
    analyze = analyze_coordinated if is_coordinated else analyze_component
    together = {failure.name: float(failure.together or 0) for failure in analyze(timing, Fraction(1))}
    silence = float(compute_takeover_time(timing).first - timing.retry_period)
    attempt = float(timing.request_timeout + timing.retry_period)
    return Overlaps(together["pause"], together["partition"], together["slow API server"], silence, attempt)


def bound_overlap(bounds: Bounds, component: str, *, is_erratic: bool) -> Period:
    """Return the length and the cause of the longest time with two leaders. An erratic API may always be too slow."""
    leaders = bounds.plane.list_running(component)
    return find_longest(period for leader in leaders for period in _list_overlaps(bounds, leader, is_erratic=is_erratic))


def _list_overlaps(bounds: Bounds, leader: Process, *, is_erratic: bool) -> Iterator[Period]:
    """Yield the overlap after each silence in which this leader may lose its Lease to another replica."""
    allowed = compute_overlaps(leader.timers.election, is_coordinated=leader.timers.is_coordinated)
    has_standby = len(bounds.plane.list_running(leader.component)) > 1
    expiring = [each for each in bounds.list_interruptions(leader) if each.period.length > allowed.silence]
    if has_standby and (is_erratic or (bounds.impairing and (expiring or leader.timers.is_coordinated))):
        yield Period(0.0, allowed.late, LATE)
    for silence in _list_silences(bounds, leader):
        interruption = next((each for each in expiring if _starts_within(silence.period, each.period)), None)
        if not (interruption and _may_outlast_lease(silence, allowed)):
            continue
        while_running = _bound_running_leader(bounds, leader, silence.period, _limit_release(leader, interruption, allowed))
        after_pause = _bound_resuming_leader(leader.timers.election, silence, allowed)
        overlap = find_longest([while_running, after_pause])
        if overlap.length and _may_be_succeeded(bounds, leader, silence.period):
            yield overlap


def _limit_release(leader: Process, interruption: Interruption, allowed: Overlaps) -> Overlaps:
    """Return the overlaps without the wait for a release, if the API is back before the leader can have given up."""
    timing = leader.timers.election
    if leader.timers.is_coordinated or interruption.healed + LATENCY_S >= interruption.period.start + timing.renew_deadline:
        return allowed
    return compute_overlaps(replace(timing, release_on_cancel=False))


def _list_silences(bounds: Bounds, leader: Process) -> Iterator[Silence]:
    """Yield the periods in which a leader may not renew its Lease. Cuts and pauses that touch form one silence."""
    cuts = bounds.bound_access(leader)
    pauses = []
    for fault in bounds.list_faults(leader.host, leader.component):
        if fault.manner.pauses_processes:
            pauses.append(Period(fault.start, fault.end))
        elif fault.manner.isolates_processes:
            cuts.append(Period(fault.start, fault.end + bound_retransmission(fault)))
    for period in unite([*cuts, *pauses]):
        has_cut = any(_starts_within(cut, period) for cut in cuts)
        resumes = any(_starts_within(pause, period) and pause.end < inf for pause in pauses)
        yield Silence(period, has_cut, resumes)


def _starts_within(event: Period | Fault, period: Period) -> bool:
    return period.start <= event.start <= period.end


def _may_outlast_lease(silence: Silence, allowed: Overlaps) -> bool:
    """Whether the Lease can expire before the first renewal after a silence."""
    if silence.period.end < 0:  # It was over before the failure.
        return False
    unrenewed_s = silence.period.length + LATENCY_S
    if silence.has_cut:  # A request that was sent just before the cut ended may still have to time out.
        unrenewed_s += allowed.attempt
    return unrenewed_s > allowed.silence


def _bound_resuming_leader(timing: Timing, silence: Silence, allowed: Overlaps) -> Period:
    """Bound the overlap of a leader that resumes after a pause, and still believes that it leads."""
    if not silence.resumes:
        return NO_OUTAGE
    seconds = allowed.paused
    if silence.has_cut and timing.release_on_cancel:  # It works on while its attempt to release the Lease times out.
        seconds += float(timing.request_timeout)
    return Period(0.0, seconds, PAUSED)


def _bound_running_leader(bounds: Bounds, leader: Process, silence: Period, allowed: Overlaps) -> Period:
    """Bound the overlap of a leader that keeps running while a fault cuts it off."""
    faults = [fault for fault in bounds.schedule if _starts_within(fault, silence) and not fault.step]
    # The silence need not start with a fault, so renewals can begin to fail at its start, too.
    onsets = [silence.start, *[fault.start for fault in faults]]
    if not any(_runs_at(bounds, leader, onset) for onset in onsets):
        return NO_OUTAGE
    # A fault that leaves its processes alive only holds a response up. If it heals before another fault begins, the leader may
    # get that response late, start a new renew deadline, and only then be cut off.
    last_onset = max(onsets)
    if any(fault.end <= last_onset for fault in faults if not fault.manner.ends_processes):
        return Period(0.0, allowed.late, LATE)
    return Period(0.0, allowed.cut_off, CUT_OFF)


def _runs_at(bounds: Bounds, leader: Process, time: float) -> bool:
    """Whether a replica can be a working leader at some time. One that was cut off before the failure has long exited."""
    if time < 0:
        return False
    for fault in bounds.list_faults(leader.host, leader.component):
        stops_it = fault.manner.ends_processes or fault.manner.pauses_processes
        if stops_it and fault.start <= time < fault.end:
            return False
    return True


def _may_be_succeeded(bounds: Bounds, leader: Process, silence: Period) -> bool:
    """Whether there is a moment in a silence at which another replica runs, and etcd may take its write of the Lease."""
    obstacles = [*bounds.list_certain_minorities()]
    if not _may_be_replaced(bounds, leader):
        obstacles += _list_times_without_standby(bounds, leader)
    return bool(subtract([silence.extend(LATENCY_S)], obstacles))


def _may_be_replaced(bounds: Bounds, leader: Process) -> bool:
    """Whether it is an operator whose machine is paused for so long that its pod is evicted, and a new one competes."""
    faults = bounds.list_faults(leader.host, leader.component)
    machine_pauses = [fault for fault in faults if fault.manner.pauses_processes and fault.component is None]
    paused_s = sum(fault.end - fault.start for fault in machine_pauses)
    return leader.component in bounds.plane.operators and paused_s > leader.timers.toleration


def _list_times_without_standby(bounds: Bounds, leader: Process) -> list[Period]:
    standbys = [host for host in bounds.plane.list_hosts(leader.component) if host != leader.host]
    if not standbys:
        return [Period(-inf, inf)]
    return intersect([bounds.list_absences(host, leader.component) for host in standbys])
