"""Checks that a model refines a specification, given only a function from its global states to those of the specification.

This is the kind of refinement mapping that users write. Unlike the built-in ones (maps.py), it need not name any actions: they
are found by a small search. Each step of the model must leave the mapped state as it is, or change it as a few actions do. Then
each reachable state of the model maps to a reachable state of the specification, and so satisfies its invariants.
"""

from collections import Counter, deque
from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass, field
from itertools import product
from typing import Any, NamedTuple

from kubeproof.conformance.explore.counterexample import Way
from kubeproof.conformance.explore.plain import GlobalState, generate_successors, make_initial_state
from kubeproof.conformance.explore.system import Action as ModelAction
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.exploration import RefinementCounts
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.evaluator import after, enabled, evaluate
from kubeproof.models.logic.formulas import Integer, Real, Variable
from kubeproof.models.logic.pictures import list_changes, write_state
from kubeproof.models.logic.reals import is_linear, list_test_points
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.structures import Structure

ACTIONS_MAX = 3
"""The maximum number of actions that may explain one step of the model."""


class StateMapping(NamedTuple):
    """A specification, and the state of it that each state of a model stands for."""

    specification: Specification
    abstract: Callable[[GlobalState], Structure]


@dataclass(slots=True)
class Comparison:
    """The number of checked steps, and how many took each action. `way` ends with the first step that has a `problem`."""

    steps: int = 0
    actions: Counter[str] = field(default_factory=Counter)
    problem: str = ""
    way: Way = field(default_factory=list)

    def make_details(self) -> RefinementCounts:
        """Return the details of a result, as a check of local steps has them."""
        refused_by = {self.problem: 1} if self.problem else {}
        return RefinementCounts(self.steps, len(refused_by), dict(self.actions), refused_by)


def compare(mapping: StateMapping, model: Model, limits: Limits) -> Comparison:
    """Check the first state, and all steps within the bounds, breadth first. Raises LimitReached."""
    spec = mapping.specification
    explainer = Explainer(spec, limits)
    comparison = Comparison(actions=Counter(dict.fromkeys(spec.actions, 0)))
    first = make_initial_state(model)
    comparison.problem = _check_start(spec, mapping.abstract(first))
    parents: dict[GlobalState, tuple[GlobalState, ModelAction] | None] = {first: None}
    todo = deque([first])
    while todo and not comparison.problem:
        limits.check()
        state = todo.popleft()
        before = mapping.abstract(state)
        for action, reached in generate_successors(model, state):
            comparison.steps += 1
            later = mapping.abstract(reached)
            if (names := explainer.explain(before, later)) is None:
                comparison.problem = explainer.describe_refusal(before, later)
                comparison.way = [*_trace_back(parents, state), (action, reached)]
                break
            comparison.actions.update(set(names))
            if reached not in parents:
                parents[reached] = state, action
                todo.append(reached)
    return comparison


def _check_start(spec: Specification, state: Structure) -> str:
    conditions = {f"axiom {name}": axiom.formula for name, axiom in spec.axioms.items()}
    conditions |= {f"init {name}": formula for name, formula in spec.initially.items()}
    for name, formula in conditions.items():
        if not evaluate(formula, state):
            return f"the first state violates {name}: {'; '.join(map(str.strip, write_state(spec, state)))}"
    return ""


def _trace_back(parents: dict[GlobalState, tuple[GlobalState, ModelAction] | None], state: GlobalState) -> Way:
    path = []
    while (parent := parents[state]) is not None:
        path.append((parent[1], state))
        state = parent[0]
    return path[::-1]


class Explainer:
    """Finds the actions that lead from one state of the specification to another."""

    def __init__(self, spec: Specification, limits: Limits) -> None:
        self._spec = spec
        self._limits = limits
        self._known: dict[tuple[Hashable, Hashable], tuple[str, ...] | None] = {}

    def explain(self, before: Structure, later: Structure) -> tuple[str, ...] | None:
        """Return the names of the fewest actions: none for a stutter, and None if there are no such actions."""
        key = before.identify(), later.identify()
        if key not in self._known:
            self._known[key] = self._search(before, later)
        return self._known[key]

    def _search(self, before: Structure, later: Structure) -> tuple[str, ...] | None:
        goal = later.identify()
        paths: dict[Hashable, tuple[str, ...]] = {before.identify(): ()}
        todo = deque([(before, paths[before.identify()])])
        while todo and goal not in paths:
            self._limits.check()
            state, path = todo.popleft()
            for action, arguments in self._list_calls(state, later):
                if all(enabled(action, state, arguments).values()):
                    reached = after(action, state, arguments)
                    if (key := reached.identify()) not in paths:
                        paths[key] = (*path, action.name)
                        if len(paths[key]) < ACTIONS_MAX:
                            todo.append((reached, paths[key]))
        return paths.get(goal)

    def describe_refusal(self, before: Structure, later: Structure) -> str:
        """Name the action that has this effect and the guards that forbid it, or else the effect."""
        refusals = []
        for action, arguments in self._list_calls(before, later):
            if after(action, before, arguments).identify() == later.identify():
                failed = [guard for guard, holds in enabled(action, before, arguments).items() if not holds]
                call = f"{action.name}({', '.join(map(str, arguments.values()))})"
                refusals.append((len(failed), f"{call} is not possible: its guard {' and '.join(failed)} does not hold"))
        if refusals:
            return min(refusals)[1]
        if before.universes != later.universes:
            return "the mapping changes the elements of a sort"
        return f"no action explains that now {', '.join(list_changes(self._spec, before, later))}"

    def _list_calls(self, state: Structure, later: Structure) -> Iterator[tuple[Action, dict[Variable, Any]]]:
        """Yield each action with all arguments."""
        for action in self._spec.actions.values():
            choices = [
                _list_numbers(parameter, action, state, later) if parameter.sort is Real else state.universes[parameter.sort]
                for parameter in action.parameters
            ]
            for elements in product(*choices):
                yield action, dict(zip(action.parameters, elements, strict=True))


def _list_numbers(parameter: Variable, action: Action, before: Structure, later: Structure) -> list[Any]:
    """Return each value in either state, the change of each, and for an integer those at which a guard changes."""
    numbers: set[Any] = {0}
    for function, values in before.values.items():
        if function.result is Real:
            for at, old in values.items():
                new = later.values[function].get(at, old)
                numbers |= {old, new, new - old, old - new}
    if parameter.domain is not Integer:
        return sorted(numbers)
    if is_linear(action.guard(), frozenset(action.parameters)):
        numbers.update(list_test_points(parameter, action.guard(), before, {}))
    return sorted(number for number in numbers if number % 1 == 0)
