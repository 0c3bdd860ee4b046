"""Restores the names of helpers. A Python function that builds a formula leaves no mark in it, so its result is recognized.

Only a part with exactly the helper's structure is replaced, so a wrong guess costs readability and never changes the meaning.
"""

import inspect
from annotationlib import Format
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import product
from typing import Any

from kubeproof.models.logic.actions import sentence_of
from kubeproof.models.logic.formulas import (
    And,
    Apply,
    Arithmetic,
    Count,
    Element,
    Expression,
    Formula,
    Holds,
    Not,
    Number,
    Or,
    Quantified,
    Relation,
    Variable,
)
from kubeproof.models.logic.rewriting import children, free_variables, walk, with_children
from kubeproof.models.logic.specification import Specification

PARAMETERS_MAX = 4
"""The sorts of a helper's parameters are found by trying all combinations."""


class Helper(Relation):
    """A relation that is defined by a formula."""

    __slots__ = ("body", "parameters")

    def __init__(self, name: str, parameters: tuple[Variable, ...], body: Formula, says: str) -> None:
        super().__init__(name, tuple(parameter.sort for parameter in parameters), rigid=False, ghost=False, says=says)
        self.parameters = parameters
        self.body = body


def find_helpers(spec: Specification, namespace: Mapping[str, object]) -> list[Helper]:
    """Return the formulas of a Python module, and its functions that are annotated to return one, the largest first."""
    helpers = []
    for name, value in namespace.items():
        if isinstance(value, Formula):
            helpers.append(Helper(name, (), value, ""))
        elif inspect.isfunction(value) and name not in spec.properties and name not in spec.lemmas:
            helpers += _call_with_variables(spec, name, value)
    return sorted(filter(_is_useful, helpers), key=lambda helper: -sum(1 for _ in walk(helper.body)))


def _call_with_variables(spec: Specification, name: str, function: Callable[..., object]) -> Iterator[Helper]:
    signature = inspect.signature(function, annotation_format=Format.STRING)
    if str(signature.return_annotation).rpartition(".")[2] != "Formula" or len(signature.parameters) > PARAMETERS_MAX:
        return
    for sorts in product(spec.sorts, repeat=len(signature.parameters)):
        parameters = tuple(map(Variable, signature.parameters, sorts))
        with suppress(Exception):  # These are the wrong sorts, or the function wants something else than terms.
            body = function(*parameters)
            if isinstance(body, Formula):
                yield Helper(name, parameters, body, sentence_of(function))
                return


def _is_useful(helper: Helper) -> bool:
    """Whether the helper is compound, and depends on exactly its parameters."""
    core = helper.body.part if isinstance(helper.body, Not) else helper.body
    is_compound = isinstance(core, And | Or | Quantified) and bool(children(core))
    return is_compound and free_variables(helper.body) == frozenset(helper.parameters)


def fold(expression: Any, helpers: Sequence[Helper]) -> Any:
    """Replace each part that a helper has built by a call of that helper."""
    for helper in [each for each in helpers if type(each.body) is type(expression)]:
        if (call := _match(helper, expression)) is not None:
            return call
        if isinstance(expression, And | Or):
            expression = type(expression)(_fold_neighbours(helper, expression))
    return with_children(expression, tuple(fold(part, helpers) for part in children(expression)))


def _fold_neighbours(helper: Helper, junction: And | Or) -> tuple[Formula, ...]:
    """Conjunctions and disjunctions are flattened when they are built, so a helper's parts stand between others."""
    parts = list(junction.parts)
    length = len(children(helper.body))
    for start in range(len(parts) - length + 1):
        call = _match(helper, type(junction)(tuple(parts[start : start + length])))
        if call is not None:
            parts[start : start + length] = [call]
    return tuple(parts)


def _match(helper: Helper, expression: Expression) -> Formula | None:
    arguments: dict[Variable, Element] = {}

    def matches(pattern: Expression, part: Any, bound: Mapping[Variable, Variable]) -> bool:
        if not isinstance(pattern, Variable):
            return _compare(pattern, part, bound, matches)
        if pattern in bound:
            return bound[pattern] is part
        if part.sort is not pattern.sort or not free_variables(part).isdisjoint(bound.values()):
            return False
        return _is_same(arguments.setdefault(pattern, part), part, {})

    if not matches(helper.body, expression, {}):
        return None
    return Holds(helper, tuple(arguments[parameter] for parameter in helper.parameters))


def _is_same(one: Expression, other: Expression, bound: Mapping[Variable, Variable]) -> bool:
    if isinstance(one, Variable):
        return bound.get(one, one) is other
    return _compare(one, other, bound, _is_same)


def _compare(one: Expression, other: Expression, bound: Mapping[Variable, Variable], compare_parts: Callable[..., bool]) -> bool:
    """Whether both have the same outermost operation, and their parts agree. `bound` pairs the variables that they bind."""
    if _describe_operation(one) != _describe_operation(other):
        return False
    bound = {**bound, **dict(zip(_list_bound(one), _list_bound(other), strict=True))}
    return all(compare_parts(left, right, bound) for left, right in zip(children(one), children(other), strict=True))


def _describe_operation(expression: Expression) -> object:
    match expression:
        case Apply() | Holds():
            return expression.symbol
        case Number():
            return expression.value
        case Arithmetic():
            return expression.operator
        case Count():
            return expression.size, expression.is_next
        case Quantified():
            return expression.universal, [variable.sort for variable in expression.variables]
    return type(expression), len(children(expression))


def _list_bound(expression: Expression) -> tuple[Variable, ...]:
    if isinstance(expression, Count):
        return (expression.member,)
    return expression.variables if isinstance(expression, Quantified) else ()
