"""Converts what a user has written in a configuration (kubeproof.toml, a scenario file) to the Structs that declare its keys.

msgspec could do that alone, but its errors speak of JSON types and paths, and do not say which keys exist. So each value is first
compared with its declared type here. A key that takes a list also takes one value: `check = "a.log"` means `check = ["a.log"]`.
"""

import operator
import re
import sys
from collections.abc import Callable, Mapping
from functools import cache
from typing import Any

import msgspec
from msgspec import inspect

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_key, explain_unknown_value

Keys = tuple[str | int, ...]
"""The way to a value: the keys of tables, and positions in lists."""

SHOWN = 60
"""A message repeats at most this many characters of a value."""
LISTS = (list, tuple, set, frozenset)
TYPES: Mapping[type[inspect.Type], tuple[tuple[type, ...], str]] = {
    inspect.BoolType: ((bool,), "true or false"),
    inspect.IntType: ((int,), "a number"),
    inspect.FloatType: ((int, float), "a number"),
    inspect.StrType: ((str,), "text"),
    inspect.EnumType: ((str,), "a name"),
    inspect.LiteralType: ((str,), "a name"),
    inspect.ListType: (LISTS, "a list"),
    inspect.DictType: ((Mapping,), "keys and values"),
    inspect.StructType: ((Mapping,), "keys and values"),
    inspect.NoneType: ((type(None),), "nothing"),
}
"""The Python values that each declared type takes, and its name in messages."""
BOUNDS: Mapping[str, tuple[str, Callable[[float, float], bool]]] = {
    "ge": ("at least", operator.ge),
    "gt": ("more than", operator.gt),
    "le": ("at most", operator.le),
    "lt": ("less than", operator.lt),
}


class InvalidKey(InvalidInput):
    """A key or its value is wrong. In place of a file it has the path, such as `size.servers`; the caller adds file and line."""

    keys: Keys

    def describe(self) -> str:
        """Return the problem with its place in words: "`from` in entry 1 of `manifests`: expected text, got 3"."""
        words = [f"entry {key + 1} of" if isinstance(key, int) else f"`{key}` in" for key in reversed(self.keys)]
        place = " ".join(words).removesuffix(" in")
        problem: str = self.args[-1]
        return f"{place}: {problem}" if place else problem


# msgspec evaluates all annotations of a type, which takes longer than a conversion.
_inspect_type: Callable[[Any], inspect.Type] = cache(inspect.type_info)


def convert[Decoded](value: Any, type_: type[Decoded]) -> Decoded:
    """Convert a parsed value to a Struct. Raises InvalidKey."""
    return msgspec.convert(_normalize(value, _inspect_type(type_), ()), type_)


def _normalize(value: Any, type_: inspect.Type, keys: Keys) -> Any:
    """Check a value against its declared type, and return it with a list around each single value that stands for one."""
    alternatives = _list_alternatives(type_)
    for alternative in alternatives:
        if _has_type(value, _strip_metadata(alternative)):
            if isinstance(alternative, inspect.LiteralType) and value not in alternative.values:
                raise reject_key(keys, _explain_unknown_name(value, alternative, alternatives))
            return _normalize_content(value, alternative, keys)
    for alternative in alternatives:
        if isinstance(alternative, inspect.ListType) and value is not None:
            return [_normalize(value, alternative.item_type, keys)]
    names = [TYPES[type(_strip_metadata(alternative))][1] for alternative in alternatives]
    expected = " or ".join(dict.fromkeys(name for name in names if name != "nothing"))
    if isinstance(value, float):
        expected = expected.replace("a number", "a whole number")
    raise reject_key(keys, f"expected {expected}, got {_format_value(value)}")


def _explain_unknown_name(value: str, names: inspect.LiteralType, alternatives: tuple[inspect.Type, ...]) -> str:
    """Return the names that a key takes, and the table that it may take instead."""
    known = [str(name) for name in names.values]
    for table in alternatives:
        if isinstance(table, inspect.StructType):
            known.append(f"{{{table.fields[0].encode_name}: ...}}")
    return explain_unknown_value(value, known)


def _list_alternatives(type_: inspect.Type) -> tuple[inspect.Type, ...]:
    return type_.types if isinstance(type_, inspect.UnionType) else (type_,)


def _strip_metadata(type_: inspect.Type) -> inspect.Type:
    return type_.type if isinstance(type_, inspect.Metadata) else type_


def _has_type(value: Any, type_: inspect.Type) -> bool:
    if isinstance(type_, inspect.AnyType):
        return True
    if isinstance(value, bool):  # Python counts it as a number.
        return isinstance(type_, inspect.BoolType)
    return isinstance(value, TYPES[type(type_)][0])


def _normalize_content(value: Any, type_: inspect.Type, keys: Keys) -> Any:
    """Check the range of a value that has the right type, or the values inside it."""
    match type_:
        case inspect.EnumType(cls=members) if value not in (names := [member.value for member in members]):
            raise reject_key(keys, explain_unknown_value(value, names))
        case inspect.IntType() | inspect.FloatType():
            _check_range(value, type_, keys)
        case inspect.Metadata(type=inspect.StrType(pattern=str(pattern)), extra_json_schema={"description": description}):
            if not re.search(pattern, value):
                raise reject_key(keys, f"expected {description}, got {_format_value(value)}")
        case inspect.ListType(max_length=int(most)) if len(value) > most:
            raise reject_key(keys, f"expected at most {most} entries, got {len(value)}")
        case inspect.ListType():
            return [_normalize(item, type_.item_type, (*keys, position)) for position, item in enumerate(value)]
        case inspect.DictType():
            for key in value:
                _normalize(key, type_.key_type, (*keys, str(key)))
            return {key: _normalize(item, type_.value_type, (*keys, key)) for key, item in value.items()}
        case inspect.StructType():
            return _normalize_table(value, type_, keys)
    return value


def _check_range(value: float, type_: inspect.IntType | inspect.FloatType, keys: Keys) -> None:
    for field, (words, is_within) in BOUNDS.items():
        if (bound := getattr(type_, field)) is not None and not is_within(value, bound):
            raise reject_key(keys, f"expected {words} {bound}, got {_format_value(value)}")
    if isinstance(type_, inspect.FloatType) and isinstance(value, int) and abs(value) > sys.float_info.max:
        raise reject_key(keys, f"expected a smaller number, got {_format_value(value)}")


def _normalize_table(table: Mapping[str, Any], type_: inspect.StructType, keys: Keys) -> dict[str, Any]:
    fields = {field.encode_name: field for field in type_.fields}
    normalized = {}
    for key, value in table.items():
        if key not in fields:
            raise reject_key((*keys, str(key)), explain_unknown_key(str(key), fields))
        normalized[key] = _normalize(value, fields[key].type, (*keys, key))
    for key, field in fields.items():
        if field.required and key not in table:
            raise reject_key(keys, f"expected the key {key}, there is none")
    return normalized


def _format_value(value: Any) -> str:
    """A long value keeps its last character, which closes its quote or bracket."""
    text = "nothing" if value is None else repr(value)
    return text if len(text) <= SHOWN else f"{text[:SHOWN]}...{text[-1]}"


def reject_key(keys: Keys, problem: str) -> InvalidKey:
    """Return the error for the key at a path."""
    path = "".join(f"[{key}]" if isinstance(key, int) else f".{key}" for key in keys)
    error = InvalidKey(path.removeprefix("."), None, problem)
    error.keys = keys
    return error


def read_pattern(text: str | None, where: str) -> re.Pattern[str] | None:
    """Compile a user's regular expression. Raises InvalidInput."""
    try:
        return None if text is None else re.compile(text)
    except re.error as error:
        raise InvalidInput(where, None, f"expected a regular expression: {error}") from None
