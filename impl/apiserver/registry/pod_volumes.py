"""Volumes of pods, and where containers mount them (kubernetes, pkg/apis/core/validation)."""

from collections.abc import Iterable, Iterator, Mapping

from kubeproof.impl.apiserver.checks import between, choice, named
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import (
    Cause,
    duplicate,
    forbidden_field,
    invalid_value,
    not_found_value,
    not_supported,
    required,
)
from kubeproof.impl.apiserver.names import LABEL, SUBDOMAIN, label_problems
from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.apiserver.registry import persistent_volume_claim, volume_sources
from kubeproof.impl.apiserver.registry.pod_environment import (
    default_field,
    field_problems,
    resource_field_problems,
)
from kubeproof.impl.apiserver.registry.pod_images import pull_policy
from kubeproof.impl.apiserver.registry.volume_sources import descending, without_backsteps
from kubeproof.impl.apiserver.strategy import Object

SOURCES = (
    "emptyDir", "hostPath", "gitRepo", "gcePersistentDisk", "awsElasticBlockStore", "secret", "nfs", "iscsi", "glusterfs",
    "flocker", "persistentVolumeClaim", "rbd", "cinder", "cephfs", "quobyte", "downwardAPI", "fc", "flexVolume", "configMap",
    "azureFile", "vsphereVolume", "photonPersistentDisk", "portworxVolume", "azureDisk", "storageos", "projected", "scaleIO",
    "csi", "ephemeral", "image",
)  # fmt: skip
"""Types of volumes, in the order in which the server looks."""
FIELDS = ("metadata.name", "metadata.namespace", "metadata.labels", "metadata.annotations", "metadata.uid")
"""The fields of a pod that a file can have."""
DISABLED = ("clusterTrustBundle", "podCertificate")
"""Sources of projected volumes that servers drop unless a feature gate is switched on."""
ISCSI_MAX = 64
PROPAGATIONS = ("Bidirectional", "HostToContainer", "None")


def default(volume: Object) -> None:
    """Complete a volume. One without a source is an empty directory."""
    if not any(volume.get(name) is not None for name in SOURCES):
        volume["emptyDir"] = {}
    volume_sources.default(volume)
    if (image := volume.get("image")) is not None:
        image["pullPolicy"] = image.get("pullPolicy") or pull_policy(image.get("reference") or "")
    for file in (volume.get("downwardAPI") or {}).get("items") or ():
        default_field(file.get("fieldRef"))
    for source in (volume.get("projected") or {}).get("sources") or ():
        for name in DISABLED:
            source.pop(name, None)
        if source.get("serviceAccountToken") is not None:
            fill(source["serviceAccountToken"], expirationSeconds=3600)
        for file in (source.get("downwardAPI") or {}).get("items") or ():
            default_field(file.get("fieldRef"))
    if template := (volume.get("ephemeral") or {}).get("volumeClaimTemplate"):
        fill(template["spec"], volumeMode="Filesystem")


# ---- validation


def token_problems(volumes: Iterable[Object], field: str) -> Iterator[Cause]:
    """A pod without a service account has no use for its tokens."""
    for number, volume in enumerate(volumes):
        for place, source in enumerate((volume.get("projected") or {}).get("sources") or ()):
            if "serviceAccountToken" in source:
                path = f"{field}[{number}].projected.sources[{place}].serviceAccountToken"
                yield forbidden_field(path, "must not be specified when serviceAccountName is not set")


def problems(volumes: Iterable[Object], field: str, pod: str | None) -> tuple[dict[str, Object], list[Cause]]:
    """The valid volumes by name, and the problems of the others. `pod` is the name of the pod; None in a template."""
    volumes = list(volumes)
    created = {f"{pod}-{volume.get('name')}" for volume in volumes if pod and volume.get("ephemeral") is not None}
    valid: dict[str, Object] = {}
    causes: list[Cause] = []
    for number, volume in enumerate(volumes):
        path, name = f"{field}[{number}]", volume.get("name") or ""
        found = [*_source(volume, path, pod), *named(f"{path}.name", name, LABEL)]
        if name in valid:
            found.append(duplicate(f"{path}.name", name))
        if not found:
            valid[name] = volume
        causes += found
        claim = (volume.get("persistentVolumeClaim") or {}).get("claimName")
        if claim in created:
            message = "must not reference a PVC that gets created for an ephemeral volume"
            causes.append(invalid_value(f"{path}.persistentVolumeClaim.claimName", claim, message))
    return valid, causes


def _source(volume: Object, field: str, pod: str | None) -> Iterator[Cause]:
    found = volume_sources.present(volume, SOURCES)
    if not found:
        yield required(field, "must specify a volume type")
        return
    yield from volume_sources.additional_problems(found, field)
    name, source = found[0], volume[found[0]]
    path = f"{field}.{name}"
    yield from volume_sources.problems(name, source, field, is_persistent=False)
    match name:
        case "emptyDir" if source.get("sizeLimit") is not None and parse(source["sizeLimit"]).nanos < 0:
            yield forbidden_field(f"{path}.sizeLimit", "SizeLimit field must be a valid resource quantity")
        case "configMap" | "secret":
            yield from _keys(source.get("items") or (), f"{path}.items")
        case "downwardAPI":
            for file in source.get("items") or ():
                yield from _file(file, path)
        case "projected":
            yield from _projections(source.get("sources") or (), path)
        case "iscsi" if source.get("initiatorName") is not None:
            if len(f"{volume.get('name') or ''}:{source.get('targetPortal') or ''}") > ISCSI_MAX:
                yield invalid_value(f"{field}.name", volume.get("name"), f"must be under {ISCSI_MAX} characters with its portal")
        case "ephemeral" if source.get("volumeClaimTemplate"):
            yield from _claim_template(source["volumeClaimTemplate"], f"{path}.volumeClaimTemplate")
            if pod and volume.get("name") and (problem := SUBDOMAIN.problem(f"{pod}-{volume['name']}")):
                yield invalid_value(f"{field}.name", volume["name"], f"PVC name: {problem}")
        case "image":
            if pod is not None and not source.get("reference"):
                yield required(f"{path}.reference")
            yield from choice(f"{path}.pullPolicy", source.get("pullPolicy"), ("Always", "IfNotPresent", "Never"))


def _claim_template(template: Object, field: str) -> Iterator[Cause]:
    metadata = template.get("metadata") or {}
    yield from label_problems(metadata.get("labels") or {}, f"{field}.metadata.labels")
    for name, value in metadata.items():
        if value and name not in ("labels", "annotations"):
            yield forbidden_field(f"{field}.metadata.{name}", "cannot be set")
    yield from persistent_volume_claim.problems(template["spec"], f"{field}.spec")


def _keys(items: Iterable[Object], field: str) -> Iterator[Cause]:
    """Keys of a ConfigMap or Secret, with the files in which they appear."""
    for number, item in enumerate(items):
        path = f"{field}[{number}]"
        for name in ("key", "path"):
            if not item.get(name):
                yield required(f"{path}.{name}")
        yield from _file_name(item.get("path") or "", f"{path}.path")
        yield from between(f"{path}.mode", item.get("mode"), 0, 0o777)


def _file(file: Object, field: str) -> Iterator[Cause]:
    """A file with a field of the pod."""
    if not file.get("path"):
        yield required(f"{field}.path")
    yield from _file_name(file.get("path") or "", f"{field}.path")
    of_pod, of_container = file.get("fieldRef"), file.get("resourceFieldRef")
    if of_pod is not None:
        yield from field_problems(of_pod, FIELDS, f"{field}.fieldRef")
        if of_container is not None:
            yield invalid_value(field, "resource", "fieldRef and resourceFieldRef can not be specified simultaneously")
    elif of_container is not None:
        yield from resource_field_problems(of_container, f"{field}.resourceFieldRef", needs_container=True)
    else:
        yield required(field, "one of fieldRef and resourceFieldRef is required")
    yield from between(f"{field}.mode", file.get("mode"), 0, 0o777)


def _projections(sources: Iterable[Object], field: str) -> Iterator[Cause]:
    paths: list[str] = []
    for number, source in enumerate(sources):
        path = f"{field}.sources[{number}]"
        for name in ("secret", "configMap"):
            if (found := source.get(name)) is not None:
                if not found.get("name"):
                    yield required(f"{path}.{name}.name")
                yield from _keys(found.get("items") or (), f"{path}.{name}.items")
                paths += [item["path"] for item in found.get("items") or () if item.get("path")]
        for file in (source.get("downwardAPI") or {}).get("items") or ():
            yield from _file(file, f"{path}.downwardAPI")
            paths += [file["path"]] if file.get("path") else []
        if (token := source.get("serviceAccountToken")) is not None:
            yield from between(f"{path}.serviceAccountToken.expirationSeconds", token.get("expirationSeconds"), 600, 1 << 32)
            if not token.get("path"):
                yield required(f"{field}.path")
            yield from _file_name(token.get("path") or "", f"{field}.path")
        if sum(value is not None for value in source.values()) > 1:
            yield forbidden_field(path, "may not specify more than 1 volume type per source")
    if len(set(paths)) < len(paths):
        yield invalid_value(field, paths, "conflicting duplicate paths")


def _file_name(path: str, field: str) -> Iterator[Cause]:
    """A path inside of the volume. Names that begin with two dots are the kubelet's own."""
    yield from descending(path, field)
    if path.startswith("..") and not path.startswith("../"):
        yield invalid_value(field, path, "must not start with '..'")


# ---- in containers


def mount_problems(container: Object, volumes: Mapping[str, Object], field: str) -> Iterator[Cause]:
    """Problems with the mounts and devices of a container."""
    mounts, devices = container.get("volumeMounts") or [], container.get("volumeDevices") or []
    is_privileged = (container.get("securityContext") or {}).get("privileged")
    for number, mount in enumerate(mounts):
        path, name, place = f"{field}.volumeMounts[{number}]", mount.get("name") or "", mount.get("mountPath") or ""
        yield from _used(name, volumes, f"{path}.name")
        if not place:
            yield required(f"{path}.mountPath")
        if place in [other.get("mountPath") or "" for other in mounts[:number]]:
            yield invalid_value(f"{path}.mountPath", place, "must be unique")
        yield from _not_both(name, place, devices, "devicePath", path, "mountPath")
        for inner in ("subPath", "subPathExpr"):
            yield from descending(mount.get(inner) or "", f"{field}.volumeMounts.{inner}")
        if mount.get("subPath") and mount.get("subPathExpr"):
            yield invalid_value(f"{path}.subPathExpr", mount["subPathExpr"], "subPathExpr and subPath are mutually exclusive")
        if (propagation := mount.get("mountPropagation")) is not None:
            if propagation not in PROPAGATIONS:
                yield not_supported(f"{field}.volumeMounts.mountPropagation", propagation, PROPAGATIONS)
            if propagation == "Bidirectional" and not is_privileged:
                message = "Bidirectional mount propagation is available only to privileged containers"
                yield forbidden_field(f"{field}.volumeMounts.mountPropagation", message)
        yield from _read_only(mount, f"{field}.volumeMounts.recursiveReadOnly")
    for number, device in enumerate(devices):
        path, name, place = f"{field}.volumeDevices[{number}]", device.get("name") or "", device.get("devicePath") or ""
        yield from _used(name, volumes, f"{path}.name")
        if name in volumes and not volumes[name].keys() & {"persistentVolumeClaim", "ephemeral"}:
            message = "can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode"
            yield invalid_value(f"{path}.name", name, message)
        if not place:
            yield required(f"{path}.devicePath")
        yield from without_backsteps(place, f"{path}.devicePath")
        for inner, value in (("name", name), ("devicePath", place)):
            if value and value in [other.get(inner) for other in devices[:number]]:
                yield invalid_value(f"{path}.{inner}", value, "must be unique")
        yield from _not_both(name, place, mounts, "mountPath", path, "devicePath")


def _read_only(mount: Object, field: str) -> Iterator[Cause]:
    """Mounts inside of a mount can be made read-only with it."""
    mode = mount.get("recursiveReadOnly")
    if mode in (None, "Disabled"):
        return
    if mode not in ("Enabled", "IfPossible"):
        yield not_supported(field, mode, ("Disabled", "Enabled", "IfPossible"))
    elif not mount.get("readOnly") or mount.get("mountPropagation") not in (None, "None"):
        yield forbidden_field(field, "may only be specified when readOnly is true, and mountPropagation is None")


def _used(name: str, volumes: Mapping[str, Object], field: str) -> Iterator[Cause]:
    if not name:
        yield required(field)
    if name not in volumes:
        yield not_found_value(field, name)


def _not_both(name: str, place: str, others: Iterable[Object], inner: str, path: str, own: str) -> Iterator[Cause]:
    """A volume is either mounted or a device of a container, and so is a path."""
    for other in others:
        if name and other.get("name") == name:
            yield invalid_value(f"{path}.name", name, "must not be mounted and a device at once")
        if place and other.get(inner) == place:
            yield invalid_value(f"{path}.{own}", place, "must not be of a mount and of a device")
