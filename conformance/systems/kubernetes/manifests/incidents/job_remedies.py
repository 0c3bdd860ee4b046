"""The candidate fix for a PodDisruptionBudget that accidentally selects the pods of a Job, a CronJob or a hook.

Such pods either block all evictions, or count as healthy and so allow too many (see `cluster/jobs.py`). The fix adds to the
budget's selector that the job-name label must not exist. `suggestions` explores it before `kubeproof manifests` recommends it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from kubeproof.conformance.systems.kubernetes.inputs.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.jobs import NAME_LABELS, derive_job_pod_labels, find_selecting
from kubeproof.conformance.systems.kubernetes.manifests.incidents.narratives import format_ref
from kubeproof.conformance.systems.kubernetes.manifests.incidents.remedies import Remedy
from kubeproof.conformance.systems.kubernetes.manifests.outcomes import Counterexample
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.patches.merge import merged


def propose_job_remedies(counterexample: Counterexample, objects: Mapping[Ref, Json]) -> Iterator[Remedy]:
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
