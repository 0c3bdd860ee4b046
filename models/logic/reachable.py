"""Searches for runs from an initial state that violate properties. Only the evaluator's replay of a run counts."""

from collections import deque
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import lru_cache, partial
from typing import Any

from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.budgets import Meter, spend
from kubeproof.models.logic.counterexamples import ReadersDisagree
from kubeproof.models.logic.deadline import check_time
from kubeproof.models.logic.evaluator import after, enabled, evaluate, solutions
from kubeproof.models.logic.formulas import FALSE, TRUE, Formula, Real, Variable
from kubeproof.models.logic.grounded import either
from kubeproof.models.logic.rewriting import Updates
from kubeproof.models.logic.satisfiable import Run, Step
from kubeproof.models.logic.specification import Kind, Property, Specification
from kubeproof.models.logic.structures import Structure
from kubeproof.models.logic.unrolling import DeepUnrolling, Sizes, Unrolling, list_sizes

STEPS_MAX = 60
ROUNDS_MAX = 12
STATES_MAX = 50_000
SLICE_S = 0.2
"""The least budget that one call of the solver gets."""
STEP_WORK = 300
"""The cost of one step of the evaluator (budgets.py)."""


@dataclass(frozen=True, slots=True, eq=False)
class ViolatingRun:
    """A run whose end violates a property, for these values of its variables."""

    target: Property
    run: Run
    values: dict[Variable, Any]


@dataclass(frozen=True)
class NeverTaken(Property):
    """The property of steps that none is a certain action, which is known by its updates. A sound protocol violates it."""

    updates: Updates | None = None

    @classmethod
    def of(cls, name: str, action: Action) -> NeverTaken:
        """Create the property for an action."""
        return cls(name, Kind.STEP, f"No step is {action.name}.", (), TRUE, updates=action.updates)

    def across(self, updates: Updates) -> Formula:
        """Return whether a step with these updates is another action."""
        return FALSE if updates is self.updates else TRUE


def find_violation(spec: Specification, run: Run, target: Property) -> ViolatingRun | None:
    """Evaluate a property in the last state of a run, or a property of steps in its last step."""
    if target.kind is not Kind.STEP:
        found = solutions(_negate(target.holds()), target.variables, run.states[-1], {})
    elif run.steps:
        last = run.steps[-1]
        found = solutions(
            _negate(target.across_action(spec.actions[last.action])), target.variables, run.states[-2], last.arguments
        )
    else:
        return None
    return ViolatingRun(target, run, dict(zip(target.variables, min(found), strict=True))) if found else None


@lru_cache(maxsize=1000)  # the evaluator compiles each formula once, by its identity
def _negate(formula: Formula) -> Formula:
    return ~formula


class Instance:
    """The runs of one size. No run of up to `searched` steps violates a property that is still open."""

    def __init__(self, spec: Specification, sizes: Sizes) -> None:
        self.runs = DeepUnrolling(spec, sizes)
        self.searched = -1
        self.spent_s = 0.0
        for formula in spec.initially.values():
            self.runs.assume(self.runs.formula(formula))

    @property
    def is_finished(self) -> bool:
        """Whether longer runs are not worth a search."""
        return self.searched >= STEPS_MAX

    def advance(self, targets: Sequence[Property]) -> Run | None:
        """Search the runs of the next length for a violation, at most as long as all earlier searches together."""
        meter = Meter()
        if self.searched == self.runs.length:
            self._extend()
        try:
            run = self.runs.find([either(map(self.runs.violates, targets))], max(SLICE_S, self.spent_s))
        except TimeoutError:
            return None
        finally:
            self.spent_s += meter.spent_s
        if run is None:
            self.searched = self.runs.length
        return run

    def _extend(self) -> None:
        self.runs.add_step()


class Rounds(Instance):
    """The runs of one size that consist of a few rounds. In a round each action may take a step, in the order of declaration.

    A protocol is mostly declared in the order in which it runs, so a deep bug needs few rounds, and the solver is spared most
    orders of independent steps (as in planning: Rintanen, Heljanko and Niemelä, 2006).
    """

    @property
    def is_finished(self) -> bool:
        """Whether more rounds are not worth a search."""
        return self.searched >= ROUNDS_MAX * (len(self.runs.spec.actions) + 1)

    def advance(self, targets: Sequence[Property]) -> Run | None:
        """Search one more round for a violation, and drop the steps that it does not need."""
        run = super().advance(targets)
        return None if run is None else _shorten(self.runs.spec, run, targets)

    def _extend(self) -> None:
        for action in self.runs.spec.actions.values():
            self.runs.add_step([action], is_optional=True)
        self.runs.add_step(is_optional=True)  # Properties of steps are about the last one.


def _shorten(spec: Specification, run: Run, targets: Sequence[Property]) -> Run:
    """Drop one step after the other, each with the later ones that it enables, as long as a target is violated."""
    for dropped in reversed(range(len(run.steps))):
        shorter = Run(run.initial, run.steps[:dropped])
        for step in run.steps[dropped + 1 :]:
            action = spec.actions[step.action]
            state = shorter.states[-1]
            if all(enabled(action, state, step.arguments).values()):
                shorter = Run(run.initial, (*shorter.steps, replace(step, state=after(action, state, step.arguments))))
        if any(find_violation(spec, shorter, target) for target in targets):
            return _shorten(spec, shorter, targets)
    return run


class Enumeration:
    """The states of one size that are reachable from one initial state, breadth first, by the evaluator alone.

    A solver is slow to rule out all orders of independent steps, so it misses deep bugs even among few states.
    """

    def __init__(self, spec: Specification, sizes: Sizes) -> None:
        self._spec = spec
        self._sizes = sizes
        self._guards = list_finite_guards(spec)
        self._todo: deque[Run] = deque()
        self._visited: set[Hashable] = set()
        self.is_finished = False
        self.spent_s = 0.0

    def advance(self, targets: Sequence[Property]) -> Run | None:
        """Visit states for a slice of work."""
        meter = Meter()
        if not self._visited:
            self._start()
        found = None
        while self._todo and found is None and meter.spent_s < SLICE_S / 4:
            found = self._expand(targets)
        self.is_finished = not self._todo or len(self._visited) > STATES_MAX
        self.spent_s += meter.spent_s
        return found

    def _start(self) -> None:
        states = Unrolling(self._spec, self._sizes)
        with suppress(TimeoutError):
            if start := states.find([*map(states.formula, self._spec.initially.values())], SLICE_S):
                self._visited.add(start.initial.identify())
                self._todo.append(start)

    def _expand(self, targets: Sequence[Property]) -> Run | None:
        """Take all steps from the next state. After a violation that state remains, since it may lead to others."""
        run = self._todo[0]
        for step in list_steps(self._guards, run.states[-1]):
            check_time()
            spend(STEP_WORK)
            longer = Run(run.initial, (*run.steps, step))
            key = step.state.identify()
            is_new = key not in self._visited
            if any(find_violation(self._spec, longer, target) for target in targets if is_new or target.kind is Kind.STEP):
                return longer
            if is_new:
                self._visited.add(key)
                self._todo.append(longer)
        self._todo.popleft()
        return None


def list_finite_guards(spec: Specification) -> dict[Action, Formula]:
    """Return the guard of each action whose arguments can be listed."""
    return {
        action: action.guard() for action in spec.actions.values() if all(each.sort is not Real for each in action.parameters)
    }


def list_steps(guards: Mapping[Action, Formula], state: Structure) -> Iterator[Step]:
    """Yield the steps of these actions from a state, always in the same order."""
    for action, guard in guards.items():
        for elements in sorted(solutions(guard, action.parameters, state, {})):
            arguments = dict(zip(action.parameters, elements, strict=True))
            yield Step(action.name, arguments, after(action, state, arguments))


class Search:
    """Finds a violation of each property that has a short one with few elements.

    All sizes share the budget, so that neither a deep bug nor one that needs many elements is starved by the other kind. Until
    `deepen`, a run is a shortest one from its initial state. Another size or initial state may have a shorter one.
    """

    def __init__(self, spec: Specification, check_limits: Callable[[], None]) -> None:
        self._spec = spec
        self._check_limits = check_limits
        self._instances = [Instance(spec, sizes) for sizes in list_sizes(spec)]
        self._enumerations = [Enumeration(spec, sizes) for sizes in list_sizes(spec)]
        self._rounds: list[Rounds] = []

    @property
    def is_finished(self) -> bool:
        """Whether a further budget would find nothing."""
        return self._choose_instance() is None

    def deepen(self) -> None:
        """From now on, also search for long runs that need not be shortest ones."""
        self._rounds = [Rounds(self._spec, sizes) for sizes in list_sizes(self._spec)]

    def find(self, list_targets: Callable[[], Sequence[Property]], budget_s: float) -> Iterator[ViolatingRun]:
        """Search for some seconds of work; a later call resumes. The targets must lose each violated one, and never gain any."""
        meter = Meter()
        while (targets := list_targets()) and meter.spent_s < budget_s and (instance := self._choose_instance()):
            self._check_limits()
            if (run := instance.advance(targets)) is not None:
                yield from self._confirm(run, targets)

    def _choose_instance(self) -> Instance | Enumeration | None:
        """Prefer small sizes, whose runs are easier to read."""
        kinds: list[Sequence[Instance | Enumeration]] = [self._instances, self._enumerations, self._rounds]
        costs: dict[Instance | Enumeration, float] = {
            instance: (instance.spent_s + 0.02 * place) * (2 + place)
            for searches in kinds
            for place, instance in enumerate(searches)
            if not instance.is_finished
        }
        return min(costs, key=costs.__getitem__, default=None)

    def _confirm(self, run: Run, targets: Sequence[Property]) -> list[ViolatingRun]:
        found = [violation for target in targets if (violation := find_violation(self._spec, run, target))]
        if not found or not all(evaluate(formula, run.initial) for formula in self._spec.initially.values()):
            raise ReadersDisagree(f"{self._spec.name}: the evaluator does not find that the run violates a property")
        return found

    def describe(self) -> str:
        """Say how far the search has come."""
        searched = [instance for instance in self._instances if instance.searched > 0]
        return "; ".join(f"{instance.searched} steps with {instance.runs.described() or 'no elements'}" for instance in searched)


class Searches:
    """A `Search` for each variant of a specification, so that each property is judged under its own hypotheses."""

    def __init__(self, spec: Specification, check_limits: Callable[[], None]) -> None:
        self._spec = spec
        variants = {id(variant): variant for variant in map(spec.select_for, (None, *spec.properties.values()))}
        self._searches = {key: Search(variant, check_limits) for key, variant in variants.items()}

    def select_for(self, target: Property | None) -> Search:
        """Return the search that is responsible for a property."""
        return self._searches[id(self._spec.select_for(target))]

    def deepen(self) -> None:
        """From now on, also search for long runs that need not be shortest ones."""
        for search in self._searches.values():
            search.deepen()

    def find(self, list_targets: Callable[[], Sequence[Property]], budget_s: float) -> Iterator[ViolatingRun]:
        """Like `Search.find`. The variants that have targets share the budget."""

        def list_own(search: Search) -> list[Property]:
            return [target for target in list_targets() if self.select_for(target) is search]

        searches = dict.fromkeys(map(self.select_for, list_targets()))
        for search in searches:
            yield from search.find(partial(list_own, search), budget_s / len(searches))
