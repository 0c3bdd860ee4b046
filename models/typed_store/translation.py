"""Translates the terms of a design to Z3, for the search and for the prover. Each has its own encoding of values."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

import z3

from kubeproof.models.logic import z3_terms
from kubeproof.models.logic.formulas import And, Formula, Not, Or
from kubeproof.models.logic.z3_terms import Made, equality, negation
from kubeproof.models.typed_store.terms import Attribute, Exists, Literal, Same, ValueType, Variable, Version

YES: Made = z3_terms.share(lambda: z3.BoolVal(True))
NO: Made = z3_terms.share(lambda: z3.BoolVal(False))

Values = Mapping[Version | Variable, Any]
"""A term for each variable, and for each version something with the method `get(field, key)`."""
EncodeLiteral = Callable[[ValueType, str | None], Made]
EncodeExists = Callable[[Exists, Values, bool], Made]
"""Also takes whether the quantifier is under an even number of negations."""


def all_of(parts: Iterable[Made]) -> Made:
    """Return the conjunction."""
    listed = list(parts)
    return z3_terms.conjunction(listed) if listed else YES


def any_of(parts: Iterable[Made]) -> Made:
    """Return the disjunction."""
    listed = list(parts)
    return z3_terms.disjunction(listed) if listed else NO


def differ(left: Made, right: Made) -> Made:
    """Return the formula that two terms are not equal."""
    return negation(equality(left, right))


def translate(
    formula: Formula, values: Values, literal: EncodeLiteral, exists: EncodeExists | None = None, *, is_positive: bool = True
) -> Made:
    """Translate a term or condition. Only that of a property needs `exists`."""

    def visit(part: Formula, is_positive: bool) -> Made:
        match part:
            case Literal():
                return literal(part.type, part.value)
            case Variable():
                return values[part]
            case Attribute():
                key = None if part.key is None else visit(part.key, is_positive)
                return values[part.version].get(part.field, key)
            case Same():
                return equality(visit(part.left, is_positive), visit(part.right, is_positive))
            case Not():
                return negation(visit(part.part, not is_positive))
            case And():
                return all_of(visit(each, is_positive) for each in part.parts)
            case Or():
                return any_of(visit(each, is_positive) for each in part.parts)
            case Exists() if exists is not None:
                return exists(part, values, is_positive)
        raise AssertionError(part)

    return visit(formula, is_positive)
