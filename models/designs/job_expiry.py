"""A Job with `ttlSecondsAfterFinished` is deleted that long after it has finished (pkg/controller/ttlafterfinished).

A design has no clock, so this one does not say how long the controller waits.
"""

from kubeproof.models.typed_store import Design

design = Design("job_expiry", sender="system:serviceaccount:kube-system:ttl-after-finished-controller")
Seconds = design.value("Seconds")

Job = design.kind("Job", users=["create", "delete"], resource="jobs.batch")
Job.field("time_to_live", Seconds, "spec.ttlSecondsAfterFinished", users=["create", "update"])
Job.field("complete", bool, "status.conditions[type=Complete].status")
Job.field("failed", bool, "status.conditions[type=Failed].status")
Job.finalizer("cascading", "foregroundDeletion", users=["update"])  # The controller deletes in the foreground.
design.watch(Job)


@design.user
def complete(do):
    """The Job controller marks a Job as complete, which the API server lets nobody take back."""
    do.update(do.get(Job, failed=False), complete=True)


@design.user
def fail(do):
    """The Job controller marks a Job as failed."""
    do.update(do.get(Job, complete=False), failed=True)


def expires(job):
    return job.time_to_live.is_set & (job.complete | job.failed)


@design.controller
def expire(do):
    """Read a finished Job again, in case its time to live has changed, and delete it."""
    job = do.get(Job, live=True, deleting=False, where=expires)
    do.delete(job, precondition="uid")


@design.on_delete
def running_job_stays(job: Job):
    """Only a Job that has finished is deleted."""
    return job.complete | job.failed


@design.on_delete
def expired_job_had_a_ttl(job: Job):
    """A Job is deleted only if it has had a time to live."""
    return Job.past.exists(uid=job.uid, where=lambda former: former.time_to_live.is_set)


@design.hazard(
    when=["stale-cache"],
    cause="The deletion has only the UID of the Job as its precondition, so it ignores a change since the controller's read.",
    advice="Remove or extend ttlSecondsAfterFinished well before it is over.",
)
@design.on_delete
def job_without_ttl_stays(job: Job):
    """A Job whose time to live was removed is not deleted."""
    return job.time_to_live.is_set


@design.goal
def finished_job_expires(job: Job):
    """Each finished Job with a time to live is deleted."""
    return expires(job) >> job.deleting
