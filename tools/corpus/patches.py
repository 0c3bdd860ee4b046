"""Makes the actions that create an object, or that turn its present form into another."""

from typing import Any

from kubeproof.conformance.systems.kubernetes.corpus.case import Action, Create, Object, Patch
from tools.corpus.material import ALPHABETS

GIVEN_METADATA = ("name", "labels", "annotations", "finalizers", "ownerReferences")
ALLOCATED = frozenset({"clusterIPs", "nodePort", "healthCheckNodePort", "priority", "preemptionPolicy"})
"""The API server fills in these fields. The normal form has the same address and port for all Services."""


def make_creation(value: Object) -> Create:
    """Return the creation of an object, which may be the normal form of a stored one."""
    metadata = {name: child for name, child in value["metadata"].items() if name in GIVEN_METADATA}
    return Create(_omit_filled_in(value) | {"metadata": metadata})


def make_patches(key: str, old: Object, new: Object) -> list[Action]:
    """Return a patch of the object and one of its status, as far as they differ."""
    kind, _, name = key.partition("/")
    patch = _subtract(_omit_filled_in(new), _omit_filled_in(old))
    status = patch.pop("status", None)
    actions: list[Action] = []
    if patch:
        is_resize = kind == "Pod" and _list_resources(old) != _list_resources(new)
        actions.append(Patch(kind, name, patch, "resize" if is_resize else ""))
    if status:
        actions.append(Patch(kind, name, {"status": status}, "status"))
    return actions


def _subtract(new: Any, old: Any) -> Any:
    """Return a JSON merge patch (RFC 7386)."""
    if not isinstance(new, dict) or not isinstance(old, dict):
        return new
    return {key: _subtract(new.get(key), old.get(key)) for key in sorted({*old, *new}) if new.get(key) != old.get(key)}


def _list_resources(pod: Object) -> list[Object]:
    return [container.get("resources") for container in pod.get("spec", {}).get("containers", ())]


def _omit_filled_in(value: Any) -> Any:
    if isinstance(value, list):
        return [*map(_omit_filled_in, value)]
    if not isinstance(value, dict):
        return value
    omitted = ALLOCATED if value.get("clusterIP") == "None" else ALLOCATED | {"clusterIP"}
    given = {key: child for key, child in value.items() if key not in omitted and child != ALPHABETS.defaults.get(key)}
    # The API server fills in nothing within the `data` of a revision.
    return {key: child if key == "data" else _omit_filled_in(child) for key, child in given.items()}
