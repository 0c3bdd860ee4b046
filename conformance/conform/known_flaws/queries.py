"""What the causes of several excuses ask of a finding and its scene."""

from collections.abc import Sequence

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.operators.harness.record import Key, RecordedWrite, Witness, find_witness
from kubeproof.conformance.operators.hazards import CONDITIONS_BY_FAULT
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, has_ended, uid
from kubeproof.conformance.systems.kubernetes.objects.history import freeze_state
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules
from kubeproof.conformance.systems.kubernetes.rules.readiness import SCALABLE
from kubeproof.conformance.systems.kubernetes.rules.rule import list_mismatches


def get_witness(finding: KeyedFinding) -> Witness:
    """Return the witness that each finding of a rule or a specification has."""
    witness = find_witness(finding)
    assert witness
    return witness


def get_wrong(finding: KeyedFinding) -> Object:
    """Return the first object of a finding, as the rule has checked it."""
    return get_witness(finding).values[0]


def leaves(write: Write) -> bool:
    """Whether a pod ends or is removed."""
    return write.kind == "pods" and (write.new is None or has_ended(write.new))


def has_rejection(scene: Scene, key: Key, field: str) -> bool:
    """Whether validation has rejected a field of an object since the state was last right."""
    return any(error.key == key and field in error.fields for error in scene.errors if error.step >= scene.first_step)


def list_withheld(scene: Scene, position: int) -> list[RecordedWrite]:
    """Return the earlier writes that a fault may have kept from the replica that has made the write at a position."""
    observed = scene.recorded[position].observed
    faults = [
        fault
        for fault, start in scene.faults.items()
        if "stale-cache" in CONDITIONS_BY_FAULT[fault.kind] and observed <= start <= position
    ]
    return [
        write
        for write in scene.list_unobserved(position)
        if any(fault.kind != "hold" or fault.resource == write.key.resource for fault in faults)
    ]


def undo(objects: Objects, writes: Sequence[RecordedWrite]) -> Objects:
    """Return a state in which each object of these writes is as it was before the first of them."""
    return objects.undo([write.to_write() for write in writes])


def is_right_without(finding: KeyedFinding, scene: Scene, writes: Sequence[RecordedWrite]) -> bool:
    """Whether a rule about the converged state, which must not read the time, lacks a finding once some writes are undone."""
    rule = load_all_rules()[finding.property]
    history = freeze_state(undo(scene.objects, writes), {*rule.reads, *SCALABLE})
    remaining = [mismatch.about for mismatch in list_mismatches(rule.holds(None, history)) if mismatch.code == finding.code]
    return uid(get_wrong(finding)) not in map(uid, filter(None, remaining))
