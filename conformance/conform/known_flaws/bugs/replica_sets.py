"""The known bugs of the ReplicaSet controller."""

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding, excuses
from kubeproof.conformance.conform.known_flaws.queries import get_wrong
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.run.results.findings import ALL_RELEASES
from kubeproof.conformance.systems.kubernetes.objects.fields import controller, uid


@excuses(
    "replicas_are_reached",
    releases=ALL_RELEASES,
    see="generated-plans.md#a-replicaset-waits-for-a-deletion-that-it-cannot-observe",
)
def deletion_of_orphan_is_awaited(finding: KeyedFinding, scene: Scene) -> bool:
    """A ReplicaSet stops scaling if a pod loses its owner reference just before the controller deletes it."""
    owner = uid(get_wrong(finding))
    leader = max(write.replica for write in scene.recorded)  # A successor starts without expectations.
    is_waiting = False
    for position, write in enumerate(scene.history):
        if scene.recorded[position].replica != leader or write.actor != "replicaset-controller":
            continue
        if write.creates and controller(write.new) == owner:
            is_waiting = False
        elif write.deletes and not controller(write.old):
            cached = [earlier.old for earlier in scene.list_unobserved(position) if earlier.key == scene.recorded[position].key]
            if owner in map(controller, cached):
                is_waiting = True
    return is_waiting
