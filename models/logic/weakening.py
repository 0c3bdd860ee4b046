"""Mutants of properties: formulas that say a little less, and still have a proof. Only a run of `never` can notice them.

A property is weakened in three ways: it loses a part, a comparison is off by one, or it exempts a case. A case is a rigid
relation of one variable, such as "the request is a removal". The history variables that the property reads are changed in the
same ways, so that they record less of its premise, or more of its conclusion. teeth.py checks the mutants.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from copy import copy
from dataclasses import replace
from typing import Any, NamedTuple

from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import And, Formula, Holds, LessOrEqual, Not, Or, Quantified, Relation, Variable, iff
from kubeproof.models.logic.obligations import FOLLOWS, Obligation
from kubeproof.models.logic.rewriting import Update, closed, prime, substitute
from kubeproof.models.logic.specification import Kind, Property, Specification
from kubeproof.models.logic.text import text

WEAKENED = "weakened "

Variant = tuple[str, Formula]
"""A changed formula, after the words that describe the change."""


class Weakening(NamedTuple):
    """A specification in which the properties `claims` say less, unless `is_equivalent` can be proven."""

    spec: Specification
    claims: tuple[str, ...]
    is_equivalent: Obligation
    action: str = ""
    """The action whose history is changed, if it is no property that is."""


def list_weakenings(spec: Specification) -> dict[str, Weakening]:
    """Return the mutants of each property that has a run of `never`, by their names."""
    tested = {mutant.breaks for mutant in spec.mutants.values() if mutant.forbidden}
    claims = [claim for name, claim in spec.properties.items() if name in tested]
    found = [weakening for claim in claims for weakening in _weaken_property(spec, claim)]
    for (ghost, is_conclusion), readers in _find_ghosts(spec, claims).items():
        for action in spec.actions.values():
            if ghost in action.updates:
                found += _weaken_history(spec, action, ghost, tuple(readers), widens=is_conclusion)
    repeats = Counter[str]()
    named = {}
    for name, weakening in found:
        repeats[name] += 1
        named[WEAKENED + name + (f" ({repeats[name]})" if repeats[name] > 1 else "")] = weakening
    return named


def _weaken_property(spec: Specification, claim: Property) -> Iterator[tuple[str, Weakening]]:
    primes = _make_primes(spec, claim)
    body = claim.across(primes)
    for change, weaker in (*_exempt(spec, body, claim.variables, weakens=True), *_vary(spec, body, weakens=True)):
        weakened = replace(claim, body=_restore_after(weaker, primes) if claim.kind is Kind.STEP else weaker)
        hypotheses = {**_list_axioms(spec), "weakened": closed(claim.variables, weaker)}
        is_equivalent = Obligation(FOLLOWS, claim.name, claim.variables, hypotheses, body)
        mutated = replace(spec, properties={**spec.properties, claim.name: weakened})
        yield f"{claim.name} {change}", Weakening(mutated, (claim.name,), is_equivalent)


def _weaken_history(
    spec: Specification, action: Action, ghost: Relation, readers: tuple[str, ...], *, widens: bool
) -> Iterator[tuple[str, Weakening]]:
    parameters, body = action.updates[ghost]
    hypotheses = {**_list_axioms(spec), "guard all": action.guard()}
    # An invariant is proven after each step, so it says no less if a later step forgets the history.
    forgets_past = "" if widens else f"without {text(ghost(*parameters))}"
    for change, other in _vary(spec, body, weakens=widens):
        if change == forgets_past:
            continue
        changed = copy(action)
        changed.updates = {**action.updates, ghost: Update(parameters, other)}
        is_equivalent = Obligation(FOLLOWS, ghost.name, (*action.parameters, *parameters), hypotheses, iff(body, other))
        mutated = replace(spec, actions={**spec.actions, action.name: changed})
        yield f"{action.name}.{ghost.name} {change}", Weakening(mutated, readers, is_equivalent, action.name)


def _vary(spec: Specification, formula: Formula, *, weakens: bool) -> Iterator[Variant]:
    """Yield the formulas that differ in one place, and are weaker, or else stronger."""
    match formula:
        case Not():
            yield from ((change, Not(other)) for change, other in _vary(spec, formula.part, weakens=not weakens))
        case And() | Or():
            for place, part in enumerate(formula.parts):
                before = formula.parts[:place]
                after = formula.parts[place + 1 :]
                if isinstance(formula, And) == weakens:
                    yield f"without {text(part)}", type(formula)((*before, *after))
                for change, other in _vary(spec, part, weakens=weakens):
                    yield change, type(formula)((*before, other, *after))
        case Quantified():
            variables = formula.variables if formula.universal == weakens else ()
            bodies = (*_exempt(spec, formula.body, variables, weakens=weakens), *_vary(spec, formula.body, weakens=weakens))
            yield from ((change, Quantified(formula.universal, formula.variables, body)) for change, body in bodies)
        case LessOrEqual() if not weakens:
            yield f"unless {text(formula.left == formula.right)}", formula.left < formula.right


def _exempt(spec: Specification, body: Formula, variables: Sequence[Variable], *, weakens: bool) -> Iterator[Variant]:
    for variable in variables:
        for symbol in spec.symbols:
            if isinstance(symbol, Relation) and symbol.rigid and symbol.sorts == (variable.sort,):
                for case in (symbol(variable), ~symbol(variable)):
                    yield f"unless {text(case)}", body | case if weakens else body & ~case


def _find_ghosts(spec: Specification, claims: Sequence[Property]) -> dict[tuple[Relation, bool], list[str]]:
    """Return the properties that read a history variable only in their conclusion (True), or only in their premise."""
    found: dict[tuple[Relation, bool], list[str]] = {}
    for claim in claims:
        signs = dict.fromkeys(_list_signs(claim.across(_make_primes(spec, claim)), is_positive=True))
        for relation, is_positive in signs:
            if relation.ghost and (relation, not is_positive) not in signs:
                found.setdefault((relation, is_positive), []).append(claim.name)
    return found


def _list_signs(formula: Formula, *, is_positive: bool) -> Iterator[tuple[Relation, bool]]:
    match formula:
        case Holds():
            yield formula.symbol, is_positive
        case Not():
            yield from _list_signs(formula.part, is_positive=not is_positive)
        case And() | Or():
            for part in formula.parts:
                yield from _list_signs(part, is_positive=is_positive)
        case Quantified():
            yield from _list_signs(formula.body, is_positive=is_positive)


def _make_primes(spec: Specification, claim: Property) -> dict[Any, Update]:
    """Return new symbols for the next state, if the property is about steps."""
    return {symbol: prime(symbol) for symbol in spec.symbols if claim.kind is Kind.STEP and not symbol.rigid}


def _restore_after(formula: Formula, primes: dict[Any, Update]) -> Callable[..., Formula]:
    """Return the body of a property of steps, given its formula over the symbols of both states."""

    def build(*arguments: Any) -> Any:
        after = arguments[-1]
        updates = {primed.symbol: Update(places, after(symbol(*places))) for symbol, (places, primed) in primes.items()}
        return substitute(formula, {}, updates)

    return build


def _list_axioms(spec: Specification) -> dict[str, Formula]:
    return {f"axiom {name}": axiom.formula for name, axiom in spec.axioms.items()}
