"""Mistakes that no single declaration reveals: foreign sorts and symbols, and whatever makes a proof vacuous."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from kubeproof.models.logic.formulas import (
    Apply,
    Expression,
    Formula,
    Holds,
    Quantified,
    Real,
    Variable,
    name_of,
)
from kubeproof.models.logic.obligations import FOLLOWS, Obligation
from kubeproof.models.logic.rewriting import free_variables, walk
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.translation import Translator
from kubeproof.models.logic.unbounded import Status, Try, prove
from kubeproof.models.logic.unrolling import Unrolling, list_sizes

QUERY_S = 20.0


class Mistake(Exception):
    """A mistake in a declaration, which is a key of `Specification.origins`."""

    def __init__(self, declaration: str, problem: str) -> None:
        super().__init__(f"{declaration}: {problem}" if declaration else problem)
        self.declaration = declaration


def require_well_formed(spec: Specification) -> None:
    """Raise Mistake unless all readers can read the specification."""
    for symbol in spec.symbols:
        if Real in symbol.sorts:
            raise Mistake(f"symbol {symbol.name}", "expected no argument of sort real; declare a sort with ordered=True")
    for declaration, variables, expression in _list_expressions(spec):
        for part in walk(expression):
            if isinstance(part, Apply | Holds) and part.symbol not in spec.symbols:
                raise Mistake(declaration, f"{part.symbol.name} belongs to another specification than {spec.name}")
            if isinstance(part, Quantified):
                _require_finite(spec, declaration, part.variables)
        if unbound := free_variables(expression) - frozenset(variables):
            names = ", ".join(sorted(variable.name for variable in unbound))
            raise Mistake(declaration, f"{names} belongs to another declaration: make it a parameter, or use forall")
    for action in spec.actions.values():
        _require_listed(spec, f"action {action.name}", action.parameters)
    for each in spec.properties.values():
        _require_finite(spec, f"property {each.name}", each.variables)


def _require_listed(spec: Specification, declaration: str, variables: Sequence[Variable]) -> None:
    for variable in variables:
        if variable.sort not in spec.sorts:
            sort = getattr(variable.sort, "__name__", variable.sort)
            raise Mistake(declaration, f"{spec.name} does not list {sort}, the sort of {variable.name}")


def _require_finite(spec: Specification, declaration: str, variables: Sequence[Variable]) -> None:
    _require_listed(spec, declaration, variables)
    for variable in variables:
        if variable.sort is Real:
            problem = f"{variable.name} ranges over all of {name_of(Real)}; use a sort with ordered=True, or a constant"
            raise Mistake(declaration, problem)


def _list_expressions(spec: Specification) -> Iterator[tuple[str, Sequence[Variable], Expression]]:
    """Yield each formula and term with its declaration, and the variables that it may use."""
    yield from ((f"axiom {name}", (), axiom.formula) for name, axiom in spec.axioms.items())
    yield from ((f"init {name}", (), formula) for name, formula in spec.initially.items())
    for name, action in spec.actions.items():
        yield from ((f"action {name}", action.parameters, guard) for guard in action.guards.values())
        for symbol, (parameters, body) in action.updates.items():
            if symbol not in spec.symbols:
                raise Mistake(f"action {name}", f"{symbol.name} belongs to another specification than {spec.name}")
            yield f"action {name}", (*action.parameters, *parameters), body
    for name, each in spec.properties.items():
        body = each.across({})
        if not isinstance(body, Formula):
            raise Mistake(f"property {name}", f"expected it to return a formula, got {body!r}")
        yield f"property {name}", each.variables, body


def require_substance(spec: Specification) -> None:
    """Raise Mistake if a proof would say nothing about the protocol. Raises TimeoutError."""
    if not spec.properties and not spec.theorems:
        raise Mistake("", f"{spec.name} has nothing to prove: declare a property with the decorator `invariant`")
    if not spec.actions:
        raise Mistake("", f"nothing ever happens in {spec.name}: declare a step with the decorator `action`")
    if not spec.initially:
        raise Mistake("", f"{spec.name} may start in any state: say with `init` in which it starts")
    _require_start(spec)
    for action in spec.actions.values():
        # In a theorem, a step without an effect may stand for an attempt that fails.
        if not action.updates and not spec.theorems:
            raise Mistake(f"action {action.name}", "it changes nothing: state its effect with do.add, do.remove or do.assign")
    for each in spec.invariants():
        valid = Obligation(FOLLOWS, each.name, each.variables, {}, each.holds())
        if prove(valid, Translator(), [Try(0.2)]).status is Status.PROVED:
            raise Mistake(f"property {each.name}", "it is true in every state, reachable or not, so it says nothing")


def _require_start(spec: Specification) -> None:
    """Name the first axiom or initial condition with which no state of any size remains."""
    conditions = {f"axiom {name}": axiom.formula for name, axiom in spec.axioms.items()}
    conditions |= {f"init {name}": formula for name, formula in spec.initially.items()}
    satisfied = 0
    for sizes in list_sizes(spec):
        states = Unrolling(replace(spec, axioms={}), sizes)
        for count, formula in enumerate(conditions.values(), start=1):
            states.assume(states.formula(formula))
            if states.find([], QUERY_S) is None:
                break
            satisfied = max(satisfied, count)
        else:
            return
    problem = "no state satisfies it and the conditions before it, so all would hold vacuously"
    raise Mistake([*conditions][satisfied], f"{problem} (tried up to {states.described()}; `universes` adds sizes)")
