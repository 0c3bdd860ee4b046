"""Templates of pods, from which workloads create them."""

import pickle
from collections.abc import Iterator
from functools import lru_cache

from kubeproof.impl.apiserver import label_selectors
from kubeproof.impl.apiserver.checks import at_least
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, not_supported, required
from kubeproof.impl.apiserver.names import annotation_problems, label_problems
from kubeproof.impl.apiserver.registry import pod_spec
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

OTHER_COUNTS = ("observedGeneration", "collisionCount", "unavailableReplicas", "terminatingReplicas")
TEMPLATES = {
    "podtemplates": ("template",),
    "cronjobs.batch": ("spec", "jobTemplate", "spec", "template"),
    **dict.fromkeys(
        ("replicationcontrollers", "replicasets.apps", "deployments.apps", "statefulsets.apps", "daemonsets.apps", "jobs.batch"),
        ("spec", "template"),
    ),
}
"""Where the resources that make pods have their template."""


def template_of(value: Object, resource: str) -> Object:
    """The template in an object of one of the resources in TEMPLATES; empty if it has none."""
    for name in TEMPLATES[resource]:
        value = value.get(name) or {}
    return value


def default(template: Object) -> None:
    """Complete a template."""
    pod_spec.default(template["spec"])


def problems(template: Object, field: str) -> Iterator[Cause]:
    """Problems with a template."""
    yield from label_problems(template["metadata"].get("labels") or {}, f"{field}.labels")
    yield from annotation_problems(template["metadata"].get("annotations") or {}, f"{field}.annotations")
    yield from _spec_problems(pickle.dumps(template), field)


@lru_cache(maxsize=64)
def _spec_problems(pickled: bytes, field: str) -> tuple[Cause, ...]:
    """Most updates of a workload leave its template as it is."""
    return (*pod_spec.template_problems(pickle.loads(pickled), field),)


def selected_problems(spec: Object, kind: str) -> Iterator[Cause]:
    """Problems with the selector and the template of a workload, whose pods run forever."""
    selector = spec.get("selector")
    if selector is None:
        yield required("spec.selector")
    causes = [*label_selectors.problems(selector, "spec.selector")]
    yield from causes
    if causes:
        yield invalid_value("spec.selector", selector, "invalid label selector")
        return
    if selector is not None and is_empty(selector):
        yield invalid_value("spec.selector", selector, f"empty selector is invalid for {kind}")
    yield from unselected_problems(spec["template"], selector)
    yield from problems(spec["template"], "spec.template")
    yield from lasting_problems(spec["template"], kind)


def is_empty(selector: label_selectors.LabelSelector) -> bool:
    """Whether a selector selects everything."""
    return not selector.get("matchLabels") and not selector.get("matchExpressions")


def unselected_problems(template: Object, selector: label_selectors.LabelSelector | None) -> Iterator[Cause]:
    """A workload has to select the pods that it creates."""
    labels = template["metadata"].get("labels")
    if not label_selectors.selector_of(selector).matches(labels or {}):
        yield invalid_value("spec.template.metadata.labels", labels, "`selector` does not match template `labels`")


def lasting_problems(template: Object, kind: str) -> Iterator[Cause]:
    """Pods that run forever are restarted, and have no deadline."""
    if (policy := template["spec"].get("restartPolicy")) != "Always":
        yield not_supported("spec.template.spec.restartPolicy", policy, ("Always",))
    if template["spec"].get("activeDeadlineSeconds") is not None:
        message = f"activeDeadlineSeconds in {kind} is not Supported"
        yield forbidden_field("spec.template.spec.activeDeadlineSeconds", message)


def count_problems(status: Object, old: Object | None, counts: tuple[str, ...], most: str = "") -> Iterator[Cause]:
    """Problems with numbers in a new status: none is negative, and no number of pods larger than the one named `most`."""
    for name in OTHER_COUNTS:
        yield from at_least(f"status.{name}", status.get(name))
    collisions, before = status.get("collisionCount"), old["status"].get("collisionCount") if old else None
    if before is not None and (collisions is None or collisions < before):
        yield invalid_value("status.collisionCount", collisions, "cannot be decremented")
    for name in counts:
        yield from at_least(f"status.{name}", status.get(name))
        if most and (status.get(name) or 0) > (status.get(most) or 0):
            yield invalid_value(f"status.{name}", status.get(name), f"cannot be greater than status.{most}")
    available, ready = status.get("availableReplicas") or 0, status.get("readyReplicas") or 0
    if most and available > ready:
        yield invalid_value("status.availableReplicas", available, "cannot be greater than readyReplicas")


class PodTemplateStrategy(Strategy):
    """A template alone."""

    keeps_generation = True
    returns_deleted = True

    def default(self, value: Object) -> None:
        default(value["template"])

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        yield from problems(value["template"], "template")

    def is_new_generation(self, value: Object, old: Object, subresource: str) -> bool:  # noqa: ARG002
        return bool(value["template"] != old["template"])


POD_TEMPLATE = Kind("", "v1", "PodTemplate", "podtemplates", PodTemplateStrategy())
