"""The transitions of the failover model, except for control-plane faults (`faults`).

Normally a component syncs one key atomically, with an up-to-date cache. Users act, and kubelets lose their connection, within
budgets. Asynchrony is bounded too, by the budget `delays`. Each unit of it allows one of two things:

- A sync pauses before one of its writes (BEGIN). The remaining requests arrive one by one after other steps (ARRIVE).
- A controller's cache misses a change. Later it syncs on that stale cache (STALE), or catches up (CATCH_UP).

`Steps.generate_moves` enumerates these for a state. It gets the syncs from `syncs`, and applies them with `effects`.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from functools import cache, lru_cache, partial
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.model.api import Sent
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs
from kubeproof.conformance.systems.kubernetes.model.failover import scopes, shortcuts
from kubeproof.conformance.systems.kubernetes.model.failover import state as states
from kubeproof.conformance.systems.kubernetes.model.failover.components import CAPACITY
from kubeproof.conformance.systems.kubernetes.model.failover.controllers import COLLECTORS, OWNERS, name_collector
from kubeproof.conformance.systems.kubernetes.model.failover.delays import DelayCarrier
from kubeproof.conformance.systems.kubernetes.model.failover.effects import NO_EFFECT, Effect, Outcome, Outcomes, compute_effect
from kubeproof.conformance.systems.kubernetes.model.failover.items import (
    CLOCKS,
    OUTAGES,
    Item,
    Items,
    Renaming,
    intern_value,
    make_clock,
)
from kubeproof.conformance.systems.kubernetes.model.failover.roster import Change
from kubeproof.conformance.systems.kubernetes.model.failover.server import intern_request
from kubeproof.conformance.systems.kubernetes.model.failover.sharing import share
from kubeproof.conformance.systems.kubernetes.model.failover.state import (
    BACKUP,
    CURRENT,
    FORMER,
    Delay,
    Delays,
    Left,
    Past,
    State,
)
from kubeproof.conformance.systems.kubernetes.model.failover.syncs import (
    MANAGER,
    SCHEDULER,
    USER,
    Sync,
    Syncs,
    Task,
    select_relevant,
)
from kubeproof.conformance.systems.kubernetes.model.failover.users import SCALINGS, UPDATES
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import (
    NAME,
    CronJob,
    DeletedReplicaSet,
    Workload,
    select_collection,
)
from kubeproof.conformance.systems.kubernetes.model.objects import READY, create_object
from kubeproof.conformance.systems.kubernetes.model.users import send
from kubeproof.impl.client.requests import NODES
from kubeproof.impl.controllers.job import is_finished

FAULTS = "faults"
DELAYS = "delays"
SYNC = "sync"
BEGIN = "begin a sync"
STALE = "stale sync"
CATCH_UP = "catch up"
ARRIVE = "late request"
EXIT = "exit"
DISCONNECT = "disconnect"
RECONNECT = "reconnect"
TICK = "scheduled time"
NODE_FAULT = "node"
"""The kind of fault that a DISCONNECT is. The other kinds are in `faults`."""
FENCING = "fencing"
"""The fix by which the store rejects all writes of a leader once its successor has started."""
RESOLVES_TIMEOUTS = "resolves_timeouts"
"""The fix by which a client fences off a write that has timed out, and then waits for its cache as after a success."""
FIXES = FENCING, RESOLVES_TIMEOUTS
"""Fixes that would take a change of Kubernetes' API. Unlike those of impl/controllers/fixes.py, only this model has them."""
SCHEDULED_TIMES = 2
"""How many scheduled times of a CronJob are explored."""
_OPERATION_FAULTS = {DISCONNECT: NODE_FAULT}
A_USER = Task(USER)
COLLECTOR_OF_OWNER = Task(name_collector("replicasets"), NAME)


class Move(Struct, frozen=True, gc=False):
    """A transition to the state `after`, with the details for narration. All other fields use the names of the state before.

    - `task` has acted, in the process of this `holder`.
    - `begun` is a delay that starts with the step, and `ended` is one that the step has used.
    - `renamings`, applied in order, lead to the names of `after`.
    - `beyond` names a bound that the step would exceed. Such a step is not taken.
    - `removals` are syncs of kubelets that follow the effect immediately.
    - `fault` is the kind of fault that the move is (`faults.NAMES`), or None for an ordinary step.
    - `change` is that of a move of `maintenance`.
    """

    name: str
    after: State
    task: Task = A_USER
    effect: Effect | None = None
    renamings: tuple[Renaming | None, ...] = ()
    holder: str = CURRENT
    begun: Delay | None = None
    ended: Delay | None = None
    costs: str | None = None
    beyond: str | None = None
    removals: tuple[Effect, ...] = ()
    fault: str | None = None
    change: Change | None = None


class Settings(NamedTuple):
    """The parameters of the cluster and of the search.

    `keepers` are the holders, other than leaders, that can keep old objects before a fault: a stale API server or a backup.
    `allowed` names the budgets that do not start at 0. For `has_shortcuts`, see `shortcuts`. With
    `has_node_faults`, a kubelet that loses its connection takes from the budget of faults once that of outages is used up.
    """

    workload: Workload
    nodes: int
    replicas: int
    lag: int
    has_symmetry: bool
    keepers: tuple[str, ...]
    allowed: frozenset[str]
    has_shortcuts: bool
    fixes: frozenset[str] = frozenset()
    has_node_faults: bool = False


class Steps:
    """Generates the successors of states."""

    def __init__(self, settings: Settings, bugs: Bugs) -> None:
        self.settings = settings
        # As after a scaling, a ReplicaSet without replicas still matters to the strategy Recreate, which waits for its status.
        has_scalings = SCALINGS in settings.allowed or settings.workload.recreates
        self.syncs = share(Syncs, bugs, has_scalings=has_scalings)
        outcomes = partial(share, Outcomes, has_symmetry=settings.has_symmetry)
        self._after_faults = outcomes(self.syncs.find_removals if settings.has_shortcuts else None, keeps_counted=False)
        # A restore brings back pods, and then it matters what their kubelets still know of them.
        self._before_faults = outcomes(None, keeps_counted=True) if BACKUP in settings.keepers else self._after_faults
        self._delays = share(DelayCarrier, self.syncs, settings.lag, has_scalings=has_scalings)
        self._has_garbage = isinstance(settings.workload, DeletedReplicaSet)
        self._unblocked = cache(self._select_unblocked)
        self._operations = cache(self._list_operations)
        self._user_requests = cache(self._send_user_requests)
        self._user_operations = cache(self._charge_operations)
        self._awaited = cache(self.syncs.find_awaited)

    def create_initial_objects(self) -> Items:
        """Return the nodes and the workload, whose pods may run already."""
        workload = self.settings.workload
        items = Items()
        status = {"allocatable": CAPACITY, "conditions": READY}
        for request in workload.create(self.settings.replicas):
            items = self._set_up(items, request)
        for number in range(self.settings.nodes):
            metadata = workload.describe_node(number)
            items = self._set_up(items, create_object(NODES, f"node-{number}", "", metadata=metadata, status=status))
            # Admission taints a new node as not ready, until a controller has seen that it is. It may have been renumbered.
            (new,) = [node for node in select_collection(items, "nodes") if node.value["spec"].get("taints")]
            items = self._set_up(items, send("PATCH", NODES.path("", new.name), {"spec": {"taints": None}}))
        if isinstance(workload, CronJob):
            items = self._before_faults.apply(items, compute_effect((), ((None, make_clock(1)),))).items
        while workload.is_running and (syncs := self.syncs.list_fresh(items)):
            items = self._before_faults.apply(items, syncs[0].effect).items
        return items

    def _set_up(self, items: Items, request: Sent) -> Items:
        effect = self.syncs.send(items, intern_request(request.to_request()))
        if not effect.changed:  # The workload in a Run may have been edited.
            raise InvalidInput("given", None, f"the API server rejects it: {effect.exchanges[0].served.body.value['message']}")
        return self._before_faults.apply(items, effect).items

    def generate_moves(self, state: State) -> list[Move]:
        """Return all moves of a state, except for faults of the control plane."""
        if state.left.delays:
            moves = [*self._generate_delayable_syncs(state)]
        else:
            moves = self._list_atomic_syncs(state)
        for delay in state.delays:
            moves += self._list_delay_moves(state, delay)
        affordable, over_budget = self._user_operations(state.items, state.left)
        for name, costs, effect, left in affordable:
            move = Move(name, replace(state, left=left), A_USER, effect, costs=costs, fault=_OPERATION_FAULTS.get(name))
            moves += self.branch_on_misses(state, move)
        moves += over_budget
        return moves

    def list_enabled_syncs(self, state: State) -> Sequence[Sync]:
        """Return the syncs that the current leaders and the kubelets can start with an up-to-date cache."""
        return [sync for sync, _ in self._list_unblocked(state)]

    def find_cover_key(self, state: State) -> Hashable:
        """Return all that matters in a state, except for the budgets of which more only allows more moves.

        That of delays is not among these, since a recovery may use it. Nor is that of faults if a restore is possible, since
        states omit more after the last one. Lost machines matter only to the next fault.
        """
        past = state.past
        if past.lost_machines and not state.left.faults:
            past = _forget_machines(past)
        faults = state.left.faults if BACKUP in self.settings.keepers else 0
        return state.items, state.delays, past, state.marks, state.left.delays, faults

    def _list_atomic_syncs(self, state: State) -> list[Move]:
        """Return the fresh syncs of a state in which no delay can begin. Most moves are such, so this skips `complete_move`."""
        moves = []
        for (task, effect, _), outcome in self._list_unblocked(state):
            delays, renamings, beyond = self._delays.carry(state.delays, effect, outcome)
            past = state.past
            if effect.successes or past.former:
                past = _update_past(past, effect.successes, 0)
            after = State(outcome.items, delays, state.left, past, effect.breaches)
            moves.append(Move(SYNC, after, task, effect, renamings, CURRENT, None, None, None, beyond, outcome.removals))
        return moves

    def _generate_delayable_syncs(self, state: State) -> Iterator[Move]:
        """Yield each fresh sync as a whole, with each cache that can miss it, and up to each of its writes."""
        has_shortcuts = self.settings.has_shortcuts and self._choose_outcomes(state) is self._after_faults
        for sync, _ in self._list_unblocked(state):
            yield from self.branch_on_misses(state, Move(SYNC, state, sync.task, sync.effect), sync.awaited)
            for effect, rest in split_at_writes(sync.effect):
                if not (has_shortcuts and shortcuts.is_never_delayed(rest[0])):
                    yield self.complete_move(Move(BEGIN, state, sync.task, effect, begun=Delay(CURRENT, sync.task, "", rest)))

    def _list_unblocked(self, state: State) -> Sequence[tuple[Sync, Outcome]]:
        return self._unblocked(state.items, self._choose_outcomes(state), _find_blocked(state.delays, state.past.idle))

    def _select_unblocked(self, items: Items, outcomes: Outcomes, blocked: frozenset[Task | str]) -> list[tuple[Sync, Outcome]]:
        if not blocked:
            return [(sync, outcomes.apply(items, sync.effect)) for sync in self.syncs.list_fresh(items)]
        enabled = self._unblocked(items, outcomes, frozenset())
        return [pair for pair in enabled if pair[0].task not in blocked and pair[0].task.kind not in blocked]

    def _choose_outcomes(self, state: State) -> Outcomes:
        return self._before_faults if state.left.faults else self._after_faults

    def complete_move(self, move: Move, kept: Delay | None = None) -> Move:
        """Apply the effect of a move to its provisional `after`, and charge the budget for a delay that it starts.

        `kept` has the remaining requests of the same sync. They follow the move's own writes, so these do not outdate them. The
        same holds for requests that the move leaves in flight.
        """
        state = move.after
        effect = move.effect
        begun = move.begun
        delays = state.delays
        left = state.left
        past = state.past
        assert effect is not None
        if begun is not None:
            left = _decrement(left, DELAYS)
            if begun.is_in_flight:
                kept = begun
            else:
                delays = (*delays, begun)
        outcome = self._choose_outcomes(state).apply(state.items, effect)
        delays, renamings, beyond = self._delays.carry(delays, effect, outcome, kept, begun is not None)
        if effect.successes or past.former:
            past = _update_past(past, effect.successes, left.delays)
        after = State(outcome.items, delays, left, past, effect.breaches)
        return replace(move, after=after, renamings=renamings, beyond=beyond, removals=outcome.removals)

    def branch_on_misses(
        self, state: State, move: Move, awaited: frozenset[str] = frozenset(), kept: Delay | None = None
    ) -> list[Move]:
        """Return a move, and a variant of it for each cache or backup that can miss its changes."""
        moves = [self.complete_move(move, kept)]
        if move.after.left.delays:
            for missed in self._generate_misses(state, move, awaited):
                moves.append(self.complete_move(replace(move, begun=missed), kept))
        return moves

    def _generate_misses(self, state: State, move: Move, awaited: frozenset[str]) -> Iterator[Delay]:
        """Yield the caches and the backup that can keep the objects from before a move."""
        assert move.effect is not None
        holders = [CURRENT]
        if MANAGER in state.past.former and FENCING not in self.settings.fixes:
            holders.append(FORMER)
        if state.left.faults:
            holders += self.settings.keepers
        if _finishes_job(move.effect):
            awaited |= {"jobs"}
        for task, collection, items in _find_affected_caches(state.items, move.effect, has_garbage=self._has_garbage):
            for holder in holders:
                # A controller with expectations cannot miss its own write, and each holder has at most one delay per task.
                is_awaited = holder == move.holder and task == move.task and collection in awaited
                is_busy = any(delay.holder == holder and delay.task == task for delay in state.delays)
                if holder != BACKUP and not is_awaited and not is_busy:
                    yield Delay(holder, task, collection, items)
        if BACKUP in holders and move.effect.exchanges and all(delay.holder != BACKUP for delay in state.delays):
            yield Delay(BACKUP, A_USER, "", states.select_stored(state.items))

    def _list_delay_moves(self, state: State, delay: Delay) -> list[Move]:
        """Return the moves that use a delay, or end it."""
        holder, task, collection, items = delay
        is_in_flight = delay.is_in_flight
        without_delay = State(state.items, _remove_delay(state.delays, delay), state.left, state.past)
        moves = []
        if is_in_flight:
            effect = self.syncs.send(state.items, items[0])
            rest = None
            if items[1:] and effect.exchanges[0].served.code < 400:
                rest = Delay(holder, task, collection, items[1:])
            move = Move(ARRIVE, without_delay, task, effect, (), holder, None, delay)
            moves += self.branch_on_misses(state, move, self._awaited(task.kind), rest)
        elif holder in (CURRENT, FORMER):
            for sync in self.syncs.list_stale(state.items, task, collection, items):
                # A delay is good for one sync, unless the controller fails to wait for its own writes.
                is_kept = collection in sync.effect.collections and collection not in sync.awaited
                move = Move(STALE, state if is_kept else without_delay, task, sync.effect, (), holder, None, delay)
                moves += self.branch_on_misses(state, move, sync.awaited)
        if holder == FORMER or not is_in_flight:
            name = EXIT if is_in_flight else CATCH_UP
            moves.append(self.complete_move(Move(name, without_delay, task, NO_EFFECT, (), holder, None, delay)))
        return moves

    def _charge_operations(
        self, items: Items, left: Left
    ) -> tuple[tuple[tuple[str, str | None, Effect, Left], ...], tuple[Move, ...]]:
        """Return the affordable operations, each with the budgets after it, and dropped moves for the others."""
        affordable = []
        over_budget = []
        for name, budget, effect in self._operations(items):
            costs = budget
            if budget == OUTAGES and self.settings.has_node_faults and not left.outages:
                costs = FAULTS
            if costs is None or costs == UPDATES:
                affordable.append((name, costs, effect, left))
            elif getattr(left, costs):
                affordable.append((name, costs, effect, _decrement(left, costs)))
            else:
                over_budget.append(make_dropped_move(name, costs, _OPERATION_FAULTS.get(name)))
        if not left.delays:
            over_budget.append(make_dropped_move(BEGIN, DELAYS))
        return tuple(affordable), intern_value(tuple(over_budget))

    def _list_operations(self, items: Items) -> list[tuple[str, str | None, Effect]]:
        """Return what users, the clock and the network of the nodes can do: the name, the budget, and the effect."""
        operations = [*self._user_requests(scopes.select_for_workloads(items))]
        clock = next(iter(select_collection(items, CLOCKS)), None)
        if clock is not None and clock.value["minutes"] < SCHEDULED_TIMES:
            operations.append((TICK, UPDATES, compute_effect((), ((clock, make_clock(clock.value["minutes"] + 1)),))))
        if OUTAGES not in self.settings.allowed and not self.settings.has_node_faults:
            return operations
        for node in select_collection(items, "nodes"):
            outage = _make_outage(node.name)
            if outage in items:
                operations.append((RECONNECT, None, compute_effect((), ((outage, None),))))
            else:
                operations.append((DISCONNECT, OUTAGES, compute_effect((), ((None, outage),))))
        return operations

    def _send_user_requests(self, items: Items) -> list[tuple[str, str | None, Effect]]:
        operations: list[tuple[str, str | None, Effect]] = []
        for name, costs, request in self.settings.workload.operate(items, self.settings.replicas):
            if costs == UPDATES or costs in self.settings.allowed:
                effect = self.syncs.send(items, request)
                if effect.changed:  # A budget may refuse an eviction.
                    operations.append((name, costs, effect))
        return operations


@cache
def _make_outage(node: str) -> Item:
    return Item.intern({"kind": "Outage", "metadata": {"name": node}})


@cache
def split_at_writes(effect: Effect) -> list[tuple[Effect, Items]]:
    """Return for each write of a sync the effect of the requests before it, and the requests from there on."""
    writes = [number for number, exchange in enumerate(effect.exchanges) if exchange.has_changed]
    requests = [states.postpone(exchange) for exchange in effect.exchanges]
    return [(compute_effect(effect.exchanges[:at], effect.outside), tuple(requests[at : writes[-1] + 1])) for at in writes]


@cache
def _finishes_job(effect: Effect) -> bool:
    """Whether a controller has finished a Job. It skips that Job until it observes the write (finishedJobExpectations)."""
    written = [exchange.served.after for exchange in effect.exchanges if exchange.has_changed and exchange.served.code < 400]
    return any(item is not None and item.collection == "jobs" and is_finished(item.value) for item in written)


@cache
def _find_blocked(delays: Delays, idle: Task | None) -> frozenset[Task | str]:
    """Return the tasks, and the whole kinds of task, that have no fresh sync while the leaders have these delays."""
    blocked: set[Task | str] = {idle} if idle else set()
    for delay in delays:
        if delay.holder != CURRENT:
            continue
        if delay.task.kind == SCHEDULER:
            blocked.add(SCHEDULER)  # The scheduler works on one pod at a time.
        elif delay.task.kind in COLLECTORS and not delay.is_in_flight:
            blocked.update(COLLECTORS)  # All keys of the garbage collector share one graph of owners.
        else:
            blocked.add(delay.task)
    return intern_value(frozenset(blocked))


def _remove_delay(delays: Delays, delay: Delay) -> Delays:
    position = delays.index(delay)
    return delays[:position] + delays[position + 1 :]


@cache
def make_dropped_move(name: str, bound: str, fault: str | None = None) -> Move:
    """Return a move that is beyond a bound, and so leads to no state."""
    return Move(name, State((), (), Left(0, 0, 0, 0, 0)), beyond=bound, fault=fault)


def spend_budget(state: State, budget: str) -> State | None:
    """Return the state with a budget decremented, or None if that budget is used up."""
    return State(state.items, state.delays, _decrement(state.left, budget), state.past) if getattr(state.left, budget) else None


@cache
def _decrement(left: Left, budget: str) -> Left:
    return left._replace(**{budget: getattr(left, budget) - 1})


@cache
def _update_past(past: Past, successes: int, delays_left: int) -> Past:
    """Count containers that have succeeded. The kinds of the former leaders are forgotten once they can start no delay."""
    if past.former and not delays_left:
        past = past._replace(former=("leader",))
    return past._replace(successes=past.successes + successes)


@cache
def _forget_machines(past: Past) -> Past:
    return past._replace(lost_machines=0)


@lru_cache(1 << 16)
def _find_affected_caches(items: Items, effect: Effect, *, has_garbage: bool) -> list[tuple[Task, str, Items]]:
    """Return each cache that can miss an effect: its task, its collection, and its objects before the effect."""
    changes = [(exchange.before, exchange.served.after) for exchange in effect.exchanges if exchange.has_changed]
    changed = tuple([version for change in (*changes, *effect.outside) for version in change if version])
    tasks = [Task(item.collection, item.name) for item in items if item.collection in OWNERS]
    caches = [(task, collection) for task in tasks for collection in OWNERS[task.kind].collections]
    if has_garbage and tasks:
        caches.append((COLLECTOR_OF_OWNER, "pods"))
    return [
        (task, collection, select_relevant(items, task, collection))
        for task, collection in caches
        if select_relevant(changed, task, collection)
    ]
