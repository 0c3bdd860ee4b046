"""The disk of a volume follows the pods that need it, and is at one node at a time."""

from __future__ import annotations

from typing import Any

import pytest

from kubeproof.impl.cloud.cloud import Behaviour
from kubeproof.impl.cloud.resources import Disk
from kubeproof.impl.cloud.volumes import ATTACHMENTS, OUT_OF_SERVICE, UNMOUNT_MAX_S
from tests.impl.cloud.world import MERGE, NODES, World

DEFAULT = "/api/v1/namespaces/default"


def world_with_disk() -> World:
    """Two nodes, and a claim that is bound to a disk."""
    world = World(nodes=2)
    disk = {"driver": "disk.example.com", "volumeHandle": "disk-1"}
    limits: Any = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"]}
    world.send("POST", "/api/v1/persistentvolumes", {"metadata": {"name": "volume"}, "spec": limits | {"csi": disk}})
    spec = {"volumeName": "volume", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    world.send("POST", f"{DEFAULT}/persistentvolumeclaims", {"metadata": {"name": "data"}, "spec": spec})
    world.send("POST", f"{DEFAULT}/serviceaccounts", {"metadata": {"name": "default"}})
    return world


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
    remove(world, "first")
    world.wait(2)
    assert (disks(world), attached(world)) == ((Disk("disk-1", "node-2"),), [("node-2", True)])
    remove(world, "second")
    assert not disks(world)
    assert not attached(world)


@pytest.mark.parametrize(("out_of_service", "wait_s"), [(False, UNMOUNT_MAX_S), (True, 1)])
def test_a_silent_node_keeps_its_disks(out_of_service: bool, wait_s: float) -> None:
    world = world_with_disk()
    run(world, "first", node=1)
    world.ready(1, "Unknown")
    if out_of_service:
        taint = {"key": OUT_OF_SERVICE, "effect": "NoExecute"}
        world.do("PATCH", f"{NODES}/node-1", {"spec": {"taints": [taint]}}, MERGE)
    remove(world, "first")
    world.wait(wait_s - 1)
    assert bool(disks(world)) != out_of_service
    world.wait(1)
    assert not disks(world)


def test_a_cloud_that_refuses() -> None:
    world = world_with_disk()
    world.cloud.set(world.now, Behaviour(frozenset(["AttachDisk"])))
    run(world, "first", node=1)
    assert attached(world) == [("node-1", False)]
    world.cloud.set(world.now, Behaviour())
    world.wait(1)
    assert attached(world) == [("node-1", True)]
