"""Stands in for metrics-server, so that a real autoscaler can be tested.

No container runs, so a pod uses what the annotation `kubeproof.io/usage` says, as for the reference's autoscaler: its own, or
else its share of the total on the autoscaler. All of it is reported for the pod's first container.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.steps import list_by_age
from kubeproof.conformance.systems.kubernetes.objects.fields import at, is_healthy, labels, name, namespace, selects
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.client.requests import PODS
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.controllers.autoscaler_metrics import NoMetric, read_usage

POD_METRICS = "pods.metrics.k8s.io"


def list_pod_metrics(request: Request, within: str, cluster: Cluster) -> Response:
    """Respond to a list of the PodMetrics in a namespace."""
    listed = cluster.read(Request("GET", PODS.path(within), request.query))
    if listed.code != 200:
        return listed
    return report_usage(listed.body["items"], lambda kind: list_by_age(cluster, kind, within, {}), cluster.wall.read())


def report_usage(pods: Sequence[Object], list_kind: Callable[[str], Sequence[Object]], now: float) -> Response:
    """Respond with the PodMetrics of some pods. `list_kind` returns the objects of a kind in their namespace."""
    items = []
    for pod in pods:
        if usage := _measure(pod, pods, list_kind):
            first, *others = pod["spec"]["containers"]
            containers = [{"name": first["name"], "usage": usage}]
            containers += [{"name": other["name"], "usage": dict.fromkeys(usage, "0")} for other in others]
            metadata = {"name": name(pod), "namespace": namespace(pod)}
            items.append({"metadata": metadata, "timestamp": timestamp(now), "window": "0s", "containers": containers})
    return Response(200, {"apiVersion": "metrics.k8s.io/v1beta1", "kind": "PodMetricsList", "metadata": {}, "items": items})


def _measure(pod: Object, peers: Sequence[Object], list_kind: Callable[[str], Sequence[Object]]) -> dict[str, str]:
    autoscaler = _find_autoscaler(pod, list_kind)
    usage = {}
    for resource in ("cpu", "memory"):
        with suppress(NoMetric):
            if (own := read_usage(pod, resource)) is not None:
                usage[resource] = f"{own}m"
            elif autoscaler and is_healthy(pod) and (total := read_usage(autoscaler, resource)) is not None:
                usage[resource] = f"{total // sum(map(is_healthy, peers))}m"
    return usage


def _find_autoscaler(pod: Object, list_kind: Callable[[str], Sequence[Object]]) -> Object | None:
    for autoscaler in list_kind("HorizontalPodAutoscaler"):
        target = autoscaler["spec"]["scaleTargetRef"]
        for workload in list_kind(target["kind"]):
            if name(workload) == target["name"] and selects(at(workload, "spec", "selector"), labels(pod)):
                return autoscaler
    return None
