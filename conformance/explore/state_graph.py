"""The graph of a small model in the plain semantics, with the local steps of each edge, and the search for fair runs in it."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import pairwise
from typing import NamedTuple

import numpy as np

from kubeproof.conformance.explore import plain
from kubeproof.conformance.explore.compiled.graph import by_source, components, reachable, way_between
from kubeproof.conformance.explore.compiled.tables import Ints
from kubeproof.conformance.explore.fairness import Duty, Marks, duties, fair_component, round_trip
from kubeproof.conformance.explore.graph import Way
from kubeproof.conformance.explore.interning import Interned
from kubeproof.conformance.explore.liveness import Lasso
from kubeproof.conformance.explore.plain import GlobalState, Move
from kubeproof.conformance.explore.system import Action, Event, Local, Message, Model, Step, System, Transition, budgets_of
from kubeproof.conformance.run.limits import Limits

OUTSIDE = -1
"""The target of an edge that leaves the graph."""


class TooLarge(Exception):
    """A graph has more states than it may have."""


class Edge(NamedTuple):
    """A move from a state, both by their numbers. `steps` are the numbers of its local steps.

    A move that a bound has `dropped` has no action. One that takes from a budget `is_fault`, unless that is the budget of time.
    """

    source: int
    target: int
    fairness_class: int
    is_fault: bool
    action: Action | None = None
    steps: tuple[int, ...] = ()
    dropped: str = ""


class Runs(NamedTuple):
    """The runs to look for: from a state in `begin` they stay in `inside` and on `allowed` edges, and return to `recurring`.

    They are weakly fair to the `obligatory` edges. A run that ends counts as staying in its last state forever.
    """

    begin: Marks
    inside: Marks
    recurring: Marks
    allowed: Marks
    obligatory: Marks


class _Memoized:
    """A system that computes each step once, and whose equal local states are one object."""

    def __init__(self, system: System, known: Iterable[Transition]) -> None:
        self._system = system
        self._values = Interned[Hashable]()
        self._numbers: dict[int, tuple[Hashable, int]] = {}
        self._events: dict[tuple[int, int], list[Event]] = {}
        self._steps: dict[tuple[int, int, int], Step | None] = {}
        for component, state, cause, step in known:
            # The explorer does not keep the arguments of events, so only its deliveries can be looked up.
            if isinstance(cause, Message):
                self._steps[component, self.number(state), self.number(cause)] = step

    def number(self, value: Hashable) -> int:
        """Return the number of a local state, an event or a message. Each object is hashed only once."""
        if id(value) not in self._numbers:
            self._numbers[id(value)] = value, self._values.number(value)
        return self._numbers[id(value)][1]

    def initial(self) -> Sequence[Local]:
        return self._system.initial()

    def events(self, component: int, state: Local) -> list[Event]:
        key = component, self.number(state)
        if key not in self._events:
            self._events[key] = [*self._system.events(component, state)]
        return self._events[key]

    def step(self, component: int, state: Local, event: Event) -> Step | None:
        key = component, self.number(state), self.number(event)
        if key not in self._steps:
            self._steps[key] = self._system.step(component, state, event)
        return self._steps[key]

    def receive(self, component: int, state: Local, message: Message) -> Step | None:
        key = component, self.number(state), self.number(message)
        if key not in self._steps:
            self._steps[key] = self._system.receive(component, state, message)
        return self._steps[key]


class StateGraph:
    """States in breadth-first order, the edges from them, and the local steps of these. `known` steps are not computed again.

    Fairness is finer than that of `Eventually`: events with different arguments, such as two keys of a work queue, are different
    classes.
    """

    def __init__(self, model: Model, known: Iterable[Transition] = ()) -> None:
        self._system = _Memoized(model.system, known)
        self._model = replace(model, system=self._system)
        self.states: list[GlobalState] = []
        self.edges: list[Edge] = []
        self.steps: list[Transition] = []
        self._state_numbers: dict[Hashable, int] = {}
        self._step_numbers: dict[tuple[int, int, int], int] = {}
        self._classes: dict[Hashable, int] = {}
        self._add(plain.first_state(model))

    def explore(self, limits: Limits, states_max: int) -> None:
        """Add all reachable states. Raises TooLarge or LimitReached."""
        for source, state in enumerate(self.states):
            limits.check()
            if len(self.states) > states_max:
                raise TooLarge
            self.edges += self._expand(source, state, may_grow=True)

    def follow(self, way: Way) -> None:
        """Add only the states of a path."""
        for _, state in way:
            self._add(state)
        for source, state in enumerate(self.states):
            self.edges += self._expand(source, state, may_grow=False)

    def number(self, local: Local) -> int:
        """Return a number that equal local states share."""
        return self._system.number(local)

    def _key(self, state: GlobalState) -> Hashable:
        return *map(self.number, state.locals), GlobalState((), state.messages, ()) if state.messages else None, state.budgets

    def _add(self, state: GlobalState) -> int:
        number = self._state_numbers.setdefault(self._key(state), len(self.states))
        if number == len(self.states):
            self.states.append(state)
        return number

    def _expand(self, source: int, state: GlobalState, *, may_grow: bool) -> Iterator[Edge]:
        for move in plain.moves(self._model, state):
            reached = plain.attempt(self._model, state, move)
            if reached is None:
                continue
            is_fault = any(budget != self._model.time_budget for budget in budgets_of(move.costs))
            if isinstance(reached, str):
                yield Edge(source, OUTSIDE, self._classify(move), is_fault, dropped=reached)
                continue
            action, after = reached
            target = self._add(after) if may_grow else self._state_numbers.get(self._key(after), OUTSIDE)
            yield Edge(source, target, self._classify(move), is_fault, action, (*self._number_steps(state, action),))

    def _classify(self, move: Move) -> int:
        events = [(component, self.number(event)) for component, event in move.events]
        return self._classes.setdefault((move.name, move.under_way, *events), len(self._classes))

    def _number_steps(self, state: GlobalState, action: Action) -> Iterator[int]:
        locals_ = [*state.locals]
        for component, cause, step in action.taken:
            key = component, self.number(locals_[component]), self.number(cause)
            if key not in self._step_numbers:
                self._step_numbers[key] = len(self.steps)
                self.steps.append((component, locals_[component], cause, step))
            yield self._step_numbers[key]
            locals_[component] = step.state

    # ---- fair runs

    @cached_property
    def _columns(self) -> Ints:
        """The sources, targets and fairness classes of the edges."""
        return np.array([edge[:3] for edge in self.edges], np.int32).reshape(-1, 3).T

    def mark_reachable(self, begin: Marks) -> Marks:
        """Return for each state whether it is one of these, or can be reached from one."""
        source, target, _ = self._columns
        first, targets = by_source(source[target != OUTSIDE], target[target != OUTSIDE], len(begin))
        reached: Marks = reachable(first, targets, begin)
        return reached

    def find_fair_run(self, runs: Runs) -> tuple[list[Edge], list[Edge]] | None:
        """Return the edges that lead to the loop of such a run, and those of the loop. There are none if it ends there."""
        source, target, classes = self._columns
        count = len(self.states)
        stays = runs.allowed & (target != OUTSIDE) & runs.inside[source] & runs.inside[target]
        # Each state gets an edge to itself, so that an end is a loop. All edges that a run may not take lead to an extra state.
        every = np.arange(count, dtype=np.int32)
        source = np.concatenate([source, every])
        target = np.concatenate([np.where(stays, target, count), every]).astype(np.int32)
        classes = np.concatenate([np.where(runs.obligatory, classes, -1), np.full(count, -1)]).astype(np.int32)
        first, targets = by_source(source, target, count + 1)
        begin = np.append(runs.begin & runs.inside, False)
        recurring = np.append(runs.recurring, False)
        inside = reachable(first, targets, begin) & np.append(runs.inside, False)
        component = components(first, targets, inside)
        component[~np.isin(component, component[recurring])] = -1
        fair = fair_component(component, source, target, classes) if (component >= 0).any() else None
        if fair is None:
            return None
        members = component == fair
        loop = round_trip(first, targets, members, [*duties(members, source, target, classes), Duty(recurring, set())])
        is_entry = np.arange(count + 1) == loop[0]
        can_enter = reachable(*by_source(target, source, count + 1), is_entry)
        start = loop[0] if begin[loop[0]] else int(np.argmax(begin & can_enter))
        between = [] if start == loop[0] else way_between(first, targets, inside, start, is_entry).tolist()
        # Of parallel edges, the obligatory one is chosen.
        choice = {edge[:2]: edge for edge, is_kept in zip(self.edges, stays, strict=True) if is_kept and edge[0] != edge[1]}
        choice |= {edge[:2]: edge for edge, is_kept in zip(self.edges, stays & runs.obligatory, strict=True) if is_kept}
        way = self._find_way_to(start) + [choice[pair] for pair in pairwise(between)]
        return way, [choice[pair] for pair in pairwise(loop) if pair in choice]

    def _find_way_to(self, state: int) -> list[Edge]:
        """Return a shortest path. Edges are in the order of their sources, so the first one to a state has found it."""
        first_edges = {edge.target: edge for edge in reversed(self.edges)}
        way: list[Edge] = []
        while state:
            way.append(first_edges[state])
            state = way[-1].source
        return way[::-1]

    def make_lasso(self, way: Sequence[Edge], loop: Sequence[Edge]) -> Lasso:
        """Return the run along these edges."""
        return Lasso(*([(edge.action, self.states[edge.target]) for edge in part if edge.action] for part in (way, loop)))
