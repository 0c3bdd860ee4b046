"""Finds the selectors that match no pod of a chart, but could under the real name of its release."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from kubeproof.conformance.systems.kubernetes.inputs.decoding import Found
from kubeproof.conformance.systems.kubernetes.inputs.documents import Key
from kubeproof.conformance.systems.kubernetes.inputs.fields import format_field_path, identify_field, walk
from kubeproof.conformance.systems.kubernetes.inputs.rendering import GUESSED_RELEASE
from kubeproof.conformance.systems.kubernetes.inputs.selectors import may_select, read_label_selector
from kubeproof.conformance.systems.kubernetes.manifests.app_version import AppVersion
from kubeproof.conformance.systems.kubernetes.manifests.risks import Effect, Risk, locate
from kubeproof.impl.apiserver.selectors import Selector


def find_unmatched_selectors(version: AppVersion) -> Iterator[Risk]:
    """Yield a gap for each such selector of a budget, a Service, an affinity or a spread constraint."""
    pods = version.pod_labels.values()
    if not any(found.origin and found.origin.source for found in version.objects):
        return
    for found in version.objects:
        for keys, selector in _list_selectors(found):
            if not any(map(selector.matches, pods)) and any(_may_match_if_renamed(selector, labels) for labels in pods):
                text = (
                    f"{format_field_path(keys)} matches no pod, but the name of the release, {GUESSED_RELEASE}, is a guess: "
                    'give the real one in a helmfile, or with `command = "helm template NAME CHART"`'
                )
                yield Risk(
                    found.ref, locate(found.origin, *keys), text, identify_field(found.value, keys), Effect.GAP, is_of_guess=True
                )


def _list_selectors(found: Found) -> Iterator[tuple[tuple[Key, ...], Selector]]:
    for keys, value in walk(found.value):
        if keys == ("spec", "selector") and found.kind.name in ("Service", "PodDisruptionBudget"):
            yield keys, read_label_selector({"matchLabels": value} if found.kind.name == "Service" else value)
        elif keys[-1] == "labelSelector" and "podAffinityTerm" not in keys:  # That is only a preference.
            yield keys, read_label_selector(value)


def _may_match_if_renamed(selector: Selector, labels: Mapping[str, str]) -> bool:
    """Whether they differ only in labels that one side takes from the release, and the other spells out."""
    derived = {each.key for each in selector.requirements if any(GUESSED_RELEASE in value for value in each.values)}
    return may_select(selector, labels, lambda key: key in labels and (GUESSED_RELEASE in labels[key]) != (key in derived))
