"""Job: runs pods until enough of them have succeeded (pkg/controller/job).

No pod may be lost uncounted, also when it is deleted at once or the controller ends at the wrong moment. So every pod has a
finalizer, and one that has ended is counted in three writes:

1. The status lists its uid as uncounted.
2. Its finalizer goes.
3. The status has the new count, and the list is empty.

A Job ends in two steps: SuccessCriteriaMet or FailureTarget decides it, and ends the pods that still run. When all are gone and
counted, Complete or Failed follows.
"""

from collections.abc import Generator, Hashable, Iterable
from functools import partial
from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.conditions import has_condition
from kubeproof.impl.client.controller import (
    Change,
    Controller,
    Failed,
    Next,
    Step,
    Watched,
    Work,
    own_key,
    sent,
    sent_unless_gone,
)
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.requests import JOBS, PODS, Object, delete_by_name, replace
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import Key, View, by_controller, key_of
from kubeproof.impl.client.work_queue import Retries
from kubeproof.impl.controllers.adoption import candidates, claim, list_orphans, pod_claimer_keys, selects
from kubeproof.impl.controllers.job_indexes import shown_indexes
from kubeproof.impl.controllers.job_pods import FINALIZER, Backoff, consequence, has_failed, index_of, is_indexed, is_tracked
from kubeproof.impl.controllers.job_progress import (
    FAILURE,
    SUCCESS,
    Progress,
    Verdict,
    deadline_in_s,
    is_complete,
    progress_of,
    verdict_of,
)
from kubeproof.impl.controllers.job_scaling import Outcome, Scaling, may_have_surplus, scale, untracked
from kubeproof.impl.controllers.pods import condition, is_deleted, is_ready, is_terminating, outline, phase
from kubeproof.impl.controllers.ties import Pick, first
from kubeproof.impl.release import Behaviour, Release

NAME = "kubernetes.io/job-controller"
"""The value of managedBy for this controller."""
FINAL = {SUCCESS: "Complete", FAILURE: "Failed"}
FLUSHED = ("active", "ready", "terminating", "completedIndexes", "failedIndexes", "conditions")
BATCH_S = 1.0
"""The changes of so long a time are handled in one step (SyncJobBatchPeriod)."""
RETRIES = Retries(first_s=1, longest_s=60)
"""DefaultJobApiBackOff and MaxJobApiBackOff."""


class Finished(NamedTuple):
    """The memory of a Job that has finished, although the cache may not have that yet (finishedJobExpectations)."""

    uid: str


class Expectations(NamedTuple):
    """The writes of earlier steps that the cache may still lack."""

    has_pods: bool = False
    """Whether creations or deletions are among them. The Job then neither scales nor fails."""
    untracked: frozenset[Key] = frozenset()
    """The pods whose finalizers were removed (finalizerExpectations)."""


SATISFIED = Expectations()


class Count(NamedTuple):
    """How far the counting of pods has come in a step."""

    is_flushed: bool = False
    """Whether the first status was written. Only then do the new failures stay in the backoff (updateBackoffRecord)."""
    has_failed: bool = False
    is_finished: bool = False


def _reconcile(
    pick: Pick, expected: Expectations, view: View, memory: Backoff | Finished | None, key: Key | tuple[str, Key], now: float
) -> Step:
    if not isinstance(key, Key):
        yield from _release(view, key[1])
        return None
    job = view.get(JOBS, key)
    if job is None or is_finished(job) or job["spec"].get("managedBy", NAME) != NAME:
        return None
    finished = Finished(job["metadata"]["uid"])
    if memory == finished:
        return Next(finished)
    pods = yield from claim(job, JOBS, PODS, _list_candidates(view, job), finalizer=FINALIZER)
    # The order of the cache decides between pods that have made equal progress.
    pods = [_drop_finalizers(pod) if key_of(pod) in expected.untracked else pod for pod in pick(pods, len(pods))]
    if "startTime" not in job["status"] and not job["spec"].get("suspend"):
        job = job | {"status": job["status"] | {"startTime": timestamp(now)}}
    progress = progress_of(job, pods)
    old_backoff = memory if isinstance(memory, Backoff) else Backoff()
    backoff = old_backoff.after(progress.new_successes, progress.new_failures)
    verdict, outcome = verdict_of(progress, now), Outcome()
    may_scale = not is_deleted(job) and not expected.has_pods
    may_complete = not (verdict and expected.has_pods)
    if verdict:
        outcome = yield from _end(progress.active)
        verdict = None if outcome.problem or expected.has_pods else verdict
    elif may_scale:
        outcome = yield from scale(progress, backoff, now)
    active = len(progress.active) - len(outcome.deleted) + outcome.created
    if outcome.after_s and not view.release.has(Behaviour.ACTIVE_PODS_COUNTED_IN_BACKOFF):
        active = 0
    if verdict is None and may_complete and not outcome.problem and is_complete(progress, active):
        verdict = Verdict(SUCCESS, "CompletionsReached", "Reached expected number of succeeded pods")
    counts = {
        "active": active,
        "ready": sum(map(is_ready, progress.active)) - outcome.unready,
        "terminating": sum(map(is_terminating, pods)) + len(outcome.deleted),
    }
    status = _with_suspension(job, now, view.release) if verdict is None and may_scale else job["status"]
    count = yield from _count(progress, status | counts, verdict, now)
    if count.is_finished:
        return Next(finished)
    waits = [wait for wait in (outcome.after_s and max(outcome.after_s, BATCH_S), deadline_in_s(job, now)) if wait]
    memory = backoff if count.is_flushed else old_backoff
    return Next(memory, min(waits, default=None), has_failed=bool(outcome.problem) or count.has_failed)


def _list_candidates(view: View, job: Object) -> list[Object]:
    """Return the pods of a Job, and the orphans. Their outlines are enough, unless their nodes or their sidecars may matter."""
    outlines = view.project(PODS, by_controller, job["metadata"]["uid"], outline)
    has_init_containers = any(pod["status"].get("initContainerStatuses") for pod in outlines)
    if list_orphans(view, PODS, job) or has_init_containers or may_have_surplus(progress_of(job, outlines)):
        return candidates(view, PODS, job)
    return outlines


def _drop_finalizers(pod: Object) -> Object:
    return pod | {"metadata": pod["metadata"] | {"finalizers": []}}


def _end(pods: list[Object]) -> Scaling:
    """Delete the pods of a Job that is decided. They are counted: as failed, unless it has succeeded."""
    deleted, problem = [], ""
    for pod in pods:
        response = yield delete_by_name(PODS.path(*key_of(pod)))
        if response.code < 400 or response.code == 404:
            deleted.append(pod)
        else:
            problem = problem or str(response.body.get("message"))
    return Outcome(deleted=tuple(deleted), problem=problem, unready=sum(map(is_ready, pods)))


def _count(progress: Progress, status: Object, verdict: Verdict | None, now: float) -> Generator[Request, Response, Count]:
    """Count the pods that have ended, and then end the Job if it is decided and has no pods left."""
    leaving = [pod for pod in progress.pods if is_tracked(pod) and _may_leave(progress, pod, verdict)]
    present = {pod["metadata"]["uid"] for pod in progress.pods if is_tracked(pod)}
    status = _without_counted(status, present)
    status = _with_uncounted(progress, status, leaving, verdict)
    if verdict and (condition(progress.job, verdict.type) or {}).get("status") != "True":
        # It is appended even after one of its type that is not true (trackJobStatusAndRemoveFinalizers).
        decided = _new_condition(verdict.type, "True", verdict.reason, verdict.message, now)
        status = status | {"conditions": [*(status.get("conditions") or ()), decided]}
    try:
        job = yield from _written(progress.job, status)
    except Failed:
        return Count(has_failed=True)
    count = Count(is_flushed=job is not progress.job)
    for pod in leaving:
        response = yield untracked(pod)
        if response.code < 400 or response.code == 404:
            present.discard(pod["metadata"]["uid"])
        else:
            count = count._replace(has_failed=True)
    status = _without_counted(status, present)
    # The Job does not end while a pod keeps its finalizer (flushUncountedAndRemoveFinalizers).
    if verdict and not count.has_failed and not status["uncountedTerminatedPods"] and not status["terminating"]:
        status = _with_condition(status, FINAL[verdict.type], "True", verdict.reason, verdict.message, now)
        if verdict.type == SUCCESS:
            status = status | {"completionTime": timestamp(now)}
    try:
        job = yield from _written(job, status)
    except Failed:
        return count._replace(has_failed=True)
    return count._replace(is_finished=is_finished(job))


def _may_leave(progress: Progress, pod: Object, verdict: Verdict | None) -> bool:
    """Whether the finalizer of a pod may go. The last failed one of an index stays: it knows how many there were."""
    if is_deleted(progress.job) or verdict or phase(pod) == "Succeeded":
        return True
    return has_failed(progress.job, pod) and progress.last_failures.get(index_of(pod)) is not pod


def _with_uncounted(progress: Progress, status: Object, leaving: Iterable[Object], verdict: Verdict | None) -> Object:
    """List the uids of the pods that are about to lose their finalizers. Successes of an indexed Job are listed by index."""
    job, old = progress.job, status.get("uncountedTerminatedPods") or {}
    succeeded, failed = [*(old.get("succeeded") or ())], [*(old.get("failed") or ())]
    for pod in leaving:
        uid = pod["metadata"]["uid"]
        if phase(pod) == "Succeeded" and uid not in failed:
            if not is_indexed(job) and uid not in succeeded:
                succeeded.append(uid)
        elif has_failed(job, pod) or (verdict and verdict.type == FAILURE):
            is_wanted = not is_indexed(job) or 0 <= index_of(pod) < job["spec"]["completions"]
            if uid not in failed and is_wanted and consequence(job, pod).action != "Ignore":
                failed.append(uid)
    lists = {"succeeded": succeeded, "failed": failed}
    status = status | {"uncountedTerminatedPods": {name: uids for name, uids in lists.items() if uids}}
    if is_indexed(job):
        status |= {"succeeded": len(progress.succeeded_indexes), "completedIndexes": shown_indexes(progress.succeeded_indexes)}
    if progress.has_limit_per_index:
        status |= {"failedIndexes": shown_indexes(progress.failed_indexes)}
    return status


def _without_counted(status: Object, present: set[str]) -> Object:
    """Add the uncounted pods that have lost their finalizers to the counts."""
    old, left = status.get("uncountedTerminatedPods") or {}, {}
    for name, uids in old.items():
        left[name] = [uid for uid in uids if uid in present]
        status = status | {name: status.get(name, 0) + len(uids) - len(left[name])}
    return status | {"uncountedTerminatedPods": {name: uids for name, uids in left.items() if uids}}


def _written(job: Object, status: Object) -> Generator[Request, Response, Object]:
    """Write a status if that is needed, and return the Job. Raises Failed."""
    shown = {
        name: each
        for name, each in status.items()
        if each or name in ("ready", "terminating", "uncountedTerminatedPods", "failedIndexes")
    }
    if _list_reasons(shown) == _list_reasons(job["status"]):
        return job
    written = yield from sent(replace(f"{JOBS.path(*key_of(job))}/status", job | {"status": shown}))
    return written | {"status": shown}


def _list_reasons(status: Object) -> list[object]:
    """Return the parts of a status whose change makes the controller write it (needsFlush). The others only go with them."""
    return [status.get("uncountedTerminatedPods") or {}, *map(status.get, FLUSHED)]


def _with_suspension(job: Object, now: float, release: Release) -> Object:
    """The time of a suspended Job stands still: it begins anew when it is resumed."""
    old: Object = job["status"]
    if job["spec"].get("suspend"):
        status = _with_condition(old, "Suspended", "True", "JobSuspended", "Job suspended", now)
        if status is not old and release.has(Behaviour.SUSPENSION_CLEARS_START_TIME):
            status.pop("startTime", None)
        return status
    status = _with_condition(old, "Suspended", "False", "JobResumed", "Job resumed", now)
    return old if status is old else status | {"startTime": timestamp(now)}


def _with_condition(status: Object, type_: str, value: str, reason: str, message: str, now: float) -> Object:
    """Replace the first condition of a type if it differs in more than its times, or add one (ensureJobConditionStatus)."""
    conditions = status.get("conditions") or []
    for position, old in enumerate(conditions):
        if old["type"] == type_:
            if (old["status"], old.get("reason", ""), old.get("message", "")) == (value, reason, message):
                return status
            new = _new_condition(type_, value, reason, message, now)
            return status | {"conditions": [*conditions[:position], new, *conditions[position + 1 :]]}
    if value == "False":
        return status
    return status | {"conditions": [*conditions, _new_condition(type_, value, reason, message, now)]}


def _new_condition(type_: str, value: str, reason: str, message: str, now: float) -> Object:
    times = {"lastProbeTime": timestamp(now), "lastTransitionTime": timestamp(now)}
    return {"type": type_, "status": value, "reason": reason, "message": message, **times}


def is_finished(job: Object) -> bool:
    """Whether a Job has ended and all its pods are counted."""
    return has_condition(job, "Complete") or has_condition(job, "Failed")


# ---- pods without a Job that would count them


def _release(view: View, key: Key) -> Work:
    """Take the finalizer from a pod whose Job is gone or has ended."""
    pod = view.get(PODS, key)
    if pod is not None and is_tracked(pod) and _is_abandoned(view, pod):
        yield from sent_unless_gone(untracked(pod))


def _is_abandoned(view: View, pod: Object) -> bool:
    owner = next((each for each in pod["metadata"].get("ownerReferences") or () if each.get("controller")), None)
    if owner is None:
        return True
    is_of_job: bool = (owner["apiVersion"], owner["kind"]) == ("batch/v1", "Job")
    job = view.get(JOBS, Key(pod["metadata"]["namespace"], owner["name"])) if is_of_job else None
    if job is None or job["metadata"]["uid"] != owner["uid"]:
        return is_of_job
    return is_finished(job) and job["spec"].get("managedBy", NAME) == NAME


def _job_keys(view: View, change: Change) -> Iterable[Key | tuple[str, Key]]:
    """The Job, and its pods if it does not count them any more."""
    yield from own_key(view, change)
    if change.new is None or (change.old and is_finished(change.new)):
        for pod in candidates(view, PODS, change.value):
            if is_tracked(pod) and selects(change.value, pod):
                yield "pod", key_of(pod)


def _pod_keys(view: View, change: Change) -> Iterable[Key | tuple[str, Key]]:
    """The Job that counts a pod, or the pod itself if there is none.

    A pod that names a Job is only looked at once it is being deleted, since the cache may just lack that Job (updatePod).
    """
    yield from pod_claimer_keys("Job", JOBS)(view, change)  # type: ignore[misc]
    pod = change.new
    if pod and is_tracked(pod) and (not controller_of(pod) or (is_deleted(pod) and _is_abandoned(view, pod))):
        yield "pod", key_of(pod)


def _batching_s(change: Change, key: Hashable, _now: float) -> float:
    """Return the delay of a key: a Job is handled immediately only if it is new, deleted, finished or has a new spec.

    So an orphan loses its finalizer first, and gets it back when its Job adopts it.
    """
    old, new = change.old, change.new
    if not isinstance(key, Key):
        return 0
    if change.resource == PODS:
        return BATCH_S
    if old is None or new is None or is_finished(new) or old["metadata"]["generation"] != new["metadata"]["generation"]:
        return 0
    return BATCH_S


def job_controller(pick: Pick = first, expected: Expectations = SATISFIED) -> Controller:
    """Return the controller for all Jobs."""
    return Controller(
        "job-controller",
        (Watched(JOBS, _job_keys), Watched(PODS, _pod_keys)),
        partial(_reconcile, pick, expected),
        expects=(PODS,),
        consistent_in=(JOBS,),
        retries=RETRIES,
        batching_s=_batching_s,
    )


JOB = job_controller()
