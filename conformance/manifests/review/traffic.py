"""Static checks for workloads behind a Service that may drop requests.

The search counts ready pods, and cannot tell whether a ready pod actually serves. So three common mistakes are found by reading
the manifests instead: a missing readiness probe, a missing preStop hook, and a Job whose pods a Service selects. `kubeproof
manifests` reports these *hazards* as notes, or as violations if the user names them with `--forbid`.
"""

import re
from collections.abc import Iterator

from kubeproof.conformance.manifests.model.cluster.capacity import ZONE
from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.label_index import LabelIndex
from kubeproof.conformance.manifests.model.cluster.needs import DECLARING
from kubeproof.conformance.manifests.outcomes import (
    Counterexample,
    NodeView,
    Note,
    Outcome,
    Placement,
    Violation,
)
from kubeproof.conformance.manifests.settings import spell_option
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.systems.kubernetes.inputs.applying.dumps import find_controller_ref
from kubeproof.conformance.systems.kubernetes.inputs.applying.jobs import read_selector
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import get_mapping
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref

NO_PROBE = "no_readiness_probe"
NO_PRE_STOP = "no_pre_stop"
JOB_BEHIND_SERVICE = "job_behind_service"
HAZARDS = {
    NO_PROBE: "has no readiness probe, so a new pod gets requests before it can serve them",
    NO_PRE_STOP: "has no preStop hook, so a deleted pod may stop while it still gets requests",
    JOB_BEHIND_SERVICE: "is selected by a Service, so its pods get requests while they run",
}
UNGUARDED = "neither its PodDisruptionBudget nor a rollout waits until a pod works"
FORBIDS = "makes that a violation"


def find_hazards(inventory: Inventory) -> dict[tuple[str, Ref], Ref]:
    """Return each hazard of each workload of the latest version, with the first Service that has it."""
    given = [value for value in inventory.problem.objects if value["kind"] in (*DECLARING, "Job", "CronJob")]
    owners = [(value, template) for value in given if not find_controller_ref(value) and (template := find_pod_template(value))]
    by_labels = LabelIndex(
        (number, value["metadata"]["namespace"], get_mapping(template, "metadata", "labels"))
        for number, (value, template) in enumerate(owners)
    )
    services: dict[int, list[Json]] = {}
    for service in inventory.services:
        for number in by_labels.select(read_selector(service), service["metadata"]["namespace"]):
            services.setdefault(number, []).append(service)
    hazards: dict[tuple[str, Ref], Ref] = {}
    for number, (value, template) in enumerate(owners):
        for service in services.get(number, ()):
            for name in find_pod_hazards(value["kind"], template["spec"], service):
                hazards.setdefault((name, make_ref(value)), make_ref(service))
    return hazards


def note_hazards(inventory: Inventory) -> tuple[Note, ...]:
    """Return a note for each hazard that is not forbidden, and for each StatefulSet whose budget lacks a probe to rely on."""
    hazards = find_hazards(inventory)
    unguarded = dict.fromkeys(_list_unguarded(inventory))
    notes = [Note(ref, f"{ref} has no readiness probe, so {UNGUARDED}") for ref in unguarded if (NO_PROBE, ref) not in hazards]
    for name, ref in hazards:
        if name not in inventory.problem.forbidden:
            option = spell_option("forbid", name, is_configured=inventory.problem.is_configured)
            more = f", and {UNGUARDED}" if name == NO_PROBE and ref in unguarded else ""
            notes.append(Note(ref, f"{ref} {HAZARDS[name]}{more} ({option} {FORBIDS})"))
    return tuple(notes)


def _list_unguarded(inventory: Inventory) -> Iterator[Ref]:
    """Yield the StatefulSets with a budget and several pods, each of which is ready as soon as its containers run."""
    for workload in inventory.workloads:
        if workload.ref.kind != "StatefulSet" or workload.is_load or not inventory.covering[workload]:
            continue
        pod = inventory.samples[workload][-1]
        size = workload.limits[1] if workload.limits else workload.versions[-1]["spec"]["replicas"]
        containers = [*pod.spec["containers"], *(pod.spec.get("initContainers") or ())]
        if size > 1 and not pod.spec.get("readinessGates") and not any(map(_has_probe, containers)):
            yield workload.ref


def _has_probe(container: Json) -> bool:
    return "readinessProbe" in container or "startupProbe" in container


def omit_option(note: str) -> str:
    """Return the text of a note without the option that forbids its hazard."""
    return re.sub(rf" \([^()]* {FORBIDS}\)", "", note)


def add_forbidden(inventory: Inventory, outcome: Outcome) -> Outcome:
    """Return the outcome of an event with the check of each forbidden hazard."""
    forbidden = inventory.problem.forbidden
    found = [example for name in forbidden for example in find_counterexamples(inventory, outcome.event, name)]
    return outcome.add_checks(forbidden, found)


def find_counterexamples(inventory: Inventory, event: str, hazard: str) -> Iterator[Counterexample]:
    """Yield a counterexample without steps for each workload that has a hazard."""
    for (name, ref), service in find_hazards(inventory).items():
        if name == hazard:
            violation: Violation = Finding(name, f"{ref}, behind {service}, {HAZARDS[name]}", objects=(ref,))
            yield build_static_counterexample(inventory, event, violation, (ref,))


def build_static_counterexample(
    inventory: Inventory, event: str, violation: Violation, workloads: tuple[Ref, ...]
) -> Counterexample:
    """Return the counterexample for a violation that the manifests have before any step."""
    nodes = [NodeView(node["metadata"]["name"], node["metadata"]["labels"].get(ZONE, ""), "ready") for node in inventory.nodes]
    group = workloads or (inventory.workloads[0].ref,)
    return Counterexample(event, violation, workloads, group, Placement(tuple(nodes), ()), ())


def find_serving(pod: Json, service: Json) -> dict[str, int | str | None]:
    """Return the containers, including sidecars, to which a Service forwards, each with a TCP port if it has one.

    A numeric target port need not be declared. If no container declares one of the ports, any container may be serving it.
    """
    sidecars = [init for init in pod.get("initContainers") or () if init.get("restartPolicy") == "Always"]
    declared: dict[str, int | str | None] = {}
    guessed: dict[str, int | str | None] = {}
    for port in service["spec"].get("ports") or ():
        target = port.get("targetPort") or port["port"]
        probed = target if port.get("protocol", "TCP") == "TCP" else None
        for container in (*pod["containers"], *sidecars):
            if any(target in (exposed.get("name"), exposed["containerPort"]) for exposed in container.get("ports") or ()):
                declared[container["name"]] = declared.get(container["name"]) or probed
            elif isinstance(target, int):
                guessed[container["name"]] = guessed.get(container["name"]) or probed
    return declared or guessed


def find_pod_hazards(kind: str, pod: Json, service: Json) -> Iterator[str]:
    """Yield the hazards of the pods of a workload behind a Service."""
    names = find_serving(pod, service)
    if not names:
        return
    if kind in ("Job", "CronJob"):
        yield JOB_BEHIND_SERVICE
        return
    if service["spec"].get("publishNotReadyAddresses"):  # It is for finding peers, which expect failures.
        return
    serving = [container for container in (*pod["containers"], *(pod.get("initContainers") or ())) if container["name"] in names]
    if not pod.get("readinessGates") and not any(map(_has_probe, serving)):
        yield NO_PROBE
    # No proxy forwards for a headless Service.
    if service["spec"].get("clusterIP") != "None" and not any(
        "preStop" in (container.get("lifecycle") or ()) for container in serving
    ):
        yield NO_PRE_STOP
