"""Jobs whose pods succeed, fail and are deleted, and CronJobs."""

from __future__ import annotations

from typing import Any

from kubeproof.conformance.systems.kubernetes.scripted import fields
from kubeproof.conformance.systems.kubernetes.scripted.execution import START
from kubeproof.conformance.systems.kubernetes.scripted.fields import Object
from kubeproof.conformance.systems.kubernetes.scripted.history import Objects
from kubeproof.conformance.systems.kubernetes.scripted.objects import ACCOUNT, nth_pod, remove, report, template
from kubeproof.conformance.systems.kubernetes.scripted.rules import jobs
from kubeproof.conformance.systems.kubernetes.scripted.script import Converge, Script, Send, Wait, create, delete, patch, together
from kubeproof.impl.client.requests import CRON_JOBS, JOBS, PODS
from kubeproof.impl.controllers.cron_job import cron_job as cron_controller
from kubeproof.impl.controllers.events import with_events
from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.ttl_after_finished import TTL_AFTER_FINISHED

COUNTS = (
    jobs.parallelism_is_kept,
    jobs.completions_not_exceeded,
    jobs.jobs_end_as_counted,
    jobs.jobs_end_for_a_reason,
    jobs.jobs_end,
)
SCHEDULES = jobs.schedules_are_kept, jobs.running_jobs_stay


def _job(image: str = "done", name: str = "web", **spec: Any) -> Send:
    return create(JOBS, name, spec={"template": template(image, restartPolicy="Never")} | spec)


def _oldest_active(objects: Objects) -> str:
    return next((fields.name(found) for found in objects.all("pods") if fields.is_active(found)), "absent")


SUCCEEDS, FAILS = (report(_oldest_active, "False", phase) for phase in ("Succeeded", "Failed"))


def job() -> Script:
    """A Job needs three successes, two at a time. One pod fails, and one is removed as soon as it has succeeded."""
    actions = together(SUCCEEDS, remove(nth_pod(0))), FAILS, Wait(11), SUCCEEDS, SUCCEEDS, Converge(1)
    setup = ACCOUNT, _job(completions=3, parallelism=2)
    return Script([*COUNTS, jobs.backoff_limit_is_kept], setup, actions, [with_events(JOB)])


def failing_job() -> Script:
    """All pods of a Job fail. Its time to live after the end is extended at the last moment."""
    failing = _job("fails", completions=2, backoffLimit=1, ttlSecondsAfterFinished=20)
    actions = failing, Wait(25), patch(JOBS, "web", spec={"ttlSecondsAfterFinished": 30}), Wait(10), Converge(60)
    rules = *COUNTS[:-1], jobs.backoff_limit_is_kept, jobs.jobs_stay_until_they_expire
    return Script(rules, [ACCOUNT], actions, [JOB, TTL_AFTER_FINISHED], kubelets="a", disturbed=["jobs"])


def indexed_job() -> Script:
    """One index of an indexed Job fails until it is given up, while the others succeed."""
    policy = {"rules": [{"action": "Count", "onExitCodes": {"operator": "In", "values": [1]}}]}
    indexed = _job(
        "fails-1", completions=3, parallelism=2, completionMode="Indexed", backoffLimitPerIndex=1, podFailurePolicy=policy
    )
    rules = *COUNTS, jobs.backoff_limit_is_kept
    return Script(rules, [ACCOUNT], [indexed, Wait(2), Converge(30)], [JOB], kubelets="a", disturbed=["pods"])


def suspended_job() -> Script:
    """A Job loses a pod that takes time to end, is narrowed, suspended and resumed, and then passes its deadline."""
    spec: dict[str, Any] = {"completions": 4, "parallelism": 3, "podReplacementPolicy": "Failed", "activeDeadlineSeconds": 60}
    changes = [patch(JOBS, "web", spec=change) for change in ({"parallelism": 1}, {"suspend": True}, {"suspend": False})]
    actions = delete(PODS, nth_pod(0)), *changes, Converge(120)
    return Script(COUNTS, [ACCOUNT, _job("app", **spec)], actions, [JOB], kubelets="a", disturbed=["jobs"])


def work_queue() -> Script:
    """A Job without completions starts no pod after the first success. Another succeeds as soon as one index has."""
    policy = {"rules": [{"succeededIndexes": "0"}]}
    leader = _job("done", "leader", completions=2, parallelism=1, completionMode="Indexed", successPolicy=policy)
    actions = SUCCEEDS, SUCCEEDS, leader, SUCCEEDS, Converge(1)
    return Script(COUNTS, [ACCOUNT, _job(parallelism=2)], actions, [JOB], disturbed=["pods"])


def job_policies() -> Script:
    """Jobs end by rules about exit codes, by failed indexes, by a number of successes, or at their deadline."""

    def policy(*rules: tuple[str, str, int]) -> Object:
        return {
            "rules": [{"action": action, "onExitCodes": {"operator": test, "values": [code]}} for action, test, code in rules]
        }

    indexed: dict[str, Any] = {"completions": 4, "parallelism": 1, "completionMode": "Indexed"}
    started = together(
        _job("fails", "counted", backoffLimit=1, podFailurePolicy=policy(("FailJob", "NotIn", 1), ("FailJob", "In", 2))),
        _job("fails", "fatal", podFailurePolicy=policy(("FailJob", "NotIn", 2), ("Ignore", "In", 1))),
        _job("fails", "ignored", backoffLimit=0, activeDeadlineSeconds=20, podFailurePolicy=policy(("Ignore", "In", 1))),
        _job("fails", "hopeless", backoffLimitPerIndex=0, maxFailedIndexes=1, **indexed),
        _job("fails-1", "partial", backoffLimitPerIndex=2, podFailurePolicy=policy(("FailIndex", "In", 1)), **indexed),
        _job("done", "enough", successPolicy={"rules": [{"succeededIndexes": "0,2,3", "succeededCount": 2}]}, **indexed),
    )
    return Script([*COUNTS, jobs.decided_jobs_start_nothing], [ACCOUNT], [started, Converge(40)], [JOB], kubelets="a")


def late_cron_job() -> Script:
    """A CronJob is resumed after its deadline. Its Jobs fail, and another Job has the name of the next one that it replaces."""
    failing = {"spec": {"template": template("fails", restartPolicy="Never"), "backoffLimit": 0}}
    spec = {"schedule": "* * * * *", "suspend": True, "startingDeadlineSeconds": 50, "concurrencyPolicy": "Replace"}
    spec |= {"failedJobsHistoryLimit": 2, "successfulJobsHistoryLimit": 0, "jobTemplate": failing}
    setup = ACCOUNT, create(CRON_JOBS, "web", spec=spec), _job("app", f"web-{START // 60 + 3:.0f}")
    actions = Wait(115), patch(CRON_JOBS, "web", spec={"suspend": False}), Wait(195)
    return Script(SCHEDULES, setup, actions, [cron_controller(OPTIONS.time_zones), JOB], kubelets="a")


def cron_job() -> Script:
    """The Job of a CronJob that forbids concurrency outlasts a period. Then the CronJob replaces Jobs, and is suspended."""
    spec = {
        "schedule": "* * * * *",
        "concurrencyPolicy": "Forbid",
        "successfulJobsHistoryLimit": 1,
        "startingDeadlineSeconds": 50,
    }
    spec |= {"jobTemplate": {"spec": {"template": template(restartPolicy="Never")}}}
    actions = [
        *(Wait(125), SUCCEEDS, Wait(5), SUCCEEDS, patch(CRON_JOBS, "web", spec={"concurrencyPolicy": "Replace"})),
        *(Wait(120), patch(CRON_JOBS, "web", spec={"suspend": True}), Wait(60), Wait(60)),
    ]
    controllers = cron_controller(OPTIONS.time_zones), JOB
    return Script(SCHEDULES, [ACCOUNT, create(CRON_JOBS, "web", spec=spec)], actions, controllers, disturbed=("jobs", "cronjobs"))


SCRIPTS = job, failing_job, indexed_job, suspended_job, work_queue, job_policies, late_cron_job, cron_job
