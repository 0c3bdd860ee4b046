"""Mistakes that no single declaration reveals: foreign sorts and symbols, and whatever makes a proof vacuous."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import combinations, product

from kubeproof.models.logic.formulas import (
    Apply,
    Count,
    Expression,
    Formula,
    Holds,
    Quantified,
    Real,
    Relation,
    Sort,
    Variable,
    disjunction,
    name_of,
)
from kubeproof.models.logic.obligations import FOLLOWS, Obligation
from kubeproof.models.logic.reals import is_linear
from kubeproof.models.logic.rewriting import (
    closed,
    count,
    free_variables,
    has_count,
    list_free_variables,
    prime,
    substitute,
    symbols_of,
    walk,
)
from kubeproof.models.logic.specification import Property, Specification
from kubeproof.models.logic.theorems import Theorem, Tuples
from kubeproof.models.logic.translation import Translator
from kubeproof.models.logic.unbounded import Status, Try, prove
from kubeproof.models.logic.unrolling import Unrolling, list_sizes

QUERY_S = 20.0
FEW = 4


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
            if isinstance(part, Count):
                if spec.sizes.get(part.size.name) is not part.size:
                    raise Mistake(declaration, f"{part.size.name} belongs to another specification than {spec.name}")
                _require_finite(spec, declaration, (*part.size.parameters, part.member))
            if isinstance(part, Quantified):
                _require_finite(spec, declaration, part.variables)
        if unbound := free_variables(expression) - frozenset(variables):
            names = ", ".join(sorted(variable.name for variable in unbound))
            raise Mistake(declaration, f"{names} belongs to another declaration: make it a parameter, or use forall")
    for action in spec.actions.values():
        _require_listed(spec, f"action {action.name}", action.parameters)
    for each in spec.properties.values():
        _require_finite(spec, f"property {each.name}", each.variables)
    for theorem in spec.theorems.values():
        _require_listed(spec, f"property {theorem.name}", (*theorem.variables, *theorem.chosen))
        for action in (spec.actions[name] for name in theorem.assumptions.fair):
            reals = frozenset(each for each in action.parameters if each.sort is Real)
            if not is_linear(action.guard() & theorem.assumptions.is_fair(action), reals):
                raise Mistake(f"action {action.name}", "expected no product of real parameters in the guards of a fair action")


def _require_listed(spec: Specification, declaration: str, variables: Sequence[Variable]) -> None:
    for variable in variables:
        if variable.sort not in spec.sorts:
            sort = getattr(variable.domain, "__name__", variable.domain)
            raise Mistake(declaration, f"{spec.name} does not list {sort}, the sort of {variable.name}")


def _require_finite(spec: Specification, declaration: str, variables: Sequence[Variable]) -> None:
    _require_listed(spec, declaration, variables)
    for variable in variables:
        if variable.sort is Real:
            problem = (
                f"{variable.name} ranges over all of {name_of(variable.domain)}; use a sort with ordered=True, or a constant"
            )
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
    for name, lemma in spec.lemmas.items():
        yield f"lemma {name}", spec.actions[lemma.action].parameters, lemma.formula
    for name, size in spec.sizes.items():
        yield f"size {name}", size.parameters, count(size, size.parameters)
    for sort, condition in spec.used.items():
        element = Variable("x", sort)
        yield f"in_use {name_of(sort)}", (element,), condition(element)
    for name, witness in spec.witnesses.items():
        yield f"witness {name}", (), witness.reaches & witness.script.given & witness.script.ends
    for name, mutant in spec.mutants.items():
        if mutant.script is not None:
            yield f"mutant {name}", (), mutant.script.given & mutant.script.ends
    for name, theorem in spec.theorems.items():
        # `Liveness` has checked their variables.
        yield from ((f"property {name}", (*free_variables(part),), part) for part in _list_parts(theorem))


def _list_parts(theorem: Theorem) -> Iterator[Expression]:
    assumptions = theorem.assumptions
    yield theorem.when & theorem.goal
    yield from (closed(*part) if isinstance(part, Tuples) else part for part in theorem.rank)
    yield from (condition.formula for condition in theorem.helpful.values() if condition is not None)
    yield from (calm.guard.formula for calm in assumptions.calm.values())
    yield from (fair.only.formula for fair in assumptions.fair.values())
    yield from (stable.formula for stable in assumptions.stable.values())
    if theorem.part is not None:
        yield from (*theorem.part.inputs, *theorem.part.outputs)


def require_substance(spec: Specification) -> None:
    """Raise Mistake if a proof would say nothing about the protocol. Raises TimeoutError."""
    if not spec.properties and not spec.theorems:
        raise Mistake("", f"{spec.name} has nothing to prove: declare a property with the decorator `invariant`")
    if not spec.actions:
        raise Mistake("", f"nothing ever happens in {spec.name}: declare a step with the decorator `action`")
    if not spec.initially and (spec.properties or any(theorem.start is None for theorem in spec.theorems.values())):
        raise Mistake("", f"{spec.name} may start in any state: say with `init` in which it starts")
    _require_start(spec)
    for action in spec.actions.values():
        # In a theorem, a step without an effect may stand for an attempt that fails.
        if not action.updates and not action.may_change_nothing and not spec.theorems:
            raise Mistake(f"action {action.name}", "it changes nothing: state its effect with do.add, do.remove or do.assign")
    primes = {symbol: prime(symbol) for symbol in spec.symbols if not symbol.rigid}
    defined = {name: axiom for definition in spec.definitions.values() for name, axiom in definition.state_axioms().items()}
    for each in spec.properties.values():
        if _follows(each.across(primes), {f"axiom {name}": axiom for name, axiom in defined.items()}):
            raise Mistake(f"property {each.name}", "it is true in every state, reachable or not, so it says nothing")


def _follows(goal: Formula, conditions: Mapping[str, Formula]) -> bool:
    """Whether a short attempt proves the goal from closed formulas."""
    claim = Obligation(FOLLOWS, "", list_free_variables(goal), dict(conditions), goal)
    return prove(claim, Translator(), [Try(0.2)]).status is Status.PROVED


def _list_start_conditions(spec: Specification) -> dict[str, Formula]:
    conditions = {f"axiom {name}": axiom.formula for name, axiom in spec.axioms.items()}
    return conditions | {f"init {name}": formula for name, formula in spec.initially.items()}


def require_elements(spec: Specification) -> None:
    """Raise Mistake if a sort has only one element, or if a condition on the initial state limits it to a few.

    A proof is taken to hold for any number of elements. Conditions on constants alone may list some, as an enumeration does.
    Raises TimeoutError.
    """
    conditions = _list_start_conditions(spec)
    rigid = [name for name, formula in conditions.items() if all(symbol.rigid for symbol in symbols_of(formula))]
    for sort in spec.list_free_sorts():
        for most in range(1, FEW + 1):
            if not _is_limited(spec, conditions, sort, most):
                continue
            given: dict[str, Formula] = {}
            for name in (*rigid, *conditions):
                given[name] = conditions[name]
                if _is_limited(spec, given, sort, most):
                    break
            if most > 1 and name in rigid:
                break
            problem = f"it allows at most {most} {name_of(sort)}, so a proof would say nothing about more"
            raise Mistake(name, problem if name in rigid else f"{problem}; to define a relation, write iff(r(x), ...)")


def _is_limited(spec: Specification, conditions: Mapping[str, Formula], sort: Sort, most: int) -> bool:
    elements = [Variable("x", sort) for _ in range(most + 1)]
    coincide = disjunction(*(one == other for one, other in combinations(elements, 2)))
    if not any(map(has_count, conditions.values())):
        return _follows(coincide, conditions)
    # The prover cannot count elements, but a small universe can.
    for sizes, more in product(list_sizes(spec), (1, 2, 3)):
        states = Unrolling(replace(spec, axioms={}), {**sizes, name_of(sort): max(most + more, sizes[name_of(sort)])})
        if states.find([*map(states.formula, conditions.values())], QUERY_S):
            return False
    return True


def find_unwritten(spec: Specification, claim: Property) -> Relation | None:
    """Return a relation of the property that starts empty, and to which no action adds even without its guards."""
    for symbol in symbols_of(claim.across({})):
        if isinstance(symbol, Relation) and not symbol.rigid:
            variables = tuple(Variable("x", sort) for sort in symbol.sorts)
            empty = closed(variables, ~symbol(*variables))
            steps = (substitute(empty, {}, action.updates) for action in spec.actions.values() if symbol in action.updates)
            if all(_follows(after, {"empty": empty}) for after in steps) and _follows(empty, _list_start_conditions(spec)):
                return symbol
    return None


def _require_start(spec: Specification) -> None:
    """Name the first axiom or initial condition with which no state of any size remains."""
    conditions = _list_start_conditions(spec)
    satisfied = 0
    for sizes in list_sizes(spec):
        states = Unrolling(replace(spec, axioms={}), sizes)
        for number, formula in enumerate(conditions.values(), start=1):
            states.assume(states.formula(formula))
            if states.find([], QUERY_S) is None:
                break
            satisfied = max(satisfied, number)
        else:
            return
    problem = "no state satisfies it and the conditions before it, so all would hold vacuously"
    raise Mistake([*conditions][satisfied], f"{problem} (tried up to {states.described()}; `universes` adds sizes)")
