"""The few numbers that the evaluator has to try for a quantifier over the reals, as in "some delay enables the action".

A linear comparison changes its truth only at its root. So the roots, a point between each two and one beyond each end stand for
all reals (Ferrante and Rackoff, 1975). With several variables, the points at which two roots of an inner one meet count, too.
More points do no harm, so a function or a size stands for all the values that it may have.

For an integer, the whole numbers around these points are tried. That is exact for the innermost variable.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from fractions import Fraction
from itertools import combinations, pairwise, product
from math import floor
from typing import Any

from kubeproof.models.logic.formulas import (
    Apply,
    Arithmetic,
    Choice,
    Count,
    Element,
    Equal,
    Expression,
    Formula,
    Integer,
    LessOrEqual,
    Number,
    Real,
    Variable,
)
from kubeproof.models.logic.rewriting import free_variables, walk
from kubeproof.models.logic.structures import Structure

Linear = tuple[Fraction, ...]
"""A constant, then the coefficient of each unknown."""


def is_linear(formula: Formula, variables: frozenset[Variable]) -> bool:
    """Whether no product has one of the variables in both of its factors."""
    products = (part for part in walk(formula) if isinstance(part, Arithmetic) and part.operator == "*")
    return not any(free_variables(part.left) & variables and free_variables(part.right) & variables for part in products)


def list_known_terms(formula: Formula, unknown: Iterable[Variable]) -> list[Element]:
    """Return the terms whose values `list_test_points` wants: the other free variables, and the totals that they determine."""
    variables = free_variables(formula).difference(unknown)
    totals = (part for part in walk(formula) if isinstance(part, Count) and part.size.is_total)
    return [*variables, *(total for total in totals if free_variables(total) <= variables)]


def list_test_points(variable: Variable, formula: Formula, state: Structure, known: Mapping[Any, Any]) -> list[Fraction]:
    """Return values of the variable that stand for all. The formula must be linear in the real variables that are not known."""
    reals = (part for part in walk(formula) if isinstance(part, Variable) and part.sort is Real and part not in known)
    unknowns = [*dict.fromkeys((variable, *reals))]
    differences: set[Linear] = set()
    for part in walk(formula):
        if isinstance(part, Equal | LessOrEqual) and part.left.sort is Real and not free_variables(part).isdisjoint(unknowns):
            differences.update(_linearize(part.left - part.right, unknowns, state, known))
    for _ in unknowns[1:]:
        differences = _eliminate_last(differences)
    roots = sorted({-constant / slope for constant, slope in differences if slope}) or [Fraction(0)]
    points = [roots[0] - 1, *roots, *((low + high) / 2 for low, high in pairwise(roots)), roots[-1] + 1]
    if variable.domain is Integer:
        return sorted({Fraction(floor(point) + offset) for point in points for offset in (-1, 0, 1)})
    return points


def _eliminate_last(forms: set[Linear]) -> set[Linear]:
    roots = {tuple(each / form[-1] for each in form[:-1]) for form in forms if form[-1]}
    return {form[:-1] for form in forms if not form[-1]} | {_calculate("-", *pair) for pair in combinations(roots, 2)}


def _linearize(term: Expression, unknowns: Sequence[Variable], state: Structure, known: Mapping[Any, Any]) -> Iterator[Linear]:
    def make_constant(value: Any) -> Linear:
        return (Fraction(value), *[Fraction(0)] * len(unknowns))

    match term:
        case Variable() if term in known:
            yield make_constant(known[term])
        case Variable():
            yield (Fraction(0), *(Fraction(each is term) for each in unknowns))
        case Number():
            yield make_constant(term.value)
        case Apply():
            yield from map(make_constant, set(state.values[term.symbol].values()))
        case Count() if known.get(term) is not None:
            yield make_constant(known[term])
        case Count() if term.size.is_total:
            weights = set(_linearize(term.weight, unknowns, state, known))
            sums = {make_constant(0)}
            for _ in state.universes[term.member.sort]:
                sums |= {_calculate("+", *pair) for pair in product(sums, weights)}
            yield from sums
        case Count():
            yield from map(make_constant, range(len(state.universes[term.member.sort]) + 1))
        case Choice():
            yield from _linearize(term.yes, unknowns, state, known)
            yield from _linearize(term.no, unknowns, state, known)
        case Arithmetic():
            sides = (set(_linearize(side, unknowns, state, known)) for side in (term.left, term.right))
            yield from (_calculate(term.operator, left, right) for left, right in product(*sides))


def _calculate(operator: str, left: Linear, right: Linear) -> Linear:
    if operator == "*":
        factor, form = (right[0], left) if any(left[1:]) else (left[0], right)
        return tuple(factor * each for each in form)
    sign = 1 if operator == "+" else -1
    return tuple(one + sign * other for one, other in zip(left, right, strict=True))
