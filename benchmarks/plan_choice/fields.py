"""Lists the fields of an object as far as code may tell them apart, and omits one of them."""

from collections.abc import Collection, Iterator, Sequence
from typing import Any, NamedTuple

NAMING = frozenset({"apiVersion", "kind", "name", "image"})
"""The fields that every step writes."""
VARIANTS = ("restartPolicy", "operator", "effect", "protocol", "whenUnsatisfiable", "action")
"""The fields that change the meaning of an item of a list. One makes a sidecar of an init container, for example."""


class Field(NamedTuple):
    """The way to a value, and its `sort`. In the place of a position in a list, the path has the variant of the item."""

    path: tuple[str, ...]
    sort: str = ""

    def __str__(self) -> str:
        return f"{'.'.join(key for key in self.path if key != '[]')} {self.sort}".rstrip()


def list_fields(value: Any, keys: Collection[str] | None = None, path: tuple[str, ...] = ()) -> Iterator[Field]:
    """Yield the plain values and the variants of items in a value, if their paths have only some `keys`."""
    if isinstance(value, dict):
        for key, child in value.items():
            if key not in NAMING and (keys is None or key in keys):
                yield from list_fields(child, keys, (*path, key))
    elif isinstance(value, list) and value and isinstance(value[0], dict):
        for item in value:
            variant = _name_variant(item)
            if variant != "[]":
                yield Field((*path, variant))
            yield from list_fields(item, keys, (*path, variant))
    elif path and not (path[-1] in VARIANTS and path[-2:-1] and path[-2].startswith("[")):
        yield Field(path, _classify(value))


def omit(value: Any, path: Sequence[str]) -> Any:
    """Return a value without a field."""
    first, *rest = path
    if isinstance(value, list):
        if rest:
            return [omit(item, rest) if _name_variant(item) == first else item for item in value]
        return [item for item in value if _name_variant(item) != first]
    if not isinstance(value, dict) or first not in value:
        return value
    if rest:
        return value | {first: omit(value[first], rest)}
    return {key: child for key, child in value.items() if key != first}


def _name_variant(item: dict[str, Any]) -> str:
    return f"[{' '.join(item[key] for key in VARIANTS if key in item)}]"


def _classify(value: object) -> str:
    """Return a word of an enumeration, a switch, a zero or the sign of a percentage, and "" for other values."""
    text = str(value)
    if text.endswith("%"):
        return "%"
    return text if text == "0" or (text.isalpha() and text[0].isupper()) else ""
