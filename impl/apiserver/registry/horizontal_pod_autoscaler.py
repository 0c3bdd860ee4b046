"""HorizontalPodAutoscaler: how many replicas a workload has, according to metrics."""

from collections.abc import Iterator, Sequence

from kubeproof.impl.apiserver.checks import at_least, between, named, supports
from kubeproof.impl.apiserver.defaults import fill, part
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, required
from kubeproof.impl.apiserver.names import LABEL, PATH_SEGMENT
from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.apiserver.registry.pod_resources import name_problems
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

SOURCES = ("Object", "External", "Pods", "Resource", "ContainerResource")
"""Types of metrics. Each has a field with the same name."""
TARGETS = ("AverageValue", "Utilization", "Value")
AVERAGE, UTILIZATION = "averageValue", "averageUtilization"
SELECT_POLICIES = ("Disabled", "Max", "Min")
ANNOTATIONS = {
    ("spec", "metrics"): "autoscaling.alpha.kubernetes.io/metrics",
    ("spec", "behavior"): "autoscaling.alpha.kubernetes.io/behavior",
    ("status", "currentMetrics"): "autoscaling.alpha.kubernetes.io/current-metrics",
    ("status", "conditions"): "autoscaling.alpha.kubernetes.io/conditions",
}
"""Where autoscaling/v1 has these fields. Other versions drop the annotations."""
WINDOW_MAX, PERIOD_MAX = 3600, 1800


class HorizontalPodAutoscalerStrategy(Strategy):
    """Without metrics it aims at 80% of the CPU that pods request."""

    subresources = ("status",)

    def default(self, value: Object) -> None:
        spec = value["spec"]
        for name in ANNOTATIONS.values():
            (value["metadata"].get("annotations") or {}).pop(name, None)
        fill(spec, minReplicas=1)
        if not spec.get("metrics"):
            target = {"type": "Utilization", UTILIZATION: 80}
            spec["metrics"] = [{"type": "Resource", "resource": {"name": "cpu", "target": target}}]
        if spec.get("behavior") is not None:
            everything = {"type": "Percent", "value": 100, "periodSeconds": 15}
            up = {"type": "Pods", "value": 4, "periodSeconds": 15}
            fill(part(spec["behavior"], "scaleUp"), stabilizationWindowSeconds=0, selectPolicy="Max", policies=[up, everything])
            fill(part(spec["behavior"], "scaleDown"), selectPolicy="Max", policies=[everything])

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        if subresource == "status":
            for name in ("currentReplicas", "desiredReplicas"):
                yield from at_least(f"status.{name}", (value.get("status") or {}).get(name))
            return
        spec = value["spec"]
        least, most = spec["minReplicas"], spec.get("maxReplicas") or 0
        yield from at_least("spec.minReplicas", least, 1)
        if not most:
            yield required("spec.maxReplicas", "must be set and greater than 0")
        else:
            yield from at_least("spec.maxReplicas", most, 1)
        if most < least:
            yield invalid_value("spec.maxReplicas", most, "must be greater than or equal to `minReplicas`")
        target = spec.get("scaleTargetRef") or {}
        yield from _reference(target, "spec.scaleTargetRef")
        if old is None or _kind(target) != _kind(old["spec"]["scaleTargetRef"]):
            yield from _version(target, "spec.scaleTargetRef", needs_group=target.get("kind") != "ReplicationController")
        for number, metric in enumerate(spec["metrics"]):
            yield from _metric(metric, f"spec.metrics[{number}]")
        if not least and not any(metric.get("type") in ("External", "Object") for metric in spec["metrics"]):
            yield forbidden_field("spec.metrics", "must specify at least one Object or External metric to scale to zero replicas")
        for name, rules in (spec.get("behavior") or {}).items():
            yield from _rules(rules, f"spec.behavior.{name}")


def _reference(reference: Object, field: str) -> Iterator[Cause]:
    for name in ("kind", "name"):
        yield from named(f"{field}.{name}", reference.get(name), PATH_SEGMENT)


def _kind(reference: Object) -> tuple[str, str]:
    return reference.get("apiVersion") or "", reference.get("kind") or ""


def _version(reference: Object, field: str, *, needs_group: bool) -> Iterator[Cause]:
    version = reference.get("apiVersion") or ""
    if version.count("/") > 1:
        yield invalid_value(f"{field}.apiVersion", version, f"unexpected GroupVersion string: {version}")
    elif needs_group and version.find("/") < 1:
        yield invalid_value(f"{field}.apiVersion", version, "apiVersion must specify API group")


def _metric(metric: Object, field: str) -> Iterator[Cause]:
    """A metric has the source that its type names, and no other."""
    kind = metric.get("type") or ""
    if not kind:
        yield required(f"{field}.type", "must specify a metric source type")
    yield from supports(f"{field}.type", kind, SOURCES)
    given = [source for source in SOURCES if metric.get(_field(source)) is not None]
    if given:
        yield from _source(metric[_field(given[0])], given[0], f"{field}.{_field(given[0])}")
    if kind in SOURCES and kind not in given:
        yield required(f"{field}.{_field(kind)}", "must populate information for the given metric source")
    if len(given) > 1:
        for source in given:
            if source != kind:
                yield forbidden_field(f"{field}.{_field(source)}", "must populate the given metric source only")


def _field(source: str) -> str:
    return source[0].lower() + source[1:]


def _source(source: Object, kind: str, field: str) -> Iterator[Cause]:
    target, path = source.get("target") or {}, f"{field}.target"
    if kind == "Object":
        described = source.get("describedObject") or {}
        yield from _reference(described, f"{field}.describedObject")
        yield from _version(described, f"{field}.describedObject", needs_group=False)
    if "Resource" in kind:
        if not source.get("name"):
            yield required(f"{field}.name", "must specify a resource name")
        elif kind == "ContainerResource":
            yield from name_problems(source["name"], f"{field}.name")
    else:
        yield from named(f"{field}.metric.name", (source.get("metric") or {}).get("name"), PATH_SEGMENT)
    if kind == "ContainerResource":
        yield from named(f"{field}.container", source.get("container"), LABEL)
    yield from _target(target, path)
    choices: Sequence[str] = {"Pods": (AVERAGE,), "Object": ("value", AVERAGE), "External": ("value", AVERAGE)}.get(
        kind, (UTILIZATION, AVERAGE)
    )
    chosen = [name for name in choices if target.get(name) is not None]
    if not chosen:
        missing = choices[0] if "Resource" in kind else AVERAGE
        yield required(f"{path}.{missing}", f"must set {' or '.join(choices)}")
    elif len(chosen) > 1 and kind != "Object":
        yield forbidden_field(f"{path}.{choices[0 if kind == 'External' else 1]}", f"may not set both {' and '.join(choices)}")


def _target(target: Object, field: str) -> Iterator[Cause]:
    kind = target.get("type") or ""
    if not kind:
        yield required(f"{field}.type", "must specify a metric target type")
    if kind not in TARGETS:
        yield invalid_value(f"{field}.type", kind, f"must be one of {', '.join(TARGETS)}")
    for name in ("value", AVERAGE):
        amount = target.get(name)
        if amount is not None and parse(amount).nanos <= 0:
            yield invalid_value(f"{field}.{name}", amount, "must be positive")
    yield from at_least(f"{field}.{UTILIZATION}", target.get(UTILIZATION), 1)


def _rules(rules: Object, field: str) -> Iterator[Cause]:
    yield from between(f"{field}.stabilizationWindowSeconds", rules.get("stabilizationWindowSeconds"), 0, WINDOW_MAX)
    yield from supports(f"{field}.selectPolicy", rules["selectPolicy"], SELECT_POLICIES)
    if not rules["policies"]:
        yield required(f"{field}.policies", "must specify at least one Policy")
    for number, policy in enumerate(rules["policies"]):
        path = f"{field}.policies[{number}]"
        yield from supports(f"{path}.type", policy.get("type") or "", ("Percent", "Pods"))
        yield from at_least(f"{path}.value", policy.get("value") or 0, 1)
        yield from between(f"{path}.periodSeconds", policy.get("periodSeconds") or 0, 1, PERIOD_MAX)
    if (tolerance := rules.get("tolerance")) is not None and parse(tolerance).nanos < 0:
        yield invalid_value(f"{field}.tolerance", tolerance, "must be greater or equal to zero")


HORIZONTAL_POD_AUTOSCALER = Kind(
    "autoscaling",
    "v2",
    "HorizontalPodAutoscaler",
    "horizontalpodautoscalers",
    HorizontalPodAutoscalerStrategy(),
    short_names=("hpa",),
    categories=("all",),
)
