"""Worlds of the cloud controllers: Services, nodes and instances come, change and go, while the cloud refuses some calls."""

from collections.abc import Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.history import Flags
from kubeproof.conformance.systems.kubernetes.rules import cloud, nodes
from kubeproof.conformance.systems.kubernetes.scripted.objects import HOLD, node, report_node, taint
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Converge,
    Delay,
    Fail,
    Script,
    Send,
    Wait,
    create,
    delete,
    patch,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.cloud import UNINITIALIZED, cloud_has, cloud_refuses
from kubeproof.conformance.systems.kubernetes.scripted.worlds.drawing import Draw, Family
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.requests import NODES, SERVICES
from kubeproof.impl.cloud import Cloud, node_lifecycle, routes, services
from kubeproof.impl.cloud import nodes as node_controller
from kubeproof.impl.cloud.bugs import NO_BUGS
from kubeproof.impl.cloud.resources import Instance, Route
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.node_ipam import node_ipam
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS

SMALL_CLUSTER = Flags(cluster_cidr="10.0.0.0/22")
"""It has four ranges of pod addresses."""


def _disturb(draw: Draw, actions: Sequence[Action], calls: Sequence[str], *faults: Action) -> list[Action]:
    """Return the actions with a fault, which may be that the cloud refuses one of these calls until they are over."""
    refusals = [cloud_refuses(call) for call in calls]
    disturbed = draw.disturb(actions, *refusals, *faults)
    return [*disturbed, *([cloud_refuses()] if any(each in disturbed for each in refusals) else ())]


def _draw_balancers(draw: Draw) -> Sequence[Action]:
    def create_service(name: str) -> Send:
        balanced: Object = {"type": "LoadBalancer"}
        spec = draw.one(*[balanced] * 5, balanced | {"loadBalancerClass": "example.com/other"}, {"type": "NodePort"}, {})
        return create(SERVICES, name, spec=spec | {"ports": [{"port": 80}]})

    def create_node(name: str) -> Send:
        labels = draw.fields(0.3, **{cloud.EXCLUDED: ("", "true", "false")})
        return node(name, labels, **draw.fields(0.6, providerID=[f"demo://{name}"]))

    host = draw.choice("ab")
    of_nodes = [
        *(create_node("b"), delete(NODES, host), report_node(host, "False"), taint(host, "NoSchedule", "x")),
        patch(NODES, host, metadata={"labels": {cloud.EXCLUDED: draw.one("true", None)}}),
    ]
    retyped = [patch(SERVICES, "p", spec={"type": type_, "loadBalancerClass": None}) for type_ in ("ClusterIP", "LoadBalancer")]
    of_services = *retyped, delete(SERVICES, "p"), delete(SERVICES, "p"), create_service("q"), delete(SERVICES, "q")
    changes = draw.hurry(draw.changes(2, 4, *of_nodes, *of_services, *of_services, Wait(6)))
    calls = "EnsureLoadBalancer", *["EnsureLoadBalancerDeleted"] * 2, "GetLoadBalancer", "UpdateLoadBalancer"
    faults = Fail("PATCH", "services/status"), Fail("PATCH", "services"), Delay(["services"])
    actions = _disturb(draw, [create_service("p"), *changes], calls, *faults)
    if draw.chance(0.3):
        # A node that is about to go is no backend. It is removed in the end, since only that starts a sync of the backends.
        doomed = draw.one(delete(NODES, "c"), taint("c", "NoSchedule", cloud.TO_BE_DELETED))
        removed = together(patch(NODES, "c", metadata={"finalizers": None}), delete(NODES, "c"))
        actions = [together(node("c"), patch(NODES, "c", metadata=HOLD), doomed), *actions, removed]
    return [create_node("a"), *actions, Converge(60)]


def _draw_routes(draw: Draw) -> Sequence[Action]:
    ranges = [f"10.0.{number}.0/24" for number in range(4)]

    def create_node(name: str) -> Send:
        return node(name, **draw.fields(0.85, podCIDR=ranges[:2] if name == "a" else ranges[2:]))

    def draw_change() -> Send:
        name = draw.choice("ab")
        ends = delete(NODES, name)
        return draw.choice((ends, create_node(name), together(ends, create_node(name)), report_node(name, "Unknown")))

    left = [Route(cidr, draw.one("a", "b", "gone"), f"old-{number}") for number, cidr in enumerate((*ranges, "192.168.0.0/24"))]
    actions: list[Action] = [
        create_node("a"),
        cloud_has("routes are left in the cloud", routes=tuple(sorted(draw.sample(left, 2)))),
    ]
    actions += [create_node("b"), Wait(11)]
    for _ in range(draw.randint(1, 2)):
        actions += [draw_change(), Wait(draw.one(0, 11))]
    calls = "CreateRoute", "DeleteRoute", "ListRoutes"
    return [*_disturb(draw, actions, calls, Fail("GET", "nodes"), Delay(["nodes"])), Converge(25)]


def _draw_instances(draw: Draw) -> Sequence[Action]:
    def replace_instances() -> Action:
        names = [name for name in "abc" if draw.chance(0.7)]
        drawn = [Instance(name, f"demo://{name}", zone=draw.choice("yz"), is_shut_down=draw.chance(0.25)) for name in names]
        return cloud_has(f"the cloud has the instances [{', '.join(names)}]", instances=tuple(drawn))

    def create_node(name: str) -> Send:
        spec = draw.one({"taints": [UNINITIALIZED]}, {"providerID": f"demo://{name}"}, {"providerID": f"demo://{name}"}, {})
        return together(node(name, **spec), draw.one(together(), report_node(name, draw.one("False", "Unknown"))))

    actions = [replace_instances(), *map(create_node, "abc"), Wait(5)]
    for _ in range(2):
        name = draw.choice("abc")
        reported = report_node(name, draw.one("True", "False", "Unknown"))
        actions += [draw.one(replace_instances(), reported, together(delete(NODES, name), create_node(name))), Wait(5)]
    return _disturb(draw, actions, ("InstanceExists", "InstanceMetadata", "InstanceShutdown"), Fail("DELETE", "nodes"))


def _draw_ranges(draw: Draw) -> Sequence[Action]:
    # More nodes join than there are ranges, so the search for a free one wraps around.
    names = draw.sample("abcdef", 6)
    first = [create(NODES, name) for name in names[: draw.randint(3, 4)]]
    changes: list[Action] = []
    for leaving, joining in zip(draw.sample(names[:3], 2), names[4:], strict=True):
        leaves = delete(NODES, leaving)
        lingers = together(patch(NODES, leaving, metadata=HOLD), leaves)
        changes += [draw.one(leaves, leaves, lingers), create(NODES, draw.one(joining, joining, leaving))]
    return [*draw.disturb(draw.hurry([*first, *changes]), Fail("PATCH", "nodes"), Delay(["nodes"])), Converge(5)]


def _make_route_controllers(provider: Cloud) -> list[Controller]:
    return [routes.controller(provider, 10, Flags().cluster_cidr, NO_BUGS)]


def _make_node_controllers(provider: Cloud) -> list[Controller]:
    return [*node_controller.controllers(provider, 300), node_lifecycle.controller(provider, 5, NO_BUGS)]


_OF_BALANCERS = cloud.balancers_have_a_service, cloud.services_have_their_balancer
_OF_ROUTES = cloud.routes_stay, cloud.available_networks_have_routes, cloud.routes_lead_to_their_nodes
_OF_INSTANCES = cloud.nodes_with_instances_stay, cloud.uninitialized_nodes_stay, cloud.nodes_get_the_facts_of_their_instance
_ALLOCATOR = node_ipam(OPTIONS._replace(cluster_cidr=SMALL_CLUSTER.cluster_cidr), Bugs())
FAMILIES = {
    "balancers": Family(Script(_OF_BALANCERS, (), (), cloud_controllers=services.controllers), _draw_balancers),
    "routes": Family(Script(_OF_ROUTES, (), (), cloud_controllers=_make_route_controllers), _draw_routes),
    "instances": Family(Script(_OF_INSTANCES, (), (), cloud_controllers=_make_node_controllers), _draw_instances),
    "ranges": Family(Script([nodes.ranges_are_disjoint], (), (), [_ALLOCATOR], flags=SMALL_CLUSTER), _draw_ranges),
}
