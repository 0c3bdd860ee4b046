"""Unusual cases, with the results that the source of k8s.io/cloud-provider v0.34.3 has for them."""

import pytest

from kubeproof.impl.cloud.addresses import PROVIDED
from kubeproof.impl.cloud.balancers import FINALIZER
from kubeproof.impl.cloud.resources import Address, Route
from kubeproof.impl.cloud.taints import SHUTDOWN, UNINITIALIZED
from kubeproof.impl.release import Release
from tests.impl.cloud.test_controllers import NEW, WEB, node, refuse, taints, web
from tests.impl.cloud.world import MERGE, NODES, SERVICES, World, instance

HOLD = "example.com/hold"
ADDRESSES = (
    Address("ExternalIP", "198.51.100.1"),
    *(Address("InternalIP", address) for address in ("10.0.0.1", "10.0.0.2", "fd00::1")),
)


def list_calls(world: World) -> list[str]:
    return [name for call in world.cloud.changes if "Route" not in (name := type(call).__name__)]


def set_finalizers(world: World, *finalizers: str) -> None:
    world.do("PATCH", f"{SERVICES}/web", {"metadata": {"finalizers": finalizers}}, MERGE)


def provide(world: World, addresses: str) -> None:
    world.send("PATCH", f"{NODES}/node-1", {"metadata": {"annotations": {PROVIDED: addresses}}}, MERGE)


def remove_a_service_without_its_finalizer(release: Release) -> int:
    """Return the number of load balancers that stay."""
    world = World(release=release)
    world.do("POST", SERVICES, WEB)
    set_finalizers(world)
    world.do("DELETE", f"{SERVICES}/web")
    world.wait(400)
    return len(world.cloud.state.resources.balancers)


def report_as_network_plugin(release: Release) -> str:
    """Return the reason that stays."""
    world = World(nodes=1, release=release)
    condition = {"type": "NetworkUnavailable", "status": "False", "reason": "CalicoIsUp"}
    world.do("PATCH", f"{NODES}/node-1/status", {"status": {"conditions": [condition]}}, MERGE)
    world.wait(10)
    return node(world, 1)["status"]["conditions"][0]["reason"]


def test_a_leaked_load_balancer_follows_the_nodes_until_a_namesake_deletes_it() -> None:
    world = World()
    world.do("POST", SERVICES, WEB)
    set_finalizers(world)
    world.do("DELETE", f"{SERVICES}/web")
    world.add_node(1)
    world.wait(0)
    world.do("POST", SERVICES, WEB)
    assert list_calls(world) == ["EnsureLoadBalancer", "UpdateLoadBalancer", "EnsureLoadBalancerDeleted", "EnsureLoadBalancer"]


def test_the_finalizer_is_appended_and_removed_alone() -> None:
    world = World()
    world.do("POST", SERVICES, WEB | {"metadata": {"name": "web", "finalizers": [HOLD]}})
    assert web(world)["metadata"]["finalizers"] == [HOLD, FINALIZER]
    world.do("DELETE", f"{SERVICES}/web")
    assert web(world)["metadata"]["finalizers"] == [HOLD]


def test_a_terminating_service_without_the_finalizer_keeps_its_load_balancer() -> None:
    world = World()
    world.do("POST", SERVICES, WEB)
    set_finalizers(world, HOLD)
    world.do("DELETE", f"{SERVICES}/web")
    world.crash()
    assert list_calls(world) == ["EnsureLoadBalancer"]


@pytest.mark.parametrize(("refused", "retried"), [((), ["EnsureLoadBalancer"]), (("EnsureLoadBalancer",), [])])
def test_a_failed_update_is_retried_only_if_the_load_balancer_exists(refused: tuple[str, ...], retried: list[str]) -> None:
    world = World()
    refuse(world, "UpdateLoadBalancer", *refused)
    world.do("POST", SERVICES, WEB)
    world.add_node(1)
    world.wait(0)
    assert list_calls(world) == ["EnsureLoadBalancer", "UpdateLoadBalancer", *retried]


def test_a_cleanup_is_retried_with_each_resync() -> None:
    world = World()
    world.do("POST", SERVICES, WEB)
    refuse(world, "EnsureLoadBalancerDeleted")
    world.do("DELETE", f"{SERVICES}/web")
    world.wait(400)
    refuse(world)
    assert world.until(lambda: "web" not in world.names(SERVICES)) <= 30


@pytest.mark.parametrize(
    ("provided", "expected"),
    [
        *[(spelling, "10.0.0.2 198.51.100.1 node-1") for spelling in ("10.0.0.2", "010.0.0.2", "::ffff:10.0.0.2")],
        ("fd00:0::1,10.0.0.1", "fd00::1 10.0.0.1 198.51.100.1 node-1"),
        *[(unusable, "node-1 192.0.2.1") for unusable in ("10.0.0.3", "10.0.0.1,10.0.0.2", "node-1", "")],
    ],
)
def test_provided_addresses_come_first_and_the_host_name_stays(provided: str, expected: str) -> None:
    world = World(nodes=1)
    provide(world, provided)
    world.cloud.set(world.now, instances=(instance(1, addresses=ADDRESSES),))
    world.wait(60)
    assert [each["address"] for each in node(world, 1)["status"]["addresses"]] == expected.split()


@pytest.mark.parametrize("lacking", [{"provider_id": ""}, {"address": "192.0.2.9"}, {"address": ""}], ids=str)
def test_a_node_waits_for_its_id_and_its_provided_address(lacking: dict[str, str]) -> None:
    world = World()
    world.cloud.set(world.now, instances=(instance(1, **lacking),))
    world.add_node(1, **NEW)
    provide(world, "192.0.2.1")
    world.wait(1)
    assert UNINITIALIZED in taints(world, 1)
    world.cloud.set(world.now, instances=(instance(1),))
    world.wait(5)
    assert UNINITIALIZED not in taints(world, 1)


def test_a_taint_of_a_shutdown_with_another_effect_stays() -> None:
    world = World()
    world.add_node(1, taints=[{"key": SHUTDOWN, "effect": effect} for effect in ("NoSchedule", "NoExecute")])
    world.wait(5)
    assert [each["effect"] for each in node(world, 1)["spec"]["taints"] if each["key"] == SHUTDOWN] == ["NoExecute"]


@pytest.mark.parametrize(("cidr", "stays"), [("10.244.0.0/15", False), ("10.0.0.0/8", True), ("::/0", True)])
def test_a_wider_route_is_deleted_if_it_starts_in_the_cluster(cidr: str, stays: bool) -> None:
    world = World()
    world.cloud.set(world.now, routes=(Route(cidr, "gateway", "peering"),))
    world.wait(10)
    assert bool(world.cloud.state.resources.routes) == stays


def test_a_blackhole_is_deleted_in_one_pass_and_replaced_in_the_next() -> None:
    world = World(nodes=1)
    (route,) = world.cloud.state.resources.routes
    world.cloud.set(world.now, routes=(route._replace(is_blackhole=True),))
    world.wait(10)
    assert not world.cloud.state.resources.routes
    world.wait(10)
    assert world.cloud.state.resources.routes == (route,)
