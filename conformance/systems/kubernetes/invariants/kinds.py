"""The kinds that an invariant can read: those of a search, and in manifests any other, whose objects are read as written."""

import re
from collections.abc import Iterable, Iterator
from difflib import get_close_matches

from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import DECISIVE
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.strategy import Kind, Object

READABLE = tuple(kind for kind in KINDS if kind.plural in (*DECISIVE, "configmaps", "ingresses", "networkpolicies"))
"""The kinds that the states of a search have, with their defaults."""
OF_CONTROLLERS = ("endpoints", "endpointslices", "events", "leases")
"""Neither states nor manifests have the objects that a cluster has of these, so an invariant would hold vacuously."""
OF_CLUSTER = ("controllerrevisions", "volumeattachments", "csinodes", "csistoragecapacities", "ipaddresses", "resourceslices")
"""A cluster creates these, too. An invariant may name them, but the objects among the manifests do not decide it."""
CUSTOM_NAME = re.compile(r"(?P<name>[a-z][a-z0-9]*)(\.v\d\w*)?(\.(?P<group>[a-z0-9-]+(\.[a-z0-9-]+)+))?")
_MODELLED = {(kind.group, kind.name) for kind in READABLE}
_GROUPS = {kind.group for kind in KINDS}


def list_names(kind: Kind) -> Iterator[str]:
    """Yield the names by which kubectl knows a kind."""
    for name in (kind.plural, kind.singular, *kind.short_names):
        yield from (name, f"{name}.{kind.group}", f"{name}.{kind.version}.{kind.group}")


def list_kinds_of_manifests(names: Iterable[str]) -> Iterator[Kind]:
    """Yield the built-in kinds, and a custom one for each name that is not a misspelling of one. That has no version."""
    yield from [kind for kind in KINDS if kind.plural not in OF_CONTROLLERS]
    built_in = [name for kind in KINDS for name in list_names(kind) if "." not in name]
    for name in map(str.lower, names):
        if not (parts := CUSTOM_NAME.fullmatch(name)) or parts["group"] in _GROUPS:
            continue
        if parts["group"] or not any(_is_typo(parts["name"], known) for known in built_in):
            yield Kind(parts["group"] or "", "", name, name)


def is_as_written(kind: Kind) -> bool:
    """Whether the objects of a kind are no part of a search."""
    return (kind.group, kind.name) not in _MODELLED


def is_modelled(value: Object) -> bool:
    """Whether an object is of a `READABLE` kind, and so has been checked against its schema."""
    return (_get_group(value), value["kind"]) in _MODELLED


def has_kind(value: Object, kind: Kind) -> bool:
    """Whether an object is of a kind. Manifests seldom have the definition of a custom one, so its plural must be regular."""
    if kind.version:
        return (_get_group(value), value["kind"]) == (kind.group, kind.name)
    singular = value["kind"].lower()
    forms = singular, f"{singular}s", f"{singular}es", f"{singular.removesuffix('y')}ies"
    return kind.name.partition(".")[0] in forms and kind.group in ("", _get_group(value))


def _get_group(value: Object) -> str:
    return str(value.get("apiVersion") or "").rpartition("/")[0]


def _is_typo(name: str, known: str) -> bool:
    return sorted(name) == sorted(known) or bool(get_close_matches(name, [known], cutoff=0.85))
