"""The simulated cloud: its calls are idempotent, and it can be slow or stale."""

import pytest

from kubeproof.impl.cloud.calls import (
    AttachDisk,
    CreateRoute,
    DeleteRoute,
    DetachDisk,
    EnsureLoadBalancer,
    EnsureLoadBalancerDeleted,
    GetLoadBalancer,
    InstanceExists,
    ListRoutes,
    UpdateLoadBalancer,
)
from kubeproof.impl.cloud.cloud import Behaviour, Cloud
from kubeproof.impl.cloud.resources import Instance, Resources

ROUTE = CreateRoute("a", "10.0.1.0/24")


def count_routes(cloud, now):
    return len(cloud.answer(ListRoutes(), now))


def test_a_slow_change_is_started_once_and_later_ones_wait_for_it():
    cloud = Cloud(behaviour=Behaviour(slow_s=5))
    assert cloud.answer(DeleteRoute("a", ROUTE.cidr), 100) == Resources()
    assert [cloud.answer(ROUTE, now).after_s for now in (100, 102)] == [5, 3]
    assert cloud.answer(CreateRoute("b", "10.0.2.0/24"), 102).after_s == 5
    cloud.set(103, Behaviour())
    calls = [ROUTE, CreateRoute("c", "10.0.3.0/24"), DetachDisk("a", "none")]
    assert [cloud.answer(call, 103).after_s for call in calls] == [2, 4, 4]
    assert [count_routes(cloud, now) for now in (104, 105, 107)] == [0, 1, 3]


def test_an_administrator_overwrites_the_changes_that_are_done():
    cloud = Cloud(behaviour=Behaviour(slow_s=5))
    cloud.answer(ROUTE, 100)
    cloud.set(105, routes=())
    assert count_routes(cloud, 106) == 0


def test_a_stale_read_has_the_past_except_for_load_balancers():
    cloud = Cloud(behaviour=Behaviour(stale_s=20))
    cloud.answer(ROUTE, 100)
    cloud.answer(EnsureLoadBalancer("web", (), ()), 110)
    assert cloud.answer(GetLoadBalancer("web"), 110)
    assert [count_routes(cloud, now) for now in (119, 120)] == [0, 1]


def test_a_load_balancer_is_shown_while_it_is_slowly_created_or_deleted():
    cloud = Cloud(behaviour=Behaviour(slow_s=5))
    cloud.answer(EnsureLoadBalancer("web", (), ()), 100)
    assert cloud.answer(GetLoadBalancer("web"), 101)
    cloud.answer(EnsureLoadBalancerDeleted("web"), 110)
    assert [bool(cloud.answer(GetLoadBalancer("web"), now)) for now in (114, 115)] == [True, False]


def test_a_load_balancer_keeps_the_lowest_address_that_was_free():
    cloud = Cloud()

    def ensure(name):
        return cloud.answer(EnsureLoadBalancer(name, (), ()), 1)[0]["ip"].rpartition(".")[2]

    assert [*map(ensure, "ab")] == ["10", "11"]
    cloud.answer(EnsureLoadBalancerDeleted("a"), 1)
    cloud.answer(UpdateLoadBalancer("a", ("node",)), 1)
    assert [*map(ensure, "bc")] == ["11", "10"]


def test_only_its_node_can_detach_a_disk():
    cloud = Cloud()
    calls = [AttachDisk("a", "disk"), AttachDisk("b", "disk"), DetachDisk("b", "disk"), DetachDisk("a", "disk")]
    assert [[disk.node for disk in cloud.answer(call, 1).disks] for call in calls] == [["a"], ["a"], ["a"], []]


@pytest.mark.parametrize(("node", "provider_id", "exists"), [("a", "", True), ("b", "id", True), ("a", "former", False)])
def test_a_provider_id_counts_more_than_a_name(node, provider_id, exists):
    assert bool(InstanceExists(node, provider_id).read(Resources((Instance("a", "id"),)))) == exists
