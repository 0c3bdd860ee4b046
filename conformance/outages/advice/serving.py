"""Finds how soon a server that does not serve has to be stopped, if no setting makes its clients leave it."""

from math import inf

from kubeproof.conformance.outages.advice.caveats import name_some
from kubeproof.conformance.outages.advice.fixes import Advice, advise, find_missed_limits
from kubeproof.conformance.outages.advice.locating import locate_failure
from kubeproof.conformance.outages.inputs.failures import Failure
from kubeproof.conformance.outages.inputs.faults import Fault, Schedule
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.periods import format_seconds
from kubeproof.conformance.outages.inputs.records import ETCD
from kubeproof.conformance.outages.inputs.spec import ClusterSpec
from kubeproof.conformance.run.limits import Limits
from kubeproof.impl.control_plane.cluster import API_SERVER

REACTIONS_S = (300.0, 120.0, 60.0, 30.0, 20.0, 10.0, 5.0)


def find_stop(spec: ClusterSpec, failure: Failure, limit: str, limits: Limits) -> Advice | None:
    """Return the advice to stop the impaired servers, with the longest delay that keeps all limits, or at least this one."""
    if not _list_impairing(failure.schedule):
        return None
    missed = {}
    for seconds in REACTIONS_S:
        limits.check()
        parts = tuple(stop_impaired(part, seconds) for part in failure.parts)
        missed[seconds] = find_missed_limits(spec, failure._replace(parts=parts))
        if not missed[seconds]:
            break
    bearable = find_missed_limits(spec, failure) - {limit}
    sufficient = [seconds for seconds in missed if missed[seconds] <= bearable]
    if not sufficient:
        return None
    delay_s = min(sufficient, key=lambda seconds: len(missed[seconds]))
    return advise(describe_watchdog(failure, delay_s), locate_failure(spec, failure))


def describe_watchdog(failure: Failure, delay_s: float) -> str:
    """Return the advice to stop the servers that a failure impairs."""
    impaired = [f"{fault.component} on {host}" for fault in _list_impairing(failure.schedule) for host in fault.hosts]
    # A fault of the default can happen to any of them.
    names = "a failing API server or member of etcd" if failure.is_implied else name_some([*dict.fromkeys(impaired)])
    return f"let a watchdog stop {names} within {format_seconds(delay_s)}, so that clients leave it"


def _list_impairing(schedule: Schedule) -> list[Fault]:
    return [fault for fault in schedule if fault.hosts and (fault.manner.fails_requests or _is_stuck(fault))]


def _is_stuck(fault: Fault) -> bool:
    halts = fault.manner.stalls_disk or fault.manner.pauses_processes
    return halts and fault.end == inf and fault.component in (ETCD, API_SERVER)


def stop_impaired(schedule: Schedule, seconds: float) -> Schedule:
    """Return a schedule in which impaired servers are stopped after a delay. A stalled disk holds up no request after that."""
    stops = {own: Fault(Manner.RESET, own.hosts, own.component, own.start + seconds) for own in _list_impairing(schedule)}
    kept = [own._replace(end=stops[own].start) if own in stops and own.manner.stalls_disk else own for own in schedule]
    return (*kept, *stops.values())
