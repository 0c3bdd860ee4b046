"""Searches for a lasso that refutes a theorem, without a script. The solver proposes one, and `lassos` checks it."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import product

from kubeproof.models.logic.formulas import Variable, conjunction
from kubeproof.models.logic.grounded import Condition, Values, either
from kubeproof.models.logic.lassos import Lasso, find_lasso
from kubeproof.models.logic.rewriting import substitute
from kubeproof.models.logic.specification import Script, Specification
from kubeproof.models.logic.theorems import Shape, Theorem
from kubeproof.models.logic.unrolling import Unrolling, list_sizes

STEPS_MAX = 12
SIZES_MAX = 4
QUERY_S = 2.0


def search_lasso(spec: Specification, theorem: Theorem, budget_s: float, check_limits: Callable[[], None]) -> Lasso | None:
    """Return a short lasso that misses the goal, if one is found within this processor time. Its cycle changes no clock."""
    end = time.process_time() + budget_s
    instances = [Unrolling(spec, sizes) for sizes in list_sizes(spec)[:SIZES_MAX]]
    for runs in instances:
        for formula in spec.initially.values():
            runs.assume(runs.formula(formula))
    for length in range(STEPS_MAX + 1):
        for runs in instances:
            for stem in range(length, -1, -1):
                check_limits()
                if time.process_time() > end:
                    return None
                with suppress(TimeoutError):
                    if lasso := _find(runs, theorem, stem):
                        return lasso
            runs.add_step()
    return None


def _find(runs: Unrolling, theorem: Theorem, stem: int) -> Lasso | None:
    values = {each: runs.choose(each, f"variable {place}") for place, each in enumerate(theorem.variables)}
    run = runs.find([*_list_conditions(runs, theorem, stem, values)], QUERY_S)
    if run is None:
        return None
    names = [step.action for step in run.steps]
    return find_lasso(runs.spec, theorem, Script(names[:stem], runs.sizes, cycle=names[stem:]), QUERY_S)


def _list_conditions(runs: Unrolling, theorem: Theorem, stem: int, values: Values) -> Iterator[Condition]:
    """Yield that the steps after the stem are a calm and fair cycle, which misses the goal."""
    assumptions = theorem.assumptions
    actions = runs.spec.actions
    steps = range(stem, runs.length)
    states = steps or [stem]
    yield from (runs.is_same(symbol, stem, runs.length) for symbol in runs.spec.symbols)
    for state in steps:
        yield either(runs.takes(action, assumptions.is_calm(action), values, state) for action in actions.values())
    for stable in assumptions.stable.values():
        yield from (runs.formula(stable.formula, values, state) for state in states)
    for action in (actions[name] for name in assumptions.fair):
        fresh = {each: Variable(each.name, each.sort) for each in assumptions.class_parameters(action)}
        disabled = ~substitute(assumptions.is_enabled(action), fresh)
        taken = conjunction(assumptions.is_fair(action), *(own == other for own, other in fresh.items()))
        for elements in product(*(runs.universes[each.sort] for each in fresh)):
            here = {**values, **{each: [(element, True)] for each, element in zip(fresh.values(), elements, strict=True)}}
            pauses = either(runs.formula(disabled, here, state) for state in states)
            yield either([pauses, *(runs.takes(action, taken, here, state) for state in steps)])
    misses = [runs.formula(~theorem.goal, values, state) for state in states]
    if theorem.shape is Shape.LEADS_TO:
        yield runs.formula(theorem.when, values, stem)
        yield from misses
    else:
        yield either(misses)
