"""The disk of a volume follows the pods that need it, and is at one node at a time."""

import json
from typing import Any

import pytest

from kubeproof.impl.cloud.attach_detach import OUT_OF_SERVICE, UNMOUNT_MAX_S
from kubeproof.impl.cloud.attached_volumes import make_status_patch
from kubeproof.impl.cloud.cloud import Behaviour
from kubeproof.impl.cloud.resources import Disk
from kubeproof.impl.cloud.volumes import ATTACHMENTS, MANAGED
from tests.impl.cloud.world import MERGE, NODES, World

DEFAULT = "/api/v1/namespaces/default"
DISK = {"csi": {"driver": "disk.example.com", "volumeHandle": "disk-1"}}
NAME = "kubernetes.io/csi/disk.example.com^disk-1"


def world_with_disk(source: Any = DISK) -> World:
    """Two managed nodes, and a claim that is bound to a disk."""
    world = World(nodes=2)
    for name in world.names():
        world.send("PATCH", f"{NODES}/{name}", {"metadata": {"annotations": {MANAGED: "true"}}}, MERGE)
    modes: Any = {"accessModes": ["ReadWriteOnce"]}
    spec = modes | {"volumeName": "volume", "resources": {"requests": {"storage": "1Gi"}}}
    claim = world.send("POST", f"{DEFAULT}/persistentvolumeclaims", {"metadata": {"name": "data"}, "spec": spec})
    reference = {field: claim["metadata"][field] for field in ("namespace", "name", "uid")}
    spec = modes | source | {"capacity": {"storage": "1Gi"}, "claimRef": reference}
    world.send("POST", "/api/v1/persistentvolumes", {"metadata": {"name": "volume"}, "spec": spec})
    world.send("PATCH", f"{DEFAULT}/persistentvolumeclaims/data/status", {"status": {"phase": "Bound"}}, MERGE)
    world.send("POST", f"{DEFAULT}/serviceaccounts", {"metadata": {"name": "default"}})
    return world


def mount(world: World, *names: str) -> None:
    world.do("PATCH", f"{NODES}/node-1/status", {"status": {"volumesInUse": names}}, MERGE)


def listed(world: World, node: int) -> list[str]:
    return [entry["name"] for entry in world.send("GET", f"{NODES}/node-{node}")["status"].get("volumesAttached", ())]


def run(world: World, name: str, node: int) -> None:
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    spec = {"nodeName": f"node-{node}", "containers": [{"name": "main", "image": "app"}], "volumes": volumes}
    world.do("POST", f"{DEFAULT}/pods", {"metadata": {"name": name}, "spec": spec})


def remove(world: World, name: str) -> None:
    world.do("DELETE", f"{DEFAULT}/pods/{name}", {"gracePeriodSeconds": 0})


def disks(world: World) -> tuple[Disk, ...]:
    return world.cloud.state.resources.disks


def attached(world: World) -> list[tuple[str, bool]]:
    found = world.send("GET", ATTACHMENTS.everywhere)["items"]
    return [(each["spec"]["nodeName"], each["status"]["attached"]) for each in found]


def test_a_disk_follows_its_pod() -> None:
    world = world_with_disk()
    run(world, "first", node=1)
    assert (disks(world), attached(world)) == ((Disk("disk-1", "node-1"),), [("node-1", True)])
    run(world, "second", node=2)
    world.wait(5)
    assert attached(world) == [("node-1", True)], "two nodes would write to it"
    assert (listed(world, 1), listed(world, 2)) == ([NAME], [])
    remove(world, "first")
    world.wait(2)
    assert (listed(world, 1), listed(world, 2)) == ([], [NAME])
    assert (disks(world), attached(world)) == ((Disk("disk-1", "node-2"),), [("node-2", True)])
    remove(world, "second")
    assert not disks(world)
    assert not attached(world)


@pytest.mark.parametrize(("out_of_service", "wait_s"), [(False, UNMOUNT_MAX_S), (True, 1)])
def test_a_silent_node_keeps_its_disks(out_of_service: bool, wait_s: float) -> None:
    world = world_with_disk()
    run(world, "first", node=1)
    mount(world, NAME)
    world.wait(1)
    world.ready(1, "Unknown")
    if out_of_service:
        taint = {"key": OUT_OF_SERVICE, "effect": "NoExecute"}
        world.do("PATCH", f"{NODES}/node-1", {"spec": {"taints": [taint]}}, MERGE)
    remove(world, "first")
    world.wait(wait_s - 1)
    assert bool(disks(world)) != out_of_service
    world.wait(1)
    assert not disks(world)


def test_a_ready_node_has_unlimited_time_to_unmount() -> None:
    world = world_with_disk()
    run(world, "first", node=1)
    mount(world, NAME)
    remove(world, "first")
    world.wait(2 * UNMOUNT_MAX_S)
    assert (attached(world), listed(world, 1)) == ([("node-1", True)], [NAME])
    mount(world)
    assert attached(world) == listed(world, 1) == []


def test_a_deleted_node_keeps_what_it_had_mounted() -> None:
    world = world_with_disk()
    run(world, "first", node=1)
    mount(world, NAME)
    world.wait(1)
    world.do("DELETE", f"{NODES}/node-1")
    remove(world, "first")
    world.wait(UNMOUNT_MAX_S - 1)
    assert disks(world)
    world.wait(1)
    assert not disks(world)


def test_a_pod_that_precedes_its_node_waits_for_the_third_pass() -> None:
    world = world_with_disk()
    run(world, "first", node=3)
    world.add_node(3)
    world.do("PATCH", f"{NODES}/node-3", {"metadata": {"annotations": {MANAGED: "true"}}}, MERGE)
    assert world.until(lambda: attached(world)) == 180


def test_an_attachment_that_has_timed_out_counts_as_mounted_until_its_node_changes() -> None:
    world = world_with_disk()
    world.cloud.set(world.now, Behaviour(frozenset(["AttachDisk"])))
    run(world, "first", node=1)
    remove(world, "first")
    world.wait(119)
    world.do("PATCH", f"{NODES}/node-1", {"metadata": {"labels": {"change": "early"}}}, MERGE)
    world.wait(2 * UNMOUNT_MAX_S)
    assert attached(world) == [("node-1", False)]
    world.do("PATCH", f"{NODES}/node-1", {"metadata": {"labels": {"change": "late"}}}, MERGE)
    assert not attached(world)


@pytest.mark.parametrize(("is_listed", "nodes"), [(True, ["node-1"]), (False, ["node-1", "node-2"])])
def test_after_a_restart_only_a_listed_attachment_prevents_a_second(is_listed: bool, nodes: list[str]) -> None:
    world = world_with_disk()
    run(world, "first", node=1)
    mount(world, NAME)
    world.wait(1 if is_listed else 0)
    world.manager = None
    remove(world, "first")
    run(world, "second", node=2)
    world.start()
    assert sorted(node for node, _ in attached(world)) == nodes


@pytest.mark.parametrize(
    ("source", "handles"),
    [({"awsElasticBlockStore": {"volumeID": "aws://a/vol-1"}}, ["vol-1"]), ({"hostPath": {"path": "/"}}, [])],
)
def test_an_in_tree_volume_is_attached_if_it_is_a_disk(source: Any, handles: list[str]) -> None:
    world = world_with_disk(source)
    run(world, "first", node=1)
    assert disks(world) == tuple(Disk(handle, "node-1") for handle in handles)


def test_a_cloud_that_refuses() -> None:
    world = world_with_disk()
    world.cloud.set(world.now, Behaviour(frozenset(["AttachDisk"])))
    run(world, "first", node=1)
    assert attached(world) == [("node-1", False)]
    world.cloud.set(world.now, Behaviour())
    world.wait(1)
    assert attached(world) == [("node-1", True)]


def test_a_status_keeps_the_volumes_of_other_plugins_but_none_without_a_name() -> None:
    other = {"name": "kubernetes.io/iscsi/a", "devicePath": ""}
    node = {"metadata": {"name": "a"}, "status": {"volumesAttached": [{"name": "", "devicePath": ""}, other]}}
    assert json.loads(make_status_patch(node, ()).body) == {"status": {"volumesAttached": [other]}}
