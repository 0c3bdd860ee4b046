"""Fields of custom objects that field selectors support (apiextensions-apiserver, ValidateCustomResourceSelectableFields)."""

from collections.abc import Iterator
from typing import Any

from kubeproof.impl.apiserver.custom.structural import Schema, of_field
from kubeproof.impl.apiserver.errors import Cause, duplicate, invalid_value, required, too_many
from kubeproof.impl.apiserver.strategy import Object

FIELDS_MAX = 8


def problems(fields: list[Object], schema: Schema, field: str) -> Iterator[Cause]:
    """Problems with the selectableFields of a version."""
    seen = set()
    for number, each in enumerate(fields):
        place, path = f"{field}[{number}].jsonPath", each["jsonPath"]
        if not path:
            yield required(place)
        elif (found := _schema_at(schema, path)) is None:
            yield invalid_value(place, path, "is an invalid path: does not refer to a valid field")
        else:
            if path.split(".")[1] == "metadata":
                yield invalid_value(place, path, "must not point to fields in metadata")
            if found.get("type") not in ("string", "boolean", "integer"):
                yield invalid_value(place, path, "must point to a field of type string, boolean or integer")
            if path in seen:
                yield duplicate(place, path)
            seen.add(path)
    if len(seen) > FIELDS_MAX:
        yield too_many(field, len(seen), FIELDS_MAX)


def _schema_at(schema: Schema, path: str) -> Schema | None:
    before, *names = path.split(".")
    found = None if before or "[" in path or "]" in path else schema
    for name in names:
        found = of_field(found, name) if found and name else None
    return found


def text_at(value: Any, path: str) -> str:
    """The field at a path as selectors compare it; "" if it is missing."""
    for name in path.split(".")[1:]:
        value = value.get(name) if isinstance(value, dict) else None
    return "" if value is None else str(value).lower() if isinstance(value, bool) else str(value)
