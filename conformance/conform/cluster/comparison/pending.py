"""Compares a cluster's scheduler with that of the reference, by the pods that it leaves pending at rest.

A scheduler may choose any node that fits. So the reference is asked only whether it would do anything for a pending pod. Whether
a binding was allowed is left to the rules, and the choice of victims to preemption.py.

Of two waiting pods either may be bound, since a pod can pass a more important one that is in its backoff.
"""

from collections.abc import Mapping, Sequence

from kubeproof.conformance.conform.cluster.trace.completion import Fields
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    REQUIRED,
    Object,
    at,
    is_active,
    is_deleted,
    list_claim_names,
    name,
    namespace,
    node_of,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.rules.placement import is_for_scheduler
from kubeproof.conformance.systems.kubernetes.rules.rule import Check, Mismatch
from kubeproof.conformance.systems.kubernetes.rules.volumes import ATTACHMENTS, CLAIMS, VOLUMES, get_bound_volume
from kubeproof.impl.release import Release
from kubeproof.impl.scheduler.framework import Decision, PodInfo, Snapshot, schedule
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE

OF_PLACEMENT = ("nodes", "pods", "namespaces")
OF_STORAGE = (CLAIMS, VOLUMES, "storageclasses", "csinodes", ATTACHMENTS)
NO_PROVISIONER = "kubernetes.io/no-provisioner"
RESOURCES = "NodeResourcesFit"


def compare_pending(pod: Object, history: History, release: Release, _fields: Fields) -> Check:
    """Expect that the reference would neither bind a pod that is pending at rest, nor preempt for it."""
    objects = history.objects
    if node_of(pod) or not is_active(pod) or not is_for_scheduler(pod, history):
        return None
    if pod["spec"].get("resourceClaims") or _awaits_storage(pod, objects) or _may_be_overlooked(pod, history):
        return None
    kinds = (*OF_PLACEMENT, *OF_STORAGE) if list_claim_names(pod) else OF_PLACEMENT
    lists = {kind: objects.all(kind) for kind in kinds}
    decision = decide(pod, lists, release)
    if decision.node:
        return Mismatch(f"a node such as {decision.node}, as in the reference", "none", pod, "pods binding")
    chosen = decision.post_filter and decision.post_filter.chosen
    victims = [victim.name for victim in chosen.victims if not victim.is_terminating] if chosen else []
    staying = [other for other in lists["pods"] if not is_deleted(other)]
    # The scheduler may have chosen other victims, which have not ended yet.
    if not victims or decide(pod, lists | {"pods": staying}, release).node:
        return True
    # Kubernetes tries a pod again only after a change that concerns the first filter that has rejected it. So a pod that waits
    # for a port overlooks that the room for a preemption has become free.
    if RESOURCES not in decision.rejected_by and _has_later_change(pod, history):
        return None
    expected = f"the preemption of pods such as {', '.join(victims)}, as in the reference"
    return Mismatch(expected, "none", pod, "pods preemption")


def decide(pod: Object, lists: Mapping[str, Sequence[Object]], release: Release) -> Decision:
    """Return what the reference does for a pod, given the objects of each kind. It takes the first node that fits."""
    profile = DEFAULT_PROFILE._replace(release=release, pre_score=(), score=())
    return schedule(profile, PodInfo(pod), Snapshot.of_lists(lists))


def _awaits_storage(pod: Object, objects: Objects) -> bool:
    """Whether a claim of a pod may wait for a provisioner, or for the binder after the scheduler has chosen its volume."""
    for claim_name in list_claim_names(pod):
        claim = objects.get(CLAIMS, claim_name, namespace(pod))
        if not claim or get_bound_volume(claim):
            continue
        its_class = objects.get("storageclasses", claim["spec"].get("storageClassName") or "", "")
        references = [at(volume, "spec", "claimRef") or {} for volume in objects.all(VOLUMES)]
        is_reserved = any((each.get("namespace"), each.get("name")) == (namespace(pod), claim_name) for each in references)
        if is_reserved or at(its_class, "provisioner") != NO_PROVISIONER:
            return True
    return False


def _may_be_overlooked(pod: Object, history: History) -> bool:
    """Whether Kubernetes may not have tried a pod again after a change.

    It overlooks some changes that concern affinities and spreads (findings/kube-scheduler-changes-overlooked.md). The rule
    `pods_that_fit_are_bound` tells these from other omissions.
    """
    pods = history.store.latest["pods"]
    own = pods[namespace(pod), name(pod)]
    is_relabelled = own.write.old and own.write.old["metadata"].get("labels") != pod["metadata"].get("labels")
    has_changed = bool(is_relabelled) or _has_later_change(pod, history)
    return has_changed and any(_depends_on_peers(version.write.value) for version in pods.values())


def _has_later_change(pod: Object, history: History) -> bool:
    """Whether a pod or a node has changed since the last write of a pod."""
    latest = history.store.latest
    own = latest["pods"][namespace(pod), name(pod)]
    return any(version.number > own.number for kind in ("pods", "nodes") for version in latest[kind].values())


def _depends_on_peers(pod: Object) -> bool:
    terms = [at(pod, "spec", "affinity", kind, REQUIRED) for kind in ("podAffinity", "podAntiAffinity")]
    return any(terms) or bool(pod["spec"].get("topologySpreadConstraints"))
