"""Tables of custom kinds: their columns are in the CustomResourceDefinition (apiextensions-apiserver, tableconvertor)."""

import json
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any

from kubeproof.impl.apiserver.json_paths import InvalidPath, found_at, steps_of
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.tables.columns import NAME, Cell, Column, Layout, between

AGE: Object = {"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"}
"""The column of definitions without columns."""
TYPES: dict[str, Callable[[Any, str], Any]] = {
    "boolean": lambda value, _: value if isinstance(value, bool) else None,
    "date": lambda value, now: _age(value, now) if isinstance(value, str) else None,
    "integer": lambda value, _: int(value) if isinstance(value, int | float) and not isinstance(value, bool) else None,
    "number": lambda value, _: value if isinstance(value, int | float) and not isinstance(value, bool) else None,
    "string": lambda value, _: _text(value),
}


def layout(columns: Sequence[Object]) -> Layout:
    """The name, and the additionalPrinterColumns of a definition up to the first one whose path cannot be parsed."""
    found = [NAME]
    with suppress(InvalidPath):
        for each in columns or (AGE,):
            steps_of(each["jsonPath"])
            found.append(Column(each["name"], _cell(each), each["type"], each.get("format") or "", each.get("priority") or 0))
    return tuple(found)


def _cell(column: Object) -> Cell:
    def cell(value: Object, now: str) -> Any:
        try:
            found = found_at(value, column["jsonPath"])
        except InvalidPath:
            return None
        return TYPES[column["type"]](found[0], now) if found else None

    return cell


def _text(value: Any) -> str:
    """A value as kubectl's JSON paths print it."""
    return (
        "<no value>"
        if value is None
        else value
        if isinstance(value, str)
        else json.dumps(value, separators=(",", ":"), sort_keys=True, ensure_ascii=False)
    )


def _age(time: str, now: str) -> str:
    try:
        return between(time, now)
    except ValueError, TypeError:
        return "<invalid>"
