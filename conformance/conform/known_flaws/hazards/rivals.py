"""The cause of most hazards: a replica has done what is right for its cache, which lacks the write of a rival.

Controllers remember their own writes until their caches have them, by expectations or by assumed pods. Nothing accounts for a
*rival* write: one of another leader, or an own one whose response was lost. So a wrong write is excused if its sender may have
missed a rival write to the same workload or node, and the same property allows it in a cache that the sender may have had.
"""

from collections.abc import Sequence

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding
from kubeproof.conformance.conform.known_flaws.hazards.caches import allows, find_caches, list_lacking, list_read_kinds
from kubeproof.conformance.conform.known_flaws.queries import get_witness
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.systems.kubernetes.objects.fields import controller, is_deleted, name, namespace, node_of, uid
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, Write


def misses_rival(finding: KeyedFinding, scene: Scene, like: str = "") -> bool:
    """Whether the write of a finding is misled. An invariant names the rule or specification that it is `like`."""
    witness = get_witness(finding)
    return witness.write is not None and is_misled(scene, witness.position, like or finding.property)


def is_misled(scene: Scene, position: int, property_: str) -> bool:
    """Whether the write at a position violates a rule or a specification only for want of what a rival has done."""
    write = scene.history[position]
    if not has_rival(scene, position) or allows(property_, write, scene.get_state(position)):
        return False
    starts = dict.fromkeys(list_read_kinds(property_), scene.recorded[position].observed)
    if scene.recorded[position].verb == "update":
        starts[write.kind] = _find_proven(scene, position)
    for state in find_caches(scene, starts, position):
        cache = state.build_objects()
        for remembered in _list_remembered(scene, position, list_lacking(state)):
            cache = _apply(cache, remembered)
        if _is_right(property_, write, cache):
            return True
    return False


def has_rival(scene: Scene, position: int) -> bool:
    """Whether a replica has made the write at a position, and may have missed a rival write to the same workload or node."""
    write = scene.recorded[position]
    if not write.replica:
        return False
    concerns = _list_concerns(scene.history[position])
    for earlier in range(write.observed, position):
        is_rival = scene.recorded[earlier].replica not in (0, write.replica) or is_unacknowledged(scene, earlier)
        if is_rival and concerns & _list_concerns(scene.history[earlier]):
            return True
    return False


def is_unacknowledged(scene: Scene, position: int) -> bool:
    """Whether the response to the write at a position was lost."""
    return any(fault.kind == "lose-response" and reached == position + 1 for fault, reached in scene.faults.items())


def _find_proven(scene: Scene, position: int) -> int:
    """Return how far the watch of an updated object has got. The update has the version that another party has written last."""
    write = scene.recorded[position]
    for earlier in reversed(range(write.observed, position)):
        if scene.recorded[earlier].key == write.key and scene.recorded[earlier].replica != write.replica:
            return earlier + 1
    return write.observed


def _list_concerns(write: Write) -> set[str]:
    """Return the node of a binding, or else the UIDs of the written object and of its workload."""
    if write.change == BINDS:
        return {node_of(write.new)}
    return {uid(write.value), controller(write.value)} - {""}


def _list_remembered(scene: Scene, position: int, lacking: Sequence[int]) -> list[Write]:
    """Return the sender's own writes of other pods for which it must account, although its cache lacks them."""
    write = scene.recorded[position]
    own = []
    foreign = []
    for earlier in range(write.observed, position):
        other = scene.history[earlier]
        if other.kind != "pods" or scene.recorded[earlier].key == write.key:
            continue
        is_own = scene.recorded[earlier].replica == write.replica and not is_unacknowledged(scene, earlier)
        if is_own and earlier in lacking:
            own.append(other)
        elif not is_own and earlier not in lacking and controller(other.value) in _list_concerns(scene.history[position]):
            foreign.append(other)
    # Expectations are only counters, so each event about another pod of the workload fulfils one.
    creations = [other for other in own if other.creates][sum(other.creates for other in foreign) :]
    deletions = [other for other in own if other.deletes][sum(is_deleted(other.new) for other in foreign) :]
    return [*creations, *deletions, *(other for other in own if other.change == BINDS)]


def _apply(cache: Objects, write: Write) -> Objects:
    if write.new:
        return cache.include(write.kind, [write.new])
    return cache.exclude(write.kind, [write.value])


def _is_right(property_: str, write: Write, cache: Objects) -> bool:
    """Whether a property allows a write in a cache. A deletion means the cached object, and an update the stored one."""
    if write.old is None:
        return allows(property_, write, cache)
    if not write.deletes:
        return allows(property_, write, cache.include(write.kind, [write.old]))
    cached = cache.get(write.kind, name(write.old), namespace(write.old))
    if cached is None or is_deleted(cached):
        return False
    terminating = cached | {"metadata": cached["metadata"] | {"deletionTimestamp": cached["metadata"]["creationTimestamp"]}}
    return allows(property_, write._replace(old=cached, new=terminating), cache)
