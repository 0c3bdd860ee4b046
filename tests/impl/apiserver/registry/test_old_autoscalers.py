"""HorizontalPodAutoscalers in both versions."""

from typing import Any

from tests.impl.apiserver.client import Client

OLD, NEW = (f"/apis/autoscaling/{version}/namespaces/default/horizontalpodautoscalers" for version in ("v1", "v2"))
TARGET = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}


def cpu(utilization: int) -> dict[str, Any]:
    target = {"type": "Utilization", "averageUtilization": utilization}
    return {"type": "Resource", "resource": {"name": "cpu", "target": target}}


def test_old_version_shows_the_cpu_and_loses_nothing() -> None:
    client = Client()
    memory = {"type": "Resource", "resource": {"name": "memory", "target": {"type": "AverageValue", "averageValue": "1Gi"}}}
    client.create("a", NEW, spec={"scaleTargetRef": TARGET, "maxReplicas": 3, "metrics": [memory, cpu(70)]})
    old = client.get(f"{OLD}/a")
    assert (old["apiVersion"], old["spec"]["targetCPUUtilizationPercentage"]) == ("autoscaling/v1", 70)
    old["spec"]["targetCPUUtilizationPercentage"] = 50
    assert client.send("PUT", f"{OLD}/a", old)[0] == 200
    new = client.get(f"{NEW}/a")
    assert new["spec"]["metrics"] == [memory, cpu(50)]
    assert "annotations" not in new["metadata"]


def test_objects_of_the_old_version_have_defaults() -> None:
    client = Client()
    old = client.create("a", OLD, spec={"scaleTargetRef": TARGET, "maxReplicas": 3})
    assert old["spec"] == {"scaleTargetRef": TARGET, "minReplicas": 1, "maxReplicas": 3, "targetCPUUtilizationPercentage": 80}
    assert old["status"] == {"currentReplicas": 0, "desiredReplicas": 0}
    assert client.get(f"{NEW}/a")["spec"]["metrics"] == [cpu(80)]


def test_annotations_that_are_no_metrics_are_ignored() -> None:
    client = Client()
    for number, text in enumerate(("{", "7", "[7]", '[{"type": 7}]', '[{"pods": {"targetAverageValue": "much"}}]')):
        metadata = {"annotations": {"autoscaling.alpha.kubernetes.io/metrics": text}}
        client.create(f"a{number}", OLD, metadata=metadata, spec={"scaleTargetRef": TARGET, "maxReplicas": 1})
        assert client.get(f"{NEW}/a{number}")["spec"]["metrics"] == [cpu(80)]


def test_annotations_have_the_old_form() -> None:
    client, target = Client(), {"type": "AverageValue", "averageValue": "5"}
    metric = {"type": "Object", "object": {"describedObject": TARGET, "metric": {"name": "hits"}, "target": target}}
    behavior = {"scaleUp": {"policies": [{"type": "Pods", "value": 1, "periodSeconds": 9}]}}
    new = client.create("a", NEW, spec={"scaleTargetRef": TARGET, "maxReplicas": 3, "metrics": [metric], "behavior": behavior})
    old = client.get(f"{OLD}/a")
    annotations = {name.partition("/")[2]: text for name, text in old["metadata"]["annotations"].items()}
    assert annotations["metrics"] == (
        '[{"type":"Object","object":{"target":{"kind":"Deployment","name":"web","apiVersion":"apps/v1"},'
        '"metricName":"hits","targetValue":"0","averageValue":"5"}}]'
    )
    assert annotations["behavior"].startswith(
        '{"ScaleUp":{"StabilizationWindowSeconds":0,"SelectPolicy":"Max","Policies":[{"Type":"Pods","Value":1,"PeriodSeconds":9}],'
    )
    assert client.send("PUT", f"{OLD}/a", old)[0] == 200
    assert client.get(f"{NEW}/a")["spec"] == new["spec"]
