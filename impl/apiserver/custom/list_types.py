"""Lists that are sets, or whose elements have keys (apiextensions-apiserver, pkg/apiserver/schema/listtype)."""

from collections import Counter
from collections.abc import Hashable, Iterator
from typing import Any

from kubeproof.impl.apiserver.custom.correlation import identity
from kubeproof.impl.apiserver.custom.structural import KEYS, LIST_TYPE, Schema, containers
from kubeproof.impl.apiserver.errors import Cause, duplicate, invalid_value


def duplicates(value: Any, schema: Schema) -> Iterator[Cause]:
    """The second occurrence of each element or key in such lists."""
    for found, inner, field in containers(value, schema):
        if isinstance(found, list) and inner.get(LIST_TYPE) == "set":
            yield from _repeated(found, field)
        elif isinstance(found, list) and inner.get(LIST_TYPE) == "map":
            yield from _repeated_keys(found, inner[KEYS], field)


def _repeated_keys(elements: list[Any], keys: list[str], field: str) -> Iterator[Cause]:
    for number, each in enumerate(elements):
        if not isinstance(each, dict | None):
            yield invalid_value(f"{field}[{number}]", each, "must be an object for an array of list-type map")
            return
    yield from _repeated([{key: each[key] for key in keys if key in (each or ())} for each in elements], field)


def _repeated(elements: list[Any], field: str) -> Iterator[Cause]:
    counts = Counter[Hashable]()
    for number, each in enumerate(elements):
        key = identity(each)
        counts[key] += 1
        if counts[key] == 2:
            yield duplicate(f"{field}[{number}]", each)
