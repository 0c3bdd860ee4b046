"""Candidate fixes for violations in which one workload waits for another, through a webhook or through its readiness.

For example, a webhook that blocks the creation of its own pods can exempt their namespace, and a StatefulSet whose pods need a
quorum can start them in parallel. As in `remedies`, each candidate is only a guess. `suggestions` explores it before `kubeproof
manifests` recommends it.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from kubeproof.conformance.manifests.explanations.narratives import format_ref
from kubeproof.conformance.manifests.explanations.remedies import Remedy, propose_remedies
from kubeproof.conformance.manifests.model.cluster.needs import ANNOTATION, NO_NEEDS, Needs, find_needs
from kubeproof.conformance.manifests.outcomes import Counterexample
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver.patches.merge import merged

Objects = Mapping[Ref, Json]


def propose_dependency_remedies(counterexample: Counterexample, objects: Objects) -> Iterator[Remedy]:
    """Yield changes that let a workload proceed without the pods that it waits for, or that keep those pods."""
    for ref, name in counterexample.webhooks:
        if counterexample.blocked and ref in objects:
            yield from _propose_for_webhook(counterexample, objects, ref, name)
    for ref in counterexample.workloads:
        template = objects.get(ref, {}).get("spec", {}).get("template")
        if template and (needs := find_needs(objects[ref], template)) != NO_NEEDS:
            yield from _propose_for_needs(counterexample, objects, ref, needs)


def _propose_for_webhook(counterexample: Counterexample, objects: Objects, ref: Ref, name: str) -> Iterator[Remedy]:
    webhooks = objects[ref]["webhooks"]
    webhook = next(other for other in webhooks if other["name"] == name)
    service = Ref("Service", webhook["clientConfig"]["service"]["namespace"], webhook["clientConfig"]["service"]["name"])

    def change(**fields: object) -> dict[Ref, Json]:
        return {ref: objects[ref] | {"webhooks": [other | fields if other is webhook else other for other in webhooks]}}

    backends = _find_backends(counterexample, objects, service)
    if any(write.target in backends for write in counterexample.blocked):
        selector = _exclude(webhook.get("namespaceSelector"), "kubernetes.io/metadata.name", service.namespace)
        has_neighbours = any(
            other.namespace == service.namespace and other not in backends and "template" in value.get("spec", {})
            for other, value in objects.items()
        )
        drawback = "the other workloads of that namespace are exempt, too" if has_neighbours else ""
        what = f"exempt the namespace {service.namespace} from the webhook {name}"
        yield Remedy(what, change(namespaceSelector=selector), drawback)
    yield from _propose_for_backends(counterexample, objects, service)
    what = f"set failurePolicy: Ignore in the webhook {name}"
    yield Remedy(what, change(failurePolicy="Ignore"), "requests are admitted without it while it is down")


def _exclude(selector: Json | None, key: str, value: str) -> Json:
    selector = selector or {}
    expression = {"key": key, "operator": "NotIn", "values": [value]}
    return selector | {"matchExpressions": [*selector.get("matchExpressions", ()), expression]}


def _propose_for_needs(counterexample: Counterexample, objects: Objects, ref: Ref, needs: Needs) -> Iterator[Remedy]:
    value = objects[ref]
    is_stuck = counterexample.violation.property not in ("available", "budget_kept")
    if is_stuck and ref.kind == "StatefulSet" and value["spec"].get("podManagementPolicy") != "Parallel":
        what = f"set podManagementPolicy: Parallel in {format_ref(ref)} (the field is immutable: recreate the StatefulSet)"
        yield Remedy(what, {ref: merged(value, {"spec": {"podManagementPolicy": "Parallel"}})})
    if needs.is_leader_only:
        yield from _propose_for_leader(counterexample, ref, value)
    for service in needs.services:
        if not is_stuck:
            yield from _propose_for_backends(counterexample, objects, service)
        elif service in objects and not objects[service]["spec"].get("publishNotReadyAddresses"):
            published = merged(objects[service], {"spec": {"publishNotReadyAddresses": True}})
            what = f"set publishNotReadyAddresses: true in {format_ref(service)}"
            yield Remedy(what, {service: published}, "its clients then reach pods that are not ready")
    without = {"metadata": {"annotations": {ANNOTATION: None}}}
    change = without | {"spec": {"template": without}}
    what = f"let the readiness probe of {format_ref(ref)} check only its own pod, and remove {ANNOTATION}"
    yield Remedy(what, {ref: merged(value, change)}, "its pods then get requests that they may be unable to serve")


def _propose_for_leader(counterexample: Counterexample, ref: Ref, value: Json) -> Iterator[Remedy]:
    """Yield remedies for controllers and budgets that wait for a second ready pod."""
    if counterexample.violation.property == "rollout_ends":
        if ref.kind == "Deployment":
            strategy = {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": "100%"}}
            what = f"roll out {format_ref(ref)} with maxUnavailable: 100%"
            yield Remedy(what, {ref: merged(value, {"spec": {"strategy": strategy}})})
        elif "updateStrategy" in value["spec"] and value["spec"].get("podManagementPolicy") != "OrderedReady":
            changed = merged(value, {"spec": {"updateStrategy": {"type": "OnDelete", "rollingUpdate": None}}})
            what = f"use the update strategy OnDelete in {format_ref(ref)}"
            yield Remedy(what, {ref: changed}, "you then delete its pods to update them, the leader last")
    for budget in dict.fromkeys([blocking for write in counterexample.blocked for blocking in write.budgets]):
        yield Remedy(f"delete {format_ref(budget)}, which can never let the only ready pod go", {budget: None})


def _propose_for_backends(counterexample: Counterexample, objects: Objects, service: Ref) -> Iterator[Remedy]:
    """Yield the remedies that would keep a needed Service available, as if its outage were the violation."""
    backends = _find_backends(counterexample, objects, service)
    violation = counterexample.violation._replace(property="available", objects=(service,))
    if backends:
        yield from propose_remedies(replace(counterexample, violation=violation, workloads=backends), objects)


def _find_backends(counterexample: Counterexample, objects: Objects, service: Ref) -> tuple[Ref, ...]:
    selector = objects.get(service, {}).get("spec", {}).get("selector") or {}
    backends = []
    for ref in counterexample.group:
        labels = objects.get(ref, {}).get("spec", {}).get("template", {}).get("metadata", {}).get("labels", {})
        if selector and ref.namespace == service.namespace and selector.items() <= labels.items():
            backends.append(ref)
    return tuple(backends)
