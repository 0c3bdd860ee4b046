"""HorizontalPodAutoscalers: metrics and their targets."""

import pytest

from tests.impl.apiserver.client import Client, rejections

PATH = "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers"
WEB = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
METRIC = {"name": "requests"}
AVERAGE = {"type": "AverageValue", "averageValue": "10"}


def rejected(metric=None, **fields):
    spec = {"scaleTargetRef": WEB, "maxReplicas": 3} | fields
    return rejections(PATH, {"spec": spec | ({"metrics": [metric]} if metric else {})}).replace("spec.metrics[0]", "0")


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, ""),
        ({"maxReplicas": 0}, "spec.maxReplicas Invalid, spec.maxReplicas Required"),
        ({"minReplicas": 4}, "spec.maxReplicas Invalid"),
        ({"minReplicas": 0}, "spec.metrics Forbidden, spec.minReplicas Invalid"),
        (
            {"scaleTargetRef": {}},
            "spec.scaleTargetRef.apiVersion Invalid, spec.scaleTargetRef.kind Required, spec.scaleTargetRef.name Required",
        ),
        ({"scaleTargetRef": WEB | {"kind": "ReplicationController", "apiVersion": "v1"}}, ""),
        (
            {"scaleTargetRef": WEB | {"name": "a/b", "apiVersion": "v1"}},
            "spec.scaleTargetRef.apiVersion Invalid, spec.scaleTargetRef.name Invalid",
        ),
        ({"behavior": {"scaleUp": {}}}, ""),
        ({"behavior": {"scaleUp": {"policies": []}}}, "spec.behavior.scaleUp.policies Required"),
        (
            {"behavior": {"scaleDown": {"stabilizationWindowSeconds": 3601, "selectPolicy": "X", "tolerance": "-1"}}},
            "spec.behavior.scaleDown.selectPolicy NotSupported, spec.behavior.scaleDown.stabilizationWindowSeconds Invalid, "
            "spec.behavior.scaleDown.tolerance Invalid",
        ),
        (
            {"behavior": {"scaleDown": {"policies": [{}]}}},
            "spec.behavior.scaleDown.policies[0].periodSeconds Invalid, spec.behavior.scaleDown.policies[0].type NotSupported, "
            "spec.behavior.scaleDown.policies[0].value Invalid",
        ),
    ],
)
def test_specifications(fields, expected):
    assert rejected(**fields) == expected


@pytest.mark.parametrize(
    ("metric", "expected"),
    [
        ({"type": "Pods", "pods": {"metric": METRIC, "target": AVERAGE}}, ""),
        ({"type": "X"}, "0.type NotSupported"),
        ({"type": "Pods"}, "0.pods Required"),
        ({"type": "Pods", "external": {"metric": METRIC, "target": AVERAGE}}, "0.pods Required"),
        (
            {"type": "Pods", "pods": {"metric": {}}, "external": {"metric": METRIC, "target": AVERAGE}},
            "0.external Forbidden",
        ),
        (
            {"type": "Pods", "pods": {"metric": METRIC, "target": {"type": "Value", "value": "0"}}},
            "0.pods.target.averageValue Required, 0.pods.target.value Invalid",
        ),
        (
            {"type": "Pods", "pods": {}},
            "0.pods.metric.name Required, 0.pods.target.averageValue Required, "
            "0.pods.target.type Invalid, 0.pods.target.type Required",
        ),
        (
            {"type": "External", "external": {"metric": METRIC, "target": AVERAGE | {"value": "1"}}},
            "0.external.target.value Forbidden",
        ),
        (
            {
                "type": "Object",
                "object": {"metric": METRIC, "target": AVERAGE | {"value": "1"}, "describedObject": {"kind": "K"}},
            },
            "0.object.describedObject.name Required",
        ),
        (
            {"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization"}}},
            "0.resource.target.averageUtilization Required",
        ),
        (
            {"type": "ContainerResource", "containerResource": {"name": "x", "target": AVERAGE | {"averageUtilization": 0}}},
            "0.containerResource.container Required, 0.containerResource.name Invalid, "
            "0.containerResource.target.averageUtilization Invalid, 0.containerResource.target.averageValue Forbidden",
        ),
    ],
)
def test_metrics(metric, expected):
    assert rejected(metric) == expected


def test_an_old_reference_stays():
    client = Client()
    client.create("a", PATH, spec={"scaleTargetRef": WEB, "maxReplicas": 3})
    code, _ = client.send("PATCH", f"{PATH}/a", {"spec": {"maxReplicas": 4}}, {"Content-Type": "application/merge-patch+json"})
    assert code == 200
