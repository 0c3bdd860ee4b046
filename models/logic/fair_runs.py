"""Searches for runs that satisfy the assumptions of a theorem, without a script. The solver proposes, and `lassos` checks."""

from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import product

from kubeproof.models.logic.budgets import Meter
from kubeproof.models.logic.grounded import Condition, Values, either
from kubeproof.models.logic.lassos import Lasso, find_lasso, is_clock
from kubeproof.models.logic.specification import Script, Specification
from kubeproof.models.logic.theorems import Shape, Theorem
from kubeproof.models.logic.unrolling import DeepUnrolling, Sizes, Unrolling, list_sizes

STEPS_MAX = 40
CYCLE_MAX = 12
SIZES_MAX = 4
QUERY_S = 2.0


def search_lasso(
    spec: Specification, theorem: Theorem, budget_s: float, check_limits: Callable[[], object], *, misses: bool = True
) -> Lasso | None:
    """Return a short lasso that misses the goal, if one is found within so many seconds of work.

    Unless `misses`, it only has to lack the goal in some state.
    """
    spec = spec.select_for(theorem)
    every = list_sizes(spec)
    searches = [_try_lassos(spec, theorem, sizes, misses) for sizes in every if sizes in (*every[:SIZES_MAX], *spec.universes)]
    meter = Meter()
    while searches:
        for place, search in enumerate([*searches]):
            # Small sizes get more turns: their queries are cheap, and their runs are easier to read.
            for _ in range(max(1, 8 >> place)):
                check_limits()
                if meter.spent_s > budget_s:
                    return None
                try:
                    if lasso := next(search):
                        return lasso
                except StopIteration:
                    searches.remove(search)
                    break
    return None


def _try_lassos(spec: Specification, theorem: Theorem, sizes: Sizes, misses: bool) -> Iterator[Lasso | None]:
    """Yield the result of one query after the other, the shortest runs first."""
    runs = DeepUnrolling(spec, sizes)
    for formula in spec.initially.values():
        runs.assume(runs.formula(formula))
    for length in range(STEPS_MAX + 1):
        for cycle in range(min(length, CYCLE_MAX) + 1):
            lasso = None
            with suppress(TimeoutError):
                lasso = _find(runs, theorem, length - cycle, misses)
            yield lasso
        runs.add_step()


def _find(runs: Unrolling, theorem: Theorem, stem: int, misses: bool) -> Lasso | None:
    values = {each: runs.choose(each, f"variable {place}") for place, each in enumerate(theorem.variables)}
    conditions = [*_list_conditions(runs, theorem, stem, values)]
    if misses:
        conditions += _miss_goal(runs, theorem, stem, values)
    else:
        conditions.append(either(runs.formula(theorem.when & ~theorem.goal, values, state) for state in range(runs.length + 1)))
    returns = {symbol: runs.is_same(symbol, stem, runs.length) for symbol in runs.spec.symbols}
    conditions += [same for symbol, same in returns.items() if not is_clock(symbol)]
    clocks = [same for symbol, same in returns.items() if is_clock(symbol)]
    run = runs.find([*conditions, *clocks], QUERY_S)
    if run is None and clocks:
        run = runs.find(conditions, QUERY_S)
    if run is None:
        return None
    names = [step.action for step in run.steps]
    return find_lasso(runs.spec, theorem, Script(names[:stem], runs.sizes, cycle=names[stem:]), QUERY_S, misses=misses)


def _list_conditions(runs: Unrolling, theorem: Theorem, stem: int, values: Values) -> Iterator[Condition]:
    """Yield that the steps after the stem are calm and fair."""
    assumptions = theorem.assumptions
    actions = runs.spec.actions
    steps = range(stem, runs.length)
    states = steps or [stem]
    for state in steps:
        yield either(runs.takes(action, assumptions.is_calm(action), values, state) for action in actions.values())
    for stable in assumptions.stable.values():
        yield from (runs.formula(stable.formula, values, state) for state in states)
    for action in assumptions.list_fair_actions(runs.spec):
        variables, disabled, taken = assumptions.describe_class(action)
        for elements in product(*(runs.universes[each.sort] for each in variables)):
            here = {**values, **{each: [(element, True)] for each, element in zip(variables, elements, strict=True)}}
            pauses = either(runs.formula(disabled, here, state) for state in states)
            yield either([pauses, *(runs.takes(action, taken, here, state) for state in steps)])


def _miss_goal(runs: Unrolling, theorem: Theorem, stem: int, values: Values) -> list[Condition]:
    misses = [runs.formula(~theorem.goal, values, state) for state in range(stem, runs.length + 1)]
    if theorem.shape is Shape.LEADS_TO:
        return [runs.formula(theorem.when, values, stem), *misses]
    return [either(misses)]
