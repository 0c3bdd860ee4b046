"""Decides which outages are only hazards.

Most clusters take minutes to leave a server that does not serve, and many never do. So unless the user has set a limit, a lasting
fault that they have not asked for fails the check only if its process is down, and the cluster may never recover from that.
"""

from collections.abc import Collection
from math import inf

from kubeproof.conformance.outages.bounds.bounds import Bounds
from kubeproof.conformance.outages.bounds.outages import OutageBound
from kubeproof.conformance.outages.inputs.failures import Failure
from kubeproof.conformance.outages.inputs.records import ELECTED, ETCD
from kubeproof.conformance.outages.inputs.spec import ClusterSpec
from kubeproof.conformance.run.results.details.failover import STUCK_CLIENTS


def name_hazard(spec: ClusterSpec, failure: Failure, limit: str, outages: Collection[OutageBound]) -> str:
    """Return the id of the hazard that some outages without an end are, or nothing if they fail the check of their `limit`."""
    return STUCK_CLIENTS if STUCK_CLIENTS not in spec.forbidden and has_stuck_clients(spec, failure, limit, outages) else ""


def has_stuck_clients(spec: ClusterSpec, failure: Failure, limit: str, outages: Collection[OutageBound]) -> bool:
    """Whether some outages fail the check only if the user forbids that hazard."""
    if not failure.is_implied or spec.limits.get(limit, inf) < inf:
        return False
    return not failure.is_process_loss or needs_bad_luck(spec, failure, outages)


def needs_bad_luck(spec: ClusterSpec, failure: Failure, outages: Collection[OutageBound]) -> bool:
    """Whether a lost member of etcd leaves components without a leader only if all replicas happen to use its API server.

    A leader that cannot renew its Lease exits, so even its next connection would have to reach that server again.
    """
    if not (failure.is_implied and [fault.component for fault in failure.schedule] == [ETCD] and failure.is_process_loss):
        return False
    bounds = Bounds(spec.plane, failure.schedule)
    return all(_can_draw_server(bounds, spec.plane.operator_services.get(outage.name, outage.name)) for outage in outages)


def _can_draw_server(bounds: Bounds, component: str) -> bool:
    plane = bounds.plane
    if component not in (*ELECTED, *plane.operators) or bounds.loses_majority:
        return False
    endpoints = [plane.get_endpoint(replica) for replica in plane.list_running(component)]
    is_spread = any(endpoint.kind in ("balancer", "local", "service") for endpoint in endpoints)
    return is_spread and all(period.end < inf for period in bounds.list_certain_vacancies(component))
