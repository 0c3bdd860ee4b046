"""Says whether etcd accepts a change of its members: mayAddMember, mayPromoteMember and mayRemoveMember of etcdserver/server.go.

These count the connections of one member, so they cannot protect against a failure that it has not noticed yet.

etcd refuses these changes of its members:

- any change while it has no majority;
- an addition, unless all voters have been connected for 5 s;
- a second learner;
- the promotion of a learner that has not started (one that has started and then died may still be promoted);
- the removal of a connected voter, if the other connected voters would not be a majority.

A silent member is still treated as connected for up to 5 s, and where the timing decides, kubeproof reports the worse outcome.
etcd 3.5.30 and 3.6.11 accept an addition whenever the connected voters remain a majority, which makes a difference with four or
more members. kubeproof always applies the older rule, and names these versions when it reports such a refusal.
"""

from collections.abc import Iterator
from math import inf
from typing import NamedTuple

from kubeproof.conformance.outages.bounds.servers import LATENCY_S, ServerBounds
from kubeproof.conformance.outages.inputs.faults import Fault
from kubeproof.conformance.outages.inputs.membership import Members
from kubeproof.conformance.outages.inputs.periods import Period, find_overlaps
from kubeproof.conformance.outages.inputs.records import ETCD
from kubeproof.conformance.outages.inputs.steps import ATTEMPT_S, Action, Step
from kubeproof.conformance.systems.kubernetes.node_losses import has_majority

HEALTH_INTERVAL_S = 5.0
"""A member counts as connected once it has been for so long."""
SILENCE_NOTICED_S = 5.0
"""A peer's connection ends after so long without a message (rafthttp, ConnReadTimeout)."""
RESET_NOTICED_S = 0.5


class Obstacle(NamedTuple):
    """Why a step may fail, and until when."""

    reason: str
    end: float = inf
    is_certain: bool = True


def list_obstacles(bounds: ServerBounds, step: Step, time: float) -> Iterator[Obstacle]:
    """Yield why etcd may refuse a reconfiguration. The bounds are those of the schedule before it."""
    members = bounds.membership.find_members(time)
    if mistake := _find_mistake(members, step):
        yield Obstacle(mistake)
        return
    faults = {host: bounds.list_faults(host, ETCD) for host in (*members.voters, *members.learners)}
    absent = [host for host in members.voters if any(_lasts(fault, time) for fault in faults[host])]
    for period in bounds.without_etcd_leader:
        # A request waits for a leader that hands over.
        if period.start <= time < period.end and period.length > ATTEMPT_S:
            # A leader that has just lost its majority still appends the change, and that may be committed later.
            is_lost = period.end == inf or time > period.start + bounds.election_s
            yield Obstacle(period.cause, period.end, len(absent) >= members.fatal and is_lost)
    doubtful = {host: [*map(_bound_disconnection, own)] for host, own in faults.items()}
    noticed = [host for host in absent if any(_is_noticed(fault, time) for fault in faults[host])]
    if step.action is Action.PROMOTE:
        # A learner that has caught up once still passes after its death, until the log has grown by a ninth.
        started = max(fault.end for fault in bounds.membership.list_faults(step.host, ETCD))
        has_run = not any(fault.start <= started and _lasts(fault, time) for fault in faults[step.host])
        for period in doubtful[step.host]:
            if period.start <= time < period.end:
                lack = "has not caught up" if started < inf else "does not run, since no step has started it"
                yield Obstacle(f"the learner {step.host} {lack}", period.end, not has_run)
    elif step.action.adds_member:
        # Later versions only need a majority without the new member (etcd#21641). The input has no version of etcd.
        is_relaxed = has_majority(len(members.voters) - max(1, len(absent)), len(members.voters) + 1)
        program = "etcd before 3.5.30 and 3.6.11" if is_relaxed else "etcd"
        for host in members.voters:
            for period in doubtful[host]:
                if period.start <= time < period.end:
                    reason = f"{program} adds no member while the voter {host} is down (unhealthy cluster)"
                    yield Obstacle(reason, period.end, host in noticed)
    elif step.host in members.voters and step.host not in noticed:
        fatal = members.change(step, time).fatal
        for period in find_overlaps([doubtful[host] for host in members.voters], fatal):
            if period.start <= time < period.end:
                reason = "etcd removes no connected voter if the others would lack a majority (unhealthy cluster)"
                # It is removed as soon as it is known to be down.
                ends = [_find_notice(fault) for fault in faults[step.host] if _lasts(fault, time)]
                yield Obstacle(reason, min([period.end, *ends]), len(noticed) >= fatal and not ends)


def _find_mistake(members: Members, step: Step) -> str:
    is_member = step.host in (*members.voters, *members.learners)
    if step.action.adds_member and is_member:
        return f"{step.host} is still a member"
    if step.action is Action.ADD_LEARNER and members.learners:
        return f"etcd allows one learner, and {members.learners[0]} is one"
    if step.action is Action.PROMOTE and step.host not in members.learners:
        return f"{step.host} is no learner"
    if step.action is Action.REMOVE_MEMBER and not is_member:
        return f"{step.host} is no member"
    if step.action is Action.REMOVE_MEMBER and members.voters == (step.host,):
        return f"{step.host} is the last voter"
    return ""


def _lasts(fault: Fault, time: float) -> bool:
    return fault.start <= time and time + ATTEMPT_S < fault.end


def _find_notice(fault: Fault) -> float:
    """Return by when the peers of a member know that it is disconnected. A stalled one keeps its connections."""
    if fault.manner.cuts_peers:
        return fault.start + RESET_NOTICED_S + SILENCE_NOTICED_S
    if fault.manner.keeps_connections:
        return inf
    return fault.start + RESET_NOTICED_S + (SILENCE_NOTICED_S if fault.manner.drops_packets else 0.0)


def _is_noticed(fault: Fault, time: float) -> bool:
    return _lasts(fault, time) and _find_notice(fault) <= time


def _bound_disconnection(fault: Fault) -> Period:
    lag_s = SILENCE_NOTICED_S if fault.manner.drops_packets or fault.manner.cuts_peers else LATENCY_S
    return Period(fault.start, fault.end + lag_s + HEALTH_INTERVAL_S)
