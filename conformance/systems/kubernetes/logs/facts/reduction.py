"""The allowlist of the object fields that `kubeproof record kubernetes` keeps, so that recordings leak no secrets.

It has the fields that properties and selectors read, and a few that users' invariants often do. Any other field may hold a
secret, such as `env`, `args` or the annotation of `kubectl apply`. content.py applies the same filter to compare a recorded
object with a whole one.

Recorded lines say only that they are "reduced". So a further field, as in OF_LEASES, must not be compared: older recordings
would seem to lack it.
"""

from typing import Any

Selection = dict[str, Any]
"""Maps each kept field to None to keep all of it, to a Selection for an object, or to [Selection] for a list of objects."""


def _keep_whole(names: str) -> Selection:
    return dict.fromkeys(names.split())


_CONTAINER = _keep_whole("name image resources restartPolicy")
KEPT: Selection = {
    **_keep_whole("kind apiVersion reason type"),
    "metadata": _keep_whole(
        "name namespace uid resourceVersion generation creationTimestamp deletionTimestamp deletionGracePeriodSeconds "
        "finalizers labels ownerReferences"
    ),
    "spec": {
        "containers": [_CONTAINER],
        "initContainers": [_CONTAINER],
        **_keep_whole("nodeName schedulerName priorityClassName activeDeadlineSeconds overhead resources"),  # pods
        **_keep_whole("holderIdentity leaseDurationSeconds acquireTime renewTime leaseTransitions"),  # Leases
        **_keep_whole("clusterIP clusterIPs type"),  # Services
        **_keep_whole("taints unschedulable"),  # nodes
        **_keep_whole("hard scopes scopeSelector"),  # quotas
        **_keep_whole("finalizers replicas"),  # namespaces, workloads
    },
    "status": {
        "conditions": [_keep_whole("type status lastTransitionTime")],
        **_keep_whole("phase allocatable hard used replicas readyReplicas availableReplicas"),
    },
}
OF_LEASES: Selection = KEPT | {"spec": KEPT["spec"] | _keep_whole("strategy preferredHolder")}
"""What is recorded of a Lease. Other kinds may have anything under these names."""
OF_PODS: Selection = KEPT | {"status": KEPT["status"] | _keep_whole("extendedResourceClaimStatus")}
"""What is recorded of a pod. Without this field, a device that a claim provides would seem to be missing on its node."""


def reduce_object(object_: dict[str, Any], kept: Selection = KEPT) -> dict[str, Any]:
    """Return an object with only the kept fields."""
    return {
        name: value if kept[name] is None else _reduce_value(value, kept[name]) for name, value in object_.items() if name in kept
    }


def _reduce_value(value: Any, kept: Selection | list[Selection]) -> Any:
    if isinstance(kept, list):
        return [_reduce_value(item, kept[0]) for item in value] if isinstance(value, list) else None
    return reduce_object(value, kept) if isinstance(value, dict) else None
