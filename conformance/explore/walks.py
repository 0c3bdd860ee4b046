"""Random walks for models that are too large to exhaust. They prove nothing, but every violation found is real.

Each walk has a random weight for each kind of event of each component, and for each link (swarm testing: Groce et al., ISSTA
2012). In some walks a component therefore hardly ever times out, in others the messages on one link are slow. Counterexamples
are shrunk: first, steps are omitted as long as the property is still violated (delta debugging, by halves); then a search
around the path's states looks for shorter paths between them.
"""

from collections import Counter, deque
from collections.abc import Hashable, Iterable, Iterator
from dataclasses import replace
from itertools import combinations
from random import Random
from typing import NamedTuple

from kubeproof.conformance.explore.graph import Way
from kubeproof.conformance.explore.interning import Interned, Memoized
from kubeproof.conformance.explore.plain import (
    RECEIVE,
    GlobalState,
    Move,
    attempt,
    find_violated_invariant,
    generate_moves,
    is_within_bounds,
    make_initial_state,
    take,
)
from kubeproof.conformance.explore.predicates import get_arity, has_result
from kubeproof.conformance.explore.system import Action, Event, Local, Message, Model, Property, Step, System
from kubeproof.conformance.run.limits import LimitReached, Limits

WEIGHTS = (0.1, 0.3, 1.0, 3.0)
DELIVERY_FACTOR = 3.0
"""The factor by which deliveries are preferred to all other moves."""
LENGTH = 60
"""The maximum number of steps of a walk."""
SHORTCUT_STATES_MAX = 2_000
"""The number of states visited around each state of a counterexample to find a shorter path."""


class Found(NamedTuple):
    """A property that is violated in the last state of a path, and the number of walks made to find it."""

    property: Property
    way: Way
    walks: int


class MemoizedSystem:
    """A system that computes every local step once."""

    def __init__(self, system: System) -> None:
        self.initial = system.initial
        self._events = Memoized[tuple[int, Local], tuple[Event, ...]](lambda key: tuple(system.events(*key)))
        self._steps = Memoized[tuple[int, Local, Event], Step | None](lambda key: system.step(*key))
        self._receives = Memoized[tuple[int, Local, Message], Step | None](lambda key: system.receive(*key))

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
        self._system = MemoizedSystem(model.system)
        self._model = replace(model, system=self._system)
        self._random = Random(seed)
        self._limits = limits
        self._judge = Memoized(self._check_combination)
        self._sizes = sorted({get_arity(invariant, len(model.component_names)) for invariant in model.always})
        self.taken = 0
        self.dropped: Counter[str] = Counter()

    @property
    def local_steps(self) -> int:
        """The number of local steps that the system has computed."""
        return self._system.steps

    def walk(self, walks: int) -> Found | None:
        """Return the first violation in this many walks, shrunk, or None if there is none. Raises LimitReached."""
        if (violated := find_violated_invariant(self._model, make_initial_state(self._model))) is not None:
            return Found(violated, [], 0)
        for number in range(1, walks + 1):
            violation = self._walk()
            if violation is not None:
                property_, path = violation
                return Found(property_, self._list_actions(self._shrink(property_, path)), number)
        return None

    def _walk(self) -> tuple[Property, list[Move]] | None:
        drawn_weights: dict[Hashable, float] = {}
        state = make_initial_state(self._model)
        path = list[Move]()
        for _ in range(LENGTH):
            self._limits.check()
            chosen = self._choose_move(state, drawn_weights)
            if chosen is None:
                return None
            move, (action, state) = chosen
            path.append(move)
            self.taken += 1
            if (violated := self._find_violation(state, action)) is not None:
                return violated, path
        return None

    def _choose_move(
        self, state: GlobalState, drawn_weights: dict[Hashable, float]
    ) -> tuple[Move, tuple[Action, GlobalState]] | None:
        """Return a random enabled move with its action and the state that it leads to, or None if there is none."""
        candidates = list(generate_moves(self._model, state))
        weights = [self._weigh_move(move, drawn_weights) for move in candidates]
        while candidates:
            index = self._random.choices(range(len(candidates)), weights)[0]
            move = candidates.pop(index)
            weights.pop(index)
            reached = attempt(self._model, state, move)
            if isinstance(reached, str):
                self.dropped[reached] += 1
            elif reached is not None:
                labels = [label for taken in reached[0].taken for label in taken.step.labels]
                self.dropped.update(label for label in labels if label in self._model.bounds)
                return move, reached
        return None

    def _weigh_move(self, move: Move, drawn_weights: dict[Hashable, float]) -> float:
        """Return the weight of a move in this walk, which is drawn when it is first needed."""
        key = _make_weight_key(move)
        if key not in drawn_weights:
            drawn_weights[key] = self._random.choice(WEIGHTS) * (DELIVERY_FACTOR if move.name == RECEIVE else 1)
        return drawn_weights[key]

    def _find_violation(self, state: GlobalState, action: Action) -> Property | None:
        """Return the first property that is violated after an action. Only combinations with a changed component are checked."""
        changed = {taken.component for taken in action.taken}
        components = range(len(state.locals))
        for size in self._sizes:
            for chosen in combinations(components, size):
                if not changed.isdisjoint(chosen):
                    violated = self._judge(tuple([state.locals[component] for component in chosen]))
                    if violated is not None:
                        return violated
        return None

    def _check_combination(self, chosen: tuple[Local, ...]) -> Property | None:
        components = len(self._model.component_names)
        for invariant in self._model.always:
            if get_arity(invariant, components) == len(chosen) and any(has_result(invariant, False, [chosen])):
                return invariant
        return None

    # ---- shrinking

    def _replay(self, path: Iterable[Move]) -> Iterator[tuple[Move, Action, GlobalState]]:
        """Yield the moves of a path with their actions and resulting states. Moves that are no longer enabled are skipped."""
        state = make_initial_state(self._model)
        for move in path:
            if Interned(generate_moves(self._model, state)).get(move) is None:
                continue
            reached = take(self._model, state, move)
            if reached is not None and is_within_bounds(self._model, reached[1]):
                action, state = reached
                yield move, action, state

    def _list_actions(self, path: Iterable[Move]) -> Way:
        return [(action, state) for _, action, state in self._replay(path)]

    def _replay_until_violation(self, wanted: Property, path: Iterable[Move]) -> list[Move] | None:
        """Return the moves up to the one that violates the property, or None if none does."""
        kept = []
        for move, action, state in self._replay(path):
            kept.append(move)
            if self._find_violation(state, action) is wanted:
                return kept
        return None

    def _shrink(self, wanted: Property, path: list[Move]) -> list[Move]:
        """Shrink the path until a limit is reached. The violation is reported in any case."""
        for shorten in (self._omit_moves, self._take_shortcuts):
            try:
                path = shorten(wanted, path)
            except LimitReached:
                break
        return path

    def _omit_moves(self, wanted: Property, path: list[Move]) -> list[Move]:
        """Omit ever smaller ranges of moves while the property is still violated (delta debugging)."""
        size = max(1, len(path) // 2)
        while size:
            at = 0
            shorter = False
            while at < len(path):
                self._limits.check()
                kept = self._replay_until_violation(wanted, path[:at] + path[at + size :])
                if kept is not None and len(kept) < len(path):
                    path = kept
                    shorter = True
                else:
                    at += size
            if size > 1 or not shorter:  # Single moves are tried again until none can be omitted.
                size //= 2
        return path

    def _take_shortcuts(self, wanted: Property, path: list[Move]) -> list[Move]:
        """Replace parts of the path by shorter ones until none is found nearby."""
        at = 0
        while at < len(path):
            shorter = self._find_shortcut(wanted, path, at)
            if shorter is None:
                at += 1
            else:
                path = self._omit_moves(wanted, shorter)
                at = 0
        return path

    def _find_shortcut(self, wanted: Property, path: list[Move], at: int) -> list[Move] | None:
        """Find a shorter path that leaves this one after `at` moves, and returns to it or violates the property itself."""
        states = [make_initial_state(self._model), *(state for _, _, state in self._replay(path))]
        later = {state._replace(budgets=()): position for position, state in enumerate(states) if position > at}
        visited = {states[at]}
        waiting: deque[tuple[GlobalState, tuple[Move, ...]]] = deque([(states[at], ())])
        while waiting and len(visited) < SHORTCUT_STATES_MAX:
            self._limits.check()
            state, detour = waiting.popleft()
            if at + len(detour) + 1 >= len(path):
                return None
            for move in generate_moves(self._model, state):
                reached = take(self._model, state, move)
                if reached is None or reached[1] in visited or not is_within_bounds(self._model, reached[1]):
                    continue
                extended = (*detour, move)
                if self._find_violation(reached[1], reached[0]) is wanted:
                    return path[:at] + list(extended)
                position = later.get(reached[1]._replace(budgets=()), 0)
                if position > at + len(extended):
                    kept = self._replay_until_violation(wanted, path[:at] + list(extended) + path[position:])
                    if kept is not None and len(kept) < len(path):
                        return kept
                visited.add(reached[1])
                waiting.append((reached[1], extended))
        return None


def _make_weight_key(move: Move) -> Hashable:
    """Return the key of a move's weight: an event's name and components, or a network action's name and link."""
    if move.under_way is None:
        return move.name, *(component for component, _ in move.events)
    return move.name, move.under_way.sender, move.under_way.message.to
