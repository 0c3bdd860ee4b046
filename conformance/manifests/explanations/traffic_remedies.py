"""Candidate fixes for workloads that may drop requests (the hazards of `manifests/review/traffic.py`).

They add a TCP readiness probe or a preStop hook that sleeps, or change labels so that a Service no longer selects the pods of a
Job. They are proposed when `--forbid` makes such a hazard a violation, and `suggestions` explores each one before it is
recommended.
"""

from collections.abc import Iterator, Mapping

from kubeproof.conformance.manifests.explanations.narratives import format_ref
from kubeproof.conformance.manifests.explanations.remedies import Remedy
from kubeproof.conformance.manifests.model.cluster.needs import DECLARING
from kubeproof.conformance.manifests.outcomes import Counterexample
from kubeproof.conformance.manifests.review.traffic import (
    JOB_BEHIND_SERVICE,
    NO_PROBE,
    find_pod_hazards,
    find_serving,
)
from kubeproof.conformance.systems.kubernetes.inputs.applying.jobs import find_selecting
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.patches.merge import merged

SLEEP_S = 5
"""The time that proxies usually need to remove an endpoint. It counts against the pod's grace period."""


def propose_traffic_remedies(counterexample: Counterexample, objects: Mapping[Ref, Json]) -> Iterator[Remedy]:
    """Yield changes that remove a hazard for the first Service that has it."""
    hazard = counterexample.violation.property
    ref = counterexample.workloads[0]
    template = find_pod_template(objects[ref]) or {}
    services = [value for value in objects.values() if value["kind"] == "Service"]
    for service in find_selecting(services, ref.namespace, _get_pod_labels(objects[ref])):
        if hazard not in find_pod_hazards(ref.kind, template["spec"], service):
            continue
        if hazard == JOB_BEHIND_SERVICE:
            yield from _separate(objects, ref, service)
        else:
            yield from _add_handler(objects[ref], hazard, find_serving(template["spec"], service))
        return


def _add_handler(workload: Json, hazard: str, ports: Mapping[str, int | str | None]) -> Iterator[Remedy]:
    ref = make_ref(workload)
    pod = workload["spec"]["template"]["spec"]
    name, port = next(iter(ports.items()))
    change: Json
    if hazard == NO_PROBE:
        if port is None:  # The kubelet cannot probe UDP or SCTP.
            return
        what = f"give the container {name} of {format_ref(ref)} a readiness probe on its port {port}"
        change = {"readinessProbe": {"tcpSocket": {"port": port}}}
    else:
        seconds = max(1, min(SLEEP_S, pod.get("terminationGracePeriodSeconds", SLEEP_S)))
        what = f"give the container {name} of {format_ref(ref)} a preStop hook that sleeps for {seconds} s"
        change = {"lifecycle": {"preStop": {"sleep": {"seconds": seconds}}}}
    field = "containers" if any(container["name"] == name for container in pod["containers"]) else "initContainers"
    containers = [merged(container, change) if container["name"] == name else container for container in pod[field]]
    yield Remedy(what, {ref: merged(workload, {"spec": {"template": {"spec": {field: containers}}}})})


def _separate(objects: Mapping[Ref, Json], job: Ref, service: Json) -> Iterator[Remedy]:
    """Yield a change that takes a Job's pods out of a Service: a narrower selector if possible, or else a new label for them."""
    ref = make_ref(service)
    job_labels = _get_pod_labels(objects[job])
    serving = [
        _get_pod_labels(value)
        for other, value in objects.items()
        if other.kind in DECLARING and find_selecting([service], other.namespace, _get_pod_labels(value))
    ]
    if serving:
        for key, text in serving[0].items():
            if job_labels.get(key) != text and all(labels.get(key) == text for labels in serving):
                narrower = merged(service, {"spec": {"selector": {key: text}}})
                yield Remedy(f"add {key}: {text} to the selector of {format_ref(ref)}", {ref: narrower})
                return
    key, text = next(iter(service["spec"]["selector"].items()))
    label = f"{text[:59]}-job".lstrip("-")
    change: Json = {"spec": {"template": {"metadata": {"labels": {key: label}}}}}
    if job.kind == "CronJob":
        change = {"spec": {"jobTemplate": change}}
    yield Remedy(f"label the pods of {format_ref(job)} with {key}: {label}", {job: merged(objects[job], change)})


def _get_pod_labels(workload: Json) -> Json:
    labels: Json = ((find_pod_template(workload) or {}).get("metadata") or {}).get("labels") or {}
    return labels
