"""Tables of volumes and what belongs to them."""

from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.tables.columns import (
    AGE,
    NAME,
    NONE,
    UNSET,
    Column,
    Layout,
    at,
    class_name,
    field,
    length,
    text,
    wide,
)

ACCESS_MODES = {"ReadWriteOnce": "RWO", "ReadOnlyMany": "ROX", "ReadWriteMany": "RWX", "ReadWriteOncePod": "RWOP"}
CLASS = "volume.beta.kubernetes.io/storage-class"
DEFAULT_CLASS = ("storageclass.kubernetes.io/is-default-class", "storageclass.beta.kubernetes.io/is-default-class")


def _modes(path: str) -> Column:
    return Column(
        "Access Modes", lambda value, _: ",".join(short for mode, short in ACCESS_MODES.items() if mode in at(value, path, ()))
    )


def _phase(value: Object, _now: str) -> str:
    phase: str = "Terminating" if at(value, "metadata.deletionTimestamp") else at(value, "status.phase", "")
    return phase


def _class(value: Object, _now: str) -> str:
    """The name of the StorageClass, which an annotation gave in the past."""
    name: str = at(value, "metadata.annotations", {}).get(CLASS, at(value, "spec.storageClassName", ""))
    return name


def _claim(volume: Object, _now: str) -> str:
    claim = at(volume, "spec.claimRef")
    return f"{claim.get('namespace', '')}/{claim.get('name', '')}" if claim else ""


def _if_bound(column: Column) -> Column:
    """A claim shows what its volume has only when it has one."""
    return column._replace(cell=lambda value, now: column.cell(value, now) if at(value, "spec.volumeName") else "")


def _flag(name: str, path: str, default: bool = False) -> Column:
    return Column(name, field(path, default), "boolean")


def _audiences(driver: Object, _now: str) -> str:
    requests = at(driver, "spec.tokenRequests")
    return UNSET if requests is None else ",".join(each.get("audience", "") for each in requests)


_STATUS = Column("Status", _phase)
_STORAGE_CLASS = Column("StorageClass", _class)
_ATTRIBUTES_CLASS = text("VolumeAttributesClass", "spec.volumeAttributesClassName", UNSET)
_VOLUME_MODE = wide(text("VolumeMode", "spec.volumeMode", UNSET))

LAYOUTS: dict[tuple[str, str], Layout] = {
    ("", "PersistentVolume"): (
        NAME,
        text("Capacity", "spec.capacity.storage", "0"),
        _modes("spec.accessModes"),
        text("Reclaim Policy", "spec.persistentVolumeReclaimPolicy"),
        _STATUS,
        Column("Claim", _claim),
        _STORAGE_CLASS,
        _ATTRIBUTES_CLASS,
        text("Reason", "status.reason"),
        AGE,
        _VOLUME_MODE,
    ),
    ("", "PersistentVolumeClaim"): (
        NAME,
        _STATUS,
        text("Volume", "spec.volumeName"),
        _if_bound(text("Capacity", "status.capacity.storage", "0")),
        _if_bound(_modes("status.accessModes")),
        _STORAGE_CLASS,
        _ATTRIBUTES_CLASS,
        AGE,
        _VOLUME_MODE,
    ),
    ("storage.k8s.io", "StorageClass"): (
        class_name(*DEFAULT_CLASS),
        text("Provisioner", "provisioner"),
        text("ReclaimPolicy", "reclaimPolicy", "Delete"),
        text("VolumeBindingMode", "volumeBindingMode", "Immediate"),
        Column("AllowVolumeExpansion", field("allowVolumeExpansion", False)),
        AGE,
    ),
    ("storage.k8s.io", "VolumeAttributesClass"): (NAME, text("DriverName", "driverName"), AGE),
    ("storage.k8s.io", "VolumeAttachment"): (
        NAME,
        text("Attacher", "spec.attacher")._replace(format="name"),
        text("PV", "spec.source.persistentVolumeName"),
        text("Node", "spec.nodeName"),
        _flag("Attached", "status.attached"),
        AGE,
    ),
    ("storage.k8s.io", "CSINode"): (NAME, Column("Drivers", length("spec.drivers"), "integer"), AGE),
    ("storage.k8s.io", "CSIDriver"): (
        NAME,
        _flag("AttachRequired", "spec.attachRequired", True),
        _flag("PodInfoOnMount", "spec.podInfoOnMount"),
        _flag("StorageCapacity", "spec.storageCapacity"),
        Column("TokenRequests", _audiences),
        _flag("RequiresRepublish", "spec.requiresRepublish"),
        Column("Modes", lambda value, _: ",".join(at(value, "spec.volumeLifecycleModes", ())) or NONE),
        AGE,
    ),
}
