"""Each node gets a range of addresses of its own."""

import pytest

from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.bugs import NO_BUGS
from kubeproof.impl.controllers.node_ipam import node_ipam
from tests.impl.controllers.world import World
from tests.impl.syncs import (
    list_keys,
    make_node,
    sync,
)

NODES = "/api/v1/nodes"


def test_ranges_of_nodes() -> None:
    world = World(node_ipam(DEFAULT._replace(cluster_cidr="10.0.0.0/22"), NO_BUGS))
    ranges = []
    for name in "abcde":
        world.create(name, NODES)
        world.settle()
        ranges.append(world.get(f"{NODES}/{name}")["spec"].get("podCIDR"))
    assert ranges == [*[f"10.0.{number}.0/24" for number in range(4)], None]
    world.do("DELETE", f"{NODES}/b")
    world.pass_time(1)
    assert world.get(f"{NODES}/e")["spec"]["podCIDR"] == ranges[1]


@pytest.mark.parametrize(("first", "numbers"), [(None, "02"), (1, "23"), (3, "30"), (4, "02")])
def test_ranges_are_given_in_turn_so_that_a_freed_one_rests(first, numbers):
    controller = node_ipam(DEFAULT._replace(cluster_cidr="10.0.0.0/22"), NO_BUGS)
    owner = make_node("c", spec={"podCIDRs": ["10.0.1.0/24"]})
    done = sync(controller, make_node("a"), make_node("b"), owner, memory=first)
    assert [body["spec"]["podCIDR"] for body in done.select("PATCH")] == [f"10.0.{number}.0/24" for number in numbers]
    assert done.memory == int(numbers[-1]) + 1
    assert sync(controller, owner).requests == list_keys(controller, None, owner) == []
