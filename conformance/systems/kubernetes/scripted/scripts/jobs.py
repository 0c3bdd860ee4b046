"""Scripts that test the Job, CronJob and TTL controllers with pods that succeed, fail or are deleted at awkward moments.

Each function in SCRIPTS builds one test case (../script.py) for the rules of rules/jobs.py. With a kubelet, a pod's image
("done", "fails") decides its outcome. Without one, the actions SUCCEEDS and FAILS end the oldest active pod. `as_released`
marks a rule that Kubernetes itself does not keep in that script.
"""

from dataclasses import replace
from random import Random
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.rules import jobs
from kubeproof.conformance.systems.kubernetes.rules.conduct import (
    BYSTANDER,
    what_is_foreign_stays,
    workloads_keep_to_their_pods,
    writes_are_conditional,
)
from kubeproof.conformance.systems.kubernetes.rules.rule import Rule
from kubeproof.conformance.systems.kubernetes.scripted.execution import START
from kubeproof.conformance.systems.kubernetes.scripted.objects import ACCOUNT, nth_pod, remove, report, template
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Converge,
    Decide,
    Delay,
    Fail,
    Script,
    Send,
    Wait,
    create,
    delete,
    patch,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.walks import IS_DELETED, act_on_some_pod, report_pod_status, walk
from kubeproof.impl.client.requests import CRON_JOBS, JOBS, PODS
from kubeproof.impl.controllers.cron_job import cron_job as cron_controller
from kubeproof.impl.controllers.events import with_events
from kubeproof.impl.controllers.fixes import Fixes
from kubeproof.impl.controllers.job import JOB as BATCHING_JOB
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.ttl_after_finished import TTL_AFTER_FINISHED

JOB = BATCHING_JOB._replace(batching_s=lambda *_: 0)
"""The Job controller without its second of batching. It reacts to each action, as the real one may by chance of timing."""
COUNTING_RULES = (
    jobs.parallelism_is_kept,
    jobs.completions_not_exceeded,
    jobs.jobs_end_as_counted,
    jobs.jobs_end_for_a_reason,
    jobs.jobs_count_each_pod_once,
    jobs.jobs_end,
)
DECISION_RULES = (
    *(what_is_foreign_stays, workloads_keep_to_their_pods, *COUNTING_RULES[:-1]),
    *(jobs.decided_jobs_start_nothing, jobs.running_pods_of_jobs_stay),
)
SCHEDULE_RULES = jobs.schedules_are_kept, jobs.running_jobs_stay


def _create_job(image: str = "done", name: str = "web", **spec: Any) -> Send:
    return create(JOBS, name, spec={"template": template(image, restartPolicy="Never")} | spec)


def _find_oldest_active(objects: Objects) -> str:
    return next((fields.name(pod) for pod in objects.all("pods") if fields.is_active(pod)), "absent")


SUCCEEDS, FAILS = (report(_find_oldest_active, "False", phase) for phase in ("Succeeded", "Failed"))


def _end_remaining_pods(history: History) -> Send:
    """Do what kubelets would. Before 1.36, a Job that observes its status late starts a surplus pod, as in `stale_job`."""
    running = [pod for pod in history.objects.all("pods") if not fields.has_ended(pod)]
    return together(*[report(fields.name(pod), "False", "Failed" if fields.is_deleted(pod) else "Succeeded") for pod in running])


def job() -> Script:
    """A Job needs three successes, two at a time. One pod fails, and one is removed as soon as it has succeeded."""
    actions = (
        together(SUCCEEDS, remove(nth_pod(0))),
        FAILS,
        Wait(11),
        SUCCEEDS,
        SUCCEEDS,
        Decide(_end_remaining_pods),
        Converge(1),
    )
    setup = ACCOUNT, _create_job(completions=3, parallelism=2)
    return Script(
        [*COUNTING_RULES, jobs.backoff_limit_is_kept], setup, actions, [with_events(JOB)], disturbed=("pods", "jobs/status")
    )


def counted_pods() -> Script:
    """The pods of a Job succeed, fail and are removed. Each event has the time to settle, so any write may be observed late."""
    events = SUCCEEDS, together(SUCCEEDS, remove(nth_pod(1))), FAILS
    actions = [_create_job(completions=5, parallelism=2), *[action for event in events for action in (event, Converge(11))]]
    rules = jobs.parallelism_is_kept, jobs.completions_not_exceeded, jobs.jobs_count_each_pod_once, jobs.backoff_limit_is_kept
    return Script(rules, [ACCOUNT], actions, [JOB])


def starting_job() -> Script:
    """A Job starts its pod. Its status must name a version, or that of a former leader could overwrite later counts."""
    return Script([writes_are_conditional], [ACCOUNT], [_create_job(), Converge(1)], [JOB])


def failing_job() -> Script:
    """All pods of a Job fail. Its time to live after the end is extended at the last moment."""
    failing = _create_job("fails", completions=2, backoffLimit=1, ttlSecondsAfterFinished=20)
    actions = failing, Wait(25), patch(JOBS, "web", spec={"ttlSecondsAfterFinished": 30}), Wait(10), Converge(60)
    rules = *COUNTING_RULES[:-1], jobs.backoff_limit_is_kept, jobs.jobs_stay_until_they_expire
    return Script(rules, [ACCOUNT], actions, [JOB, TTL_AFTER_FINISHED], kubelets="a", disturbed=["jobs"])


def indexed_job() -> Script:
    """One index of an indexed Job fails until it is given up, while the others succeed."""
    policy = {"rules": [{"action": "Count", "onExitCodes": {"operator": "In", "values": [1]}}]}
    indexed = _create_job(
        "fails-1", completions=3, parallelism=2, completionMode="Indexed", backoffLimitPerIndex=1, podFailurePolicy=policy
    )
    rules = *COUNTING_RULES, jobs.backoff_limit_is_kept
    return Script(rules, [ACCOUNT], [indexed, Wait(2), Converge(30)], [JOB], kubelets="a", disturbed=["pods"])


def suspended_job() -> Script:
    """A Job loses a pod that takes time to end, is narrowed, suspended and resumed, and then passes its deadline."""
    spec: dict[str, Any] = {"completions": 4, "parallelism": 3, "podReplacementPolicy": "Failed", "activeDeadlineSeconds": 60}
    changes = [patch(JOBS, "web", spec=change) for change in ({"parallelism": 1}, {"suspend": True}, {"suspend": False})]
    actions = delete(PODS, nth_pod(0)), *changes, Converge(120)
    return Script(COUNTING_RULES, [ACCOUNT, _create_job("app", **spec)], actions, [JOB], kubelets="a", disturbed=["jobs"])


def work_queue() -> Script:
    """A Job without completions starts no pod after the first success. Another succeeds as soon as one index has."""
    policy = {"rules": [{"succeededIndexes": "0"}]}
    leader = _create_job("done", "leader", completions=2, parallelism=1, completionMode="Indexed", successPolicy=policy)
    actions = SUCCEEDS, SUCCEEDS, leader, SUCCEEDS, Decide(_end_remaining_pods), Converge(1)
    return Script(COUNTING_RULES, [ACCOUNT, _create_job(parallelism=2)], actions, [JOB], disturbed=["pods"])


def job_policies() -> Script:
    """Jobs end by rules about exit codes, by failed indexes, by a number of successes, or at their deadline."""

    def policy(*rules: tuple[str, str, int]) -> Object:
        return {
            "rules": [{"action": action, "onExitCodes": {"operator": test, "values": [code]}} for action, test, code in rules]
        }

    indexed: dict[str, Any] = {"completions": 4, "parallelism": 1, "completionMode": "Indexed"}
    started = together(
        _create_job("fails", "counted", backoffLimit=1, podFailurePolicy=policy(("FailJob", "NotIn", 1), ("FailJob", "In", 2))),
        _create_job("fails", "fatal", podFailurePolicy=policy(("FailJob", "NotIn", 2), ("Ignore", "In", 1))),
        _create_job("fails", "ignored", backoffLimit=0, activeDeadlineSeconds=20, podFailurePolicy=policy(("Ignore", "In", 1))),
        _create_job("fails", "hopeless", backoffLimitPerIndex=0, maxFailedIndexes=1, **indexed),
        _create_job("fails-1", "partial", backoffLimitPerIndex=2, podFailurePolicy=policy(("FailIndex", "In", 1)), **indexed),
        _create_job("done", "enough", successPolicy={"rules": [{"succeededIndexes": "0,2,3", "succeededCount": 2}]}, **indexed),
    )
    return Script([*COUNTING_RULES, jobs.decided_jobs_start_nothing], [ACCOUNT], [started, Converge(40)], [JOB], kubelets="a")


def late_cron_job() -> Script:
    """A CronJob is resumed after its deadline. Its Jobs fail, and another Job has the name of the next one that it replaces."""
    failing = {"spec": {"template": template("fails", restartPolicy="Never"), "backoffLimit": 0}}
    spec = {"schedule": "* * * * *", "suspend": True, "startingDeadlineSeconds": 50, "concurrencyPolicy": "Replace"}
    spec |= {"failedJobsHistoryLimit": 2, "successfulJobsHistoryLimit": 0, "jobTemplate": failing}
    setup = ACCOUNT, create(CRON_JOBS, "web", spec=spec), _create_job("app", f"web-{START // 60 + 3:.0f}")
    actions = Wait(115), patch(CRON_JOBS, "web", spec={"suspend": False}), Wait(195)
    return Script(SCHEDULE_RULES, setup, actions, [cron_controller(OPTIONS.time_zones), JOB], kubelets="a")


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
    return Script(
        SCHEDULE_RULES, [ACCOUNT, create(CRON_JOBS, "web", spec=spec)], actions, controllers, disturbed=("jobs", "cronjobs")
    )


def endless_cron_job() -> Script:
    """The Jobs of a CronJob never end. It forbids concurrency at first, and then replaces them."""
    job_template = {"spec": {"template": template(restartPolicy="Never")}}
    created = create(CRON_JOBS, "web", spec={"schedule": "* * * * *", "concurrencyPolicy": "Forbid", "jobTemplate": job_template})
    actions = Wait(61), Wait(60), patch(CRON_JOBS, "web", spec={"concurrencyPolicy": "Replace"}), Wait(60), Wait(60), Converge(1)
    return Script(SCHEDULE_RULES, [created], actions, [cron_controller(OPTIONS.time_zones)])


def _exit(pod: Object, history: History, random: Random) -> Send:
    """Let a pod fail with exit codes of two containers. Some of these pods were disrupted."""
    codes = zip(("app", "helper"), random.choice(((1, 0), (1, 0), (2, 0), (3, 0), (0, 3), (1, 4))), strict=True)
    ended = [{"name": name, "state": {"terminated": {"exitCode": code}}} for name, code in codes]
    conditions = [{"type": "DisruptionTarget", "status": random.choice(("True", "False", "False"))}]
    return report_pod_status(pod, history, "False", "Failed", containerStatuses=ended, conditions=conditions)


def job_walk() -> Script:
    """Jobs of each mode are narrowed and suspended, while their pods succeed, fail and are deleted, and requests fail."""

    def exits(action: str, code: int, **more: str) -> Object:
        return {"action": action, "onExitCodes": {"operator": "In", "values": [code], **more}}

    ignored = {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]}
    indexed: Object = {"completions": 5, "completionMode": "Indexed"}
    specs: list[Object] = [
        {"completions": 5, "backoffLimit": 4},
        indexed | {"podReplacementPolicy": "Failed"},
        indexed | {"backoffLimitPerIndex": 1, "podFailurePolicy": {"rules": [exits("Ignore", 2), exits("FailIndex", 3)]}},
        {"backoffLimit": 2, "podFailurePolicy": {"rules": [ignored, exits("FailJob", 3, containerName="app")]}},
        indexed
        | {
            "backoffLimitPerIndex": 1,
            "successPolicy": {"rules": [{"succeededIndexes": "0,3"}, {"succeededIndexes": "1,2,4", "succeededCount": 3}]},
        },
        {"completions": 6, "activeDeadlineSeconds": 90, "podReplacementPolicy": "Failed"},
    ]
    succeeds = act_on_some_pod(
        lambda pod, history, _: report_pod_status(pod, history, "False", "Failed" if fields.is_deleted(pod) else "Succeeded")
    )
    changes = *[{"parallelism": count, "suspend": False} for count in (1, 2, 3, 3)], {"suspend": True}

    def change_job(history: History, random: Random) -> Send:
        job = history.objects.get("jobs", "web")
        if fields.has(job, "SuccessCriteriaMet") or fields.has(job, "FailureTarget"):
            return together()
        return patch(JOBS, "web", spec=random.choice(changes))

    def remove_all_pods(history: History) -> Send:
        return together(*[remove(fields.name(pod)) for pod in history.objects.all("pods")])

    faults = None, Fail("PATCH", "pods"), None, Fail("PUT", "jobs/status"), None, Delay(["jobs"])
    moves = succeeds, succeeds, act_on_some_pod(_exit), act_on_some_pod(_exit), IS_DELETED, change_job
    rounds = [*walk(6 * len(specs), moves, faults, pause_s=30)]
    actions = list[Action]()
    for number, spec in enumerate(specs):
        share = len(rounds) // len(specs)
        actions += [
            _create_job(parallelism=3, **spec),
            *rounds[number * share :][:share],
            delete(JOBS, "web", propagationPolicy="Background"),
            Decide(remove_all_pods),
        ]
    return Script(DECISION_RULES, [ACCOUNT], actions, [JOB])


def uncounted_pods() -> Script:
    """Pods end while their finalizers cannot be removed, and just miss rules of a policy. A suspension outlasts a deadline."""

    def ends(phase: str, disrupted: str = "False", **codes: int) -> Send:
        ended = [{"name": name, "state": {"terminated": {"exitCode": code}}} for name, code in codes.items()]
        conditions = [{"type": "DisruptionTarget", "status": disrupted}]
        return patch(PODS, _find_oldest_active, status={"phase": phase, "containerStatuses": ended, "conditions": conditions})

    policy = [
        {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]},
        {"action": "FailJob", "onExitCodes": {"containerName": "app", "operator": "NotIn", "values": [1]}},
    ]
    stuck = Fail("PATCH", "pods")
    suspend = patch(JOBS, "paused", spec={"suspend": True})
    resume = patch(JOBS, "paused", spec={"suspend": False})
    actions = [
        *(
            _create_job(completions=3, parallelism=2, backoffLimit=2, podFailurePolicy={"rules": policy}),
            stuck,
            SUCCEEDS,
            SUCCEEDS,
        ),
        *(Converge(1), ends("Failed", "True", app=2), Converge(30), stuck, ends("Failed", app=0, helper=2), Wait(60)),
        *(ends("Failed", app=1), Wait(60), ends("Failed", app=1), Wait(120), Converge(1), remove(nth_pod(-1))),
        *(
            _create_job(name="paused", activeDeadlineSeconds=30, backoffLimit=0),
            Wait(20),
            Fail("PUT", "jobs/status"),
            suspend,
            Wait(20),
        ),
        *(Converge(60), report(nth_pod(-1), "False", "Failed"), resume, Converge(20), Converge(20)),
    ]
    indexed = _create_job(name="indexed", completions=3, parallelism=2, completionMode="Indexed", podReplacementPolicy="Failed")
    actions += [indexed, delete(PODS, _find_oldest_active), SUCCEEDS, Converge(1)]
    return Script(DECISION_RULES, [ACCOUNT], actions, [JOB])


def unseen_cron_jobs() -> Script:
    """A CronJob that forbids concurrency cannot write its status, and observes its Job late. Other Jobs are not its own."""
    spec = {"schedule": "* * * * *", "concurrencyPolicy": "Forbid", "successfulJobsHistoryLimit": 0}
    spec |= {"jobTemplate": {"spec": {"template": template(restartPolicy="Never")}}}
    other = create(
        JOBS, "other", metadata=BYSTANDER, spec={"template": template(restartPolicy="Never"), "managedBy": "example.com/jobs"}
    )
    actions = [
        *(Fail("PUT", "cronjobs/status"), Wait(61), Converge(30), Wait(60), Delay(["jobs"]), SUCCEEDS, Converge(10), SUCCEEDS),
        *(Converge(1), Delay(["jobs"]), Fail("POST", "jobs"), Wait(20), Converge(20), Fail("GET", "jobs"), Wait(60), Converge(1)),
    ]
    rules = what_is_foreign_stays, *SCHEDULE_RULES, jobs.cron_jobs_know_their_jobs, jobs.cron_jobs_start_on_time
    setup = ACCOUNT, other, create(CRON_JOBS, "web", spec=spec)
    fixed = Script(rules, setup, actions, [cron_controller(OPTIONS.time_zones, Fixes(adopts_existing_jobs=True)), JOB])
    hazards = jobs.cron_jobs_know_their_jobs, jobs.cron_jobs_start_on_time
    return fixed.as_released(hazards, controllers=[cron_controller(OPTIONS.time_zones), JOB])


def _forbid_stale_cache(rule: Rule) -> Rule:
    """Return a rule that accepts only what the stored objects justify, not what a stale cache does."""
    return rule._replace(holds=lambda write, history: rule.holds(write, replace(history, observed=history.count - 1)))


def stale_job() -> Script:
    """One of the two pods of a Job succeeds, and the controller observes the removal of its finalizer before the new count."""
    rules = [_forbid_stale_cache(jobs.completions_not_exceeded)]
    actions = _create_job(completions=2, parallelism=2), Converge(1), Delay(["jobs"]), SUCCEEDS, Wait(2), Converge(1)
    fixed = Script([what_is_foreign_stays, *rules], [ACCOUNT], actions, [Fixes(awaits_own_writes=True).apply(JOB)])
    return fixed.as_released(rules, controllers=[JOB])


def expiring_jobs() -> Script:
    """Just before they expire, Jobs get longer to live or are replaced. The controller observes that late."""
    names = "longer", "lasting", "replaced", "expired"
    setup = ACCOUNT, *[_create_job(name=name, ttlSecondsAfterFinished=10) for name in names], *[SUCCEEDS] * len(names)
    changes = together(
        patch(JOBS, "longer", spec={"ttlSecondsAfterFinished": 20}),
        patch(JOBS, "lasting", spec={"ttlSecondsAfterFinished": None}),
        *(delete(JOBS, "replaced", propagationPolicy="Background"), _create_job(name="replaced", ttlSecondsAfterFinished=0)),
    )
    actions = Wait(8), Delay(["jobs"]), changes, Wait(5), Converge(20)
    return Script([what_is_foreign_stays, jobs.jobs_stay_until_they_expire], setup, actions, [JOB, TTL_AFTER_FINISHED])


SCRIPTS = (
    *(job, starting_job, failing_job, indexed_job, suspended_job, work_queue, job_policies),
    *(
        late_cron_job,
        cron_job,
        endless_cron_job,
        job_walk,
        unseen_cron_jobs,
        stale_job,
        expiring_jobs,
        counted_pods,
        uncounted_pods,
    ),
)
