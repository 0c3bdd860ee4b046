"""Normalizes an API server's responses, so that those of two correct servers can be compared.

The recorder and the checker both apply it. It removes or masks what may differ legitimately: the wording of errors, timestamps
and ages, managedFields, build information, tokens, periodic bookmarks, and the discovery entries of all but a fixed set of
groups and kinds.

UIDs and resource versions are kept, because comparison.py checks that they correspond one-to-one.
"""

import json
import re
from collections.abc import Iterable
from functools import partial
from typing import Any, NotRequired, TypedDict

import msgspec

Object = dict[str, Any]

TIME = re.compile(r"(\d{4})-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)")
FIRST_YEAR = 2026
"""Times of the server's clock are of this year or later, those of requests are earlier."""
AGE = re.compile(r"(?<![\w.-])(\d+[ydhms])+(?=$| ago\))")
INITIAL_EVENTS_END = "k8s.io/initial-events-end"
BUILD = {"buildDate", "compiler", "gitCommit", "gitTreeState", "goVersion", "platform"}
HIDDEN = {"token": "<token>", "serverAddress": "<address>"}

GROUPS = {
    "", "apps", "batch", "policy", "coordination.k8s.io", "scheduling.k8s.io", "storage.k8s.io", "discovery.k8s.io",
    "authorization.k8s.io", "authentication.k8s.io", "events.k8s.io",
}  # fmt: skip
KINDS = {
    "Namespace", "Pod", "Node", "ReplicaSet", "Deployment", "StatefulSet", "DaemonSet", "Job", "Service", "Endpoints",
    "EndpointSlice", "ServiceAccount", "Secret", "ConfigMap", "ResourceQuota", "LimitRange", "Lease", "PersistentVolume",
    "PersistentVolumeClaim", "StorageClass", "PodDisruptionBudget", "PriorityClass", "Event", "Binding", "Scale", "Eviction",
    "TokenRequest", "TokenReview", "SelfSubjectReview", "SelfSubjectAccessReview", "SelfSubjectRulesReview",
    "SubjectAccessReview", "LocalSubjectAccessReview",
}  # fmt: skip
STREAMS = {"log", "exec", "attach", "portforward", "proxy"}


class _Row(TypedDict):
    cells: list[Any]


class _Named(TypedDict):
    name: str


class _OfKind(TypedDict):
    kind: str


class _Resource(_Named, _OfKind):
    pass


class _Subresource(TypedDict):
    subresource: str
    responseKind: _OfKind


class _AggregatedResource(TypedDict):
    responseKind: _OfKind
    subresources: NotRequired[list[_Subresource]]


class _AggregatedVersion(TypedDict):
    resources: list[_AggregatedResource]


class _AggregatedGroup(TypedDict):
    metadata: dict[str, str | None]
    versions: list[_AggregatedVersion]


PARTS: dict[str, tuple[str, Any]] = {
    "Table": ("rows", list[_Row]),
    "APIGroupList": ("groups", list[_Named]),
    "APIResourceList": ("resources", list[_Resource]),
    "APIGroupDiscoveryList": ("items", list[_AggregatedGroup]),
}
"""By kind, the field that is normalized, with its schema. Users may edit recordings, so another value is compared as it is."""


def normalize_response(value: Any) -> Any:
    """Return the normal form of a response, or of a part of one."""
    if isinstance(value, dict):
        return _normalize_object(value)
    if isinstance(value, list):
        return [normalize_response(item) for item in value if not _is_plain_bookmark(item)]
    return _mask_server_time(value) if isinstance(value, str) else value


def _mask_server_time(text: str) -> str:
    time = TIME.fullmatch(text)
    if time is None or int(time[1]) < FIRST_YEAR:
        return text
    return "<microtime>" if time[2] else "<time>"


def _get_meta_kind(value: Object) -> str:
    """Return the kind of an object that the API server itself generates, such as Status or Table, and "" for others.

    The field `kind` alone does not tell: custom kinds may have the same names, and schemas a property `kind`.
    """
    kind = value.get("kind")
    version = str(value.get("apiVersion", "v1"))
    is_own = version == "v1" or version.startswith(("meta.k8s.io/", "apidiscovery.k8s.io/"))
    return kind if is_own and isinstance(kind, str) and _has_part(value, kind) else ""


def _has_part(value: Object, kind: str) -> bool:
    if kind not in PARTS:
        return True
    field, schema = PARTS[kind]
    try:
        msgspec.convert(value.get(field), schema)
    except msgspec.ValidationError:
        return False
    return True


def _normalize_object(value: Object) -> Object:
    kind = _get_meta_kind(value)
    if kind in _DISCOVERY:
        value = _DISCOVERY[kind](value)
    omitted = {"managedFields"}
    if kind == "Status":
        omitted.add("message")
    if "gitVersion" in value:
        omitted |= BUILD
    normal = {name: _normalize_field(name, child) for name, child in value.items() if name not in omitted}
    if kind == "Table":
        for row in normal["rows"]:
            row["cells"] = [AGE.sub("<age>", cell) if isinstance(cell, str) else cell for cell in row["cells"]]
    return normal


def _normalize_field(name: str, value: Any) -> Any:
    if name == "causes" and _are_objects(value):
        causes = {(str(cause.get("field", "")), str(cause.get("reason", ""))) for cause in value}
        return [{"field": field, "reason": reason} for field, reason in sorted(causes)]
    if name in ("resourceRules", "nonResourceRules") and _are_objects(value):
        return sorted(value, key=partial(json.dumps, sort_keys=True))  # a rules review lists them in the order of a Go map
    if name == "columnDefinitions" and _are_objects(value):
        return [{field: content for field, content in column.items() if field != "description"} for column in value]
    if name == "metadata" and isinstance(value, dict) and value.get("continue"):
        return normalize_response(value | {"continue": "<continue>"})
    # A field `token` is masked only if it has the three parts of a JWT.
    if name in HIDDEN and isinstance(value, str) and (name != "token" or value.count(".") == 2):
        return HIDDEN[name]
    return normalize_response(value)


def _are_objects(value: Any) -> bool:
    return isinstance(value, list) and all(isinstance(item, dict) for item in value)


def _is_plain_bookmark(value: Any) -> bool:
    """Whether a value is a bookmark that only reports a version. Servers may send these at any time."""
    if not isinstance(value, dict) or value.get("type") != "BOOKMARK" or not isinstance(value.get("object"), dict):
        return False
    metadata = value["object"].get("metadata")
    return isinstance(metadata, dict) and INITIAL_EVENTS_END not in str(metadata.get("annotations"))


# ---- discovery: other groups and kinds differ from server to server


def _filter_groups(value: Object) -> Object:
    return value | {"groups": [group for group in value["groups"] if group["name"] in GROUPS]}


def _filter_resources(value: Object) -> Object:
    known = {entry["name"] for entry in value["resources"] if entry["kind"] in KINDS and "/" not in entry["name"]}

    def is_compared(resource: Object) -> bool:
        name, _, subresource = resource["name"].partition("/")
        return name in known and resource["kind"] in KINDS and subresource not in STREAMS

    return value | {"resources": [entry for entry in value["resources"] if is_compared(entry)]}


def _filter_aggregated_discovery(value: Object) -> Object:
    groups = [group for group in value["items"] if group["metadata"].get("name", "") in GROUPS]
    return value | {"items": [group | {"versions": [*map(_filter_group_version, group["versions"])]} for group in groups]}


def _filter_group_version(value: Object) -> Object:
    return value | {"resources": [*map(_filter_subresources, _keep_known_kinds(value["resources"]))]}


def _filter_subresources(value: Object) -> Object:
    if "subresources" not in value:
        return value
    subresources = [entry for entry in _keep_known_kinds(value["subresources"]) if entry["subresource"] not in STREAMS]
    return value | {"subresources": subresources}


def _keep_known_kinds(resources: Iterable[Object]) -> list[Object]:
    return [resource for resource in resources if resource["responseKind"]["kind"] in KINDS]


_DISCOVERY = {
    "APIGroupList": _filter_groups,
    "APIResourceList": _filter_resources,
    "APIGroupDiscoveryList": _filter_aggregated_discovery,
}
