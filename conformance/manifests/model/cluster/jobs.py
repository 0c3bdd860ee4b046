"""Converts CronJobs and the hooks of Helm or Argo CD into the Job of one run, which `inventory` adds as a workload.

Their pods matter beyond that run if a PodDisruptionBudget selects them, usually by accident. A budget that needs the number of
replicas allows no eviction while it selects the pod of a Job, even a completed one, since a Job has no scale
(pkg/controller/disruption). Any other budget counts a running pod of a Job as healthy.

The Job has a TTL if there are times when no finished pod is left.
"""

from collections.abc import Mapping, Sequence
from datetime import UTC

from kubeproof.conformance.manifests.model.cluster.label_index import LabelIndex
from kubeproof.conformance.manifests.model.state import NOW
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import guess_deployer, is_applied, is_deleted, is_hook
from kubeproof.conformance.systems.kubernetes.inputs.applying.jobs import derive_job_pod_labels, read_selector
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import HOOK
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver import schedules

TTL = "ttlSecondsAfterFinished"
RUNS_MAX = 2_000
"""How many consecutive runs of a schedule are examined: more than a day's worth for one that is due every minute."""


def is_recurring(value: Json, budgets: Sequence[Json], deployer: Deployer | None) -> bool:
    """Return whether an object is a CronJob or a hook, which is explored through `derive_job` or not at all.

    Without a deployer, a hook of Argo CD that no budget selects is an ordinary Job.
    """
    if value["kind"] != "Job":
        return bool(value["kind"] == "CronJob")
    if not is_hook(value, deployer or guess_deployer([value])) or (value.get("status") or {}).get("startTime"):
        return False
    return bool(deployer) or HOOK in value["metadata"]["annotations"] or bool(find_selected({make_ref(value): value}, budgets))


def derive_job(value: Json, deployer: Deployer | None) -> Json | None:
    """Return the Job of a CronJob or a hook, or None if it never runs. It has a TTL unless it stays."""
    if value["kind"] == "Job":
        deployer = deployer or guess_deployer([value])
        spec = value["spec"] | ({TTL: 0} if is_deleted(value, deployer) else {})
        runs = is_applied(value, deployer)
    else:
        spec = _derive_job_spec(value["spec"])
        runs = not value["spec"].get("suspend")
    if not runs:
        return None
    metadata = {name: value["metadata"][name] for name in ("name", "namespace")}
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": spec}


def find_selected(jobs: Mapping[Ref, Json], budgets: Sequence[Json]) -> set[Ref]:
    """Return those of some Jobs whose pods a budget selects."""
    by_labels = LabelIndex(
        (ref, ref.namespace, derive_job_pod_labels(ref.name, job["spec"]["template"])) for ref, job in jobs.items()
    )
    return {ref for budget in budgets for ref in by_labels.select(read_selector(budget), budget["metadata"]["namespace"])}


def _derive_job_spec(cron_job: Json) -> Json:
    spec: Json = dict(cron_job["jobTemplate"]["spec"])
    if cron_job.get("successfulJobsHistoryLimit") == 0:
        spec[TTL] = 0
    elif TTL in spec and _is_due_within(cron_job["schedule"], spec[TTL]):  # The next pod comes before the last one goes.
        del spec[TTL]
    return spec


def _is_due_within(text: str, seconds: int) -> bool:
    """Return whether consecutive runs of a cron schedule are at most `seconds` apart."""
    try:
        schedule = schedules.parse(text)
    except schedules.InvalidSchedule:
        return False
    time = schedule.after(NOW, UTC)
    for _ in range(RUNS_MAX):
        following = time and schedule.after(time, UTC)
        if not time or not following or following - time > seconds:
            return False
        time = following
    return True
