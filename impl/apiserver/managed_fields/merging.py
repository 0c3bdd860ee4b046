"""Merges a configuration into an object, and removes fields from it (structured-merge-diff, typed/merge.go and remove.go)."""

from typing import Any

from kubeproof.impl.apiserver.managed_fields.comparison import by_key, element_key
from kubeproof.impl.apiserver.managed_fields.field_sets import MEMBER, FieldSet, is_member
from kubeproof.impl.apiserver.managed_fields.shapes import LEAF, Shape


def merged(live: Any, config: Any, shape: Shape) -> Any:
    """The live value with the fields of a configuration. Atomic lists and objects are replaced."""
    if not (live or config) or {type(live), type(config)} - {shape.container, type(None)}:
        return config
    if shape.container is list:
        return _merged_list(live or [], config or [], shape)
    result = dict(live or {})
    for name, each in (config or {}).items():
        child = shape.fields.get(name) or shape.element or LEAF
        result[name] = merged(result[name], each, child) if name in result else each
    return result


def _merged_list(live: list[Any], config: list[Any], shape: Shape) -> list[Any]:
    """Elements of the configuration come in its order; others stay near those beside which they were."""
    ours, theirs = [element_key(each, shape) for each in live], [element_key(each, shape) for each in config]
    old, new, child = by_key(live, shape), dict(zip(theirs, config, strict=True)), shape.element or LEAF
    shared = iter([key for key in theirs if key in old])
    awaited, done, result, place, number = next(shared, None), set(), [], 0, 0
    while place < len(ours) or number < len(theirs):
        if place < len(ours):
            key = ours[place]
            if key not in new:
                result.append(live[place])
                place += 1
                continue
            if number < len(theirs) and key != theirs[number] and awaited not in (None, key):
                place += 1
                continue
            if key in done or (number < len(theirs) and key == theirs[number]):
                place += 1
        if number < len(theirs):
            key = theirs[number]
            done.add(key)
            result.append(merged(old[key][0], new[key], child) if len(old.get(key, ())) == 1 else new[key])
            number += 1
            if key == awaited:
                awaited = next(shared, None)
    return result


def without(value: Any, fields: FieldSet, shape: Shape) -> Any:
    """The value without some fields, and without what they contain. None if nothing is left."""
    if not shape.divides(value):
        return value
    if shape.container is list:
        kept = [(element_key(each, shape), each, shape.element or LEAF) for each in value]
        return [
            without(each, fields.get(key, {}), child)
            for key, each, child in kept
            if key not in fields or not is_member(fields[key])
        ] or None
    result = {}
    for name, each in value.items():
        below = fields.get(f"f:{name}")
        if below is None:
            result[name] = each
        elif not is_member(below):
            result[name] = without(each, below, shape.fields.get(name) or shape.element or LEAF)
    return result or None


def with_named_fields(fields: FieldSet, shape: Shape) -> FieldSet:
    """The set with all fields that a type names and that contain members: .spec if .spec.replicas is one."""
    result = {}
    for key, below in fields.items():
        name = key.removeprefix("f:") if shape.container is dict else ""
        inner = with_named_fields(below, shape.fields.get(name) or shape.element or LEAF)
        result[key] = {MEMBER: {}, **inner} if inner and name in shape.fields else inner
    return result
