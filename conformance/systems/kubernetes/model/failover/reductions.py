"""What a state can omit, because no component acts on it. Tests compare the search with one that omits less."""

from __future__ import annotations

from functools import cache

from kubeproof.conformance.systems.kubernetes.model.failover.items import CONTAINERS, NEW, OUTDATED, TOKEN, Item
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.client.requests import Object
from kubeproof.impl.controllers.job_pods import is_tracked
from kubeproof.impl.controllers.pods import has_ended, is_active

_UNREAD = frozenset(("active", "ready", "terminating", "fullyLabeledReplicas", "terminatingReplicas"))


@cache
def is_rejected(item: Item) -> bool:
    """Whether it is a pod of a ReplicaSet that a kubelet has rejected. These would pile up."""
    return item.collection == "pods" and "reason" in item.value["status"] and item.owner.startswith("ReplicaSet:")


def without_counted(items: list[Item]) -> list[Item]:
    """Omit the pods of a Job that have ended and lost their finalizer, and exited containers without a pod.

    The garbage collectors for pods and for containers may do so at any time.
    """
    if not any(map(_has_ended, items)):
        return items
    pods = {each.uid for each in items if each.collection == "pods" and not _has_ended(each)}
    return [each for each in items if not _has_ended(each) or each.uid in pods]


@cache
def _has_ended(item: Item) -> bool:
    if item.collection == CONTAINERS:
        return bool(item.value["status"])
    return item.collection == "pods" and item.owner.startswith("Job:") and has_ended(item.value) and not is_tracked(item.value)


@cache
def matters_in_a_cache(item: Item) -> bool:
    """Whether its owner's controller acts on a cached object. That of ReplicaSets ignores the pods that are not active."""
    return item.collection != "pods" or not item.owner.startswith("ReplicaSet:") or is_active(item.value)


@cache
def decides_alone(collection: str, owner: Item) -> bool:
    """Whether the syncs for an owner depend only on the cache of a collection from now on, unless a user scales the workload.

    That is so for a Deployment that has been updated, and for its old ReplicaSet once that has the size 0. Their controllers
    write objects with the cached versions, which do not return: a cache with which they change nothing now never will.
    """
    if owner.collection == "deployments":
        return collection == "replicasets" and fields.image(owner.value["spec"]["template"]) == NEW
    return collection == "pods" and _is_given_up(owner)


@cache
def without_availability(item: Item) -> Item:
    """Omit the status of a ReplicaSet that its Deployment has given up. Only what users scale can grow again."""
    return Item.of(item.value | {"status": dict.fromkeys(item.value["status"], 0)}) if _is_given_up(item) else item


def _is_given_up(item: Item) -> bool:
    return item.collection == "replicasets" and bool(item.owner) and not item.value["spec"]["replicas"]


def essential(body: Object) -> Object:
    """Return the body of a request without the counts in a status that no state keeps (items.py)."""
    return body | {"status": {name: each for name, each in body["status"].items() if name not in _UNREAD}}


def is_futile(request: Item, code: int) -> bool:
    """Whether a delayed request that would now get this code can never succeed: versions and generated names do not return."""
    if code == 409:
        return request.value["method"] != "POST" and OUTDATED in request.text
    return code == 404 and bool(TOKEN.fullmatch(request.key.partition("/")[2]))
