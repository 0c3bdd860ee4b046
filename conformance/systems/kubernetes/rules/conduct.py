"""Rules that every controller keeps, whatever it reconciles."""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    finalizers,
    has_ended,
    items,
    labels,
    name,
    namespace,
    node_of,
    owners,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.rule import WRITE, Finding, converged, on
from kubeproof.impl.client import view
from kubeproof.impl.client.requests import PODS

MANAGER = "kube-controller-manager"
BYSTANDER = {"annotations": {"example.com/bystander": "yes"}}
"""Metadata of an object that resembles those of a controller, but that it must leave alone."""
FOREIGN = "example.com/"
"""The beginning of finalizers, keys and API groups that no controller knows."""


def _is_of_controller(write: Write) -> bool:
    return "controller-manager/" in write.request.headers["user-agent"]


def _has_list(value: Any) -> bool:
    return isinstance(value, list) or (isinstance(value, dict) and any(map(_has_list, value.values())))


@on(WRITE)
def writes_are_conditional(write: Write, _history: History) -> Finding:
    """A controller names the UID of an object that it changes or deletes, so that it spares a namesake. If it replaces the
    object or one of its lists, it names the version, so that it undoes no other write."""
    request = write.request
    if not _is_of_controller(write) or write.old is None or name(write.old) not in request.path.split("/"):
        return None
    body = write.body
    given = body.get("preconditions" if request.method == "DELETE" else "metadata", {})
    replaces_list = (
        _has_list(body) if "/merge-patch" in request.headers["content-type"] else at(body, "spec", "taints") is not None
    )
    if request.method == "PUT" or replaces_list:
        return "resourceVersion" in given
    return "uid" in given


def _foreign(value: Object | None) -> set[str]:
    keys = [*finalizers(value), *labels(value), *[taint["key"] for taint in items(value, "spec", "taints")]]
    return {key for key in (*keys, *[owner["apiVersion"] for owner in owners(value)]) if key.startswith(FOREIGN)}


@on(WRITE)
def what_is_foreign_stays(write: Write, _history: History) -> Finding:
    """A controller leaves alone the objects, finalizers, labels, taints and owners that are none of its business."""
    if not _is_of_controller(write):
        return None
    is_bystander = BYSTANDER["annotations"].keys() & (at(write.old, "metadata", "annotations") or ())
    return not is_bystander and (write.new is None or _foreign(write.old) <= _foreign(write.new))


@on("pods")
def workloads_keep_to_their_pods(write: Write, history: History) -> Finding:
    """A workload controls the pods that it creates, and waits for them in a foreground deletion. It deletes only pods that
    have had a controller, and leaves them their grace period."""
    if not _is_of_controller(write):
        return None
    if write.creates:
        return [(owner.get("controller"), owner.get("blockOwnerDeletion")) for owner in owners(write.new)] == [(True, True)]
    if not write.deletes:
        return None
    is_graceful = has_ended(write.value) or not node_of(write.old) or at(write.new, "metadata", "deletionGracePeriodSeconds")
    return bool(is_graceful) and any(map(controller, history.versions("pods", uid(write.value))))


def _places(pod: Object) -> list[tuple[view.Index, Hashable]]:
    """Return where the indexes of a cache must have a pod."""
    return [
        (view.by_namespace, namespace(pod)),
        (view.by_node, node_of(pod)),
        (view.by_controller, controller(pod) or ("", namespace(pod))),
        *[(view.by_owner, owner["uid"]) for owner in owners(pod)],
        *[(view.by_label, (namespace(pod), *label)) for label in labels(pod).items()],
    ]


def _versions(pods: list[Object]) -> list[str]:
    return sorted(pod["metadata"]["resourceVersion"] for pod in pods)


@converged()
def caches_equal_the_store(history: History) -> bool:
    """The cache of the controllers has the present version of each pod and no other, and so have its indexes."""
    cache, pods = history.views[MANAGER], history.objects.all("pods")
    ever = {place for write in history.writes if write.kind == "pods" for place in _places(write.value)}
    return _versions(cache.all(PODS)) == _versions(pods) and all(
        _versions(cache.select(PODS, *place)) == _versions([pod for pod in pods if place in _places(pod)]) for place in ever
    )


CONDUCT = writes_are_conditional, what_is_foreign_stays
