"""The known bugs of the controllers of Endpoints and EndpointSlices."""

from __future__ import annotations

from kubeproof.conformance.conform.excuses.declaration import KeyedFinding, excuses
from kubeproof.conformance.conform.excuses.queries import get_wrong, is_right_without
from kubeproof.conformance.conform.excuses.scene import Scene
from kubeproof.conformance.operators.harness.record import RecordedWrite
from kubeproof.conformance.run.findings import ALL_RELEASES
from kubeproof.conformance.systems.kubernetes.objects.fields import has, has_ended, is_active, labels, uid
from kubeproof.conformance.systems.kubernetes.rules.readiness import SLICE_MANAGERS


@excuses(
    "endpoints_are_ready_pods", releases=ALL_RELEASES, see="generated-plans.md#slices-stay-when-a-service-loses-its-selector"
)
def slices_outlive_selector(finding: KeyedFinding, scene: Scene) -> bool:
    """The EndpointSlices of a Service stay when its selector is removed (kubernetes#118376)."""
    service = get_wrong(finding)
    if finding.code != "endpointslices" or service["spec"].get("selector"):
        return False
    slices = scene.objects.list_controlled("endpointslices", uid(service))
    return any(labels(value).get("endpointslice.kubernetes.io/managed-by") == SLICE_MANAGERS[0] for value in slices)


@excuses(
    "endpoints_are_ready_pods",
    "slices_describe_their_pods",
    releases=ALL_RELEASES,
    see="generated-plans.md#an-unready-pod-stays-an-endpoint-when-it-ends",
)
def end_of_unready_pod_starts_no_sync(finding: KeyedFinding, scene: Scene) -> bool:
    """A pod that ends while it is not ready stays an endpoint, and with publishNotReadyAddresses a ready one."""
    ends = [*filter(_ends_unready, scene.recorded[scene.start :])]
    return any(is_right_without(finding, scene, ends[first:]) for first in range(len(ends)))


def _ends_unready(write: RecordedWrite) -> bool:
    if write.key.resource != "pods" or not (write.old and write.new):
        return False
    return is_active(write.old) and not has(write.old, "Ready") and has_ended(write.new)
