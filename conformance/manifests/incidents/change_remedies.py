"""Advice for violations that are caused by the step from one release to the next (`kubeproof manifests --from`).

Each version may be fine by itself, while the change removes a ConfigMap that pods still need, resets the replicas, or alters a
Service's selector. The advice says what to keep from the deployed version. A name that leads nowhere gets advice here,
too. Unlike the patches of `remedies`, it is only text, and is not verified by another exploration.
"""

from __future__ import annotations

from collections.abc import Iterator

from kubeproof.conformance.manifests.cluster.inventory import find_autoscaler_limits
from kubeproof.conformance.manifests.cluster.routes import selects
from kubeproof.conformance.manifests.events import applies_change
from kubeproof.conformance.manifests.incidents.narratives import format_ref
from kubeproof.conformance.manifests.outcomes import PORT_RENAMED, Counterexample
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.systems.kubernetes.objects.references import make_ref


def advise_on_change(counterexample: Counterexample, problem: Problem) -> Iterator[str]:
    """Yield what to keep of the deployed version. It is not explored, since most of these causes are in no explored object."""
    violation = counterexample.violation
    if violation.advice:
        yield violation.advice
    yield from (obstacle.advice for obstacle in violation.evidence)
    if not applies_change(counterexample.event):
        return
    if violation.property == "budget_kept":
        yield from _advise_on_resets(counterexample, problem)
        yield from _advise_on_scaling(counterexample, problem)
    elif violation.property == "available":
        yield from _advise_on_service(counterexample, problem)


def _advise_on_resets(counterexample: Counterexample, problem: Problem) -> Iterator[str]:
    limits = find_autoscaler_limits(problem.objects)
    for ref, replicas in problem.change.resets:
        if ref in counterexample.workloads and replicas < limits[ref][0]:
            yield (
                f"keep replicas in {format_ref(ref)}, at {limits[ref][0]} or more: the change sets it to {replicas}. "
                "To leave it to the autoscaler, first remove it with `kubectl apply edit-last-applied`"
            )


def _advise_on_scaling(counterexample: Counterexample, problem: Problem) -> Iterator[str]:
    """Yield advice if the change leaves a budget fewer replicas than it requires, as it does by omitting the field."""
    old = {make_ref(value): value.get("spec", {}) for value in problem.old or ()}
    new = {make_ref(value): value.get("spec", {}) for value in problem.objects}
    required = new[counterexample.subject].get("minAvailable") if counterexample.subject in new else None
    replicas = {ref: new[ref].get("replicas", 0) for ref in counterexample.workloads if ref in new}
    if not isinstance(required, int) or sum(replicas.values()) >= required:
        return
    for ref, after in replicas.items():
        before = old.get(ref, {}).get("replicas", 0)
        if after < before:
            yield f"keep replicas: {before} in {format_ref(ref)}, which the change scales down to {after}, or lower minAvailable"


def _advise_on_service(counterexample: Counterexample, problem: Problem) -> Iterator[str]:
    old = {make_ref(value): value for value in problem.old or ()}
    new = {make_ref(value): value for value in problem.objects}
    service = counterexample.subject
    if service is None or service not in old or service not in new:
        return
    if counterexample.violation.code == PORT_RENAMED:
        yield f"keep the deployed name of the port in the pods and in {format_ref(service)}, or give its targetPort as a number"
    for ref in counterexample.workloads:
        if ref not in old or ref not in new or not selects(old[service], old[ref]):
            continue
        if not (selects(new[service], old[ref]) and selects(new[service], new[ref])):
            yield f"let {format_ref(service)} select labels that both the old and the new pods of {format_ref(ref)} have"
