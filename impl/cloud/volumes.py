"""Volumes that are attached to nodes, as the attach-detach controller, a storage driver and the kubelet name and find them."""

from collections.abc import Hashable, Iterable, Mapping
from hashlib import sha256
from typing import Any, NamedTuple

from kubeproof.impl.client.requests import Object, Resource
from kubeproof.impl.client.view import Key
from kubeproof.impl.scheduler.plugins.csi_migration import find_migration

ATTACHMENTS = Resource("/apis/storage.k8s.io/v1", "volumeattachments")
CSI_DRIVERS = Resource("/apis/storage.k8s.io/v1", "csidrivers")
MANAGED = "volumes.kubernetes.io/controller-managed-attach-detach"
"""With this annotation, a kubelet leaves the attaching of its volumes to the controller."""
CSI_PREFIX = "kubernetes.io/csi/"
SAME_IDS = ("awsElasticBlockStore", "azureDisk", "cinder", "portworxVolume")


class Volume(NamedTuple):
    """What is kept of a PersistentVolume (volume.Spec). Two of them may stand for the same disk."""

    name: str
    driver: str
    handle: str
    is_shared: bool
    """Whether it may be attached to several nodes. The modes of its claim do not count (IsMultiAttachAllowed)."""

    @property
    def unique_name(self) -> str:
        """The name of its disk in the status of nodes (GetUniqueVolumeName)."""
        return f"{CSI_PREFIX}{self.driver}^{self.handle}"


class Placement(NamedTuple):
    """A disk, by its unique name, at a node."""

    disk: str
    node: str

    @property
    def attachment_name(self) -> str:
        """The name of its VolumeAttachment (getAttachmentName)."""
        driver, _, handle = self.disk.removeprefix(CSI_PREFIX).partition("^")
        return f"csi-{sha256(f'{handle}{driver}{self.node}'.encode()).hexdigest()}"


def by_place(attachment: Object) -> Iterable[Hashable]:
    """Attachments by the name of their node, and by that of their volume."""
    return attachment["spec"]["nodeName"], ("volume", attachment["spec"]["source"].get("persistentVolumeName"))


def list_claims(pod: Mapping[str, Any]) -> dict[Key, bool]:
    """Return the claims of a pod, each with whether it is that of an ephemeral volume."""
    claims = {}
    for volume in pod["spec"].get("volumes") or ():
        if source := volume.get("persistentVolumeClaim"):
            claims[Key(pod["metadata"]["namespace"], source["claimName"])] = False
        elif "ephemeral" in volume:
            claims[Key(pod["metadata"]["namespace"], f"{pod['metadata']['name']}-{volume['name']}")] = True
    return claims


def get_bound_name(claim: Object | None) -> str:
    """Return the name of the volume of a claim whose phase is Bound, or ""."""
    return str(claim["spec"].get("volumeName", "")) if claim and claim["status"].get("phase") == "Bound" else ""


def get_volume_name(attachment: Object) -> str:
    """Return "" for an in-tree volume that a pod has inline. The reference leaves those alone."""
    return str(attachment["spec"]["source"].get("persistentVolumeName", ""))


def find_disk(volume: Object) -> Object | None:
    """Return the CSI source of a volume, or what an in-tree source amounts to if its driver takes the same ID."""
    spec = volume["spec"]
    migration = find_migration(spec)
    if migration and migration.source in SAME_IDS:
        return {"driver": migration.driver, "volumeHandle": migration.read_handle(spec)}
    return spec.get("csi") or None


def read_volume(volume: Object | None) -> Volume | None:
    """Return what is kept of a PersistentVolume, or None if it is missing or is no disk."""
    if volume is None or (disk := find_disk(volume)) is None:
        return None
    is_shared = not {"ReadWriteMany", "ReadOnlyMany"}.isdisjoint(volume["spec"]["accessModes"])
    return Volume(volume["metadata"]["name"], disk["driver"], disk["volumeHandle"], is_shared)


def requires_attachment(driver: Object | None) -> bool:
    """Whether the volumes of a CSIDriver are attached. They are if that object is missing (skipAttach)."""
    return driver is None or bool(driver["spec"].get("attachRequired", True))
