"""Kinds of storage, with the rules that volumes of pods and PersistentVolumes share (kubernetes, pkg/apis/core/validation)."""

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from kubeproof.impl.apiserver.checks import between, formed, named
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, not_supported, required, too_long
from kubeproof.impl.apiserver.names import LABEL, SUBDOMAIN
from kubeproof.impl.apiserver.strategy import Object

Rule = Callable[[Object, str, bool], Iterator[Cause]]
"""Finds problems with a source at a path. The last argument is true for PersistentVolumes, and false for volumes of pods."""

REQUIRED: Mapping[str, tuple[str, ...]] = {
    "hostPath": ("path",),
    "gitRepo": ("repository",),
    "gcePersistentDisk": ("pdName",),
    "awsElasticBlockStore": ("volumeID",),
    "secret": ("secretName",),
    "nfs": ("server", "path"),
    "iscsi": ("targetPortal", "iqn"),
    "glusterfs": ("endpoints", "path"),
    "persistentVolumeClaim": ("claimName",),
    "rbd": ("monitors", "image"),
    "cinder": ("volumeID",),
    "cephfs": ("monitors",),
    "quobyte": ("registry", "volume"),
    "flexVolume": ("driver",),
    "configMap": ("name",),
    "azureFile": ("secretName", "shareName"),
    "vsphereVolume": ("volumePath",),
    "photonPersistentDisk": ("pdID",),
    "portworxVolume": ("volumeID",),
    "azureDisk": ("diskName", "diskURI"),
    "storageos": ("volumeName",),
    "scaleIO": ("gateway", "system", "volumeName"),
    "local": ("path",),
    "csi": ("driver",),
    "ephemeral": ("volumeClaimTemplate",),
}
"""The fields that a source cannot do without."""
MISSPELT = {"downwardAPI": "downwarAPI", "cephfs": "cephFS"}
"""Names of these fields in messages if they are the second source of a volume."""
DEFAULTS: Mapping[str, Mapping[str, Any]] = {
    "hostPath": {"type": ""},
    "configMap": {"defaultMode": 0o644},
    "secret": {"defaultMode": 0o644},
    "downwardAPI": {"defaultMode": 0o644},
    "projected": {"defaultMode": 0o644},
    "iscsi": {"iscsiInterface": "default"},
    "rbd": {"pool": "rbd", "user": "admin", "keyring": "/etc/ceph/keyring"},
    "azureDisk": {"cachingMode": "ReadWrite", "kind": "Shared", "fsType": "ext4", "readOnly": False},
    "scaleIO": {"storageMode": "ThinProvisioned", "fsType": "xfs"},
}
HOST_PATH_TYPES = ("", "BlockDevice", "CharDevice", "Directory", "DirectoryOrCreate", "File", "FileOrCreate", "Socket")
ISCSI_NAMES = {
    "iqn": re.compile(r"iqn\.\d{4}-\d{2}\.([-.A-Za-z0-9]+)(:[^,;*&$|\s]+)"),
    "eui": re.compile(r"eui.[A-Za-z0-9]{16}"),
    "naa": re.compile(r"naa.[A-Za-z0-9]{32}"),
}
ADDRESS = re.compile(r"(\[[^]]*\]|[^:\[\]]*):[^:]*")
DISK_URIS = {"Managed": "/subscriptions/", "Shared": "https://", "Dedicated": "https://"}
CSI_SECRETS = ("controllerPublishSecretRef", "controllerExpandSecretRef", "nodePublishSecretRef", "nodeExpandSecretRef")
DRIVER_MAX = 63


def default(volume: Object) -> None:
    """Complete the sources of a volume."""
    for name, defaults in DEFAULTS.items():
        if volume.get(name) is not None:
            fill(volume[name], **defaults)


def present(volume: Object, names: Mapping[str, Any] | tuple[str, ...]) -> list[str]:
    """The sources that a volume has, in the order of `names`."""
    return [name for name in names if volume.get(name) is not None]


def problems(name: str, source: Object, field: str, *, is_persistent: bool) -> Iterator[Cause]:
    """Problems with the source of a volume at `field`."""
    path = f"{field}.{'persistentDisk' if name == 'gcePersistentDisk' else name}"
    for inner in REQUIRED.get(name, ()):
        if not source.get(inner):
            yield required(f"{path}.{inner}")
    yield from between(f"{path}.defaultMode", source.get("defaultMode"), 0, 0o777)
    yield from between(f"{path}.partition", source.get("partition"), 0, 255)
    if name in RULES:
        yield from RULES[name](source, path, is_persistent)


def additional_problems(names: list[str], field: str) -> Iterator[Cause]:
    """A volume has one source: all but the first are too many."""
    for name in names[1:]:
        yield forbidden_field(f"{field}.{MISSPELT.get(name, name)}", "may not specify more than 1 volume type")


def without_backsteps(path: str, field: str) -> Iterator[Cause]:
    """A path that does not lead out of where it begins."""
    if ".." in path.split("/"):
        yield invalid_value(field, path, "must not contain '..'")


def descending(path: str, field: str) -> Iterator[Cause]:
    """A relative path that leads further down."""
    if path.startswith("/"):
        yield invalid_value(field, path, "must be a relative path")
    yield from without_backsteps(path, field)


def _path(source: Object, field: str, is_persistent: bool) -> Iterator[Cause]:  # noqa: ARG001
    yield from without_backsteps(source.get("path") or "", f"{field}.path")
    if source.get("path") and source.get("type") not in (None, *HOST_PATH_TYPES):
        yield not_supported(f"{field}.type", source["type"], HOST_PATH_TYPES)


def _git(source: Object, field: str, is_persistent: bool) -> Iterator[Cause]:  # noqa: ARG001
    yield from descending(source.get("directory") or "", f"{field}.directory")


def _nfs(source: Object, field: str, is_persistent: bool) -> Iterator[Cause]:  # noqa: ARG001
    if not (source.get("path") or "").startswith("/"):
        yield invalid_value(f"{field}.path", source.get("path"), "must be an absolute path")


def _iscsi(source: Object, field: str, is_persistent: bool) -> Iterator[Cause]:
    for name, shown in (("iqn", "iqn"), ("initiatorName", "initiatorname")):
        text = source.get(name)
        if text is None or (name == "iqn" and not text):
            continue
        pattern = ISCSI_NAMES.get(text[:3])
        if pattern is None or not pattern.fullmatch(text):
            yield invalid_value(f"{field}.{shown}", text, "must be valid format starting with iqn, eui, or naa")
    yield from between(f"{field}.lun", source.get("lun"), 0, 255)
    secret = source.get("secretRef")
    if secret is None and (source.get("chapAuthDiscovery") or source.get("chapAuthSession")):
        yield required(f"{field}.secretRef")
    if is_persistent:
        yield from _secret(secret, f"{field}.secretRef", ("name",))


def _glusterfs(source: Object, field: str, is_persistent: bool) -> Iterator[Cause]:
    if is_persistent and (namespace := source.get("endpointsNamespace")) is not None:
        yield from formed(f"{field}.endpointsNamespace", namespace, LABEL)


def _flocker(source: Object, field: str, is_persistent: bool) -> Iterator[Cause]:  # noqa: ARG001
    name, uid = source.get("datasetName") or "", source.get("datasetUUID")
    if not name and not uid:
        yield required(field, "one of datasetName and datasetUUID is required")
    if name and uid:
        yield invalid_value(field, "resource", "datasetName and datasetUUID can not be specified simultaneously")
    if "/" in name:
        yield invalid_value(f"{field}.datasetName", name, "must not contain '/'")


def _with_secret(source: Object, field: str, is_persistent: bool) -> Iterator[Cause]:
    yield from _secret(source.get("secretRef"), f"{field}.secretRef", ("name", "namespace") if is_persistent else ("name",))


def _secret(reference: Object | None, field: str, names: tuple[str, ...]) -> Iterator[Cause]:
    for name in names if reference is not None else ():
        if not (reference or {}).get(name):
            yield required(f"{field}.{name}")


def _quobyte(source: Object, field: str, is_persistent: bool) -> Iterator[Cause]:  # noqa: ARG001
    registry = source.get("registry") or ""
    if registry and len(source.get("tenant") or "") > 64:
        yield required(f"{field}.tenant", "must be a UUID and may not exceed a length of 64 characters")
    elif registry and not all(map(ADDRESS.fullmatch, registry.split(","))):
        yield invalid_value(f"{field}.registry", registry, "must be a host:port pair or multiple pairs separated by commas")


def _fc(source: Object, field: str, is_persistent: bool) -> Iterator[Cause]:  # noqa: ARG001
    targets, ids = source.get("targetWWNs"), source.get("wwids")
    if not targets and not ids:
        yield required(f"{field}.targetWWNs", "must specify either targetWWNs or wwids, but not both")
    if targets and ids:
        yield invalid_value(f"{field}.targetWWNs", targets, "targetWWNs and wwids can not be specified simultaneously")
    if targets and source.get("lun") is None:
        yield required(f"{field}.lun", "lun is required if targetWWNs is specified")
    elif targets:
        yield from between(f"{field}.lun", source["lun"], 0, 255)


def _flex(source: Object, field: str, is_persistent: bool) -> Iterator[Cause]:  # noqa: ARG001
    for key in source.get("options") or ():
        if f".{key.partition('/')[0].lower()}".endswith((".kubernetes.io", ".k8s.io")):
            yield invalid_value(f"{field}.options[{key}]", key, "kubernetes.io and k8s.io namespaces are reserved")


def _azure_file(source: Object, field: str, is_persistent: bool) -> Iterator[Cause]:
    if is_persistent and source.get("secretNamespace") == "":
        yield required(f"{field}.secretNamespace")


def _azure_disk(source: Object, field: str, is_persistent: bool) -> Iterator[Cause]:  # noqa: ARG001
    kind, uri = source.get("kind") or "", source.get("diskURI") or ""
    for name, supported in (("cachingMode", ("None", "ReadOnly", "ReadWrite")), ("kind", tuple(DISK_URIS))):
        if source.get(name) not in supported:
            yield not_supported(f"{field}.{name}", source.get(name), supported)
    if not uri.startswith(prefix := DISK_URIS.get(kind, "https://")):
        yield not_supported(f"{field}.diskURI", uri, (f"{prefix}...",))


def _storage_os(source: Object, field: str, is_persistent: bool) -> Iterator[Cause]:
    for name in ("volumeName", "volumeNamespace"):
        if source.get(name):
            yield from formed(f"{field}.{name}", source[name], LABEL)
    yield from _with_secret(source, field, is_persistent)


def driver_problems(name: str, field: str) -> Iterator[Cause]:
    """Problems with the name of a CSI driver."""
    yield from _driver_format(name, field) if name else [required(field)]


def _driver_format(name: str, field: str) -> Iterator[Cause]:
    if len(name) > DRIVER_MAX:
        yield too_long(field, DRIVER_MAX)
    yield from formed(field, name.lower(), SUBDOMAIN)


def _csi(source: Object, field: str, is_persistent: bool) -> Iterator[Cause]:
    yield from _driver_format(source.get("driver") or "", f"{field}.driver")
    if not is_persistent:
        secret = source.get("nodePublishSecretRef")
        yield from _secret(secret, f"{field}.nodePublishSecretRef", ("name",))
        if secret and secret.get("name"):
            yield from formed(f"{field}.name", secret["name"], SUBDOMAIN)
        return
    if not source.get("volumeHandle"):
        yield required(f"{field}.volumeHandle")
    for name in CSI_SECRETS:
        if (secret := source.get(name)) is not None:
            yield from named(f"{field}.{name}.name", secret.get("name"), SUBDOMAIN)
            yield from named(f"{field}.{name}.namespace", secret.get("namespace"), LABEL)


RULES: Mapping[str, Rule] = {
    "hostPath": _path,
    "local": _path,
    "gitRepo": _git,
    "nfs": _nfs,
    "iscsi": _iscsi,
    "glusterfs": _glusterfs,
    "flocker": _flocker,
    "cinder": _with_secret,
    "quobyte": _quobyte,
    "fc": _fc,
    "flexVolume": _flex,
    "azureFile": _azure_file,
    "azureDisk": _azure_disk,
    "storageos": _storage_os,
    "csi": _csi,
}
