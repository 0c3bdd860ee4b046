"""The known races between two controllers. Only a whole cluster shows them, since a generated plan tests one of the two."""

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding, excuses
from kubeproof.conformance.conform.known_flaws.queries import get_witness
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.run.results.findings import ALL_RELEASES
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, controller, finalizers, uid
from kubeproof.conformance.systems.kubernetes.rules.ownership import ORPHAN


@excuses(
    "owners_wait_for_dependents",
    "ownership",
    releases=ALL_RELEASES,
    see="garbage-collector-stale-graph.md#an-orphaned-slice-gets-its-owner-back",
)
def orphaned_slice_is_taken_back(finding: KeyedFinding, scene: Scene) -> bool:
    """An EndpointSlice that the garbage collector has just orphaned gets its owner back, and the collector does not notice."""
    position = get_witness(finding).position
    write = scene.history[position]
    if ORPHAN not in finalizers(write.old) or ORPHAN in finalizers(write.new):
        return False
    owner = uid(write.value)
    dependents = scene.get_state(position).list_dependents(owner)
    return bool(dependents) and all(_is_released_slice(dependent, owner, scene, position) for dependent in dependents)


def _is_released_slice(dependent: Object, owner: str, scene: Scene, position: int) -> bool:
    """Whether it is an EndpointSlice that has lost its owner before a position, while that owner was orphaning."""
    for earlier in scene.list_positions(dependent):
        write = scene.history[earlier]
        is_release = write.kind == "endpointslices" and controller(write.old) == owner and write.new and not controller(write.new)
        if earlier < position and is_release:
            orphaning = scene.get_state(earlier).get_by_uid(scene.history[position].kind, owner)
            if ORPHAN in finalizers(orphaning):
                return True
    return False


RACES = (orphaned_slice_is_taken_back,)
