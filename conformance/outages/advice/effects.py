"""Finds what a failure does permanently, although the writes of users recover: the table has no column for that."""

from collections.abc import Iterator
from dataclasses import replace
from math import inf

from msgspec import structs

from kubeproof.conformance.outages.advice.changes import describe_readiness_check
from kubeproof.conformance.outages.advice.serving import REACTIONS_S, describe_watchdog, stop_impaired
from kubeproof.conformance.outages.advice.worsening import find_longer_outage
from kubeproof.conformance.outages.bounds.bounds import Bounds
from kubeproof.conformance.outages.bounds.outages import OutageBound
from kubeproof.conformance.outages.bounds.routing import list_dead_backends
from kubeproof.conformance.outages.inputs.failures import Failure
from kubeproof.conformance.outages.inputs.lines import Lines
from kubeproof.conformance.outages.inputs.periods import find_longest
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import KUBELET, Endpoint
from kubeproof.conformance.outages.inputs.spec import ClusterSpec, find_hazard_entry
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.failover import STUCK_CLIENTS, Concern
from kubeproof.conformance.run.text.english import format_count
from kubeproof.impl.control_plane.cluster import API_SERVER

NOT_READY = "such a node becomes NotReady, its pods leave their Services, and it starts no new ones"
SHARE_ENDPOINT = "point the kubelets to the `endpoint` of your users, which recovers"


def list_effects(spec: ClusterSpec, failure: Failure, writes: OutageBound) -> Iterator[Concern]:
    """Yield what a failure does permanently, although the `writes` of users recover. A forbidden hazard is a violation."""
    if writes.worst.end == inf:
        return
    for concern in (*_list_stranded_nodes(spec, failure, writes), *_list_crash_loops(spec, writes)):
        if find_hazard_entry(spec, concern.hazard, failure.name):
            yield structs.replace(concern, is_accepted=True)
        elif concern.hazard in spec.forbidden:
            yield structs.replace(concern, property=concern.hazard)
        else:
            yield concern


def _list_crash_loops(spec: ClusterSpec, writes: OutageBound) -> Iterator[Concern]:
    """Yield the API servers without etcd that a check of the port takes back at each restart, as a real HAProxy does."""
    endpoint = spec.plane.endpoint
    check = endpoint.balancing
    if not (endpoint.is_balancing and check.has_check and check.checks_port) or check.checks_readiness or endpoint.has_tunnel:
        return
    bounds = Bounds(spec.plane, writes.schedule)
    for server in spec.plane.list_running(API_SERVER):
        host = server.host
        absences = [*bounds.list_absences(host, API_SERVER), *bounds.membership.list_detached(host)]
        is_used = host in endpoint.backends and all(period.end < inf for period in absences)
        loses_etcd = any(period.start >= 0 and period.end == inf for period in bounds.storage[host])
        if is_used and loses_etcd and server.timers.liveness < inf:
            yield Concern(
                "new connections to the API fail again and again",
                [f"at each restart, the API server on {host} opens its port while it waits for etcd, so the endpoint uses it"],
                [spec.lines.locate_endpoint("check", "path")],
                describe_readiness_check(spec),
                is_effect=True,
                hazard=STUCK_CLIENTS,
            )


def _list_stranded_nodes(spec: ClusterSpec, failure: Failure, writes: OutageBound) -> Iterator[Concern]:
    """Yield the healthy nodes that a failure cuts off permanently."""
    if spec.plane.has_mixed_kubelets:
        return
    hazard = STUCK_CLIENTS if failure.is_implied and not failure.is_process_loss else ""
    for endpoint, nodes in spec.plane.node_endpoints.items():
        if endpoint in (spec.plane.endpoint, spec.plane.clients.get(KUBELET)):
            continue
        bounds = Bounds(spec.plane, writes.schedule)
        healthy = [node for node in nodes if all(fault.end < inf for fault in bounds.list_faults(node, KUBELET))]
        if not healthy:
            continue
        cause = _explain_stranding(bounds, healthy[0])
        if cause and all(map(spec.plane.is_pinned, healthy)):
            yield Concern(
                "the node of a broken API server can lose the API permanently",
                [
                    f"the kubelet of each server of {spec.plane.version.distribution} uses only the API server beside it",
                    NOT_READY,
                ],
                [spec.lines.locate_key("distribution")],
                "repair or drain such a server, since no setting gives its kubelet another API server",
                is_effect=True,
                hazard=hazard,
            )
        elif cause:
            fix, is_tested = _advise_node(spec, failure, bounds, healthy[0])
            yield Concern(
                f"{format_count(len(healthy), 'healthy node')} can lose the API permanently",
                [cause, NOT_READY],
                [_locate_address(spec.lines, nodes[-1])],  # All failures name one line, so they are one problem.
                fix,
                is_effect=True,
                hazard=hazard,
                is_tested=is_tested,
            )


def _locate_address(lines: Lines, node: str) -> Place:
    """Return the line that gives a kubelet its address, or else that of the distribution whose default this is."""
    if KUBELET in lines.tree["machines"].get(node, {}).get("uses", ()):
        return lines.locate_key("machines", node, "uses", KUBELET)
    place = lines.locate_key("node-endpoint")
    return place if place.line else lines.locate_key("distribution")


def _get_address(plane: Plane, node: str) -> Endpoint:
    kubelet = plane.get(node, KUBELET)
    assert kubelet
    return plane.get_endpoint(kubelet)


def _explain_stranding(bounds: Bounds, node: str) -> str:
    """Return why a node may never reach the API again, if so."""
    address = _get_address(bounds.plane, node)  # A procedure may have added backends.
    outage = find_longest([*list_dead_backends(bounds, address), *bounds.bound_writes(address)])
    return outage.cause if outage.end == inf else bounds.bound_route(address).doubt


def _advise_node(spec: ClusterSpec, failure: Failure, bounds: Bounds, node: str) -> tuple[str, bool]:
    """Return the fix for a stranded node, and whether it was tested."""
    address = _get_address(bounds.plane, node)
    if address.learns and bounds.bound_route(address).doubt:
        return "give their proxies a `fallback` that leads to all API servers (k3s: `server`)", False
    if not failure.is_implied:
        return SHARE_ENDPOINT, False
    if _can_share_endpoint(spec, node):
        return SHARE_ENDPOINT + (" (k3s: --disable-apiserver-lb)" if spec.plane.version.is_one_process else ""), True
    delay_s = max(REACTIONS_S)
    if not _explain_stranding(Bounds(spec.plane, stop_impaired(failure.schedule, delay_s)), node):
        return describe_watchdog(failure, delay_s), True
    return "make the `endpoint` of your users survive every single fault, and then point the kubelets to it", False


def _can_share_endpoint(spec: ClusterSpec, node: str) -> bool:
    """Whether the clients of a node's address can move to that of the users, without a new single point of failure."""
    before = replace(spec, workloads=None, profiles=())
    after = replace(before, plane=spec.plane.swap_endpoint(_get_address(spec.plane, node), spec.plane.endpoint))
    for loss in [failure.schedule for failure in before.list_failures(1) if failure.is_process_loss]:
        if _explain_stranding(Bounds(after.plane, loss), node) and not _explain_stranding(Bounds(before.plane, loss), node):
            return False
    return not find_longer_outage(before, after, spec.plane.work_limits)
