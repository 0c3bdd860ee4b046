"""Taints by which cloud controllers mark nodes."""

from __future__ import annotations

from kubeproof.impl.client.requests import Object

UNINITIALIZED = "node.cloudprovider.kubernetes.io/uninitialized"
SHUTDOWN = "node.cloudprovider.kubernetes.io/shutdown"
TO_BE_DELETED = "ToBeDeletedByClusterAutoscaler"


def has_taint(node: Object, key: str) -> bool:
    """Whether a node has a taint with a key, whatever its effect."""
    return any(each["key"] == key for each in node["spec"].get("taints") or ())


def with_shutdown(node: Object) -> list[Object]:
    """Return the taints of a node whose instance is shut down."""
    taints = node["spec"].get("taints") or []
    return taints if has_taint(node, SHUTDOWN) else [*taints, {"key": SHUTDOWN, "effect": "NoSchedule"}]


def without_shutdown(node: Object) -> list[Object]:
    """Return the taints of a node whose instance runs."""
    return [each for each in node["spec"].get("taints") or () if each["key"] != SHUTDOWN]
