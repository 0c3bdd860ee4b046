"""The known bugs of the DaemonSet controller."""

from __future__ import annotations

from kubeproof.conformance.conform.excuses.declaration import KeyedFinding, excuses
from kubeproof.conformance.conform.excuses.queries import get_witness
from kubeproof.conformance.conform.excuses.scene import Scene
from kubeproof.conformance.run.findings import ALL_RELEASES
from kubeproof.conformance.systems.kubernetes.objects.fields import at, controller, labels, uid


@excuses("daemons_are_replaced", releases=ALL_RELEASES, see="generated-plans.md#a-daemonset-takes-adopted-pods-for-updated")
def adopted_daemon_counts_as_updated(finding: KeyedFinding, scene: Scene) -> bool:
    """A DaemonSet does not update an adopted pod whose template has had the same generation as its own."""
    if finding.code != "old-revision":
        return False
    daemon_set, *outdated = get_witness(finding).values
    generation = at(daemon_set, "metadata", "annotations", "deprecated.daemonset.template.generation") or "1"
    adopted = {uid(write.old) for write in scene.history if write.old and not controller(write.old)}
    return all(uid(pod) in adopted and labels(pod).get("pod-template-generation") == generation for pod in outdated)
