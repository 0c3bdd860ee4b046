"""The controllers of a cloud, whose passes are interrupted between any two calls."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.scripted.history import History
from kubeproof.conformance.systems.kubernetes.scripted.objects import ACCOUNT, claim, node, pod, remove, uses, volume
from kubeproof.conformance.systems.kubernetes.scripted.rules import cloud
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Change,
    Converge,
    Script,
    Send,
    Wait,
    create,
    delete,
    patch,
    racing,
    together,
)
from kubeproof.impl.client.requests import NODES, SERVICES
from kubeproof.impl.cloud import node_lifecycle, services, volumes
from kubeproof.impl.cloud import routes as route_controller
from kubeproof.impl.cloud.resources import Instance, Route


def _cloud_has(sentence: str, **resources: object) -> Change:
    def apply(history: History) -> None:
        history.cloud.set(history.now, None, **resources)

    return Change(sentence, apply)


def _ready(name: str, status: str) -> Send:
    return patch(NODES, name, status={"conditions": [{"type": "Ready", "status": status}]})


def balancers() -> Script:
    """One Service is deleted while its load balancer is being created. Another gets a node, and then changes its type."""

    def service(name: str) -> Send:
        return create(SERVICES, name, spec={"type": "LoadBalancer", "ports": [{"port": 80}]})

    plain = patch(SERVICES, "web", spec={"type": "ClusterIP"})
    actions = service("brief"), racing(delete(SERVICES, "brief")), service("web"), node("b"), Converge(6), plain, Converge(6)
    rules = cloud.balancers_have_a_service, cloud.services_have_their_balancer
    return Script(rules, [node("a")], actions, cloud_controllers=lambda its: [services.controller(its)])


def routes() -> Script:
    """A node joins just as its old route is looked at, and another leaves. The cloud has a route that is not for pods."""
    found = Route("10.0.2.0/24", "b", "old"), Route("192.168.0.0/24", "gateway", "foreign")
    setup = node("a", podCIDR="10.0.1.0/24"), Wait(10), node("c", podCIDR="10.0.3.0/24")
    actions = [
        *(_cloud_has("an administrator replaces all routes", routes=found), node("b", podCIDR="10.0.2.0/24"), Wait(10)),
        *(delete(NODES, "a"), Converge(20)),
    ]
    rules = cloud.routes_stay, cloud.available_networks_have_routes
    return Script(rules, setup, actions, cloud_controllers=lambda its: [route_controller.controller(its, 10, "10.0.0.0/16")])


def instances() -> Script:
    """Nodes are not ready, whose instances run, are shut down, are new, or are gone. One of the last is replaced."""
    found = Instance("running", "demo://running"), Instance("stopped", "demo://stopped", is_shut_down=True)
    new = node("new", taints=[{"key": "node.cloudprovider.kubernetes.io/uninitialized", "value": "true", "effect": "NoSchedule"}])
    names = "running", "stopped", "gone", "ready"
    setup = (
        _cloud_has("the cloud has two instances", instances=found),
        new,
        *(node(name, providerID=f"demo://{name}") for name in names),
    )
    fail = together(*(_ready(name, "Unknown") for name in ("new", *names[:3])))
    actions = fail, Wait(5), racing(delete(NODES, "gone"), node("gone", providerID="demo://gone")), Wait(5)
    rules = [cloud.nodes_with_instances_stay]
    return Script(rules, setup, actions, cloud_controllers=lambda its: [node_lifecycle.controller(its, 5)])


def disks() -> Script:
    """A pod moves to another node with its disk, while the old node is unreachable for a while."""
    setup = (
        ACCOUNT,
        node("a"),
        node("b"),
        volume("disk"),
        claim("data", volumeName="disk"),
        pod("old", nodeName="a", volumes=uses("data")),
    )
    actions = [
        *(pod("new", nodeName="b", volumes=uses("data")), _ready("a", "Unknown"), Converge(), remove("old"), Converge(2)),
        *(_ready("a", "True"), Wait(1), Converge(2)),
    ]
    rules = cloud.disks_have_one_node, cloud.disks_in_use_stay_attached
    return Script(rules, setup, actions, cloud_controllers=volumes.controllers, disturbed=("cloud", "volumeattachments"))


SCRIPTS = balancers, routes, instances, disks
