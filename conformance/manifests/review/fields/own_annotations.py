"""Finds the annotations under `kubeproof.io/` that no command reads. Their author expects an effect that they do not have."""

from collections.abc import Iterator
from difflib import get_close_matches

from kubeproof.conformance.manifests.model.cluster import needs
from kubeproof.conformance.manifests.model.cluster.workloads import NEVER_READY
from kubeproof.conformance.manifests.reading import accepted
from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.review.risks import Effect, Risk, locate
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import get_mapping
from kubeproof.impl.controllers.autoscaler_metrics import USAGE
from kubeproof.impl.node.stand_in import KEYS, PREFIX, is_setting

DOCUMENTED = (accepted.ANNOTATION, needs.ANNOTATION, USAGE, *[PREFIX + key for key in KEYS])
HOLDERS = ((), ("spec", "template"), ("spec", "jobTemplate"), ("spec", "jobTemplate", "spec", "template"))
"""The paths in an object that can have metadata."""


def find_unknown_annotations(version: AppVersion) -> Iterator[Risk]:
    """Yield a warning for each, with the nearest known name."""
    for ref, manifest in version.given:
        if manifest.metadata.get("ownerReferences"):  # Controllers copy annotations to what they create.
            continue
        for holder in HOLDERS:
            keys = (*holder, "metadata", "annotations")
            for name in filter(_is_unknown, map(str, get_mapping(manifest.value, *keys))):
                [nearest] = get_close_matches(name, DOCUMENTED, n=1, cutoff=0)
                text = f"the annotation {name} is unknown and has no effect; the nearest known one is {nearest}"
                location = locate(manifest.origin, *keys, name)
                yield Risk(ref, location, text, ("annotation", name), Effect.WARNING, fix="correct its name, or remove it")


def _is_unknown(name: str) -> bool:
    return name.startswith(PREFIX) and name not in (*DOCUMENTED, NEVER_READY) and not is_setting(name)
