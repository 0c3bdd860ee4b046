"""Random walks for models that are too large to exhaust. They prove nothing, but every violation found is real.

Each walk has a random weight for each kind of event of each component, and for each link (swarm testing: Groce et al., ISSTA
2012). In some walks a component therefore hardly ever times out, in others the messages on one link are slow. Counterexamples
are shrunk: first, steps are left out as long as the property is still violated (delta debugging, by halves); then a search
around the path's states looks for shorter paths between them.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Hashable, Iterable, Iterator
from dataclasses import replace
from itertools import combinations
from random import Random
from typing import NamedTuple

from kubeproof.conformance.explore.graph import Way
from kubeproof.conformance.explore.interning import Interned, Remembered
from kubeproof.conformance.explore.plain import RECEIVE, GlobalState, Move, attempt, broken, first_state, is_inside, moves, take
from kubeproof.conformance.explore.predicates import has_result, size_of
from kubeproof.conformance.explore.system import Action, Event, Local, Message, Model, Property, Step, System
from kubeproof.conformance.run.limits import LimitReached, Limits

LIKINGS = (0.1, 0.3, 1.0, 3.0)
RECEIVED = 3.0
"""The factor by which deliveries are preferred to all other moves."""
LENGTH = 60
"""The maximum number of steps of a walk."""
AROUND = 2_000
"""The number of states visited around each state of a counterexample to find a shorter path."""


class Found(NamedTuple):
    """A property that is violated in the last state of a path, and the number of walks made to find it."""

    property: Property
    way: Way
    walks: int


class Remembering:
    """A system that computes every local step once."""

    def __init__(self, system: System) -> None:
        self.initial = system.initial
        self._events = Remembered[tuple[int, Local], tuple[Event, ...]](lambda at: tuple(system.events(*at)))
        self._steps = Remembered[tuple[int, Local, Event], Step | None](lambda at: system.step(*at))
        self._receives = Remembered[tuple[int, Local, Message], Step | None](lambda at: system.receive(*at))

    def events(self, component: int, state: Local) -> Iterable[Event]:
        return self._events((component, state))

    def step(self, component: int, state: Local, event: Event) -> Step | None:
        return self._steps((component, state, event))

    def receive(self, component: int, state: Local, message: Message) -> Step | None:
        return self._receives((component, state, message))

    @property
    def steps(self) -> int:
        """The number of steps computed."""
        return len(self._steps) + len(self._receives)


class Walker:
    """Walks through a model's states, and shrinks counterexamples.

    `taken` counts the steps of all walks, `dropped` those that they have tried, by the bound or budget that has dropped them.
    """

    def __init__(self, model: Model, seed: int, limits: Limits) -> None:
        self._system = Remembering(model.system)
        self._model = replace(model, system=self._system)
        self._random = Random(seed)
        self._limits = limits
        self._judge = Remembered(self._broken_by)
        self._sizes = sorted({size_of(each, len(model.component_names)) for each in model.always})
        self.taken = 0
        self.dropped: Counter[str] = Counter()

    @property
    def local_steps(self) -> int:
        """The number of local steps that the system has computed."""
        return self._system.steps

    def walk(self, walks: int) -> Found | None:
        """The first violation in this many walks, shrunk; None if there is none. Raises LimitReached."""
        if (wrong := broken(self._model, first_state(self._model))) is not None:
            return Found(wrong, [], 0)
        for number in range(1, walks + 1):
            made = self._walk()
            if made is not None:
                property_, path = made
                return Found(property_, self._way(self._shortened(property_, path)), number)
        return None

    def _walk(self) -> tuple[Property, list[Move]] | None:
        likings: dict[Hashable, float] = {}
        state = first_state(self._model)
        path = list[Move]()
        for _ in range(LENGTH):
            self._limits.check()
            chosen = self._chosen(state, likings)
            if chosen is None:
                return None
            move, (action, state) = chosen
            path.append(move)
            self.taken += 1
            if (wrong := self._broken(state, action)) is not None:
                return wrong, path
        return None

    def _chosen(self, state: GlobalState, likings: dict[Hashable, float]) -> tuple[Move, tuple[Action, GlobalState]] | None:
        """A random enabled move with its action and the state that it leads to; None if there is none."""
        waiting = list(moves(self._model, state))
        weights = [self._liking(move, likings) for move in waiting]
        while waiting:
            place = self._random.choices(range(len(waiting)), weights)[0]
            move = waiting.pop(place)
            weights.pop(place)
            reached = attempt(self._model, state, move)
            if isinstance(reached, str):
                self.dropped[reached] += 1
            elif reached is not None:
                labels = [label for each in reached[0].taken for label in each.step.labels]
                self.dropped.update(label for label in labels if label in self._model.bounds)
                return move, reached
        return None

    def _liking(self, move: Move, likings: dict[Hashable, float]) -> float:
        """The weight of a move in this walk, drawn when it is first needed."""
        whose = _whose(move)
        if whose not in likings:
            likings[whose] = self._random.choice(LIKINGS) * (RECEIVED if move.name == RECEIVE else 1)
        return likings[whose]

    def _broken(self, state: GlobalState, action: Action) -> Property | None:
        """The first property that is violated after an action. Only combinations with a changed component are checked."""
        changed = {each.component for each in action.taken}
        components = range(len(state.locals))
        for size in self._sizes:
            for chosen in combinations(components, size):
                if not changed.isdisjoint(chosen):
                    wrong = self._judge(tuple([state.locals[component] for component in chosen]))
                    if wrong is not None:
                        return wrong
        return None

    def _broken_by(self, chosen: tuple[Local, ...]) -> Property | None:
        everybody = len(self._model.component_names)
        asked = (each for each in self._model.always if size_of(each, everybody) == len(chosen))
        return next((each for each in asked if any(has_result(each, False, [chosen]))), None)

    # ---- shrinking

    def _taken(self, path: Iterable[Move]) -> Iterator[tuple[Move, Action, GlobalState]]:
        """The enabled moves of a path, one after the other, with their actions and the states that they lead to."""
        state = first_state(self._model)
        for move in path:
            if Interned(moves(self._model, state)).get(move) is None:
                continue
            reached = take(self._model, state, move)
            if reached is not None and is_inside(self._model, reached[1]):
                action, state = reached
                yield move, action, state

    def _way(self, path: Iterable[Move]) -> Way:
        return [(action, state) for _, action, state in self._taken(path)]

    def _kept(self, wanted: Property, path: Iterable[Move]) -> list[Move] | None:
        """The moves up to the one that violates the property; None if none does."""
        kept = []
        for move, action, state in self._taken(path):
            kept.append(move)
            if self._broken(state, action) is wanted:
                return kept
        return None

    def _shortened(self, wanted: Property, path: list[Move]) -> list[Move]:
        """Shrink the path until a limit is reached. The violation is reported in any case."""
        for made_shorter in (self._shrunk, self._around):
            try:
                path = made_shorter(wanted, path)
            except LimitReached:
                break
        return path

    def _shrunk(self, wanted: Property, path: list[Move]) -> list[Move]:
        size = max(1, len(path) // 2)
        while size:
            at = 0
            shorter = False
            while at < len(path):
                self._limits.check()
                kept = self._kept(wanted, path[:at] + path[at + size :])
                if kept is not None and len(kept) < len(path):
                    path = kept
                    shorter = True
                else:
                    at += size
            size = size if shorter and size == 1 else size // 2
        return path

    def _around(self, wanted: Property, path: list[Move]) -> list[Move]:
        """Replace parts of the path by shorter ones until none is found nearby."""
        at = 0
        while at < len(path):
            shorter = self._short_cut(wanted, path, at)
            if shorter is None:
                at += 1
            else:
                path = self._shrunk(wanted, shorter)
                at = 0
        return path

    def _short_cut(self, wanted: Property, path: list[Move], at: int) -> list[Move] | None:
        """A shorter path that leaves this one after `at` moves, and returns to it or violates the property itself."""
        states = [first_state(self._model), *(state for _, _, state in self._taken(path))]
        later = {state._replace(budgets=()): place for place, state in enumerate(states) if place > at}
        seen = {states[at]}
        waiting: deque[tuple[GlobalState, tuple[Move, ...]]] = deque([(states[at], ())])
        while waiting and len(seen) < AROUND:
            self._limits.check()
            state, detour = waiting.popleft()
            if at + len(detour) + 1 >= len(path):
                return None
            for move in moves(self._model, state):
                reached = take(self._model, state, move)
                if reached is None or reached[1] in seen or not is_inside(self._model, reached[1]):
                    continue
                made = (*detour, move)
                if self._broken(reached[1], reached[0]) is wanted:
                    return path[:at] + list(made)
                place = later.get(reached[1]._replace(budgets=()), 0)
                if place > at + len(made):
                    kept = self._kept(wanted, path[:at] + list(made) + path[place:])
                    if kept is not None and len(kept) < len(path):
                        return kept
                seen.add(reached[1])
                waiting.append((reached[1], made))
        return None


def _whose(move: Move) -> Hashable:
    """The key of a move's weight: an event's name and components, or a network action's name and link."""
    if move.under_way is None:
        return move.name, *(component for component, _ in move.events)
    return move.name, move.under_way.sender, move.under_way.message.to
