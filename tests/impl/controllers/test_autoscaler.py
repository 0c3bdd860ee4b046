"""HorizontalPodAutoscaler: how many replicas a usage leads to, and how fast."""

from typing import Any

import pytest

from kubeproof.impl.client.requests import DEFINITIONS
from kubeproof.impl.controllers.autoscaler import autoscaler
from kubeproof.impl.controllers.autoscaler_metrics import USAGE
from kubeproof.impl.controllers.bugs import NO_BUGS
from kubeproof.impl.controllers.options import DEFAULT
from kubeproof.impl.controllers.replica_set import replica_set
from tests.impl.controllers.bench import MINUTE, Bench, conditions, names, workload

HPA, TARGET = "HorizontalPodAutoscaler", {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web"}
HALF, TEN = {"type": "Utilization", "averageUtilization": 50}, {"type": "AverageValue", "averageValue": "10"}
CPU = {"type": "Resource", "resource": {"name": "cpu", "target": HALF}}
QUEUE = {"type": "External", "external": {"metric": {"name": "queue"}, "target": TEN}}


def scaled(usage: str = "", replicas: int = 2, **spec: Any) -> Bench:
    """Each pod requests 200m, so that it should use 100m."""
    bench, pods = Bench(autoscaler(DEFAULT), replica_set(NO_BUGS)), workload(replicas=replicas)
    pods["template"]["spec"]["containers"][0]["resources"] = {"requests": {"cpu": "200m"}}
    bench.create("ReplicaSet", "web", spec=pods)
    spec = {"scaleTargetRef": TARGET, "maxReplicas": 12, "metrics": [CPU]} | spec
    bench.create(HPA, "web", metadata={"annotations": {USAGE: usage}}, spec=spec)
    return bench


def sizes(bench: Bench, count: int, period_s: int = 15) -> list[int]:
    found = []
    for _ in range(count):
        found.append(bench.get("ReplicaSet", "web")["spec"]["replicas"])
        bench.settle(period_s)
    return found


def test_grows_fast_and_shrinks_after_five_minutes() -> None:
    bench = scaled("cpu=1")
    assert sizes(bench, 4) == [4, 8, 10, 10]
    assert bench.get(HPA, "web")["status"]["currentMetrics"][0]["resource"]["current"] == {
        "averageUtilization": 50,
        "averageValue": "100m",
    }
    bench.patch(HPA, "web", {"metadata": {"annotations": {USAGE: "cpu=300m"}}})
    assert conditions(bench.get(HPA, "web"))["AbleToScale"] == "True ScaleDownStabilized"
    assert sizes(bench, 4, 2 * MINUTE) == [10, 10, 10, 3]
    assert bench.events(HPA)[-1] == "SuccessfulRescale: New size: 3; reason: All metrics below target"


@pytest.mark.parametrize(
    ("usage", "metric", "wanted"),
    [
        ("cpu=210m", CPU, 2),
        ("cpu=230m", CPU, 3),
        ("cpu=300m", {"type": "ContainerResource", "containerResource": {"name": "cpu", "container": "main", "target": HALF}}, 3),
        ("memory=40", {"type": "Resource", "resource": {"name": "memory", "target": TEN}}, 4),
        ("cpu=1, hits=30", {"type": "Pods", "pods": {"metric": {"name": "hits"}, "target": TEN}}, 3),
        ("queue=31", QUEUE, 4),
        (
            "queue=15",
            {"type": "External", "external": {"metric": {"name": "queue"}, "target": {"type": "Value", "value": "10"}}},
            3,
        ),
    ],
)
def test_metrics(usage: str, metric: Any, wanted: int) -> None:
    assert sizes(scaled(usage, metrics=[metric]), 1) == [wanted]


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ({}, "True ValidMetricFound"),
        ({"target": TEN | {"type": "Value"}}, "False FailedGetObjectMetric"),
        ({"metric": {"name": "hits", "selector": {"matchLabels": {"a b": "c"}}}}, "False FailedGetObjectMetric"),
        ({"target": {"type": "Value", "value": "10"}}, "False FailedGetObjectMetric"),
        ({"target": {"type": "Value", "value": "30"}}, "True ValidMetricFound"),
    ],
)
def test_metrics_of_a_target_without_pods(change: Any, expected: str) -> None:
    bench = Bench(autoscaler(DEFAULT))
    bench.create("ReplicaSet", "web", spec=workload(replicas=2))
    metric = {"type": "Object", "object": {"describedObject": TARGET, "metric": {"name": "hits"}, "target": TEN} | change}
    spec = {"scaleTargetRef": TARGET, "maxReplicas": 12, "metrics": [metric]}
    bench.create(HPA, "web", metadata={"annotations": {USAGE: "hits=30"}}, spec=spec)
    assert conditions(bench.get(HPA, "web"))["ScalingActive"] == expected


@pytest.mark.parametrize(("usage", "wanted"), [("cpu=150m", 2), ("cpu=400m", 4)])
def test_pods_without_a_value_count_as_idle_on_the_way_up(usage: str, wanted: int) -> None:
    bench = scaled()
    bench.patch("Pod", names(bench.all("Pod"))[0], {"metadata": {"annotations": {USAGE: usage}}})
    assert sizes(bench, 2) == [2, wanted]


def test_behavior() -> None:
    up = {"policies": [{"type": "Pods", "value": 1, "periodSeconds": 40}, {"type": "Percent", "value": 100, "periodSeconds": 15}]}
    down = {"stabilizationWindowSeconds": 0, "policies": [{"type": "Percent", "value": 50, "periodSeconds": 15}]}
    bench = scaled("cpu=1", behavior={"scaleUp": up | {"selectPolicy": "Min"}, "scaleDown": down})
    assert sizes(bench, 7) == [3, 3, 3, 4, 4, 4, 5]
    assert conditions(bench.get(HPA, "web"))["ScalingLimited"] == "True ScaleUpLimit"
    bench.settle(15)
    bench.patch(HPA, "web", {"metadata": {"annotations": {USAGE: "cpu=0"}}})
    assert sizes(bench, 3, 30) == [2, 1, 1]


def test_a_metric_without_a_value_prevents_shrinking_only() -> None:
    assert sizes(scaled("cpu=0", metrics=[CPU, QUEUE]), 2, 10 * MINUTE) == [2, 2]
    assert sizes(scaled("cpu=300m", metrics=[CPU, QUEUE]), 1) == [3]


@pytest.mark.parametrize(("replicas", "wanted"), [(0, 0), (1, 2), (5, 3)])
def test_bounds_need_no_metrics(replicas: int, wanted: int) -> None:
    assert sizes(scaled(replicas=replicas, minReplicas=2, maxReplicas=3), 1) == [wanted]


@pytest.mark.parametrize(
    ("usage", "spec", "event"),
    [
        ("", {}, "FailedGetResourceMetric: no ready pod has a usage of cpu: annotate"),
        ("cpu", {}, f"FailedGetResourceMetric: {HPA} web: annotation {USAGE}: expected"),
        ("cpu=-1", {}, f"FailedGetResourceMetric: {HPA} web: annotation {USAGE}: expected"),
        ("memory=1", {"metrics": [CPU | {"resource": {"name": "memory", "target": HALF}}]}, "missing request for memory"),
        ("cpu=1", {"scaleTargetRef": TARGET | {"kind": "Widget"}}, 'no matches for kind "Widget"'),
        ("cpu=1", {"scaleTargetRef": TARGET | {"name": "other"}}, '"other" not found'),
    ],
)
def test_what_is_wrong_is_reported(usage: str, spec: Any, event: str) -> None:
    bench = scaled(usage, **spec)
    assert sizes(bench, 2) == [2, 2]
    (seen,) = bench.events(HPA)
    assert event in seen


def test_a_usage_whose_replicas_overflow_shrinks_the_workload() -> None:
    metric = {"type": "Resource", "resource": {"name": "memory", "target": TEN | {"averageValue": "400m"}}}
    assert sizes(scaled("memory=2Gi", metrics=[metric]), 2, 6 * MINUTE) == [2, 1]


def test_an_autoscaler_that_is_replaced_between_two_syncs_inherits_the_history() -> None:
    bench = scaled("cpu=200m")
    spec = bench.get(HPA, "web")["spec"]
    bench.patch(HPA, "web", {"metadata": {"annotations": {USAGE: "cpu=0"}}})
    bench.settle(4 * MINUTE)
    bench.delete(HPA, "web")
    bench.create(HPA, "web", metadata={"annotations": {USAGE: "cpu=0"}}, spec=spec)
    assert sizes(bench, 2, 2 * MINUTE) == [2, 1]


@pytest.mark.parametrize("target", ["web", "twin"])
def test_autoscalers_that_select_the_same_pods_are_rivals_from_their_first_syncs(target: str) -> None:
    bench = scaled("cpu=200m")
    bench.create("ReplicaSet", "twin", spec=bench.get("ReplicaSet", "web")["spec"])
    bench.create(HPA, "rival", spec={"scaleTargetRef": TARGET | {"name": target}, "maxReplicas": 12})
    bench.settle(15)
    assert [conditions(value)["ScalingActive"] for value in bench.all(HPA)] == ["False AmbiguousSelector"] * 2
    bench.delete(HPA, "rival")
    bench.settle(15)
    assert conditions(bench.get(HPA, "web"))["ScalingActive"] == "True ValidMetricFound"


def test_an_autoscaler_that_has_never_looked_for_pods_is_no_rival() -> None:
    bench = scaled("cpu=200m")
    bench.create(HPA, "rival", spec={"scaleTargetRef": TARGET | {"apiVersion": "example.com/v1"}, "maxReplicas": 12})
    bench.settle(15)
    assert conditions(bench.get(HPA, "web"))["ScalingActive"] == "True ValidMetricFound"


def test_a_custom_kind_is_scaled() -> None:
    bench, paths = Bench(autoscaler(DEFAULT)), {"specReplicasPath": ".spec.size", "statusReplicasPath": ".status.size"}
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    version = {"name": "v1", "served": True, "storage": True, "schema": schema, "subresources": {"scale": paths}}
    spec = {"group": "example.com", "scope": "Namespaced", "names": {"plural": "pools", "kind": "Pool"}, "versions": [version]}
    bench.send("POST", DEFINITIONS.path(""), {"metadata": {"name": "pools.example.com"}, "spec": spec})
    pools, kind = "/apis/example.com/v1/namespaces/default/pools", {"apiVersion": "example.com/v1", "kind": "Pool"}
    bench.send("POST", pools, kind | {"metadata": {"name": "web"}, "spec": {"size": 9}})
    bench.create(HPA, "web", spec={"scaleTargetRef": kind | {"name": "web"}, "maxReplicas": 3})
    bench.settle(15)
    assert bench.send("GET", f"{pools}/web")["spec"] == {"size": 3}
    assert conditions(bench.get(HPA, "web"))["ScalingActive"] == "False InvalidSelector"
