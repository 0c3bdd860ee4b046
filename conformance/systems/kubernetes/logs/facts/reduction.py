"""The fields of objects that `kubeproof record kubernetes` keeps.

They are those that properties and selectors read, and a few that users' invariants often do. Any other field may have a secret,
such as `env`, `args` or the annotation of `kubectl apply`. Lines say only that they are `reduced`, so a field that is added here
needs another mark: older recordings would seem to lack it.
"""

from __future__ import annotations

from typing import Any

Selection = dict[str, Any]
"""Names of fields, each with the selection of its own fields, [that of its items], or None for all of them."""


def _whole(names: str) -> Selection:
    return dict.fromkeys(names.split())


_CONTAINER = _whole("name image resources restartPolicy")
KEPT: Selection = {
    **_whole("kind apiVersion reason type"),
    "metadata": _whole(
        "name namespace uid resourceVersion generation creationTimestamp deletionTimestamp deletionGracePeriodSeconds "
        "finalizers labels ownerReferences"
    ),
    "spec": {
        "containers": [_CONTAINER],
        "initContainers": [_CONTAINER],
        **_whole("nodeName schedulerName priorityClassName activeDeadlineSeconds overhead resources"),  # pods
        **_whole("holderIdentity leaseDurationSeconds acquireTime renewTime leaseTransitions"),  # Leases
        **_whole("clusterIP clusterIPs type"),  # Services
        **_whole("taints unschedulable"),  # nodes
        **_whole("hard scopes scopeSelector"),  # quotas
        **_whole("finalizers replicas"),  # namespaces, workloads
    },
    "status": {
        "conditions": [_whole("type status lastTransitionTime")],
        **_whole("phase allocatable hard used replicas readyReplicas availableReplicas"),
    },
}


def reduced(object_: dict[str, Any], kept: Selection = KEPT) -> dict[str, Any]:
    """An object with the kept fields only."""
    return {name: value if kept[name] is None else _part(value, kept[name]) for name, value in object_.items() if name in kept}


def _part(value: Any, kept: Selection | list[Selection]) -> Any:
    if isinstance(kept, list):
        return [_part(each, kept[0]) for each in value] if isinstance(value, list) else None
    return reduced(value, kept) if isinstance(value, dict) else None
