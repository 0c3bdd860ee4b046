"""The properties of autoscalers and Services that need no search: whether what they name in their pods is there.

Kubernetes accepts an autoscaler that can never compute a number of replicas, and a Service whose port no pod has. Neither
depends on an order of steps, so their counterexamples have none. They belong to the events that apply or scale workloads.
The conditions of autoscalers are those of pkg/controller/podautoscaler.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from kubeproof.conformance.manifests.model.causes import Cause, Reason
from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.label_index import LabelIndex
from kubeproof.conformance.manifests.model.events import parse_event
from kubeproof.conformance.manifests.outcomes import Counterexample, Outcome, Violation
from kubeproof.conformance.manifests.review.traffic import build_static_counterexample
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.settings.names import join_nearest
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.applying.jobs import read_selector
from kubeproof.conformance.systems.kubernetes.inputs.applying.references import find_scale_target
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.controllers.services import target_port
from kubeproof.impl.scheduler.framework import PodInfo

AUTOSCALERS_ACTIVE = "autoscalers_active"
PORTS_SERVED = "ports_served"
WIRING = (AUTOSCALERS_ACTIVE, PORTS_SERVED)
SCALABLE = ("Deployment", "StatefulSet", "ReplicaSet")


class Defect(NamedTuple):
    """What is wrong with an object, as the rest of a sentence about it, and what to do."""

    problem: str
    advice: str
    field: tuple[str, ...] = ()
    """What tells it from other defects of the object."""


class Check(NamedTuple):
    """The check of a property for one autoscaler or Service, with the workloads behind it."""

    property: str
    subject: Ref
    workloads: tuple[Ref, ...]
    defect: Defect | None


def add_wiring(inventory: Inventory, outcome: Outcome) -> Outcome:
    """Return an outcome with the checks of these properties, if its event applies or scales workloads."""
    stages = parse_event(outcome.event)
    if len(stages) > 1 and not any(stage.versions or "scale" in stage.events for stage in stages):
        return outcome
    # If a change takes a port away, the search has already shown how the Service loses its endpoints.
    explained = {example.subject for example in outcome.counterexamples} & inventory.reroutings.keys()
    checks = [check for check in check_wiring(inventory) if check.subject not in explained]
    return outcome.add_checks([check.property for check in checks], build_counterexamples(inventory, outcome.event, checks))


def build_counterexamples(inventory: Inventory, event: str, checks: Sequence[Check]) -> Iterator[Counterexample]:
    """Yield a counterexample for each check that has failed."""
    for name, subject, workloads, defect in checks:
        if defect:
            cause = Cause(Reason.FIELD, defect.field)
            violation: Violation = Finding(name, f"{subject} {defect.problem}", cause.code, (subject,), advice=defect.advice)
            yield replace(build_static_counterexample(inventory, event, violation, workloads), causes=(cause,))


def check_wiring(inventory: Inventory) -> Iterator[Check]:
    """Yield a check for each autoscaler and each Service with named target ports, unless its pods are not in the input."""
    workloads = [workload for workload in inventory.workloads if workload.updated and not workload.is_recurring]
    pods = {workload.ref: inventory.samples[workload][-1] for workload in workloads}
    by_labels = LabelIndex((ref, ref.namespace, pod.labels) for ref, pod in pods.items())
    autoscalers = inventory.list_kind("HorizontalPodAutoscaler")
    selectors = {workload.ref: workload.versions[-1]["spec"].get("selector") for workload in workloads}
    targets = {make_ref(value): find_scale_target(value) for value in autoscalers}
    # An autoscaler counts pods by their labels, and not by their owners.
    counted = {ref: by_labels.select(selector_of(selectors.get(target)), ref.namespace) for ref, target in targets.items()}
    counters: dict[Ref, list[Ref]] = {}
    for ref, selected in counted.items():
        for workload in selected:
            counters.setdefault(workload, []).append(ref)
    positions = {ref: position for position, ref in enumerate(counted)}
    missing = {entry.user: entry for entry in inventory.problem.change.missing}
    for autoscaler in autoscalers:
        ref = make_ref(autoscaler)
        target = targets[ref]
        if ref in missing:
            yield Check(AUTOSCALERS_ACTIVE, ref, (), Defect(f"scales nothing: {missing[ref].message}", missing[ref].advice))
        elif target in pods:
            rivals = sorted(
                {other for workload in counted[ref] for other in counters[workload]} - {ref}, key=positions.__getitem__
            )
            if all(ref < rival for rival in rivals):  # The first one reports for all.
                defects = _find_autoscaler_defects(autoscaler, pods[target], rivals)
                yield Check(AUTOSCALERS_ACTIVE, ref, (target,), next(defects, None))
                if inventory.problem.tells_causes:
                    yield from [Check(AUTOSCALERS_ACTIVE, ref, (target,), defect) for defect in defects]
    for service in inventory.services:
        yield from _check_ports(service, pods, by_labels)


def _find_autoscaler_defects(autoscaler: Json, pod: PodInfo, rivals: Sequence[Ref]) -> Iterator[Defect]:
    target = find_scale_target(autoscaler)
    if rivals:
        problem = f"selects the same pods as {join_with_and(map(str, rivals))}, which disables them all (AmbiguousSelector)"
        yield Defect(
            problem, "give each workload one autoscaler with all its metrics, and a selector for its own pods only", ("selector",)
        )
    if target.kind not in SCALABLE:
        yield Defect(f"names {target}, which has no scale (FailedGetScale)", "remove the autoscaler", ("kind",))
    if autoscaler["spec"]["scaleTargetRef"].get("apiVersion", "").rpartition("/")[0] in ("", "extensions"):
        yield Defect(
            f"does not find {target} in its API group (FailedGetScale)",
            "set scaleTargetRef.apiVersion to apps/v1",
            ("apiVersion",),
        )
    for metric in autoscaler["spec"].get("metrics") or ():
        if source := metric.get("resource") or metric.get("containerResource"):
            yield from _find_metric_defects(source, target, pod)


def _find_metric_defects(source: Json, target: Ref, pod: PodInfo) -> Iterator[Defect]:
    resource = source["name"]
    name = source.get("container")
    sidecars = [init for init in pod.spec.get("initContainers", ()) if init.get("restartPolicy") == "Always"]
    containers = [container for container in (*pod.spec["containers"], *sidecars) if name in (None, container["name"])]
    if not containers:
        yield Defect(
            f"measures the container {name}, which {target} lacks",
            f"name a container of {target} in the metric",
            ("container", name or ""),
        )
    has_pod_request = not name and resource in pod.spec.get("resources", {}).get("requests", {})
    if "averageUtilization" not in source["target"] or has_pod_request:
        return
    for container in containers:
        if resource not in container.get("resources", {}).get("requests", {}):
            problem = f"cannot compute a utilization: the container {container['name']} of {target} requests no {resource}"
            advice = f"request {resource} in each container, or add the LimitRange that does so to the input"
            yield Defect(problem, advice, ("requests", resource))


def _check_ports(service: Json, pods: dict[Ref, PodInfo], by_labels: LabelIndex[Ref]) -> Iterator[Check]:
    """Yield whether any port of a Service has endpoints. One of several may be that of an injected sidecar: see `fields`."""
    ports = [{"protocol": "TCP"} | port for port in service["spec"].get("ports") or ()]
    names = [port.get("targetPort") for port in ports]
    # Clients of a headless Service connect to the pods' addresses, whatever its ports.
    if service["spec"].get("clusterIP") == "None" or not names or not all(isinstance(name, str) for name in names):
        return
    selected = tuple(by_labels.select(read_selector(service), make_ref(service).namespace))
    if any(target_port(port, dict(pods[ref].object)) for ref in selected for port in ports):
        yield Check(PORTS_SERVED, make_ref(service), selected, None)
    elif selected:
        wanted = " or ".join(f"{port['protocol']} port named {port['targetPort']}" for port in ports)
        declared = [port for ref in selected for each in pods[ref].spec["containers"] for port in each.get("ports", ())]
        others = join_nearest(str(names[0]), {port["name"] for port in declared if port.get("name") not in (None, *names)})
        advice = "give a container's port that name, or give the targetPort as a number"
        if others:
            advice += f" or as a name that the pods have: {others}"
        yield Check(PORTS_SERVED, make_ref(service), selected, Defect(f"has no endpoint: its pods have no {wanted}", advice))
