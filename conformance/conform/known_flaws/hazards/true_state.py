"""The causes of the hazards in which a controller does what its own rules allow, but not what users rely on.

Their properties are about the true state: those of rules/true_state.py, and those about attachments.
"""

from fnmatch import fnmatchcase
from itertools import combinations

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding
from kubeproof.conformance.conform.known_flaws.hazards.caches import allows, find_caches, list_read_kinds
from kubeproof.conformance.conform.known_flaws.hazards.lags import attaches_for_former_pod
from kubeproof.conformance.conform.known_flaws.queries import get_witness, get_wrong
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.operators.harness.inputs import Fault
from kubeproof.conformance.operators.hazards import CONDITIONS_BY_FAULT, Condition
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    has_ended,
    items,
    list_claim_names,
    name,
    namespace,
    node_of,
    owners,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES
from kubeproof.conformance.systems.kubernetes.rules.identities import deletes_claims
from kubeproof.conformance.systems.kubernetes.rules.volumes import (
    CLAIMS,
    VOLUMES,
    get_attached_volume,
    get_bound_volume,
    list_attachments,
)


def is_right_for_its_cache(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether the rule of a finding allows its write without some writes that the sender may not have observed.

    That needs no fault: a change can always land between a controller's decision and its request.
    """
    position = get_witness(finding).position
    starts = dict.fromkeys(list_read_kinds(finding.property), scene.recorded[position].observed)
    caches = find_caches(scene, starts, position)
    return any(allows(finding.property, scene.history[position], state.build_objects()) for state in caches)


# ---- attachments


def attaches_for_pod(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether an attachment is created for a pod on its node. The controller asks only the volume whether it can be shared."""
    return _is_for_pod(get_witness(finding).position, scene)


def overlooks_other_attachment(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether each further attachment of a volume is for a pod, and was created by a leader that has not counted the others."""
    if finding.code != "nodes":
        return False
    attachments = _sort_attachments(get_wrong(finding), get_witness(finding).position + 1, scene)
    return all(_is_overlooked(earlier, later, scene) for earlier, later in combinations(attachments, 2))


def is_late_or_blocked(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether an unused attachment is a former leader's, or its deletion waits for one that was created although it exists.

    The controller runs one operation at a time for such a volume, and the new attachment cannot succeed beside the old one.
    """
    unused = get_wrong(finding)
    pending = [other for other in _sort_attachments(unused, len(scene.history), scene) if not at(other, "status", "attached")]
    is_blocked = any(uid(other) != uid(unused) and _is_overlooked(unused, other, scene) for other in pending)
    return is_blocked or attaches_for_former_pod(finding, scene)


def _sort_attachments(attachment: Object, position: int, scene: Scene) -> list[Object]:
    """Return all attachments of the same volume at a position, in the order of their creation."""
    attachments = list_attachments(scene.get_state(position), get_attached_volume(attachment))
    return sorted(attachments, key=lambda each: scene.list_positions(each, CREATES))


def _is_overlooked(earlier: Object, later: Object, scene: Scene) -> bool:
    """Whether an attachment was created for a pod, by a replica whose memory lacks an earlier one or has it as uncertain."""
    return any(
        _is_for_pod(position, scene) and (_is_of_rival(earlier, position, scene) or _is_uncertain(earlier, position, scene))
        for position in scene.list_positions(later, CREATES)
    )


def _is_of_rival(attachment: Object, position: int, scene: Scene) -> bool:
    """Whether another leader has created an attachment while the sender of a write was a leader, too.

    A leader reads the attachments when it starts (populateActualStateOfWorld), and afterwards remembers only its own.
    """
    sender = scene.recorded[position].replica
    pauses = _list_faults(scene, {"former-leader"})
    return any(
        scene.recorded[creation].replica not in (0, sender) and any(pause <= creation for pause in pauses)
        for creation in scene.list_positions(attachment, CREATES)
    )


def _is_uncertain(attachment: Object, position: int, scene: Scene) -> bool:
    """Whether the node of an attachment does not list its volume, after an error or a restart since the sender listed it.

    The controller lists only the volumes of which it is certain, and only those prevent another attachment
    (GetNodesForAttachedVolume). A failed operation makes a volume uncertain, and so does a start that finds it unlisted.
    """
    objects = scene.get_state(position)
    source = at(objects.get(VOLUMES, get_attached_volume(attachment), ""), "spec", "csi")
    if not source:
        return False
    entry = f"kubernetes.io/csi/{source['driver']}^{source['volumeHandle']}"

    def has_entry(node: Object | None) -> bool:
        return any(volume["name"] == entry for volume in items(node, "status", "volumesAttached"))

    node = objects.get("nodes", node_of(attachment), "")
    sender = scene.recorded[position].replica
    own = [each for each in scene.list_positions(node) if scene.recorded[each].replica == sender] if node else []
    listings = [each for each in own if has_entry(scene.history[each].new) and not has_entry(scene.history[each].old)]
    certain = max((each for each in listings if each < position), default=-1)
    starts = [start for fault, start in scene.faults.items() if _may_make_uncertain(fault, attachment)]
    return not has_entry(node) and any(certain < start <= position for start in starts)


def _may_make_uncertain(fault: Fault, attachment: Object) -> bool:
    """Whether a fault is a restart, or an error that is not aimed at another node, volume or attachment."""
    conditions = CONDITIONS_BY_FAULT[fault.kind]
    if "restart" in conditions or not fault.point:
        return "restart" in conditions or "error" in conditions
    names = {"nodes": node_of(attachment), VOLUMES: get_attached_volume(attachment), "volumeattachments": name(attachment)}
    own = names.get(fault.point.resource.partition("/")[0].partition(".")[0])
    return "error" in conditions and (own is None or fnmatchcase(own, fault.point.name))


def _list_faults(scene: Scene, conditions: set[Condition]) -> list[int]:
    """Return the positions of the faults that bring about one of some conditions."""
    return [position for fault, position in scene.faults.items() if conditions.intersection(CONDITIONS_BY_FAULT[fault.kind])]


def _is_for_pod(position: int, scene: Scene) -> bool:
    states = map(scene.get_state, range(scene.recorded[position].observed, position + 1))
    return any(_is_needed(scene.history[position].value, objects) for objects in states)


def _is_needed(attachment: Object, objects: Objects) -> bool:
    pods = [pod for pod in objects.list_on_node("pods", node_of(attachment)) if not has_ended(pod)]
    claims = [objects.get(CLAIMS, claim, namespace(pod)) for pod in pods for claim in list_claim_names(pod)]
    return get_attached_volume(attachment) in map(get_bound_volume, claims)


# ---- claims


def keeps_owner_of_former_policy(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether a collected claim has got each of its owners from a StatefulSet with `whenDeleted: Delete`, stored or cached."""
    claim = get_wrong(finding)
    return all(_is_owner_by_policy(owner["uid"], claim, scene) for owner in owners(claim) if owner["kind"] == "StatefulSet")


def _is_owner_by_policy(owner: str, claim: Object, scene: Scene) -> bool:
    def has_owner(value: Object | None) -> bool:
        return any(reference["uid"] == owner for reference in owners(value))

    states = [0]  # The claim has had it since the setup, unless a write has added it.
    for position in scene.list_positions(claim):
        write = scene.history[position]
        if has_owner(write.new) and not has_owner(write.old):
            states = [*range(scene.recorded[position].observed, position + 1)]
    versions = (scene.get_state(number).get_by_uid("statefulsets", owner) for number in states)
    return any(version and deletes_claims(version, "whenDeleted") for version in versions)
