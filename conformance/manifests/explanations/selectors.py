"""Narrows the label selector of a PodDisruptionBudget that covers more workloads than it should.

A drain is blocked, for example, if two budgets select the same pod. To propose a fix, `remedies` needs a selector that excludes
some workloads and keeps the rest. `narrow_selector` looks for one label that tells them apart, and adds it to `matchLabels`, or
else as a `NotIn` expression.
"""

from collections.abc import Mapping, Sequence

from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver.label_selectors import selector_of

Labels = Mapping[str, str]


def find_selected(budget: Ref, objects: Mapping[Ref, Json]) -> dict[Ref, Labels]:
    """Return the workloads whose pods a budget selects, with the labels of those pods."""
    selector = selector_of(objects[budget]["spec"].get("selector"))
    selected = {}
    for ref, value in objects.items():
        if ref.namespace != budget.namespace or value["metadata"].get("ownerReferences"):
            continue
        template = find_pod_template(value)
        if template and selector.matches(labels := template.get("metadata", {}).get("labels", {})):
            selected[ref] = labels
    return selected


def narrow_selector(selector: Json, selected: Mapping[Ref, Labels], excluded: Sequence[Ref]) -> Json | None:
    """Return a selector for all but the excluded workloads, or None if none remain or no label tells them apart."""
    kept = [labels for ref, labels in selected.items() if ref not in excluded]
    others = [selected[ref] for ref in excluded if ref in selected]
    if not kept or not others:
        return None
    for key, value in kept[0].items():
        if _is_distinctive(key, value, kept, others):
            return selector | {"matchLabels": selector.get("matchLabels", {}) | {key: value}}
    for key, value in others[0].items():
        if _is_distinctive(key, value, others, kept):
            expression = {"key": key, "operator": "NotIn", "values": [value]}
            return selector | {"matchExpressions": [*selector.get("matchExpressions", ()), expression]}
    return None


def _is_distinctive(key: str, value: str, own: Sequence[Labels], others: Sequence[Labels]) -> bool:
    if key.endswith(("version", "chart")):  # Such a label changes with each release, and the selector would lose its pods.
        return False
    return all(labels.get(key) == value for labels in own) and all(labels.get(key) != value for labels in others)
