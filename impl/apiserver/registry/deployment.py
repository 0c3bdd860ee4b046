"""Deployment: replaces pods by those of a new template, step by step."""

from collections.abc import Iterator
from types import MappingProxyType

from kubeproof.impl.apiserver.checks import amount_or_percentage, at_least, at_most_all, immutable, is_zero
from kubeproof.impl.apiserver.defaults import fill, part
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, not_supported
from kubeproof.impl.apiserver.registry import pod_template
from kubeproof.impl.apiserver.registry.numeric_annotations import normalize_annotation
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy
from kubeproof.impl.release import Release

COUNTS = ("replicas", "updatedReplicas", "readyReplicas", "availableReplicas")
TYPES = ("Recreate", "RollingUpdate")
ROLLBACK = "deprecated.deployment.rollback.to"
"""The annotation that stands for the field `rollbackTo` of older versions."""


class DeploymentStrategy(Strategy):
    """Annotations count as part of the specification: the controller copies them to its ReplicaSets."""

    keeps_generation = True
    empty = MappingProxyType({"spec": {"replicas": 0}})
    subresources = ("status",)
    kept_by_status = ("labels",)
    actions = ("scale",)

    def default(self, value: Object) -> None:
        spec = value["spec"]
        pod_template.default(spec["template"])
        fill(spec, replicas=1, revisionHistoryLimit=10, progressDeadlineSeconds=600)
        strategy = spec["strategy"]
        fill(strategy, type="RollingUpdate")
        if strategy["type"] == "RollingUpdate":
            fill(part(strategy, "rollingUpdate"), maxSurge="25%", maxUnavailable="25%")

    def adapt(self, value: Object, release: Release) -> None:  # noqa: ARG002
        if (value["metadata"].get("annotations") or {}).get(ROLLBACK) == "":
            del value["metadata"]["annotations"][ROLLBACK]
        normalize_annotation(value, ROLLBACK)

    def prepare_for_create(self, value: Object) -> None:
        value["status"] = {}

    def is_new_generation(self, value: Object, old: Object, subresource: str) -> bool:
        has_new_annotations = (value["metadata"].get("annotations") or {}) != (old["metadata"].get("annotations") or {})
        return subresource != "status" and (has_new_annotations or super().is_new_generation(value, old, subresource))

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        if subresource == "status":
            yield from pod_template.count_problems(value["status"], old, COUNTS, "replicas")
            return
        spec = value["spec"]
        yield from pod_template.selected_problems(spec, "ReplicaSet")
        yield from _strategy(spec["strategy"], "spec.strategy")
        for name in ("replicas", "minReadySeconds", "revisionHistoryLimit", "progressDeadlineSeconds"):
            yield from at_least(f"spec.{name}", spec.get(name))
        if (deadline := spec["progressDeadlineSeconds"]) <= (spec.get("minReadySeconds") or 0):
            yield invalid_value("spec.progressDeadlineSeconds", deadline, "must be greater than minReadySeconds")
        if (value["metadata"].get("annotations") or {}).get(ROLLBACK, "").startswith("-"):
            yield invalid_value("spec.rollback.version", value["metadata"]["annotations"][ROLLBACK], "must not be negative")
        if old is not None:
            yield from immutable("spec.selector", spec.get("selector"), old["spec"].get("selector"))


def _strategy(strategy: Object, field: str) -> Iterator[Cause]:
    path = f"{field}.rollingUpdate"
    if strategy["type"] not in TYPES:
        yield not_supported(field, strategy["type"], TYPES)
    elif strategy["type"] == "Recreate":
        if strategy.get("rollingUpdate") is not None:
            yield forbidden_field(path, "may not be specified when strategy `type` is 'Recreate'")
    else:
        unavailable, surge = (strategy["rollingUpdate"][name] for name in ("maxUnavailable", "maxSurge"))
        yield from amount_or_percentage(f"{path}.maxUnavailable", unavailable)
        yield from amount_or_percentage(f"{path}.maxSurge", surge)
        yield from at_most_all(f"{path}.maxUnavailable", unavailable)
        if is_zero(unavailable) and is_zero(surge):
            yield invalid_value(f"{path}.maxUnavailable", unavailable, "may not be 0 when `maxSurge` is 0")


DEPLOYMENT = Kind("apps", "v1", "Deployment", "deployments", DeploymentStrategy(), short_names=("deploy",), categories=("all",))
