"""The driver of the cloud's disks behaves like external-provisioner and external-resizer."""

import pytest

from kubeproof.impl.client.view import Key
from kubeproof.impl.cloud.cloud import Cloud
from kubeproof.impl.cloud.provisioner import DRIVER, STANDARD, ZONE, provisioner
from kubeproof.impl.cloud.resources import Instance, Resources
from kubeproof.impl.controllers.volume_plugins import PROVISIONED_BY, PROVISIONERS
from kubeproof.impl.controllers.volumes import SELECTED_NODE
from tests.impl.syncs import (
    DELETED,
    SELECTOR,
    edit,
    list_keys,
    make,
    make_node,
    sync,
)

INSTANCES = (Instance("a", "a", zone="own"), Instance("b", "b"))
INSTALLER, REGISTRAR, PROVISIONER, RESIZER, RECLAIMER = provisioner(Cloud(Resources(INSTANCES)))
NODES = [make_node("zoneless"), *[make_node(name, metadata={"labels": {ZONE: name}}) for name in "ab"]]
CLASS = make("StorageClass", "fast", reclaimPolicy="Delete", volumeBindingMode="Immediate")
WAITING = edit(CLASS, volumeBindingMode="WaitForFirstConsumer")
SPEC = {"accessModes": ["ReadWriteOnce"], "storageClassName": "fast", "resources": {"requests": {"storage": "2Gi"}}}
CLAIM = make("PersistentVolumeClaim", metadata={"annotations": {PROVISIONERS[1]: DRIVER}}, spec=SPEC)
DISK = {"csi": {"driver": DRIVER, "volumeAttributes": {"zone": "a"}}, "capacity": {"storage": "1Gi"}}
VOLUME = make("PersistentVolume", "disk", metadata={"annotations": {PROVISIONED_BY: DRIVER}}, spec=DISK)


def place(node, **spec):
    return edit(CLAIM, metadata={"annotations": {SELECTED_NODE: node}}, spec=spec)


def allow(*terms):
    """Return a class with topologies. Each term has the zones of each of its expressions."""
    return edit(
        CLASS,
        allowedTopologies=[{"matchLabelExpressions": [{"key": ZONE, "values": [*zones]} for zones in term]} for term in terms],
    )


@pytest.mark.parametrize(
    ("other", "created"),
    [
        (CLASS, [STANDARD]),
        (make("StorageClass", "standard"), []),
        (make("StorageClass", metadata=STANDARD["metadata"] | {"name": "own"}), []),
    ],
)
def test_a_cluster_without_a_default_class_gets_one(other, created):
    assert sync(INSTALLER, CLASS, other, key=INSTALLER.starts[0]).bodies == created


@pytest.mark.parametrize(
    ("node", "zones"), [(make_node("a"), ["own"]), (make_node("b"), ["zone-b"]), (make_node("c"), []), (NODES[1], [])]
)
def test_the_node_of_an_instance_gets_a_zone(node, zones):
    done = sync(REGISTRAR, node, key=Key("", node["metadata"]["name"]))
    assert [body["metadata"]["labels"][ZONE] for body in done.bodies] == zones


@pytest.mark.parametrize(
    ("cached", "zone"),
    [
        ([], "a"),
        ([VOLUME], "b"),
        ([allow(["x"], ["ab", "b"])], "b"),
        ([WAITING, place("b")], "b"),
        ([WAITING, place("zoneless")], None),
    ],
)
def test_a_disk_is_created_in_the_emptiest_allowed_zone(cached, zone):
    done = sync(PROVISIONER, CLAIM, CLASS, *NODES, *cached)
    [spec] = [body["spec"] for body in done.bodies]
    assert (spec["claimRef"]["uid"], spec["capacity"]) == ("web", {"storage": "2Gi"})
    assert (spec["csi"].get("volumeAttributes", {}).get("zone"), "nodeAffinity" in spec) == (zone, bool(zone))
    assert done.reasons == ["Provisioning", "ProvisioningSucceeded"]


@pytest.mark.parametrize(
    ("value", "has_failed", "is_rescheduled"),
    [
        (edit(CLAIM, spec={"volumeName": "disk"}), False, False),
        (edit(CLAIM, metadata=DELETED), False, False),
        (edit(CLAIM, metadata={"annotations": None}), False, False),
        (make("PersistentVolume", "pvc-web"), False, False),
        (WAITING, False, False),
        (edit(CLAIM, spec={"storageClassName": "missing"}), True, False),
        (edit(CLAIM, spec={"selector": SELECTOR}), True, False),
        (place("a", accessModes=["ReadWriteMany"]), True, False),
        (allow(["x"]), True, False),
        (place("deleted"), True, True),
    ],
)
def test_no_disk_is_created(value, has_failed, is_rescheduled):
    done = sync(PROVISIONER, CLAIM, CLASS, *NODES, value)
    assert (done.has_failed, done.writes) == (has_failed, ["PATCH persistentvolumeclaims/web"] if is_rescheduled else [])


GROWING = edit(CLAIM, spec={"volumeName": "disk"}, status={"phase": "Bound", "capacity": {"storage": "1Gi"}})


@pytest.mark.parametrize(
    ("value", "sizes"),
    [
        (GROWING, ["2Gi", "2Gi"]),
        (edit(VOLUME, spec={"capacity": {"storage": "3Gi"}}), ["3Gi", "3Gi"]),
        (edit(VOLUME, spec={"csi": None}), []),
        (edit(GROWING, spec={"volumeName": "missing"}), []),
        (edit(GROWING, status={"phase": "Lost"}), []),
        (edit(GROWING, status={"capacity": {"storage": "2Gi"}}), []),
    ],
)
def test_a_volume_grows_before_its_claim_and_never_shrinks(value, sizes):
    bodies = sync(RESIZER, GROWING, VOLUME, value).bodies
    assert [body[part]["capacity"]["storage"] for body, part in zip(bodies, ("spec", "status"), strict=False)] == sizes


RELEASED = edit(VOLUME, spec={"persistentVolumeReclaimPolicy": "Delete"}, status={"phase": "Released"})
ATTACHMENT = make("VolumeAttachment", spec={"nodeName": "a", "source": {"persistentVolumeName": "disk"}})


@pytest.mark.parametrize(
    ("value", "writes"),
    [
        (RELEASED, ["DELETE persistentvolumes/disk"]),
        (ATTACHMENT, []),
        (edit(RELEASED, metadata=DELETED), []),
        (edit(RELEASED, metadata={"annotations": None}), []),
        (edit(RELEASED, status={"phase": "Bound"}), []),
        (edit(RELEASED, spec={"persistentVolumeReclaimPolicy": "Retain"}), []),
    ],
)
def test_a_released_volume_is_deleted_after_its_detachment(value, writes):
    [key] = list_keys(RECLAIMER, ATTACHMENT, None)
    assert sync(RECLAIMER, RELEASED, value, key=key).writes == writes


@pytest.mark.parametrize("controller", [REGISTRAR, PROVISIONER, RESIZER, RECLAIMER])
def test_the_key_of_a_deleted_object_is_dropped(controller):
    assert sync(controller, key=Key("", "a")).requests == []
