"""Infinite runs in finite form: a stem from an initial state, then a fair and calm cycle that repeats for ever.

A lasso in which the goal is missed refutes a theorem. An empty cycle stays in its state, which is fair if no class is enabled.
The solver finds a lasso, and the evaluator checks it by the same conditions.

Clocks never return to an earlier value. So a cycle may also add the same amount to a real number in each round, if the solver
proves that all rounds are alike in everything else.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import product
from typing import Any, NamedTuple

import z3

from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.counterexamples import ReadersDisagree
from kubeproof.models.logic.evaluator import evaluate
from kubeproof.models.logic.formulas import Formula, Function, Integer, Real, Relation, Sort, Symbol, Variable, number
from kubeproof.models.logic.grounded import Condition, Grounding, Values, either
from kubeproof.models.logic.satisfiable import Run, replay
from kubeproof.models.logic.specification import Script, Specification
from kubeproof.models.logic.structures import Structure
from kubeproof.models.logic.theorems import Shape, Theorem


@dataclass(frozen=True, slots=True, eq=False)
class Lasso:
    """A run whose steps from number `stem` on repeat for ever, with the values of a theorem's variables."""

    run: Run
    stem: int
    values: Mapping[Variable, Any]


class Literal(NamedTuple):
    """A formula about the state with this number, the arguments of the step from it, and these further elements."""

    formula: Formula
    state: int
    elements: Mapping[Variable, Any] = {}


Clause = list[Literal]


def find_lasso(spec: Specification, theorem: Theorem, script: Script, limit_s: float, *, misses: bool = True) -> Lasso | None:
    """Return an admissible run of the script that misses the goal, or None. Raises TimeoutError.

    Unless `misses`, the run only has to lack the goal in some state, so that the theorem says something about it.
    """
    spec = spec.select_for(theorem)
    if not script.fits(spec):
        return None
    grounding = Grounding(spec, script.sizes)
    for formula in (*(axiom.formula for axiom in spec.axioms.values()), *spec.initially.values(), script.given):
        grounding.assume(grounding.formula(formula))
    values = {each: grounding.choose(each, f"variable {position}") for position, each in enumerate(theorem.variables)}
    actions = [spec.actions[name] for name, _ in script.calls()]
    arguments = []
    for state, (action, (_, fixed)) in enumerate(zip(actions, script.calls(), strict=True)):
        step = {each: grounding.choose(each, f"{each.name} at {state}", fixed.get(each.name)) for each in action.parameters}
        grounding.step(action, step, state)
        arguments.append(step)
    stem = len(script.steps)
    clauses = [[Literal(script.ends, stem)], *_list_clauses(spec, theorem, actions, stem, grounding.universes)]
    clauses += _miss_goal(theorem, stem, len(actions)) if misses else [_lack_goal(theorem, len(actions))]
    for clause in clauses:
        grounding.assume(either(_ground(grounding, literal, values, arguments) for literal in clause))
    returns = {symbol: grounding.is_same(symbol, stem, len(actions)) for symbol in spec.symbols}
    model = grounding.solve(limit_s, [*returns.values()])
    if model is None and any(map(is_clock, spec.symbols)):
        model = grounding.solve(limit_s, [same for symbol, same in returns.items() if not is_clock(symbol)])
    if model is None:
        return None
    calls = [(action.name, _read(grounding, model, step)) for action, step in zip(actions, arguments, strict=True)]
    lasso = Lasso(replay(spec, grounding.structure(model, 0), calls), stem, _read(grounding, model, values))
    _validate(spec, lasso, clauses)
    if not list_growing(lasso):
        return lasso
    repeats = any(_repeats(spec, theorem, lasso, script.sizes, misses, shift, limit_s) for shift in _list_shifts(lasso))
    return lasso if repeats else None


def is_counterexample(spec: Specification, theorem: Theorem, lasso: Lasso, sizes: Mapping[str, int], limit_s: float) -> bool:
    """Return whether a given lasso is admissible, can repeat for ever, and misses the goal. Raises TimeoutError."""
    actions = [spec.actions[step.action] for step in lasso.run.steps]
    clauses = [*_list_clauses(spec, theorem, actions, lasso.stem, lasso.run.initial.universes)]
    try:
        _validate(spec, lasso, clauses + _miss_goal(theorem, lasso.stem, len(actions)))
    except ReadersDisagree:
        return False
    if not list_growing(lasso):
        return True
    return any(_repeats(spec, theorem, lasso, sizes, True, shift, limit_s) for shift in _list_shifts(lasso))


def _list_shifts(lasso: Lasso) -> list[Any]:
    """Return by how much real arguments may grow in a round: not at all if they are durations, like a clock if they are times."""
    domains = {each.domain for step in lasso.run.steps[lasso.stem :] for each in step.arguments}
    if domains.isdisjoint((Real, Integer)):
        return [0]
    first = lasso.run.states[lasso.stem].values
    last = lasso.run.states[-1].values
    shifts = {last[clock][at] - first[clock][at] for clock in list_growing(lasso) for at in first[clock]} - {0}
    return [0, *sorted(shift for shift in shifts if Integer not in domains or shift == int(shift))]


def _list_clauses(
    spec: Specification, theorem: Theorem, actions: Sequence[Action], stem: int, universes: Mapping[Sort, Sequence[Any]]
) -> Iterator[Clause]:
    """Yield the conditions under which the cycle is calm and fair."""
    assumptions = theorem.assumptions
    steps = range(stem, len(actions))
    states = steps or [stem]
    for state in steps:
        yield [Literal(assumptions.is_calm(actions[state]), state)]
    for stable in assumptions.stable.values():
        yield from ([Literal(stable.formula, state)] for state in states)
    for action in assumptions.list_fair_actions(spec):
        variables, disabled, taken = assumptions.describe_class(action)
        for elements in product(*(universes[each.sort] for each in variables)):
            class_ = dict(zip(variables, elements, strict=True))
            yield [
                *(Literal(disabled, state, class_) for state in states),
                *(Literal(taken, state, class_) for state in steps if actions[state] is action),
            ]


def _miss_goal(theorem: Theorem, stem: int, end: int) -> list[Clause]:
    misses = [Literal(~theorem.goal, state) for state in range(stem, end + 1)]
    if theorem.shape is Shape.LEADS_TO:
        return [[Literal(theorem.when, stem)], *([literal] for literal in misses)]
    return [misses]


def _lack_goal(theorem: Theorem, end: int) -> Clause:
    return [Literal(theorem.when & ~theorem.goal, state) for state in range(end + 1)]


def is_clock(symbol: Symbol) -> bool:
    """Whether the symbol may grow in each round of a cycle."""
    return isinstance(symbol, Function) and symbol.result is Real and not symbol.rigid


def _ground(grounding: Grounding, literal: Literal, values: Values, arguments: Sequence[Values]) -> Condition:
    of_step = arguments[literal.state] if literal.state < len(arguments) else {}
    return grounding.formula(literal.formula, {**values, **of_step, **_fix(literal.elements)}, literal.state)


def _fix(elements: Mapping[Variable, Any]) -> Values:
    return {each: z3.RealVal(value) if each.sort is Real else [(value, True)] for each, value in elements.items()}


def _read(grounding: Grounding, model: Any, values: Values) -> dict[Variable, Any]:
    return {variable: grounding.chosen(model, cases) for variable, cases in values.items()}


def _validate(spec: Specification, lasso: Lasso, clauses: Sequence[Clause]) -> None:
    """Raise ReadersDisagree unless the evaluator finds that the run starts in an initial state, returns and obeys the clauses."""
    states = lasso.run.states
    arguments = [*(step.arguments for step in lasso.run.steps), {}]

    def holds(literal: Literal) -> bool | None:
        return evaluate(literal.formula, states[literal.state], {**lasso.values, **arguments[literal.state], **literal.elements})

    start = (*(axiom.formula for axiom in spec.axioms.values()), *spec.initially.values())
    obeys = all(evaluate(formula, states[0]) for formula in start) and all(any(map(holds, clause)) for clause in clauses)
    returns = states[lasso.stem].true == states[-1].true and all(map(is_clock, list_growing(lasso)))
    if not (obeys and returns):
        raise ReadersDisagree(f"{spec.name}: the evaluator does not accept the solver's lasso")


def list_growing(lasso: Lasso) -> list[Function]:
    """Return the functions that have other values after a round of the cycle."""
    first = lasso.run.states[lasso.stem]
    last = lasso.run.states[-1]
    return [function for function, values in first.values.items() if values != last.values[function]]


def _repeats(
    spec: Specification, theorem: Theorem, lasso: Lasso, sizes: Mapping[str, int], misses: bool, shift: Any, limit_s: float
) -> bool:
    """Whether, for every k >= 0, round k is possible, obeys the clauses, and adds to each clock what the first round does."""
    grounding = Grounding(spec, sizes)
    rounds = Variable("rounds", Real)
    values = {**_fix(lasso.values), rounds: grounding.choose(rounds, "rounds")}
    grounding.assume(grounding.formula(rounds >= 0, values))
    first = lasso.run.states[lasso.stem]
    last = lasso.run.states[-1]
    for literal in _describe_round(first, last, rounds, 0):
        grounding.assume(_ground(grounding, literal, values, ()))
    cycle = lasso.run.steps[lasso.stem :]
    actions = [spec.actions[step.action] for step in cycle]
    growth = values[rounds] * z3.RealVal(shift)
    arguments = [
        {each: value + growth if each.sort is Real else value for each, value in _fix(step.arguments).items()} for step in cycle
    ]
    clauses = [*_list_clauses(spec, theorem, actions, 0, grounding.universes)]
    for state, action in enumerate(actions):
        grounding.apply(action, arguments[state], state)
        clauses.append([Literal(action.guard(), state)])
    if misses:
        clauses += _miss_goal(theorem, 0, len(cycle))
    clauses += ([literal] for literal in _describe_round(first, last, rounds + 1, len(cycle)))
    conditions = [either(_ground(grounding, literal, values, arguments) for literal in clause) for clause in clauses]
    return grounding.solve(limit_s, [z3.Not(z3.And(conditions))]) is None


def _describe_round(first: Structure, last: Structure, rounds: Any, state: int) -> Iterator[Literal]:
    """Yield that a state is `first`, except that each clock has grown `rounds` times as much as up to `last`."""
    symbols: list[Relation | Function] = [*first.true, *first.values]
    for symbol in symbols:
        variables = [Variable("x", sort) for sort in symbol.sorts]
        atom = symbol(*variables)
        for at in product(*(first.universes[sort] for sort in symbol.sorts)):
            elements = dict(zip(variables, at, strict=True))
            if isinstance(symbol, Relation):
                yield Literal(atom if at in first.true[symbol] else ~atom, state, elements)
            elif symbol.result is Real:
                start = first.values[symbol][at]
                yield Literal(atom == number(start) + rounds * (last.values[symbol][at] - start), state, elements)
            else:
                value = Variable("value", symbol.result)
                yield Literal(atom == value, state, elements | {value: first.values[symbol][at]})
