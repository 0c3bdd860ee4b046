"""Computes and combines the patches with which `kubeproof manifests` presents its suggested fixes.

A fix is explored as whole objects, but the user should read only what changes. These are JSON merge patches (RFC 7386), in
which None removes a field. Such a patch replaces a list as a whole, which would repeat each container's `env`. So a change to
containers becomes a strategic merge patch instead (`derive_container_patch`).
"""

from collections.abc import Iterator, Mapping
from typing import Any

from kubeproof.conformance.run.results.details.manifests import Suggestion
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

POD = ("spec", "template", "spec")
CONTAINERS = ("containers", "initContainers")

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


def find_overridden(patch: Any, written: Any, rendered: Any, path: str = "") -> Iterator[tuple[str, Any, Any]]:
    """Yield each field of a patch that is not rendered as it is written, with its written and its rendered value."""
    if written == rendered:
        return
    if isinstance(patch, dict):
        for name, child in patch.items():
            values = [value.get(name) if isinstance(value, dict) else None for value in (written, rendered)]
            yield from find_overridden(child, values[0], values[1], f"{path}.{name}" if path else name)
    elif isinstance(patch, list) and path.rpartition(".")[2] in CONTAINERS:
        for container in patch:
            name = container["name"]
            values = [_find_container(containers, name) for containers in (written, rendered)]
            yield from find_overridden(container, values[0], values[1], f"{path}[{name}]")
    else:
        yield path, written, rendered


def _find_container(containers: Any, name: str) -> Json | None:
    listed = containers if isinstance(containers, list) else []
    return next((container for container in listed if isinstance(container, dict) and container.get("name") == name), None)


def describe_unexplored(what: str) -> Suggestion:
    """Return a suggestion that has no patch, as it stands in a result."""
    return Suggestion(f"{what} (not tested)")


def derive_container_patch(old: Json, new: Json) -> Json:
    """Return a strategic merge patch with only the name and the changes of each changed container. It is empty without any."""
    pod = {}
    for field in CONTAINERS:
        pairs = zip(at(old, *POD, field) or (), at(new, *POD, field) or (), strict=True)
        if changed := [{"name": after["name"], **derive_patch(before, after)} for before, after in pairs if before != after]:
            pod[field] = changed
    return {"spec": {"template": {"spec": pod}}} if pod else {}


def restore_containers(old: Json, new: Json) -> Json:
    """Return the new version of a workload with the containers of the old one."""
    pod = {field: containers for field in CONTAINERS if (containers := at(old, *POD, field))}
    restored: Json = overlay(new, {"spec": {"template": {"spec": pod}}})
    return restored
