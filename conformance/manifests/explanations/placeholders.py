"""Keeps the guessed name and namespace of a Helm release out of suggested patches.

A chart that nothing deploys is rendered as `release-name` in `default`. A selector with such a value would pass each check here,
and match nothing in the user's cluster. So a patch gets a placeholder, which the API server rejects if it is left in.
A patch of objects that the user has rendered must still apply to them, so it keeps the name and gets a comment.
"""

import json
from collections.abc import Iterator
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import GUESSED_RELEASE
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

NAME = "<release>"
NAMESPACE = "<namespace>"
NAMESPACE_FIELDS = ("namespace", "namespaces", "kubernetes.io/metadata.name")
KEY_FIELDS = ("key", "matchLabelKeys", "mismatchLabelKeys", "topologyKey")
"""The fields that hold keys of labels. A key such as `release-name` is the same in each release."""


class Guesses(NamedTuple):
    """Whether the name of a release is a guess, and whether its namespace is."""

    name: bool = False
    namespace: bool = False

    def mask(self, value: Any, field: str = "") -> Any:
        """Return a patch, or a field of one, with a placeholder for each guess."""
        if isinstance(value, dict):
            # The values of a selector's expression are those of the label in its `key`.
            return {name: self.mask(child, value.get("key", "") if name == "values" else name) for name, child in value.items()}
        if isinstance(value, list):
            return [self.mask(child, field) for child in value]
        if self.namespace and value == "default" and field in NAMESPACE_FIELDS:
            return NAMESPACE
        if self.name and isinstance(value, str) and field not in KEY_FIELDS:
            return value.replace(GUESSED_RELEASE, NAME)
        return value


def refer_to_patched(patch: Json) -> Ref:
    """Return the object that a suggested patch names, as it was rendered."""
    metadata = patch["metadata"]
    return Ref(patch["kind"], metadata.get("namespace", "default"), metadata["name"].replace(NAME, GUESSED_RELEASE))


def explain_placeholders(patch: Any) -> Iterator[str]:
    """Yield a comment for each kind of placeholder in a patch."""
    text = json.dumps(patch)
    if NAME in text:
        yield f"replace {NAME} by the name of your release, as `helm template NAME` renders these fields"
    if Guesses(name=True).mask(patch) != patch:
        yield f"`{GUESSED_RELEASE}` is Helm's placeholder: if your release has another name, use that in these fields"
    if NAMESPACE in text:
        yield f"replace {NAMESPACE} by the namespace of your release, or by `default` where the chart itself names that"
