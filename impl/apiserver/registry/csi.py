"""What CSI drivers report and are told: nodes, attachments, capacity and attributes (kubernetes, pkg/apis/storage)."""

from collections.abc import Iterator

from kubeproof.impl.apiserver import checks, label_selectors
from kubeproof.impl.apiserver.errors import (
    Cause,
    forbidden_field,
    invalid_value,
    required,
    too_long,
)
from kubeproof.impl.apiserver.names import (
    SUBDOMAIN,
)
from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.apiserver.registry.volume_sources import driver_problems
from kubeproof.impl.apiserver.strategy import METADATA, Kind, Object, Strategy

GROUP = "storage.k8s.io"
NODE_ID_MAX, ERROR_MAX, PARAMETERS_MAX = 256, 1024, 512


class CsiNodeStrategy(Strategy):
    """Of a driver that stays on a node, only the number of its volumes may change."""

    updates_without_version = False
    returns_deleted = True

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        drivers = value["spec"]["drivers"]
        before = {each["name"]: each for each in old["spec"]["drivers"]} if old else {}
        yield from checks.unique("spec.drivers[{}].name", [each["name"] for each in drivers])
        for number, driver in enumerate(drivers):
            yield from _driver(driver, f"spec.drivers[{number}]")
            fixed = [each | {"allocatable": None} for each in (driver, before.get(driver["name"], driver))]
            yield from checks.immutable("spec.drivers", *fixed)


def _driver(driver: Object, field: str) -> Iterator[Cause]:
    yield from driver_problems(driver["name"], f"{field}.name")
    if not driver["nodeID"]:
        yield required(f"{field}.nodeID")
    elif len(driver["nodeID"]) > NODE_ID_MAX:
        yield invalid_value(f"{field}.nodeID", driver["nodeID"], f"must be {NODE_ID_MAX} characters or less")
    yield from checks.at_least(f"{field}.allocatable.count", driver.get("allocatable", {}).get("count"))
    keys = driver.get("topologyKeys", ())
    yield from checks.unique(field, keys)
    for key in keys:
        yield from () if key else [required(field)]
        yield from checks.qualified(field, key)


class VolumeAttachmentStrategy(Strategy):
    """The specification never changes."""

    updates_without_version = False
    returns_deleted = True
    subresources = ("status",)
    kept_by_status = METADATA

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        spec, field = value["spec"], "spec.source.persistentVolumeName"
        yield from driver_problems(spec["attacher"], "spec.attacher")
        yield from checks.formed("spec.nodeName", spec["nodeName"], SUBDOMAIN)
        if len(spec["source"]) != 1:
            message = "must specify exactly one of inlineVolumeSpec and persistentVolumeName"
            yield (forbidden_field if spec["source"] else required)("spec.source", message)
        if (name := spec["source"].get("persistentVolumeName")) is not None:
            yield from checks.formed(field, name, SUBDOMAIN)
            yield from [required(field)] if not name and len(spec["source"]) == 1 else ()
        for name in ("attachError", "detachError"):
            error = value.get("status", {}).get(name, {})
            if len(error.get("message", "")) > ERROR_MAX:
                yield too_long(f"status.{name}.message", ERROR_MAX)
            yield from checks.at_least(f"status.{name}.errorCode", error.get("errorCode"))
        if old is not None:
            yield from checks.immutable("spec", spec, old["spec"])


class CapacityStrategy(Strategy):
    """Only the amounts change."""

    updates_without_version = False

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        yield from label_selectors.problems(value.get("nodeTopology"), "nodeTopology")
        yield from checks.formed("storageClassName", value["storageClassName"], SUBDOMAIN)
        if parse(value.get("capacity", "0")).nanos < 0:
            yield invalid_value("capacity", value["capacity"], "must be greater than or equal to 0")
        for name in ("nodeTopology", "storageClassName"):
            yield from checks.immutable(name, value.get(name), (old or value).get(name))


class AttributesClassStrategy(Strategy):
    """A class never changes."""

    returns_deleted = True

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        driver, parameters = value["driverName"], value.get("parameters", {})
        yield from checks.qualified("driverName", driver.lower()) if driver else [required("driverName")]
        if not parameters:
            yield required("parameters", "must contain at least one key/value pair")
        elif len(parameters) > PARAMETERS_MAX:
            yield too_long("parameters", PARAMETERS_MAX)
        elif "" in parameters:
            yield invalid_value("parameters", "", "field can not be empty.")
        for name in ("driverName", "parameters"):
            if value.get(name) != (old or value).get(name):
                yield forbidden_field(name, f"updates to {name} are forbidden.")


CSI = (
    Kind(GROUP, "v1", "CSINode", "csinodes", CsiNodeStrategy(), namespaced=False),
    Kind(GROUP, "v1", "CSIStorageCapacity", "csistoragecapacities", CapacityStrategy()),
    Kind(GROUP, "v1", "VolumeAttachment", "volumeattachments", VolumeAttachmentStrategy(), namespaced=False),
    Kind(GROUP, "v1", "VolumeAttributesClass", "volumeattributesclasses", AttributesClassStrategy(), False, ("vac",)),
)
