"""A kubelet reports the disks of its pods for as long as their containers may write to them."""

import pytest

from kubeproof.impl.cloud.volumes import MANAGED
from tests.impl.node.world import NODES, World

CLAIMS = "/api/v1/namespaces/default/persistentvolumeclaims"
USES = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
IN_USE = ["kubernetes.io/csi/disk.example.com^disk-1"]
DISK = {"csi": {"driver": "disk.example.com", "volumeHandle": "disk-1"}}


def bind(world, source=DISK):
    modes = {"accessModes": ["ReadWriteOnce"]}
    volume = modes | source | {"capacity": {"storage": "1Gi"}}
    world.send("POST", "/api/v1/persistentvolumes", {"metadata": {"name": "volume"}, "spec": volume})
    claim = modes | {"volumeName": "volume", "resources": {"requests": {"storage": "1Gi"}}}
    world.send("POST", CLAIMS, {"metadata": {"name": "data"}, "spec": claim})
    world.send("PATCH", f"{CLAIMS}/data/status", {"status": {"phase": "Bound"}})


def list_in_use(world):
    return world.send("GET", f"{NODES}/node-1")["status"].get("volumesInUse", [])


def test_a_disk_is_in_use_until_its_last_pod_has_exited():
    world = World()
    bind(world)
    for name in ("first", "second"):
        world.run(name, volumes=USES)
    for name in ("first", "second"):
        assert list_in_use(world) == IN_USE
        world.delete(name, gracePeriodSeconds=0)
        world.wait(5)
    assert list_in_use(world) == world.running() == []


def test_a_kubelet_that_is_cut_off_reports_nothing():
    world = World()
    bind(world)
    world.run("first", volumes=USES)
    world.machines[0].is_cut_off = True
    world.delete("first", gracePeriodSeconds=0)
    world.wait(60)
    assert list_in_use(world) == IN_USE
    world.machines[0].is_cut_off = False
    world.wait(15)
    assert list_in_use(world) == []


def test_a_heartbeat_finds_a_late_claim_and_repairs_the_list():
    world = World()
    world.run("first", volumes=USES)
    bind(world)
    for _ in range(2):
        assert list_in_use(world) == []
        world.wait(10)
        assert list_in_use(world) == IN_USE
        world.send("PATCH", f"{NODES}/node-1/status", {"status": {"volumesInUse": None}})


@pytest.mark.parametrize("source", [DISK, {"hostPath": {"path": "/srv"}}])
def test_a_volume_that_is_not_attached_is_not_listed(source):
    world = World()
    driver = {"metadata": {"name": "disk.example.com"}, "spec": {"attachRequired": False}}
    world.send("POST", "/apis/storage.k8s.io/v1/csidrivers", driver)
    bind(world, source)
    world.run("first", volumes=USES)
    assert (world.running(), list_in_use(world)) == (["first"], [])


@pytest.mark.parametrize("annotations", [None, {MANAGED: "false"}])
def test_a_kubelet_that_finds_its_node_asks_for_its_volumes_to_be_attached(annotations):
    world = World()
    world.stop(world.machines[0])
    node = world.send("PATCH", f"{NODES}/node-1", {"metadata": {"annotations": annotations}})
    assert node["metadata"].get("annotations") == annotations
    world.start(world.machines[0])
    world.wait(1)
    assert world.send("GET", f"{NODES}/node-1")["metadata"]["annotations"] == {MANAGED: "true"}
