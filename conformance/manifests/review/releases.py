"""What `kubeproof manifests` checks for a real release, since `holds` then speaks of a real cluster.

`validate_unread` sends the objects that decide nothing about pods to the API server too, if the release is known.
`find_unmodelled` finds the features that it lacks, or treats differently from the reference. They make the verdict `unknown`
(`left_out`).
"""

from collections.abc import Iterable, Iterator

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.settings.releases import ReleaseChoice
from kubeproof.conformance.systems.kubernetes.inputs.applying import admission
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.custom import LeftOut
from kubeproof.conformance.systems.kubernetes.inputs.decoding import versions
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Decoder
from kubeproof.conformance.systems.kubernetes.inputs.decoding.field_history import find_lifetime
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import format_field_path
from kubeproof.conformance.systems.kubernetes.inputs.mending.defects import Keys
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import BY_RESOURCE, Manifest
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.releases.fields import POD_SPECS, Match, find_fields
from kubeproof.impl.apiserver.releases.kinds import is_served
from kubeproof.impl.apiserver.schema import Type, type_of
from kubeproof.impl.release import FEATURES_SINCE, POD_SPEC, UNMODELLED, Feature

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
            raise manifest.invalid(
                f"kind: expected a kind that Kubernetes {decoder.choice.label} serves, got {kind.name}", "kind"
            )
        for error in admission.list_own_errors(server, found):
            raise error


def find_unmodelled(decoder: Decoder) -> Iterator[LeftOut]:
    """Yield the objects that use a feature whose behaviour in the decoder's release is not modelled."""
    features = [feature for feature in UNMODELLED if feature.is_unmodelled_in(decoder.release)]
    for ref, manifest in decoder.given:
        paths = [field.path for feature in features for field in _match(feature, manifest) if feature.applies(field.value)]
        if lack := next(_list_lacks(manifest, decoder.choice), None):
            yield LeftOut(ref, manifest.origin, lack)
        elif paths:
            yield LeftOut(
                ref, manifest.origin, f"what Kubernetes {decoder.choice.label} does with its {paths[0]} is not modelled"
            )


def _list_lacks(manifest: Manifest, choice: ReleaseChoice) -> Iterator[str]:
    """Yield what an object uses of later releases. The reference would obey it, and the cluster would drop or reject it."""
    type_ = type_of(str(manifest.value["apiVersion"]), manifest.value["kind"]) if choice.is_known else None
    if type_ is None or "uid" in manifest.metadata:  # What a cluster has stored, it supports.
        return
    written = {name: value for name, value in manifest.value.items() if name != "status"}
    for keys, name, value in [(("kind",), type_.name, True), *_list_fields(written, type_)]:
        first = max(_list_introductions(keys, name, value), default=0)
        if first > choice.api_minor:
            yield f"its {format_field_path(keys)} needs Kubernetes 1.{first}, and this check is for {choice.label}"


def _list_fields(value: object, type_: Type, keys: Keys = ()) -> Iterator[tuple[Keys, str, object]]:
    """Yield the path, the name in the schema and the value of each known field that is not empty."""
    if isinstance(value, list) and type_.element:
        for index, element in enumerate(value):
            yield from _list_fields(element, type_.element, (*keys, index))
    elif isinstance(value, dict):
        for name, child in value.items():
            if name in type_.fields and child not in (None, "", [], {}):
                yield (*keys, name), f"{type_.name}.{name}", child
                yield from _list_fields(child, type_.fields[name].type, (*keys, name))


def _list_introductions(keys: Keys, name: str, value: object) -> Iterator[int]:
    """Yield the minor versions that have declared a field, and that have turned it or its value on."""
    if (lifetime := find_lifetime(name)) and lifetime.first:
        yield lifetime.first
    path = [key for key in keys if isinstance(key, str)]
    features = [path[-1], ".".join(path[-2:])]
    if name == "core.v1.PodSpec.resources":
        features.append("pod-level resources")
    if path[-1] in ("accessModes", "trafficDistribution"):
        features += map(str, value if isinstance(value, list) else [value])
    yield from (FEATURES_SINCE[feature] for feature in features if feature in FEATURES_SINCE)


def _match(feature: Feature, manifest: Manifest) -> Iterable[Match]:
    """Return the fields of an object that a feature is about."""
    kind = manifest.value["kind"]
    if feature.kind == POD_SPEC and kind in _POD_SPECS_BY_KIND:
        return find_fields(manifest.value, f"{_POD_SPECS_BY_KIND[kind]}.{feature.pattern}")
    if feature.kind == kind:
        return find_fields(manifest.value, feature.pattern)
    return ()
