"""Evaluates the terms of a design on a real run, and searches for versions and values that meet a list of conditions.

The search backtracks. It binds next the variable for which an equation leaves the fewest candidates, as a database joins tables
by their indexes. So a write is usually explained in a few steps, however long the run is.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain
from typing import Any, NamedTuple

from kubeproof.conformance.designs.checker.past import Past, Tolerance, tolerate_all
from kubeproof.conformance.designs.checker.run import (
    RealVersion,
    Truth,
    Unknown,
    compare,
    conjoin,
    disjoin,
    negate,
)
from kubeproof.models.logic.deadline import check_time
from kubeproof.models.logic.formulas import And, Formula, Not, Or
from kubeproof.models.typed_store.decisions import Origin
from kubeproof.models.typed_store.terms import FLAG, Attribute, Exists, Literal, Same, Variable, Version, find_variables, walk

Bindings = Mapping[Version | Variable, Any]
"""A RealVersion for each version, and a value for each variable."""


class Condition(NamedTuple):
    """Something that must hold once its `variables` are bound. `failure` says in words that it does not."""

    test: Callable[[Past, Bindings], Truth]
    variables: frozenset[Version | Variable]
    failure: str
    origin: Origin
    formula: Formula | None = None

    @classmethod
    def of(cls, formula: Formula, failure: str, origin: Origin) -> Condition:
        """Return the condition that a formula holds."""
        return cls(partial(evaluate, formula), frozenset(find_variables(formula)), failure, origin, formula)

    @classmethod
    def of_domain(cls, variable: Variable, origin: Origin, *, may_be_absent: bool) -> Condition:
        """Return the condition that a variable has a value of its type."""

        def test(_past: Past, bindings: Bindings) -> Truth:
            value = bindings[variable]
            if value is None:
                return may_be_absent
            return not variable.type.choices or value in variable.type.choices

        return cls(test, frozenset([variable]), f"the value that it chooses is absent, or is no {variable.type.name}", origin)


class Match(NamedTuple):
    """Bindings under which all conditions hold, or would hold but for a `doubt`."""

    bindings: Bindings
    doubt: Unknown | None


def evaluate(formula: Formula, past: Past, bindings: Bindings) -> Any:
    """Return the value of a term or the truth of a condition, which may be an Unknown."""
    match formula:
        case Attribute():
            value = bindings[formula.version].values[formula.field.name]
            if formula.key is None or isinstance(value, Unknown):
                return value
            key = evaluate(formula.key, past, bindings)
            return key if isinstance(key, Unknown) else value.get(key, False if formula.type is FLAG else None)
        case Same():
            return compare(evaluate(formula.left, past, bindings), evaluate(formula.right, past, bindings))
        case Literal():
            return formula.value
        case Variable():
            return bindings[formula]
        case Not():
            return negate(evaluate(formula.part, past, bindings))
        case And():
            return conjoin(evaluate(part, past, bindings) for part in formula.parts)
        case Or():
            return disjoin(evaluate(part, past, bindings) for part in formula.parts)
        case Exists():
            matches = list_matches(formula.version, formula.condition, past, bindings)
            return disjoin(conjoin([truth, past.has(version, may_be_past=formula.is_past)]) for version, truth in matches)
    raise AssertionError(formula)


def split_conjuncts(formula: Formula) -> Iterator[Formula]:
    """Yield conditions that all hold exactly if a formula does."""
    match formula:
        case And():
            for part in formula.parts:
                yield from split_conjuncts(part)
        case Not(part=Or() as negated):
            for part in negated.parts:
                yield from split_conjuncts(Not(part))
        case Not(part=Not() as negated):
            yield from split_conjuncts(negated.part)
        case _:
            yield formula


def list_matches(variable: Version, condition: Formula, past: Past, bindings: Bindings) -> Iterator[tuple[RealVersion, Truth]]:
    """Yield the versions for which a condition holds or may hold, whether they are still stored or not."""
    outer = {name: value for name, value in bindings.items() if name is not variable}
    choices = [choice.candidates for choice in _narrow(split_conjuncts(condition), past, outer, tolerate_all)]
    fewest = min([[past.versions[variable.kind]], *choices], key=_count)
    for version in chain.from_iterable(fewest):
        if truth := evaluate(condition, past, {**outer, variable: version}):
            yield version, truth


def find_match(conditions: Sequence[Condition], past: Past, bindings: Bindings, tolerates: Tolerance) -> Match | None:
    """Return an extension of some bindings under which all conditions hold, if there is one."""
    certainty: Truth = True
    waiting = []
    for condition in conditions:
        if not condition.variables <= bindings.keys():
            waiting.append(condition)
            continue
        truth = condition.test(past, bindings)
        if truth is False or (isinstance(truth, Unknown) and not tolerates(truth)):
            return None
        certainty = conjoin([certainty, truth])
    if not waiting:
        return Match(bindings, _get_doubt(certainty))
    check_time()
    variable, candidates = _choose_next(waiting, past, bindings, tolerates)
    for candidate in candidates:
        if match := find_match(waiting, past, {**bindings, variable: candidate}, tolerates):
            return Match(match.bindings, _get_doubt(conjoin([certainty, match.doubt or True])))
    return None


def _get_doubt(truth: Truth) -> Unknown | None:
    return truth if isinstance(truth, Unknown) else None


class _Choice(NamedTuple):
    """The candidates that an equation leaves for a variable, in the lists of the index."""

    variable: Version | Variable
    candidates: Sequence[Sequence[Any]]


def _count(candidates: Sequence[Sequence[Any]]) -> int:
    return sum(map(len, candidates))


def _narrow(formulas: Iterable[Formula | None], past: Past, bindings: Bindings, tolerates: Tolerance) -> Iterator[_Choice]:
    """Yield a choice for each equation between a known value and an unbound variable, or a field of an unbound version."""
    for formula in formulas:
        if not isinstance(formula, Same):
            continue
        for side, other in (formula.left, formula.right), (formula.right, formula.left):
            variable = side.version if isinstance(side, Attribute) and side.key is None else side
            if not isinstance(variable, Version | Variable) or variable in bindings:
                continue
            if not find_variables(other) <= bindings.keys():
                continue
            value = evaluate(other, past, bindings)
            if not isinstance(value, Unknown):
                yield _Choice(variable, past.look_up(side.field, value, tolerates) if isinstance(side, Attribute) else [[value]])


def _choose_next(
    waiting: Sequence[Condition], past: Past, bindings: Bindings, tolerates: Tolerance
) -> tuple[Version | Variable, Iterable[Any]]:
    """Return the variable to bind next, with its candidates. Recent versions come first, since most caches are fresh."""
    formulas = [condition.formula for condition in waiting]
    unbound = sorted(
        {each for condition in waiting for each in condition.variables} - bindings.keys(), key=lambda each: each.name
    )
    choices = [*_narrow(formulas, past, bindings, tolerates)]
    choices += [_Choice(each, [past.versions[each.kind]]) for each in unbound if isinstance(each, Version)]
    if choices:
        variable, candidates = min(choices, key=lambda choice: _count(choice.candidates))
        return variable, chain.from_iterable(map(reversed, candidates))
    first = unbound[0]
    assert isinstance(first, Variable)
    return first, _list_values(first, formulas, past, bindings)


def _list_values(variable: Variable, formulas: Sequence[Formula | None], past: Past, bindings: Bindings) -> Iterable[Hashable]:
    """Return enough values for a variable. Values are only compared, so one new value stands for all that occur nowhere."""
    if variable.type is FLAG:
        return True, False
    if variable.type.choices:
        return (*variable.type.choices, None)
    near: list[Any] = []
    for bound, value in bindings.items():
        if isinstance(bound, Variable):
            near += [value] if bound.type is variable.type else []
            continue
        for field in bound.kind.fields.values():
            found = value.values[field.name]
            if field.key_type is variable.type and isinstance(found, dict):
                near += found
            if field.type is variable.type:
                near += found.values() if isinstance(found, dict) else [found]
    terms = (term for formula in formulas if formula is not None for term in walk(formula))
    near += [term.value for term in terms if isinstance(term, Literal) and term.type is variable.type]
    known = dict.fromkeys(value for value in (*near, object(), None) if not isinstance(value, Unknown))
    return chain(known, (value for value in past.values[variable.type] if value not in known))
