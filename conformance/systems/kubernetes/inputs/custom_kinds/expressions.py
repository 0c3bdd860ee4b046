"""The small template language of `kinds.toml`, which maps the fields of a custom resource to those of a built-in object.

A template (`shape`) is a nested table. `fill` evaluates it for a custom object:

- A string is a path such as `spec.replicas`, or else a CEL expression over `kind`, `metadata` and `spec`.
- A table counts only if its `when` is true, and its fields are merged over the value of its `<<`.
- Whatever is absent or empty is omitted.

`trace` goes the other way. It finds the field from which a value was copied, so that a fix can be suggested for the custom
object.
"""

import json
import re
from collections.abc import Sequence
from functools import lru_cache
from typing import Any

from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.impl.apiserver.cel import types
from kubeproof.impl.apiserver.cel.programs import Budget, Program, checked, parse
from kubeproof.impl.apiserver.cel.syntax import CompileError
from kubeproof.impl.apiserver.cel.values import EvaluationError
from kubeproof.impl.apiserver.strategy import Object

BASE = "<<"
WHEN = "when"
VARIABLES = ("kind", "metadata", "spec")
PATH = re.compile(r"(?:metadata|spec)(?:\.\w+)*")
WITH_DEFAULT = re.compile(r"(spec(?:\.\??\w+)+)(?:\.orValue\([^()]*\))?")


class NotEvaluable(Exception):
    """An expression is wrong, or does not fit an object."""


def evaluate(expression: str, value: Object) -> Any:
    """Return the value of an expression for a custom object, or None for an absent path. Raises NotEvaluable."""
    if PATH.fullmatch(expression):
        found: Any = value
        for name in expression.split("."):
            found = found.get(name) if isinstance(found, dict) else None
        return found
    try:
        found = _compile(expression).evaluate({name: _drop_nulls(value.get(name) or {}) for name in VARIABLES}, Budget())
    except (CompileError, EvaluationError) as error:
        problem = str(error).partition("\n")[0].removeprefix("ERROR: <input>:")
        raise _make_error(expression, problem) from None
    try:
        return json.loads(json.dumps(found))
    except TypeError as error:  # CEL has values that JSON lacks, such as durations.
        raise _make_error(expression, str(error)) from None


def _make_error(expression: str, problem: str) -> NotEvaluable:
    return NotEvaluable(f"`{' '.join(expression.split())}` fails: {problem}")


def is_true(condition: Any, value: Object) -> bool:
    """Whether a condition is true of a custom object. Raises NotEvaluable."""
    return bool(evaluate(condition, value) if isinstance(condition, str) else condition)


def fill(shape: Any, value: Object) -> Any:
    """Return a part of a description with the values of a custom object, or None if nothing is left. Raises NotEvaluable."""
    if isinstance(shape, str):
        return evaluate(shape, value)
    if isinstance(shape, list):
        return [item for part in shape if (item := fill(part, value)) is not None] or None
    if not isinstance(shape, dict):
        return shape
    if not is_true(shape.get(WHEN, True), value):
        return None
    found = None
    for base in _list_bases(shape):
        found = _merge(found, fill(base, value))
    fields = {name: fill(part, value) for name, part in shape.items() if name not in (BASE, WHEN)}
    return _merge(found, {name: filled for name, filled in fields.items() if filled is not None} or None)


def trace(shape: Any, keys: Sequence[str]) -> list[str] | None:
    """Return the keys in a custom object of the field that is copied to these keys of a `spec`. None if it is computed."""
    if isinstance(shape, str):
        found = WITH_DEFAULT.fullmatch(shape)
        return [*found[1].replace("?", "").split("."), *keys] if found else None
    if not isinstance(shape, dict):
        return None
    if keys and keys[0] in shape and (inner := trace(shape[keys[0]], keys[1:])):
        return inner
    bases = _list_bases(shape)
    is_overridden = bool(keys) and not isinstance(shape.get(keys[0], {}), dict)
    return trace(bases[0], keys) if len(bases) == 1 and not is_overridden else None


def _list_bases(shape: Object) -> list[Any]:
    bases = shape.get(BASE, [])
    return bases if isinstance(bases, list) else [bases]


def _merge(base: Any, own: Any) -> Any:
    if isinstance(base, dict) and isinstance(own, dict):
        return {name: _merge(base.get(name), own.get(name)) for name in base | own}
    if isinstance(base, list) and isinstance(own, list):
        return base + own
    return base if own is None else own


def _drop_nulls(value: Any) -> Any:
    """Remove null fields, as the API server does for custom objects. Charts often render them."""
    if isinstance(value, dict):
        return {name: _drop_nulls(child) for name, child in value.items() if child is not None}
    return [*map(_drop_nulls, value)] if isinstance(value, list) else value


@lru_cache(256)
def _compile(expression: str) -> Program:
    return checked(LIBRARIES, parse(expression), dict.fromkeys(VARIABLES, types.DYN))
