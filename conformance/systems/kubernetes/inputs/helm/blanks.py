"""Finds and fills the references that a rendered chart leaves blank, such as the name of a Secret that its user must create.

Unlike other placeholders (mending/placeholders.py), they are filled in the objects: a value such as `existingSecret` also
switches templates on and off.
"""

import json
from collections.abc import Collection, Iterable, Iterator
from copy import deepcopy
from dataclasses import replace

from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.decoding.ownership import has_pods
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest
from kubeproof.conformance.systems.kubernetes.objects.references import Json

PLACEHOLDER = "placeholder"
REFERENCES = {
    "secretKeyRef": ("name", "key"),
    "configMapKeyRef": ("name", "key"),
    "secretRef": ("name",),
    "configMapRef": ("name",),
    "configMap": ("name",),
    "secret": ("secretName",),
    "persistentVolumeClaim": ("claimName",),
}
"""The references in a pod, with the fields that the API server requires."""


def find_blanks(manifests: Iterable[Manifest]) -> frozenset[str]:
    """Return the kinds of reference of which any is blank."""
    return frozenset(kind for manifest in manifests for kind, _, _ in _list_blanks(manifest.value))


def fill_blanks(manifest: Manifest, kinds: Collection[str]) -> Manifest:
    """Return an object in which the blank references of some kinds have a placeholder."""
    value = deepcopy(manifest.value)
    for kind, reference, field in [*_list_blanks(value)]:
        if kind in kinds:
            reference[field] = PLACEHOLDER
    return Manifest(value, replace(manifest.origin, text=json.dumps(value)))


def _list_blanks(value: Json) -> Iterator[tuple[str, Json, str]]:
    if not has_pods(value):
        return
    for keys, reference in walk(value):
        kind = str(keys[-1])
        if not isinstance(reference, dict) or kind not in REFERENCES:
            continue
        fields = ("name",) if "projected" in keys else REFERENCES[kind]
        for field in fields:
            if not reference.get(field):
                yield kind, reference, field
