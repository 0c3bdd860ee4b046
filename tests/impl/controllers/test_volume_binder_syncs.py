"""Single syncs of claims and volumes (pkg/controller/volume/persistentvolume)."""

import pytest

from kubeproof.impl.apiserver.registry.persistent_volume_claim import OLD_CLASS
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES
from kubeproof.impl.client.view import Key
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.events import with_events
from kubeproof.impl.controllers.volume_binder import ATTRIBUTES_CLASS, COMPLETED, PRE_RESIZE_CAPACITY, Item, volume_binder
from kubeproof.impl.controllers.volume_plugins import (
    EXTERNAL_FINALIZER,
    HOST_PATH,
    IN_TREE_FINALIZER,
    MIGRATED_TO,
    PROVISIONED_BY,
    PROVISIONERS,
)
from kubeproof.impl.controllers.volumes import BY_CONTROLLER, SELECTED_NODE, refer_to_claim
from tests.impl.syncs import (
    DELETED,
    KEY,
    SELECTOR,
    edit,
    list_keys,
    make,
    make_node,
    make_pod,
    sync,
)

CONTROLLER = with_events(volume_binder(DEFAULT, name_folder=lambda: "/tmp/new"))
SIZE = {"storage": "3Gi"}
COMMON = {"accessModes": ["ReadWriteOnce"], "storageClassName": "fast"}
CLAIM = make("PersistentVolumeClaim", spec=COMMON | {"resources": {"requests": SIZE}}, status={"phase": "Pending"})
FREE = make(
    "PersistentVolume", "disk", spec=COMMON | {"capacity": SIZE, "hostPath": {"path": "/tmp/a"}}, status={"phase": "Available"}
)
BOUND = edit(FREE, spec={"claimRef": refer_to_claim(CLAIM)}, status={"phase": "Bound"})
DELETING, RECYCLED = (edit(BOUND, spec={"persistentVolumeReclaimPolicy": policy}) for policy in ("Delete", "Recycle"))
ELSEWHERE = edit(CLAIM, spec={"volumeName": "other"})
CLASS = make("StorageClass", "fast", provisioner=HOST_PATH, reclaimPolicy="Delete", volumeBindingMode="Immediate")
MIGRATED = {PROVISIONED_BY: "kubernetes.io/aws-ebs", MIGRATED_TO: "ebs.csi.aws.com"}


def annotate(value, annotations, **metadata):
    return edit(value, metadata={"annotations": annotations} | metadata)


def sync_claim(*cached, **options):
    return sync(CONTROLLER, *cached, key=Item(PERSISTENT_VOLUME_CLAIMS, KEY), **options)


def sync_volume(*cached, **options):
    return sync(CONTROLLER, *cached, key=Item(PERSISTENT_VOLUMES, Key("", "disk")), **options)


def describe(done):
    """Return the phase of each written status, and the method of each other write."""
    writes = [(text, body) for text, body in zip(done.requests, done.bodies, strict=True) if text in done.writes]
    return " ".join(body["status"]["phase"] if text.endswith("/status") else text.split()[0] for text, body in writes)


USER = make_pod(spec={"volumes": [{"persistentVolumeClaim": {"claimName": "web"}}]})
FOLDER = annotate(DELETING, {PROVISIONED_BY: HOST_PATH}, finalizers=[IN_TREE_FINALIZER])


@pytest.mark.parametrize(
    ("cached", "options", "writes"),
    [
        ([BOUND, CLAIM], {}, ""),
        ([edit(BOUND, status={"phase": "Pending"}), edit(CLAIM, spec={"volumeName": "disk"})], {}, "Bound"),
        ([BOUND], {}, "Released"),
        ([edit(BOUND, status={"phase": "Failed"})], {}, ""),
        ([DELETING, ELSEWHERE], {}, "PUT Available"),
        ([annotate(BOUND, MIGRATED), ELSEWHERE], {}, "PUT Available"),
        ([annotate(DELETING, MIGRATED), ELSEWHERE], {}, "Released"),
        ([DELETING], {}, "Released DELETE"),
        ([DELETING], {"stored": [FREE]}, "Released"),
        ([annotate(DELETING, {PROVISIONED_BY: "example.com/disks"})], {}, "Released"),
        ([edit(DELETING, spec={"hostPath": None, "csi": {}})], {}, "Released"),
        ([FOLDER], {}, "Released PUT DELETE"),
        ([edit(FOLDER, status={"phase": "Released"})], {"fails": {"PUT": [500]}}, "PUT Failed"),
        ([RECYCLED, edit(USER, status={"phase": "Failed"})], {}, "Released POST"),
        ([RECYCLED, USER], {}, "Released"),
        ([RECYCLED, USER, edit(CLAIM, metadata={"uid": "successor"})], {}, "Released POST"),
        ([RECYCLED], {"stored": [FREE]}, "Released"),
        ([RECYCLED], {"fails": {"POST": 409}}, "Released POST DELETE Failed"),
        ([edit(RECYCLED, spec={"hostPath": None})], {}, "Released Failed"),
        ([annotate(RECYCLED, MIGRATED)], {}, "Released"),
        ([annotate(RECYCLED, {MIGRATED_TO: ""})], {}, "Released POST"),
        ([annotate(FOLDER, {MIGRATED_TO: ""})], {}, "Released PUT DELETE"),
        ([edit(BOUND, spec={"claimRef": {"name": None}})], {}, ""),
        ([edit(BOUND, spec={"claimRef": {"name": "a/b"}})], {}, ""),
    ],
)
def test_the_writes_for_a_volume(cached, options, writes):
    assert describe(sync_volume(*cached, **options)) == writes


def test_a_recycler_gets_the_folder_and_30_seconds_for_each_gibibyte():
    [pod] = sync_volume(RECYCLED).select("POST")
    assert (pod["spec"]["activeDeadlineSeconds"], pod["spec"]["volumes"][0]["hostPath"]) == (90, {"path": "/tmp/a"})


@pytest.mark.parametrize(
    ("annotations", "reference"), [({}, edit(refer_to_claim(CLAIM), uid=None)), ({BY_CONTROLLER: "yes"}, None)]
)
def test_only_the_reservation_of_a_user_outlasts_a_binding(annotations, reference):
    written = sync_volume(annotate(BOUND, annotations), ELSEWHERE).bodies[0]
    assert (written["spec"].get("claimRef"), written["metadata"]["annotations"]) == (reference, {})


@pytest.mark.parametrize(
    ("volume", "provisioner", "before", "driver", "after"),
    [
        (DELETING, MIGRATED[PROVISIONED_BY], IN_TREE_FINALIZER, MIGRATED[MIGRATED_TO], []),
        (DELETING, "example.com/disks", EXTERNAL_FINALIZER, None, [EXTERNAL_FINALIZER]),
        (DELETING, HOST_PATH, EXTERNAL_FINALIZER, None, [IN_TREE_FINALIZER]),
        (BOUND, HOST_PATH, IN_TREE_FINALIZER, None, []),
    ],
)
def test_a_volume_names_the_driver_that_deletes_it(volume, provisioner, before, driver, after):
    [written] = sync_volume(annotate(volume, {PROVISIONED_BY: provisioner, MIGRATED_TO: "x"}, finalizers=[before]), CLAIM).bodies
    assert (written["metadata"]["annotations"].get(MIGRATED_TO), written["metadata"]["finalizers"]) == (driver, after)


NAMING = edit(CLAIM, spec={"volumeName": "disk"})
COMPLETE = annotate(NAMING, {COMPLETED: "yes"})
TAKEN = edit(BOUND, spec={"claimRef": {"uid": "former"}})
DEFAULT_CLASS = annotate(CLASS, {"storageclass.kubernetes.io/is-default-class": "true"})
PLACED = annotate(CLAIM, {SELECTED_NODE: "node"})


@pytest.mark.parametrize(
    ("cached", "fails", "writes"),
    [
        ([CLAIM, FREE], {}, "PUT Bound PUT Bound"),
        ([CLAIM, edit(FREE, metadata=DELETED)], {}, ""),
        ([CLAIM, edit(FREE, status={"phase": "Pending"})], {}, ""),
        ([CLAIM, edit(FREE, spec={"volumeAttributesClassName": "gold"})], {}, ""),
        ([edit(CLAIM, spec={"selector": SELECTOR, "storageClassName": ""}, status={"phase": None}), FREE], {}, "Pending"),
        ([edit(CLAIM, spec={"selector": SELECTOR}, status={"phase": "Lost"}), FREE], {}, ""),
        ([CLAIM, edit(FREE, spec={"claimRef": {}})], {}, ""),
        ([NAMING, edit(FREE, spec={"claimRef": {}})], {}, ""),
        ([COMPLETE, edit(FREE, spec={"claimRef": {}})], {}, "Lost"),
        ([edit(COMPLETE, status={"phase": "Bound", "accessModes": ["ReadWriteOnce"]}), BOUND], {}, ""),
        ([annotate(edit(CLAIM, spec={"storageClassName": None}), {OLD_CLASS: ""}), DEFAULT_CLASS], {}, ""),
        ([edit(CLAIM, spec={"storageClassName": None}), DEFAULT_CLASS], {}, "PUT"),
        ([NAMING, BOUND], {}, "PUT Bound"),
        ([edit(NAMING, status={"phase": None}), TAKEN], {}, "Pending"),
        ([NAMING, edit(FREE, spec={"storageClassName": "slow"})], {}, ""),
        ([COMPLETE, FREE], {}, "PUT Bound Bound"),
        ([COMPLETE, TAKEN], {}, "Lost"),
        ([CLAIM, CLASS], {}, "PUT POST"),
        ([CLAIM, CLASS], {"POST": [400, 409]}, "PUT POST POST"),
        ([CLAIM, CLASS], {"GET": 200}, "PUT"),
        ([CLAIM, edit(CLASS, mountOptions=["ro"])], {}, "PUT"),
        ([edit(CLAIM, spec={"dataSource": {"name": "a"}}), CLASS], {}, ""),
        ([PLACED, CLASS], {}, "PUT"),
        ([PLACED, CLASS, make_node()], {}, "PUT POST"),
        ([edit(PLACED, spec={"volumeMode": "Block"}), CLASS, make_node()], {}, "PUT PUT"),
    ],
)
def test_the_writes_for_a_claim(cached, fails, writes):
    assert describe(sync_claim(*cached, fails=fails)) == writes


def test_a_reference_with_the_right_uid_and_a_wrong_name_is_restored():
    written = sync_claim(COMPLETE, edit(BOUND, spec={"claimRef": {"name": "other"}})).bodies[0]
    assert (written["spec"]["claimRef"]["name"], written["metadata"]["annotations"]) == ("web", {BY_CONTROLLER: "yes"})


def test_a_volume_wakes_the_bound_claim_that_it_does_not_name():
    assert Item(PERSISTENT_VOLUME_CLAIMS, KEY) in list_keys(CONTROLLER, None, FREE, COMPLETE)


def test_the_claim_of_a_released_volume_is_not_looked_up_again():
    assert sync_volume(edit(BOUND, status={"phase": "Released"})).requests == []


def test_a_new_phase_clears_the_message_of_a_volume():
    assert sync_volume(edit(FREE, status={"phase": "Failed", "message": "broken"})).status == {"phase": "Available"}


def test_a_repeated_access_mode_counts_once():
    repeated = edit(FREE, spec={"accessModes": ["ReadWriteOnce"] * 3})
    wider = edit(FREE, metadata={"name": "wider"}, spec={"accessModes": ["ReadWriteOnce", "ReadOnlyMany"]})
    assert sync_claim(CLAIM, repeated, wider).writes[0] == "PUT persistentvolumes/disk"


def test_a_claim_that_reports_the_right_size_keeps_its_capacity():
    capacity = SIZE | {"cpu": "1"}
    assert sync_claim(edit(COMPLETE, status={"capacity": capacity}), BOUND).status["capacity"] == capacity


def test_a_claim_shows_the_attributes_of_its_volume_and_the_size_before_an_unfinished_expansion():
    volume = annotate(edit(BOUND, spec={"volumeAttributesClassName": "gold"}), {PRE_RESIZE_CAPACITY: "1Gi"})
    status = sync_claim(COMPLETE, volume).status
    assert (status["capacity"], status[ATTRIBUTES_CLASS]) == ({"storage": "1Gi"}, "gold")
    assert sync_claim(edit(COMPLETE, status=status), BOUND).writes == []
    assert sync_claim(edit(COMPLETE, status=status)).status == {"phase": "Lost"}


@pytest.mark.parametrize(
    ("claim", "class_", "reason"),
    [
        (annotate(CLAIM, {PROVISIONERS[1]: "example.com/disks"}), {"provisioner": "example.com/disks"}, "ExternalProvisioning"),
        (CLAIM, {"volumeBindingMode": "WaitForFirstConsumer"}, "WaitForFirstConsumer"),
        (CLAIM, {"provisioner": "kubernetes.io/no-provisioner"}, "ProvisioningFailed"),
    ],
)
def test_an_event_says_why_a_claim_is_pending(claim, class_, reason):
    assert sync_claim(claim, edit(CLASS, **class_)).reasons == [reason]
