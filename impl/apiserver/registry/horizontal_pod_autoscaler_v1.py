"""HorizontalPodAutoscaler in version autoscaling/v1 (kubernetes, pkg/apis/autoscaling/v1/conversion.go).

This version has fields for the utilization of the CPU. Everything else is in annotations, so that clients which write back what
they have read lose nothing.
"""

from contextlib import suppress

from kubeproof.impl.apiserver.registry.horizontal_pod_autoscaler import (
    ANNOTATIONS,
    HORIZONTAL_POD_AUTOSCALER,
    HorizontalPodAutoscalerStrategy,
)
from kubeproof.impl.apiserver.registry.horizontal_pod_autoscaler_annotations import read, written
from kubeproof.impl.apiserver.schema import NotDecodable, decode
from kubeproof.impl.apiserver.strategy import Object

CPU = {("spec", "metrics"): "targetCPUUtilizationPercentage", ("status", "currentMetrics"): "currentCPUUtilizationPercentage"}
"""The fields for the utilization of the CPU, and where autoscaling/v2 has it."""


class OldHorizontalPodAutoscalerStrategy(HorizontalPodAutoscalerStrategy):
    """The objects are stored in version v2, and have its rules."""

    def default(self, value: Object) -> None:
        """Leave the defaults to `stored`: the annotations may have what is missing."""

    def stored(self, value: Object) -> Object:
        value = _copied(value)
        annotations = value["metadata"]["annotations"]
        for (part, field), name in ANNOTATIONS.items():
            with suppress(KeyError, ValueError, NotDecodable):  # Kubernetes ignores an annotation that it cannot read
                found = read(field, annotations.pop(name))
                _decoded({part: {field: found}})
                value[part][field] = found
        for (part, field), name in CPU.items():
            utilization = value[part].pop(name, None)
            if utilization is not None and (part == "spec" or field not in value[part]):
                target = {"type": "Utilization", "averageUtilization": utilization}
                resource = {"name": "cpu", "target" if part == "spec" else "current": target}
                value[part][field] = [*(value[part].get(field) or ()), {"type": "Resource", "resource": resource}]
        value = _decoded(value)
        for rules in (value["spec"].get("behavior") or {}).values():
            rules.setdefault("policies", [])  # rules in an annotation get no default policies, and are invalid without any
        super().default(value)
        return value

    def served(self, value: Object) -> Object:
        value = _copied(value)
        for (part, field), name in CPU.items():
            metrics = value[part].get(field) or []
            cpu = [each for each in metrics if _utilization(each) is not None]
            if cpu:
                value[part][name] = _utilization(cpu[0 if part == "spec" else -1])
            if part == "spec":
                value[part][field] = [each for each in metrics if each not in cpu]
        for (part, field), name in ANNOTATIONS.items():
            if found := value[part].pop(field, None):
                value["metadata"]["annotations"][name] = written(field, found)
        if not value["metadata"]["annotations"]:
            del value["metadata"]["annotations"]
        return value | {"apiVersion": "autoscaling/v1", "status": {"currentReplicas": 0, "desiredReplicas": 0} | value["status"]}


def _decoded(value: Object) -> Object:
    api_version, kind = HORIZONTAL_POD_AUTOSCALER.api_version, HORIZONTAL_POD_AUTOSCALER.name
    return decode(value | {"apiVersion": api_version}, api_version, kind)[0]


def _copied(value: Object) -> Object:
    """The object with parts of its own, which may be changed."""
    parts = {name: dict(value.get(name) or {}) for name in ("metadata", "spec", "status")}
    parts["metadata"]["annotations"] = dict(parts["metadata"].get("annotations") or {})
    return value | parts


def _utilization(metric: Object) -> int | None:
    """The utilization that a metric wants or shows, if it is about the CPU of pods."""
    resource = metric.get("resource") or {}
    found = resource.get("target") or resource.get("current") or {}
    utilization: int | None = found.get("averageUtilization") if resource.get("name") == "cpu" else None
    return utilization


OLD_HORIZONTAL_POD_AUTOSCALER = HORIZONTAL_POD_AUTOSCALER._replace(version="v1", strategy=OldHorizontalPodAutoscalerStrategy())
