"""The known bugs by which the scheduler binds a pod where it does not fit.

Each makes it overlook something. It excuses a binding only if that would be right without what it overlooks.
"""

from collections.abc import Sequence
from http import HTTPStatus

from kubeproof.conformance.conform.explanations import EXPLAINED
from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding, excuses
from kubeproof.conformance.conform.known_flaws.queries import get_witness, leaves, list_withheld, undo
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.operators.harness.record import RecordedWrite
from kubeproof.conformance.run.results.findings import ALL_RELEASES
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    items,
    list_claim_names,
    namespace,
    node_of,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, SCHEDULER
from kubeproof.conformance.systems.kubernetes.rules.placement import FILTERS, capacity_is_kept, find_shared_ports, find_violation

SHARED = (
    *("capacity_is_kept", "conditional_binding", "filters", "ports_are_exclusive", "anti_affinity_is_kept", "affinity_is_kept"),
    *("skew_is_kept", "volumes_are_usable", "volumes_can_be_attached"),
)
"""The properties that a scheduler keeps only if it knows all earlier bindings."""
DEVICES = "devices_are_allocated_once"
FILTERS_BY_PROPERTY = {rule.id: [rule] for rule in FILTERS} | {
    "conditional_binding": [capacity_is_kept],
    "filters": [*FILTERS],
    EXPLAINED: [*FILTERS],
}


@excuses("volumes_are_usable", releases=ALL_RELEASES, see="generated-plans.md#the-zone-label-of-a-volume-is-ignored")
def zone_label_is_ignored(finding: KeyedFinding, scene: Scene) -> bool:
    """The zone label of a volume is ignored if its claim is ephemeral, or waits for its first consumer."""
    position = get_witness(finding).position
    pod = scene.history[position].value
    objects = scene.get_state(position)
    chosen = {uid(write.value) for write in scene.history[:position] if write.actor == SCHEDULER}
    for claim_name in list_claim_names(pod):
        claim = objects.get("persistentvolumeclaims", claim_name, namespace(pod))
        volume = objects.get("persistentvolumes", at(claim, "spec", "volumeName") or "", "")
        if volume and (uid(volume) in chosen or controller(claim) == uid(pod)):
            objects = objects.include("persistentvolumes", [volume | {"metadata": volume["metadata"] | {"labels": {}}}])
    return _fits_only_in(objects, finding, scene)


@excuses("ports_are_exclusive", "filters", EXPLAINED, releases=ALL_RELEASES, see="kube-scheduler-shared-port.md")
def shared_port_is_freed(finding: KeyedFinding, scene: Scene) -> bool:
    """A host port that two pods of a node have had counts as free when one of them leaves."""
    position = get_witness(finding).position
    if get_witness(finding).write is None or scene.history[position].change != BINDS:
        return False
    node = node_of(scene.history[position].value)
    forgotten = []
    for earlier, write in enumerate(scene.history[:position]):
        if leaves(write) and node_of(write.value) == node:
            neighbours = scene.get_state(earlier).list_on_node("pods", node)
            forgotten += [uid(pod) for pod in neighbours if find_shared_ports(pod, write.value)]
    objects = scene.get_state(position)
    without_ports = [_remove_ports(pod) for pod in objects.list_on_node("pods", node) if uid(pod) in forgotten]
    return _fits_only_in(objects.include("pods", without_ports), finding, scene)


@excuses(*SHARED, DEVICES, releases=ALL_RELEASES, see="former-leader.md")
def binding_of_another_is_unknown(finding: KeyedFinding, scene: Scene) -> bool:
    """A scheduler that has not observed the binding of another leader breaks a constraint between the two pods."""
    position = get_witness(finding).position
    binding = scene.recorded[position]
    foreign = [write for write in list_withheld(scene, position) if write.replica not in (0, binding.replica)]
    if finding.property == DEVICES:
        return {*finding.objects} <= {binding.key, *(write.key for write in foreign)} and len(finding.objects) > 1
    return _fits_only_without(foreign, finding, scene)


@excuses(*SHARED, releases=ALL_RELEASES, see="scheduler-binding-timeout.md")
def lost_binding_frees_capacity(finding: KeyedFinding, scene: Scene) -> bool:
    """A binding whose response is lost counts as failed, and a waiting pod gets the same capacity, port or domain."""
    failed = {error.key for error in scene.errors if error.subresource == "binding" and error.code == HTTPStatus.GATEWAY_TIMEOUT}
    unobserved = scene.list_unobserved(get_witness(finding).position)
    return _fits_only_without([write for write in unobserved if write.replica and write.key in failed], finding, scene)


def _fits_only_without(missed: Sequence[RecordedWrite], finding: KeyedFinding, scene: Scene) -> bool:
    """Whether a binding is right without some writes of schedulers, in a cache that may also lack the latest of other actors."""
    if not missed:
        return False
    position = get_witness(finding).position
    unobserved = scene.list_unobserved(position)
    for cached in range(len(unobserved) + 1):
        known = {write.key for write in unobserved[cached:] if write.replica and write not in missed}
        delayed = [write for write in unobserved[cached:] if write.key not in known]
        lacking = [write for write in unobserved if write in missed or write in delayed]
        if _fits_only_in(undo(scene.get_state(position), lacking), finding, scene):
            return True
    return False


def _fits_only_in(cache: Objects, finding: KeyedFinding, scene: Scene) -> bool:
    """Whether the filters of a finding's property accept its binding in a cache, and reject it in the stored state."""
    position = get_witness(finding).position
    pod = scene.history[position].value

    def fits(objects: Objects) -> bool:
        node = objects.get("nodes", node_of(pod), "")
        return node is not None and find_violation(pod, node, objects, FILTERS_BY_PROPERTY[finding.property]) is None

    return fits(cache) and not fits(scene.get_state(position))


def _remove_ports(pod: Object) -> Object:
    spec = dict(pod["spec"])
    for field in ("containers", "initContainers"):
        spec[field] = [container | {"ports": []} for container in items(spec, field)]
    return pod | {"spec": spec}
