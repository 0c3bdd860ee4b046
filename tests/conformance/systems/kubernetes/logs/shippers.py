"""What the policies of clouds and the filters of log shippers make of a whole audit log. Each function returns new events."""

import json
from functools import partial
from hashlib import sha256

from tests.conformance.systems.kubernetes.logs.variants import export_like_gke, lower

BODIES = ("requestObject", "responseObject")
READS = ("get", "list", "watch")


def get_resource(event):
    return event.get("objectRef", {}).get("resource")


def get_user(event):
    return event.get("user", {}).get("username", "")


def apply_cloud_policy(events):
    """Log reads and the reports of kubelets without responses, and Leases and custom resources without any body."""

    def is_bare(event):
        group = event.get("objectRef", {}).get("apiGroup", "")
        return group == "coordination.k8s.io" or ("." in group and not group.endswith("k8s.io")) or group == "discovery.k8s.io"

    def is_omitted(event):
        is_of_system = get_resource(event) == "endpoints" and event["objectRef"].get("namespace") == "kube-system"
        return is_of_system and event["verb"] in ("get", "update") and "kube-controller-manager" in event.get("userAgent", "")

    return lower(lower(drop(is_omitted, events)), is_bare, BODIES)


def export_like_eks(events):
    return [{"logStreamName": "kube-apiserver-audit-0a", "message": json.dumps(event)} for event in apply_cloud_policy(events)]


def export_like_aks(events):
    kept = drop(lambda event: event["verb"] in ("get", "list"), apply_cloud_policy(events))
    kept = strip(lambda event: get_resource(event) == "serviceaccounts", kept)
    return [{"category": "kube-audit-admin", "properties": {"log": json.dumps(event)}} for event in kept]


def rewrite(name, change, events, parts=BODIES):
    """Change each field of a name in the bodies. A result of None removes it."""

    def visit(value):
        if isinstance(value, list):
            return [*map(visit, value)]
        if not isinstance(value, dict):
            return value
        changed = {key: change(field) if key == name and field else visit(field) for key, field in value.items()}
        return {key: field for key, field in changed.items() if field is not None or key != name}

    return [event | {part: visit(event[part]) for part in parts if part in event} for event in events]


def mask_variables(mask, events, parts=BODIES):
    def change(variables):
        return [each | {"value": mask(each["value"])} if "value" in each else each for each in variables]

    return rewrite("env", change, events, parts)


def drop(is_dropped, events):
    return [event for event in events if not is_dropped(event)]


def strip(is_stripped, events, parts=BODIES):
    return lower(events, is_stripped, parts)


CLOUDS = {"EKS": export_like_eks, "AKS": export_like_aks, "GKE": lambda events: export_like_gke(apply_cloud_policy(events))}
MASKS = {
    "redacted variables": partial(mask_variables, lambda _: "[REDACTED]"),
    "starred variables": partial(mask_variables, lambda text: text[:1] + "****"),
    "hashed variables": partial(mask_variables, lambda text: sha256(text.encode()).hexdigest()),
    "redacted requests": partial(mask_variables, lambda _: "<redacted>", parts=BODIES[:1]),
    "redacted annotations": partial(rewrite, "annotations", lambda found: dict.fromkeys(found, "[MASKED]")),
    "no variables": partial(rewrite, "env", lambda _: None),
    "no annotations": partial(rewrite, "annotations", lambda _: None),
}
LOSSES = {
    "no reads": partial(drop, lambda event: event["verb"] in READS),
    "no failures": partial(drop, lambda event: event.get("responseStatus", {}).get("code", 0) >= 400),
    "no Leases": partial(drop, lambda event: get_resource(event) == "leases"),
    "no kubelets": partial(drop, lambda event: get_user(event).startswith("system:node:")),
    "no administrators": partial(drop, lambda event: not get_user(event).startswith("system:")),
    "no requests": partial(strip, lambda _: True, parts=BODIES[:1]),
    "no responses": partial(strip, lambda _: True, parts=BODIES[1:]),
    "bare deletions": partial(strip, lambda event: event["verb"].startswith("delete")),
    "bare patches": partial(strip, lambda event: event["verb"] == "patch"),
    "bare long lines": partial(strip, lambda event: len(json.dumps(event)) > 6000),
    "repeated lines": lambda events: [event for event in events for _ in range(2)],
}
