"""Claims get the volume that fits best, and keep it."""

from typing import Any

import pytest

from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.volume_binder import volume_binder
from kubeproof.impl.controllers.volume_protection import CLAIM_PROTECTION, VOLUME_PROTECTION
from tests.impl.apiserver.client import in_default
from tests.impl.controllers.world import World

CLAIMS, VOLUMES, PODS = in_default("persistentvolumeclaims"), "/api/v1/persistentvolumes", in_default("pods")
CLASSES = "/apis/storage.k8s.io/v1/storageclasses"


def world(**volumes: dict[str, Any]) -> World:
    """A cluster with volumes of 5Gi, unless they say otherwise."""
    made = World(volume_binder(DEFAULT), CLAIM_PROTECTION, VOLUME_PROTECTION)
    for name, given in volumes.items():
        spec = {"accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/x"}, "storageClassName": "a"} | given
        made.create(name, VOLUMES, spec=spec | {"capacity": {"storage": spec.pop("size", "5Gi")}})
    made.settle()
    return made


def claim(world: World, name: str = "c", size: str = "2Gi", **spec: Any) -> str:
    """The volume that a new claim gets, or ""."""
    given = {"accessModes": ["ReadWriteOnce"], "storageClassName": "a", "resources": {"requests": {"storage": size}}} | spec
    world.create(name, CLAIMS, spec=given)
    world.settle()
    found = world.get(f"{CLAIMS}/{name}")
    assert found["status"]["phase"] in ("Bound", "Pending")
    return str(found["spec"].get("volumeName", "")) if found["status"]["phase"] == "Bound" else ""


BOTH = ["ReadWriteOnce", "ReadWriteMany"]


@pytest.mark.parametrize(
    ("volumes", "spec", "chosen"),
    [
        ({"large": {"size": "9Gi"}, "fits": {"size": "3Gi"}, "small": {"size": "1Gi"}}, {}, "fits"),
        ({"modes": {"size": "2Gi", "accessModes": BOTH}, "one": {}}, {}, "one"),
        ({"one": {}}, {"accessModes": ["ReadWriteMany"]}, ""),
        ({"block": {"volumeMode": "Block"}}, {}, ""),
        ({"other": {"storageClassName": "b"}}, {}, ""),
        ({"reserved": {"claimRef": {"namespace": "default", "name": "c"}}, "fits": {"size": "2Gi"}}, {}, "reserved"),
        ({"reserved": {"claimRef": {"namespace": "default", "name": "other"}}}, {}, ""),
        ({"named": {}, "fits": {"size": "2Gi"}}, {"volumeName": "named"}, "named"),
        ({"named": {"size": "1Gi"}}, {"volumeName": "named"}, ""),
    ],
)
def test_choice(volumes: dict[str, Any], spec: dict[str, Any], chosen: str) -> None:
    assert claim(world(**volumes), **spec) == chosen


def test_released_volumes_are_not_used_again() -> None:
    cluster = world(v={})
    assert claim(cluster) == "v"
    cluster.do("DELETE", f"{CLAIMS}/c")
    assert cluster.get(f"{VOLUMES}/v")["status"]["phase"] == "Released"
    assert not claim(cluster)
    cluster.patch(f"{VOLUMES}/v", {"spec": {"claimRef": None}})
    cluster.pass_time(20)
    assert cluster.get(f"{CLAIMS}/c")["status"]["phase"] == "Bound"


@pytest.mark.parametrize(("path", "phase"), [("/tmp/a", None), ("/a", "Failed")])
def test_deletion(path: str, phase: str | None) -> None:
    cluster = world(v={"persistentVolumeReclaimPolicy": "Delete", "hostPath": {"path": path}})
    claim(cluster)
    cluster.do("DELETE", f"{CLAIMS}/c")
    left = cluster.find(f"{VOLUMES}/v")
    assert (left and left["status"]["phase"]) == phase


def test_volumes_in_use_stay() -> None:
    cluster = world(v={})
    claim(cluster)
    volumes = [{"name": "v", "persistentVolumeClaim": {"claimName": "c"}}]
    cluster.create("p", PODS, spec={"nodeName": "n", "containers": [{"name": "c", "image": "i"}], "volumes": volumes})
    for path in (f"{CLAIMS}/c", f"{VOLUMES}/v"):
        cluster.do("DELETE", path)
        assert "deletionTimestamp" in cluster.get(path)["metadata"]
    cluster.do("DELETE", f"{PODS}/p", {"gracePeriodSeconds": 0})
    assert not cluster.find(f"{CLAIMS}/c")
    assert not cluster.find(f"{VOLUMES}/v")


def test_classes() -> None:
    cluster = world()
    cluster.create("a", CLASSES, provisioner="example.com/disk")
    cluster.create("later", CLASSES, provisioner="example.com/disk", volumeBindingMode="WaitForFirstConsumer")
    provisioners = []
    for name, noted in (("a", {}), ("later", {}), ("later", {"volume.kubernetes.io/selected-node": "n"})):
        claim(cluster, storageClassName=name)
        cluster.patch(f"{CLAIMS}/c", {"metadata": {"annotations": noted}})
        cluster.settle()
        metadata = cluster.get(f"{CLAIMS}/c")["metadata"]
        provisioners.append(metadata.get("annotations", {}).get("volume.kubernetes.io/storage-provisioner"))
        cluster.do("DELETE", f"{CLAIMS}/c")
    assert provisioners == ["example.com/disk", None, "example.com/disk"]


@pytest.mark.parametrize(("plugin", "driver"), [("aws-ebs", "ebs.csi.aws.com"), ("no-provisioner", None)])
def test_a_claim_of_a_migrated_plugin_is_left_to_its_driver(plugin: str, driver: str | None) -> None:
    cluster = world()
    cluster.create("a", CLASSES, provisioner=f"kubernetes.io/{plugin}")
    claim(cluster)
    annotations = cluster.get(f"{CLAIMS}/c")["metadata"].get("annotations", {})
    assert annotations.get("volume.kubernetes.io/storage-provisioner") == driver


@pytest.mark.parametrize(("ending", "phase"), [("Succeeded", "Available"), ("Failed", "Failed")])
def test_a_recycled_volume_is_offered_again_only_after_its_pod_has_emptied_it(ending: str, phase: str) -> None:
    cluster = world(disk={"persistentVolumeReclaimPolicy": "Recycle"})
    assert claim(cluster) == "disk"
    cluster.do("DELETE", f"{CLAIMS}/c")
    cluster.pass_time(30)
    assert cluster.get(f"{VOLUMES}/disk")["status"]["phase"] == "Released"
    change = {"status": {"phase": ending}}
    cluster.do("PATCH", f"{PODS}/recycler-for-disk/status", change, **{"Content-Type": "application/merge-patch+json"})
    cluster.pass_time(1)
    assert cluster.get(f"{VOLUMES}/disk")["status"]["phase"] == phase
    assert ("persistent-volume-binder", "DELETE", f"{PODS}/recycler-for-disk") in cluster.writes


@pytest.mark.parametrize("ending", ["Succeeded", "Failed"])
def test_a_volume_that_is_bound_anew_during_its_recycling_stays_bound(ending: str) -> None:
    merging = {"Content-Type": "application/merge-patch+json"}
    cluster = world(disk={"persistentVolumeReclaimPolicy": "Recycle"})
    assert claim(cluster) == "disk"
    cluster.do("DELETE", f"{CLAIMS}/c")
    cluster.pass_time(30)
    cluster.do("PATCH", f"{VOLUMES}/disk", {"spec": {"claimRef": None}}, **merging)
    cluster.pass_time(1)
    assert claim(cluster, "next") == "disk"
    before = len(cluster.writes)
    cluster.do("PATCH", f"{PODS}/recycler-for-disk/status", {"status": {"phase": ending}}, **merging)
    cluster.pass_time(1)
    assert cluster.writes[before:] == [("persistent-volume-binder", "DELETE", f"{PODS}/recycler-for-disk")]
