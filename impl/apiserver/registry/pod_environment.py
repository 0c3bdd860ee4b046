"""Variables of containers, and the fields of pods that they show (kubernetes, pkg/apis/core/validation)."""

import re
from collections.abc import Collection, Iterator

from kubeproof.impl.apiserver.checks import named, qualified
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, invalid_value, not_supported, required
from kubeproof.impl.apiserver.names import LABEL, SUBDOMAIN, NameFormat
from kubeproof.impl.apiserver.registry.volume_sources import without_backsteps
from kubeproof.impl.apiserver.strategy import Object

VARIABLE = NameFormat(
    re.compile(r"[ -<>-~]+"),
    1 << 20,
    "a valid environment variable name must consist only of printable ASCII characters other than '='",
)
KEY = NameFormat(
    re.compile(r"(?!\.\.)(?!\.$)[-._a-zA-Z0-9]+"),
    253,
    "a valid config key must consist of alphanumeric characters, '-', '_' or '.'",
)
FIELDS = (
    "metadata.name",
    "metadata.namespace",
    "metadata.uid",
    "spec.nodeName",
    "spec.serviceAccountName",
    "status.hostIP",
    "status.hostIPs",
    "status.podIP",
    "status.podIPs",
)
"""The fields of a pod that a variable can have."""
KNOWN_FIELDS = (
    *FIELDS,
    "metadata.annotations",
    "metadata.labels",
    "spec.restartPolicy",
    "spec.schedulerName",
    "status.phase",
    "spec.host",
)
SUBSCRIPT = re.compile(r"([^\[]+)\['(.*)'\]")
RESOURCES = tuple(f"{kind}.{name}" for kind in ("limits", "requests") for name in ("cpu", "memory", "ephemeral-storage"))
HUGE_PAGES = ("limits.hugepages-", "requests.hugepages-")
CPU_DIVISORS = ("1m", "1")
DIVISORS = ("1", *(f"1{suffix}" for suffix in ("k", "M", "G", "T", "P", "E", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei")))
SOURCES = ("fieldRef", "resourceFieldRef", "configMapKeyRef", "secretKeyRef", "fileKeyRef")


def default_field(reference: Object | None) -> None:
    """Complete a reference to a field of the pod."""
    if reference is not None:
        fill(reference, apiVersion="v1")


def default(variable: Object) -> None:
    """Complete a variable."""
    source = variable.get("valueFrom") or {}
    default_field(source.get("fieldRef"))
    if source.get("fileKeyRef") is not None:
        fill(source["fileKeyRef"], optional=False)


def problems(container: Object, field: str) -> Iterator[Cause]:
    """Problems with the variables of a container."""
    for number, variable in enumerate(container.get("env") or ()):
        path = f"{field}.env[{number}]"
        yield from named(f"{path}.name", variable.get("name"), VARIABLE)
        if variable.get("valueFrom") is not None:
            yield from _source(variable["valueFrom"], variable.get("value"), f"{path}.valueFrom")
    for number, source in enumerate(container.get("envFrom") or ()):
        path = f"{field}.envFrom[{number}]"
        if source.get("prefix"):
            yield from named(f"{path}.prefix", source["prefix"], VARIABLE)
        references = [name for name in ("configMapRef", "secretRef") if source.get(name) is not None]
        for name in references:
            yield from named(f"{path}.{name}.name", source[name].get("name"), SUBDOMAIN)
        if len(references) != 1:
            yield invalid_value(f"{field}.envFrom", "", "must specify one of: `configMapRef` or `secretRef`")


def _source(source: Object, value: str | None, field: str) -> Iterator[Cause]:
    present = [name for name in SOURCES if source.get(name) is not None]
    for name in present:
        reference, path = source[name], f"{field}.{name}"
        if name == "fieldRef":
            yield from field_problems(reference, FIELDS, path)
        elif name == "resourceFieldRef":
            yield from resource_field_problems(reference, path)
        elif name == "fileKeyRef":
            yield from named(f"{path}.key", reference.get("key"), VARIABLE)
            yield from named(f"{path}.volumeName", reference.get("volumeName"), LABEL)
            if not reference.get("path"):
                yield required(f"{path}.path")
            yield from without_backsteps(reference.get("path") or "", f"{path}.path")
        else:
            if problem := SUBDOMAIN.problem(reference.get("name") or ""):
                yield invalid_value(f"{path}.name", reference.get("name"), problem)
            yield from named(f"{path}.key", reference.get("key"), KEY)
    if not present:
        yield invalid_value(field, "", f"must specify one of: {', '.join(SOURCES)}")
    elif value:
        yield invalid_value(field, "", "may not be specified when `value` is not empty")
    elif len(present) > 1:
        yield invalid_value(field, "", "may not have more than one field specified at a time")


def field_problems(reference: Object, supported: Collection[str], field: str) -> Iterator[Cause]:
    """Problems with a reference to a field of the pod."""
    path = reference.get("fieldPath") or ""
    if not path:
        yield required(f"{field}.fieldPath")
    elif reference.get("apiVersion") != "v1":
        yield invalid_value(f"{field}.fieldPath", path, f"unsupported pod version: {reference.get('apiVersion')}")
    elif (found := SUBSCRIPT.fullmatch(path)) and found[1] in ("metadata.labels", "metadata.annotations"):
        yield from qualified(field, found[2].lower() if found[1] == "metadata.annotations" else found[2])
    elif path not in KNOWN_FIELDS:
        yield invalid_value(f"{field}.fieldPath", path, f"error converting fieldPath: field label not supported: {path}")
    elif path not in supported and not (path == "spec.host" and "spec.nodeName" in supported):
        yield not_supported(f"{field}.fieldPath", path, supported)


def resource_field_problems(reference: Object, field: str, *, needs_container: bool = False) -> Iterator[Cause]:
    """Problems with a reference to the resources of a container."""
    resource, divisor = reference.get("resource") or "", reference.get("divisor") or "0"
    if needs_container and not reference.get("containerName"):
        yield required(f"{field}.containerName")
    elif not resource:
        yield required(f"{field}.resource")
    elif resource not in RESOURCES and not resource.startswith(HUGE_PAGES):
        yield not_supported(f"{field}.resource", resource, RESOURCES)
    allowed = CPU_DIVISORS if resource.endswith(".cpu") else DIVISORS
    if divisor != "0" and divisor not in allowed and (resource in RESOURCES or resource.startswith(HUGE_PAGES)):
        yield invalid_value(f"{field}.divisor", resource, f"only divisor's values {', '.join(allowed)} are supported")
