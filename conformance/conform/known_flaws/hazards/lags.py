"""The causes of hazards in which a watch lags, and nothing makes up for what its controller has decided meanwhile."""

from collections.abc import Mapping

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding
from kubeproof.conformance.conform.known_flaws.hazards.caches import find_caches, find_lag, is_withheld
from kubeproof.conformance.conform.known_flaws.hazards.interruptions import find_declaration
from kubeproof.conformance.conform.known_flaws.queries import get_witness, get_wrong, leaves
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    items,
    list_claim_names,
    name,
    namespace,
    node_of,
    owners,
    taints,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import freeze_state
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, Write
from kubeproof.conformance.systems.kubernetes.refinement.ownership import is_orphaning
from kubeproof.conformance.systems.kubernetes.rules.api import quotas_show_the_usage
from kubeproof.conformance.systems.kubernetes.rules.rule import list_mismatches
from kubeproof.conformance.systems.kubernetes.rules.volumes import ATTACHMENTS, CLAIMS, POD_LIST_SHARED, get_bound_volume

QUOTAS = "resourcequotas"
COUNTED = "pods", "configmaps", "secrets"

# ---- garbage collection


def misses_dependents(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether a write ends the orphaning of an owner, and its sender may have missed each remaining dependent."""
    position = get_witness(finding).position
    dependents = scene.get_state(position).list_dependents(uid(get_wrong(finding)))
    return bool(dependents) and all(_is_overlooked(dependent, position, scene) for dependent in dependents)


def was_not_orphaned(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether a deleted object still has its owner, whose orphaning has overlooked it."""
    return any(_is_overlooked(get_wrong(finding), position, scene) for position in range(get_witness(finding).position))


def _is_overlooked(dependent: Object, position: int, scene: Scene) -> bool:
    """Whether the write at a position ends the orphaning of an object's owner, and may have missed that it is a dependent."""
    ending = scene.history[position]
    if not is_orphaning(ending.old) or is_orphaning(ending.new) or not _depends(dependent, ending.value):
        return False
    return any(
        not _depends(scene.history[earlier].old, ending.value) and is_withheld(scene, earlier, position)
        for earlier in scene.list_positions(dependent)
    )


def _depends(dependent: Object | None, owner: Object) -> bool:
    return any(reference["uid"] == uid(owner) for reference in owners(dependent))


# ---- nodes and their volumes


def misses_heartbeats(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether an evicted pod's node is tainted, since it was declared unreachable while the watch of Leases has lagged."""
    witness = get_witness(finding)
    node = scene.objects.get("nodes", node_of(get_wrong(finding)), "")
    if node is None or witness.write is None:
        return False
    states = map(scene.get_state, range(witness.write.observed, witness.position + 1))
    if not any(taints(objects.get("nodes", name(node), ""), "NoExecute") for objects in states):
        return False
    declared = find_declaration(scene, node)
    return declared is not None and find_lag(scene, "leases", scene.recorded[declared].step) is not None


def attaches_for_former_pod(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether an attachment was created by a replica that may still have cached a pod with that volume on that node."""
    return _is_late(get_wrong(finding), scene)


def only_attaches_for_former_pods(_finding: KeyedFinding, scene: Scene) -> bool:
    """Whether there are attachments, all are such late ones, and no node lists further volumes."""
    attachments = scene.objects.all(ATTACHMENTS)
    listed = sum(len(items(node, "status", "volumesAttached")) for node in scene.objects.all("nodes"))
    return bool(attachments) and listed <= len(attachments) and all(_is_late(attachment, scene) for attachment in attachments)


def _is_late(attachment: Object, scene: Scene) -> bool:
    volume = at(attachment, "spec", "source", "persistentVolumeName")
    for position, write in enumerate(scene.history):
        if not leaves(write) or node_of(write.value) != node_of(attachment):
            continue
        objects = scene.get_state(position)
        claims = [objects.get(CLAIMS, claim, namespace(write.value)) for claim in list_claim_names(write.value)]
        is_missed = any(is_withheld(scene, position, created) for created in scene.list_positions(attachment, CREATES))
        if is_missed and volume in map(get_bound_volume, claims):
            return True
    return False


def reuses_pod_list(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether each pod of a released claim got its node while another claim awaited its release, and was not observed since."""
    witness = get_witness(finding)
    unobserved = [write.to_write() for write in scene.list_unobserved(witness.position)]
    placed = {uid(write.value) for write in unobserved if node_of(write.new) and not node_of(write.old)}
    return finding.code == POD_LIST_SHARED and all(uid(value) in placed for value in witness.values if value["kind"] == "Pod")


# ---- quotas


def counts_stale_cache(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether the last recount of a quota is right for a cache that a fault has kept stale."""
    witness = get_witness(finding)
    end = witness.position + 1 if witness.write else witness.position
    quota = next((value for value in witness.values if value["kind"] == "ResourceQuota"), None)
    if quota is None:
        return False
    for position in reversed(range(end)):
        write = scene.recorded[position]
        lags = {kind: start for kind in (QUOTAS, *COUNTED) if (start := find_lag(scene, kind, write.step)) is not None}
        if write.replica and uid(scene.history[position].value) == uid(quota):
            starts = dict.fromkeys(lags.keys() - {QUOTAS}, write.observed)
            return bool(starts) and _is_right_in_some_cache(quota, scene, starts, position + 1)
        if _starts_recount(scene.history[position], quota):
            # The controller has observed this, and has written nothing since its count equals its cached status.
            starts = dict.fromkeys((QUOTAS, *COUNTED), position + 1) | lags | {scene.history[position].kind: position + 1}
            return bool(lags) and _is_right_in_some_cache(quota, scene, starts, end)
    return False


def _starts_recount(write: Write, quota: Object) -> bool:
    if uid(write.value) == uid(quota):
        return bool(at(write.old, "spec") != at(write.new, "spec"))
    is_freed = write.kind in COUNTED and (write.new is None or leaves(write))
    return is_freed and namespace(write.value) == namespace(quota) and _counts(quota, write.kind)


def _counts(quota: Object, kind: str) -> bool:
    resources = at(quota, "spec", "hard") or {}
    return any(
        kind == ("pods" if resource.startswith("requests.") else resource.removeprefix("count/")) for resource in resources
    )


def _is_right_in_some_cache(quota: Object, scene: Scene, starts: Mapping[str, int], end: int) -> bool:
    for state in find_caches(scene, starts, end):
        cache = state.build_objects()
        mismatches = list_mismatches(quotas_show_the_usage.holds(None, freeze_state(cache, (QUOTAS, *COUNTED))))
        wrong = [uid(mismatch.about) for mismatch in mismatches if mismatch.about]
        if at(cache.get_by_uid(QUOTAS, uid(quota)), "status", "used") and uid(quota) not in wrong:
            return True
    return False
