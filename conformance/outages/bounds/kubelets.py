"""Bounds the column of the kubelets, if they reach the API at different addresses.

Kubelets get a column only if `require` or `clients` names `kubelet`. If they use several addresses, the maximum covers all of
them, but the typical time is that of the most common one. Without this column, there is still a warning if a failure cuts
healthy nodes off permanently while API writes recover.
"""

from collections.abc import Iterator
from math import inf

from kubeproof.conformance.outages.bounds.bounds import Bounds
from kubeproof.conformance.outages.bounds.routing import list_dead_backends
from kubeproof.conformance.outages.inputs.faults import Fault
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.periods import Period, drop_past, find_longest, intersect, subtract, unite
from kubeproof.conformance.outages.inputs.records import KUBE_PROXY, KUBELET, Endpoint
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER


def bound_kubelets(bounds: Bounds) -> Iterator[tuple[list[Period], str]]:
    """Yield the outages and the doubt of each address that can fail a working kubelet."""
    for endpoint, nodes in bounds.plane.node_endpoints.items():
        outages = [*list_dead_backends(bounds, endpoint), *bounds.bound_writes(endpoint)]
        unused = intersect([_list_absences(bounds, node) for node in nodes])
        if periods := subtract(outages, unused):
            yield periods, bounds.bound_route(endpoint).doubt


def _list_absences(bounds: Bounds, node: str) -> list[Period]:
    """Return when a kubelet needs no API. That of a k3s server stops or stands still with the API server in its process."""
    absences = [*bounds.list_absences(node, KUBELET)]
    if bounds.plane.version.is_one_process and bounds.plane.is_pinned(node):
        halts = [own for own in bounds.list_faults(node, API_SERVER) if own.manner.ends_processes or own.manner.pauses_processes]
        absences += [Period(fault.start, fault.end) for fault in halts]
    return unite(absences)


def list_cut_off_kubelets(bounds: Bounds) -> Iterator[Fault]:
    """Yield a fault for each pinned kubelet whose API server fails permanently. Its pods are evicted as from a dead node.

    That does not follow if the server still takes a share of the heartbeats, or if no controller manager is left.
    """
    plane = bounds.plane
    if not plane.version.pins_kubelets or any(fault.share < 1 for fault in bounds.schedule):
        return
    if find_longest(bounds.without_leader[CONTROLLER_MANAGER]).end == inf:
        return
    for kubelet in plane.list_running(KUBELET):
        if plane.is_pinned(kubelet.host) and all(fault.end < inf for fault in bounds.list_faults(kubelet.host, KUBELET)):
            outage = find_longest(bounds.bound_writes(plane.get_endpoint(kubelet)))
            if outage.start >= 0 and outage.end == inf:
                yield Fault(Manner.ISOLATED, (kubelet.host,), KUBELET, outage.start)


def bound_stale_service(bounds: Bounds, node: str, endpoint: Endpoint) -> float:
    """Return by how much a pod on a pinned node may outlast the bound of its endpoint, if that is the Service `kubernetes`.

    The kube-proxy there cannot learn that its own API server has left the Service. A machine that fails has no such pods.
    """
    plane = bounds.plane
    if endpoint.kind != "service" or not plane.is_pinned(node) or KUBE_PROXY in plane.clients:
        return 0.0
    absences = [Period(fault.start, fault.end) for fault in bounds.list_faults(node, KUBELET) if fault.component is None]
    broken_s = find_longest(drop_past(subtract(bounds.bound_server(node), absences))).length
    usual_s = find_longest(bounds.bound_writes(endpoint)).length
    return broken_s - usual_s if broken_s > usual_s else 0.0
