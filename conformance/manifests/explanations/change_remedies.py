"""Advice for violations that are caused by the step from one release to the next (`kubeproof manifests --from`).

Each version may be fine by itself, while the change removes a ConfigMap that pods still need, resets the replicas, or alters a
Service's selector. The advice says what to keep from the deployed version. A name that leads nowhere gets advice here,
too. Unlike the patches of `remedies`, it is only text, and is not verified by another exploration.
"""

from collections.abc import Iterator

from kubeproof.conformance.manifests.explanations.narratives import format_ref
from kubeproof.conformance.manifests.model.cluster.inventory import find_autoscaler_limits
from kubeproof.conformance.manifests.model.cluster.routes import selects
from kubeproof.conformance.manifests.model.events import applies_change, parse_event
from kubeproof.conformance.manifests.outcomes import PORT_RENAMED, Counterexample
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.review.fields.written_replicas import ONCE, REMOVALS
from kubeproof.conformance.systems.kubernetes.objects.references import make_ref


def advise_on_change(counterexample: Counterexample, problem: Problem) -> Iterator[str]:
    """Yield what to keep of the deployed version. It is not explored, since most of these causes are in no explored object."""
    violation = counterexample.violation
    if violation.advice:
        yield violation.advice
    yield from (obstacle.advice for obstacle in violation.evidence)
    if any(stage.versions for stage in parse_event(counterexample.event)):
        yield from _advise_on_resets(counterexample, problem)
    if not applies_change(counterexample.event):
        return
    if violation.property == "budget_kept":
        yield from _advise_on_scaling(counterexample, problem)
    elif violation.property == "available":
        yield from _advise_on_service(counterexample, problem)


def _advise_on_resets(counterexample: Counterexample, problem: Problem) -> Iterator[str]:
    """Yield advice if a budget or an invariant fails in a rollout that takes the size away from an autoscaler."""
    name = counterexample.violation.property
    is_invariant = any(invariant.name == name for invariant in problem.invariants)
    if not is_invariant and name != "budget_kept":
        return
    change = problem.change if applies_change(counterexample.event) else problem.change.repeat()
    limits = find_autoscaler_limits(problem.objects)
    # Within the limits, a budget fares no better without the field, since the autoscaler may choose that number.
    has_other_size = is_invariant and (counterexample.is_at_minimum or counterexample.sizes)
    removal = REMOVALS[problem.deployer.tool if problem.deployer else "helm"]
    for ref in change.written if has_other_size else dict(change.resets):
        if ref not in counterexample.workloads:
            continue
        if ref in change.omitted:
            yield (
                f"keep replicas in {format_ref(ref)}, at {limits[ref][0]} or more: the change sets it to 1. "
                f"To leave it to the autoscaler, {removal}"
            )
        else:
            yield f"remove `replicas` from {format_ref(ref)}, since each release overrides its autoscaler. {ONCE} {removal}"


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
