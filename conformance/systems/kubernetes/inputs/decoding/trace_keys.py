"""Finds the keys in the objects of a trace that the API does not have, such as `node_name` for `nodeName`.

An API server drops unknown fields, but a trace that another program has written keeps them, and the rules would take the right
field for omitted. The keys become warnings of the running check (run/reading/unread.py).
"""

from functools import cache
from string import ascii_uppercase
from typing import Any

from kubeproof.conformance.run.reading.unread import Shape, get_unread_keys
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.masks import is_masked
from kubeproof.impl.apiserver.schema.types import NEVER_STORED, Type, type_named, type_of

Where = tuple[str, int | None]
"""A file, and a line if that is known."""
_SCALARS = {"string": str, "Time": str, "MicroTime": str, "bool": bool, "int32": int, "int64": int}
_TYPE_NAMES = {str: "a string", bool: "true or false", int: "an integer", list: "a list", dict: "an object"}
_SYNONYMS = {"node": "nodeName", "host": "nodeName", "rv": "resourceVersion", "version": "resourceVersion", "id": "uid"}
_WITHOUT = {
    "name": "it cannot be told from others",
    "uid": "it cannot be told from a successor of the same name",
    "resourceVersion": "it was not checked",
}
"""What follows if the metadata of a stored object lack a field."""
_EFFECTS = ("NoSchedule", "PreferNoSchedule", "NoExecute")
_LIST = Shape("a list", {"items": list, "kind": str, "apiVersion": str, "metadata": dict})
_NOT_IN_OUTLINES = bytes(set(range(256)) - set(b"{}[]:,_" + ascii_uppercase.encode()))
_MOST_OUTLINES = 100_000


class Outlines:
    """Tells which JSON texts have a new structure, by their punctuation and capitals, at a fraction of the cost of decoding.

    A program misspells a key whenever it writes that part of an object, so the first text of each structure shows all its slips.
    """

    def __init__(self) -> None:
        self._known: set[int] = set()

    def admit(self, text: bytes) -> bool:
        """Remember the structure of a text, and return whether it is new."""
        outline = hash(text.translate(None, _NOT_IN_OUTLINES))
        if outline in self._known:
            return False
        if len(self._known) < _MOST_OUTLINES:
            self._known.add(outline)
        return True


def note_unknown_keys(where: Where, value: object, api_version: str = "v1", kind: str = "") -> None:
    """Note the keys that the API lacks in an object or a list, which may name its own type."""
    if not isinstance(value, dict):
        return
    api_version = str(value.get("apiVersion") or api_version)
    kind = str(value.get("kind") or kind)
    if isinstance(value.get("items"), list):
        for item in value["items"]:
            note_unknown_keys(where, item, api_version, kind.removesuffix("List"))
    elif type_ := type_of(api_version, kind):
        _note_typed(where, value, type_)
    elif kind == "List":
        get_unread_keys().note(*where, value, _LIST)
    elif not kind.endswith(("List", "Table", "Status")):
        _note_typed(where, value.get("metadata"), type_named("meta.v1.ObjectMeta"))


def note_stored(where: Where, value: object, api_version: str = "v1", kind: str = "") -> None:
    """Note the unknown keys in a stored object or a list of such, and the lack of a field that no API server omits."""
    if not isinstance(value, dict) or value.get("kind") in ("Status", "Table"):
        return
    note_unknown_keys(where, value, api_version, kind)
    items = value.get("items", [value])
    for item in items if isinstance(items, list) else ():
        for field, effect in _WITHOUT.items():
            if not at(item, "metadata", field):
                get_unread_keys().note_omission(*where, field, f"an object has no metadata.{field}, so {effect}")
        taints = at(item, "spec", "taints") if kind == "Node" or at(item, "kind") == "Node" else None
        if isinstance(taints, list) and any(at(taint, "effect") not in _EFFECTS for taint in taints):
            get_unread_keys().note_omission(*where, "effect", f"a taint was ignored: its effect is none of {', '.join(_EFFECTS)}")


def _note_typed(where: Where, value: object, type_: Type) -> None:
    if isinstance(value, list) and type_.element:
        for item in value:
            _note_typed(where, item, type_.element)
    elif isinstance(value, dict) and type_.fields:
        if not value.keys() <= type_.fields.keys():
            get_unread_keys().note(*where, value, _describe_type(type_))
        types = _describe_type(type_).fields
        for key, child in value.items():
            if key not in types:
                continue
            if type(child) is not types[key] and types[key] is not Any and child is not None:
                _note_wrong_type(where, type_, key, child, types[key])
            elif type(child) is dict or type(child) is list:
                _note_within(where, type_, key, child)


def _note_within(where: Where, type_: Type, key: str, value: dict[str, Any] | list[Any]) -> None:
    """Search a field that is a list or an object. An object among strings may be a patch's directive, or a shipper's work."""
    its_type = type_.fields[key].type
    if not its_type.element or its_type.element.name != "string":
        _note_typed(where, value, its_type)
        return
    for item in value.values() if isinstance(value, dict) else value:
        if isinstance(item, int | float):
            _note_wrong_type(where, type_, key, item, str)


def _note_wrong_type(where: Where, type_: Type, key: str, value: object, expected: type) -> None:
    """Note a field of another type than its own. Log shippers replace values with placeholders, and write integers as floats."""
    shape = _describe_type(type_)
    if not is_masked(value) and not (expected is int and type(value) is float):
        effect = (
            f"the field {key!r} of {shape.name} has a wrong type, which typed clients reject: expected {_TYPE_NAMES[expected]}"
        )
        get_unread_keys().note_omission(*where, f"{type_.name}.{key}", effect)


@cache
def _describe_type(type_: Type) -> Shape:
    fields = {name: _approximate(field.type) for name, field in type_.fields.items()}
    gated = {name.removeprefix(f"{type_.name}.") for name in NEVER_STORED}
    return Shape(f"the {type_.name.rpartition('.')[2]}", fields, gated, _SYNONYMS)


def _approximate(type_: Type) -> Any:
    """Return the Python type of a value in JSON."""
    if type_.is_list:
        return list
    if type_.is_map or type_.is_struct:
        return dict
    return _SCALARS.get(type_.name, Any)
