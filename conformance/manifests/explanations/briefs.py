"""Reduces a violation to what a reader needs first: one short sentence, the cause, its line, and the steps that matter."""

from collections.abc import Iterator
from dataclasses import replace

from msgspec import structs

from kubeproof.conformance.manifests.explanations.culprits import find_culprit, list_suspects
from kubeproof.conformance.manifests.explanations.hints import find_shared_claim
from kubeproof.conformance.manifests.explanations.narratives import (
    abbreviate_names,
    describe_delays,
    describe_ending,
    format_ref,
    narrate_step,
    skip_installation,
)
from kubeproof.conformance.manifests.model.causes import Reason
from kubeproof.conformance.manifests.model.detail import LATE_JOBS
from kubeproof.conformance.manifests.model.properties import OUTAGES, WITH_CAUSES
from kubeproof.conformance.manifests.outcomes import Counterexample, Step
from kubeproof.conformance.manifests.reading.reading import Inputs
from kubeproof.conformance.manifests.review.citing import WrittenField, cite
from kubeproof.conformance.manifests.review.risks import Risk
from kubeproof.conformance.run.results.details.manifests import Brief, Suspect

SENTENCE_LENGTH_MAX = 64
"""A longer message does not fit one line with the verdict and the id."""
HEADLINES = {
    "rollout_ends": "the rollout of {} never finishes",
    "drain_ends": "the drain waits for ever for a pod of {}",
    "pods_placed": "a pod of {} cannot run",
    "pods_ready": "a pod of {} never becomes ready",
    "spread_kept": "the pods of {} exceed their maxSkew",
    "autoscalers_active": "{} cannot scale",
    "ports_served": "{} reaches no pod",
    "no_readiness_probe": "{} may get requests too early",
    "no_pre_stop": "{} may drop requests",
    "job_behind_service": "{} gets the requests of a Service",
    "rendered": "{} cannot be rendered",
    "objects_accepted": "{} is rejected",
    "containers_created": "a container of {} cannot start",
    "names_resolve": "{} has a broken reference",
    "claims_kept": "the data of {} may be lost",
}
HARMFUL = frozenset(("apply", "fail", "evict", "preempt", "delete", "unready", "reject_pod"))
"""The writes that take a ready pod away, or start what does."""


def summarize_counterexample(example: Counterexample, inputs: Inputs) -> Brief:
    """Return the brief of a violation that a search, or a check of the wiring, has found."""
    violation = example.violation
    sentence = violation.message
    why = [*describe_ending(example)]
    if len(sentence) > SENTENCE_LENGTH_MAX and violation.property in HEADLINES and example.subject:
        sentence = HEADLINES[violation.property].format(format_ref(example.subject))
        # The ending tells why pods and requests wait, but none of these causes.
        if not why or any(cause.reason in (Reason.CONTROL_PLANE, Reason.DEAD_NODE, Reason.SKEW) for cause in example.causes):
            why.insert(0, violation.message)
    if claim := find_shared_claim(example, inputs):
        why.insert(0, claim.explain())
    steps = [*_select_steps(example)]
    texts = [*map(narrate_step, steps)]
    if len(steps) == 1 and (loss := _describe_loss(example, steps[0])):
        why.insert(0, loss)
        texts = []
    elif texts and violation.property in OUTAGES:
        texts[-1] += _describe_replacements(example)
    why += [
        f"the autoscaler has scaled {format_ref(ref)} to {size} replicas" for ref, size in example.sizes if ref in example.group
    ]
    why += _describe_running_jobs(example)
    why += describe_delays(example)
    traits = {cause.code for cause in example.causes}
    if example.needs_delay:
        traits.add("delay")
    if violation.property in OUTAGES:
        traits |= {write.verb for step in steps for write in step.writes}
    place = None
    if culprit := find_culprit(example, inputs):
        ref, field = culprit
        traits.add(str(field.keys[-1]))
        if cited := cite(field, inputs.application):
            place = structs.replace(cited, what=format_ref(ref))
    return Brief(sentence, why, texts, place, sorted(traits), list_suspects(example, inputs))


def summarize_fact(risk: Risk, inputs: Inputs) -> Brief:
    """Return the brief of a certain fact."""
    name = format_ref(risk.ref)
    suspects = [Suspect(name, [*risk.location.keys] if isinstance(risk.location, WrittenField) else [])]
    if risk.target:
        suspects.append(Suspect(format_ref(risk.target), []))
    sentence = HEADLINES[risk.properties[0]].format(name)
    return Brief(sentence, [risk.text], [], risk.cite(name, inputs.application), [risk.text], suspects)


def _select_steps(example: Counterexample) -> Iterator[Step]:
    """Yield the steps that matter, without their other writes. Any step may matter to an invariant or a loop."""
    name = example.violation.property
    steps = skip_installation(example)[1]
    if name not in (*OUTAGES, *WITH_CAUSES):
        yield from steps
        return
    pods = {pod.name for step in example.steps for pod in step.placement.pods if pod.workload not in example.workloads}
    for step in steps:
        writes = [write for write in step.writes if write.verb in (HARMFUL if name in OUTAGES else ("fail", "preempt"))]
        if not any(write.verb == "unready" for each in steps for write in each.writes):  # Otherwise pods depend on others.
            writes = [write for write in writes if write.target.kind != "Pod" or write.target.name not in pods]
        if step.actor == "autoscaler":
            yield step
        elif writes:
            yield replace(step, writes=tuple(writes))


def _describe_loss(example: Counterexample, step: Step) -> str:
    """Return the failure of a node or zone with the pods that were there, or nothing for any other step."""
    nodes = {write.target.name for write in step.writes if write.verb == "fail" and write.target.kind == "Node"}
    if not nodes:
        return ""
    text = narrate_step(step)
    if lost := [pod.name for pod in step.placement.pods if pod.workload in example.workloads and pod.node in nodes]:
        text += f", with {'pod' if len(lost) == 1 else 'pods'} {abbreviate_names(lost)}"
    if example.violation.property in OUTAGES:
        text += _describe_replacements(example)
    return text


def _describe_running_jobs(example: Counterexample) -> list[str]:
    """Name the Jobs of an outage that was found only with running ones. The selected steps do not show their pods."""
    if LATE_JOBS not in example.detail:
        return []
    owners = {pod.workload for step in skip_installation(example)[1] for pod in step.placement.pods}
    return [f"{format_ref(ref)} runs during the event" for ref in example.group if ref.kind == "Job" and ref in owners]


def _describe_replacements(example: Counterexample) -> str:
    pods = example.steps[-1].placement.pods
    waiting = [pod for pod in pods if pod.workload in example.workloads and pod.phase in ("pending", "nominated", "starting")]
    if not waiting:
        return ""
    subject = f"{abbreviate_names([pod.name for pod in waiting])} {'is' if len(waiting) == 1 else 'are'}"
    if any(pod.message for pod in waiting):  # They may never be ready.
        return f", while {subject} Pending"
    return f", before {subject} ready"
