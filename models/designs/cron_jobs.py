"""A CronJob starts Jobs, replaces one that still runs, and deletes old ones (pkg/controller/cronjob).

A design has no clock and no numbers, so this one omits the schedule, and knows of a history limit only whether it is zero.
It also omits `status.active`, by which the controller enforces `Forbid`: the scenario `failover-concurrent-jobs` is about that.
"""

from kubeproof.models.typed_store import Design, Name

design = Design("cron_jobs", sender="system:serviceaccount:kube-system:cronjob-controller")
Policy = design.value("Policy", "Allow", "Forbid", "Replace")

CronJob = design.kind("CronJob", users=["create", "delete"], resource="cronjobs.batch")
CronJob.field("suspend", bool, "spec.suspend", users=["create", "update"])
CronJob.field("policy", Policy, "spec.concurrencyPolicy", users=["create", "update"], required=True)
CronJob.field("keeps_successes", bool, "spec.successfulJobsHistoryLimit", users=["create", "update"])

Job = design.kind("Job", owner=CronJob, users=["create", "delete"], resource="jobs.batch")
Job.field("complete", bool, "status.conditions[type=Complete].status")
Job.field("failed", bool, "status.conditions[type=Failed].status")


@design.user
def run_manually(do):
    """`kubectl create job --from=cronjob/NAME` creates a Job that the CronJob owns."""
    do.create(Job, name=do.any(Name), owner=do.get(CronJob))


@design.user
def complete(do):
    """The Job controller marks a Job as complete, which the API server lets nobody take back."""
    do.update(do.get(Job, failed=False), complete=True)


@design.user
def fail(do):
    """The Job controller marks a Job as failed."""
    do.update(do.get(Job, complete=False), failed=True)


@design.controller(polls=True)
def start(do):
    """Start the Job of a scheduled time."""
    do.create(Job, name=do.any(Name), owner=do.get(CronJob, suspend=False, deleting=False))


@design.controller(polls=True)
def replace(do):
    """With the policy Replace, delete an earlier Job at a scheduled time."""
    do.delete(do.get(Job, owner=do.get(CronJob, policy="Replace", suspend=False, deleting=False)))


@design.controller
def clean_history(do):
    """Delete a finished Job beyond the history limit. Up to 1.36, its owner may be an earlier CronJob of the name."""
    do.delete(do.get(Job, where=lambda job: job.owner.is_set & (job.complete | job.failed)))


@design.on_create
def job_was_once_wanted(job: Job):
    """A Job is started only for a CronJob that was once not suspended."""
    return CronJob.past.exists(uid=job.owner, suspend=False)


@design.hazard(
    when=["stale-cache"],
    cause="The controller decides from its cache of CronJobs, and the creation of a Job has no precondition.",
    advice="After you have suspended a CronJob, look for a Job that it has started meanwhile.",
)
@design.on_create
def suspended_cron_job_starts_nothing(job: Job):
    """No Job is started while its CronJob is suspended."""
    return ~CronJob.exists(uid=job.owner, suspend=True)


@design.hazard(
    when=["stale-cache", "restart"],
    cause="The controller deletes a Job by its name, without a UID, so the request can hit the next Job of that name.",
    advice="Give each Job that you start yourself a new name.",
)
@design.on_delete
def running_job_is_not_cleaned_up(job: Job):
    """A Job that runs is deleted only under the policy Replace."""
    return job.complete | job.failed | CronJob.past.exists(uid=job.owner, policy="Replace")


@design.goal(proven=False)
def history_is_cleaned_up(job: Job):
    """A CronJob whose history limit is zero keeps no complete Job."""
    return (job.complete & ~job.deleting) >> ~CronJob.exists(uid=job.owner, keeps_successes=False)
