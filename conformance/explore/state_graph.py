"""Builds the state graph of a small model for liveness checks, by a breadth-first search in plain Python.

refinement/ looks in this graph for fair runs that never reach a goal (fair_graph.py). The graph can also be limited to the
states of one path. Unlike explored_graph.py, which serves large models, it includes the moves that a bound has cut off, so a
run that is only stuck at a bound can be told from a real counterexample.
"""

from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from kubeproof.conformance.explore import plain
from kubeproof.conformance.explore.fair_graph import OUTSIDE, Edges, FairGraph, FairRun, Runs
from kubeproof.conformance.explore.graph import Way
from kubeproof.conformance.explore.interning import Interned
from kubeproof.conformance.explore.liveness import Lasso
from kubeproof.conformance.explore.plain import GlobalState, Move
from kubeproof.conformance.explore.system import Action, Event, Local, Message, Model, Step, System, Transition, list_budget_names
from kubeproof.conformance.run.limits import Limits


class Edge(NamedTuple):
    """A row of `Edges`. `steps` are the numbers of its local steps. A move that a bound has `dropped` has no action."""

    source: int
    target: int
    fairness_class: int
    is_fault: bool
    action: Action | None = None
    steps: tuple[int, ...] = ()
    dropped: str = ""


class _Memoized:
    """A system that computes each step once, and whose equal local states are one object."""

    def __init__(self, system: System, known: Iterable[Transition]) -> None:
        self._system = system
        self.values = Interned[Hashable]()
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
            self._numbers[id(value)] = value, self.values.number(value)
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


class StateGraph(FairGraph):
    """All reachable states in breadth-first order, or only those of a `way`. `known` steps are not computed again.

    Raises LimitReached.
    """

    def __init__(self, model: Model, limits: Limits, known: Iterable[Transition] = (), way: Way | None = None) -> None:
        self._system = _Memoized(model.system, known)
        self._model = replace(model, system=self._system)
        self.states: list[GlobalState] = []
        self.moves: list[Edge] = []
        self.steps = []
        self._state_numbers: dict[Hashable, int] = {}
        self._step_numbers: dict[tuple[int, int, int], int] = {}
        self._classes: dict[Hashable, int] = {}
        self._add(plain.make_initial_state(model))
        for _, state in way or ():
            self._add(state)
        for source, state in enumerate(self.states):
            limits.check()
            self.moves += self._expand(source, state, may_grow=way is None)
        self.rows = np.array([[*map(self._system.number, state.locals)] for state in self.states], np.int32)
        columns = np.array([(*move[:4], bool(move.dropped)) for move in self.moves], np.int32).reshape(-1, 5).T.copy()
        self.edges = Edges(columns[0], columns[1], columns[2], columns[3] != 0, columns[4] != 0)
        uses = np.array([(edge, step) for edge, move in enumerate(self.moves) for step in move.steps], np.int32).reshape(-1, 2)
        self.uses = uses[:, 0], uses[:, 1]

    def number(self, _component: int, local: Local) -> int:
        return self._system.number(local)

    def get_local(self, number: int) -> Local:
        return self._system.values.values[number]

    def name_bound(self, state: int) -> str | None:
        return next((move.dropped for move in self.moves if move.source == state and move.dropped and not move.is_fault), None)

    def make_lasso(self, run: FairRun, runs: Runs) -> Lasso:
        entry = [self.moves[edge] for edge in self.choose_edges(run.entry, runs)]
        loop = [self.moves[edge] for edge in self.choose_edges(run.loop, runs)]
        prefix = self._find_path_to(run.entry[0]) + entry
        return Lasso(self._list_actions(prefix), self._list_actions(loop))

    def _list_actions(self, edges: Iterable[Edge]) -> Way:
        return [(edge.action, self.states[edge.target]) for edge in edges if edge.action]

    def _make_key(self, state: GlobalState) -> Hashable:
        messages = GlobalState((), state.messages, ()) if state.messages else None
        return *map(self._system.number, state.locals), messages, state.budgets

    def _add(self, state: GlobalState) -> int:
        number = self._state_numbers.setdefault(self._make_key(state), len(self.states))
        if number == len(self.states):
            self.states.append(state)
        return number

    def _expand(self, source: int, state: GlobalState, *, may_grow: bool) -> Iterator[Edge]:
        for move in plain.generate_moves(self._model, state):
            reached = plain.attempt(self._model, state, move)
            if reached is None:
                continue
            is_fault = any(budget != self._model.time_budget for budget in list_budget_names(move.costs))
            if isinstance(reached, str):
                # A system that keeps its own budgets reports one that is used up as a bound.
                is_fault |= reached in self._model.budgets and reached != self._model.time_budget
                yield Edge(source, OUTSIDE, self._classify(state, move), is_fault, dropped=reached)
                continue
            action, after = reached
            target = self._add(after) if may_grow else self._state_numbers.get(self._make_key(after), OUTSIDE)
            yield Edge(source, target, self._classify(state, move), is_fault, action, (*self._number_steps(state, action),))

    def _classify(self, state: GlobalState, move: Move) -> int:
        classify = self._model.classify
        events = [(component, self._system.number(classify(state.locals[component], event))) for component, event in move.events]
        return self._classes.setdefault((move.name, move.under_way, *events), len(self._classes))

    def _number_steps(self, state: GlobalState, action: Action) -> Iterator[int]:
        locals_ = [*state.locals]
        for component, cause, step in action.taken:
            key = component, self._system.number(locals_[component]), self._system.number(cause)
            if key not in self._step_numbers:
                self._step_numbers[key] = len(self.steps)
                self.steps.append((component, locals_[component], cause, step))
            yield self._step_numbers[key]
            locals_[component] = step.state

    def _find_path_to(self, state: int) -> list[Edge]:
        """Return a shortest path. Edges are in the order of their sources, so the first one to a state has found it."""
        first_edges = {edge.target: edge for edge in reversed(self.moves)}
        path: list[Edge] = []
        while state:
            path.append(first_edges[state])
            state = path[-1].source
        return path[::-1]
