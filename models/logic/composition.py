"""Composition: the conclusion of one specification's theorem discharges an assumption of another's.

An outer specification runs with one instance of an inner one for each element of a finite sort. Some sizes of an instance equal
terms of the outer specification at every moment. The outer one sets the *inputs*: the inner actions that change them happen
only as part of an outer step that changes an input. The instance sets the *outputs*.

The inner theorem may count those actions among its faults. That they stop is proven in the outer specification, which must not
assume the conclusion for it, by the premises `finite` and `keeps` of rankings.py and by one more:

    drives    a step that changes an input lowers the rank

Soundness. The rank falls only finitely often, so the inputs are constant in the end, and the actions that change them have
stopped. Under its other assumptions, which are inherited, each instance then has its goal eventually always. There are finitely
many, so all have it together. That goal speaks only of the shared sizes, so it is a formula of the outer specification.

That formula must not contradict what the outer actions do to the outputs. The *distance* of an instance is by how much its
outputs miss the goal, and two premises say that the outer specification converges like the inner one:

    produces      where the distance is not 0, some calm step changes the outputs
    approaches    such a step lowers the distance or leaves it at 0, unless it lowers the rank

So all that the outer specification takes on trust from the inner one is that these steps do happen.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from kubeproof.models.logic.formulas import (
    And,
    Apply,
    Count,
    Element,
    Equal,
    Formula,
    Holds,
    LanguageError,
    LessOrEqual,
    Not,
    Or,
    Quantified,
    Size,
    Sort,
    Variable,
    disjunction,
    ite,
    name_of,
    number,
)
from kubeproof.models.logic.rewriting import children, closed, symbols_of, walk, with_children
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.theorems import Part, Shape

Interface = Sequence[tuple[Count, Callable[[Any], Element]]]
"""Sizes of the inner specification, each with the outer term that equals it for an instance."""


def connect(inner: Specification, name: str, each: Sort, inputs: Interface, outputs: Interface) -> tuple[Part, Formula]:
    """Return the part, and the goal of the inner theorem for all instances, in the terms of the outer specification."""
    theorem = inner.theorems.get(name)
    if theorem is None or theorem.shape is not Shape.SETTLES or theorem.variables or theorem.parts:
        raise LanguageError(f"{inner.name} has no theorem {name} that says 'eventually always', without variables and parts")
    if not all(isinstance(size, Count) and not size.arguments and not size.size.is_total for size, _ in (*inputs, *outputs)):
        raise LanguageError(f"only sizes of {inner.name} without arguments can be shared")
    element = Variable(name_of(each), each)
    terms = {size.size: term(element) for size, term in (*inputs, *outputs)}
    symbols = {symbol for size, _ in inputs for symbol in symbols_of(size)}
    driven = tuple(action.name for action in inner.select_for(theorem).actions.values() if not symbols.isdisjoint(action.updates))
    for action in driven:
        if action not in theorem.assumptions.faults:
            raise LanguageError(f"{inner.name}.{action} changes an input, so it must be a fault of {name}")
    goal = _translate(theorem.goal, terms)
    counted = {part.size for part in walk(theorem.goal) if isinstance(part, Count)}
    given = tuple(terms[size.size] for size, _ in inputs)
    produced = tuple(terms[size.size] for size, _ in outputs if size.size in counted)
    return Part(inner, theorem, element, given, driven, produced, _measure_distance(goal)), closed((element,), goal)


def _measure_distance(goal: Formula) -> Any:
    """Return a term that is 0 where the goal holds, and positive elsewhere."""
    match goal:
        case And():
            return sum(map(_measure_distance, goal.parts), number(0))
        case Or(parts=(first, second, *others)):
            one = _measure_distance(first)
            other = _measure_distance(disjunction(second, *others))
            return ite(one <= other, one, other)
        case Equal():
            return ite(goal.left <= goal.right, goal.right - goal.left, goal.left - goal.right)
        case LessOrEqual():
            return ite(goal, number(0), goal.left - goal.right)
        case Not(part=LessOrEqual() as opposite):
            return ite(goal, number(0), opposite.right - opposite.left + 1)
    return ite(goal, number(0), number(1))


def _translate(expression: Any, terms: Mapping[Size, Element]) -> Any:
    if isinstance(expression, Count) and expression.size in terms:
        return terms[expression.size]
    if isinstance(expression, Count | Apply | Holds | Quantified):
        raise LanguageError("the goal of the inner theorem may speak only of its inputs and outputs")
    return with_children(expression, tuple(_translate(part, terms) for part in children(expression)))
