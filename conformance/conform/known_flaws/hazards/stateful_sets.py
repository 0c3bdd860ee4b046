"""The causes of the hazards of a StatefulSet's claims and revisions."""

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding
from kubeproof.conformance.conform.known_flaws.hazards.caches import find_lag, is_withheld
from kubeproof.conformance.conform.known_flaws.hazards.rivals import is_misled
from kubeproof.conformance.conform.known_flaws.queries import get_witness, get_wrong
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    items,
    list_claim_names,
    name,
    namespace,
    owners,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES
from kubeproof.conformance.systems.kubernetes.rules.replicas import get_spec_replicas
from kubeproof.conformance.systems.kubernetes.rules.volumes import CLAIMS

AWAITS_OWN_CLAIMS = (1, 36)
"""From this release on, a sync fails while the cache lacks the controller's own write of a claim."""


def keeps_current_revision(finding: KeyedFinding, _scene: Scene) -> bool:
    """Whether a status leaves the current revision as it was, instead of naming a wrong one."""
    write = get_witness(finding).write
    return write is not None and at(write.old, "status", "currentRevision") == at(write.new, "status", "currentRevision")


def follows_condemned_pod(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether a claim is collected along with its pod, which a misled replica has deleted."""
    witness = get_witness(finding)
    if witness.write is None or witness.write.replica:
        return False
    pods = {owner["uid"] for owner in owners(get_wrong(finding))}
    return any(
        write.deletes and uid(write.value) in pods and is_misled(scene, position, "stateful_set")
        for position, write in enumerate(scene.history[: witness.position])
    )


def misses_event_of_claim(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether a StatefulSet waits for something that has happened to one of its claims."""
    stateful_set = get_wrong(finding)
    if _backs_off(stateful_set, scene):
        return True
    if finding.code == "missing-claim":
        return _has_lost_claim(stateful_set, finding.objects[1].name, scene)
    # The finding of an invariant has no code.
    return finding.code in ("", "ordinals") and _is_short_after_removal(stateful_set, scene)


def misses_claim(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether each surplus claim was unobserved when its pod was deleted. Without any, an event of a claim must be missed."""
    stateful_set = get_wrong(finding)
    wanted = {claim for pod_name in _name_pods(stateful_set) for claim in _name_claims(stateful_set, pod_name)}
    surplus = [claim for claim in scene.objects.all(CLAIMS, namespace(stateful_set)) if name(claim) not in wanted]
    if not surplus:
        return misses_event_of_claim(finding, scene)
    return _backs_off(stateful_set, scene) or all(_is_left_behind(claim, scene) for claim in surplus)


def _is_short_after_removal(stateful_set: Object, scene: Scene) -> bool:
    """Whether the first missing pod has waited for the removal of its claim. The later ones may wait for that pod."""
    present = {*map(name, scene.objects.list_controlled("pods", uid(stateful_set)))}
    missing = [pod_name for pod_name in _name_pods(stateful_set) if pod_name not in present]
    return bool(missing) and _has_lost_claim(stateful_set, missing[0], scene)


def _has_lost_claim(stateful_set: Object, pod_name: str, scene: Scene) -> bool:
    """Whether a pod's claim was removed, and no change of the StatefulSet's spec has started a sync since."""
    for write in reversed(scene.history):
        if uid(write.value) == uid(stateful_set) and at(write.old, "spec") != at(write.new, "spec"):
            # That sync may still have had the claim in its cache.
            if find_lag(scene, CLAIMS, scene.first_step) is None:
                return False
        elif write.kind == CLAIMS and namespace(write.value) == namespace(stateful_set):
            if name(write.value) in _name_claims(stateful_set, pod_name):
                return write.new is None
    return False


def _backs_off(stateful_set: Object, scene: Scene) -> bool:
    """Whether the leader has written a claim of a StatefulSet while its watch of claims has lagged."""
    if scene.release is None or scene.release < AWAITS_OWN_CLAIMS:
        return False
    prefixes = _name_claims(stateful_set, name(stateful_set))
    for write in scene.recorded[scene.start :]:
        is_its_claim = write.key[:2] == (CLAIMS, namespace(stateful_set)) and write.key.name.rpartition("-")[0] in prefixes
        if write.point and is_its_claim and find_lag(scene, CLAIMS, write.step) is not None:
            return True
    return False


def _is_left_behind(claim: Object, scene: Scene) -> bool:
    """Whether a claim's creation and the deletion of its pod have crossed: the sender of the later one has missed the other."""
    deletions = [
        position
        for position, write in enumerate(scene.history)
        if write.kind == "pods" and write.deletes and name(claim) in list_claim_names(write.value)
    ]
    return any(
        is_withheld(scene, creation, deletion) or is_withheld(scene, deletion, creation)
        for creation in scene.list_positions(claim, CREATES)
        for deletion in deletions
    )


def _name_pods(stateful_set: Object) -> list[str]:
    start = at(stateful_set, "spec", "ordinals", "start") or 0
    return [f"{name(stateful_set)}-{start + index}" for index in range(get_spec_replicas(stateful_set))]


def _name_claims(stateful_set: Object, pod_name: str) -> set[str]:
    return {f"{name(template)}-{pod_name}" for template in items(stateful_set, "spec", "volumeClaimTemplates")}
