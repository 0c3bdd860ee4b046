"""The part of a storage driver that asks the cloud to attach and detach disks (kubernetes-csi/external-attacher).

The attach-detach controller says by a VolumeAttachment where a disk must be, and this one reports in its status that it is there.
"""

from kubeproof.impl.client.controller import Controller, Failed, Watched, no_keys, sent, sent_unless_gone
from kubeproof.impl.client.requests import PERSISTENT_VOLUMES, patch
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.cloud.calls import AttachDisk, DetachDisk
from kubeproof.impl.cloud.cloud import Cloud
from kubeproof.impl.cloud.resources import Resources, find
from kubeproof.impl.cloud.steps import CloudWork, called, in_cloud
from kubeproof.impl.cloud.volumes import ATTACHMENTS, find_disk, get_volume_name


def attach(view: View, _memory: None, key: Key, _now: float) -> CloudWork:
    """Ask the cloud for what an attachment says. While the disk may be attached, a finalizer keeps it."""
    attachment = view.get(ATTACHMENTS, key)
    if attachment is None:
        return
    spec, path, uid = attachment["spec"], ATTACHMENTS.path(*key), attachment["metadata"]["uid"]
    volume = view.get(PERSISTENT_VOLUMES, Key("", get_volume_name(attachment)))
    disk = find_disk(volume) if volume else None
    finalizer = f"external-attacher/{spec['attacher'].replace('.', '-')}"
    finalizers = attachment["metadata"].get("finalizers") or ()
    if "deletionTimestamp" in attachment["metadata"]:
        if finalizer in finalizers:
            if disk:
                yield from called(DetachDisk(spec["nodeName"], disk["volumeHandle"]))
            change = {"metadata": {"uid": uid, "$deleteFromPrimitiveList/finalizers": [finalizer]}}
            yield from sent_unless_gone(patch(path, uid, change))
    elif disk and not attachment["status"]["attached"]:
        if finalizer not in finalizers:
            yield from sent(patch(path, uid, {"metadata": {"uid": uid, "finalizers": [finalizer]}}))
        handle = disk["volumeHandle"]
        resources: Resources = yield from called(AttachDisk(spec["nodeName"], handle))
        found = find(resources.disks, handle)
        if found is None or found.node != spec["nodeName"]:
            raise Failed(f"the disk {handle} is attached to another node")
        yield from sent(patch(f"{path}/status", uid, {"status": {"attached": True}}))


def controller(cloud: Cloud) -> Controller:
    """Return the attacher, which serves the attachments of every driver."""
    return Controller("external-attacher", (Watched(ATTACHMENTS), Watched(PERSISTENT_VOLUMES, no_keys)), in_cloud(cloud, attach))
