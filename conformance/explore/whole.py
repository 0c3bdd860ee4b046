"""A breadth-first search in plain Python for models with a single component, whose state is the whole system
(`Model.is_whole`).

The compiled search (explorer.py) gains its speed by caching the steps of each component and combining them. With one component
there is nothing to combine, so this search is faster, and it does not wait for the compiler. It visits the same states in the
same levels, and compares whole states instead of hashes. It checks invariants, witnesses and `recoverable` properties.
"""

from __future__ import annotations

from array import array
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Protocol, cast

import numpy as np

from kubeproof.conformance.explore.explorer import Statistics
from kubeproof.conformance.explore.graph import Way, replay_states
from kubeproof.conformance.explore.judge import Broken
from kubeproof.conformance.explore.liveness import Lasso, NotReached
from kubeproof.conformance.explore.plain import GlobalState, make_initial_state
from kubeproof.conformance.explore.predicates import evaluate_predicate
from kubeproof.conformance.explore.system import Costs, Local, Model, Property, Recoverable, Transition, list_budget_names
from kubeproof.conformance.run.collector import pause_collector
from kubeproof.conformance.run.limits import Limits

CHECK_EVERY = 256


class Move(Protocol):
    """An event with its step."""

    @property
    def name(self) -> str:
        """The name of the event."""

    @property
    def costs(self) -> Costs:
        """What the event costs."""

    @property
    def after(self) -> Local:
        """The state that the step leads to."""

    @property
    def beyond(self) -> str | None:
        """The bound that keeps the step from being taken."""


class Whole(Protocol):
    """The extra method that the system of such a model needs. The methods of a `System` would take several calls per step."""

    def list_moves(self, state: Any) -> Sequence[Move]:
        """Return all events of a state with their steps."""


class WholeExploration:
    """A search that offers the same results as an `Exploration`. `progress` is called after every level."""

    def __init__(self, model: Model, limits: Limits, progress: Callable[[Any], object] | None = None) -> None:
        unsupported = (
            model.symmetry or model.eventually or model.may_end or model.joint_events or model.messages_max or model.labels
        )
        if unsupported or len(model.component_names) != 1 or any(limit is not None for limit in model.budgets.values()):
            raise ValueError("is_whole: expected one component that keeps its own budgets, and only safety and recovery")
        self.model = model
        self.statistics = Statistics()
        self.witnessed: dict[str, int] = {}
        self.applies: dict[str, bool] = {}
        self._limits = limits
        self._progress = progress
        self._states: list[Local] = []
        self._numbers: dict[Local, int] = {}
        self._parents = array("i")
        self._edges = defaultdict[tuple[str, Costs], "array[int]"](lambda: array("q"))
        """By the name of an event and what it costs: for each edge, the source in the upper 32 bits and the target."""
        self._expanded = 0
        self._witnesses: dict[str, int] = {}

    def run(self) -> None:
        """Explore all states and check all properties. Raises Broken for the first that does not hold, or LimitReached."""
        (first,) = self.model.system.initial()
        self._states = [first]
        self._numbers = {first: 0}
        self._parents = array("i", [0])
        with pause_collector():
            while self._expanded < len(self._states):
                self._check_level()
                self._expand_level()
            for wanted in self.model.recoverable:
                self._limits.check()
                self._check_recoverable(wanted)

    def find_path_to(self, number: int) -> Way:
        """Return a shortest path to the state with this number, replayed by the system."""
        chain = [number]
        while chain[-1]:
            chain.append(self._parents[chain[-1]])
        budgets = make_initial_state(self.model).budgets
        return replay_states(self.model, (GlobalState((self._states[state],), (), budgets) for state in reversed(chain)))

    def find_path_to_witness(self, id_: str) -> Way:
        """Return a shortest path to a state in which a situation was `witnessed`."""
        return self.find_path_to(self._witnesses[id_])

    def coverage(self) -> tuple[Counter[str], Counter[str]]:
        """Return the number of times that each kind of event was taken, and no labels, as moves have none."""
        events = Counter[str]()
        for (name, _), edges in self._edges.items():
            events[name] += len(edges)
        return events, Counter()

    def taken_steps(self) -> Iterator[Transition]:
        """Yield each step that was taken. They are not kept, so the system computes them again."""
        system = self.model.system
        for state in self._states[: self._expanded]:
            for event in system.events(0, state):
                if (step := system.step(0, state, event)) is not None and step.beyond is None:
                    yield 0, state, event, step

    def collision_probability(self) -> float:
        """Return 0, since whole states are compared."""
        return 0.0

    def _check_level(self) -> None:
        """Count the states that the last level has found, and check them."""
        statistics = self.statistics
        model = self.model
        level = [(state,) for state in self._states[self._expanded :]]
        statistics.levels.append(len(level))
        statistics.distinct = len(self._states)
        statistics.depth = len(statistics.levels) - 1

        def find_first_state(wanted: Property, result: bool) -> int | None:
            values = evaluate_predicate(wanted.id, wanted.holds, level)
            return self._expanded + values.index(result) if result in values else None

        for situation in (*model.sometimes, *model.observable):
            if situation.id in self.witnessed:
                continue
            # The function of an `observable` returns False where the situation occurs, and that of a `sometimes` True.
            number = find_first_state(situation, situation not in model.observable)
            if number is not None:
                self.witnessed[situation.id] = statistics.depth
                self._witnesses[situation.id] = number
        violations = []
        for index, invariant in enumerate(model.always):
            if (number := find_first_state(invariant, False)) is not None:
                violations.append((number, index))
        if violations:
            number, index = min(violations)
            raise Broken(model.always[index], statistics.depth, number)
        if self._progress is not None:
            self._progress(self)

    def _expand_level(self) -> None:
        system = cast(Whole, self.model.system)
        statistics = self.statistics
        states = self._states
        numbers = self._numbers
        edges = self._edges
        parents = self._parents
        for source in range(self._expanded, len(states)):
            if not source % CHECK_EVERY:
                self._update_statistics()
                self._limits.check()
            moves = system.list_moves(states[source])
            for move in moves:
                if move.beyond is not None:
                    statistics.dropped[move.beyond] = statistics.dropped.get(move.beyond, 0) + 1
                    continue
                new = len(states)
                target = numbers.setdefault(move.after, new)
                if target == new:
                    states.append(move.after)
                    parents.append(source)
                edges[move.name, move.costs].append(source << 32 | target)
            if not moves:
                statistics.ends += 1
            self._expanded = source + 1
        self._update_statistics()

    def _update_statistics(self) -> None:
        statistics = self.statistics
        statistics.distinct = len(self._states)
        statistics.outside = sum(statistics.dropped.values())
        statistics.generated = sum(map(len, self._edges.values()))

    def _check_recoverable(self, wanted: Recoverable) -> None:
        """Raise NotReached if there is a state from which the goal is unreachable."""
        allowed = [edges for (_, costs), edges in self._edges.items() if {*wanted.without}.isdisjoint(list_budget_names(costs))]
        pairs = np.concatenate([np.empty(0, np.int64), *map(np.asarray, allowed)])
        source = (pairs >> 32).astype(np.intc)
        target = pairs.astype(np.intc)
        states = [(state,) for state in self._states]
        reaches = np.array(evaluate_predicate(wanted.id, wanted.goal, states))
        is_due = np.array(evaluate_predicate(wanted.id, wanted.when, states))
        # This is a backward search from the goal. An edge is discarded once its source is known to reach the goal.
        while (is_next := reaches[target] & ~reaches[source]).any():
            reaches[source[is_next]] = True
            is_open = ~reaches[source]
            source = source[is_open]
            target = target[is_open]
        if (stuck := is_due & ~reaches).any():
            raise NotReached(wanted, Lasso(self.find_path_to(int(np.argmax(stuck))), []))
        self.applies[wanted.id] = bool(is_due.any())
