"""Converts GKE's audit log entries (Google Cloud Audit Logs) into standard Kubernetes audit events.

GKE logs requests in its own schema, so exports.py passes each entry through here before audit.py reads it. An entry lacks the
start time and the query of its request. The conversion fills these in conservatively, or drops what depends on them.

The fields: https://cloud.google.com/kubernetes-engine/docs/how-to/audit-logging

A request is assumed to have taken at most 5 s, lists are omitted, and gets may be stale. The response to a patch or an update
is omitted if it may be that of a dry run. A patch of `scale`, or of the status of a pod or node, is assumed not to be one.
"""

from datetime import datetime, timedelta
from typing import Any, TypedDict

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts.objects import has_dry_runs
from kubeproof.conformance.systems.kubernetes.logs.facts.providers import GKE_REQUEST_S
from kubeproof.conformance.systems.kubernetes.objects.fields import at

STATUSES = {
    3: (400, "BadRequest"),
    5: (404, "NotFound"),
    6: (409, "AlreadyExists"),
    7: (403, "Forbidden"),
    8: (429, "TooManyRequests"),
    10: (409, "Conflict"),
    16: (401, "Unauthorized"),
}
"""The HTTP status and reason for each gRPC code. After any other error the outcome is unknown."""
COMPONENT_AGENTS = ("kube-controller-manager/", "kubelet/")
"""These send no dry runs."""


class _Status(TypedDict, total=False):
    code: int | str | None


class _Payload(TypedDict, total=False):
    methodName: str
    resourceName: str
    requestMetadata: dict[str, Any] | None
    authenticationInfo: dict[str, Any] | None
    status: _Status | None


class _Entry(TypedDict, total=False):
    """The fields that the conversion takes apart. audit.py validates those that are only copied."""

    protoPayload: _Payload
    operation: dict[str, Any] | None
    timestamp: str


def convert_gke_entry(entry: dict[str, Any]) -> dict[str, Any] | None:
    """Return an entry as an audit event, or None if it has nothing to check, as for another service or the start of a request.

    Raises msgspec.ValidationError if it is malformed.
    """
    msgspec.convert(entry, _Entry)
    payload = entry["protoPayload"]
    operation = entry.get("operation") or {"last": True}
    if payload.get("serviceName", "k8s.io") != "k8s.io" or not operation.get("last"):
        return None
    verb = payload.get("methodName", "").rpartition(".")[2]
    path = payload.get("resourceName", "")
    # The query is not logged, so nothing tells what a list has selected.
    if verb in ("list", "watch") or (reference := _parse_reference(path)) is None:
        return None
    try:
        ended = datetime.fromisoformat(entry.get("timestamp", ""))
        began = ended - timedelta(seconds=GKE_REQUEST_S)
    except (ValueError, OverflowError) as error:
        raise msgspec.ValidationError(str(error)) from error
    caller = payload.get("requestMetadata") or {}
    event = {
        "stage": "ResponseComplete",
        "verb": verb,
        # Nor is it logged whether a get has requested the latest version.
        "requestURI": f"/{path}?resourceVersion=0" if verb == "get" else f"/{path}",
        "user": {"username": (payload.get("authenticationInfo") or {}).get("principalEmail", "")},
        "sourceIPs": [caller.get("callerIp", "")],
        "userAgent": caller.get("callerSuppliedUserAgent", ""),
        "objectRef": reference,
        "responseStatus": _convert_status(payload.get("status") or {}),
        "requestReceivedTimestamp": began,
        "stageTimestamp": ended,
        "annotations": entry.get("labels") or {},
    }
    for name in ("request", "response"):
        if isinstance(body := payload.get(name), dict):
            event[f"{name}Object"] = {key: value for key, value in body.items() if key != "@type"}
    is_of_client = not str(event["userAgent"]).startswith(COMPONENT_AGENTS)
    may_be_dry_run = is_of_client and has_dry_runs(reference["resource"], reference["subresource"])
    if verb in ("update", "patch") and may_be_dry_run and not _is_new(payload):
        event.pop("responseObject", None)
    return event


def _is_new(payload: dict[str, Any]) -> bool:
    """Whether a write was certainly no dry run, whose response has the old version with content that was never stored."""
    sent, returned = [at(payload, body, "metadata", "resourceVersion") for body in ("request", "response")]
    return bool(sent) and sent != returned


def _convert_status(status: dict[str, Any]) -> dict[str, Any]:
    code, reason = STATUSES.get(status["code"], (500, "")) if status.get("code") else (200, "")
    return {"code": code, "reason": reason, "message": status.get("message", "")}


def _parse_reference(path: str) -> dict[str, str] | None:
    """Return the objectRef for GROUP/VERSION[/namespaces/NAMESPACE]/RESOURCE[/NAME[/SUBRESOURCE]]."""
    group, _, *parts = [*path.split("/"), ""]
    namespace = ""
    if len(parts) > 3 and parts[0] == "namespaces" and parts[2] not in ("status", "finalize"):
        _, namespace, *parts = parts
    if len(parts) < 2:
        return None
    resource, name, subresource = [*parts, ""][:3]
    group = "" if group == "core" else group
    return {"resource": resource, "namespace": namespace, "name": name, "apiGroup": group, "subresource": subresource}
