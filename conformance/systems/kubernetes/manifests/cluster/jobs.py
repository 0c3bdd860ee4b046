"""Converts CronJobs and Helm or Argo CD hooks into plain Jobs, if their pods can affect a drain.

That is the case when a PodDisruptionBudget selects them, usually by accident. A budget that needs the number of replicas allows
no eviction while it selects the pod of a Job, even a completed one, since a Job has no scale (pkg/controller/disruption). Any
other budget counts a running pod of a Job as healthy.

`inventory` adds the Job of one run as a workload. That Job has a TTL if there are times when no finished pod is left.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC

from kubeproof.conformance.systems.kubernetes.inputs.decoding import HOOK
from kubeproof.conformance.systems.kubernetes.inputs.jobs import derive_job_pod_labels, find_hook, find_selecting
from kubeproof.conformance.systems.kubernetes.manifests.state import NOW
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.apiserver import schedules

TTL = "ttlSecondsAfterFinished"
RUNS_MAX = 2_000
"""How many consecutive runs of a schedule are examined: more than a day's worth for one that is due every minute."""


def is_recurring(value: Json, budgets: Sequence[Json]) -> bool:
    """Return whether an object is a CronJob or a hook, which is explored through `derive_job` or not at all.

    A hook of Argo CD that no budget selects is an ordinary Job.
    """
    if value["kind"] != "Job":
        return bool(value["kind"] == "CronJob")
    if find_hook(value) is None or (value.get("status") or {}).get("startTime"):
        return False
    return HOOK in value["metadata"]["annotations"] or _is_selected(value, value["spec"], budgets)


def derive_job(value: Json, budgets: Sequence[Json]) -> Json | None:
    """Return the Job of a CronJob or a hook, or None if it never runs or no budget selects it. It has a TTL unless it stays."""
    if value["kind"] == "Job" and (hook := find_hook(value)):
        spec = value["spec"] | ({TTL: 0} if hook.is_deleted else {})
        runs = hook.runs
    else:
        spec = _derive_job_spec(value["spec"])
        runs = not value["spec"].get("suspend")
    if not runs or not _is_selected(value, spec, budgets):
        return None
    metadata = {name: value["metadata"][name] for name in ("name", "namespace")}
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": spec}


def _is_selected(value: Json, spec: Json, budgets: Sequence[Json]) -> bool:
    labels = derive_job_pod_labels(value["metadata"]["name"], spec["template"])
    return bool(find_selecting(budgets, value["metadata"]["namespace"], labels))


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
