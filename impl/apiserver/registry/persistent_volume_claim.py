"""PersistentVolumeClaim: what a pod needs of storage. It is bound to one volume."""

from collections.abc import Iterator, Mapping
from typing import Any

from kubeproof.impl.apiserver import checks, label_selectors
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, not_supported, required
from kubeproof.impl.apiserver.names import SUBDOMAIN
from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.apiserver.registry.persistent_volume import mode_problems
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

RESIZE_STATES = (
    "ControllerResizeInProgress",
    "ControllerResizeInfeasible",
    "NodeResizePending",
    "NodeResizeInProgress",
    "NodeResizeInfeasible",
)
SOURCES = (("", "PersistentVolumeClaim"), ("snapshot.storage.k8s.io", "VolumeSnapshot"))
"""Groups and kinds that `dataSource` can name."""
OLD_CLASS = "volume.beta.kubernetes.io/storage-class"


def requested_storage(value: Mapping[str, Any]) -> int:
    """The storage that a claim requests, in billionths of a byte."""
    requests = ((value.get("spec") or {}).get("resources") or {}).get("requests") or {}
    return parse(requests.get("storage", 0)).nanos


def storage_class(value: Mapping[str, Any]) -> str:
    """The name of the class of a claim; "" if it has none. An old annotation has precedence, even if it is empty."""
    name: str = (value["metadata"].get("annotations") or {}).get(OLD_CLASS, value["spec"].get("storageClassName")) or ""
    return name


class PersistentVolumeClaimStrategy(Strategy):
    """A claim may only change its size and its attributes class, while it is bound."""

    subresources = ("status",)
    returns_deleted = True

    def default(self, value: Object) -> None:
        fill(value["spec"], volumeMode="Filesystem")
        value["status"] = {"phase": "Pending"} | (value.get("status") or {})

    def prepare_for_create(self, value: Object) -> None:
        value["status"] = {"phase": "Pending"}
        _align_sources(value["spec"], {})

    def prepare_for_update(self, value: Object, old: Object, subresource: str) -> None:
        super().prepare_for_update(value, old, subresource)
        if subresource != "status":
            _align_sources(value["spec"], old["spec"])

    def is_completed_when_read(self, value: Object) -> bool:  # noqa: ARG002
        """Its phase is not stored at first."""
        return True

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        if subresource == "status":
            yield from _status(value["status"])
            return
        yield from problems(value["spec"], "spec")
        if old is not None:
            yield from _validated_change(value, old)


def problems(spec: Object, field: str) -> Iterator[Cause]:
    """Problems with the specification of a claim, which may be that of a template."""
    if not spec.get("accessModes"):
        yield required(f"{field}.accessModes", "at least 1 access mode is required")
    yield from label_selectors.problems(spec.get("selector"), f"{field}.selector")
    yield from mode_problems(spec, field)
    amount, path = ((spec.get("resources") or {}).get("requests") or {}).get("storage"), f"{field}.resources[storage]"
    if amount is None:
        yield required(path)
    elif parse(amount).nanos <= 0:
        yield invalid_value(path, amount, "must be greater than zero")
    for name in ("storageClassName", "volumeAttributesClassName"):
        if spec.get(name):
            yield from checks.formed(f"{field}.{name}", spec[name], SUBDOMAIN)
    yield from _validated_sources(spec, field)


def _status(status: Object) -> Iterator[Cause]:
    for name in ("capacity", "allocatedResources"):
        for resource, amount in (status.get(name) or {}).items():
            if name == "allocatedResources" and resource != "storage" and "/" not in resource:
                yield not_supported(f"status.{name}", resource, ("storage",))
            elif parse(amount).nanos < 0:
                yield invalid_value(f"status.{name}[{resource}]", amount, "must be a valid resource quantity")
    for resource, state in (status.get("allocatedResourceStatuses") or {}).items():
        if state not in RESIZE_STATES:
            yield not_supported("status.allocatedResourceStatuses", resource, RESIZE_STATES)


def _align_sources(spec: Object, old: Object) -> None:
    """Let `dataSource` and `dataSourceRef` say the same, if only one is given.

    References into other namespaces are dropped. So is a `dataSource` alone, with a kind that only `dataSourceRef` supports.
    """
    if (spec.get("dataSourceRef") or {}).get("namespace"):
        del spec["dataSourceRef"]
    given = spec.get("dataSource", {})
    is_supported = (given.get("apiGroup") or "", given.get("kind")) in SOURCES
    if not is_supported and "dataSourceRef" not in spec and not {"dataSource", "dataSourceRef"} & old.keys():
        spec.pop("dataSource", None)
    source, reference = spec.get("dataSource"), spec.get("dataSourceRef")
    if source and not reference:
        spec["dataSourceRef"] = dict(source)
    elif reference and not source:
        spec["dataSource"] = dict(reference)


def _validated_sources(spec: Object, field: str) -> Iterator[Cause]:
    source, reference = spec.get("dataSource"), spec.get("dataSourceRef")
    for name, each in (("dataSource", source), ("dataSourceRef", reference)):
        if not each:
            continue
        for inner in ("name", "kind"):
            if not each.get(inner):
                yield required(f"{field}.{name}.{inner}")
        if each.get("apiGroup"):
            yield from checks.formed(f"{field}.{name}.apiGroup", each["apiGroup"], SUBDOMAIN)
        elif each.get("kind") != "PersistentVolumeClaim":
            message = "must be 'PersistentVolumeClaim' when referencing the default apiGroup"
            yield invalid_value(f"{field}.{name}", each.get("kind"), message)
    if reference and source and any(reference.get(name) != source.get(name) for name in ("apiGroup", "kind", "name")):
        yield invalid_value(field, f"{field}.dataSource", "must match dataSourceRef")


def _validated_change(value: Object, old: Object) -> Iterator[Cause]:
    size, before = requested_storage(value), requested_storage(old)
    is_bound = value["status"]["phase"] == "Bound"
    spec, fixed = _fixed(value["spec"], is_bound), _fixed(old["spec"], is_bound)
    if not old["spec"].get("volumeName"):
        fixed["volumeName"] = spec.get("volumeName")
    if not old["spec"].get("storageClassName") and "storageClassName" not in old["spec"]:
        fixed["storageClassName"] = spec.get("storageClassName")
    if any(spec.get(name) != fixed.get(name) for name in spec | fixed):
        message = "spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims"
        yield forbidden_field("spec", message)
    capacity = parse((old["status"].get("capacity") or {}).get("storage", 0)).nanos
    if size < before and size <= capacity:
        yield forbidden_field("spec.resources.requests.storage", "field can not be less than status.capacity")
    yield from checks.immutable("volumeMode", value["spec"]["volumeMode"], old["spec"]["volumeMode"])
    wanted = value["spec"].get("volumeAttributesClassName")
    is_removed = not wanted and wanted != old["spec"].get("volumeAttributesClassName")
    if is_removed and "currentVolumeAttributesClassName" in old["status"]:
        yield forbidden_field("spec.volumeAttributesClassName", "it cannot be removed once the volume has a class")
    annotations = ((each["metadata"].get("annotations") or {}).get(OLD_CLASS) or "" for each in (value, old))
    yield from checks.immutable(f"metadata.annotations.{OLD_CLASS}", *annotations)


def _fixed(spec: Object, is_bound: bool) -> Object:
    """The spec without what a bound claim may change."""
    if not is_bound:
        return dict(spec)
    resources = spec.get("resources") or {}
    requests = {name: amount for name, amount in (resources.get("requests") or {}).items() if name != "storage"}
    return spec | {"resources": resources | {"requests": requests}, "volumeAttributesClassName": None}


PERSISTENT_VOLUME_CLAIM = Kind(
    "", "v1", "PersistentVolumeClaim", "persistentvolumeclaims", PersistentVolumeClaimStrategy(), short_names=("pvc",)
)
