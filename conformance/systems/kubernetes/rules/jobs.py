"""Rules about Jobs and CronJobs."""

from __future__ import annotations

from math import inf

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    condition,
    controller,
    finalizers,
    has,
    has_ended,
    is_active,
    is_deleted,
    items,
    labels,
    name,
    seconds,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.rule import Finding, converged, on

JOBS, CRON_JOBS = "job-controller", "cronjob-controller"
INDEX = "batch.kubernetes.io/job-completion-index"
TRACKING = "batch.kubernetes.io/job-tracking"


def _ever(history: History, job: str) -> list[Object]:
    """Return the last state of each pod that a Job has ever had."""
    pods = [write.value for write in history.writes if write.kind == "pods" and controller(write.value) == job]
    return [*{uid(pod): pod for pod in pods}.values()]


def _tracked(writes: list[Write], job: str) -> list[Object]:
    """Return the last state in which each pod of a Job had its finalizer. One that was dismissed while it ran does not count."""
    found = [write for write in writes if write.kind == "pods" and controller(write.value) == job]
    last = {uid(write.value): write.value for write in found if write.creates or TRACKING in finalizers(write.old)}
    return [pod for pod in last.values() if TRACKING in finalizers(pod) or not is_active(pod)]


def _failures(job: Object, pods: list[Object]) -> list[Object]:
    """Return the pods that have failed. Unless the replacement policy waits for that, so have those that are terminating."""
    waits = job["spec"]["podReplacementPolicy"] == "Failed"
    return _in_phase(pods, "Failed") + [pod for pod in pods if not waits and is_deleted(pod) and not has_ended(pod)]


def _in_phase(pods: list[Object], phase: str) -> list[Object]:
    return [pod for pod in pods if at(pod, "status", "phase") == phase]


def _is_finished(job: Object) -> bool:
    return has(job, "Complete") or has(job, "Failed")


def _started(write: Write, history: History) -> list[Object]:
    """Return the versions of the Job that has created a pod by this write. There are none for other writes."""
    return history.versions("jobs", controller(write.value)) if write.actor == JOBS and write.creates else []


@on("pods")
def parallelism_is_kept(write: Write, history: History) -> Finding:
    """A Job that is not suspended runs at most `parallelism` pods. With the policy Failed, terminating pods count, too."""
    if not (versions := _started(write, history)):
        return None
    waits = versions[0]["spec"]["podReplacementPolicy"] == "Failed"
    pods = history.objects.controlled("pods", uid(versions[0]))
    running = sum(not has_ended(pod) if waits else is_active(pod) for pod in pods)
    return any(running <= job["spec"]["parallelism"] and not job["spec"]["suspend"] for job in versions)


@on("pods")
def completions_not_exceeded(write: Write, history: History) -> Finding:
    """A Job starts no pod for a completion or an index that another pod works on or has done."""
    if not (versions := _started(write, history)):
        return None
    pods, completions = _tracked(history.writes, uid(versions[0])), versions[0]["spec"].get("completions")
    if completions is None:
        return not _in_phase(_tracked(history.writes[: history.observed], uid(versions[0])), "Succeeded")
    waits = versions[0]["spec"]["podReplacementPolicy"] == "Failed"
    present = history.objects.controlled("pods", uid(versions[0]))
    useful = [pod for pod in present if (not has_ended(pod) if waits else is_active(pod))] + _in_phase(pods, "Succeeded")
    indexes = [int(labels(pod)[INDEX]) for pod in useful if INDEX in labels(pod)]
    return len(useful) <= completions and len(indexes) == len({*indexes}) and max(indexes, default=0) < completions


@on("pods")
def backoff_limit_is_kept(write: Write, history: History) -> Finding:
    """A Job starts no pod after more failures than backoffLimit, or than backoffLimitPerIndex of the same index."""
    if not (versions := _started(write, history)):
        return None
    spec, failed = versions[0]["spec"], _in_phase(history.oldest.controlled("pods", uid(versions[0])), "Failed")
    of_index = [pod for pod in failed if labels(pod).get(INDEX) == labels(write.value).get(INDEX)]
    return bool(len(failed) <= spec["backoffLimit"] and len(of_index) <= spec.get("backoffLimitPerIndex", len(failed)))


@on("jobs")
def jobs_end_as_counted(write: Write, history: History) -> Finding:
    """A Job finishes when no pod runs and each success is counted once. It is complete only with enough successes."""
    job = write.value
    if write.old is None or _is_finished(write.old) or not _is_finished(job):
        return None
    pods, spec, status = _ever(history, uid(job)), job["spec"], job["status"]
    succeeded, failed = len(_in_phase(pods, "Succeeded")), len(_in_phase(pods, "Failed"))
    is_counted = status.get("succeeded", 0) == succeeded and status.get("failed", 0) <= failed and all(map(has_ended, pods))
    if has(job, "Complete"):
        return is_counted and (succeeded >= spec.get("completions", 1) or "successPolicy" in spec)
    has_reason = spec.keys() & {"activeDeadlineSeconds", "podFailurePolicy", "backoffLimitPerIndex"}
    return is_counted and (bool(has_reason) or failed == status.get("failed", 0) > spec["backoffLimit"])


def _action(job: Object, pod: Object) -> str:
    """Return the action of the first rule of the podFailurePolicy that the exit code of a failed pod matches."""
    codes = {
        status["name"]: at(status, "state", "terminated", "exitCode") for status in items(pod, "status", "containerStatuses")
    }
    for rule in items(job, "spec", "podFailurePolicy", "rules"):
        if any(has(pod, pattern["type"]) for pattern in items(rule, "onPodConditions")):
            return str(rule["action"])
        wanted = rule.get("onExitCodes", {"containerName": ""})
        relevant = [code for container, code in codes.items() if code and wanted.get("containerName", container) == container]
        if any((code in wanted["values"]) == (wanted["operator"] == "In") for code in relevant):
            return str(rule["action"])
    return "Count"


def _lost_indexes(job: Object, pods: list[Object]) -> set[str]:
    """Return the indexes that have failed for good."""
    failures = [(labels(pod).get(INDEX, ""), _action(job, pod)) for pod in _failures(job, pods)]
    limit = job["spec"].get("backoffLimitPerIndex", inf)
    return {index for index, action in failures if action == "FailIndex" or failures.count((index, "Count")) > limit}


def _verdicts(job: Object, pods: list[Object], now: float) -> set[str]:
    """Return the conditions with which a Job may end after these pods. Lists of indexes have no ranges."""
    spec, succeeded, lost = job["spec"], _in_phase(pods, "Succeeded"), _lost_indexes(job, pods)
    actions = [_action(job, pod) for pod in _failures(job, pods)]
    started = seconds(job["status"]["startTime"]) if "startTime" in job["status"] and not spec["suspend"] else now
    has_failed = (
        "FailJob" in actions
        or len(actions) - actions.count("Ignore") > spec["backoffLimit"]
        or now - started >= spec.get("activeDeadlineSeconds", inf)
        or len(lost) > spec.get("maxFailedIndexes", inf)
        or bool(lost and len(lost) + len(succeeded) >= spec["completions"])
    )
    has_succeeded = len(succeeded) >= spec.get("completions", 1)
    for rule in items(spec, "successPolicy", "rules"):
        wanted = rule["succeededIndexes"].split(",")
        has_succeeded |= sum(labels(pod)[INDEX] in wanted for pod in succeeded) >= rule.get("succeededCount", len(wanted))
    return {verdict for verdict, is_so in (("Failed", has_failed), ("Complete", has_succeeded)) if is_so}


@on("jobs")
def jobs_end_for_a_reason(write: Write, history: History) -> Finding:
    """A Job fails or succeeds only as its limits, its deadline and its policies say."""
    targets = ("FailureTarget", "Failed"), ("SuccessCriteriaMet", "Complete")
    new = {verdict for target, verdict in targets if has(write.new, target) and not has(write.old, target)}
    return new <= _verdicts(write.value, _tracked(history.writes, uid(write.value)), history.now) if new else None


@on("pods")
def decided_jobs_start_nothing(write: Write, history: History) -> Finding:
    """A Job starts no pod when its limits, its deadline or its policies have decided its end, or that of the pod's index."""
    if not (versions := _started(write, history)):
        return None
    job, pods = versions[0], _tracked(history.writes[: history.observed], uid(versions[0]))
    return not _verdicts(job, pods, history.now) and labels(write.value).get(INDEX) not in _lost_indexes(job, pods)


@on("pods")
def running_pods_of_jobs_stay(write: Write, history: History) -> Finding:
    """A Job deletes a pod only if its end is decided. If it is suspended or has too many, it first stops counting the pod."""
    if write.actor != JOBS or not write.deletes:
        return None
    owner = controller(write.value)
    left = sum(map(is_active, history.objects.controlled("pods", owner)))
    # What it has done to running pods is no reason.
    others = [other for other in history.writes if other.actor != JOBS or not other.old or not is_active(other.old)]
    pods, is_dismissed = _tracked(others, owner), TRACKING not in finalizers(write.old)
    return any(
        (is_dismissed and (job["spec"]["suspend"] or left >= job["spec"]["parallelism"])) or _verdicts(job, pods, history.now)
        for job in history.versions("jobs", owner)
    )


@converged()
def jobs_count_each_pod_once(history: History) -> bool:
    """A Job has counted each success once. Until its limits decide its end it has counted each failure once, and afterwards it
    runs nothing."""
    for job in history.objects.all("jobs"):
        pods, status = _tracked(history.writes, uid(job)), job["status"]
        uncounted = {end: len(items(status, "uncountedTerminatedPods", end)) for end in ("succeeded", "failed")}
        if status.get("succeeded", 0) + uncounted["succeeded"] != len(_in_phase(pods, "Succeeded")):
            return False
        present = history.objects.controlled("pods", uid(job))
        if has(job, "FailureTarget") or has(job, "SuccessCriteriaMet"):
            if any(map(is_active, present)) or (_is_finished(job) and not all(map(has_ended, present))):
                return False
            continue
        # With a limit for each index, a failure is counted when its successor exists.
        failed = [pod for pod in _failures(job, pods) if _action(job, pod) != "Ignore"]
        waiting = [pod for pod in failed if TRACKING in finalizers(pod)]
        is_counted = len(failed) - len(waiting) <= status.get("failed", 0) + uncounted["failed"] <= len(failed)
        if not is_counted or "Failed" in _verdicts(job, pods, history.now):
            return False
    return True


@converged()
def jobs_end(history: History) -> bool:
    """Each Job has finished, and has removed its finalizer from all pods."""
    return all(map(_is_finished, history.objects.all("jobs"))) and not any(map(finalizers, history.objects.all("pods")))


@on("jobs")
def jobs_stay_until_they_expire(write: Write, history: History) -> Finding:
    """A Job is deleted no earlier than ttlSecondsAfterFinished after its end."""
    if write.actor != "ttl-after-finished-controller" or not write.deletes:
        return None
    jobs = [job for state in history.fresh() if (job := state.with_uid("jobs", uid(write.value))) and _is_finished(job)]
    ends = [
        (condition(job, "Complete") or condition(job, "Failed"), job["spec"].get("ttlSecondsAfterFinished", inf)) for job in jobs
    ]
    return any(seconds(end["lastTransitionTime"]) + lifetime_s <= history.now for end, lifetime_s in ends)


@on("jobs")
def schedules_are_kept(write: Write, history: History) -> Finding:
    """A CronJob that is not suspended starts one Job for a time that has come, within its deadline, and with an active one
    only if it allows that."""
    if write.actor != CRON_JOBS or not write.creates:
        return None
    job, versions = write.value, history.versions("cronjobs", controller(write.value))
    late_s = history.now - seconds(job["metadata"]["annotations"]["batch.kubernetes.io/cronjob-scheduled-timestamp"])
    is_due = 0 <= late_s <= versions[0]["spec"].get("startingDeadlineSeconds", inf)
    times = sum(other.kind == "jobs" and other.creates and name(other.value) == name(job) for other in history.writes)
    # As in Kubernetes, a Job is forgotten if the status cannot be written before the next time of the schedule.
    statuses = [other.value["status"] for other in history.writes if other.kind == "cronjobs"]
    listed = {active["uid"] for status in statuses for active in items(status, "active")}
    is_alone = all(_is_finished(other) for other in history.objects.all("jobs") if uid(other) in listed)
    specs = [found["spec"] for found in versions if not found["spec"]["suspend"]]
    return is_due and times == 1 and any(is_alone or spec["concurrencyPolicy"] == "Allow" for spec in specs)


@on("jobs")
def running_jobs_stay(write: Write, history: History) -> Finding:
    """A CronJob deletes a Job only to replace its own, or the oldest of more finished ones than its history may have."""
    if write.actor != CRON_JOBS or not write.deletes:
        return None
    specs = [found["spec"] for found in history.versions("cronjobs", controller(write.value))]
    if not _is_finished(write.value):
        return any(spec["concurrencyPolicy"] == "Replace" for spec in specs)
    end, limit = (
        ("Complete", "successfulJobsHistoryLimit") if has(write.value, "Complete") else ("Failed", "failedJobsHistoryLimit")
    )
    left = [job for job in history.objects.controlled("jobs", controller(write.value)) if has(job, end)]
    return bool(len(left) >= specs[-1][limit]) and all(name(job) > name(write.value) for job in left)


@converged()
def cron_jobs_know_their_jobs(history: History) -> bool:
    """The status of a CronJob lists exactly those of its Jobs that have not ended."""
    return all(
        {uid(job) for job in history.objects.controlled("jobs", uid(found)) if not _is_finished(job)}
        == {active["uid"] for active in items(found, "status", "active")}
        for found in history.objects.all("cronjobs")
    )


@converged()
def cron_jobs_start_on_time(history: History) -> bool:
    """A CronJob that is due each minute has started the Job of this minute, unless it has an active one."""
    return all(
        items(found, "status", "active")
        or history.now - seconds(found["status"].get("lastScheduleTime", found["metadata"]["creationTimestamp"])) < 60
        for found in history.objects.all("cronjobs")
    )
