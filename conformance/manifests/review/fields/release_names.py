"""Finds the selectors that match no pod of a chart, but could under the real name of its release."""

from collections.abc import Iterable, Iterator, Mapping

from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.review.risks import Effect, Risk, locate
from kubeproof.conformance.systems.kubernetes.inputs.applying.selectors import may_select, read_label_selector
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found, find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import format_field_path, identify_field, walk
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Key
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import GUESSED_RELEASE
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.apiserver.selectors import Selector

GUESS = (
    f"but the name of the release, {GUESSED_RELEASE}, is a guess: "
    'give the real one in a helmfile, or with `command = "helm template NAME CHART"`'
)
LEFTOVER = f"since it has Helm's placeholder `{GUESSED_RELEASE}` and the pods do not: give it the labels of the pods"


def find_unmatched_selectors(version: AppVersion) -> Iterator[Risk]:
    """Yield a gap for each such selector of a budget, a Service, an affinity or a spread constraint.

    If the release has its real name, the selector is certain to match nothing, and gets a warning.
    """
    pods = version.pod_labels.values()
    if not any(found.origin and found.origin.source for found in version.objects):
        return
    is_guessed = version.is_release_guessed or shows_guessed_release(found.value for found in version.objects)
    for found in version.objects:
        for keys, selector in _list_selectors(found):
            if not any(map(selector.matches, pods)) and any(_may_match_if_renamed(selector, labels) for labels in pods):
                text = f"{format_field_path(keys)} matches no pod, {GUESS if is_guessed else LEFTOVER}"
                effect = Effect.GAP if is_guessed else Effect.WARNING
                place = locate(found.origin, *keys)
                yield Risk(found.ref, place, text, identify_field(found.value, keys), effect, is_of_guess=is_guessed)


def shows_guessed_release(objects: Iterable[Json]) -> bool:
    """Whether the names or labels of some objects or their pods show that Helm has rendered them without a release's name."""
    metadata = [at(each, "metadata") or {} for value in objects for each in (value, find_pod_template(value))]
    return any(GUESSED_RELEASE in text for own in metadata for text in (own.get("name", ""), *own.get("labels", {}).values()))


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
