"""Finite sets in a logic that cannot say "finite": why a set is finite, and what a solver may assume of its size.

A sort is either assumed to be finite, or has a condition `in_use`. That holds of no element initially, or of finitely many in
an arbitrary first state. A step adds at most its own parameters, so in every reachable state it holds of finitely many.
A set is finite if all its tuples consist of elements
that are in use or of a finite sort.

A solver takes a size for an unknown whole number, and is told only what is true of all finite sets: inclusion bounds sizes, and
a change at one element changes the size by one. The proofs that the counted sets are finite assume none of this.

A total is finite if finitely many of its terms are not 0. That proof may assume facts about the sizes inside of the terms, which
were declared before. sums.py has the other facts about totals.
"""

from collections.abc import Callable, Iterator
from functools import lru_cache, partial
from itertools import permutations
from typing import NamedTuple

from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import (
    FALSE,
    ONE,
    ZERO,
    Count,
    Formula,
    Size,
    Sort,
    Variable,
    conjunction,
    disjunction,
    iff,
    ite,
    name_of,
)
from kubeproof.models.logic.rewriting import closed, count, for_some, sizes_of, substitute, symbols_of
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.theorems import Tuples

COUNTS_FINITE_SET = "counts a finite set"
"""Is in the names of the premises on which the facts about sizes rest, also for an arbitrary first state."""
SUM_FACT = "given (sum) "


def is_counting_fact(hypothesis: str) -> bool:
    """Whether a hypothesis of this name is a fact about sizes or totals, which is true in every finite structure."""
    return hypothesis.startswith(("size ", "given next ", SUM_FACT))


class Premise(NamedTuple):
    """The named hypotheses imply the goal, for all values of the variables. With a `step`, its parameters come first."""

    variables: tuple[Variable, ...]
    hypotheses: dict[str, Formula]
    goal: Formula
    step: Action | None = None

    def list_stated(self) -> list[Formula]:
        """Return the goal and the hypotheses, without the facts about sizes."""
        return [self.goal, *(formula for name, formula in self.hypotheses.items() if not is_counting_fact(name))]


Premises = dict[str, Callable[[], Premise]]
"""Premises by name. Each is built on demand, because a process proves only some of them."""


def is_bounded(spec: Specification, tuples: Tuples) -> Formula:
    """Return a formula which implies that the set is finite."""
    infinite = [each for each in tuples.variables if each.sort not in spec.finite_sorts]
    return closed(tuples.variables, tuples.body >> conjunction(*(is_in_use(spec, each) for each in infinite)))


def contributes(size: Size | Count) -> Formula:
    """Return the condition that its member adds something to a size or a total."""
    return size.body if size.weight is ONE else conjunction(size.body, size.weight != ZERO)


def is_in_use(spec: Specification, element: Variable) -> Formula:
    """Return the condition that an element is among the finitely many in use."""
    return spec.used[element.sort](element) if element.sort in spec.used else FALSE


def list_premises(spec: Specification) -> Premises:
    """Return the premises by which finitely many elements are in use, and each size is that of a finite set."""
    premises: Premises = {}
    for sort in spec.used:
        if spec.initially and sort not in spec.used_initially:
            premises[f"no {name_of(sort)} is in use initially"] = partial(_starts_unused, spec, sort)
        symbols = frozenset(symbols_of(is_in_use(spec, Variable("x", sort))))
        for action in spec.actions.values():
            if not symbols.isdisjoint(action.updates):
                premises[f"{action.name} uses no other {name_of(sort)}"] = partial(_uses_parameters, spec, sort, action)
    for size in spec.sizes.values():
        premises[f"{size.name} {COUNTS_FINITE_SET}"] = partial(_counts_finite_set, spec, size, _reachable)
        # The proofs that the invariants hold initially assume facts of sizes, so they need this without the invariants.
        premises[f"{size.name} {COUNTS_FINITE_SET} initially"] = partial(_counts_finite_set, spec, size, _initial)
    return premises


def _axioms(spec: Specification) -> dict[str, Formula]:
    return {f"axiom {each.name}": each.formula for each in spec.axioms.values()}


def _reachable(spec: Specification) -> dict[str, Formula]:
    return _axioms(spec) | {f"invariant {each.name}": each.formula() for each in spec.invariants()}


def _initial(spec: Specification) -> dict[str, Formula]:
    return _axioms(spec) | {f"initially {label}": formula for label, formula in spec.initially.items()}


def _starts_unused(spec: Specification, sort: Sort) -> Premise:
    element = Variable("x", sort)
    return Premise((element,), _initial(spec), ~is_in_use(spec, element))


def _uses_parameters(spec: Specification, sort: Sort, action: Action) -> Premise:
    element = Variable("x", sort)
    before = is_in_use(spec, element)
    allowed = disjunction(before, *(element == each for each in action.parameters if each.sort is sort))
    hypotheses = _reachable(spec) | {f"guard {label}": guard for label, guard in action.guards.items()}
    return Premise((*action.parameters, element), hypotheses, substitute(before, {}, action.updates) >> allowed, action)


def _counts_finite_set(spec: Specification, size: Size, states: Callable[[Specification], dict[str, Formula]]) -> Premise:
    counted = contributes(size)
    inner = tuple(each for each in spec.sizes.values() if each in sizes_of(counted))
    hypotheses = states(spec) | dict(_list_size_facts(inner))
    return Premise(size.parameters, hypotheses, is_bounded(spec, Tuples((size.member,), counted)))


# ---- sizes


def size_facts(spec: Specification) -> dict[str, Formula]:
    """Return what is true of the sizes in every reachable state, as named hypotheses."""
    return dict(_list_size_facts(tuple(spec.sizes.values())))


@lru_cache(maxsize=100)  # Translations are cached by identity.
def _list_size_facts(sizes: tuple[Size, ...]) -> tuple[tuple[str, Formula], ...]:
    facts = []
    for size in sizes:
        term = count(size, size.parameters)
        has_member = for_some((size.member,), contributes(size))
        fact = (term == ZERO) | has_member if size.is_total else (term >= ZERO) & iff(term > ZERO, has_member)
        facts.append((f"size {size.name}", closed(size.parameters, fact)))
    for small, large in permutations((size for size in sizes if not size.is_total), 2):
        if small.member.sort is large.member.sort:
            facts.append((f"size {small.name} within {large.name}", _bound(small, large)))
    return tuple(facts)


def _bound(small: Size, large: Size) -> Formula:
    """Return that a subset is not larger, and a proper one smaller. Last parameters of the same sort get the same value."""
    pairs = zip(reversed(large.parameters), reversed(small.parameters), strict=False)
    same = {theirs: ours for theirs, ours in pairs if theirs.sort is ours.sort}
    in_large = substitute(large.body, same | {large.member: small.member})
    fewer = count(small, small.parameters)
    more = count(large, tuple(same.get(each, each) for each in large.parameters))
    bounds = (fewer <= more) & (for_some((small.member,), in_large & ~small.body) >> (fewer < more))
    variables = (*small.parameters, *(each for each in large.parameters if each not in same))
    return closed(variables, closed((small.member,), small.body >> in_large) >> bounds)


def step_facts(spec: Specification, action: Action) -> dict[str, Formula]:
    """Return what is true of the sizes after a step of the action, as named hypotheses about its parameters."""
    sizes = (size for size in spec.sizes.values() if not size.is_total)
    changed = (size for size in sizes if not action.updates.keys().isdisjoint(symbols_of(size.body)))
    return {f"given next {size.name}": closed(size.parameters, conjunction(*_relate(size, action))) for size in changed}


def _relate(size: Size, action: Action) -> Iterator[Formula]:
    old = count(size, size.parameters)
    new = substitute(old, {}, action.updates)
    later = substitute(size.body, {}, action.updates)
    member = (size.member,)
    yield new >= ZERO
    yield closed(member, iff(size.body, later)) >> (new == old)
    for parameter in action.parameters:
        if parameter.sort is size.member.sort:
            was_member = ite(substitute(size.body, {size.member: parameter}), ONE, ZERO)
            is_member = ite(substitute(later, {size.member: parameter}), ONE, ZERO)
            others_stay = closed(member, (size.member == parameter) | iff(size.body, later))
            yield others_stay >> (new + was_member == old + is_member)
