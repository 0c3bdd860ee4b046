"""Parses and follows the JSON path of a field, such as `status.conditions[type=Ready].status`."""

import re
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.schema import Field as SchemaField
from kubeproof.impl.apiserver.schema import type_of
from kubeproof.impl.apiserver.strategy import Kind as RealKind

SYNTAX = 'a path such as status.address, spec.ports[0].name, status.conditions[type=Ready].status or spec.sizes["a.b"]'
_FLAT_MAP = re.compile(r"(metadata\.labels|metadata\.annotations|data|binaryData)\.([^\[\]]+)")
"""These have only texts, so all that follows them is one key, even if it has dots."""
_STEP = re.compile(
    r"""(?:^|(?<=.)\.)(?P<key>[\w/-]+)
    | \[(?P<quote>["'])(?P<quoted>[^"']+)(?P=quote)\]
    | \[(?P<index>\d+)\]
    | \[(?P<field>\w+)=(?P<value>[^\]"'=]+)\]
    | \[\*\]""",
    re.VERBOSE,
)


class Item(NamedTuple):
    """The first item of a list that has a value in a field."""

    field: str
    value: str


Path = tuple[str | int | Item | None, ...]
"""Keys, positions and items. None stands for all items of a list."""


def parse_path(text: str) -> Path:
    """Return the steps of a path. Raises ValueError."""
    if flat := _FLAT_MAP.fullmatch(text):
        return (*flat[1].split("."), flat[2])
    steps: list[str | int | Item | None] = []
    position = 0
    while position < len(text):
        found = _STEP.match(text, position)
        if found is None:
            raise ValueError(f"expected {SYNTAX}, got {text!r}")
        if found["index"]:
            steps.append(int(found["index"]))
        elif found["field"]:
            steps.append(Item(found["field"], found["value"]))
        else:
            steps.append(found["key"] or found["quoted"])
        position = found.end()
    return tuple(steps)


def follow_path(value: Any, path: Path) -> Any:
    """Return the value at a path, or None. With `[*]` it is one flat list of all values that are found."""
    for position, step in enumerate(path):
        if isinstance(step, str):
            value = value.get(step) if isinstance(value, dict) else None
        elif not isinstance(value, list):
            return None
        elif isinstance(step, int):
            value = value[step] if step < len(value) else None
        elif isinstance(step, Item):
            value = next((item for item in value if isinstance(item, dict) and str(item.get(step.field)) == step.value), None)
        else:
            return _collect(value, path[position + 1 :])
    return value


def _collect(items: list[Any], path: Path) -> list[Any]:
    found = [value for item in items if (value := follow_path(item, path)) is not None]
    if None in path:
        return [value for values in found for value in values]
    return found


def find_schema(kind: RealKind, path: Path) -> SchemaField | None:
    """Return the type and the enumerated values of what a path leads to, or None if the kind has no such field."""
    type_ = type_of(kind.api_version, kind.name)
    if type_ is None:
        return None
    found = SchemaField("", type_)
    for step in path:
        if isinstance(step, str) and step in found.type.fields:
            found = found.type.fields[step]
        elif found.type.element and found.type.is_map == isinstance(step, str):
            found = SchemaField("", found.type.element, values=found.values)
        else:
            return None
    return found


def may_patch(patch: Any, path: Path) -> bool:
    """Return whether a merge patch, a strategic one or a JSON patch can change the value at a path."""
    if isinstance(patch, list):
        pointers = [step.get(role) for step in patch if isinstance(step, dict) for role in ("path", "from")]
        return any(_overlaps(pointer, path) for pointer in pointers if isinstance(pointer, str))
    if isinstance(patch, dict) and "kind" in patch:  # Server-side apply also removes what its manager has set before.
        return True
    for step in path:
        if not isinstance(patch, dict) or any(key.startswith("$") for key in patch):
            return True
        if step not in patch:
            return False
        patch = patch[step]
    return True


def split_pointer(pointer: str) -> list[str]:
    """Return the keys of a JSON pointer."""
    return [key.replace("~1", "/").replace("~0", "~") for key in pointer.split("/")[1:]]


def _overlaps(pointer: str, path: Path) -> bool:
    return all(key == step for key, step in zip(split_pointer(pointer), path, strict=False) if isinstance(step, str))
