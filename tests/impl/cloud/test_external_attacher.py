"""Single syncs of the storage driver's attacher."""

import pytest

from kubeproof.impl.client.view import Key
from kubeproof.impl.cloud.cloud import Cloud
from kubeproof.impl.cloud.external_attacher import controller
from kubeproof.impl.cloud.resources import Disk, Resources
from tests.impl.syncs import make, sync

VOLUME = make("PersistentVolume", "disk", spec={"accessModes": ["ReadWriteOnce"], "csi": {"driver": "csi", "volumeHandle": "id"}})
SPEC = {"attacher": "csi", "nodeName": "node", "source": {"persistentVolumeName": "disk"}}


@pytest.mark.parametrize(
    ("holder", "is_attached", "writes", "has_failed"),
    [("node", False, 2, False), ("other", False, 1, True), ("node", True, 0, False)],
)
def test_an_attachment_is_confirmed_only_if_its_node_has_the_disk(holder, is_attached, writes, has_failed):
    attacher = controller(Cloud(Resources(disks=(Disk("id", holder),))))
    done = sync(attacher, VOLUME, make("VolumeAttachment", spec=SPEC, status={"attached": is_attached}), key=Key("", "web"))
    assert (len(done.writes), done.has_failed) == (writes, has_failed)
