"""Stands in for aggregated APIs, which the harness lacks: an adapter of custom and external metrics, and APIs that are down.

A metric has the amount in the annotation `kubeproof.io/usage` of its pod, or of the only autoscaler in its namespace. Discovery
lists the adapter if a probe has a CustomResourceDefinition in its group, and any APIService with a Service is down. The kinds
of the group `simple.example.com` lack `deletecollection`.
"""

from collections.abc import Callable, Iterator
from copy import deepcopy

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.endpoint import Call
from kubeproof.conformance.operators.harness.control_plane.steps import list_by_age
from kubeproof.conformance.operators.harness.record import Key, Record
from kubeproof.conformance.operators.harness.replicas.replica import Replica
from kubeproof.conformance.operators.harness.replicas.service import Outcome, Service
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items, name
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.controllers.autoscaler_metrics import NoMetric, Workload, proposal, read_usage

LISTS = {"custom.metrics.k8s.io": "MetricValueList", "external.metrics.k8s.io": "ExternalMetricValueList"}
SIMPLE = "simple.example.com"


def start_request(
    service: Service, replica: Replica, call: Call, start: Callable[..., Outcome] = Service.start_request, *, is_leader: bool
) -> Outcome:
    """Replace the method of that name."""
    cluster = service._cluster
    if call.attributes.group in LISTS:
        return Outcome(result=Response(200, _list_metrics(call.request, cluster)))
    if (call.attributes.group, call.attributes.verb) == (SIMPLE, "deletecollection"):
        return Outcome(result=Response(405, {"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": 405}))
    if call.request.path == "/apis":
        down = {value["spec"]["group"] for value in list_by_age(cluster, "APIService", "", {}) if at(value, "spec", "service")}
        definitions = list_by_age(cluster, "CustomResourceDefinition", "", {})
        if down or any(value["spec"]["group"] == SIMPLE for value in definitions):
            return Outcome(result=_edit_discovery(cluster.read(call.request), down))
    return start(service, replica, call, is_leader=is_leader)


def compare_metrics(record: Record) -> Iterator[str]:
    """Yield where the reference computes another status from one such metric, since an explanation accepts any metrics.

    The autoscaler must have no limits of rate or stabilization, and scale a ReplicaSet that selects all pods.
    """
    objects: dict[Key, Object | None] = {}
    for write in record.writes:
        objects[write.key] = write.new
        metrics = items(write.new, "spec", "metrics")
        if not (write.new and write.replica) or len(metrics) != 1 or "Resource" in metrics[0]["type"]:
            continue
        spec, status = write.new["spec"], write.new["status"]
        target = objects[Key("replicasets.apps", write.key.namespace, spec["scaleTargetRef"]["name"])]
        pods = [value for key, value in objects.items() if value and key.resource == "pods"]
        try:
            # Only the metrics of resources depend on the time.
            workload = Workload(write.new, pods, status["currentReplicas"], at(target, "status", "replicas"), now=0)
            proposed = proposal(workload, *metrics)
            expected = min(max(proposed.replicas, spec["minReplicas"]), spec["maxReplicas"]), [proposed.status]
        except NoMetric:
            expected = at(write.old, "status", "desiredReplicas"), [{"type": ""}]
        if (got := (status["desiredReplicas"], status["currentMetrics"])) != expected:
            yield f"step {write.step}: {write.key}: expected the replicas and metrics {expected}, got {got}"


def _list_metrics(request: Request, cluster: Cluster) -> Object:
    _, _, group, version, _, namespace, *described, metric = request.path.split("/")
    kind = "Pod" if described[:1] == ["pods"] else "HorizontalPodAutoscaler"
    values = [
        {"describedObject": {"name": name(value)}, "windowSeconds": 1, "value": f"{amount}m"}
        for value in list_by_age(cluster, kind, namespace, {})
        if (amount := read_usage(value, metric)) is not None
    ]
    return {"apiVersion": f"{group}/{version}", "kind": LISTS[group], "metadata": {}, "items": values}


def _edit_discovery(discovery: Response, down: set[str]) -> Response:
    body = deepcopy(discovery.body)
    for group in body["items"]:
        for version in group["versions"]:
            if name(group) in down:
                version["freshness"] = "Stale"
            elif name(group) == SIMPLE:
                for resource in version["resources"]:
                    resource["verbs"] = [verb for verb in resource["verbs"] if verb != "deletecollection"]
    return discovery._replace(body=body)
