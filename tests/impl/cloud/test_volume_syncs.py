"""Single syncs of attachments, and of the list of them in the status of a node."""

import pytest

from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.view import Key
from kubeproof.impl.cloud.attached_volumes import report_volumes
from kubeproof.impl.cloud.cloud import Cloud
from kubeproof.impl.cloud.resources import Disk, Resources
from kubeproof.impl.cloud.volumes import OUT_OF_SERVICE, controllers
from tests.impl.syncs import (
    DELETED,
    edit,
    holds,
    list_keys,
    make,
    make_node,
    make_pod,
    sync,
)

PLACER, _ = controllers(Cloud())
VOLUME = make("PersistentVolume", "disk", spec={"accessModes": ["ReadWriteOnce"], "csi": {"driver": "csi", "volumeHandle": "id"}})
CLAIM = make("PersistentVolumeClaim", "web-data", spec={"volumeName": "disk"})
POD = make_pod(spec={"volumes": [{"name": "data", "ephemeral": {}}]})
SPEC = {"attacher": "csi", "nodeName": "node", "source": {"persistentVolumeName": "disk"}}
ATTACHMENT = make("VolumeAttachment", spec=SPEC, status={"attached": True})
ELSEWHERE = edit(ATTACHMENT, spec={"nodeName": "other"})
INLINE = edit(ATTACHMENT, spec={"source": {"persistentVolumeName": None, "inlineVolumeSpec": VOLUME["spec"]}})
NAME = "kubernetes.io/csi/csi^id"


@pytest.mark.parametrize(
    ("cached", "methods", "after_s"),
    [
        ([POD], ["POST"], None),
        ([POD, ATTACHMENT, make_node(ready="Unknown")], [], None),
        ([POD, ELSEWHERE], [], 1),
        ([POD, ELSEWHERE, edit(VOLUME, spec={"accessModes": ["ReadWriteMany"]})], ["POST"], None),
        ([POD, edit(VOLUME, spec={"csi": None, "awsElasticBlockStore": {"volumeID": "vol-1"}})], ["POST"], None),
        ([POD, edit(VOLUME, spec={"csi": None, "hostPath": {}})], [], None),
        ([POD, edit(CLAIM, spec={"volumeName": None})], [], None),
        ([edit(POD, status={"phase": "Failed"}), ATTACHMENT], ["DELETE"], None),
        ([edit(ATTACHMENT, metadata=DELETED)], [], None),
        ([INLINE], [], None),
    ],
)
def test_a_node_has_the_attachments_that_its_pods_need(cached, methods, after_s):
    done = sync(PLACER, VOLUME, CLAIM, *cached, key="node")
    assert ([text.split()[0] for text in done.writes], done.after_s) == (methods, after_s)


@pytest.mark.parametrize(
    ("new", "keys"), [(POD, ["node"]), (CLAIM, ["node"]), (make_pod(), []), (edit(POD, spec={"nodeName": None}), [])]
)
def test_the_node_of_a_pod_with_a_claim_is_queued(new, keys):
    assert list_keys(PLACER, None, new, POD) == keys


@pytest.mark.parametrize(
    ("holder", "is_attached", "writes", "has_failed"),
    [("node", False, 2, False), ("other", False, 1, True), ("node", True, 0, False)],
)
def test_an_attachment_is_confirmed_only_if_its_node_has_the_disk(holder, is_attached, writes, has_failed):
    _, attacher = controllers(Cloud(Resources(disks=(Disk("id", holder),))))
    done = sync(attacher, VOLUME, edit(ATTACHMENT, status={"attached": is_attached}), key=Key("", "web"))
    assert (len(done.writes), done.has_failed) == (writes, has_failed)


ENTRIES = [{"name": NAME, "devicePath": ""}]
LISTING = make_node(status={"volumesAttached": ENTRIES})
USING = edit(LISTING, status={"volumesInUse": [NAME]})
ADDED, DROPPED = ([{"status": {"volumesAttached": entries}}] for entries in (ENTRIES, None))
UNCHANGED = [{}]


@pytest.mark.parametrize(
    ("cached", "is_due", "patches"),
    [
        ([], True, []),
        ([make_node()], True, ADDED),
        ([make_node(), INLINE], True, ADDED),
        ([make_node()], False, UNCHANGED),
        ([make_node(), edit(ATTACHMENT, status={"attached": False})], True, UNCHANGED),
        ([LISTING], True, DROPPED),
        ([LISTING], False, UNCHANGED),
        ([LISTING, POD], True, UNCHANGED),
        ([USING], True, UNCHANGED),
        ([edit(USING, status=holds("Ready", "Unknown"))], True, DROPPED),
        ([edit(USING, spec={"taints": [{"key": OUT_OF_SERVICE}]})], True, DROPPED),
    ],
)
def test_a_node_lists_a_volume_from_its_attachment_until_it_may_be_detached(cached, is_due, patches):
    reporter = Controller("reporter", (), lambda view, *_: report_volumes(view, "node", lambda _: is_due))
    assert sync(reporter, VOLUME, CLAIM, ATTACHMENT, *cached).bodies == patches
