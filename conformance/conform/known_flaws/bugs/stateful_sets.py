"""The known bugs of the StatefulSet controller."""

from collections.abc import Iterator

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding, excuses, until
from kubeproof.conformance.conform.known_flaws.queries import get_wrong, has_rejection, list_withheld
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.run.results.findings import ALL_RELEASES
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    items,
    list_claim_names,
    name,
    namespace,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.replicas import get_spec_replicas
from kubeproof.impl.release import Behaviour


@excuses(
    "claims_follow_the_policy",
    releases=until(Behaviour.OWN_WRITES_AWAITED),
    see="generated-plans.md#a-statefulset-does-not-own-a-claim-that-its-cache-gets-late",
)
def own_claim_is_unobserved(finding: KeyedFinding, scene: Scene) -> bool:
    """A claim that its StatefulSet observes only after the last sync gets no owner, despite the retention policy."""
    for position in range(scene.start, len(scene.recorded)):
        if not scene.recorded[position].replica:
            continue
        if any(write.key == finding.objects[0] and write.replica and not write.old for write in list_withheld(scene, position)):
            return True
    return False


@excuses(
    "ordinals_are_complete",
    releases=ALL_RELEASES,
    see="generated-plans.md#a-statefulset-waits-for-its-backoff-when-a-name-becomes-free",
)
def freed_name_starts_no_sync(finding: KeyedFinding, scene: Scene) -> bool:
    """A StatefulSet waits for its backoff, of up to 1,000 s, after a foreign pod with the name of its own is removed."""
    return any(
        write.kind == "pods" and name(write.value) == pod_name and controller(write.value) != uid(get_wrong(finding))
        for write, pod_name in _pair_removals_with_missing_pods(finding, scene)
    )


@excuses(
    "ordinals_are_complete",
    "broken_ordinals_are_repaired",
    releases=ALL_RELEASES,
    see="generated-plans.md#a-statefulset-is-stuck-on-an-adopted-pod-without-its-claim",
)
def adopted_pod_lacks_claim(finding: KeyedFinding, scene: Scene) -> bool:
    """A StatefulSet is stuck if it adopts a pod without one of its claims, since it tries to add a volume to that pod."""
    stateful_set = get_wrong(finding)
    for pod in scene.objects.list_controlled("pods", uid(stateful_set)):
        lacking = _name_claims(stateful_set, name(pod)).difference(list_claim_names(pod))
        if lacking and has_rejection(scene, Key("pods", namespace(pod), name(pod)), "spec"):
            return True
    return False


@excuses("ordinals_are_complete", releases=ALL_RELEASES, see="statefulset-missing-pod.md")
def removed_claim_starts_no_sync(finding: KeyedFinding, scene: Scene) -> bool:
    """A StatefulSet that has waited for the removal of a claim does not notice it, and stays a pod short."""
    return any(
        write.kind == "persistentvolumeclaims" and name(write.value) in _name_claims(get_wrong(finding), pod_name)
        for write, pod_name in _pair_removals_with_missing_pods(finding, scene)
    )


def _pair_removals_with_missing_pods(finding: KeyedFinding, scene: Scene) -> Iterator[tuple[Write, str]]:
    """Yield each recent removal in a StatefulSet's namespace, with the name of each pod that it has lacked then and lacks now."""
    stateful_set = get_wrong(finding)
    missing = _name_missing_pods(uid(stateful_set), scene.objects)
    for position, write in enumerate(scene.history[scene.start :], scene.start):
        if write.new is None and namespace(write.value) == namespace(stateful_set):
            for pod_name in missing & _name_missing_pods(uid(stateful_set), scene.get_state(position)):
                yield write, pod_name


def _name_missing_pods(owner: str, objects: Objects) -> set[str]:
    stateful_set = objects.get_by_uid("statefulsets", owner)
    if stateful_set is None:
        return set()
    start = at(stateful_set, "spec", "ordinals", "start") or 0
    wanted = {f"{name(stateful_set)}-{start + index}" for index in range(get_spec_replicas(stateful_set))}
    return wanted.difference(map(name, objects.list_controlled("pods", owner)))


def _name_claims(stateful_set: Object, pod_name: str) -> set[str]:
    return {f"{name(template)}-{pod_name}" for template in items(stateful_set, "spec", "volumeClaimTemplates")}
