"""CronJob: creates a Job at each time of a schedule (pkg/controller/cronjob).

Of several times that were missed, only the last one is made up for. A Job is named after the minute of its time, so that it is
not created twice if the controller ends before it has written the status.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from datetime import UTC, datetime, tzinfo
from functools import partial
from typing import Any

from kubeproof.impl.apiserver import schedules
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.conditions import has_condition
from kubeproof.impl.client.controller import Controller, Failed, Next, Reporting, Watched, owner_keys, sent, sent_unless_gone
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.reports import WARNING, Report
from kubeproof.impl.client.requests import CRON_JOBS, JOBS, Object, create, delete_by_name, get, replace
from kubeproof.impl.client.times import seconds, timestamp
from kubeproof.impl.client.view import Key, View, by_namespace, key_of
from kubeproof.impl.controllers.batches import is_namespace_terminating
from kubeproof.impl.controllers.fixes import NO_FIXES, Fixes
from kubeproof.impl.controllers.job import is_finished
from kubeproof.impl.controllers.options import TimeZones
from kubeproof.impl.controllers.pods import is_deleted, reference_to

SCHEDULED = "batch.kubernetes.io/cronjob-scheduled-timestamp"
LIMITS = {"Complete": "successfulJobsHistoryLimit", "Failed": "failedJobsHistoryLimit"}
MISSED_MAX = 100
SLACK_S = 0.1
"""A step runs so much after a time of the schedule, so that it never runs just before it."""
Changing = Generator[Request | Report, Any, Object]
"""A part of a step. It returns the CronJob with the status that is to be written."""


def cron_job(time_zones: TimeZones, fixes: Fixes = NO_FIXES) -> Controller:
    """The controller for all CronJobs."""
    watches = (Watched(CRON_JOBS), Watched(JOBS, owner_keys("CronJob")))
    return fixes.apply(Controller("cronjob-controller", watches, partial(_reconcile, time_zones, fixes), expects=()))


def _reconcile(time_zones: TimeZones, fixes: Fixes, view: View, _memory: None, key: Key, now: float) -> Reporting:
    fixes = fixes.add_released(view.release)
    seen = view.get(CRON_JOBS, key)
    if seen is None:
        return None
    # getJobsToBeReconciled compares only the owner's name, so the Jobs of a predecessor count, too.
    jobs = [each for each in view.select(JOBS, by_namespace, key.namespace) if _owner_name(each) == key.name]
    cron_job = seen
    for job in _beyond_history(seen, jobs):
        cron_job = (yield from _delete(cron_job, job)) or cron_job
    cron_job = yield from _observe(cron_job, jobs)
    zone = yield from _zone(time_zones, cron_job)
    end = Next()
    if zone and not is_deleted(cron_job) and not cron_job["spec"]["suspend"]:
        schedule = schedules.parse(cron_job["spec"]["schedule"])
        since = seconds(cron_job["status"].get("lastScheduleTime") or cron_job["metadata"]["creationTimestamp"])
        coming = schedule.after(schedule.latest(since, now, zone) or since, zone)
        end = Next(after_s=None if coming is None else coming - now + SLACK_S)
        try:
            cron_job = yield from _start_due(fixes, cron_job, schedule, zone, since, now)
        except Failed:
            end = Next(has_failed=True)  # After an error, only the backoff requeues the key (ControllerV2.sync).
    if cron_job["status"] != seen["status"]:
        yield from sent(replace(f"{CRON_JOBS.path(*key)}/status", seen | {"status": cron_job["status"]}))
    return end


def _owner_name(job: Object) -> str:
    owners = job["metadata"].get("ownerReferences") or ()
    return next((str(each["name"]) for each in owners if each.get("controller")), "")


def _zone(time_zones: TimeZones, cron_job: Object) -> Generator[Report, Any, tzinfo | None]:
    name = cron_job["spec"].get("timeZone")
    try:
        return time_zones(name) if name else UTC
    except KeyError:
        yield Report(cron_job, "UnknownTimeZone", f'invalid timeZone: "{name}": this machine does not know it', WARNING)
        return None


# ---- Jobs that there are


def _observe(cron_job: Object, jobs: list[Object]) -> Changing:
    """Take Jobs that have ended or are gone from the list of active ones, and note the last success."""
    for each in jobs:
        if not is_finished(each) and not _is_active(cron_job, each):
            present = yield from sent(get(CRON_JOBS.path(*key_of(cron_job))))
            if _is_active(present, each):
                cron_job = present  # The cache was stale.
            else:
                message = f"Saw a job that the controller did not create or forgot: {each['metadata']['name']}"
                yield Report(cron_job, "UnexpectedJob", message, WARNING)
    own = {each["metadata"]["uid"]: each for each in jobs}
    active = []
    for each in _active(cron_job):
        job = own.get(each.get("uid"))
        if job and is_finished(job):
            outcome = next(type_ for type_ in LIMITS if has_condition(job, type_))
            yield Report(cron_job, "SawCompletedJob", f"Saw completed job: {job['metadata']['name']}, condition: {outcome}")
        elif job or (yield from sent_unless_gone(get(JOBS.path(*_key(cron_job, each))))):  # the view may be late
            active.append(each)
        else:
            yield Report(cron_job, "MissingJob", f"Active job went missing: {each['name']}")
    successes = [each["status"].get("completionTime", "") for each in jobs if has_condition(each, "Complete")]
    latest = max([cron_job["status"].get("lastSuccessfulTime", ""), *successes])
    return _with_status(cron_job, active=active, lastSuccessfulTime=latest)


def _beyond_history(cron_job: Object, jobs: list[Object]) -> Iterator[Object]:
    """The oldest Jobs that have ended, as far as there are too many. Those that have never started are the youngest."""
    by_start = sorted(jobs, key=lambda each: ("startTime" not in each["status"], each["status"].get("startTime", "")))
    for type_, limit in LIMITS.items():
        ended = [each for each in by_start if has_condition(each, type_)]
        yield from ended[: max(0, len(ended) - cron_job["spec"][limit])]


def _delete(cron_job: Object, job: Object) -> Generator[Request | Report, Any, Object | None]:
    """Delete a Job, and return the CronJob without it, or None if that fails (deleteJob)."""
    response = yield delete_by_name(JOBS.path(*key_of(job)), propagationPolicy="Background")
    if response.code >= 400:
        yield Report(cron_job, "FailedDelete", f"Deleted job: {response.body.get('message')}", WARNING)
        return None
    yield Report(cron_job, "SuccessfulDelete", f"Deleted job {job['metadata']['name']}")
    return _with_status(cron_job, active=[each for each in _active(cron_job) if each.get("uid") != job["metadata"]["uid"]])


# ---- the next Job


def _start_due(
    fixes: Fixes, cron_job: Object, schedule: schedules.Every | schedules.Calendar, zone: tzinfo, since: float, now: float
) -> Changing:
    """Create the Job of the last time that has come, unless its deadline is over or the concurrency policy forbids it."""
    spec = cron_job["spec"]
    if spec.get("startingDeadlineSeconds") is not None:
        since = max(since, now - spec["startingDeadlineSeconds"])
    due = schedule.latest(since, now, zone)
    if due is None:
        return cron_job
    first = schedule.after(since, zone) or due
    if (second := schedule.after(first, zone)) and (now - first) // (second - first) >= MISSED_MAX:
        advice = "Set or decrease .spec.startingDeadlineSeconds or check clock skew"
        yield Report(cron_job, "TooManyMissedTimes", f"too many missed start times. {advice}", WARNING)
    new = _new_job(cron_job, due, zone)
    if any(each["name"] == new["metadata"]["name"] for each in _active(cron_job)):
        return cron_job
    if spec["concurrencyPolicy"] == "Forbid" and _active(cron_job):
        message = "Not starting job because prior execution is running and concurrency policy is Forbid"
        yield Report(cron_job, "JobAlreadyActive", message)
        return cron_job
    if spec["concurrencyPolicy"] == "Replace":
        for each in _active(cron_job):
            job = yield from sent(get(JOBS.path(*_key(cron_job, each))))
            if (without := (yield from _delete(cron_job, job))) is None:
                raise Failed(f"the Job {each['name']} cannot be replaced")
            cron_job = without
    return (yield from _create(fixes, cron_job, new, due))


def _create(fixes: Fixes, cron_job: Object, new: Object, due: int) -> Changing:
    """Create a Job, and list it as active."""
    namespace, name = cron_job["metadata"]["namespace"], new["metadata"]["name"]
    response = yield create(JOBS.path(namespace), new)
    if response.code < 400:
        job = response.body
        yield Report(cron_job, "SuccessfulCreate", f"Created job {name}")
    elif response.code == 409:
        if not fixes.adopts_existing_jobs:
            # syncCronJob means to read the Job, but passes no namespace, so client-go refuses to send the request (k/k#136918).
            raise Failed(f"the Job {name} exists already")
        job = yield from sent(get(JOBS.path(namespace, name)))
    else:
        if not is_namespace_terminating(response):
            yield Report(cron_job, "FailedCreate", f"Error creating job: {response.body.get('message')}", WARNING)
        raise Failed(f"the Job {name} cannot be created")
    if controller_of(job) != cron_job["metadata"]["uid"]:
        return cron_job
    reference = {each: job["metadata"][each] for each in ("namespace", "name", "uid", "resourceVersion")}
    active = [*_active(cron_job), {"apiVersion": "batch/v1", "kind": "Job", **reference}]
    return _with_status(cron_job, active=active, lastScheduleTime=timestamp(due))


def _new_job(cron_job: Object, due: int, zone: tzinfo) -> Object:
    template = cron_job["spec"]["jobTemplate"]
    given, local = template.get("metadata") or {}, datetime.fromtimestamp(due, zone).isoformat().replace("+00:00", "Z")
    metadata = {
        "name": f"{cron_job['metadata']['name']}-{due // 60}",
        "labels": given.get("labels") or {},
        "annotations": (given.get("annotations") or {}) | {SCHEDULED: local},
        "ownerReferences": [reference_to(cron_job)],
    }
    return {"metadata": metadata, "spec": template["spec"]}


def _active(cron_job: Object) -> list[Object]:
    """Users may write the status, too. A reference without a name would be the address of all Jobs."""
    return [each for each in cron_job["status"].get("active") or () if each.get("name")]


def _is_active(cron_job: Object, job: Object) -> bool:
    return any(each.get("uid") == job["metadata"]["uid"] for each in _active(cron_job))


def _key(cron_job: Object, reference: Object) -> Key:
    return Key(cron_job["metadata"]["namespace"], reference["name"])


def _with_status(cron_job: Object, **fields: object) -> Object:
    return cron_job | {"status": {name: each for name, each in (cron_job["status"] | fields).items() if each}}
