"""DaemonSet: a pod on each node."""

from collections.abc import Iterator
from types import MappingProxyType

from kubeproof.impl.apiserver import label_selectors
from kubeproof.impl.apiserver.checks import amount_or_percentage, at_least, at_most_all, immutable, is_zero
from kubeproof.impl.apiserver.defaults import fill, part
from kubeproof.impl.apiserver.errors import Cause, invalid_value, not_supported, required
from kubeproof.impl.apiserver.integers import parse_integer
from kubeproof.impl.apiserver.registry import pod_template
from kubeproof.impl.apiserver.registry.numeric_annotations import normalize_annotation
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy
from kubeproof.impl.release import Release

COUNTS = ("currentNumberScheduled", "numberMisscheduled", "desiredNumberScheduled", "numberReady")
MORE_COUNTS = ("updatedNumberScheduled", "numberAvailable", "numberUnavailable")
TYPES = ("RollingUpdate", "OnDelete")
TEMPLATE_GENERATION = "deprecated.daemonset.template.generation"
"""The annotation that counts the changes of the template."""


class DaemonSetStrategy(Strategy):
    """The server counts changes of the template. Clients see the number as an annotation, and set it only at the creation."""

    keeps_generation = True
    empty = MappingProxyType({"spec": {"templateGeneration": 0}})
    subresources = ("status",)

    def default(self, value: Object) -> None:
        spec = value["spec"]
        pod_template.default(spec["template"])
        fill(spec, revisionHistoryLimit=10)
        strategy = spec["updateStrategy"]
        fill(strategy, type="RollingUpdate")
        if strategy["type"] == "RollingUpdate":
            fill(part(strategy, "rollingUpdate"), maxUnavailable=1, maxSurge=0)
        elif strategy.get("rollingUpdate") is not None:  # Kubernetes' internal type cannot leave them out
            fill(strategy["rollingUpdate"], maxUnavailable=0, maxSurge=0)

    def adapt(self, value: Object, release: Release) -> None:  # noqa: ARG002
        normalize_annotation(value, TEMPLATE_GENERATION)

    def stored(self, value: Object) -> Object:
        given = (value["metadata"].get("annotations") or {}).pop(TEMPLATE_GENERATION, "")
        value["spec"]["templateGeneration"] = max(parse_integer(given) or 0, 0)
        return value

    def served(self, value: Object) -> Object:
        metadata, spec = value["metadata"], dict(value["spec"])
        annotations = (metadata.get("annotations") or {}) | {TEMPLATE_GENERATION: str(spec.pop("templateGeneration", 0))}
        return value | {"metadata": metadata | {"annotations": annotations}, "spec": spec}

    def prepare_for_create(self, value: Object) -> None:
        value["status"] = {}
        value["spec"]["templateGeneration"] = value["spec"]["templateGeneration"] or 1

    def prepare_for_update(self, value: Object, old: Object, subresource: str) -> None:
        super().prepare_for_update(value, old, subresource)
        is_changed = value["spec"]["template"] != old["spec"]["template"]
        value["spec"]["templateGeneration"] = old["spec"]["templateGeneration"] + is_changed

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        if subresource == "status":
            yield from pod_template.count_problems(value["status"], old, (*COUNTS, *MORE_COUNTS))
            return
        spec, selector = value["spec"], value["spec"].get("selector")
        causes = [*label_selectors.problems(selector, "spec.selector")]
        yield from causes or pod_template.unselected_problems(spec["template"], spec.get("selector"))
        if selector is not None and pod_template.is_empty(selector):
            yield invalid_value("spec.selector", selector, "empty selector is invalid for daemonset")
        yield from pod_template.problems(spec["template"], "spec.template")
        yield from pod_template.lasting_problems(spec["template"], "DaemonSet")
        for name in ("minReadySeconds", "revisionHistoryLimit"):
            yield from at_least(f"spec.{name}", spec.get(name))
        yield from _strategy(spec["updateStrategy"], "spec.updateStrategy")
        if old is not None:
            yield from immutable("spec.selector", selector, old["spec"].get("selector"))


def _strategy(strategy: Object, field: str) -> Iterator[Cause]:
    if strategy["type"] not in TYPES:
        yield not_supported(field, strategy["type"], TYPES)
    elif strategy["type"] == "RollingUpdate":
        rolling, path = strategy["rollingUpdate"], f"{field}.rollingUpdate"
        for name in ("maxUnavailable", "maxSurge"):
            yield from amount_or_percentage(f"{path}.{name}", rolling[name])
            yield from at_most_all(f"{path}.{name}", rolling[name])
        if is_zero(rolling["maxUnavailable"]) and is_zero(rolling["maxSurge"]):
            yield required(f"{path}.maxUnavailable", "cannot be 0 when maxSurge is 0")
        elif not is_zero(rolling["maxUnavailable"]) and not is_zero(rolling["maxSurge"]):
            yield invalid_value(f"{path}.maxSurge", rolling["maxSurge"], "may not be set when maxUnavailable is non-zero")


DAEMON_SET = Kind("apps", "v1", "DaemonSet", "daemonsets", DaemonSetStrategy(), short_names=("ds",), categories=("all",))
