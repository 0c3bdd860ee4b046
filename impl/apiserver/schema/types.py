"""Reads types.json, when a type is used for the first time."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Any, Literal

from kubeproof.impl.release import GATED_FIELDS

FILE = Path(__file__).with_name("types.json")
NEVER_STORED = frozenset(name for names in GATED_FIELDS.values() for name in names)
"""The fields of the file that no supported release stores (gated.py)."""

_types: dict[str, Type] = {}
"""Those that were used."""


@dataclass(frozen=True, slots=True, eq=False)
class Type:
    """A type of JSON values. Each exists once, so that types can be compared with `is`."""

    name: str
    """core.v1.Pod, []string, {}Quantity, or one of generate.SPECIAL: string, bool, int32, Time, IntOrString, ..."""
    fields: Mapping[str, Field] = field(default_factory=dict, repr=False)
    """Of a struct: its fields by their names in JSON."""
    element: Type | None = None
    """Of a list or a map: what it consists of. Keys of maps are strings."""
    is_atomic: bool = False
    """Whether server-side apply replaces the struct as a whole (structType=atomic)."""
    is_message: bool = False
    """Of a list: whether protobuf has a message for it, with the elements as field 1."""
    is_open: bool = False
    """Whether there may be other fields, of any type."""

    @property
    def is_list(self) -> bool:
        """Whether it is a list."""
        return self.element is not None and not self.is_map

    @property
    def is_map(self) -> bool:
        """Whether it is a map."""
        return self.name.startswith("{}")

    @property
    def is_struct(self) -> bool:
        """Whether it has fields. Their names are those of Go types, such as core.v1.Pod."""
        return self.element is None and "." in self.name


@dataclass(frozen=True, slots=True, eq=False)
class Field:
    """A field of a struct."""

    name: str
    type: Type
    numbers: tuple[int, ...] = ()
    """The way to the field in protobuf: more than one number for fields of embedded structs, none if protobuf lacks it."""
    is_pointer: bool = False
    omit: Literal["empty", "zero", "never"] = "empty"
    """Values that JSON leaves out: Go's omitempty (no struct is empty), omitzero, or neither."""
    is_required: bool = False
    """Whether the documentation says that clients have to give it. Validation decides."""
    default: Any = None
    """The value in elements without the field, where it is one of `list_map_keys`."""
    values: tuple[str, ...] = ()
    """Of an enum, or a list of them: the values."""

    patch_strategy: str = ""
    """For strategic merge patches: merge, retainKeys, replace, or "merge,retainKeys"."""
    patch_merge_key: str = ""
    """The field that elements of a merged list are found by."""
    list_type: str = ""
    """For server-side apply: atomic (also if empty), set or map."""
    list_map_keys: tuple[str, ...] = ()
    """The fields that elements of a list of type map are found by."""
    is_atomic: bool = False
    """Whether server-side apply replaces the map or struct as a whole (mapType=atomic, structType=atomic)."""


def type_of(api_version: str, kind: str) -> Type | None:
    """The type of the objects of a kind, such as ("apps/v1", "Deployment"); None if it is not built in."""
    if package := _file()["packages"].get(api_version):
        for name in (f"{package}.{kind}", f"meta.v1.{kind}"):  # each version has kinds such as DeleteOptions
            if name in _file()["types"]:
                return type_named(name)
    return None


def type_named(name: str) -> Type:
    """A type by its name, such as core.v1.Container."""
    if name not in _types:
        if name.startswith(("[]", "{}")):
            return _types.setdefault(name, Type(name, element=type_named(name[2:])))
        entry = _file()["types"].get(name, {})
        if "items" in entry:
            return _types.setdefault(name, Type(name, element=type_named(entry["items"].removeprefix("[]")), is_message=True))
        fields: dict[str, Field] = {}
        _types[name] = Type(name, fields, is_atomic="atomic" in entry)
        # Last, because schemas contain schemas.
        for key, given in entry.get("fields", {}).items():
            if f"{name}.{key}" not in NEVER_STORED:
                fields[key] = _field(key, given)
    return _types[name]


def _field(name: str, given: Mapping[str, Any]) -> Field:
    type_ = given["type"]
    return Field(
        name,
        type_named(type_.removeprefix("*")),
        tuple(given.get("numbers", ())),
        type_.startswith("*"),
        given.get("omit", "empty"),
        "required" in given,
        given.get("default"),
        tuple(given.get("values", ())),
        given.get("patch_strategy", ""),
        given.get("patch_merge_key", ""),
        given.get("list_type", ""),
        tuple(given.get("list_map_keys", ())),
        "atomic" in given,
    )


@cache
def _file() -> dict[str, Any]:
    found: dict[str, Any] = json.loads(FILE.read_bytes())
    return found
