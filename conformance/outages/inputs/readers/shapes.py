"""Compares a document with the shapes that its reader accepts, so that a value of another shape is not taken for an absent one.

A shape names only the keys that are read. Others are not examined, except for those that look like a slip of the hand: a
misspelling of a key that is read, or such a key one level too high or too low. Each finding is a gap, since an installer either
rejects the file or silently ignores that part. So is a key that is a variable, since it may stand for one that is read. No
message quotes the document, which has tokens and keys.
"""

import re
from collections.abc import Iterator, Mapping
from enum import Enum

from kubeproof.conformance.outages.inputs.readers.facts import ENCRYPTED, MALFORMED, Facts
from kubeproof.conformance.outages.inputs.readers.texts import Field, has_variable
from kubeproof.conformance.run.settings.invisible import NO_BREAK_SPACE
from kubeproof.conformance.run.settings.names import is_misspelling


class Leaf(Enum):
    """A shape without parts, with its name in messages."""

    SCALAR = "a single value"
    SWITCH = "true or false"
    ANY = "any value"


type Shape = Leaf | Mapping[str, Shape] | list[Shape] | tuple[Shape, ...]
"""A mapping has the shapes of its keys, a list that of its elements, and a tuple has alternatives."""

SCALAR, SWITCH, ANY = Leaf.SCALAR, Leaf.SWITCH, Leaf.ANY
OTHERS = "*"
"""In a mapping, this stands for each key that it does not name."""
ENTRIES: Shape = ({OTHERS: (SCALAR, [SCALAR])}, [{"name": SCALAR, "value": SCALAR, "valueFrom": {}}], SCALAR)
"""What `Field.read_entries` takes. It rejects a single value itself, unless that is a variable."""
TAINTS: Shape = [{"key": SCALAR, "value": SCALAR, "effect": SCALAR}]
POD_SPEC: Shape = {
    "nodeName": SCALAR,
    "nodeSelector": {},
    "affinity": {},
    "terminationGracePeriodSeconds": SCALAR,
    "containers": [
        {
            "name": SCALAR,
            "image": SCALAR,
            "command": [SCALAR],
            "args": [SCALAR],
            "env": ENTRIES,
            "envFrom": [{}],
            "livenessProbe": {
                "httpGet": {"path": SCALAR},
                "exec": {"command": [SCALAR]},
                "failureThreshold": SCALAR,
                "periodSeconds": SCALAR,
                "timeoutSeconds": SCALAR,
            },
        }
    ],
}
"""A static pod passes no API server, which would reject a wrong shape."""
IS_ENCRYPTED = "which SOPS has encrypted (give the decrypted file)"
_SWITCHES = ("true", "false")
_VARIABLE_KEY = re.compile(r"\$(?!schema|ref\b|retainKeys|setElementOrder|deleteFromPrimitiveList)[\w{(]|\{\{|<\w")
"""Stricter than `has_variable`, because capitals are usual in `env`, and schemas and patches have keys that start with `$`."""


def check(facts: Facts, field: Field, shape: Shape) -> None:
    """Note each part of a field that does not fit its shape."""
    for name, problem in _list_problems(field, shape, {}, "the value"):
        facts.add_gap(name, problem)


def _list_problems(field: Field, shape: Shape, outer: Mapping[str, Shape], name: str) -> Iterator[tuple[str, str]]:
    """`outer` is the shape of the enclosing mapping, and `name` is what messages call the field."""
    if not field or {"$patch", "$$patch"} & {*field.list_keys()}:  # A directive of a patch may stand for a list, too.
        return
    alternatives = shape if isinstance(shape, tuple) else (shape,)
    fitting = next((alternative for alternative in alternatives if _fits(field, alternative)), None)
    if isinstance(fitting, list):
        for item in field.list_items():
            yield from _list_problems(item, fitting[0], outer, f"an element of {name}")
    elif isinstance(fitting, Mapping):
        for key in field.list_keys():
            if "\xa0" in key:
                yield MALFORMED, f"the key at {field.get(key).source}, which has {NO_BREAK_SPACE}"
            elif key in fitting:
                yield from _list_problems(field.get(key), fitting[key], fitting, f"`{key}`")
            elif fitting and _VARIABLE_KEY.search(key):  # An empty shape only asks for a mapping.
                yield "template", f"the key at {field.get(key).source}, which is a variable (give the rendered file)"
            elif OTHERS in fitting:
                yield from _list_problems(field.get(key), fitting[OTHERS], fitting, f"an entry of {name}")
            elif slip := _explain_slip(key, fitting, outer):
                yield MALFORMED, f"the key at {field.get(key).source}, which {slip}"
    elif fitting is None:
        place = f"{name} at {field.source}"
        if isinstance(field.value, str) and has_variable(field.value):
            yield "template", f"{place}, which is a variable (give the rendered file)"
        elif field.is_encrypted:
            yield ENCRYPTED, f"{place}, {IS_ENCRYPTED}"
        else:
            expected = " or ".join(map(_describe, alternatives))
            cause = f", with {NO_BREAK_SPACE}" if isinstance(field.value, str) and "\xa0" in field.value else ""
            yield MALFORMED, f"{place}, which must be {expected}, but is {_describe(field.value)}{cause}"


def _fits(field: Field, shape: Shape) -> bool:
    if isinstance(shape, Mapping | list):
        return isinstance(field.value, dict if isinstance(shape, Mapping) else list)
    if shape is ANY:
        return True
    is_scalar = not isinstance(field.value, dict | list)
    return is_scalar and (shape is SCALAR or field.text in _SWITCHES)


def _explain_slip(key: str, shape: Mapping[str, Shape], outer: Mapping[str, Shape]) -> str:
    """Return why a key that is not read may be meant as one that is, or "" if nothing suggests that."""
    for known, inner in shape.items():
        if is_misspelling(key, known):
            return f"may be a misspelling of `{known}`"
        # Only the names of flags and variables have hyphens and underscores.
        if key in _list_keys(inner) or (inner is ENTRIES and not {"-", "_"}.isdisjoint(key)):
            return f"may belong inside `{known}`"
    return "may be indented too far" if _list_keys(outer.get(key, ANY)) else ""


def _list_keys(shape: Shape) -> list[str]:
    if isinstance(shape, list | tuple):
        return [key for inner in shape for key in _list_keys(inner)]
    return [*shape] if isinstance(shape, Mapping) else []


def _describe(shape_or_value: object) -> str:
    if isinstance(shape_or_value, Mapping | list):
        return "a list" if isinstance(shape_or_value, list) else "a mapping"
    return str(shape_or_value.value) if isinstance(shape_or_value, Leaf) else "another value"
