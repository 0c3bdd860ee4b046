"""Breadth-first search in plain Python, for a model that `is_whole`: a single component, whose steps are whole transitions.

The compiled search gains its speed by combining local steps. Here there is nothing to combine, so this one is faster, and it
does not wait for the compiler. It visits the same states in the same levels, and compares whole states.
"""

from __future__ import annotations

from array import array
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Protocol, cast

import numpy as np

from kubeproof.conformance.explore.explorer import Statistics
from kubeproof.conformance.explore.graph import Way, replayed
from kubeproof.conformance.explore.judge import Broken
from kubeproof.conformance.explore.liveness import Lasso, NotReached
from kubeproof.conformance.explore.plain import GlobalState, first_state
from kubeproof.conformance.explore.predicates import results
from kubeproof.conformance.explore.system import Costs, Local, Model, Property, Recoverable, Transition, budgets_of
from kubeproof.conformance.run.collector import without_collector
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
    """What the system of a whole model offers besides a `System`'s methods, which would take several calls for each step."""

    def moves(self, state: Any) -> Sequence[Move]:
        """Return all events of a state with their steps."""


class WholeExploration:
    """Has the results of an `Exploration`. `progress` is called after every level."""

    def __init__(self, model: Model, limits: Limits, progress: Callable[[Any], object] | None = None) -> None:
        has_more = model.symmetry or model.eventually or model.may_end or model.joint_events or model.messages_max or model.labels
        if has_more or len(model.component_names) != 1 or any(each is not None for each in model.budgets.values()):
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
        self._states, self._numbers, self._parents = [first], {first: 0}, array("i", [0])
        with without_collector():
            while self._expanded < len(self._states):
                self._begin_level()
                self._expand_level()
            for wanted in self.model.recoverable:
                self._limits.check()
                self._recover(wanted)

    def way_to(self, number: int) -> Way:
        """Return a shortest path to the state with this number, replayed by the system."""
        chain = [number]
        while chain[-1]:
            chain.append(self._parents[chain[-1]])
        budgets = first_state(self.model).budgets
        return replayed(self.model, (GlobalState((self._states[each],), (), budgets) for each in reversed(chain)))

    def way_to_witness(self, id_: str) -> Way:
        """Return a shortest path to a state in which a situation was `witnessed`."""
        return self.way_to(self._witnesses[id_])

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

    def _begin_level(self) -> None:
        """Count the states that the last level has found, and check them."""
        found = self.statistics
        model = self.model
        level = [(each,) for each in self._states[self._expanded :]]
        found.levels.append(len(level))
        found.distinct, found.depth = len(self._states), len(found.levels) - 1

        def first(wanted: Property, result: bool) -> int | None:
            values = results(wanted.id, wanted.holds, level)
            return self._expanded + values.index(result) if result in values else None

        for each in (*model.sometimes, *model.observable):
            if each.id not in self.witnessed and (number := first(each, each not in model.observable)) is not None:
                self.witnessed[each.id] = found.depth
                self._witnesses[each.id] = number
        broken = [(number, at) for at, each in enumerate(model.always) if (number := first(each, False)) is not None]
        if broken:
            number, at = min(broken)
            raise Broken(model.always[at], found.depth, number)
        if self._progress is not None:
            self._progress(self)

    def _expand_level(self) -> None:
        system = cast(Whole, self.model.system)
        found = self.statistics
        states = self._states
        numbers = self._numbers
        edges = self._edges
        parents = self._parents
        for source in range(self._expanded, len(states)):
            if not source % CHECK_EVERY:
                self._count()
                self._limits.check()
            moves = system.moves(states[source])
            for move in moves:
                if move.beyond is not None:
                    found.dropped[move.beyond] = found.dropped.get(move.beyond, 0) + 1
                    continue
                new = len(states)
                target = numbers.setdefault(move.after, new)
                if target == new:
                    states.append(move.after)
                    parents.append(source)
                edges[move.name, move.costs].append(source << 32 | target)
            found.ends += not moves
            self._expanded = source + 1
        self._count()

    def _count(self) -> None:
        found = self.statistics
        found.distinct, found.outside = len(self._states), sum(found.dropped.values())
        found.generated = sum(map(len, self._edges.values()))

    def _recover(self, wanted: Recoverable) -> None:
        """Raise NotReached if there is a state from which the goal is unreachable."""
        allowed = [edges for (_, costs), edges in self._edges.items() if {*wanted.without}.isdisjoint(budgets_of(costs))]
        pairs = np.concatenate([np.empty(0, np.int64), *map(np.asarray, allowed)])
        source = (pairs >> 32).astype(np.intc)
        target = pairs.astype(np.intc)
        states = [(each,) for each in self._states]
        reaches, is_due = (np.array(results(wanted.id, each, states)) for each in (wanted.goal, wanted.when))
        while (is_next := reaches[target] & ~reaches[source]).any():
            reaches[source[is_next]] = True
            is_open = ~reaches[source]
            source = source[is_open]
            target = target[is_open]
        if (stuck := is_due & ~reaches).any():
            raise NotReached(wanted, Lasso(self.way_to(int(np.argmax(stuck))), []))
        self.applies[wanted.id] = bool(is_due.any())
