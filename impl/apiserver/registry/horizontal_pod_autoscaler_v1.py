"""HorizontalPodAutoscaler in version autoscaling/v1 (kubernetes, pkg/apis/autoscaling/v1/conversion.go).

This version has fields for the utilization of the CPU. Everything else is in annotations, so that clients which write back what
they have read lose nothing. Kubernetes writes them in an older form, here they are as in autoscaling/v2.
"""

from __future__ import annotations

import json

from kubeproof.impl.apiserver.registry.horizontal_pod_autoscaler import HORIZONTAL_POD_AUTOSCALER, HorizontalPodAutoscalerStrategy
from kubeproof.impl.apiserver.schema import NotDecodable, decode
from kubeproof.impl.apiserver.strategy import Object

CPU = {("spec", "metrics"): "targetCPUUtilizationPercentage", ("status", "currentMetrics"): "currentCPUUtilizationPercentage"}
"""The fields for the utilization of the CPU, and where autoscaling/v2 has it."""
ANNOTATIONS = {
    ("spec", "metrics"): "autoscaling.alpha.kubernetes.io/metrics",
    ("spec", "behavior"): "autoscaling.alpha.kubernetes.io/behavior",
    ("status", "currentMetrics"): "autoscaling.alpha.kubernetes.io/current-metrics",
    ("status", "conditions"): "autoscaling.alpha.kubernetes.io/conditions",
}


class OldHorizontalPodAutoscalerStrategy(HorizontalPodAutoscalerStrategy):
    """The objects are stored in version v2, and have its rules."""

    def default(self, value: Object) -> None:
        """Leave the defaults to `stored`: the annotations may have what is missing."""

    def stored(self, value: Object) -> Object:
        value = _copied(value)
        annotations = value["metadata"]["annotations"]
        for (part, field), name in ANNOTATIONS.items():
            try:
                value[part][field] = json.loads(annotations.pop(name, "null"))
            except ValueError:
                raise NotDecodable(f"metadata.annotations[{name}]: expected JSON") from None
        for (part, field), name in CPU.items():
            utilization = value[part].pop(name, None)
            if utilization is not None:
                target = {"type": "Utilization", "averageUtilization": utilization}
                resource = {"name": "cpu", "target" if part == "spec" else "current": target}
                value[part][field] = [*(value[part][field] or ()), {"type": "Resource", "resource": resource}]
        api_version = HORIZONTAL_POD_AUTOSCALER.api_version
        value, _ = decode(value | {"apiVersion": api_version}, api_version, HORIZONTAL_POD_AUTOSCALER.name)
        super().default(value)
        return value

    def served(self, value: Object) -> Object:
        value = _copied(value)
        for (part, field), name in CPU.items():
            metrics = value[part].get(field) or []
            cpu = [each for each in metrics if _utilization(each) is not None]
            if cpu:
                value[part][name] = _utilization(cpu[0])
                value[part][field] = [each for each in metrics if each not in cpu]
        for (part, field), name in ANNOTATIONS.items():
            if found := value[part].pop(field, None):
                value["metadata"]["annotations"][name] = json.dumps(found)
        if not value["metadata"]["annotations"]:
            del value["metadata"]["annotations"]
        return value | {"apiVersion": "autoscaling/v1"}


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
