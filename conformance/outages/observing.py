"""Connects the bounds with the simulation for result.py: chooses the goal of a run, and reads each outage from it.

If all candidates for a Lease lose the API, and none of them has read the last renewal, the takeover lasts one lease duration
longer. With two candidates, this happens half of the time. The typical time is then the weighted mean of both outcomes, so a
real takeover can differ from it by half a lease duration.

A pair of failures is simulated once, with both starting together. There is no typical time for a pair that changes the members
of etcd, or for a story that lasts more than an hour.

A simulation applies the latency of a slow disk or link for 10 to 60 s while a client writes twice a second, and the typical
time is the longest wait of that client. A nearly idle cluster can do better, because a request then rarely waits for the sync
of another.
"""

from collections.abc import Sequence
from math import inf

from kubeproof.conformance.outages.bounds.bounds import Bounds
from kubeproof.conformance.outages.bounds.outages import OVERTIME_S, OutageBound
from kubeproof.conformance.outages.bounds.replacement import POD_COLLECTION_S, Shortage
from kubeproof.conformance.outages.inputs.faults import Schedule
from kubeproof.conformance.outages.inputs.periods import Period, finish_work, subtract, unite
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ELECTED, KUBELET
from kubeproof.conformance.outages.inputs.spec import PODS_REPLACED, ClusterSpec
from kubeproof.conformance.outages.inputs.workloads import Profile
from kubeproof.conformance.outages.simulation.plane import NODE_WRITES, Goal
from kubeproof.conformance.outages.simulation.simulation import Observation
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER


def is_simulated(plane: Plane, outage: OutageBound) -> bool:
    """Whether a simulation can observe an outage. Of the kubelets it follows one address, which a healthy node must use."""
    if any(plane.is_pinned(own.fault.hosts[0]) and own.fault not in outage.schedule for own in outage.shortages):
        return False  # Only the bounds know that such a node is cut off.
    if outage.name != KUBELET or not plane.has_mixed_kubelets:
        return True
    bounds = Bounds(plane, outage.schedule)
    return not all(bounds.list_faults(node, KUBELET) for node in plane.node_endpoints.get(plane.clients[KUBELET], ()))


def choose_goal(outages: Sequence[OutageBound]) -> Goal:
    """Return what a simulation has to wait for: all that has an outage, and recovers."""
    finite = [outage for outage in outages if 0 < outage.worst.length < inf]
    shortages = [shortage for outage in finite for shortage in outage.shortages]
    names = [outage.name for outage in finite if outage.profile is None]
    if any(outage.limit == PODS_REPLACED for outage in finite):
        names.append(NODE_WRITES)
    ends = [period.end for outage in finite for period in outage.periods]
    return Goal(tuple(names), tuple(dict.fromkeys(shortage.fault for shortage in shortages)), max(ends, default=0.0) + OVERTIME_S)


def observe(spec: ClusterSpec, outage: OutageBound, seen: Observation, *, is_unlucky: bool = False) -> list[Period]:
    """Return the periods of an outage in a simulation. Unlucky pods are on the node that its zone taints last."""
    if outage.profile is None:
        return seen.outages[outage.name]
    shortages = [_observe_shortage(spec, outage.profile, own, seen, is_unlucky=is_unlucky) for own in outage.shortages]
    if outage.limit != PODS_REPLACED:
        return subtract(shortages, [Period(-inf, outage.worst.start)])
    return unite([*shortages, *_observe_false_alarms(spec, outage.schedule, seen)])


def _observe_false_alarms(spec: ClusterSpec, schedule: Schedule, seen: Observation) -> list[Period]:
    """Return when a leader has missed the kubelets for a grace period."""
    vacancies = Bounds(spec.plane, schedule).list_certain_vacancies(CONTROLLER_MANAGER)
    grace_s = min(timers.controllers.node_monitor_grace_period for timers in spec.plane.eviction_timers)
    watched = subtract(seen.outages.get(NODE_WRITES, ()), [*vacancies, *seen.outages.get(CONTROLLER_MANAGER, ())])
    return [Period(period.start + grace_s, period.end) for period in watched if period.length > grace_s]


def _observe_shortage(spec: ClusterSpec, profile: Profile, shortage: Shortage, seen: Observation, *, is_unlucky: bool) -> Period:
    """Continue a simulation from the first taint, by the timers that remain."""
    fault = shortage.fault
    end = next((time for time in seen.heartbeats[fault] if time > fault.end), inf)
    # The last of n pods is expected at n / (n + 1) of the queue.
    wait_s = shortage.toleration_s + shortage.queue_s * (1 if is_unlucky else shortage.pods / (shortage.pods + 1))
    gaps = seen.outages.get(CONTROLLER_MANAGER, [])
    changes = [gap for gap in gaps if any(gap.start <= time <= gap.end for time in seen.takeovers)]
    fencing = spec.plane.fencing
    for tainted in seen.taints[fault] if shortage.is_replaced else ():
        if not profile.waits_for_kubelet and not any(tainted < gap.start < tainted + wait_s for gap in changes):
            end = min(end, tainted + wait_s)
        if fencing is not None and not profile.tolerates_fencing:
            end = min(end, max(tainted, fault.start + fencing) + POD_COLLECTION_S / 2)
    if shortage.is_replaced:
        end = finish_work(end, 0.0, [period for name in (NODE_WRITES, *ELECTED) for period in seen.outages.get(name, ())]).end
    return Period(fault.start, end + shortage.start_s)
