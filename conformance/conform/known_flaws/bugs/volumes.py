"""The known bugs in the binding and attachment of volumes."""

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding, excuses, until
from kubeproof.conformance.conform.known_flaws.queries import get_witness, get_wrong
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.run.results.findings import ALL_RELEASES
from kubeproof.conformance.systems.kubernetes.objects.fields import at, name
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER
from kubeproof.conformance.systems.kubernetes.rules.volumes import CLAIMS, get_claim_uid, may_bind
from kubeproof.impl.release import Older


@excuses(
    "unused_volumes_are_detached",
    releases=until(Older.ATTACHMENTS_LEFT),
    see="generated-plans.md#an-attachment-stays-when-its-driver-stops-attaching",
)
def attachment_outlives_requirement(finding: KeyedFinding, scene: Scene) -> bool:
    """A VolumeAttachment is never deleted once its CSIDriver no longer requires attachments (kubernetes#129664)."""
    attachment = get_wrong(finding)
    drivers = [write.value for write in scene.history if write.kind == "csidrivers"]
    return any(
        name(driver) == attachment["spec"]["attacher"] and at(driver, "spec", "attachRequired") is False for driver in drivers
    )


@excuses(
    "volumes_keep_their_claim",
    "volume_binding",
    releases=ALL_RELEASES,
    see="generated-plans.md#the-scheduler-ignores-the-access-modes-of-a-reserved-volume",
)
def modes_of_reserved_volume_are_ignored(finding: KeyedFinding, scene: Scene) -> bool:
    """The scheduler binds a claim to a volume that is reserved for it, although that lacks its access modes."""
    position = get_witness(finding).position
    write = scene.history[position]
    if write.actor != SCHEDULER or not write.old or not at(write.old, "spec", "claimRef") or get_claim_uid(write.old):
        return False
    claim = scene.get_state(position).get_by_uid(CLAIMS, get_claim_uid(write.new))
    if claim is None or may_bind(claim, write.old):
        return False
    return may_bind(claim | {"spec": claim["spec"] | {"accessModes": []}}, write.old)
