"""The known bugs by which the scheduler does not try a pending pod again, although it fits."""

from kubeproof.conformance.conform.known_flaws.bugs.openings import list_openings
from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding, excuses, until
from kubeproof.conformance.conform.known_flaws.queries import get_wrong, leaves
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.run.results.findings import ALL_RELEASES
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    REQUIRED,
    Object,
    at,
    has_ended,
    items,
    labels,
    node_of,
    selects,
    selects_node,
    uid,
)
from kubeproof.conformance.systems.kubernetes.rules.placement import affinity_is_kept, anti_affinity_is_kept, skew_is_kept
from kubeproof.impl.release import Behaviour

UNBOUND = "pods_that_fit_are_bound"
OVERLOOKED = "kube-scheduler-changes-overlooked.md"


@excuses(UNBOUND, releases=ALL_RELEASES, see="kube-scheduler-spread-terminating.md")
def spread_overlooks_termination(finding: KeyedFinding, scene: Scene) -> bool:
    """A pod that waits for its spread is not retried when another starts to terminate, although that no longer counts."""
    return any(write.kind == "pods" and write.deletes and write.new for _, write in list_openings(finding, scene, skew_is_kept))


@excuses(UNBOUND, releases=ALL_RELEASES, see=OVERLOOKED)
def spread_overlooks_selected_label(finding: KeyedFinding, scene: Scene) -> bool:
    """A pod that waits for its spread is not retried when a node gains or loses a label that the pod selects."""
    return any(
        write.kind == "nodes" and write.old and write.new and selects_node(pod, write.old) != selects_node(pod, write.new)
        for pod, write in list_openings(finding, scene, skew_is_kept)
    )


@excuses(UNBOUND, releases=until(Behaviour.REPELLED_PODS_REQUEUED), see=OVERLOOKED)
def repelling_pod_leaves(finding: KeyedFinding, scene: Scene) -> bool:
    """A pod is not retried when another leaves whose anti-affinity has repelled it (kubernetes#134393)."""
    return any(leaves(write) and _list_terms(write.value) for _, write in list_openings(finding, scene, anti_affinity_is_kept))


@excuses(UNBOUND, releases=until(Behaviour.REPELLED_PODS_REQUEUED), see=OVERLOOKED)
def affinity_overlooks_own_labels(finding: KeyedFinding, scene: Scene) -> bool:
    """A pod that an affinity or an anti-affinity rejects is not retried when its own labels change (kubernetes#135394)."""
    return any(
        uid(write.value) == uid(pod) for pod, write in list_openings(finding, scene, affinity_is_kept, anti_affinity_is_kept)
    )


@excuses(UNBOUND, releases=until(Behaviour.ANY_ANTI_AFFINITY_TERM_REQUEUES), see=OVERLOOKED)
def anti_affinity_needs_all_terms(finding: KeyedFinding, scene: Scene) -> bool:
    """A pod is not retried after a change that concerns only one of several terms of an anti-affinity (kubernetes#139161)."""
    return any(
        write.kind == "pods" and max(len(_list_terms(pod)), len(_list_terms(write.value))) > 1
        for pod, write in list_openings(finding, scene, anti_affinity_is_kept)
    )


@excuses(UNBOUND, releases=ALL_RELEASES, see=OVERLOOKED)
def affinity_overlooks_namespace_labels(finding: KeyedFinding, scene: Scene) -> bool:
    """A pod is not retried after a change of a pod that an affinity term selects by the labels of its namespace."""
    for pod, write in list_openings(finding, scene, affinity_is_kept, anti_affinity_is_kept):
        terms = [*_list_terms(pod, "podAffinity"), *_list_terms(pod), *_list_terms(write.value)]
        if write.kind == "pods" and any(term.get("namespaceSelector") for term in terms):
            return True
    return False


@excuses(UNBOUND, releases=ALL_RELEASES, see=OVERLOOKED)
def affinity_overlooks_last_peer(finding: KeyedFinding, scene: Scene) -> bool:
    """A pod with an affinity to its own kind is not retried when the last other such pod stops counting (kubernetes#141354)."""
    for pod, write in list_openings(finding, scene, affinity_is_kept):
        terms = _list_terms(pod, "podAffinity")
        if write.kind == "nodes":
            has_left = any(term["topologyKey"] in labels(write.old).keys() - labels(write.new).keys() for term in terms)
        else:
            has_left = bool(node_of(write.old)) and all(selects(term["labelSelector"], labels(write.old)) for term in terms)
        if has_left:
            return True
    return False


@excuses(UNBOUND, releases=ALL_RELEASES, see=OVERLOOKED)
def anti_affinity_overlooks_nodes(finding: KeyedFinding, scene: Scene) -> bool:
    """A pod that the anti-affinity of another repels is not retried when a node is relabelled or deleted."""
    for pod, write in list_openings(finding, scene, anti_affinity_is_kept):
        # The hint reads only the terms of the pending pod, and gets no deletions.
        keys = [term["topologyKey"] for term in _list_terms(pod)]
        is_noticed = write.creates or any(labels(write.old).get(key) != labels(write.new).get(key) for key in keys)
        if write.kind == "nodes" and not (write.new and is_noticed):
            return True
    return False


@excuses(UNBOUND, releases=ALL_RELEASES, see="generated-plans.md#a-preemptor-waits-if-its-victim-ends-first")
def victim_ends_first(finding: KeyedFinding, scene: Scene) -> bool:
    """A pod is not retried if its victim ends or is removed before the scheduler has deleted it."""
    pod = get_wrong(finding)
    writes = scene.recorded[scene.start :]
    victims = [write.old for write in writes if write.replica and write.old and has_ended(write.old)]
    missing = {error.key for error in scene.errors if error.code == 404 and error.step >= scene.first_step}
    victims += [write.old for write in writes if write.key in missing and write.old and not write.new]
    return any(
        node_of(victim) == at(pod, "status", "nominatedNodeName") and _get_priority(victim) < _get_priority(pod)
        for victim in victims
    )


def _get_priority(pod: Object) -> int:
    return at(pod, "spec", "priority") or 0


def _list_terms(pod: Object, kind: str = "podAntiAffinity") -> list[Object]:
    return items(pod, "spec", "affinity", kind, REQUIRED)
