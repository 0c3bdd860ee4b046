"""The known bugs of the Job controller."""

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding, excuses, until
from kubeproof.conformance.conform.known_flaws.queries import get_witness, get_wrong, has_rejection
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.run.results.findings import ALL_RELEASES
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, controller, is_active, is_deleted, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.impl.release import Behaviour


@excuses(
    "jobs_report_their_pods",
    releases=until(Behaviour.ACTIVE_PODS_COUNTED_IN_BACKOFF),
    see="generated-plans.md#a-job-that-backs-off-reports-no-active-pods",
)
def backoff_hides_active_pods(finding: KeyedFinding, scene: Scene) -> bool:
    """A Job that delays a new pod reports no active ones, or cannot write its status at all (kubernetes#139428)."""
    if has_rejection(scene, finding.objects[0], "status.ready"):
        return True
    job = get_wrong(finding)
    if finding.code != "active" or at(job, "status", "active"):
        return False
    pods = [write.value for write in scene.history if write.kind == "pods" and controller(write.value) == uid(job)]
    return any(not is_active(pod) and not _has_succeeded(pod) for pod in pods)


@excuses(
    "jobs_report_their_pods",
    "jobs_make_progress",
    releases=ALL_RELEASES,
    see="generated-plans.md#a-job-waits-for-a-terminating-pod-that-it-has-lost",
)
def release_of_terminating_pod_starts_no_sync(finding: KeyedFinding, scene: Scene) -> bool:
    """A Job still counts a terminating pod whose owner reference is removed, and may never replace it."""
    job = get_wrong(finding)
    if finding.code not in ("terminating", "missing", "condition") or not at(job, "status", "terminating"):
        return False
    writes = [write for write in scene.history[scene.start :] if write.kind == "pods" and controller(write.old) == uid(job)]
    return any(write.new and is_deleted(write.new) and controller(write.new) != uid(job) for write in writes)


@excuses("job", releases=ALL_RELEASES, see="generated-plans.md#a-job-counts-a-success-again-when-it-adopts-the-pod")
def adopted_success_is_counted_again(finding: KeyedFinding, scene: Scene) -> bool:
    """A Job counts a succeeded pod again if its owner reference is removed, and completes too early."""
    position = get_witness(finding).position
    wrong = scene.history[position]
    if wrong.creates:
        return False
    job = uid(wrong.value) if wrong.kind == "jobs" else controller(wrong.value)
    released = {uid(write.value) for write in scene.history[:position] if _moves_success(write, job, "")}
    return any(
        _moves_success(write, "", job) and uid(write.value) in released for write in scene.history[scene.start : position + 1]
    )


@excuses("jobs_make_progress", releases=ALL_RELEASES, see="generated-plans.md#a-suspended-job-cannot-finish")
def suspended_job_lacks_start_time(finding: KeyedFinding, scene: Scene) -> bool:
    """A suspended Job whose end is decided does not finish, since the API server rejects that without a startTime."""
    spec = get_wrong(finding)["spec"]
    if finding.code != "condition" or not spec.get("suspend") or spec.get("completions") == 0:
        return False
    return has_rejection(scene, finding.objects[0], "status.startTime")


def _moves_success(write: Write, old_owner: str, new_owner: str) -> bool:
    return _has_succeeded(write.new) and (controller(write.old), controller(write.new)) == (old_owner, new_owner)


def _has_succeeded(pod: Object | None) -> bool:
    return bool(at(pod, "status", "phase") == "Succeeded")
