"""Route: packets for the pods of a node are sent to it (k8s.io/cloud-provider, controllers/route).

A node without its route is marked as one whose network is unavailable, and gets no pods.
"""

from collections.abc import Generator
from functools import partial
from ipaddress import ip_network
from typing import Any

from kubeproof.impl.client.controller import Controller, Failed, Next, Watched, no_keys, sent
from kubeproof.impl.client.requests import NODES, Object, get, patch_by_name
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.cloud.bugs import NO_BUGS, Bugs
from kubeproof.impl.cloud.calls import Change, CreateRoute, DeleteRoute, ListRoutes, Read
from kubeproof.impl.cloud.cloud import Cloud, Refusal
from kubeproof.impl.cloud.resources import Route
from kubeproof.impl.cloud.steps import CloudStep, CloudWork, called, in_cloud
from kubeproof.impl.release import Behaviour, Release

PASS = Key("", "")
CREATED = {"status": "False", "reason": "RouteCreated", "message": "RouteController created a route"}
MISSING = {"status": "True", "reason": "NoRouteCreated", "message": "RouteController failed to create a route"}


def reconcile(period: float, cluster: str, bugs: Bugs, view: View, _memory: None, _key: Key, now: float) -> CloudStep:
    """Delete the routes that belong to no node, create those that are missing. What fails is tried again in the next pass."""
    try:
        routes: tuple[Route, ...] = yield from called(ListRoutes())
    except Failed:
        return Next(after_s=period)
    nodes = {node["metadata"]["name"]: node for node in view.all(NODES)}
    for route in routes:
        if _is_owned(route.cidr, cluster) and (route.is_blackhole or route.cidr not in _cidrs(nodes.get(route.node))):
            yield from _delete(route, bugs)
    existing = {(route.node, route.cidr) for route in routes}
    targets = {route.node for route in routes}
    for name, node in nodes.items():
        cidrs = _cidrs(node)
        if cidrs or name in targets:
            missing = [CreateRoute(name, cidr) for cidr in cidrs if (name, cidr) not in existing]
            has_all = (yield from _have_created(missing)) and bool(cidrs)
            yield from _write_condition(view.release, node, CREATED if has_all else MISSING, now)
    return Next(after_s=period)


def _cidrs(node: Object | None) -> list[str]:
    """The addresses of a node's pods: one range, or one for each family of addresses."""
    return node["spec"].get("podCIDRs") or [] if node else []


def _is_owned(cidr: str, cluster: str) -> bool:
    """Whether the first or last address of a route is one for pods, even if it is wider (isResponsibleForRoute)."""
    routed = ip_network(cidr, strict=False)
    return any(routed[0] in pods or routed[-1] in pods for pods in map(ip_network, cluster.split(",")))


def _delete(route: Route, bugs: Bugs) -> CloudWork:
    """Delete a route, unless its node exists although the controller has not seen it."""
    if not (bugs.unseen_nodes_without_routes or route.is_blackhole):
        found = yield get(NODES.path("", route.node))
        if found.code != 404 and (found.code != 200 or route.cidr in _cidrs(found.body)):
            return
    yield DeleteRoute(route.node, route.cidr)


def _have_created(missing: list[CreateRoute]) -> Generator[Read | Change, Any, bool]:
    """Create routes. Returns whether all have succeeded."""
    has_all = True
    for call in missing:
        has_all = not isinstance((yield call), Refusal) and has_all
    return has_all


def _write_condition(release: Release, node: Object, wanted: dict[str, str], now: float) -> CloudWork:
    conditions = node["status"].get("conditions") or ()
    shown: Object = next((each for each in conditions if each["type"] == "NetworkUnavailable"), {})
    compared = ("status", "reason") if release.has(Behaviour.NETWORK_REASON_OVERWRITTEN) else ("status",)
    if any(shown.get(name) != wanted[name] for name in compared):
        time = timestamp(now)
        condition = {"type": "NetworkUnavailable", **wanted, "lastHeartbeatTime": time, "lastTransitionTime": time}
        path = f"{NODES.path('', node['metadata']['name'])}/status"
        try:
            yield from sent(patch_by_name(path, {"status": {"conditions": [condition]}}))
        except Failed:
            return


def controller(cloud: Cloud, period: float, cluster: str, bugs: Bugs = NO_BUGS) -> Controller:
    """The controller, with the time between its passes and the addresses of all pods, such as 10.244.0.0/16."""
    step = in_cloud(cloud, partial(reconcile, period, cluster, bugs))
    return Controller("route-controller", (Watched(NODES, no_keys),), step, (PASS,))
