"""Sets of fields in the form of `fieldsV1` (structured-merge-diff, fieldpath/set.go).

    {"f:data": {".": {}, "f:a": {}}}

has `.data` and `.data.a`: a field belongs to the set if nothing stands below it, or also a dot. Sets are never changed in place,
and may share parts.
"""

import json
from collections.abc import Iterator

FieldSet = dict[str, "FieldSet"]
MEMBER = "."


def union(one: FieldSet, other: FieldSet) -> FieldSet:
    """The fields of both sets."""
    result = dict(one)
    for key, below in other.items():
        if key in result and result[key] is not below:
            result[key] = _node(union(result[key], below), belongs=is_member(result[key]) or is_member(below))
        else:
            result[key] = below
    return result


def difference(one: FieldSet, other: FieldSet) -> FieldSet:
    """The fields of one set that are not in the other. Only the fields themselves count, not what they contain."""
    result = {}
    for key, below in one.items():
        if key == MEMBER:
            continue
        if key not in other:
            result[key] = below
            continue
        stays, rest = is_member(below) and not is_member(other[key]), difference(below, other[key])
        if stays or rest:
            result[key] = _node(rest, belongs=stays)
    return result


def intersection(one: FieldSet, other: FieldSet) -> FieldSet:
    """The fields that are in both sets."""
    result = {}
    for key in one.keys() & other.keys() - {MEMBER}:
        is_common, common = is_member(one[key]) and is_member(other[key]), intersection(one[key], other[key])
        if is_common or common:
            result[key] = _node(common, belongs=is_common)
    return result


def paths(fields: FieldSet, prefix: str = "") -> Iterator[str]:
    """The fields of a set as errors name them: .spec.containers[name="main"].image"""
    for key, below in sorted(fields.items()):
        if key != MEMBER:
            path = prefix + _shown(key)
            if is_member(below):
                yield path
            yield from paths(below, path)


def is_member(below: FieldSet) -> bool:
    """Whether a field belongs to a set that has this below it."""
    return not below or MEMBER in below


def _node(below: FieldSet, *, belongs: bool) -> FieldSet:
    """Path below a field, with a dot if it needs one."""
    return {MEMBER: {}, **below} if belongs and below and MEMBER not in below else below


def _shown(key: str) -> str:
    """One step of a path: a field (f:), an element by its keys (k:) or by its value (v:)."""
    start, _, rest = key.partition(":")
    if start == "f":
        return f".{rest}"
    if start == "k":
        return f"[{','.join(f'{name}={json.dumps(value, ensure_ascii=False)}' for name, value in json.loads(rest).items())}]"
    return f"[={rest}]"
