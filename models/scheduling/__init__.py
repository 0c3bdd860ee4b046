"""Any number of schedulers with caches: where a pod can be bound, how full a node can get, and that pending pods are bound.

For any number of pods and nodes, and requests of any size. A node is a set of units, and the requests of its pods fit if each
pod can be given a share of its own: "they fit" is "there is such a division", without arithmetic. A scheduler assumes a pod
on a node before it sends the binding, and counts assumed pods like bound ones.

The API server only ensures that a pod is bound once; it does not compare the requests with the capacity of the node. So each
scheduler can fill a node, and none undoes that: the kubelet rejects the pods that do not fit. conditional_binding.py shows how
bindings would be safe with any number of schedulers.

A scheduler may try any pod, but has to try only those in its queue. A pod that fits nowhere is parked until an event may help it,
or until the periodic flush. There is no preemption.
"""

from kubeproof.models.scheduling import recovery, runs
from kubeproof.models.scheduling.actions import delete
from kubeproof.models.scheduling.recovery import UNCONSTRAINED
from kubeproof.models.scheduling.state import (
    Division,
    Node,
    Pod,
    Scheduler,
    Share,
    Unit,
    active,
    available,
    bound,
    bound_by,
    by_namespace,
    counts,
    deleted,
    environment,
    excludes,
    has,
    has_missed,
    in_flight,
    label_cache,
    maybe_bound,
    moved,
    node,
    parked,
    pod_cache,
    queued,
    rejected,
    repels,
    scheduling,
    sees_excluded,
    sees_node,
    sees_pod,
    share,
    starts_behind,
)

__all__ = [
    "UNCONSTRAINED",
    "Division",
    "Node",
    "Pod",
    "Scheduler",
    "Share",
    "Unit",
    "active",
    "available",
    "bound",
    "bound_by",
    "by_namespace",
    "counts",
    "delete",
    "deleted",
    "environment",
    "excludes",
    "has",
    "has_missed",
    "in_flight",
    "label_cache",
    "maybe_bound",
    "moved",
    "node",
    "parked",
    "pod_cache",
    "queued",
    "recovery",
    "rejected",
    "repels",
    "runs",
    "scheduling",
    "sees_excluded",
    "sees_node",
    "sees_pod",
    "share",
    "starts_behind",
]
