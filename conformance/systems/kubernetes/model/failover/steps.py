"""The steps of the cluster without faults: syncs, what users do, and delays, which begin with a step and end with another one.

A sync with a cache that is up to date sends all its requests in one step. For one of the `delays`, it stops before any request
while others go on, or a controller misses a change of its objects, and later syncs with what it has.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cache, lru_cache, partial
from itertools import takewhile
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs
from kubeproof.conformance.systems.kubernetes.model.failover import reductions, shortcuts
from kubeproof.conformance.systems.kubernetes.model.failover import state as states
from kubeproof.conformance.systems.kubernetes.model.failover.components import CAPACITY
from kubeproof.conformance.systems.kubernetes.model.failover.controllers import COLLECTORS, OWNERS, collector_of
from kubeproof.conformance.systems.kubernetes.model.failover.effects import Effect, Outcome, Outcomes, effect_of
from kubeproof.conformance.systems.kubernetes.model.failover.items import (
    CLOCKS,
    OUTAGES,
    Item,
    Items,
    Renaming,
    make_clock,
    shared,
)
from kubeproof.conformance.systems.kubernetes.model.failover.server import item_of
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
from kubeproof.conformance.systems.kubernetes.model.failover.syncs import MANAGER, SCHEDULER, USER, Sync, Syncs, Task, concerned
from kubeproof.conformance.systems.kubernetes.model.failover.users import SCALINGS, UPDATES
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import NAME, CronJob, DeletedReplicaSet, Workload, of
from kubeproof.conformance.systems.kubernetes.model.objects import READY, new
from kubeproof.conformance.systems.kubernetes.model.programs import LAG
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
SCHEDULED_TIMES = 2
A_USER = Task(USER)
COLLECTOR_OF_OWNER = Task(collector_of("replicasets"), NAME)


class Move(Struct, frozen=True, gc=False):
    """A step to the state `after`, with what is needed to word it. All but `after` has the names of the state before.

    `task` has acted, in the process of this `holder`. `begun` is a delay that begins with the step, and `ended` one that it has
    used. The `renamings` lead to the names of `after`, one after the other. A step that is `beyond` a bound is not taken.
    The `removals` are syncs of kubelets that follow the effect at once.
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


class Settings(NamedTuple):
    """The cluster. Before a fault, the `keepers` besides the leaders can have old states of objects.

    `allowed` are the budgets that are not 0 from the start. shortcuts.py says when it `has_shortcuts`.
    """

    workload: Workload
    nodes: int
    replicas: int
    lag: int
    has_symmetry: bool
    keepers: tuple[str, ...]
    allowed: frozenset[str]
    has_shortcuts: bool


class Steps:
    """Makes the moves of states."""

    def __init__(self, settings: Settings, bugs: Bugs) -> None:
        self.settings = settings
        self.syncs = Syncs(bugs, has_scalings=SCALINGS in settings.allowed)
        outcomes = partial(Outcomes, has_symmetry=settings.has_symmetry)
        self._at_last = outcomes(self.syncs.removals if settings.has_shortcuts else None, keeps_counted=False)
        # A restore brings back pods, and then it matters what their kubelets still know of them.
        self._at_first = outcomes(None, keeps_counted=True) if BACKUP in settings.keepers else self._at_last
        self._fresh, self._wishes = cache(self._fresh_outcomes), cache(self._paid)
        self._awaited = cache(self.syncs.find_awaited)

    def first_objects(self) -> Items:
        """Return the nodes and the workload, whose pods may run already."""
        workload = self.settings.workload
        items = Items()
        status = {"allocatable": CAPACITY, "conditions": READY}
        requests = workload.create(self.settings.replicas)
        for name in [f"node-{number}" for number in range(self.settings.nodes)]:
            # Admission taints a new node as not ready, until a controller has seen that it is.
            requests += [new(NODES, name, "", status=status), send("PATCH", NODES.path("", name), {"spec": {"taints": None}})]
        for request in requests:
            effect = self.syncs.sent(items, item_of(request.request()))
            assert effect.changed, effect.exchanges
            items = self._at_first.of(items, effect).items
        if isinstance(workload, CronJob):
            items = self._at_first.of(items, effect_of((), ((None, make_clock(1)),))).items
        while workload.is_running and (syncs := self.syncs.fresh(items)):
            items = self._at_first.of(items, syncs[0].effect).items
        return items

    def moves(self, state: State) -> Iterator[Move]:
        """Yield the moves of a state that are no faults of the control plane."""
        has_shortcuts = self.settings.has_shortcuts and self._outcomes(state) is self._at_last
        for sync, outcome in self._unblocked(state):
            if not state.left.delays:  # as in most states, so this is the short way
                after, renamings, beyond = self._after(state, sync.effect, outcome)
                yield Move(SYNC, after, sync.task, sync.effect, renamings, CURRENT, None, None, None, beyond, outcome.removals)
                continue
            yield from self.with_misses(state, Move(SYNC, state, sync.task, sync.effect), sync.awaited)
            for effect, rest in prefixes(sync.effect):
                if not (has_shortcuts and shortcuts.is_never_delayed(rest[0])):
                    yield self.taken(Move(BEGIN, state, sync.task, effect, begun=Delay(CURRENT, sync.task, "", rest)))
        for delay in state.delays:
            yield from self._of_delay(state, delay)
        affordable, others = self._wishes(state.items, state.left)
        for name, costs, effect, left in affordable:
            yield from self.with_misses(state, Move(name, replace(state, left=left), A_USER, effect, costs=costs))
        yield from others

    def possible(self, state: State) -> Sequence[Sync]:
        """Return the syncs that the processes in charge can begin with a cache that is up to date."""
        return [sync for sync, _ in self._unblocked(state)]

    def _unblocked(self, state: State) -> Sequence[tuple[Sync, Outcome]]:
        found: Sequence[tuple[Sync, Outcome]] = self._fresh(state.items, self._outcomes(state))
        for delay in state.delays:
            if delay.holder == CURRENT:
                found = [each for each in found if not _blocks(delay, each[0].task)]
        if state.past.idle:
            found = [each for each in found if each[0].task != state.past.idle]
        return found

    def _outcomes(self, state: State) -> Outcomes:
        return self._at_first if state.left.faults else self._at_last

    def _fresh_outcomes(self, items: Items, outcomes: Outcomes) -> tuple[tuple[Sync, Outcome], ...]:
        return tuple([(each, outcomes.of(items, each.effect)) for each in self.syncs.fresh(items)])

    def taken(self, move: Move, kept: Delay | None = None) -> Move:
        """Complete a move: apply its effect to `after`. Like `kept`, requests that it has `begun` follow its own writes."""
        state = move.after
        effect = move.effect
        begun = move.begun
        assert effect is not None
        if begun is not None:
            delays, kept = (state.delays, begun) if begun.is_in_flight else ((*state.delays, begun), kept)
            state = State(state.items, delays, _less(state.left, DELAYS), state.past)
        outcome = self._outcomes(state).of(state.items, effect)
        after, renamings, beyond = self._after(state, effect, outcome, kept, begun is not None)
        return Move(
            move.name, after, move.task, effect, renamings, move.holder, begun, move.ended, move.costs, beyond, outcome.removals
        )

    def _after(
        self, state: State, effect: Effect, outcome: Outcome, kept: Delay | None = None, has_begun: bool = False
    ) -> tuple[State, tuple[Renaming | None, ...], str | None]:
        """Return the state after an effect, the renamings to it, and the bound that it exceeds."""
        delays = state.delays
        left = state.left
        past = state.past
        renaming = outcome.renaming
        same = None
        beyond = None
        if delays or kept:
            delays, is_touched = states.outdated(delays, effect.changed)
            delays, renaming = states.carried((*delays, kept) if kept else delays, renaming)
            if is_touched or kept or has_begun or outcome.removals:
                delays, beyond = self._live(delays, outcome.items)
            if delays and outcome.same:
                delays, same = states.least(delays, outcome.same)
        if effect.successes:
            past = past._replace(successes=past.successes + effect.successes)
        if past.former and not left.delays:
            past = _anonymous(past)
        return State(outcome.items, delays, left, past, effect.breaches), (renaming, same), beyond

    def with_misses(
        self, state: State, move: Move, awaited: frozenset[str] = frozenset(), kept: Delay | None = None
    ) -> Iterator[Move]:
        """Yield a move, and the same one for each cache that can miss its changes."""
        yield self.taken(move, kept)
        if not move.after.left.delays:
            return
        holders = (
            CURRENT,
            *([FORMER] if MANAGER in state.past.former else []),
            *(self.settings.keepers if state.left.faults else ()),
        )
        if move.effect is not None and _finishes_job(move.effect):
            awaited |= {"jobs"}
        has_garbage = isinstance(self.settings.workload, DeletedReplicaSet)
        for task, collection, items in _missable(state.items, move.effect, has_garbage=has_garbage):
            for holder in holders:
                is_own = holder == move.holder and task == move.task and collection in awaited
                is_busy = any(each.holder == holder and each.task == task for each in state.delays)
                if holder != BACKUP and not is_own and not is_busy:
                    yield self.taken(replace(move, begun=Delay(holder, task, collection, items)), kept)
        if BACKUP in holders and move.effect and move.effect.exchanges and all(each.holder != BACKUP for each in state.delays):
            yield self.taken(replace(move, begun=Delay(BACKUP, A_USER, "", states.in_etcd(state.items))), kept)

    def _live(self, delays: Delays, items: Items) -> tuple[Delays, str | None]:
        """Return the delays that can still change these objects, and the bound that they exceed. A failure ends a sync."""
        live = []
        beyond = None
        for delay in delays:
            if delay.is_in_flight:
                requests = tuple(takewhile(partial(self._may_succeed, items), delay.items))
                live += [delay._replace(items=requests)] if requests else []
            elif not self._is_spent(delay, items):
                current = states.in_etcd(items) if delay.holder == BACKUP else concerned(items, delay.task, delay.collection)
                beyond = LAG if states.missed(delay.items, current) > self.settings.lag else beyond
                live.append(delay)
        return shared(tuple(live)), beyond

    def _may_succeed(self, items: Items, request: Item) -> bool:
        return not reductions.is_futile(request, self.syncs.served(items, request).served.code)

    def _is_spent(self, delay: Delay, items: Items) -> bool:
        """Whether a stale cache lets a controller change nothing, and all else that it reads stays as it is."""
        if SCALINGS in self.settings.allowed or not delay.collection:
            return False
        owners = concerned(items, delay.task, delay.task.kind)
        decides_alone = any(reductions.decides_alone(delay.collection, owner) for owner in owners)
        return decides_alone and not self.syncs.stale(items, delay.task, delay.collection, delay.items)

    def _of_delay(self, state: State, delay: Delay) -> Iterator[Move]:
        """Yield the moves that use a delay, or end it."""
        without = State(state.items, tuple([each for each in state.delays if each is not delay]), state.left, state.past)

        def move(name: str, after: State, effect: Effect) -> Move:
            return Move(name, after, delay.task, effect, (), delay.holder, None, delay)

        if delay.is_in_flight:
            effect = self.syncs.sent(state.items, delay.items[0])
            goes_on = delay.items[1:] and effect.exchanges[0].served.code < 400
            rest = delay._replace(items=delay.items[1:]) if goes_on else None
            yield from self.with_misses(state, move(ARRIVE, without, effect), self._awaited(delay.task.kind), rest)
        elif delay.holder in (CURRENT, FORMER):
            for sync in self.syncs.stale(state.items, delay.task, delay.collection, delay.items):
                # A delay is good for one sync, unless the controller fails to wait for its own writes.
                has_written = any(key.startswith(f"{delay.collection}/") for key in sync.effect.changed)
                after = state if has_written and delay.collection not in sync.awaited else without
                yield from self.with_misses(state, move(STALE, after, sync.effect), sync.awaited)
        if delay.holder == FORMER or not delay.is_in_flight:
            name = EXIT if delay.is_in_flight else CATCH_UP
            yield self.taken(move(name, without, effect_of()))

    def _paid(self, items: Items, left: Left) -> tuple[tuple[tuple[str, str | None, Effect, Left], ...], tuple[Move, ...]]:
        """Return the operations that the budgets allow, each with what is left then, and the moves that they do not allow."""
        affordable = []
        others = []
        for name, costs, effect in self._operations(items):
            if costs is None or costs == UPDATES:
                affordable.append((name, costs, effect, left))
            elif getattr(left, costs):
                affordable.append((name, costs, effect, _less(left, costs)))
            else:
                others.append(dropped(name, costs))
        return tuple(affordable), shared((*others, *([] if left.delays else [dropped(BEGIN, DELAYS)])))

    def _operations(self, items: Items) -> list[tuple[str, str | None, Effect]]:
        """Return what users, the clock and the network of the nodes can do: the name, the budget, and the effect."""
        found: list[tuple[str, str | None, Effect]] = []
        for name, costs, request in self.settings.workload.operate(items, self.settings.replicas):
            if costs == UPDATES or costs in self.settings.allowed:
                effect = self.syncs.sent(items, request)
                if effect.changed:  # A budget may refuse an eviction.
                    found.append((name, costs, effect))
        clock = next(iter(of(items, CLOCKS)), None)
        if clock is not None and clock.value["minutes"] < SCHEDULED_TIMES:
            found.append((TICK, UPDATES, effect_of((), ((clock, make_clock(clock.value["minutes"] + 1)),))))
        for node in of(items, "nodes") if OUTAGES in self.settings.allowed else ():
            outage = Item.of({"kind": "Outage", "metadata": {"name": node.name}})
            if outage in items:
                found.append((RECONNECT, None, effect_of((), ((outage, None),))))
            else:
                found.append((DISCONNECT, OUTAGES, effect_of((), ((None, outage),))))
        return found


@cache
def prefixes(effect: Effect) -> list[tuple[Effect, Items]]:
    """Return for each write of a sync the effect of the requests before it, and the requests from there on."""
    writes = [number for number, each in enumerate(effect.exchanges) if each.has_changed]
    requests = [states.postponed(each) for each in effect.exchanges]
    return [(effect_of(effect.exchanges[:at], effect.outside), tuple(requests[at : writes[-1] + 1])) for at in writes]


@cache
def _finishes_job(effect: Effect) -> bool:
    """Whether a controller has finished a Job. It skips that Job until it observes the write (finishedJobExpectations)."""
    written = [each.served.after for each in effect.exchanges if each.has_changed and each.served.code < 400]
    return any(each is not None and each.collection == "jobs" and is_finished(each.value) for each in written)


def _blocks(delay: Delay, task: Task) -> bool:
    """Whether a delay of the leader keeps it from a fresh sync of a task."""
    if task.kind == delay.task.kind == SCHEDULER:
        return True  # The scheduler works on one pod at a time.
    if task.kind in COLLECTORS and delay.task.kind in COLLECTORS and not delay.is_in_flight:
        return True  # All keys of the garbage collector share one graph of owners.
    return task == delay.task


@cache
def dropped(name: str, bound: str) -> Move:
    """Return a move that is beyond a bound, and so leads to no state."""
    return Move(name, State((), (), Left(0, 0, 0, 0, 0)), beyond=bound)


def spent(state: State, budget: str) -> State | None:
    """Return the state with one less of a budget, None if it is used up."""
    return State(state.items, state.delays, _less(state.left, budget), state.past) if getattr(state.left, budget) else None


@cache
def _less(left: Left, budget: str) -> Left:
    return left._replace(**{budget: getattr(left, budget) - 1})


@cache
def _anonymous(past: Past) -> Past:
    """Forget the kinds of the former leaders, which matter only for the delays that they can begin."""
    return past._replace(former=("leader",))


@lru_cache(1 << 16)
def _missable(items: Items, effect: Effect, *, has_garbage: bool) -> list[tuple[Task, str, Items]]:
    """Return the tasks and collections whose objects an effect changes, each with these objects before."""
    changes = [(each.before, each.served.after) for each in effect.exchanges if each.has_changed]
    changed = tuple([one for change in (*changes, *effect.outside) for one in change if one])
    tasks = [Task(each.collection, each.name) for each in items if each.collection in OWNERS]
    caches = [(task, collection) for task in tasks for collection in OWNERS[task.kind].collections]
    if has_garbage and tasks:
        caches.append((COLLECTOR_OF_OWNER, "pods"))
    return [
        (task, collection, concerned(items, task, collection))
        for task, collection in caches
        if concerned(changed, task, collection)
    ]
