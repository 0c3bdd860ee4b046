"""Names the fields of objects in messages, and says what an unknown one may have meant."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from difflib import get_close_matches
from typing import Any, NamedTuple

from kubeproof.conformance.run.names import similar
from kubeproof.conformance.systems.kubernetes.inputs.documents import Key
from kubeproof.impl.apiserver.schema import Type

LEVELS = 5
"""How far below its place a misplaced field is looked for: from the spec of a Deployment to a container."""
Place = tuple[tuple[Key, ...], Type]


class Unknown(NamedTuple):
    """A field that its type lacks, and the types of the values around it, from the outside in."""

    keys: tuple[Key, ...]
    types: tuple[Type, ...]

    def __str__(self) -> str:
        name = str(self.keys[-1])
        around = [(self.keys[:depth], type_) for depth, type_ in enumerate(self.types)][::-1]
        close = get_close_matches(name, self.types[-1].fields, cutoff=0.85)
        # Wrong indentation moves a field outwards or inwards, and seldom sideways.
        places = around if close else [*around, *_inside(around[0])]
        meant = next((keys for keys, type_ in places if name in type_.fields), None)
        hint = similar(name, close or self.types[-1].fields) if meant is None else f", did you mean {path_of((*meant, name))}?"
        return f"{path_of(self.keys)}: unknown field{hint}"


def unknown_fields(value: Any, *types: Type, keys: tuple[Key, ...] = ()) -> Iterator[Unknown]:
    """The unknown fields in a value of the last of these types. Those that are null say nothing, and do not count."""
    if types[-1].is_open or not isinstance(value, dict | list):
        return
    for key, each in value.items() if isinstance(value, dict) else enumerate(value):
        known = types[-1].fields.get(str(key))
        if inner := known.type if known else types[-1].element:
            yield from unknown_fields(each, *types, inner, keys=(*keys, key))
        elif types[-1].is_struct and each is not None:
            yield Unknown((*keys, key), types)


def path_of(keys: Iterable[Key]) -> str:
    """A field as the API server names it: spec.containers[0].name"""
    return "".join(f"[{key}]" if isinstance(key, int) else f".{key}" for key in keys).removeprefix(".")


def keys_of(path: str, value: Any) -> list[Key]:
    """The keys of a field that the API server names, as far as the value has it. Keys of maps may have dots."""
    keys: list[Key] = []
    while isinstance(value, dict | list):
        members: dict[Any, Any] = value if isinstance(value, dict) else dict(enumerate(value))
        steps = [(f"{before}{key}{after}", key) for key in members for before, after in ((".", ""), ("[", "]"), ("", ""))]
        fitting = [(step, key) for step, key in steps if step and re.match(rf"{re.escape(step)}(?:[.[]|$)", path)]
        if not fitting:
            break
        step, key = max(fitting, key=lambda each: len(each[0]))
        keys.append(key)
        path = path[len(step) :]
        value = members[key]
    return keys


def _inside(place: Place) -> Iterator[Place]:
    """The places below one, the nearest first."""
    level = [place]
    for _ in range(LEVELS):
        elements = [((*keys, 0), type_.element) for keys, type_ in level if type_.is_list and type_.element]
        fields = [((*keys, name), each.type) for keys, type_ in level for name, each in type_.fields.items() if name != "status"]
        level = [*elements, *fields]
        yield from level
