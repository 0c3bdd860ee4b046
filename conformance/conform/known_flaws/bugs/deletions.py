"""The known bugs by which a pod is deleted wrongly, or not in time."""

from collections.abc import Sequence

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding, excuses
from kubeproof.conformance.conform.known_flaws.queries import get_witness, get_wrong, list_withheld
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.run.results.findings import ALL_RELEASES
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, find_tolerations, node_of, taints, uid
from kubeproof.conformance.systems.kubernetes.objects.states import Objects


@excuses(
    "victims_have_lower_priority",
    "ordinals_end_in_order",
    "stateful_set",
    releases=ALL_RELEASES,
    see="generated-plans.md#a-victim-is-deleted-by-its-name",
)
def namesake_is_deleted(finding: KeyedFinding, scene: Scene) -> bool:
    """The scheduler and StatefulSets delete a pod by its name, so with a stale cache they hit its successor."""
    position = get_witness(finding).position
    deletion = scene.recorded[position]
    return deletion.verb == "delete" and any(
        write.key == deletion.key and not write.new for write in list_withheld(scene, position)
    )


@excuses(
    "intolerant_pods_are_evicted",
    releases=ALL_RELEASES,
    see="generated-plans.md#a-second-taint-does-not-shorten-the-time-until-an-eviction",
)
def first_timer_stays(finding: KeyedFinding, scene: Scene) -> bool:
    """A pod that waits for its eviction keeps that time when its node gets a taint that it tolerates for a shorter one."""
    pod = get_wrong(finding)
    present = _list_evicting_taints(pod, scene.objects)
    for position in reversed(range(len(scene.history) + 1)):
        objects = scene.get_state(position)
        earlier = _list_evicting_taints(pod, objects)
        if not _has_timer(objects.get_by_uid("pods", uid(pod)), earlier):
            return False
        if earlier != present:
            return True
    return False


def _list_evicting_taints(pod: Object, objects: Objects) -> list[Object]:
    return taints(objects.get("nodes", node_of(pod), ""), "NoExecute")


def _has_timer(pod: Object | None, evicting: Sequence[Object]) -> bool:
    """Whether a bound pod tolerates all these taints, but not forever."""
    if pod is None or not node_of(pod):
        return False
    matching = [find_tolerations(pod, taint) for taint in evicting]
    return all(matching) and any("tolerationSeconds" in tolerations[0] for tolerations in matching)
