"""What `kubeproof manifests` checks for a real release, since `holds` then speaks of a real cluster.

`validate_unread` sends the objects that decide nothing about pods to the API server too, if the user has named the release.
`find_unmodelled` finds the features that it treats differently from the reference. They make the verdict `unknown` (`left_out`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs import admission, versions
from kubeproof.conformance.systems.kubernetes.inputs.custom import LeftOut
from kubeproof.conformance.systems.kubernetes.inputs.decoding import Decoder
from kubeproof.conformance.systems.kubernetes.inputs.files import BY_RESOURCE
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.releases.fields import POD_SPECS, find_fields
from kubeproof.impl.apiserver.releases.kinds import is_served
from kubeproof.impl.release import Release

VALIDATED = BY_RESOURCE.keys() - {"secrets"}
"""Secrets in repositories are often encrypted, or have placeholders."""


class Feature(NamedTuple):
    """A field that the reference does not treat as some releases do. The pattern `kind` stands for the whole object."""

    releases: tuple[Release, ...]
    kind: str
    pattern: str
    applies: Callable[[object], bool] = lambda _: True


def _list_in_pods(releases: tuple[Release, ...], pattern: str) -> list[Feature]:
    """Return a field of a pod's spec as a feature of each kind that has one."""
    kinds = [kind for kind in KINDS if kind.resource in POD_SPECS]
    return [Feature(releases, kind.name, f"{POD_SPECS[kind.resource]}.{pattern}", bool) for kind in kinds]


BEFORE_1_36 = (Release.V1_34, Release.V1_35)
AFTER_1_36 = (Release.V1_37,)
UNMODELLED = (
    *_list_in_pods(BEFORE_1_36, "schedulingGroup"),
    *_list_in_pods(BEFORE_1_36 + AFTER_1_36, "resourceClaims"),
    *_list_in_pods(AFTER_1_36, "resources.requests|limits"),
    *_list_in_pods(AFTER_1_36, "volumes.projected.sources.clusterTrustBundle|podCertificate"),
    Feature((Release.V1_34,), "CSIDriver", "spec.serviceAccountTokenInSecrets"),
    Feature(BEFORE_1_36, "CSIDriver", "spec.preventPodSchedulingIfMissing"),
    Feature(AFTER_1_36, "CSIDriver", "spec.preventPodSchedulingIfMissing|storageCapacity", bool),
    Feature(AFTER_1_36, "HorizontalPodAutoscaler", "spec.minReplicas", lambda replicas: replicas == 0),
    *[
        Feature((*BEFORE_1_36, Release.V1_36, *AFTER_1_36), kind, "kind")
        for kind in ("ClusterTrustBundle", "DeviceTaintRule", "PodCertificateRequest", "StorageVersionMigration")
    ],
)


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
    features = [feature for feature in UNMODELLED if decoder.release in feature.releases]
    for ref, manifest in decoder.given:
        paths = [
            field.path
            for feature in features
            if feature.kind == ref.kind
            for field in find_fields(manifest.value, feature.pattern)
            if feature.applies(field.value)
        ]
        if paths:
            yield LeftOut(ref, manifest.origin, f"what Kubernetes {decoder.release} does with its {paths[0]} is not modelled")
