"""Finds how soon a server that does not serve has to be stopped, if no setting makes its clients leave it."""

from __future__ import annotations

from kubeproof.conformance.failover.advice.caveats import name_some
from kubeproof.conformance.failover.advice.fixes import Advice, advise, find_missed_limits
from kubeproof.conformance.failover.advice.locating import locate_failure
from kubeproof.conformance.failover.inputs.failures import Failure
from kubeproof.conformance.failover.inputs.faults import Fault
from kubeproof.conformance.failover.inputs.manners import Manner
from kubeproof.conformance.failover.inputs.periods import format_seconds
from kubeproof.conformance.failover.inputs.spec import ClusterSpec
from kubeproof.conformance.run.limits import Limits

REACTIONS_S = (300.0, 120.0, 60.0, 30.0, 20.0, 10.0, 5.0)


def find_stop(spec: ClusterSpec, failure: Failure, limit: str, limits: Limits) -> Advice | None:
    """Return the advice to stop the impaired servers, with the longest delay that keeps all limits, or at least this one."""
    impaired = [fault for fault in failure.schedule if fault.manner.fails_requests and fault.hosts]
    if not impaired:
        return None
    missed = {}
    for seconds in REACTIONS_S:
        limits.check()
        parts = tuple((*part, *[_stop(fault, seconds) for fault in part if fault in impaired]) for part in failure.parts)
        missed[seconds] = find_missed_limits(spec, failure._replace(parts=parts))
    bearable = find_missed_limits(spec, failure) - {limit}
    sufficient = [seconds for seconds in REACTIONS_S if missed[seconds] <= bearable]
    if not sufficient:
        return None
    delay = format_seconds(min(sufficient, key=lambda seconds: len(missed[seconds])))
    names = name_some([*dict.fromkeys(f"{fault.component} on {host}" for fault in impaired for host in fault.hosts)])
    return advise(f"let a watchdog stop {names} within {delay}, so that clients leave it", locate_failure(spec, failure))


def _stop(fault: Fault, seconds: float) -> Fault:
    return Fault(Manner.RESET, fault.hosts, fault.component, fault.start + seconds)
