"""What `kubeproof manifests` checks for a real release, since `holds` then speaks of a real cluster.

`validate_unread` sends the objects that decide nothing about pods to the API server too, if the user has named the release.
`find_unmodelled` finds the features that it treats differently from the reference. They make the verdict `unknown` (`left_out`).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs import admission, versions
from kubeproof.conformance.systems.kubernetes.inputs.custom import LeftOut
from kubeproof.conformance.systems.kubernetes.inputs.decoding import Decoder
from kubeproof.conformance.systems.kubernetes.inputs.files import BY_RESOURCE, Manifest
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.releases.fields import POD_SPECS, Match, find_fields
from kubeproof.impl.apiserver.releases.kinds import is_served
from kubeproof.impl.release import POD_SPEC, UNMODELLED, Feature

VALIDATED = BY_RESOURCE.keys() - {"secrets"}
"""Secrets in repositories are often encrypted, or have placeholders."""
_POD_SPECS_BY_KIND = {kind.name: POD_SPECS[kind.resource] for kind in KINDS if kind.resource in POD_SPECS}


def validate_unread(decoder: Decoder, limits: Limits) -> None:
    """Raise InvalidInput for the first invalid built-in object that a decoder has set aside. Raises LimitReached."""
    server = admission.start_server(decoder.release)
    for number, (ref, manifest) in enumerate(decoder.unread.items()):
        if "sops" in manifest.value or not (kind := versions.resolve_kind(manifest, VALIDATED)):
            continue
        limits.check()
        found = decoder.decode(kind, manifest, ref.namespace, number)
        if found.is_saved:
            continue
        if not is_served(kind, decoder.release):
            raise manifest.invalid(f"kind: expected a kind that Kubernetes {decoder.release} serves, got {kind.name}", "kind")
        for error in admission.list_own_errors(server, found):
            raise error


def find_unmodelled(decoder: Decoder) -> Iterator[LeftOut]:
    """Yield the objects that use a feature whose behaviour in the decoder's release is not modelled."""
    features = [feature for feature in UNMODELLED if feature.is_unmodelled_in(decoder.release)]
    for ref, manifest in decoder.given:
        paths = [field.path for feature in features for field in _match(feature, manifest) if feature.applies(field.value)]
        if paths:
            yield LeftOut(ref, manifest.origin, f"what Kubernetes {decoder.release} does with its {paths[0]} is not modelled")


def _match(feature: Feature, manifest: Manifest) -> Iterable[Match]:
    """Return the fields of an object that a feature is about."""
    kind = manifest.value["kind"]
    if feature.kind == POD_SPEC and kind in _POD_SPECS_BY_KIND:
        return find_fields(manifest.value, f"{_POD_SPECS_BY_KIND[kind]}.{feature.pattern}")
    if feature.kind == kind:
        return find_fields(manifest.value, feature.pattern)
    return ()
