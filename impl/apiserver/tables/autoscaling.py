"""The table of HorizontalPodAutoscalers."""

from collections.abc import Mapping
from typing import Any

from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.tables.columns import AGE, NAME, NONE, UNKNOWN, UNSET, Column, Layout, at, field, shortened

SOURCES = {
    "Resource": "resource",
    "ContainerResource": "containerResource",
    "Pods": "pods",
    "Object": "object",
    "External": "external",
}
"""The field of a metric for each of its types."""


def _metric(metric: Mapping[str, Any], status: Mapping[str, Any]) -> str:
    """The current value and the target of a metric: cpu: 40%/80%"""
    sort = metric.get("type", "")
    if sort not in SOURCES:
        return "<unknown type>"
    source, current = metric.get(SOURCES[sort]) or {}, at(status, f"{SOURCES[sort]}.current", {})
    target = source.get("target") or {}
    if sort in ("Resource", "ContainerResource"):
        if "averageValue" in target:
            shown = f"{current.get('averageValue', UNKNOWN)}/{target['averageValue']}"
        else:
            now, wanted = current.get("averageUtilization"), target.get("averageUtilization")
            shown = f"{UNKNOWN if now is None else f'{now}%'}/{'<auto>' if wanted is None else f'{wanted}%'}"
        return f"{source.get('name', '')}: {shown}"
    key = "averageValue" if sort == "Pods" or "averageValue" in target else "value"
    is_average = key == "averageValue" and sort != "Pods"
    return f"{current.get(key, UNKNOWN)}/{target.get(key, 0)}{' (avg)' if is_average else ''}"


def _targets(value: Object, _now: str) -> str:
    metrics, statuses = at(value, "spec.metrics", ()), at(value, "status.currentMetrics", ())
    shown = [_metric(metric, statuses[number] if number < len(statuses) else {}) for number, metric in enumerate(metrics)]
    return shortened(shown, 2, ", ") or NONE


def _minimum(value: Object, _now: str) -> str:
    return str(at(value, "spec.minReplicas", UNSET))


LAYOUTS: dict[tuple[str, str], Layout] = {
    ("autoscaling", "HorizontalPodAutoscaler"): (
        NAME,
        Column("Reference", lambda value, _: "/".join(at(value, f"spec.scaleTargetRef.{key}", "") for key in ("kind", "name"))),
        Column("Targets", _targets),
        Column("MinPods", _minimum),
        Column("MaxPods", field("spec.maxReplicas", 0)),
        Column("Replicas", field("status.currentReplicas", 0)),
        AGE,
    ),
}
