"""Converts the API requests of a simulated cluster to Kubernetes audit events (audit.k8s.io/v1).

recording.py writes these events to the simulation's trace. The checker of real audit logs (docs/kubernetes-logs.md) can
therefore check a simulation, too.
"""

from typing import Any

import msgspec

from kubeproof.conformance.systems.kubernetes.objects.references import parse_object_reference
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.times import micro_timestamp
from kubeproof.impl.control_plane.messages import Call

VERBS = {"POST": "create", "PUT": "update", "PATCH": "patch"}


def make_audit_event(number: int, call: Call, response: Response, started: float, ended: float) -> dict[str, Any]:
    """Return the audit event of a completed request. Times are those of the server's clock."""
    request = call.request
    reference = parse_object_reference(request.path)
    sent = _decode_body(request.body)
    if reference and sent and (version := (sent.get("metadata") or {}).get("resourceVersion")):
        reference["resourceVersion"] = version
    return {
        "kind": "Event",
        "apiVersion": "audit.k8s.io/v1",
        "auditID": f"{number:08x}",
        "stage": "ResponseComplete",
        "requestURI": request.url,
        "verb": derive_audit_verb(request, has_name="name" in reference),
        "user": {"username": call.sender},
        "userAgent": request.headers.get("user-agent", ""),
        **({"objectRef": reference} if reference else {}),
        "responseStatus": {"code": response.code},
        **({} if sent is None else {"requestObject": sent}),
        **({"responseObject": response.body} if isinstance(response.body, dict) else {}),
        "requestReceivedTimestamp": micro_timestamp(started),
        "stageTimestamp": micro_timestamp(ended),
    }


def _decode_body(body: bytes) -> dict[str, Any] | None:
    """Return the JSON object in a request's body, if any. External clients may also send protobuf, or anything else."""
    try:
        value = msgspec.json.decode(body)
    except msgspec.DecodeError:
        return None
    return value if isinstance(value, dict) else None


def derive_audit_verb(request: Request, *, has_name: bool) -> str:
    """Return the verb of a request, as audit logs name it."""
    if request.method == "GET":
        if request.query.get("watch"):
            return "watch"
        return "get" if has_name else "list"
    return VERBS.get(request.method) or ("delete" if has_name else "deletecollection")
