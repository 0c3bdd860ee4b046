"""The loops between a cloud and a cluster."""

from typing import Any

import pytest

from kubeproof.impl.cloud.cloud import Behaviour
from kubeproof.impl.cloud.resources import Route
from kubeproof.impl.cloud.taints import SHUTDOWN, UNINITIALIZED
from tests.impl.cloud.world import MERGE, NODES, SERVICES, World, instance

NEW = {"taints": [{"key": UNINITIALIZED, "value": "true", "effect": "NoSchedule"}]}
WEB = {"metadata": {"name": "web"}, "spec": {"type": "LoadBalancer", "ports": [{"port": 80}]}}


def refuse(world: World, *calls: str) -> None:
    world.cloud.set(world.now, Behaviour(frozenset(calls)))


def node(world: World, number: int) -> Any:
    return world.send("GET", f"{NODES}/node-{number}")


def taints(world: World, number: int) -> set[str]:
    return {each["key"] for each in node(world, number)["spec"].get("taints", ())}


def web(world: World) -> Any:
    return world.send("GET", f"{SERVICES}/web")


# ---- nodes


def test_new_node() -> None:
    """It keeps its taint until the cloud knows it."""
    world = World(nodes=1)
    world.add_node(2, **NEW)
    world.wait(1)
    assert UNINITIALIZED in taints(world, 2)
    labels = (("own", "cloud"), ("example.com/rack", "7"), ("x.k8s.io/y", "z"))
    world.cloud.set(world.now, instances=(instance(1), instance(2, labels=labels)))
    world.wait(5)
    found = node(world, 2)
    assert UNINITIALIZED not in taints(world, 2)
    assert found["spec"]["providerID"] == "demo://node-2"
    assert found["metadata"]["labels"] == {
        "own": "label",
        "example.com/rack": "7",
        "beta.kubernetes.io/instance-type": "small",
        "node.kubernetes.io/instance-type": "small",
        "failure-domain.beta.kubernetes.io/zone": "zone-a",
        "topology.kubernetes.io/zone": "zone-a",
        "failure-domain.beta.kubernetes.io/region": "region-1",
        "topology.kubernetes.io/region": "region-1",
    }
    assert found["status"]["addresses"] == [
        {"type": "Hostname", "address": "node-2"},
        {"type": "InternalIP", "address": "192.0.2.2"},
    ]


def test_changed_address_and_label() -> None:
    world = World(nodes=1)
    world.cloud.set(world.now, instances=(instance(1, address="192.0.2.77"),))
    world.wait(60)
    assert node(world, 1)["status"]["addresses"][1]["address"] == "192.0.2.77"
    labels = {"failure-domain.beta.kubernetes.io/zone": "b", "topology.kubernetes.io/zone": "a"}
    world.do("PATCH", f"{NODES}/node-1", {"metadata": {"labels": labels}}, MERGE)
    assert node(world, 1)["metadata"]["labels"]["topology.kubernetes.io/zone"] == "b"


@pytest.mark.parametrize(
    ("ready", "instances", "refused", "stays"),
    [
        ("True", 0, "", True),
        ("Unknown", 0, "", False),
        ("False", 0, "", False),
        ("Unknown", 1, "", True),
        ("Unknown", 0, "InstanceExists", True),
    ],
)
def test_missing_instance(ready: str, instances: int, refused: str, stays: bool) -> None:
    world = World(nodes=1)
    refuse(world, refused)
    world.cloud.set(world.now, instances=(instance(1),) * instances)
    world.ready(1, ready)
    world.wait(5)
    assert bool(world.names()) == stays


def test_stopped_instance() -> None:
    world = World(nodes=1)
    world.cloud.set(world.now, instances=(instance(1, is_shut_down=True),))
    world.ready(1, "Unknown")
    world.wait(5)
    assert SHUTDOWN in taints(world, 1)
    world.ready(1, "True")
    world.wait(5)
    assert SHUTDOWN not in taints(world, 1)


# ---- routes


def test_routes() -> None:
    world = World(nodes=2)
    assert {(each.cidr, each.node) for each in world.cloud.state.resources.routes} == {
        ("10.244.1.0/24", "node-1"),
        ("10.244.2.0/24", "node-2"),
    }
    others = Route("10.244.9.0/24", "node-9", "old"), Route("192.0.2.0/24", "node-9", "of somebody else")
    world.cloud.set(world.now, routes=(*world.cloud.state.resources.routes, *others))
    world.do("DELETE", f"{NODES}/node-2")
    world.wait(10)
    assert [each.cidr for each in world.cloud.state.resources.routes] == ["10.244.1.0/24", "192.0.2.0/24"]


def test_refused_route() -> None:
    world = World()
    refuse(world, "CreateRoute")
    world.add_node(1)

    def network() -> tuple[str, str]:
        conditions = {each["type"]: (each["status"], each["reason"]) for each in node(world, 1)["status"]["conditions"]}
        return conditions["NetworkUnavailable"]

    world.wait(10)
    assert network() == ("True", "NoRouteCreated")
    refuse(world)
    world.wait(10)
    assert network() == ("False", "RouteCreated")


# ---- services


def test_load_balancer() -> None:
    world = World(nodes=2)
    world.do("POST", SERVICES, WEB)
    (balancer,) = world.cloud.state.resources.balancers
    assert balancer == ("default/web", ("node-1", "node-2"), (80,), "192.0.2.10")
    assert web(world)["status"]["loadBalancer"]["ingress"] == [{"ip": "192.0.2.10", "ipMode": "VIP"}]
    assert len(world.cloud.changes) == 3, "two routes and a load balancer"

    world.ready(1, "False")
    world.do("PATCH", f"{SERVICES}/web", {"metadata": {"labels": {"x": "y"}}}, MERGE)
    assert len(world.cloud.changes) == 3
    world.do(
        "PATCH",
        f"{NODES}/node-1",
        {"metadata": {"labels": {"node.kubernetes.io/exclude-from-external-load-balancers": ""}}},
        MERGE,
    )
    assert type(world.cloud.changes[-1]).__name__ == "UpdateLoadBalancer"
    assert world.cloud.state.resources.balancers[0].nodes == ("node-2",)
    world.do("PATCH", f"{SERVICES}/web", {"metadata": {"annotations": {"x": "y"}}}, MERGE)
    assert type(world.cloud.changes[-1]).__name__ == "EnsureLoadBalancer"

    world.do("PATCH", f"{SERVICES}/web", {"spec": {"type": "ClusterIP"}}, MERGE)
    assert not world.cloud.state.resources.balancers
    assert "finalizers" not in web(world)["metadata"]
    world.do("PATCH", f"{SERVICES}/web", {"spec": {"type": "LoadBalancer"}}, MERGE)
    world.do("DELETE", f"{SERVICES}/web")
    assert not world.cloud.state.resources.balancers
    assert "web" not in world.names(SERVICES)


def test_class_of_somebody_else() -> None:
    world = World()
    world.do("POST", SERVICES, WEB | {"spec": WEB["spec"] | {"loadBalancerClass": "example.com/other"}})
    assert not world.cloud.changes
    assert "finalizers" not in web(world)["metadata"]


def test_refused_load_balancer() -> None:
    """Tried after 5, 10, 20 seconds."""
    world = World()
    refuse(world, "EnsureLoadBalancer", "EnsureLoadBalancerDeleted")
    world.do("POST", SERVICES, WEB)
    assert web(world)["metadata"]["finalizers"]
    world.wait(34)
    assert len(world.cloud.changes) == 3
    refuse(world, "EnsureLoadBalancerDeleted")
    world.wait(1)
    assert web(world)["status"]["loadBalancer"]["ingress"]
    world.do("DELETE", f"{SERVICES}/web")
    assert "web" in world.names(SERVICES)
    refuse(world)
    world.wait(5)
    assert "web" not in world.names(SERVICES)


def test_slow_cloud() -> None:
    """A load balancer is made once, also when its controller crashes in between."""
    world = World()
    world.cloud.set(world.now, Behaviour(slow_s=60))
    world.do("POST", SERVICES, WEB)
    assert not world.cloud.state.resources.balancers
    world.wait(30)
    world.crash()
    world.wait(29)
    assert "loadBalancer" not in web(world)["status"] or not web(world)["status"]["loadBalancer"]
    world.wait(1)
    assert web(world)["status"]["loadBalancer"]["ingress"]
