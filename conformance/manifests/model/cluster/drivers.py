"""Heuristics about storage drivers: from which nodes a volume can be used (its *reach*), and whether it must be attached.

Both decide whether a pod with a volume can move after a drain or a failure, but manifests do not state them. So they are
inferred from the provisioner's name and the parameters of the StorageClass. A "local" volume stays on its node, an "nfs" volume
works anywhere, and an unknown one is taken for a zonal cloud disk. `storage` applies this to each claim.
"""

from collections.abc import Mapping
from typing import Literal

from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.scheduler.plugins.volume_matching import NO_PROVISIONER

Reach = Literal["node", "zone", "two zones", "anywhere"]
LOCAL = ("local", "hostpath", "lvm", "zfs")
"""Substrings of the names of provisioners whose volumes stay on one node."""
NETWORKED = ("ceph", "rbd", "longhorn", "portworx", "iscsi", "synology", "truenas", "qnap")
"""The same for volumes that can be attached to any node."""
SHARED = ("nfs", "efs", "file", "smb")
"""The same for volumes that any node can use without attaching them."""
UNATTACHED = ("nfs", "hostPath", "local", "cephfs", "azureFile", "glusterfs")
GOOGLE = ("pd.csi.storage.gke.io", "kubernetes.io/gce-pd")
AZURE = ("disk.csi.azure.com", "kubernetes.io/azure-disk")
ALIBABA = ("diskplugin.csi.alibabacloud.com",)
REPLICATED: tuple[tuple[tuple[str, ...], str, tuple[str, ...], Reach], ...] = (
    (GOOGLE, "replication-type", ("regional-pd",), "two zones"),
    (GOOGLE, "type", ("hyperdisk-balanced-high-availability",), "two zones"),
    (AZURE, "skuname", ("premium_zrs", "standardssd_zrs"), "anywhere"),
    (AZURE, "storageaccounttype", ("premium_zrs", "standardssd_zrs"), "anywhere"),
    (ALIBABA, "type", ("cloud_regional_disk_auto",), "anywhere"),
)
"""Provisioners, a parameter of their classes, its values for a disk that is replicated across zones, and that disk's reach."""


def find_reach(class_: Json, *, is_shared: bool) -> Reach:
    """Return where a volume that is provisioned for a class can be used."""
    provisioner = class_["provisioner"]
    if provisioner in NO_PROVISIONER or any(part in provisioner for part in LOCAL):
        return "node"
    if is_shared or any(part in provisioner for part in (*NETWORKED, *SHARED)):
        return "anywhere"
    parameters = {name.lower(): value.lower() for name, value in (class_.get("parameters") or {}).items()}
    for provisioners, name, values, reach in REPLICATED:
        if provisioner in provisioners and parameters.get(name) in values:
            return reach
    return "zone"


def attaches(provisioner: str, drivers: Mapping[str, Json]) -> bool:
    """Return whether the volumes of a provisioner are attached to nodes.

    Only the attach/detach controller keeps a ReadWriteOnce volume to one node, and it skips those of a CSIDriver with
    `attachRequired: false` (pkg/volume/csi, CanAttach).
    """
    if provisioner in drivers:
        return bool(drivers[provisioner]["spec"].get("attachRequired", True))
    return not any(part in provisioner for part in SHARED)


def is_attachable(volume: Json, drivers: Mapping[str, Json]) -> bool:
    """Return whether a PersistentVolume is attached to the nodes that use it."""
    if "csi" in volume["spec"]:
        return attaches(volume["spec"]["csi"]["driver"], drivers)
    return not any(source in volume["spec"] for source in UNATTACHED)
