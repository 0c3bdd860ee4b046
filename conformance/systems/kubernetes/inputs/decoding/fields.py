"""Field paths for error messages about manifests, and "did you mean" hints for unknown fields.

An unknown field is usually a typo or wrong indentation. `find_unknown_fields` finds such fields by walking an object along its
schema, and `Unknown` suggests a similar name, or the same name at another depth. `format_field_path` and `parse_field_path`
convert between a list of keys and the API server's notation, `spec.containers[0].name`, so that its errors can be traced to a
line.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from difflib import get_close_matches
from typing import Any, NamedTuple

from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.systems.kubernetes.inputs.decoding.field_history import Lifetime, find_lifetime
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Key
from kubeproof.impl.apiserver.schema import Type, type_of

LEVELS = 5
"""How many levels deeper a misplaced field is looked for: enough to get from the spec of a Deployment to a container."""
Position = tuple[tuple[Key, ...], Type]


class Unknown(NamedTuple):
    """A field that its type lacks, and the types of the values around it, from the outside in."""

    keys: tuple[Key, ...]
    types: tuple[Type, ...]

    @property
    def lifetime(self) -> Lifetime | None:
        """The releases that have it, if there are any."""
        return find_lifetime(f"{self.types[-1].name}.{self.keys[-1]}")

    @property
    def close_names(self) -> list[str]:
        """The fields of its type for which it may be a typo."""
        return get_close_matches(str(self.keys[-1]), self.types[-1].fields, cutoff=0.85)

    def __str__(self) -> str:
        if self.lifetime:
            return f"{format_field_path(self.keys)}: unknown field: it exists only in {self.lifetime}"
        name = str(self.keys[-1])
        around = [(self.keys[:depth], type_) for depth, type_ in enumerate(self.types)][::-1]
        close = self.close_names
        # Wrong indentation moves a field outwards or inwards, and seldom sideways.
        positions = around if close else [*around, *_descend(around[0])]
        meant = next((keys for keys, type_ in positions if name in type_.fields), None)
        hint = (
            suggest_similar(name, close or self.types[-1].fields)
            if meant is None
            else f", did you mean {format_field_path((*meant, name))}?"
        )
        return f"{format_field_path(self.keys)}: unknown field{hint}"


def find_unknown_fields(value: Any, *types: Type, keys: tuple[Key, ...] = ()) -> Iterator[Unknown]:
    """Yield the unknown fields in a value whose type is the last of `types`. Null fields have no effect, and are ignored."""
    if types[-1].is_open or not isinstance(value, dict | list):
        return
    members: Iterable[tuple[Key, Any]] = value.items() if isinstance(value, dict) else enumerate(value)
    for key, child in members:
        known = types[-1].fields.get(str(key))
        if inner := known.type if known else types[-1].element:
            yield from find_unknown_fields(child, *types, inner, keys=(*keys, key))
        elif types[-1].is_struct and child is not None:
            yield Unknown((*keys, key), types)


def walk(value: Any, keys: tuple[Key, ...] = ()) -> Iterator[tuple[tuple[Key, ...], Any]]:
    """Yield all values within one that nothing has validated, with their paths. The schemas of custom kinds are skipped."""
    if isinstance(value, dict | list) and keys[-1:] != ("openAPIV3Schema",):
        for key, child in value.items() if isinstance(value, dict) else enumerate(value):
            yield (*keys, key), child
            yield from walk(child, (*keys, key))


def format_field_path(keys: Iterable[Key]) -> str:
    """Format a path as the API server does: spec.containers[0].name."""
    return "".join(f"[{key}]" if isinstance(key, int) else f".{key}" for key in keys).removeprefix(".")


def parse_field_path(path: str, value: Any) -> list[Key]:
    """Parse a path of the API server, where keys of maps may contain dots. What the value lacks of it becomes one last key."""
    keys: list[Key] = []
    while isinstance(value, dict | list):
        members: dict[Any, Any] = value if isinstance(value, dict) else dict(enumerate(value))
        steps = [(f"{before}{key}{after}", key) for key in members for before, after in ((".", ""), ("[", "]"), ("", ""))]
        fitting = [(step, key) for step, key in steps if step and re.match(rf"{re.escape(step)}(?:[.[]|$)", path)]
        if not fitting:
            break
        step, key = max(fitting, key=lambda candidate: len(candidate[0]))
        keys.append(key)
        path = path[len(step) :]
        value = members[key]
    return [*keys, path.removeprefix(".")] if path else keys


def get_field(value: Any, keys: Iterable[Key]) -> Any:
    """Return the value at a path, or None."""
    for key in keys:
        members = dict(enumerate(value)) if isinstance(value, list) else value
        value = members.get(key) if isinstance(members, dict) else None
    return value


def identify_field(value: Any, keys: Sequence[Key]) -> tuple[str, ...]:
    """Return a path with names in the place of positions, so that it stays the same if a list gets other elements."""
    names = []
    for key in keys:
        value = get_field(value, [key])
        names.append(key if isinstance(key, str) else str(get_field(value, ["mountPath"]) or get_field(value, ["name"])))
    return tuple(names)


def list_types(value: Any, keys: Iterable[Key]) -> list[Type | None]:
    """Return the type of an object, and that of each value on a path in it."""
    types = [type_of(str(value["apiVersion"]), value["kind"])]
    for key in keys:
        outer = types[-1]
        types.append(outer and (outer.fields[str(key)].type if key in outer.fields else outer.element))
    return types


def _descend(position: Position) -> Iterator[Position]:
    """Yield the positions below one, the nearest first."""
    level = [position]
    for _ in range(LEVELS):
        elements = [((*keys, 0), type_.element) for keys, type_ in level if type_.is_list and type_.element]
        fields = [
            ((*keys, name), field.type) for keys, type_ in level for name, field in type_.fields.items() if name != "status"
        ]
        level = [*elements, *fields]
        yield from level
