"""Evaluates the terms of a design on concrete objects. It shares no code with the encodings for the solver."""

from collections.abc import Collection, Hashable, Mapping
from dataclasses import dataclass
from typing import Any

from kubeproof.models.logic.formulas import And, Formula, Not, Or
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.terms import FLAG, Attribute, Exists, Field, Literal, Same, ValueType, Variable, Version


@dataclass(frozen=True)
class Invented:
    """A value that the solver has made up. It differs from every text in the design."""

    type: ValueType
    number: int

    def __str__(self) -> str:
        return f"{self.type.name.lower()}{self.number}"


@dataclass(frozen=True, eq=False)
class Stored:
    """One version of an object. Two are the same version only if they are identical."""

    kind: Kind
    values: Mapping[str, Any]
    """The fields by their names. A map is a dict. What is absent or false may be omitted."""

    def get(self, field: Field, key: Hashable = None) -> Any:
        """Return the value of a field, or of one entry of a map."""
        value = self.values.get(field.name)
        if field.key_type is not None:
            value = (value or {}).get(key)
        return bool(value) if field.type is FLAG else value

    @property
    def is_removed(self) -> bool:
        """Whether this is the final state, with which the object has left the store."""
        return bool(self.values.get("deleting")) and not any(map(self.get, self.kind.finalizers))


Bindings = Mapping[Version | Variable, Any]
"""A `Stored` for each version, and a value for each variable."""


def evaluate(formula: Formula, bindings: Bindings, stored: Collection[Stored] = (), past: Collection[Stored] = ()) -> Any:
    """Return the value of a term or condition. Only `Exists` reads the `stored` objects, and all `past` versions."""

    def get_value(part: Formula) -> Any:
        return evaluate(part, bindings, stored, past)

    match formula:
        case Literal():
            return formula.value
        case Variable():
            return bindings[formula]
        case Attribute():
            key = None if formula.key is None else get_value(formula.key)
            return bindings[formula.version].get(formula.field, key)
        case Same():
            return get_value(formula.left) == get_value(formula.right)
        case Not():
            return not get_value(formula.part)
        case And():
            return all(map(get_value, formula.parts))
        case Or():
            return any(map(get_value, formula.parts))
        case Exists():
            candidates = [each for each in (past if formula.is_past else stored) if each.kind is formula.version.kind]
            return any(evaluate(formula.condition, {**bindings, formula.version: each}, stored, past) for each in candidates)
    raise AssertionError(formula)
