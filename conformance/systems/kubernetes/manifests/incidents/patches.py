"""Computes and combines the patches with which `kubeproof manifests` presents its suggested fixes.

A fix is explored as whole objects, but the user should read only what changes. These are JSON merge patches (RFC 7386), in
which None removes a field. Such a patch replaces a list as a whole, so a change to containers becomes a strategic merge patch
instead (`derive_container_patch`).
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kubeproof.conformance.run.details.manifests import Suggestion
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

Changes = Mapping[Ref, Json | None]
"""Objects after a change, with None for a deleted one."""


def derive_patch(old: Any, new: Any) -> Any:
    """Return the patch from one value to another."""
    if not (isinstance(old, dict) and isinstance(new, dict)):
        return new
    return {name: derive_patch(old.get(name), new.get(name)) for name in new | old if old.get(name) != new.get(name)}


def overlay(first: Any, second: Any) -> Any:
    """Return one patch that does what two do in turn. Unlike a merge, it keeps each None."""
    if not (isinstance(first, dict) and isinstance(second, dict)):
        return second
    return first | {name: overlay(first.get(name), value) for name, value in second.items()}


def contains(value: Any, patch: Any) -> bool:
    """Return whether a value is already as a patch would make it."""
    if isinstance(patch, dict):
        return isinstance(value, dict) and all(contains(value.get(name), child) for name, child in patch.items())
    return bool(value == patch)


def describe_unexplored(what: str) -> Suggestion:
    """Return a suggestion that has no patch, as it stands in a result."""
    return Suggestion(f"{what} (not explored)")


def derive_container_patch(old: Json, new: Json) -> Json:
    """Return a strategic merge patch of a workload, which has only the name and the changes of each changed container."""
    patch: Json = derive_patch(old, new)
    pod = patch["spec"]["template"]["spec"]
    for field in pod:
        pairs = zip(old["spec"]["template"]["spec"][field], pod[field], strict=True)
        pod[field] = [{"name": after["name"], **derive_patch(before, after)} for before, after in pairs if before != after]
    return patch


def changes_only_containers(old: Json, new: Json) -> bool:
    """Return whether two versions of a workload differ in their containers, and in nothing else."""
    patch = derive_patch(old, new)
    for name in ("spec", "template", "spec"):
        if patch.keys() != {name}:
            return False
        patch = patch[name]
    return bool(patch.keys() <= {"containers", "initContainers"})
