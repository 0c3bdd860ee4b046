"""The known bugs of the controller that attaches volumes."""

from __future__ import annotations

from kubeproof.conformance.conform.excuses.declaration import KeyedFinding, excuses, until
from kubeproof.conformance.conform.excuses.queries import get_wrong
from kubeproof.conformance.conform.excuses.scene import Scene
from kubeproof.conformance.systems.kubernetes.objects.fields import at, name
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
