"""Fills in the placeholders of objects that a script completes before it applies them, such as `namespace: ${NAMESPACE}`.

Each becomes the same valid name wherever it stands, so selectors and references still agree. Where a name is no valid value,
`defects` mends the field.
"""

import re
from collections.abc import Collection, Iterator
from copy import deepcopy

from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import get_field, walk
from kubeproof.conformance.systems.kubernetes.inputs.mending.placeholders import MARK as MARK_IN_VALUES
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Key
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest
from kubeproof.conformance.systems.kubernetes.objects.references import Json

MARK = re.compile(MARK_IN_VALUES.pattern + r"|\$\{[^{}]{1,99}\}|\{\{[^{}]{1,99}\}\}|\$\(\w+\)|\$[A-Z_]\w*|__\w{1,99}__")
VERBATIM = {"args", "command", "image", "annotations", "data", "stringData", "key", "subPath", "subPathExpr", "path"}
"""The fields in which such a text is valid, and may be meant as it is."""
IDENTIFYING = {
    "metadata",
    "selector",
    "serviceName",
    "volumeClaimTemplates",
    "ports",
    "PersistentVolumeClaim",
    "PersistentVolume",
    "StorageClass",
}
"""The fields and kinds in which a step from a made-up value to the real one would look like a replacement."""


def list_marks(value: Json) -> Iterator[tuple[tuple[Key, ...], str]]:
    """Yield the placeholders of an object, each with its field."""
    for keys, text in walk(value):
        if isinstance(text, str) and VERBATIM.isdisjoint(keys) and keys[-3:-2] != ("env",):
            yield from ((keys, mark) for mark in MARK.findall(text))


def is_filled_in(value: object) -> bool:
    """Whether a field has a value, and no placeholder."""
    return value is not None and not MARK.search(str(value))


def fill_marks(manifest: Manifest, marks: Collection[str], successor: Json | None = None) -> Manifest:
    """Return an object with names for some placeholders, or with what identifies its `successor` in their place."""

    def name(mark: re.Match[str]) -> str:
        words = "-".join(re.findall("[a-z0-9]+", mark[0].lower()))
        # It is too long for the name of a port, so that a target port becomes the same number as its container's.
        return f"placeholder-for-{words[-20:]}".rstrip("-") if mark[0] in marks else mark[0]

    paths = {keys for keys, mark in list_marks(manifest.value) if mark in marks}
    value = deepcopy(manifest.value) if paths else manifest.value
    for keys in paths:
        later = get_field(successor, keys)
        is_known = is_filled_in(later) and isinstance(later, str | int) and IDENTIFYING & {value["kind"], *keys}
        get_field(value, keys[:-1])[keys[-1]] = later if is_known else MARK.sub(name, get_field(value, keys))
    return Manifest(value, manifest.origin)
