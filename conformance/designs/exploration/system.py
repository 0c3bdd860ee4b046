"""Presents a cluster, its users and the check of its history as one state space for the explorer (explore/whole.py)."""

from collections.abc import Hashable, Iterator, Sequence
from copy import copy
from dataclasses import dataclass, field
from enum import StrEnum
from itertools import chain
from typing import Any, NamedTuple

from kubeproof.conformance.designs.checker.checker import DesignChecker
from kubeproof.conformance.designs.exploration.cluster import Cluster, Fault, FaultKind, Reaction, World
from kubeproof.conformance.designs.exploration.collector import Collection, Collector
from kubeproof.conformance.designs.exploration.controllers import find_controllers
from kubeproof.conformance.designs.exploration.histories import Entry, Histories, History, Summary
from kubeproof.conformance.designs.exploration.samples import Samples
from kubeproof.conformance.designs.exploration.server import Exchange, Server
from kubeproof.conformance.designs.exploration.store import Change, Store
from kubeproof.conformance.designs.exploration.turns import Turns
from kubeproof.conformance.designs.exploration.users import Users, UserStep
from kubeproof.conformance.explore.system import Event, Message, Step
from kubeproof.conformance.systems.kubernetes.logs.facts.owners import COLLECTOR
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.release import Release
from kubeproof.models.typed_store.decisions import FaultClass

START = 1_767_225_600.0
"""2026-01-01T00:00:00Z"""
USER = "a user"
FAULT = "fault"
"""What a step with a fault costs."""
COLLECTIONS_MAX = 10
"""If the collector has work so often in a row, the controller makes garbage as fast as it is removed."""
GOAL_WAITS = 10
"""A goal is missed if it is still false after so many writes that timers have caused."""
_CLASSES = {
    FaultKind.LAG: FaultClass.STALE_CACHE,
    FaultKind.EXPIRY: FaultClass.STALE_CACHE,
    FaultKind.HOLD: FaultClass.STALE_CACHE,
    FaultKind.ERROR: FaultClass.ERROR,
    FaultKind.CRASH: FaultClass.RESTART,
}


class Bounds(NamedTuple):
    """Numbers of steps, of waits for a timer, and of faults. Only a user's step and a fault count as `steps`."""

    steps: int = 0
    waits: int = 0
    faults: int = 0


class Cause(StrEnum):
    """What a step starts with. It is the name of its event."""

    START = "start"
    USER = "user"
    WAIT = "wait"
    COLLECTOR = "collector"
    CRASH = "crash"
    ARRIVAL = "arrival"
    CATCH_UP = "catch up"
    DELIVERY = "delivery"
    EXPIRY = "expiry"


@dataclass(frozen=True, slots=True)
class State:
    """A state of the search. It is the same as another one with the same summary, whatever the rest of its history."""

    world: World
    summary: Summary
    used: Bounds
    history: History = field(compare=False)
    collections: int = 0
    """The number of the collector's steps with which the path ends."""
    unrest: str = ""
    excused: frozenset[str] = frozenset()
    """The hazards that name a fault of the path."""


class Move(NamedTuple):
    """A transition. `subject` is the user's step, the writes of the collector, or the folder of the lagging watch."""

    name: Cause
    after: State
    costs: str | None = None
    beyond: str | None = None
    subject: UserStep | list[Exchange] | str = ""
    reaction: Reaction | None = None


class _Accepted(NamedTuple):
    """A user's step that has changed the store."""

    step: UserStep
    store: Store
    changes: list[Change]
    entries: list[Entry]


class DesignedSystem:
    """The system, whose one component is the whole cluster. The constructor raises InvalidInput."""

    def __init__(self, checker: DesignChecker, samples: Samples, bounds: Bounds, release: Release) -> None:
        controllers = find_controllers(checker.file)
        self.checker = checker
        self.bounds = bounds
        self.actor = controllers[0].name
        self.histories = Histories(checker, self.actor)
        self.accepted: set[str] = set()
        """The intents of the users' steps that the API server has accepted."""
        self.refused: dict[str, tuple[str, str]] = {}
        """For each intent that it has refused, the advice and its first message."""
        self._server = Server(release)
        self.turns = Turns(controllers, self._server, release)
        self._cluster = Cluster(self._server, self.turns)
        self._collector = None if self.actor == COLLECTOR else Collector(self._server, release)
        self._user_steps: dict[tuple[Store, float], list[_Accepted]] = {}
        self._latest: tuple[State, list[Move]] | None = None
        built_in = self._server.bootstrap(START)
        self.users = Users(checker.file, checker.mapping, samples, built_in.list_objects())
        store = self._create_samples(built_in)
        versions = [version for folder in store.folders for version in store.list_versions(folder)]
        creation = Exchange(Request("POST", "/"), Response(201), tuple([Change(None, version) for version in versions]))
        history = self.histories.extend(self.histories.empty, self.histories.read_others((creation,), USER), has_fault=False)
        self._initial = State(World(store, START), history.summary, Bounds(), history)

    def _create_samples(self, store: Store) -> Store:
        def send(request: Request) -> Response:
            nonlocal store
            exchange, store = self._server.serve(store, self._server.find_memo(request), START)
            return exchange.response

        self.users.set_up(send)
        return store

    def with_bounds(self, bounds: Bounds) -> DesignedSystem:
        """Return the system with other bounds. It shares all that is memoized, and the coverage."""
        other = copy(self)
        other.bounds = bounds
        other._latest = None
        return other

    # ---- the interface of the explorer

    def initial(self) -> tuple[State]:
        """Return the state with the samples, before the first leader starts."""
        return (self._initial,)

    def events(self, _component: int, state: Any) -> Iterator[Event]:
        """Yield an event for each move, with its position as the argument."""
        for position, move in enumerate(self._recall_moves(state)):
            yield Event(move.name.value, position, move.costs)

    def step(self, _component: int, state: Any, event: Event) -> Step:
        """Take a move."""
        move = self.find_move(state, event)
        return Step(move.after, beyond=move.beyond)

    def receive(self, _component: int, _state: Any, _message: Message) -> None:
        """There are no messages."""

    def find_move(self, state: State, event: Event) -> Move:
        """Return the move of an event."""
        assert isinstance(event.argument, int)
        return self._recall_moves(state)[event.argument]

    def _recall_moves(self, state: State) -> list[Move]:
        if self._latest is None or self._latest[0] is not state:
            self._latest = state, self.list_moves(state)
        return self._latest[1]

    def split_budgets(self, state: State) -> tuple[Hashable, Sequence[int]]:
        """Return a state without its counts, and what is left of each bound."""
        # The initial state has no leader, like one after a crash. But users cannot act in it.
        rest = state.world, state.summary, state.collections, state.unrest, state == self._initial
        # A state in which a hazard is excused must not stand for one in which it would fail.
        excuses = [name in state.excused for name in self.checker.design.hazards]
        return rest, [-count for count in (*state.used, *excuses)]

    def list_needed_moves(self, state: State) -> list[Move]:
        """Return all moves. The only reduction is that of states with fewer steps left."""
        return self.list_moves(state)

    def list_moves(self, state: State) -> list[Move]:
        """Return what can happen next."""
        if state.unrest:
            return []
        world = state.world
        steps = self.bounds.steps - state.used.steps
        faults = min(steps, self.bounds.faults - state.used.faults)
        cluster = self._cluster
        moves: list[Move] = []
        if world.leader is None:
            moves += self._follow(state, Cause.START, cluster.start(world, faults))
            if not state.used.faults:
                return moves
        moves += self._list_user_moves(state, min(faults, steps - 1)) if steps else [Move(Cause.USER, state, beyond="steps")]
        moves += self._list_waits(state, faults)
        # A stale cache can make the controller replace all that is collected. That ends only with the fault, so once is enough.
        if (world.is_calm or not state.collections) and (collected := self._collect(world)):
            entries, reactions = self._react_to_collector(world, collected, faults)
            moves += self._follow(state, Cause.COLLECTOR, reactions, [*collected[0]], entries)
        if world.held:
            moves += self._follow(state, Cause.ARRIVAL, cluster.land(world, faults))
        if world.leader:
            for folder in sorted(world.lagging):
                moves += self._follow(state, Cause.CATCH_UP, cluster.catch_up(world, folder, faults), folder)
                if faults and sum(change.new.folder == folder for change in world.undelivered) > 1:
                    moves += self._follow(state, Cause.DELIVERY, cluster.deliver_oldest(world, folder, faults), folder)
                    moves += self._follow(state, Cause.EXPIRY, cluster.expire(world, folder, faults), folder)
            if faults:
                moves += self._follow(state, Cause.CRASH, [cluster.crash(world)])
        return moves

    def _list_user_moves(self, state: State, faults: int) -> list[Move]:
        world = state.world
        moves = []
        for step, store, changes, entries in self._list_accepted(world.store, world.now):
            moves += self._follow(state, Cause.USER, self._cluster.notify(world, store, changes, faults), step, entries)
        return moves

    def _list_waits(self, state: State, faults: int) -> list[Move]:
        world = state.world
        if world.leader is None or world.leader.next_time is None:
            return []
        if state.used.waits == self.bounds.waits:
            return [Move(Cause.WAIT, state, beyond="waits")]
        return self._follow(state, Cause.WAIT, self._cluster.wait_for_write(world, faults))

    def _follow(
        self, state: State, cause: Cause, reactions: Sequence[Reaction], subject: Any = "", entries: Sequence[Entry] = ()
    ) -> list[Move]:
        """Return a move for each reaction to a cause, which has these `entries` itself."""
        steps = state.used.steps + (cause is Cause.USER)
        waits = state.used.waits + (cause is Cause.WAIT)
        collections = state.collections + 1 if cause is Cause.COLLECTOR else 0
        fight = "the garbage collector deletes all that it creates" if collections == COLLECTIONS_MAX else ""
        histories = self.histories
        moves = []
        for reaction in reactions:
            faults = state.used.faults + reaction.faults
            history = histories.extend(state.history, [*entries, *histories.read_log(reaction.log)], has_fault=faults > 0)
            used = Bounds(steps + reaction.faults, waits, faults)
            excused = self._find_excused(state, reaction)
            after = State(reaction.world, history.summary, used, history, collections, reaction.unrest or fight, excused)
            moves.append(Move(cause, after, FAULT if reaction.faults else None, None, subject, reaction))
        return moves

    def _find_excused(self, state: State, reaction: Reaction) -> frozenset[str]:
        """Return the hazards that name a fault of the path after a reaction."""
        if not (reaction.faults or reaction.world.is_replaced):
            return state.excused
        classes = {_CLASSES[each.kind] for each in reaction.log if isinstance(each, Fault)}
        if reaction.world.is_replaced:
            classes.add(FaultClass.RESTART)
        return state.excused.union(name for name, hazard in self.checker.design.hazards.items() if hazard.when & classes)

    # ---- other clients

    def _list_accepted(self, store: Store, now: float) -> list[_Accepted]:
        if (store, now) not in self._user_steps:
            steps = self.users.list_steps(store.list_objects(), store.list_removed())
            self._user_steps[store, now] = [taken for step in steps if (taken := self._take(step, store, now))]
        return self._user_steps[store, now]

    def _take(self, step: UserStep, store: Store, now: float) -> _Accepted | None:
        exchanges = []
        for request in step.requests:
            exchange, store = self._server.serve(store, self._server.find_memo(request), now)
            if exchange.response.code >= 400:
                self.refused.setdefault(step.intent, (step.advice, exchange.response.body["message"]))
                return None
            exchanges.append(exchange)
        self.accepted.add(step.intent)
        changes = [change for exchange in exchanges for change in exchange.changes]
        return _Accepted(step, store, changes, self.histories.read_others(tuple(exchanges), USER)) if changes else None

    def _collect(self, world: World) -> Collection | None:
        return self._collector.collect(world.store, world.now) if self._collector else None

    def _react_to_collector(self, world: World, collected: Collection, faults: int) -> tuple[list[Entry], list[Reaction]]:
        exchanges, store = collected
        changes = [change for exchange in exchanges for change in exchange.changes]
        return self.histories.read_others(exchanges, COLLECTOR), self._cluster.notify(world, store, changes, faults)

    # ---- goals

    def misses_goal(self, state: State, name: str) -> bool:
        """Return whether a goal is false in a state without any work, and stays so while only timers fire."""
        if not state.world.is_calm or state.unrest or self._collect(state.world):
            return False
        find_missed = self.histories.find_missed_goals
        if name not in find_missed(state.summary):
            return False
        # Late timers are cheaper, but a controller that counts its passes may need all of them.
        futures = chain.from_iterable(self._foresee(state, is_punctual=each) for each in (False, True))
        return all(name in find_missed(history.summary, is_foreseen=True) for history in futures)

    def _foresee(self, state: State, *, is_punctual: bool) -> Iterator[History]:
        """Yield the history after each step that comes without a user and without a fault."""
        world = state.world
        history = state.history
        for _ in range(GOAL_WAITS):
            entries: list[Entry] = []
            if collected := self._collect(world):
                entries, reactions = self._react_to_collector(world, collected, 0)
            else:
                reactions = self._cluster.wait_for_write(world, 0, is_punctual=is_punctual)
            if not reactions or reactions[0].unrest:
                return
            world = reactions[0].world
            history = self.histories.foresee(history, [*entries, *self.histories.read_log(reactions[0].log)])
            yield history
