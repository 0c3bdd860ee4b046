"""Candidate fixes for the pods of a Job, a CronJob or a hook. `suggestions` explores them before it recommends one.

If a PodDisruptionBudget selects such pods, they either block all evictions, or count as healthy and so allow too many (see
`model/cluster/jobs.py`). If they share a ReadWriteOnce volume with a running pod, they can start only on its node.
"""

from collections.abc import Iterator, Mapping

from kubeproof.conformance.manifests.explanations.narratives import format_ref
from kubeproof.conformance.manifests.explanations.remedies import Remedy
from kubeproof.conformance.manifests.model.cluster.workloads import ROLLING
from kubeproof.conformance.manifests.outcomes import Counterexample
from kubeproof.conformance.systems.kubernetes.inputs.applying.jobs import NAME_LABELS, derive_job_pod_labels, find_selecting
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, REQUIRED
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.patches.merge import merged


def propose_job_remedies(counterexample: Counterexample, objects: Mapping[Ref, Json]) -> Iterator[Remedy]:
    """Yield the changes of budgets and of Jobs that bear on a counterexample."""
    yield from _narrow_budgets(counterexample, objects)
    yield from _follow_volume(counterexample, objects)


def _follow_volume(counterexample: Counterexample, objects: Mapping[Ref, Json]) -> Iterator[Remedy]:
    """Yield an affinity to each workload that may hold the volume for which a Job waits."""
    job = counterexample.subject
    if job is None or job.kind not in ("Job", "CronJob") or job not in objects:
        return
    last = counterexample.steps[-1].placement if counterexample.steps else counterexample.start
    is_stuck = any(pod.workload == job and pod.phase == "starting" and pod.message for pod in last.pods)
    if not is_stuck or counterexample.violation.evidence:  # Without an obstacle, only a volume keeps a pod from starting.
        return
    for ref in counterexample.group:
        if ref.kind in ROLLING and ref in objects:
            term = {"topologyKey": HOSTNAME, "labelSelector": objects[ref]["spec"]["selector"]}
            patch: Json = {"spec": {"template": {"spec": {"affinity": {"podAffinity": {REQUIRED: [term]}}}}}}
            if job.kind == "CronJob":
                patch = {"spec": {"jobTemplate": patch}}
            yield Remedy(
                f"run the pods of {format_ref(job)} on the node of {format_ref(ref)}", {job: merged(objects[job], patch)}
            )


def _narrow_budgets(counterexample: Counterexample, objects: Mapping[Ref, Json]) -> Iterator[Remedy]:
    """Yield a narrower selector for each budget that has blocked an eviction, or has let one pass, because of a Job."""
    blocking = {budget for write in counterexample.blocked for budget in write.budgets}
    has_evicted = any(write.verb == "evict" for step in counterexample.steps for write in step.writes)
    is_outage = has_evicted and counterexample.violation.property in ("available", "budget_kept")
    for ref in counterexample.group:
        if ref.kind not in ("Job", "CronJob") or ref not in objects:
            continue
        labels = derive_job_pod_labels(ref.name, find_pod_template(objects[ref]) or {})
        for value in find_selecting(objects.values(), ref.namespace, labels):
            budget = make_ref(value)
            if budget.kind == "PodDisruptionBudget" and (is_outage or budget in blocking):
                others = value["spec"]["selector"].get("matchExpressions") or ()
                expressions = [*others, {"key": NAME_LABELS[-1], "operator": "DoesNotExist"}]
                narrower = merged(value, {"spec": {"selector": {"matchExpressions": expressions}}})
                yield Remedy(f"let {format_ref(budget)} select no pods of Jobs", {budget: narrower})
