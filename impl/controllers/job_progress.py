"""How far a Job is, and whether it has been decided (pkg/controller/job)."""

from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.times import seconds
from kubeproof.impl.controllers.job_indexes import parse_indexes
from kubeproof.impl.controllers.job_pods import consequence, ended_at, failures_of, has_failed, index_of, is_indexed, is_tracked
from kubeproof.impl.controllers.pods import condition, is_active, phase

SUCCESS, FAILURE = "SuccessCriteriaMet", "FailureTarget"
"""The conditions of a Job that is decided, but still has pods."""


class Verdict(NamedTuple):
    """Whether a Job succeeds or fails, and why."""

    type: str
    reason: str
    message: str


class Progress(NamedTuple):
    """A Job and its pods at one moment."""

    job: Object
    pods: list[Object]
    active: list[Object]
    new_successes: list[Object]
    """Pods that have ended since the status was written."""
    new_failures: list[Object]
    succeeded: int
    failed: int
    """All failures that count."""
    succeeded_indexes: frozenset[int]
    failed_indexes: frozenset[int]
    """Indexes that are given up."""
    last_failures: dict[int, Object]
    """The last failed pod of each index that is to be tried again, with backoffLimitPerIndex."""

    @property
    def completions(self) -> int | None:
        """How many pods must succeed. None: one, after which the others go on."""
        completions: int | None = self.job["spec"].get("completions")
        return completions

    @property
    def has_limit_per_index(self) -> bool:
        """Whether indexes fail one by one."""
        return "backoffLimitPerIndex" in self.job["spec"]


def progress_of(job: Object, pods: list[Object]) -> Progress:
    """Count the pods: those in the status, and those that are not in it yet."""
    status, tracked = job["status"], [pod for pod in pods if is_tracked(pod) and _is_wanted(job, pod)]
    uncounted = status.get("uncountedTerminatedPods") or {}
    counted = {name: set(uncounted.get(name) or ()) for name in ("succeeded", "failed")}
    successes = [pod for pod in tracked if phase(pod) == "Succeeded" and pod["metadata"]["uid"] not in counted["succeeded"]]
    failures = [pod for pod in tracked if has_failed(job, pod) and pod["metadata"]["uid"] not in counted["failed"]]
    relevant = [pod for pod in failures if consequence(job, pod).action != "Ignore"]
    active = [pod for pod in pods if is_active(pod)]
    succeeded = status.get("succeeded", 0) + len(successes) + len(counted["succeeded"])
    done = gone = frozenset[int]()
    last: dict[int, Object] = {}
    if is_indexed(job):
        completions = job["spec"]["completions"]
        done = parse_indexes(status.get("completedIndexes", ""), completions)
        done |= {index_of(pod) for pod in tracked if phase(pod) == "Succeeded"}
        succeeded = len(done)
        if "backoffLimitPerIndex" in job["spec"]:
            gone = parse_indexes(status.get("failedIndexes", ""), completions)
            gone |= {index_of(pod) for pod in tracked if has_failed(job, pod) and _gives_up_index(job, pod)}
            last = _last_failures(job, tracked, done | gone | set(map(index_of, active)))
    failed = status.get("failed", 0) + len(relevant) + len(counted["failed"])
    return Progress(job, pods, active, successes, failures, succeeded, failed, done, gone, last)


def _is_wanted(job: Object, pod: Object) -> bool:
    return not is_indexed(job) or 0 <= index_of(pod) < job["spec"]["completions"]


def _gives_up_index(job: Object, pod: Object) -> bool:
    action = consequence(job, pod).action
    return action == "FailIndex" or (action != "Ignore" and failures_of(pod)[0] >= job["spec"]["backoffLimitPerIndex"])


def _last_failures(job: Object, tracked: Iterable[Object], others: set[int] | frozenset[int]) -> dict[int, Object]:
    found: dict[int, Object] = {}
    for pod in sorted(tracked, key=lambda pod: (sum(failures_of(pod)), ended_at(pod))):
        if has_failed(job, pod) and index_of(pod) not in others:
            found[index_of(pod)] = pod
    return found


def verdict_of(progress: Progress, now: float) -> Verdict | None:
    """Decide whether the Job ends now, whatever pods it still has. None: it goes on."""
    job, spec = progress.job, progress.job["spec"]
    for type_ in (SUCCESS, FAILURE):
        if (given := condition(job, type_)) and given["status"] == "True":
            return Verdict(type_, given.get("reason", ""), given.get("message", ""))
    for pod in progress.pods:
        if has_failed(job, pod) and (found := consequence(job, pod)).action == "FailJob":
            return Verdict(FAILURE, "PodFailurePolicy", found.message)
    if progress.failed > spec["backoffLimit"] or _has_restarted_too_often(progress):
        return Verdict(FAILURE, "BackoffLimitExceeded", "Job has reached the specified backoff limit")
    if deadline_in_s(job, now) == 0:
        return Verdict(FAILURE, "DeadlineExceeded", "Job was active longer than specified deadline")
    if progress.has_limit_per_index and progress.failed_indexes:
        if len(progress.failed_indexes) > spec.get("maxFailedIndexes", 2**31):
            return Verdict(FAILURE, "MaxFailedIndexesExceeded", "Job has exceeded the specified maximal number of failed indexes")
        if len(progress.failed_indexes) + len(progress.succeeded_indexes) >= spec["completions"]:
            return Verdict(FAILURE, "FailedIndexes", "Job has failed indexes")
    return _by_success_policy(progress)


def _has_restarted_too_often(progress: Progress) -> bool:
    """With restartPolicy OnFailure containers fail without their pod: their restarts must stay below the limit."""
    spec = progress.job["spec"]
    if spec["template"]["spec"].get("restartPolicy") != "OnFailure":
        return False
    running = [pod["status"] for pod in progress.pods if phase(pod) in ("Running", "Pending")]
    statuses = [
        each for status in running for name in ("initContainerStatuses", "containerStatuses") for each in status.get(name) or ()
    ]
    return bool(sum(each.get("restartCount", 0) for each in statuses) >= max(1, spec["backoffLimit"]))


def deadline_in_s(job: Object, now: float) -> float | None:
    """The time that a Job has left, None if it is not limited, or suspended."""
    deadline, start = job["spec"].get("activeDeadlineSeconds"), job["status"].get("startTime")
    if deadline is None or start is None or job["spec"].get("suspend"):
        return None
    return max(0.0, seconds(start) + int(deadline) - now)


def _by_success_policy(progress: Progress) -> Verdict | None:
    done = progress.succeeded_indexes
    for number, rule in enumerate((progress.job["spec"].get("successPolicy") or {}).get("rules") or () if done else ()):
        wanted = (
            parse_indexes(rule["succeededIndexes"], progress.job["spec"]["completions"]) if "succeededIndexes" in rule else None
        )
        relevant = done if wanted is None else done & wanted
        is_enough = len(relevant) >= rule["succeededCount"] if "succeededCount" in rule else False
        if is_enough or (wanted and wanted <= done):
            return Verdict(SUCCESS, "SuccessPolicy", f"Matched rules at index {number}")
    return None


def is_complete(progress: Progress, active: int) -> bool:
    """Whether enough pods have succeeded, and none runs any more."""
    return active == 0 and progress.succeeded >= (1 if progress.completions is None else progress.completions)
