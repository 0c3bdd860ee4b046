"""Claims, classes and slices of devices (kubernetes, pkg/apis/resource).

The expressions of selectors, the attributes of devices and the status of claims are stored as they are given.
"""

from collections.abc import Iterator
from typing import Any

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import (
    Cause,
    invalid_value,
    required,
    too_many,
)
from kubeproof.impl.apiserver.names import (
    LABEL,
    SUBDOMAIN,
    annotation_problems,
    label_problems,
)
from kubeproof.impl.apiserver.registry.pod_scheduling import node_selector_problems
from kubeproof.impl.apiserver.registry.volume_sources import driver_problems
from kubeproof.impl.apiserver.strategy import METADATA, Kind, Object, Strategy

GROUP = "resource.k8s.io"
LIST_MAX, ALTERNATIVES_MAX = 32, 8
NODES = ("nodeName", "nodeSelector", "allNodes", "perDeviceNodeSelection")
"""The ways in which a slice says where its devices are."""


class _WithRequests(Strategy):
    returns_deleted = True

    def loaded(self, stored: Object) -> Object:
        """Earlier releases stored no defaults, which must not count as a change of the specification."""
        value = super().loaded(stored)
        self.default(value)
        return value


class ClaimStrategy(_WithRequests):
    """The specification never changes."""

    subresources = ("status",)
    kept_by_status = METADATA

    def default(self, value: Object) -> None:
        _default(value["spec"]["devices"])

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        if old is None:
            return _claim(value["spec"]["devices"], "spec.devices")
        return checks.immutable("spec", value["spec"], old["spec"])


class ClaimTemplateStrategy(_WithRequests):
    """The specification never changes."""

    def default(self, value: Object) -> None:
        _default(value["spec"]["spec"]["devices"])

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        if old is not None:
            yield from checks.immutable("spec", value["spec"], old["spec"])
            return
        metadata = value["spec"].get("metadata", {})
        yield from label_problems(metadata.get("labels", {}), "spec.metadata.labels")
        yield from annotation_problems(metadata.get("annotations", {}), "spec.metadata.annotations")
        yield from _claim(value["spec"]["spec"]["devices"], "spec.spec.devices")


def _default(claim: Object) -> None:
    for request in claim.get("requests", ()):
        for each in [*request.get("firstAvailable", ()), *([request["exactly"]] if "exactly" in request else ())]:
            fill(each, allocationMode="ExactCount")
            if each["allocationMode"] == "ExactCount":
                fill(each, count=1)


def _elements(value: Object, name: str, field: str) -> list[tuple[Any, str]]:
    return [(each, f"{field}.{name}[{number}]") for number, each in enumerate(value.get(name, ()))]


def _sizes(value: Object, field: str, *names: str, most: int = LIST_MAX) -> Iterator[Cause]:
    return (too_many(f"{field}.{name}", len(value[name]), most) for name in names if len(value.get(name, ())) > most)


def _names(value: Object, name: str, field: str) -> Iterator[Cause]:
    """The elements of a list have different names."""
    yield from checks.unique(f"{field}.{name}[{{}}]", [each["name"] for each in value.get(name, ())])
    for each, path in _elements(value, name, field):
        yield from checks.formed(f"{path}.name", each["name"], LABEL)


def _claim(claim: Object, field: str) -> Iterator[Cause]:
    yield from _sizes(claim, field, "requests", "constraints", "config")
    yield from _names(claim, "requests", field)
    known = set()
    for request, path in _elements(claim, "requests", field):
        known |= {request["name"], *(f"{request['name']}/{each['name']}" for each in request.get("firstAvailable", ()))}
        yield from _request(request, path)
    for each, path in [*_elements(claim, "constraints", field), *_elements(claim, "config", field)]:
        yield from checks.unique(f"{path}.requests[{{}}]", each.get("requests", ()))
        for wanted, place in _elements(each, "requests", path):
            if wanted not in known:
                yield invalid_value(place, wanted, "must be the name of a request in the claim, or REQUEST/SUBREQUEST")
    for each, path in _elements(claim, "constraints", field):
        name = next((name for name in ("matchAttribute", "distinctAttribute") if name in each), None)
        if name is None:
            yield required(path, 'exactly one of "matchAttribute" or "distinctAttribute" is required')
        elif "/" not in each[name]:
            yield invalid_value(
                f"{path}.{name}", each[name], "a fully qualified name must be a domain and a name separated by a slash"
            )
    yield from _config(claim, field)


def _request(request: Object, field: str) -> Iterator[Cause]:
    message = "exactly one of `exactly` or `firstAvailable` is required"
    if "exactly" in request and "firstAvailable" in request:
        yield invalid_value(field, None, message)
    elif "exactly" in request:
        yield from _wanted(request["exactly"], f"{field}.exactly")
    elif "firstAvailable" in request:
        yield from _sizes(request, field, "firstAvailable", most=ALTERNATIVES_MAX)
        yield from _names(request, "firstAvailable", field)
        for each, path in _elements(request, "firstAvailable", field):
            yield from _wanted(each, path)
    else:
        yield required(field, message)


def _wanted(request: Object, field: str) -> Iterator[Cause]:
    mode, count = request["allocationMode"], request.get("count", 0)
    yield from checks.named(f"{field}.deviceClassName", request["deviceClassName"], SUBDOMAIN)
    yield from _selectors(request, field)
    yield from checks.supports(f"{field}.allocationMode", mode, ("All", "ExactCount"))
    if mode == "ExactCount":
        yield from checks.at_least(f"{field}.count", count, 1)
    elif mode == "All" and count:
        yield invalid_value(f"{field}.count", count, "must not be specified when allocationMode is 'All'")


def _selectors(value: Object, field: str) -> Iterator[Cause]:
    yield from _sizes(value, field, "selectors")
    yield from (required(f"{path}.cel") for each, path in _elements(value, "selectors", field) if "cel" not in each)


def _config(value: Object, field: str) -> Iterator[Cause]:
    for each, path in _elements(value, "config", field):
        if "opaque" not in each:
            yield required(f"{path}.opaque")
            continue
        yield from driver_problems(each["opaque"]["driver"], f"{path}.opaque.driver")
        if (parameters := each["opaque"].get("parameters")) is None:
            yield required(f"{path}.opaque.parameters")
        elif not isinstance(parameters, dict):
            yield invalid_value(f"{path}.opaque.parameters", parameters, "must be a valid JSON object")


class DeviceClassStrategy(Strategy):
    """A class selects and configures devices for all claims that name it."""

    keeps_generation = True
    returns_deleted = True

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        yield from _selectors(value["spec"], "spec")
        yield from _sizes(value["spec"], "spec", "config")
        yield from _config(value["spec"], "spec")


class SliceStrategy(Strategy):
    """The driver, the pool and the node never change."""

    keeps_generation = True
    returns_deleted = True
    selectable = ("nodeName", "driver")

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        spec, before, pool = value["spec"], (old or value)["spec"], value["spec"]["pool"]
        yield from driver_problems(spec["driver"], "spec.driver")
        for part in pool["name"].split("/"):
            yield from (checks.formed if pool["name"] else checks.named)("spec.pool.name", part, SUBDOMAIN)
        yield from checks.at_least("spec.pool.resourceSliceCount", pool["resourceSliceCount"], 1)
        yield from checks.at_least("spec.pool.generation", pool["generation"])
        yield from checks.immutable("spec.pool.name", pool["name"], before["pool"]["name"])
        for name in ("driver", "nodeName"):
            yield from checks.immutable(f"spec.{name}", spec.get(name), before.get(name))
        yield from _nodes(spec)
        yield from _names(spec, "devices", "spec")


def _nodes(spec: Object) -> Iterator[Cause]:
    given = [name for name in NODES if spec.get(name)]
    yield from (
        invalid_value(f"spec.{name}", spec[name], "must be unset") for name in NODES if name in spec and name not in given
    )
    message = f"exactly one of {', '.join(NODES)} is required"
    if len(given) != 1:
        yield invalid_value("spec", given, message) if given else required("spec", message)
    if "nodeName" in given:
        yield from checks.formed("spec.nodeName", spec["nodeName"], SUBDOMAIN)
    if "nodeSelector" in given:
        yield from node_selector_problems(spec["nodeSelector"], "spec.nodeSelector")
        if len(terms := spec["nodeSelector"]["nodeSelectorTerms"]) != 1:
            yield invalid_value("spec.nodeSelector.nodeSelectorTerms", terms, "must have exactly one node selector term")


DEVICES = (
    Kind(GROUP, "v1", "DeviceClass", "deviceclasses", DeviceClassStrategy(), namespaced=False),
    Kind(GROUP, "v1", "ResourceClaim", "resourceclaims", ClaimStrategy()),
    Kind(GROUP, "v1", "ResourceClaimTemplate", "resourceclaimtemplates", ClaimTemplateStrategy()),
    Kind(GROUP, "v1", "ResourceSlice", "resourceslices", SliceStrategy(), namespaced=False),
)
