"""Taints by which cloud controllers mark nodes."""

from kubeproof.impl.client.requests import Object

UNINITIALIZED = "node.cloudprovider.kubernetes.io/uninitialized"
SHUTDOWN = "node.cloudprovider.kubernetes.io/shutdown"
SHUTDOWN_TAINT = {"key": SHUTDOWN, "effect": "NoSchedule"}
TO_BE_DELETED = "ToBeDeletedByClusterAutoscaler"


def has_taint(node: Object, key: str) -> bool:
    """Whether a node has a taint with a key, whatever its effect."""
    return any(each["key"] == key for each in node["spec"].get("taints") or ())


def with_shutdown(node: Object) -> list[Object]:
    """Return the taints of a node whose instance is shut down."""
    taints = [SHUTDOWN_TAINT if is_shutdown(each) else each for each in node["spec"].get("taints") or ()]
    return taints if SHUTDOWN_TAINT in taints else [*taints, SHUTDOWN_TAINT]


def without_shutdown(node: Object) -> list[Object]:
    """Return the taints of a node whose instance runs."""
    return [each for each in node["spec"].get("taints") or () if not is_shutdown(each)]


def is_shutdown(taint: Object) -> bool:
    """Return whether a taint has the key and the effect of a shutdown, with any value (MatchTaint)."""
    return SHUTDOWN_TAINT.items() <= taint.items()
