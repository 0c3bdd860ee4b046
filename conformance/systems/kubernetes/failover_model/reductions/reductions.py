"""State-space reductions of the failover model that drop data on which no component will act.

Examples are pods that a kubelet has rejected, status counters that no component reads, and delayed requests that can only fail.
Keeping them would tell equivalent states apart, or make the state space infinite. Each function gives the reason why its
omission is safe, and tests compare the search with one that omits less. Reductions of the *order* of steps are in `shortcuts`.
"""

from functools import cache

from kubeproof.conformance.systems.kubernetes.failover_model.setup import gates
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import CONTAINERS, NEW, OUTDATED, TOKEN, Item, Items
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.client.requests import Object
from kubeproof.impl.controllers.job_pods import is_tracked
from kubeproof.impl.controllers.pods import has_ended, is_active
from kubeproof.impl.release import Behaviour, Release

REJECTED_MAX = 2
"""Even a search whose invariants read pods keeps only so many rejected ones."""
UNREAD_COUNTS = frozenset(("active", "ready", "terminating", "fullyLabeledReplicas", "terminatingReplicas"))


@cache
def is_rejected(item: Item) -> bool:
    """Whether an item is a ReplicaSet's pod that a kubelet has rejected. Such pods would pile up without bound."""
    return item.collection == "pods" and "reason" in item.value["status"] and item.owner.startswith("ReplicaSet:")


def drop_rejected_pods(items: Items, kept: int) -> list[Item]:
    """Omit all but so many of the pods that are `is_rejected`."""
    dropped = sorted(filter(is_rejected, items), key=lambda pod: pod.shape)[kept:]
    return [item for item in items if item not in dropped] if dropped else [*items]


def drop_counted_pods(items: list[Item]) -> list[Item]:
    """Omit the pods of a Job that have ended and lost their finalizer, and exited containers without a pod.

    The garbage collectors for pods and for containers may do so at any time.
    """
    if not any(map(_has_ended, items)):
        return items
    pods = {item.uid for item in items if item.collection == "pods" and not _has_ended(item)}
    return [item for item in items if not _has_ended(item) or item.uid in pods]


@cache
def _has_ended(item: Item) -> bool:
    if item.collection == CONTAINERS:
        return bool(item.value["status"])
    return item.collection == "pods" and item.owner.startswith("Job:") and has_ended(item.value) and not is_tracked(item.value)


@cache
def matters_in_a_cache(item: Item) -> bool:
    """Whether a cached object affects its owner's controller. The ReplicaSet controller ignores inactive pods."""
    return item.collection != "pods" or not item.owner.startswith("ReplicaSet:") or is_active(item.value)


@cache
def reduce_for_budget(pod: Item) -> Item:
    """Return a pod without its spec and its version. The sync of a disruption budget reads neither, and writes no pod."""
    metadata = {name: value for name, value in pod.value["metadata"].items() if name != "resourceVersion"}
    return Item.intern(pod.value | {"metadata": metadata, "spec": {}})


@cache
def depends_only_on_cache(collection: str, owner: Item) -> bool:
    """Whether an owner's future syncs depend only on the cache of one collection, unless a user scales the workload.

    That is so for a Deployment that has been updated, and for its old ReplicaSet once that is scaled to 0. Their controllers
    write with the cached resourceVersions, and a stale version never becomes current again. So a cache with which they change
    nothing now will never change anything.
    """
    if owner.collection == "deployments":
        return collection == "replicasets" and fields.image(owner.value["spec"]["template"]) == NEW
    return collection == "pods" and _is_scaled_to_zero(owner)


def _is_scaled_to_zero(item: Item) -> bool:
    return item.collection == "replicasets" and bool(item.owner) and not item.value["spec"]["replicas"]


def drop_unread_counts(body: Object) -> Object:
    """Remove from a status update the counters that states do not keep anyway (see `states/items.py`)."""
    return body | {"status": {name: value for name, value in body["status"].items() if name not in UNREAD_COUNTS}}


def drop_terminating_count(release: Release) -> Release:
    """Return a release whose ReplicaSet controller does not count terminating pods, which `drop_unread_counts` would remove."""
    return gates.disable(release, Behaviour.TERMINATING_REPLICAS)


def is_futile(request: Item, code: int) -> bool:
    """Whether a delayed request that would now get this code can never succeed. Versions and generated names are not reused."""
    if code == 409:
        return request.value["method"] != "POST" and OUTDATED in request.text
    return code == 404 and has_generated_name(request)


@cache
def has_generated_name(request: Item) -> bool:
    """Whether the target of a request has a generated name."""
    return bool(TOKEN.fullmatch(request.key.partition("/")[2]))
