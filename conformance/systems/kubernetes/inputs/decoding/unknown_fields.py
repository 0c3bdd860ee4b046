"""Decides which of the fields that the reference's schema lacks are errors in the user's release."""

from collections.abc import Iterator

from kubeproof.conformance.run.settings.releases import ReleaseChoice, choose_release
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import Unknown, find_unknown_fields
from kubeproof.conformance.systems.kubernetes.inputs.decoding.reported_versions import list_reported_versions
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import InvalidField, Manifest
from kubeproof.impl.apiserver.schema import Type


def reject_unknown_fields(manifest: Manifest, type_: Type, choice: ReleaseChoice) -> Iterator[InvalidField]:
    """Yield an error for each field that the user has written, and that their release is not known to have."""
    for unknown in find_unknown_fields(manifest.value, type_):
        if problem := _state_problem(unknown, manifest, choice):
            yield manifest.invalid(problem, *unknown.keys)


def _state_problem(unknown: Unknown, manifest: Manifest, choice: ReleaseChoice) -> str | None:
    if unknown.lifetime:
        if unknown.lifetime.includes(choice.api_minor):
            return None
        return f"{unknown}, and this check is for {choice.label} (--release)"
    if unknown.close_names:
        return str(unknown)
    own = choose_release(None, list_reported_versions([manifest]))
    if _is_newer_than_schema(own) or (_is_newer_than_schema(choice) and unknown.keys[0] == "status"):
        return None  # The cluster has written it.
    if _is_newer_than_schema(choice):
        return f"{unknown} (if Kubernetes {choice.label} has added it, give --ignore-unknown-fields)"
    return str(unknown)


def _is_newer_than_schema(choice: ReleaseChoice) -> bool:
    return choice.api_minor > choice.model.minor
