"""The part of an API server's answers that is compared: no messages for people, nothing that depends on the clock.

What a server chooses freely, such as uids and versions, stays; comparison.py relates it one to one.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable
from functools import partial
from typing import Any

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
PARTS = {"Table": {"rows"}, "APIGroupList": {"groups"}, "APIResourceList": {"resources"}, "APIGroupDiscoveryList": {"items"}}
STREAMS = {"log", "exec", "attach", "portforward", "proxy"}


def normal_form(value: Any) -> Any:
    """Keep what is compared of an answer, or of a part of it."""
    if isinstance(value, dict):
        return _object(value)
    if isinstance(value, list):
        return [normal_form(each) for each in value if not _is_plain_bookmark(each)]
    return _text(value) if isinstance(value, str) else value


def _text(text: str) -> str:
    time = TIME.fullmatch(text)
    if time is None or int(time[1]) < FIRST_YEAR:
        return text
    return "<microtime>" if time[2] else "<time>"


def _meta_kind(value: Object) -> str:
    """The kind of an object that the API server itself makes, such as Status or Table; "" for all others.

    Users may give their kinds the same names, and their schemas a property `kind`.
    """
    kind = value.get("kind")
    version = str(value.get("apiVersion", "v1"))
    is_own = version == "v1" or version.startswith(("meta.k8s.io/", "apidiscovery.k8s.io/"))
    return kind if is_own and isinstance(kind, str) and value.keys() >= PARTS.get(kind, set()) else ""


def _object(value: Object) -> Object:
    kind = _meta_kind(value)
    if kind in _DISCOVERY:
        value = _DISCOVERY[kind](value)
    left_out = {"managedFields"} | ({"message"} if kind == "Status" else set()) | (BUILD if "gitVersion" in value else set())
    normal = {name: _field(name, each) for name, each in value.items() if name not in left_out}
    if kind == "Table":
        for row in normal.get("rows") or ():
            row["cells"] = [AGE.sub("<age>", cell) if isinstance(cell, str) else cell for cell in row["cells"]]
    return normal


def _field(name: str, value: Any) -> Any:
    if name == "causes" and _are_objects(value):
        causes = {(str(cause.get("field", "")), str(cause.get("reason", ""))) for cause in value}
        return [{"field": field, "reason": reason} for field, reason in sorted(causes)]
    if name in ("resourceRules", "nonResourceRules") and _are_objects(value):
        return sorted(value, key=partial(json.dumps, sort_keys=True))  # a rules review lists them in the order of a Go map
    if name == "columnDefinitions" and _are_objects(value):
        return [{field: each for field, each in column.items() if field != "description"} for column in value]
    if name == "metadata" and isinstance(value, dict) and value.get("continue"):
        return normal_form(value | {"continue": "<continue>"})
    if name in HIDDEN and isinstance(value, str) and (name != "token" or value.count(".") == 2):
        return HIDDEN[name]
    return normal_form(value)


def _are_objects(value: Any) -> bool:
    return isinstance(value, list) and all(isinstance(each, dict) for each in value)


def _is_plain_bookmark(value: Any) -> bool:
    """Whether it is an event that only shows a version, which servers send when they like."""
    if not isinstance(value, dict) or value.get("type") != "BOOKMARK" or not isinstance(value.get("object"), dict):
        return False
    metadata = value["object"].get("metadata")
    return isinstance(metadata, dict) and INITIAL_EVENTS_END not in str(metadata.get("annotations"))


# ---- discovery: other groups and kinds differ from server to server


def _groups(value: Object) -> Object:
    return value | {"groups": [group for group in value["groups"] if group["name"] in GROUPS]}


def _resources(value: Object) -> Object:
    known = {each["name"] for each in value["resources"] if each["kind"] in KINDS and "/" not in each["name"]}

    def is_compared(resource: Object) -> bool:
        name, _, subresource = resource["name"].partition("/")
        return name in known and resource["kind"] in KINDS and subresource not in STREAMS

    return value | {"resources": [each for each in value["resources"] if is_compared(each)]}


def _aggregated(value: Object) -> Object:
    groups = [each for each in value["items"] if each["metadata"].get("name", "") in GROUPS]
    return value | {"items": [each | {"versions": [*map(_version, each["versions"])]} for each in groups]}


def _version(value: Object) -> Object:
    return value | {"resources": [*map(_resource, _of_known_kinds(value["resources"]))]}


def _resource(value: Object) -> Object:
    if "subresources" not in value:
        return value
    subresources = [each for each in _of_known_kinds(value["subresources"]) if each["subresource"] not in STREAMS]
    return value | {"subresources": subresources}


def _of_known_kinds(resources: Iterable[Object]) -> list[Object]:
    return [each for each in resources if each["responseKind"]["kind"] in KINDS]


_DISCOVERY = {"APIGroupList": _groups, "APIResourceList": _resources, "APIGroupDiscoveryList": _aggregated}
