"""Upper bounds on the time for which a fault interrupts the renewals of a leader, and whether that leader outlasts it.

client-go repeats a renewal every retry period, and gives up at the renew deadline (tools/leaderelection). So the leader renews
at most a retry period after the last request that a fault has spoiled. If that request is lost, as in an election of etcd, the
leader first waits for its timeout. A server that hangs or responds with errors loses none, and neither does a client that is
briefly paused or cut off: each request has its response when the fault is over.

With the default timers, a leader thus certainly outlasts a `hang` of less than 6 s. Faults count as one if the leader may get no
renewal through between them.
"""

from collections.abc import Iterator, Sequence
from math import inf, isclose
from typing import NamedTuple

from kubeproof.conformance.outages.bounds.servers import LATENCY_S, ServerBounds, bound_retransmission
from kubeproof.conformance.outages.bounds.serving import add_aftermath
from kubeproof.conformance.outages.inputs.faults import Fault
from kubeproof.conformance.outages.inputs.periods import Period, unite
from kubeproof.conformance.outages.inputs.records import ELECTED, Process
from kubeproof.conformance.systems.election.failover_time import compute_shortest_pause


class Interruption(NamedTuple):
    """A period at whose end a leader has renewed its Lease, unless it has given up."""

    period: Period
    healed: float
    """From then on, the requests that it sends succeed."""
    is_outlasted: bool
    """Whether it certainly stays leader."""


def list_interruptions(bounds: ServerBounds, leader: Process, cuts: Sequence[Period]) -> Iterator[Interruption]:
    """Yield the interruptions by its own faults, and by the `cuts` in which it may reach no working API server."""
    timing = leader.timers.election
    own = bounds.list_faults(leader.host, leader.component)
    outages = unite([*cuts, *[Period(fault.start, bound_return(fault), _describe_fault(leader)) for fault in own]])
    retry_s = float(timing.retry_period) + LATENCY_S
    waits = [outage.extend(retry_s + _bound_timeout(bounds, leader, outage)) for outage in outages]
    patience_s = min(timing.renew_deadline, compute_shortest_pause(timing))
    for period in unite(waits):
        healed = max(outage.end for outage in outages if period.start <= outage.start <= period.end)
        is_ended = any(fault.manner.ends_processes and period.start <= fault.start <= period.end for fault in own)
        yield Interruption(period, healed, not is_ended and period.length < patience_s)


def find_outlasted(interruptions: Sequence[Interruption], outage: Period) -> list[Period]:
    """Return the interruptions that meet an outage if the leader outlasts them all, and otherwise none."""
    own = [each for each in interruptions if each.period.start <= outage.end and outage.start <= each.period.end]
    return [each.period for each in own] if all(each.is_outlasted for each in own) else []


def bound_return(fault: Fault) -> float:
    """Return when a client that a fault has hit gets responses again."""
    return fault.end + bound_retransmission(fault) + LATENCY_S


def _describe_fault(leader: Process) -> str:
    return f"the leader of {leader.component} is briefly paused or cut off, and keeps its Lease"


def _bound_timeout(bounds: ServerBounds, leader: Process, outage: Period) -> float:
    """Return for how long after an outage a leader may still wait for a lost or slow request."""
    faults = [fault for fault in (*bounds.schedule, *bounds.impairing) if fault.start <= outage.end]
    answered = max((_bound_responses(bounds, fault) for fault in faults), default=inf)
    # An outage that ends before or after its faults depends on an endpoint that moves clients, which can lose requests.
    is_answered = isclose(answered, outage.end) and not leader.timers.is_coordinated
    # With a slow disk or link, the renewal itself can take up to that timeout.
    return 0.0 if is_answered and not bounds.is_slow else float(leader.timers.election.request_timeout)


def _bound_responses(bounds: ServerBounds, fault: Fault) -> float:
    """Return by when each request that a fault affects has its response, which is never if it can lose one."""
    if fault.manner.fails_requests and not fault.manner.cuts_peers:
        return add_aftermath(fault, bounds.election_s).end
    if fault.manner.isolates_processes and fault.component in (*ELECTED, *bounds.plane.operators):
        return bound_return(fault)
    return inf
