"""Tables of custom kinds: their columns are in the CustomResourceDefinition (apiextensions-apiserver, tableconvertor)."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from typing import Any

from kubeproof.impl.apiserver.json_paths import found_at
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.tables.columns import NAME, Cell, Column, Layout, between

AGE: Object = {"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"}
"""The column of definitions without columns."""
TYPES: dict[str, Callable[[Any, str], Any]] = {
    "boolean": lambda value, _: value if isinstance(value, bool) else None,
    "date": lambda value, now: _age(value, now) if isinstance(value, str) else None,
    "integer": lambda value, _: int(value) if isinstance(value, int | float) and not isinstance(value, bool) else None,
    "number": lambda value, _: value if isinstance(value, int | float) and not isinstance(value, bool) else None,
    "string": lambda value, _: value if isinstance(value, str) else json.dumps(value, separators=(",", ":")),
}


def layout(columns: Sequence[Object]) -> Layout:
    """The name, and the additionalPrinterColumns of a definition."""
    return (
        NAME,
        *(
            Column(each["name"], _cell(each), each["type"], each.get("format") or "", each.get("priority") or 0)
            for each in columns or (AGE,)
        ),
    )


def _cell(column: Object) -> Cell:
    def cell(value: Object, now: str) -> Any:
        found = found_at(value, column["jsonPath"])
        return TYPES[column["type"]](found[0], now) if found and found[0] is not None else None

    return cell


def _age(time: str, now: str) -> str:
    try:
        return between(time, now)
    except (ValueError, TypeError):
        return "<invalid>"
