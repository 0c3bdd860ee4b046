"""The refinement mapping from PersistentVolumes and their claims to models/volume_binding.py.

The specification proves that no volume serves two claims. A binding is two writes: setting the volume's claimRef becomes the
action `reserve`, and marking the claim as bound becomes `complete` (see ../abstraction.py). A binder counts as having observed
the present volume only if its request names the present resourceVersion.
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, name, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.rules.volumes import CLAIMS, VOLUMES, get_bound_volume, get_claim_uid, may_bind
from kubeproof.models import volume_binding as spec


class VolumeBinding(Abstraction):
    """Identifies volumes by name, and claims by UID. Both are remembered after their deletion."""

    specification = spec.volume_binding
    kinds = (VOLUMES, CLAIMS)

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._created: dict[str, Object] = {}
        self._reserved: dict[str, str] = {}
        self._bound: dict[str, str] = {}
        self._gone: set[str] = set()
        self._released: set[str] = set()

    def compute_rigid(self, elements: Elements) -> Tuples:
        created = self._created
        volumes = [volume for volume in elements[spec.Volume] if volume in created]
        pairs = [(volume, claim) for volume in volumes for claim in elements[spec.Claim] if claim in created]
        return {spec.satisfies: [(volume, claim) for volume, claim in pairs if may_bind(created[claim], created[volume])]}

    def compute_state(self) -> Tuples:
        return {
            spec.reserved: [(volume, claim) for volume, claim in self._reserved.items() if claim],
            spec.bound: [(claim, volume) for claim, volume in self._bound.items() if volume],
            spec.gone: self._gone,
            spec.released: self._released,
        }

    def explain(self, write: Write) -> Iterator[Proposal]:
        return self._explain_volume(write) if write.kind == VOLUMES else self._explain_claim(write)

    def _explain_volume(self, write: Write) -> Iterator[Proposal]:
        volume = name(write.value)
        old_claim = get_claim_uid(write.old)
        claim = get_claim_uid(write.value)
        self._created.setdefault(volume, write.value)
        self._reserved[volume] = claim
        if claim and claim != old_claim:
            named = at(write.body, "metadata", "resourceVersion")
            # The recorded write of a real binder has no request.
            if not write.body or named == at(write.old, "metadata", "resourceVersion"):
                yield "observe", {"b": write.actor, "v": volume}
            yield "reserve", {"b": write.actor, "v": volume, "c": claim}
        elif old_claim and not claim:
            yield "unreserve", {"v": volume, "c": old_claim, "w": self._bound.get(old_claim) or volume}
        if at(write.value, "status", "phase") == "Released" and volume not in self._released:
            self._released.add(volume)
            yield "release", {"v": volume, "c": claim}

    def _explain_claim(self, write: Write) -> Iterator[Proposal]:
        claim = uid(write.value)
        self._created.setdefault(claim, write.value)
        self._bound[claim] = get_bound_volume(write.value)
        if self._bound[claim] != get_bound_volume(write.old):
            yield "complete", {"c": claim, "v": self._bound[claim]}
        if write.new is None:
            self._gone.add(claim)
            yield "delete", {"c": claim}


VOLUME_BINDING = build_script_mapping(VolumeBinding)
