"""The conditions of a node become taints, and its labels get their former names."""

import pytest

from kubeproof.impl.client.view import Key
from kubeproof.impl.controllers.node_conditions import NODE_CONDITIONS
from tests.impl.controllers.nodes import MERGE, NODES, READY, Nodes
from tests.impl.controllers.world import World
from tests.impl.syncs import (
    make_node,
    sync,
)


@pytest.mark.parametrize(
    ("condition", "taint"),
    [("MemoryPressure", "memory-pressure"), ("DiskPressure", "disk-pressure"), ("PIDPressure", "pid-pressure")],
)
def test_conditions_become_taints(condition: str, taint: str) -> None:
    nodes = Nodes(1)
    for status, expected in (("True", {(taint, "NoSchedule")}), ("False", set())):
        conditions = [*READY, {"type": condition, "status": status}]
        nodes.do("PATCH", f"{NODES}/n0/status", {"status": {"conditions": conditions}}, **MERGE)
        assert nodes.taints("n0") == expected


CORDONED = make_node(metadata={"labels": {"kubernetes.io/os": "linux"}}, spec={"unschedulable": True})


@pytest.mark.parametrize(
    ("codes", "attempts", "has_failed"),
    [([], 1, False), ([404], 1, False), ([409], 2, False), ([409] * 5, 5, True), ([400], 1, True)],
)
def test_only_a_conflict_is_retried_immediately_and_labels_are_written_anyway(codes, attempts, has_failed):
    done = sync(NODE_CONDITIONS, CORDONED, key=Key("", "node"), fails={"PATCH": codes})
    *taints, labels = done.select("PATCH")
    assert [body["spec"]["taints"][0]["key"] for body in taints] == ["node.kubernetes.io/unschedulable"] * attempts
    assert (labels, done.has_failed) == ({"metadata": {"labels": {"beta.kubernetes.io/os": "linux"}}}, has_failed)


def test_a_failed_taint_waits_for_the_next_change_of_its_node():
    world = World(NODE_CONDITIONS)
    world.create("a", NODES, status={"conditions": [{"type": "Ready", "status": "False"}]})
    world.settle()
    world.patch(f"{NODES}/a", {"spec": {"taints": None}})
    world.fail("PATCH", 1)
    world.pass_time(600)
    assert not world.get(f"{NODES}/a")["spec"].get("taints")
    world.do("PATCH", f"{NODES}/a", {"metadata": {"labels": {"a": "b"}}}, **MERGE)
    assert world.get(f"{NODES}/a")["spec"]["taints"]


@pytest.mark.parametrize("stored", [[], [make_node()]])
def test_a_taint_that_only_the_cache_has_needs_no_write(stored):
    tainted = make_node(spec={"taints": [{"key": "node.kubernetes.io/not-ready", "effect": "NoSchedule"}]})
    assert sync(NODE_CONDITIONS, tainted, key=Key("", "node"), stored=stored).requests == ["GET nodes/node"]


def test_taints_are_added_before_others_are_removed():
    status = {"conditions": [{"type": "Ready", "status": "Unknown"}, {"type": "DiskPressure", "status": "True"}]}
    node = make_node(spec={"taints": [{"key": "node.kubernetes.io/not-ready", "effect": "NoSchedule"}]}, status=status)
    patches = sync(NODE_CONDITIONS, node, key=Key("", "node")).select("PATCH")
    keys = [" ".join(taint["key"].partition("/")[2] for taint in body["spec"]["taints"]) for body in patches]
    assert keys == ["not-ready unreachable disk-pressure", ""]
