"""The causes for properties of pods that a misled write (rivals.py) breaks only later, or along with other writes."""

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding
from kubeproof.conformance.conform.known_flaws.hazards.rivals import is_misled, misses_rival
from kubeproof.conformance.conform.known_flaws.queries import get_witness, get_wrong
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    finalizers,
    is_active,
    items,
    node_of,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES


def has_misled_twin(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether all pods of a node but one were created by a replica that has missed another."""
    objects = scene.get_state(get_witness(finding).position + 1)
    twins = [*filter(is_active, objects.list_on_node("pods", node_of(get_wrong(finding))))]
    return sum(not _is_surplus(scene, pod, "one_daemon_per_node") for pod in twins) <= 1 < len(twins)


def follows_misled_deletion(finding: KeyedFinding, scene: Scene, like: str) -> bool:
    """Whether a replica deletes the last serving pod, and that or a deletion that it has not observed is misled."""
    witness = get_witness(finding)
    if not (witness.write and witness.write.replica):
        return False
    for position in range(witness.write.observed, witness.position + 1):
        write = scene.history[position]
        if write.deletes and controller(write.value) == controller(get_wrong(finding)) and is_misled(scene, position, like):
            return True
    return False


def counts_success_again(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether each Job has no more surplus successes than misled replicas have listed for counting."""
    end = get_witness(finding).position + 1
    objects = scene.get_state(end)
    for job in objects.all("jobs"):
        successes = sum(at(pod, "status", "phase") == "Succeeded" for pod in objects.list_controlled("pods", uid(job)))
        for position in scene.list_positions(job):
            write = scene.history[position]
            before, after = (
                {*items(value, "status", "uncountedTerminatedPods", "succeeded")} for value in (write.old, write.new)
            )
            if position < end and after - before and is_misled(scene, position, "job"):
                successes += len(after - before)
        if (at(job, "status", "succeeded") or 0) > successes:
            return False
    return True


def misses_rival_or_releases_pod(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether a write for a Job is misled, or removes the finalizer of a pod that a misled write has made superfluous."""
    if finding.guard and finding.guard.action in ("untrack", "delete_surplus"):
        pod = get_wrong(finding)
        position = get_witness(finding).position
        # Of too many running pods, the controller may give up any.
        others = scene.get_state(position).list_unsettled_pods(controller(pod)) if is_active(pod) else []
        if any(_is_superfluous(scene, candidate, position) for candidate in (pod, *others)):
            return True
    return misses_rival(finding, scene)


def outlives_its_job(_finding: KeyedFinding, scene: Scene) -> bool:
    """Whether a misled write has made each pod with a finalizer superfluous."""
    return all(_is_superfluous(scene, pod, len(scene.history)) for pod in filter(finalizers, scene.objects.all("pods")))


def _is_superfluous(scene: Scene, pod: Object, end: int) -> bool:
    """Whether a misled replica has created a pod, or has miscounted its Job before a position."""
    updates = [position for position in range(end) if uid(scene.history[position].value) == controller(pod)]
    return _is_surplus(scene, pod, "job") or any(is_misled(scene, position, "job") for position in updates)


def _is_surplus(scene: Scene, pod: Object, property_: str) -> bool:
    return any(is_misled(scene, position, property_) for position in scene.list_positions(pod, CREATES))
