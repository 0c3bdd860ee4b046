"""The fields that a value has, and those in which two differ (structured-merge-diff, typed/tofieldset.go and compare.go)."""

import json
from collections.abc import Iterable, Iterator
from json.encoder import encode_basestring
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.managed_fields.field_sets import MEMBER, FieldSet
from kubeproof.impl.apiserver.managed_fields.shapes import LEAF, Shape


class Differences(NamedTuple):
    """The fields that an object has lost, changed and got."""

    removed: FieldSet
    modified: FieldSet
    added: FieldSet


def element_key(element: Any, shape: Shape) -> str:
    """The key of a list element in a field set."""
    if not shape.keys or not isinstance(element, dict):  # custom objects are noted before they are validated
        return f"v:{_text(element)}"
    keys = [(name, element.get(name, default)) for name, default in shape.keys.items()]
    return "k:{" + ",".join([f'"{name}":{_text(value)}' for name, value in keys if value is not None]) + "}"


def _text(value: Any) -> str:
    return encode_basestring(value) if type(value) is str else json.dumps(value)


def by_key(elements: Iterable[Any], shape: Shape) -> dict[str, list[Any]]:
    """The elements of a list by their keys. Those that have the same key are owned together."""
    result: dict[str, list[Any]] = {}
    for each in elements:
        result.setdefault(element_key(each, shape), []).append(each)
    return result


def ambiguous_elements(value: Any, shape: Shape, path: str = "") -> Iterator[str]:
    """Problems with the keys of list elements: some have none, or the same as another one."""
    if not shape.divides(value):
        return
    if shape.container is dict:
        for name, each in value.items():
            yield from ambiguous_elements(each, shape.fields.get(name) or shape.element or LEAF, f"{path}.{name}")
        return
    for key, elements in by_key(value, shape).items():
        if len(elements) > 1 or key == "k:{}":
            yield f"{path}: duplicate entries or no key: {key}"
        yield from ambiguous_elements(elements[0], shape.element or LEAF, f"{path}[{key}]")


def fields_of(value: Any, shape: Shape, *, is_applied: bool = False) -> FieldSet:
    """The fields below a value. In one that is applied, objects and lists belong to nobody unless they are elements or empty."""
    result: FieldSet = {}
    if shape.container is dict:
        for name, each in value.items():
            child = shape.fields.get(name)
            is_free = child is None
            child = child or shape.element or LEAF
            if not each or type(each) is not child.container:
                if not is_applied or is_free or child.container is not list or each is None:
                    result[f"f:{name}"] = {}
            elif is_applied and not is_free:
                if below := fields_of(each, child, is_applied=True):
                    result[f"f:{name}"] = below
            else:
                result[f"f:{name}"] = _whole(each, child, is_applied=is_applied)
    else:
        child = shape.element or LEAF
        for key, elements in by_key(value, shape).items():
            result[key] = _whole(elements[0], child if len(elements) == 1 else LEAF, is_applied=is_applied)
    return result


def _whole(value: Any, shape: Shape, *, is_applied: bool = False) -> FieldSet:
    """Fields below a field, in a set that has the field, too."""
    if not value or type(value) is not shape.container:
        return {}
    below = fields_of(value if is_applied else _completed(value, shape), shape, is_applied=is_applied)
    return {MEMBER: {}, **below} if below else {}


def _completed(value: Any, shape: Shape) -> Any:
    """The value with the fields that are null."""
    return {**dict.fromkeys(shape.nulls), **value} if shape.nulls else value


def fields_of_new(value: Any, empty: Any, shape: Shape) -> FieldSet:
    """The fields of a new object that differ from those of one without values, which are always there."""
    result: FieldSet = {}
    for name, each in value.items():
        child = shape.fields.get(name) or shape.element or LEAF
        if name not in empty and name not in shape.nulls:
            result[f"f:{name}"] = _whole(each, child)
        elif each != empty.get(name):
            is_divided = each and type(each) is child.container
            below = empty.get(name) if child.container is dict else None
            result[f"f:{name}"] = {} if not is_divided else fields_of_new(each, below, child) if below else fields_of(each, child)
    return result


def differences(old: Any, new: Any, shape: Shape) -> Differences:
    """The fields in which two values differ."""
    if shape.container is dict:
        before, after = _completed(old or {}, shape), _completed(new or {}, shape)
        removed = {name: value for name, value in before.items() if name not in after}
        added = {name: value for name, value in after.items() if name not in before}
        found = Differences(fields_of(removed, shape), {}, fields_of(added, shape))
        for name, value in before.items():
            if name in after and value != after[name]:
                _compare(f"f:{name}", value, after[name], shape.fields.get(name) or shape.element or LEAF, found)
        return found
    found, elements, others = Differences({}, {}, {}), by_key(old or (), shape), by_key(new or (), shape)
    for key in elements.keys() | others.keys():
        one, other = elements.get(key, []), others.get(key, [])
        if len(one) == len(other) == 1:
            if one != other:
                _compare(key, one[0], other[0], shape.element or LEAF, found)
        elif len(one) > 1 and len(other) > 1:
            if one != other:
                found.modified[key] = {}
        else:
            for fields, same in ((found.removed, one), (found.added, other)):
                if same:
                    fields[key] = _whole(same[0], (shape.element if len(same) == 1 else None) or LEAF)
    return found


def _compare(key: str, old: Any, new: Any, shape: Shape, found: Differences) -> None:
    """Note how a field differs whose values are not equal."""
    if not (old or new) or {type(old), type(new)} - {shape.container, type(None)}:
        found.modified[key] = {}
        return
    if not (old and new) and not shape.nulls:
        (found.removed if old else found.added)[key] = fields_of(old or new, shape)
        return
    for fields, below in zip(found, differences(old, new, shape), strict=True):
        if below:
            fields[key] = below
