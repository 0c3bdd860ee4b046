"""Rules of good conduct for any controller, whatever it reconciles.

A controller should guard its writes with a UID or resourceVersion, leave alone what belongs to others, own the pods that it
creates, and keep its informer cache equal to the store. To test the second, scripts (scripted/) plant decoys: objects with the
BYSTANDER annotation, and finalizers, labels, taints and owners with the FOREIGN prefix.
"""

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
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, DELETES, WORKLOADS, Write
from kubeproof.conformance.systems.kubernetes.rules.rule import CACHES, SCRIPT, WRITE, Check, Mismatch, converged, expect, on

MANAGER = "kube-controller-manager"
BYSTANDER = {"annotations": {"example.com/bystander": "yes"}}
"""Metadata of an object that resembles those of a controller, but that it must leave alone."""
FOREIGN = "example.com/"
"""The prefix of finalizers, keys and API groups that no controller knows."""


def _is_sent_by_controller(write: Write) -> bool:
    return "controller-manager/" in write.request.headers["user-agent"]


def _has_list(value: Any) -> bool:
    return isinstance(value, list) or (isinstance(value, dict) and any(map(_has_list, value.values())))


@on(WRITE, needs=SCRIPT, source="reference/using-api/api-concepts/#patch-and-apply")
def writes_are_conditional(write: Write, _history: History) -> Check:
    """A controller names the UID of an object that it changes or deletes, and the version if it replaces the object or
    one of its lists. Many controllers of Kubernetes do not. Otherwise it may hit a namesake, or undo another write."""
    request = write.request
    if not _is_sent_by_controller(write) or write.old is None or name(write.old) not in request.path.split("/"):
        return None
    body = write.body
    given = body.get("preconditions" if request.method == "DELETE" else "metadata", {})
    if "/merge-patch" in request.headers["content-type"]:
        replaces_list = _has_list(body)
    else:
        # A strategic merge patch merges most lists by key, but replaces the taints as a whole.
        replaces_list = at(body, "spec", "taints") is not None
    wanted = "resourceVersion" if request.method == "PUT" or replaces_list else "uid"
    # The version 0 makes an update unconditional.
    return expect(given.get(wanted, "0") != "0", f"a {wanted} in the request", "none")


def _collect_foreign_keys(value: Object | None) -> set[str]:
    keys = [*finalizers(value), *labels(value), *[taint["key"] for taint in items(value, "spec", "taints")]]
    return {key for key in (*keys, *[owner["apiVersion"] for owner in owners(value)]) if key.startswith(FOREIGN)}


@on(WRITE, needs=SCRIPT, source="concepts/architecture/controller/#design")
def what_is_foreign_stays(write: Write, _history: History) -> Check:
    """A controller leaves alone the objects, finalizers, labels, taints and owners that a script marks as none of its
    business. Otherwise it undoes the work of others."""
    if not _is_sent_by_controller(write):
        return None
    if BYSTANDER["annotations"].keys() & (at(write.old, "metadata", "annotations") or ()):
        return Mismatch("no write to a bystander", write.request.method)
    lost = _collect_foreign_keys(write.old) - _collect_foreign_keys(write.value)
    return expect(not lost, f"to keep {', '.join(sorted(lost))}", "its removal")


@on("pods", by=WORKLOADS, when=(CREATES, DELETES), source="concepts/overview/working-with-objects/owners-dependents/")
def workloads_keep_to_their_pods(write: Write, history: History) -> Check:
    """A workload controls the pods that it creates, and waits for them in a foreground deletion. It deletes only pods that
    have had a controller, and leaves them their grace period. Otherwise pods are leaked, or killed."""
    pod = write.value
    if write.creates:
        is_owned = any(owner.get("controller") and owner.get("blockOwnerDeletion") for owner in owners(pod))
        return expect(is_owned, "an owner with controller and blockOwnerDeletion", owners(pod))
    versions = history.list_cached_versions("pods", uid(pod))
    if not any(map(controller, versions)):
        return Mismatch("a pod with a controller", "one without")
    # The API server gives no grace period to a pod that it has read as ended or unbound.
    wanted_s = 0 if has_ended(pod) or not all(map(node_of, versions)) else pod["spec"].get("terminationGracePeriodSeconds", 0)
    grace_s = at(write.new, "metadata", "deletionGracePeriodSeconds") or 0
    return expect(grace_s >= wanted_s, f"a grace period of {wanted_s} s", f"{grace_s} s")


def _list_index_entries(pod: Object) -> list[tuple[str, Any]]:
    """Return the (index, key) pairs under which an informer cache must list a pod."""
    return [
        ("by_namespace", namespace(pod)),
        ("by_node", node_of(pod)),
        ("by_controller", controller(pod) or ("", namespace(pod))),
        *[("by_owner", owner["uid"]) for owner in owners(pod)],
        *[("by_label", (namespace(pod), *label)) for label in labels(pod).items()],
    ]


def _list_versions(pods: list[Object]) -> list[str]:
    return sorted(pod["metadata"]["resourceVersion"] for pod in pods)


@converged("pods", needs=(CACHES, SCRIPT), source="reference/using-api/api-concepts/#efficient-detection-of-changes")
def caches_equal_the_store(history: History) -> Check:
    """The cache of the controllers has the present version of each pod and no other, and so have its indexes. Otherwise they
    act on pods that are not there."""
    from kubeproof.impl.client import requests, view

    cache = history.views[MANAGER]
    pods = history.objects.all("pods")
    # Entries that a pod has had at any time are checked, to find those that the cache has failed to remove.
    entries = dict.fromkeys(
        entry for write in history.writes if write.kind == "pods" for entry in _list_index_entries(write.value)
    )
    for index, value in entries:
        stored = _list_versions([pod for pod in pods if (index, value) in _list_index_entries(pod)])
        if (cached := _list_versions(cache.select(requests.PODS, getattr(view, index), value))) != stored:
            return Mismatch(f"the versions {stored} {index} {value}", cached)
    cached = _list_versions(cache.all(requests.PODS))
    return expect(cached == _list_versions(pods), f"the versions {_list_versions(pods)}", cached)


CONDUCT = writes_are_conditional, what_is_foreign_stays
