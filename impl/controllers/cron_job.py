"""CronJob: creates a Job at each time of a schedule (pkg/controller/cronjob).

Of several times that were missed, only the last one is made up for. A Job is named after the minute of its time, so that it is
not created twice if the controller ends before it has written the status.
"""

from collections.abc import Generator, Hashable, Iterator
from datetime import UTC, datetime, tzinfo
from functools import partial
from typing import Any

from kubeproof.impl.apiserver import schedules
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.conditions import has_condition
from kubeproof.impl.client.controller import Change, Controller, Failed, Next, Reporting, Watched, sent, sent_unless_gone
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.reports import WARNING, Report
from kubeproof.impl.client.requests import CRON_JOBS, JOBS, Object, create, delete_by_name, get, is_addressable, replace
from kubeproof.impl.client.times import seconds, timestamp
from kubeproof.impl.client.view import Key, View, by_namespace, key_of
from kubeproof.impl.controllers.adoption import resolve_controllers
from kubeproof.impl.controllers.batches import is_namespace_terminating
from kubeproof.impl.controllers.fixes import NO_FIXES, Fixes
from kubeproof.impl.controllers.job import is_finished
from kubeproof.impl.controllers.options import TimeZones
from kubeproof.impl.controllers.pods import is_deleted, reference_to
from kubeproof.impl.release import Behaviour, Release

SCHEDULED = "batch.kubernetes.io/cronjob-scheduled-timestamp"
LIMITS = {"Complete": "successfulJobsHistoryLimit", "Failed": "failedJobsHistoryLimit"}
MISSED_MAX = 100
SLACK_S = 0.1
"""A step runs so much after a time of the schedule, so that it never runs just before it."""
Changing = Generator[Request | Report, Any]
"""A part of a step. It changes the status in the step's own copy of the CronJob, which is written even after an error."""


def cron_job(time_zones: TimeZones, fixes: Fixes = NO_FIXES) -> Controller:
    """The controller for all CronJobs."""
    watches = (Watched(CRON_JOBS), Watched(JOBS, partial(resolve_controllers, "CronJob", CRON_JOBS)))
    reconcile = partial(_reconcile, time_zones, fixes)
    delay_s = partial(_delay_s, time_zones)
    return fixes.apply(Controller("cronjob-controller", watches, reconcile, expects=(), batching_s=delay_s))


def _delay_s(time_zones: TimeZones, change: Change, _key: Hashable, now: float) -> float:
    """After a change of the schedule, a time that has passed is not made up for before the next step (updateCronJob)."""
    old, new = change.old, change.new
    if change.resource != CRON_JOBS or old is None or new is None:
        return 0
    if all(old["spec"].get(name) == new["spec"].get(name) for name in ("schedule", "timeZone")):
        return 0
    return _wait_s(new, _find_zone(time_zones, new) or UTC, now) or 0


def _reconcile(time_zones: TimeZones, fixes: Fixes, view: View, _memory: None, key: Key, now: float) -> Reporting:
    fixes = fixes.add_released(view.release)
    seen = view.get(CRON_JOBS, key)
    if seen is None:
        return None
    jobs = [each for each in view.select(JOBS, by_namespace, key.namespace) if _is_job_of(view.release, seen, each)]
    cron_job = seen | {"status": dict(seen["status"])}
    for job in _beyond_history(seen, jobs):
        yield from _delete(cron_job, job)
    try:
        yield from _observe(cron_job, jobs)
        end = yield from _schedule(time_zones, fixes, cron_job, now)
    except Failed:
        end = Next(has_failed=True)  # After an error, only the backoff requeues the key (ControllerV2.sync).
    if cron_job["status"] != seen["status"]:
        yield from sent(replace(f"{CRON_JOBS.path(*key)}/status", seen | {"status": cron_job["status"]}))
    return end


def _is_job_of(release: Release, cron_job: Object, job: Object) -> bool:
    """Older releases compare only the owner's name, so the Jobs of a predecessor count, too (getJobsToBeReconciled)."""
    wanted = reference_to(cron_job)
    fields = ("kind", "name", "uid") if release.has(Behaviour.JOB_OWNERS_VERIFIED) else ("name",)
    owners = [owner for owner in job["metadata"].get("ownerReferences") or () if owner.get("controller")]
    return any(all(owner[field] == wanted[field] for field in fields) for owner in owners)


def _find_zone(time_zones: TimeZones, cron_job: Object) -> tzinfo | None:
    name = cron_job["spec"].get("timeZone")
    try:
        return time_zones(name) if name else UTC
    except KeyError:
        return None


# ---- Jobs that there are


def _observe(cron_job: Object, jobs: list[Object]) -> Changing:
    """Take Jobs that have ended or are gone from the list of active ones, and note the last success."""
    for job in jobs:
        name = job["metadata"]["name"]
        if is_finished(job):
            if _is_active(cron_job, job):
                outcome = next(type_ for type_ in LIMITS if has_condition(job, type_))
                yield Report(cron_job, "SawCompletedJob", f"Saw completed job: {name}, condition: {outcome}")
                _forget(cron_job, job["metadata"]["uid"])
            success = job["status"].get("completionTime", "")
            if has_condition(job, "Complete") and success > cron_job["status"].get("lastSuccessfulTime", ""):
                cron_job["status"]["lastSuccessfulTime"] = success
        elif not _is_active(cron_job, job):
            present = yield from sent(get(CRON_JOBS.path(*key_of(cron_job))))
            if _is_active(present, job):
                cron_job |= present | {"status": dict(present["status"])}  # The cache was stale.
            else:
                yield Report(
                    cron_job, "UnexpectedJob", f"Saw a job that the controller did not create or forgot: {name}", WARNING
                )
    own = {job["metadata"]["uid"] for job in jobs}
    for reference in _active(cron_job):
        # The cache may be late, so the API server decides whether a Job is missing.
        if reference.get("uid") not in own and not (yield from sent_unless_gone(_read(reference))):
            yield Report(cron_job, "MissingJob", f"Active job went missing: {reference['name']}")
            _forget(cron_job, reference.get("uid"))


def _beyond_history(cron_job: Object, jobs: list[Object]) -> Iterator[Object]:
    """The oldest Jobs that have ended, as far as there are too many. Those that have never started are the youngest."""
    by_start = sorted(jobs, key=_rank_by_start)
    for type_, limit in LIMITS.items():
        ended = [each for each in by_start if has_condition(each, type_)]
        yield from ended[: max(0, len(ended) - cron_job["spec"][limit])]


def _rank_by_start(job: Object) -> tuple[bool, str, str]:
    return "startTime" not in job["status"], job["status"].get("startTime", ""), job["metadata"]["name"]


def _delete(cron_job: Object, job: Object) -> Generator[Request | Report, Any, bool]:
    """Delete a Job, and return whether that has succeeded (deleteJob)."""
    response = yield delete_by_name(JOBS.path(*key_of(job)), propagationPolicy="Background")
    if response.code >= 400:
        yield Report(cron_job, "FailedDelete", f"Deleted job: {response.body.get('message')}", WARNING)
        return False
    yield Report(cron_job, "SuccessfulDelete", f"Deleted job {job['metadata']['name']}")
    _forget(cron_job, job["metadata"]["uid"])
    return True


# ---- the next Job


def _schedule(time_zones: TimeZones, fixes: Fixes, cron_job: Object, now: float) -> Generator[Request | Report, Any, Next]:
    """Start the Job that is due, and wait for the next time."""
    if is_deleted(cron_job):
        return Next()
    zone = _find_zone(time_zones, cron_job)
    if zone is None:
        message = f'invalid timeZone: "{cron_job["spec"]["timeZone"]}": this machine does not know it'
        yield Report(cron_job, "UnknownTimeZone", message, WARNING)
        return Next()
    if cron_job["spec"]["suspend"]:
        return Next()
    yield from _start_due(fixes, cron_job, zone, now)
    return Next(after_s=_wait_s(cron_job, zone, now))


def _wait_s(cron_job: Object, zone: tzinfo, now: float) -> float | None:
    """Return the time until the next one of the schedule, or None if there is none (nextScheduleTimeDuration)."""
    schedule = schedules.parse(cron_job["spec"]["schedule"])
    since = _scheduled_until(cron_job)
    coming = schedule.after(schedule.latest(since, now, zone) or since, zone)
    return None if coming is None else coming - now + SLACK_S


def _scheduled_until(cron_job: Object) -> float:
    return seconds(cron_job["status"].get("lastScheduleTime") or cron_job["metadata"]["creationTimestamp"])


def _start_due(fixes: Fixes, cron_job: Object, zone: tzinfo, now: float) -> Changing:
    """Create the Job of the last time that has come, unless its deadline is over or the concurrency policy forbids it."""
    spec = cron_job["spec"]
    schedule = schedules.parse(spec["schedule"])
    since = _scheduled_until(cron_job)
    if spec.get("startingDeadlineSeconds") is not None:
        since = max(since, now - spec["startingDeadlineSeconds"])
    due = schedule.latest(since, now, zone)
    if due is None:
        return
    first = schedule.after(since, zone) or due
    if (second := schedule.after(first, zone)) and (now - first) // (second - first) >= MISSED_MAX:
        advice = "Set or decrease .spec.startingDeadlineSeconds or check clock skew"
        yield Report(cron_job, "TooManyMissedTimes", f"too many missed start times. {advice}", WARNING)
    new = _new_job(cron_job, due, zone)
    key = cron_job["metadata"]["namespace"], new["metadata"]["name"]
    if any((each.get("namespace"), each.get("name")) == key for each in _active(cron_job)):
        return
    if spec["concurrencyPolicy"] == "Forbid" and _active(cron_job):
        message = "Not starting job because prior execution is running and concurrency policy is Forbid"
        yield Report(cron_job, "JobAlreadyActive", message)
        return
    if spec["concurrencyPolicy"] == "Replace":
        for reference in _active(cron_job):
            response = yield _read(reference)
            if response.code >= 400:
                yield Report(cron_job, "FailedGet", f"Get job: {response.body.get('message')}", WARNING)
            if response.code >= 400 or not (yield from _delete(cron_job, response.body)):
                raise Failed(f"the Job {reference['name']} cannot be replaced")
    yield from _create(fixes, cron_job, new, due)


def _create(fixes: Fixes, cron_job: Object, new: Object, due: int) -> Changing:
    """Create a Job, and list it as active."""
    namespace, name = cron_job["metadata"]["namespace"], new["metadata"]["name"]
    response = yield create(JOBS.path(namespace), new)
    if response.code < 400:
        job = response.body
        yield Report(cron_job, "SuccessfulCreate", f"Created job {name}")
    elif response.code == 409:
        if not fixes.adopts_existing_jobs:
            # syncCronJob means to read the Job, but passes no namespace, so that always fails (k/k#136918).
            raise Failed(f"the Job {name} exists already")
        job = yield from sent(get(JOBS.path(namespace, name)))
    else:
        if not is_namespace_terminating(response):
            yield Report(cron_job, "FailedCreate", f"Error creating job: {response.body.get('message')}", WARNING)
        raise Failed(f"the Job {name} cannot be created")
    if controller_of(job) != cron_job["metadata"]["uid"] or _is_active(cron_job, job):
        return
    reference = {each: job["metadata"][each] for each in ("namespace", "name", "uid", "resourceVersion")}
    cron_job["status"]["active"] = [*_active(cron_job), {"apiVersion": "batch/v1", "kind": "Job", **reference}]
    cron_job["status"]["lastScheduleTime"] = timestamp(due)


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
    """Return the references to the active Jobs. Users may write them, too, so each of their fields may be absent."""
    return cron_job["status"].get("active") or []


def _is_active(cron_job: Object, job: Object) -> bool:
    return any(each.get("uid") == job["metadata"]["uid"] for each in _active(cron_job))


def _forget(cron_job: Object, uid: str | None) -> None:
    """Remove all references with a uid, or all without one (deleteFromActiveList)."""
    others = [each for each in cron_job["status"].pop("active", ()) if each.get("uid") != uid]
    if others:
        cron_job["status"]["active"] = others


def _read(reference: Object) -> Request:
    """Return the request for an active Job. Raises Failed if client-go would refuse its path, which stops the CronJob."""
    namespace, name = reference.get("namespace", ""), reference.get("name", "")
    if not is_addressable(namespace, name):
        raise Failed(f"{namespace}/{name} is no name of a Job")
    return get(JOBS.path(namespace, name))
