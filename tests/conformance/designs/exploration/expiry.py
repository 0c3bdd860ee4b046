"""A small design of the controller that deletes finished Jobs, for the tests of the commands that take one."""

from pathlib import Path

AUDIT = Path(__file__).parents[4] / "traces/specifications/audit"
LOG = AUDIT / "job-expiry.log.gz"
LATE_LOG = AUDIT / "job-expiry-late.log.gz"
"""A real controller deletes a Job whose TTL was removed meanwhile."""
HAZARD = '@design.hazard(cause="It has no resourceVersion.", advice="Remove it early.")\n'
DESIGN = f'''from kubeproof.spec import Design

design = Design("expiry", sender="system:serviceaccount:kube-system:ttl-after-finished-controller")
Job = design.kind("Job", resource="jobs.batch", users=["create", "delete"])
Job.field("ttl", design.value("Seconds"), "spec.ttlSecondsAfterFinished", users=["create", "update"])
Job.field("complete", bool, "status.conditions[type=Complete].status")
Job.finalizer("cascading", "foregroundDeletion", users=["update"])

@design.user
def finish(do):
    do.update(do.get(Job), complete=True)

@design.controller
def expire(do):
    do.delete(do.get(Job, live=True, complete=True, where=lambda job: job.ttl.is_set), precondition="uid")

{HAZARD}@design.on_delete
def ttl_is_kept(job: Job):
    """A Job without a TTL stays."""
    return job.ttl.is_set

@design.on_delete
def running_job_stays(job: Job):
    """A running Job stays."""
    return job.complete
'''
SAMPLES = """apiVersion: batch/v1
kind: Job
metadata: {name: report}
spec:
  ttlSecondsAfterFinished: 0
  template: {spec: {restartPolicy: Never, containers: [{name: work, image: work}]}}
x-only: {ttl: [0]}
"""
FILES = {"expiry.py": DESIGN, "expiry.yaml": SAMPLES, "idle.yaml": SAMPLES + "x-fixed: true\n"}
SMALL = "steps=3 waits=0"
