"""Rules about what is deleted with something else: dependents, the contents of namespaces, and tokens."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    claims,
    controller,
    finalizers,
    is_deleted,
    items,
    labels,
    name,
    namespace,
    owners,
    selects,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.conduct import FOREIGN
from kubeproof.conformance.systems.kubernetes.rules.rule import Finding, converged, on

COLLECTOR, NAMESPACES = "generic-garbage-collector", "namespace-controller"
KINDS = "configmaps", "secrets", "gadgets"
FOREGROUND = "foregroundDeletion"


def _owner(objects: Objects, reference: Object) -> Object | None:
    """Return an owner. Nobody can tell that one of an unknown kind is gone, so it counts as present."""
    if reference["apiVersion"].startswith(FOREIGN):
        return {"metadata": {}}
    return objects.with_uid(f"{reference['kind'].lower()}s", reference["uid"])


def _is_leaving(owner: Object | None, finalizer: str) -> bool:
    return owner is None or (is_deleted(owner) and finalizer in finalizers(owner))


def _references(objects: Objects, owner: Object) -> dict[str, Object]:
    """Return the references to an owner, by the UIDs of its dependents."""
    values = [value for kind in KINDS for value in objects.all(kind)]
    return {uid(value): reference for value in values for reference in owners(value) if reference["uid"] == uid(owner)}


@on(*KINDS)
def owned_objects_stay(write: Write, history: History) -> Finding:
    """The garbage collector deletes an object only if it has owners, all of which are deleted, or in foreground deletion."""
    if write.actor != COLLECTOR or not write.deletes:
        return None
    found = [_owner(history.before, reference) for reference in owners(write.old)]
    return bool(found) and all(_is_leaving(owner, FOREGROUND) for owner in found)


@on(*KINDS)
def references_stay(write: Write, history: History) -> Finding:
    """The garbage collector removes a reference only if its owner is deleted or is being deleted."""
    kept = [reference["uid"] for reference in owners(write.new)]
    lost = [reference for reference in owners(write.old) if reference["uid"] not in kept]
    if write.actor != COLLECTOR or write.new is None or not lost:
        return None
    return all(is_deleted(_owner(history.before, reference)) for reference in lost)


@on(*KINDS)
def owners_wait_for_dependents(write: Write, history: History) -> Finding:
    """An owner that orphans its dependents stays until none names it. In the foreground it stays until none blocks it."""
    removed = {*finalizers(write.old)} - {*finalizers(write.new)}
    if write.actor != COLLECTOR or write.deletes or not removed:
        return None
    # As in Kubernetes, a dependent is overlooked if the collector has not observed it yet.
    observed, left = _references(history.oldest, write.value), _references(history.objects, write.value)
    waited_for = [left[dependent] for dependent in observed.keys() & left.keys()]
    has_blocker = any(reference.get("blockOwnerDeletion") for reference in waited_for)
    return removed <= {"orphan", FOREGROUND} and not (waited_for if "orphan" in removed else has_blocker)


@on(*KINDS)
def deletions_propagate(write: Write, history: History) -> Finding:
    """The garbage collector keeps the finalizers of what it deletes. If an owner waits for an object, that in turn waits for its
    dependents, and only one that is part of a circle stops blocking its owners."""
    if write.actor != COLLECTOR or write.old is None:
        return None
    dependents = [
        value
        for state in history.recent()
        for kind in KINDS
        for value in state.all(kind)
        if uid(value) in _references(state, write.old)
    ]
    if not write.deletes:
        blocking = {reference["uid"] for reference in owners(write.old) if reference.get("blockOwnerDeletion")}
        unblocks = any(reference["uid"] in blocking and not reference["blockOwnerDeletion"] for reference in owners(write.new))
        return any(FOREGROUND in finalizers(value) for value in dependents) if unblocks else None
    is_waited_for = any(_owner(history.before, reference) for reference in owners(write.old))
    if is_waited_for and _references(history.oldest, write.old).keys() & _references(history.objects, write.old):
        return FOREGROUND in finalizers(write.new)
    return is_waited_for or {*finalizers(write.old)} <= {*finalizers(write.new)}


@converged()
def garbage_is_collected(history: History) -> bool:
    """No object names a deleted owner, or waits for the garbage collector although no dependent blocks it."""
    values = [value for kind in KINDS for value in history.objects.all(kind)]
    blocked = {reference["uid"] for value in values for reference in owners(value) if reference.get("blockOwnerDeletion")}
    waits = any(
        _is_leaving(value, "orphan") or (_is_leaving(value, FOREGROUND) and uid(value) not in blocked) for value in values
    )
    return not waits and all(
        _owner(history.objects, reference) for value in values if not is_deleted(value) for reference in owners(value)
    )


@on("pods", *KINDS)
def only_deleted_namespaces_are_emptied(write: Write, history: History) -> Finding:
    """The namespace controller deletes objects only in a namespace that is being deleted, and pods before all others."""
    if write.actor != NAMESPACES or not write.deletes:
        return None
    has_pods = any(value["kind"] == "Pod" for value in history.objects.within(namespace(write.value)))
    return is_deleted(history.objects.get("namespaces", namespace(write.value))) and (write.kind == "pods" or not has_pods)


@on("namespaces")
def namespaces_end_empty(write: Write, history: History) -> Finding:
    """A namespace is removed only when it has no objects."""
    return None if write.new or write.actor == "user" else not history.objects.within(name(write.value))


@on("namespaces", "persistentvolumeclaims", "persistentvolumes", "pods", "services")
def foreign_finalizers_stay(write: Write, _history: History) -> Finding:
    """A controller removes no finalizer of another."""
    before, after = ({*finalizers(value), *items(value, "spec", "finalizers")} for value in (write.old, write.new))
    foreign = {finalizer for finalizer in before if finalizer.startswith(FOREIGN)}
    return foreign <= after if foreign and write.actor != "user" else None


@on("pods", "replicasets", "jobs")
def deleted_owners_create_nothing(write: Write, history: History) -> Finding:
    """A workload that is being deleted creates no pod, ReplicaSet or Job."""
    if not write.creates or not controller(write.value):
        return None
    return any(not is_deleted(_owner(state, owners(write.value)[0])) for state in history.recent())


@on("secrets")
def tokens_stay(write: Write, history: History) -> Finding:
    """The token of a service account is deleted only if the account is deleted."""
    if write.actor == "user" or not write.deletes:
        return None
    annotations = write.value["metadata"]["annotations"]
    accounts = [state.get("serviceaccounts", annotations["kubernetes.io/service-account.name"]) for state in history.fresh()]
    return any(
        found is None or annotations.get("kubernetes.io/service-account.uid", uid(found)) != uid(found) for found in accounts
    )


@converged()
def namespaces_are_furnished(history: History) -> bool:
    """Each namespace has a default service account and the root certificates, and none is still being deleted."""
    objects = history.objects
    return all(
        not is_deleted(found)
        and objects.get("serviceaccounts", "default", name(found)) is not None
        and objects.get("configmaps", "kube-root-ca.crt", name(found)) is not None
        for found in objects.all("namespaces")
    )


@converged()
def roles_aggregate_what_they_select(history: History) -> bool:
    """An aggregated ClusterRole has the rules of the roles that it selects, and no others."""
    roles = history.objects.all("clusterroles")
    for role in roles:
        selectors = items(role, "aggregationRule", "clusterRoleSelectors")
        selected = [other for other in roles if any(selects(selector, labels(other)) for selector in selectors)]
        if selectors and {*map(repr, items(role, "rules"))} != {
            repr(rule) for other in selected for rule in items(other, "rules")
        }:
            return False
    return True


@converged()
def ephemeral_claims_go_with_their_pod(history: History) -> bool:
    """A claim that was made for an ephemeral volume is controlled by the pod that has the volume."""
    made = [write.value for write in history.writes if write.actor == "ephemeral-volume-controller"]
    pods = [history.objects.with_uid("pods", controller(claim)) for claim in made]
    return all(
        pod is not None and not is_deleted(pod) and name(claim) in claims(pod) for claim, pod in zip(made, pods, strict=True)
    )
