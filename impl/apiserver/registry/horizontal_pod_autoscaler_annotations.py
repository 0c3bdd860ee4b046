"""The annotations in which autoscaling/v1 keeps what it has no fields for (kubernetes, pkg/apis/autoscaling/v1/conversion.go).

They have JSON in the form of older versions, with its members in the order of Go's structures.
"""

import json
from collections.abc import Iterable
from typing import Any

from kubeproof.impl.apiserver.patches.go_json import ESCAPES
from kubeproof.impl.apiserver.strategy import Object

UTILIZATION, AVERAGE = "averageUtilization", "averageValue"
RESOURCE = {"name": "name", "{}AverageUtilization": f"{{}}.{UTILIZATION}", "{}AverageValue": f"{{}}.{AVERAGE}"}
SOURCES = {
    "object": {
        "target": "describedObject",
        "metricName": "metric.name",
        "{}Value": "{}.value",
        "selector": "metric.selector",
        AVERAGE: f"{{}}.{AVERAGE}",
    },
    "pods": {"metricName": "metric.name", "{}AverageValue": f"{{}}.{AVERAGE}", "selector": "metric.selector"},
    "resource": RESOURCE,
    "containerResource": RESOURCE | {"container": "container"},
    "external": {
        "metricName": "metric.name",
        "metricSelector": "metric.selector",
        "{}Value": "{}.value",
        "{}AverageValue": f"{{}}.{AVERAGE}",
    },
}
"""The old fields of each source of metrics, and where they are now. {} is `target` in a spec, and `current` in a status."""
NEVER_EMPTY = {
    "object": ("targetValue", "currentValue"),
    "pods": ("targetAverageValue", "currentAverageValue"),
    "resource": ("currentAverageValue",),
    "containerResource": ("currentAverageValue",),
    "external": ("currentValue",),
}
"""Amounts that are 0 if they are missing."""
ORDER = ("kind", "name", "apiVersion", "matchLabels", "matchExpressions", "key", "operator", "values")
"""Of the members of references and selectors."""
BEHAVIOR = {
    "scaleUp": ("stabilizationWindowSeconds", "selectPolicy", "policies", "tolerance"),
    "scaleDown": ("stabilizationWindowSeconds", "selectPolicy", "policies", "tolerance"),
    "policies": ("type", "value", "periodSeconds"),
    "behavior": ("scaleUp", "scaleDown"),
}
"""The members of each part. They have capitals in the annotation, and all of them are there."""
SIDES = {"metrics": "target", "currentMetrics": "current"}


def written(field: str, value: Any) -> str:
    """The annotation for a field of the spec or the status."""
    if field in SIDES:
        value = [_old_metric(each, SIDES[field]) for each in value]
    elif field == "behavior":
        value = _capitalized(field, value)
    else:
        always = {"type": "", "status": "", "lastTransitionTime": None}
        value = [always | _picked(each, (*always, "reason", "message")) for each in value]
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False).translate(ESCAPES)


def read(field: str, text: str) -> Any:
    """The value of a field, whose types are not checked yet. Raises ValueError."""
    try:
        value = json.loads(text)
        if field in SIDES:
            return [_new_metric(each, SIDES[field]) for each in value]
        return _lowered(field, value) or None if field == "behavior" else value
    except (TypeError, AttributeError, RecursionError) as error:
        raise ValueError(text) from error


def _old_metric(metric: Object, side: str) -> Object:
    old: Object = {"type": metric.get("type", "")}
    for source in _picked(metric, SOURCES):
        old[source] = {}
        for pattern, path in SOURCES[source].items():
            name, (part, _, inner) = pattern.format(side), path.format(side).partition(".")
            found = (metric[source].get(part) or {}).get(inner) if inner else metric[source].get(part)
            if found is not None or name in NEVER_EMPTY[source]:
                old[source][name] = "0" if found is None else _ordered(found)
    return old


def _new_metric(old: Object, side: str) -> Object:
    metric: Object = {"type": old.get("type", "")}
    for source in _picked(old, SOURCES):
        new = metric[source] = {side: {}}
        for pattern, path in SOURCES[source].items():
            name, (part, _, inner) = pattern.format(side), path.format(side).partition(".")
            if (found := old[source].get(name, "0" if name in NEVER_EMPTY[source] else None)) is not None:
                new[part] = new.get(part, {}) | {inner: found} if inner else found
        if side == "target":
            target = new[side]
            if source == "object" and AVERAGE in target and target.get("value") == "0":
                del target["value"]
            is_value = AVERAGE not in target if source == "object" else "value" in target
            target["type"] = "Utilization" if UTILIZATION in target else "Value" if is_value else "AverageValue"
    return metric


def _ordered(value: Any) -> Any:
    if isinstance(value, list):
        return [*map(_ordered, value)]
    if not isinstance(value, dict):
        return value
    return {
        name: dict(sorted(each.items())) if name == "matchLabels" else _ordered(each)
        for name, each in _picked(value, ORDER).items()
    }


def _capitalized(part: str, value: Any) -> Any:
    if isinstance(value, list):
        return [_capitalized(part, each) for each in value]
    if not isinstance(value, dict):
        return value
    return {name[0].upper() + name[1:]: _capitalized(name, value.get(name)) for name in BEHAVIOR[part]}


def _lowered(part: str, value: Any) -> Any:
    """Go reads the names of members in any case."""
    if isinstance(value, list):
        return [_lowered(part, each) for each in value]
    if not isinstance(value, dict) or part not in BEHAVIOR:
        return value
    given = {name.lower(): each for name, each in value.items() if each is not None}
    return {name: _lowered(name, given[name.lower()]) for name in BEHAVIOR[part] if name.lower() in given}


def _picked(value: Object, names: Iterable[str]) -> Object:
    return {name: value[name] for name in names if value.get(name) is not None}
