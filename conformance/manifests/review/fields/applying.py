"""Finds the valid objects that fail because of how they are applied: on the server, or by Helm over what a hook has left."""

from collections.abc import Iterator
from typing import Any

from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.reading.changing import find_strategy_conflicts
from kubeproof.conformance.manifests.review.risks import OBJECTS_ACCEPTED, Effect, Risk, locate, make_fact
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import (
    ADOPTION_ADVICE,
    has_marks_of_release,
    is_deleted_first,
    is_hook,
    is_left_in_cluster,
    list_steps,
)
from kubeproof.conformance.systems.kubernetes.inputs.applying.updates import FORCED, has_annotation
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import HOOK_DELETION
from kubeproof.conformance.systems.kubernetes.inputs.gitops.argo import SYNC_OPTIONS
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Key
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver.managed_fields.comparison import element_key
from kubeproof.impl.apiserver.managed_fields.shapes import LEAF, Shape
from kubeproof.impl.apiserver.managed_fields.tracking import tracker_of

IF_HELM_3 = "if Helm 3 has installed the release, set `helm = 3` or --helm 3"


def find_failed_applications(old: AppVersion | None, new: AppVersion, deployer: Deployer) -> Iterator[Risk]:
    """Yield a fact for each object that the deployer fails to apply, or a warning if that depends on an unknown version."""
    yield from _find_repeated_entries(new, deployer)
    if not old:
        return
    for found, text in find_strategy_conflicts(old, new):
        if _is_applied_on_server(found.value, deployer) and not has_annotation(found.value, FORCED):
            fix = IF_HELM_3 if deployer.tool == "helm" else ""
            yield make_fact(
                OBJECTS_ACCEPTED, found.ref, locate(found.origin, "spec", "strategy"), f"it {text}", "strategy", fix=fix
            )
    if deployer.tool == "helm":
        for ref, manifest in new.given:
            if ref.name and list_steps(manifest.value, deployer, "upgrade"):
                yield from _find_obstacle(old, deployer, ref, manifest)


def _is_applied_on_server(value: Json, deployer: Deployer) -> bool | None:
    """Whether an object is sent by server-side apply, or None if that is not known."""
    if deployer.tool == "helm":
        return deployer.applies_on_server
    if deployer.tool == "flux":
        return True
    overrides = "serversideapply=false", "replace=true", "force=true"
    is_overridden = any(has_annotation(value, {SYNC_OPTIONS: option}) for option in overrides)
    return has_annotation(value, {SYNC_OPTIONS: "serversideapply=true"}) and not is_overridden


def _find_repeated_entries(version: AppVersion, deployer: Deployer) -> Iterator[Risk]:
    for found in version.objects:
        origin = found.origin
        if found.is_saved or not origin or origin.owner or origin.lender:
            continue
        is_certain = _is_applied_on_server(found.value, deployer)
        if is_certain is False or (deployer.tool == "helm" and not origin.source):
            continue
        for keys, entry in _list_repeated(found.value, tracker_of(found.kind, "").shape, ()):
            text = f"{entry} is defined twice in {keys[-2]}, which server-side apply (Helm 4, Flux) rejects"
            fix = f"keep only one definition; {IF_HELM_3}" if deployer.tool == "helm" else "keep only one definition"
            fact = make_fact(OBJECTS_ACCEPTED, found.ref, locate(origin, *keys), text, ("twice", keys[-2], entry), fix=fix)
            yield fact if is_certain else fact._replace(effect=Effect.WARNING)


def _list_repeated(value: Any, shape: Shape, keys: tuple[Key, ...]) -> Iterator[tuple[tuple[Key, ...], str]]:
    """Yield the path and name of each entry of a list that has the key of an earlier one."""
    if not shape.divides(value):
        return
    if isinstance(value, dict):
        for name, part in value.items():
            yield from _list_repeated(part, shape.fields.get(name) or shape.element or LEAF, (*keys, name))
        return
    seen = set()
    for position, entry in enumerate(value):
        key = element_key(entry, shape)
        if key in seen:
            yield (*keys, position), "/".join(str(entry.get(name, "")) for name in shape.keys) if shape.keys else str(entry)
        seen.add(key)
        yield from _list_repeated(entry, shape.element or LEAF, (*keys, position))


def _find_obstacle(old: AppVersion, deployer: Deployer, ref: Ref, manifest: Manifest) -> Iterator[Risk]:
    """Yield a fact if an object of the same name is in the way of an upgrade."""
    existing = [each.value for name, each in old.given if name == ref and is_left_in_cluster(each.value, deployer)]
    if not existing or manifest.origin.lender:
        return
    if is_hook(manifest.value, deployer):
        # Helm 4 applies a hook over the existing object, and `changing` tells whether the server takes that update.
        if deployer.applies_on_server is False and not is_deleted_first(manifest.value, deployer):
            text = "Helm 3 cannot create this hook, since the deployed release has left an object of its name"
            fix = f"add before-hook-creation to its {HOOK_DELETION}"
            yield make_fact(OBJECTS_ACCEPTED, ref, locate(manifest.origin), text, "hook exists", fix=fix)
    elif not deployer.takes_ownership and all(is_hook(value, deployer) and not has_marks_of_release(value) for value in existing):
        text = "Helm refuses to adopt it, since it was a hook, which lacks the label and annotations of its release"
        yield make_fact(OBJECTS_ACCEPTED, ref, locate(manifest.origin), text, "not adopted", fix=ADOPTION_ADVICE)
