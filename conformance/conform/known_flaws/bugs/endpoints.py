"""The known bugs of the controllers of Endpoints and EndpointSlices."""

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding, excuses
from kubeproof.conformance.conform.known_flaws.queries import get_wrong, is_right_without
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.operators.harness.record import RecordedWrite
from kubeproof.conformance.run.results.findings import ALL_RELEASES
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    controller,
    has,
    has_ended,
    is_active,
    labels,
    namespace,
    uid,
)
from kubeproof.conformance.systems.kubernetes.rules.readiness import SLICE_MANAGERS

FAILURES_MIN = 3
"""After fewer failed syncs, the backoff of the EndpointSlice controller ends while a test still waits."""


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


@excuses(
    "endpoints_are_ready_pods",
    "slices_describe_their_pods",
    releases=ALL_RELEASES,
    see="generated-plans.md#slices-stay-wrong-after-their-watch-has-caught-up",
)
def stale_slice_causes_backoff(finding: KeyedFinding, scene: Scene) -> bool:
    """While the controller's cache lacks its own EndpointSlice, each change of a pod doubles its wait, up to 1,000 s."""
    if finding.code == "endpoints":
        return False
    service = uid(get_wrong(finding))
    own = [
        position
        for position, write in enumerate(scene.history)
        if write.kind == "endpointslices" and controller(write.value) == service and scene.recorded[position].replica
    ]
    if not own:
        return False
    last = own[-1]
    changes = [write for write in scene.recorded[last + 1 :] if _starts_sync(write, get_wrong(finding))]
    for fault, start in scene.faults.items():
        is_held = fault.kind == "hold" and fault.resource == scene.recorded[last].key.resource and start <= last
        # A later change starts a sync at once, so only those during the fault wait.
        missed = [write for write in changes if write.step < fault.step + fault.span]
        if is_held and len(missed) >= FAILURES_MIN and is_right_without(finding, scene, missed):
            return True
    return False


def _starts_sync(write: RecordedWrite, service: Object) -> bool:
    """Whether a write changes a Service or one of its pods."""
    versions = [value for value in (write.old, write.new) if value and namespace(value) == namespace(service)]
    selector = service["spec"].get("selector")
    if write.key.resource == "pods" and selector:
        return any(selector.items() <= labels(pod).items() for pod in versions)
    return uid(service) in map(uid, versions)
