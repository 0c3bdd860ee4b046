"""The control-plane faults of the failover model, as transitions.

A leader can crash, pause or be partitioned; an API server, etcd's leader or a whole machine can be lost; a backup can be
restored. A fault matters most in the middle of a sync, so `Faults` yields a move for each write at which it can strike.

A fault and the recovery from it are one step, since a time without a leader or a quorum adds no behavior to that of a slow
leader. etcd appears as its clients observe it: a write is applied once or not at all, possibly after its client has timed out.
The scenarios `etcd-...` and `raft-...` explore why.

Kinds of fault can be mixed. They share the budget `faults`, so each fault of a path is of any of these kinds.
"""

from collections.abc import Callable, Iterator
from functools import cache, lru_cache, partial
from itertools import permutations
from typing import Any, NamedTuple, cast

from msgspec.structs import replace

from kubeproof.conformance.run.settings.failures import SEARCH, find_id
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.batches import split_batches
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.sharing import share
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import MANAGER, SCHEDULER, Lost, Sync, Task
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import GivenPlane, Loss
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import NAME
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import Items, intern_value
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import (
    BACKUP,
    CURRENT,
    FORMER,
    NETWORK,
    REPLICA,
    Delay,
    Delays,
    Left,
    Past,
    State,
    postpone,
    select_stored,
)
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import NO_EFFECT, Effect, compute_effect
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import (
    A_USER,
    FAULTS,
    FENCING,
    NODE_FAULT,
    RESOLVES_TIMEOUTS,
    Move,
    Plan,
    Steps,
    make_dropped_move,
    spend_budget,
    split_at_writes,
)
from kubeproof.conformance.systems.kubernetes.model.leadership import Leases, try_acquire
from kubeproof.impl.client.bugs import Bugs as ClientBugs
from kubeproof.impl.client.informer import NEWEST_STATE, after_a_break, at_the_start
from kubeproof.impl.release import Behaviour

CRASH = "crash"
PAUSE = "pause"
PARTITION = "partition"
API_SERVER = "apiserver"
ETCD_LEADER = "etcd-leader"
MACHINE = "machine"
RESTORE = "restore"
NODE = NODE_FAULT
NONE = "none"
KINDS = CRASH, PAUSE, PARTITION, API_SERVER, ETCD_LEADER, MACHINE, RESTORE, NODE
NAMES = *KINDS, NONE
OF_CONTROL_PLANE = CRASH, PAUSE, PARTITION, API_SERVER, ETCD_LEADER
"""The faults of single components of the control plane, which users' workloads get by default."""
STACKED, EXTERNAL = TOPOLOGIES = "stacked", "external"
LEADERS = {MANAGER: Task("replicasets", NAME), SCHEDULER: Task(SCHEDULER)}
"""A task for each kind of process that needs a Lease."""
OUTAGE, WRITES_LOST = "outage", "writes lost"
"""Marks of a state: the last step made the API unavailable, or lost writes."""
REPLACE = "replace the machine"
STOP = "stop the cluster"


def read_faults(text: str) -> tuple[str, ...]:
    """Return the kinds of fault in a list with commas, in the order of NAMES and without NONE. Raises InvalidInput."""
    given = [find_id(SEARCH, name) for name in text.split(",")]
    require_known("options.fault", given, NAMES)
    return tuple([kind for kind in NAMES if kind in given and kind != NONE])


def stops_cluster(masters: int, lost: int, etcd: str) -> bool:
    """Whether so many lost control-plane nodes take all API servers, or the quorum of etcd."""
    return lost >= masters or loses_quorum(masters, lost, etcd)


def starts_stale_scheduler(move: Move) -> bool:
    """Return whether a move is a takeover in which the new scheduler lacks the last binding of the old one."""
    if move.fault is None or move.begun is None:
        return False
    return move.begun.holder == CURRENT and move.begun.task.process == SCHEDULER and move.begun.task != move.task


def accepts_stale_list(bugs: ClientBugs, kind: str, masters: int) -> bool:
    """Whether a client that lists again after a fault of this kind accepts the state of an API server that lags."""
    if masters == 1:
        return False
    if kind in (CRASH, PAUSE, PARTITION, MACHINE) and at_the_start(bugs) != NEWEST_STATE:
        return True
    return kind in (API_SERVER, MACHINE) and after_a_break(bugs) != NEWEST_STATE


class Strike(NamedTuple):
    """A fault that happens between syncs (`plan`), or within any sync that the delays in `blocking` allow.

    `interrupt` returns what it makes of a sync that was run on some objects. `after` is the provisional next state,
    whose objects do not matter.
    """

    plan: Plan
    after: State
    blocking: Delays
    interrupt: Callable[[Items, Sync], list[Plan]]


class Faults:
    """Makes the moves of these kinds of fault. Those of the kind NODE are made by `Steps`."""

    def __init__(self, steps: Steps, kinds: tuple[str, ...], masters: int, etcd: str, plane: GivenPlane) -> None:
        self.kinds = kinds
        self.plane = plane
        # A paused leader needs a standby to take over.
        possible = [kind for kind in kinds if kind != NODE and (kind != PAUSE or masters > 1)]
        faults = [share(Fault, steps, kind, masters, etcd) for kind in possible]
        if masters > 1:
            for cause, processes in plane.group_overlaps(possible).items():
                faults.insert(possible.index(cause) + 1, share(Overlap, steps, cause, masters, etcd, processes))
        if MACHINE in kinds:
            faults += [share(FatalLoss, steps, masters, etcd, loss) for loss in plane.losses]
        self._possible = tuple(faults)
        self._over_budget = [make_dropped_move(kind, FAULTS, kind) for kind in possible]

    def generate_moves(self, state: State) -> list[Move]:
        """Return the faults that can happen in a state."""
        if not state.left.faults:
            return self._over_budget
        return [move for fault in self._possible for move in fault.list_moves(state)]

    def list_dropped(self, left: Left) -> list[Move]:
        """Return the faults that are over these budgets."""
        return [] if left.faults else self._over_budget

    def list_strikes(self, delays: Delays, left: Left, past: Past) -> tuple[tuple[Strike, ...], tuple[Fault, ...]]:
        """Return the faults of a state as strikes, up to the first kind that is more than that. Also return the other kinds."""
        if not left.faults:
            return (), ()
        strikes: tuple[Strike, ...] = ()
        for position, fault in enumerate(self._possible):
            found = fault.list_strikes(delays, left, past)
            if found is None:
                return strikes, self._possible[position:]
            strikes += found
        return strikes, ()


class Fault:
    """Makes the moves of one kind of fault, in states whose budget allows it."""

    def __init__(self, steps: Steps, kind: str, masters: int, etcd: str) -> None:
        self._steps = steps
        self._kind = kind
        self._accepts_stale_list = accepts_stale_list(steps.syncs.client_bugs, kind, masters)
        self._masters = masters
        self._etcd = etcd
        self._bind = cache(partial)  # Equal strikes need the same function.
        self.list_strikes = cache(self._plan_strikes)
        """Returns the strikes of a state without reading its objects, or None if the fault is more than strikes."""

    def list_moves(self, state: State) -> list[Move]:
        """Return the ways in which the fault can happen."""
        strikes = self.list_strikes(state.delays, state.left, state.past)
        if strikes is None:
            moves = self._generate_other_moves(state)
        else:
            moves = (move for strike in strikes for move in self._strike(state, strike))
        return [replace(move, fault=self._kind) for move in moves]

    def _plan_strikes(self, delays: Delays, left: Left, past: Past) -> tuple[Strike, ...] | None:
        after = _spend_fault(State((), delays, left, past))
        if self._kind in (API_SERVER, ETCD_LEADER):
            return (self._plan_lost_response(self._kind, after),)
        if self._kind == RESTORE or self._may_start_stale_scheduler(after):
            return None
        if self._kind != MACHINE:
            return tuple(self._plan_takeovers(after))
        lost = past.lost_machines + 1
        if stops_cluster(self._masters, lost, self._etcd):
            return None
        after = replace(after, past=past._replace(lost_machines=lost))
        return *self._plan_takeovers(after), self._plan_lost_response(API_SERVER, after)

    def _generate_other_moves(self, state: State) -> Iterator[Move]:
        after = _spend_fault(state)
        if self._kind == MACHINE:
            yield from self._lose_machine(state, after)
        elif self._kind == RESTORE:
            yield self._restore_backup(after)
        else:
            yield from self._depose_leader(state, after)

    def _strike(self, state: State, strike: Strike) -> Iterator[Move]:
        steps = self._steps
        after = replace(strike.after, items=state.items)
        yield from steps.follow(state, after, strike.plan)
        for sync in steps.list_enabled_syncs(replace(state, delays=strike.blocking)):
            for plan in strike.interrupt(state.items, sync):
                yield from steps.follow(state, after, plan)

    def _depose_leader(self, state: State, after: State) -> Iterator[Move]:
        """Yield the ways in which a leader loses its Lease, also between two of its writes."""
        for strike in self._plan_takeovers(after):
            yield from self._strike(state, strike)
            if strike.plan.task.process == SCHEDULER and self._may_start_stale_scheduler(after):
                yield from self._start_stale_scheduler(state, strike.after)

    def _plan_takeovers(self, after: State) -> Iterator[Strike]:
        if not can_standby_take_over():
            return
        name = self._kind
        for process, task in LEADERS.items():
            delays = tuple([new for delay in after.delays if (new := self._carry_over(delay, process))])
            if FENCING in self._steps.settings.fixes:
                # The store rejects whatever the former leader has sent or will send, so it is as harmless as after a crash.
                delays = tuple(
                    [delay for delay in delays if delay.task.process != process or delay.holder not in (FORMER, NETWORK)]
                )
            former = set(after.past.former)
            if name == PAUSE:  # Only a paused leader survives the loss of its Lease.
                former.add(process)
            deposed = replace(after, delays=delays, past=after.past._replace(former=tuple(sorted(former))))
            yield Strike(Plan(name, task, NO_EFFECT, costs=FAULTS), deposed, after.delays, self._bind(_cut_short, name, process))

    def _may_start_stale_scheduler(self, after: State) -> bool:
        is_consistent = self._steps.syncs.release.has(Behaviour.SCHEDULER_STARTS_CONSISTENTLY)
        return not is_consistent and self._masters > 1 and after.left.delays > 0

    def _start_stale_scheduler(self, state: State, deposed: State) -> Iterator[Move]:
        """Yield the takeovers in which the new scheduler lists from an API server that lacks the last binding of the old one.

        The model has no cache for the scheduler. So its next binding is decided in the state before, and is then in flight.
        """
        bindings = [sync for sync in self._steps.list_enabled_syncs(state) if sync.task.process == SCHEDULER]
        for last, stale in permutations(bindings, 2):
            if last.task.name != stale.task.name:
                _, unsent = split_at_writes(stale.effect)[0]
                delay = Delay(CURRENT, stale.task, "", self._steps.postpone_requests(stale)[unsent])
                yield self._steps.complete_move(Move(self._kind, deposed, last.task, last.effect, begun=delay, costs=FAULTS))

    def _plan_lost_response(self, name: str, after: State) -> Strike:
        after = replace(after, delays=tuple([self._reconnect(delay) for delay in after.delays]))
        interrupt = self._bind(self._withhold_responses, name, may_delay=after.left.delays > 0)
        return Strike(Plan(name, A_USER, NO_EFFECT, costs=FAULTS), after, after.delays, interrupt)

    def _withhold_responses(self, name: str, items: Items, sync: Sync, *, may_delay: bool) -> list[Plan]:
        """Return the ways in which a write or a batch gets no response: it was applied, or is lost, or will be applied."""
        if self._steps.is_prompt(sync):
            return []
        if self._steps.syncs.reports_stage(items, sync):
            return []  # A delay without a fault already makes such a report late.
        plans = []
        for number, requests in self._generate_unanswered(sync):
            for is_applied in (True, False):
                failed = self._steps.syncs.failed(items, sync, Lost(number, is_applied, len(requests)))
                if RESOLVES_TIMEOUTS in self._steps.settings.fixes:
                    plans.append(Plan(name, sync.task, failed.effect, sync.awaited, costs=FAULTS))
                    continue
                plans.append(Plan(name, sync.task, failed.effect, failed.awaited, costs=FAULTS))
                if not is_applied and may_delay:
                    changed = _find_later_changes(failed.effect, number)
                    late = tuple([request.outdated if request.key in changed else request for request in requests])
                    plans.append(Plan(name, sync.task, failed.effect, begun=Delay(NETWORK, sync.task, "", late), costs=FAULTS))
        return plans

    def _generate_unanswered(self, sync: Sync) -> Iterator[tuple[int, Items]]:
        """Yield each write of a sync, and then each batch of several requests, with the index at which it starts."""
        for number, exchange in enumerate(sync.effect.exchanges):
            if exchange.has_changed:
                yield number, (postpone(exchange),)
        number = 0
        for batch in split_batches(self._steps.postpone_requests(sync)):
            if len(batch) > 1:
                yield number, batch
            number += len(batch)

    def _lose_machine(self, state: State, after: State) -> Iterator[Move]:
        """Yield the losses of a control-plane node, with its API server, its member of etcd, and perhaps a leader."""
        lost = state.past.lost_machines + 1
        if loses_quorum(self._masters, lost, self._etcd):
            yield self._restore_backup(after)
            return
        is_last = lost == self._masters
        after = replace(after, past=after.past._replace(lost_machines=0 if is_last else lost))
        moves = [*self._depose_leader(state, after)]
        if is_last:
            for move in moves:
                yield replace(move, name=REPLACE, after=replace(move.after, marks=frozenset([OUTAGE])))
        else:
            moves += self._strike(state, self._plan_lost_response(API_SERVER, after))
            yield from moves

    def _restore_backup(self, state: State) -> Move:
        """Return the loss of etcd's quorum, after which the backup is restored and all components restart."""
        backup = next((delay for delay in state.delays if delay.holder == BACKUP), None)
        effect = _compute_restore(select_stored(state.items), backup.items) if backup else NO_EFFECT
        loses_writes = bool(effect.outside)
        past = state.past._replace(former=(), lost_machines=0, is_restored=state.past.is_restored or loses_writes)
        move = self._steps.complete_move(
            Move(RESTORE, replace(state, delays=(), past=past), A_USER, effect, ended=backup, costs=FAULTS)
        )
        marks = frozenset([OUTAGE, WRITES_LOST] if loses_writes else [OUTAGE])
        return replace(move, after=replace(move.after, marks=intern_value(marks)))

    def _carry_over(self, delay: Delay, process: str) -> Delay | None:
        """Return what becomes of a delay when the leader of `process` loses its Lease, or None if it ends with that leader."""
        if delay.task.process != process:
            return delay
        if delay.holder != CURRENT:
            return self._reconnect(delay)
        if self._kind == PAUSE:
            return delay._replace(holder=FORMER)
        if self._kind != CRASH and delay.is_in_flight:
            # The first batch is already on the network. The others are never sent.
            return delay._replace(holder=NETWORK, items=split_batches(delay.items)[0])
        return None

    def _reconnect(self, delay: Delay) -> Delay:
        """Return a delay after a fault. Only a client with a bug then takes over the state of an API server that lags."""
        if delay.holder == REPLICA and self._accepts_stale_list:
            return delay._replace(holder=CURRENT)
        return delay


class Overlap(Fault):
    """A `cause` cuts off a leader of these processes, which outlasts its Lease. If it reconnects, it acts like a paused one."""

    def __init__(self, steps: Steps, cause: str, masters: int, etcd: str, processes: frozenset[str]) -> None:
        super().__init__(steps, PAUSE, masters, etcd)
        self._cause = cause
        self._processes = processes

    def list_moves(self, state: State) -> list[Move]:
        """Return the moves of a pause, with the cause as their fault."""
        return [replace(move, fault=self._cause) for move in super().list_moves(state)]

    def _plan_takeovers(self, after: State) -> Iterator[Strike]:
        return (strike for strike in super()._plan_takeovers(after) if strike.plan.task.process in self._processes)


class FatalLoss(Fault):
    """A loss that stops a user's cluster, with its repair. What it does to leaders and requests is that of any lost machine."""

    def __init__(self, steps: Steps, masters: int, etcd: str, loss: Loss) -> None:
        super().__init__(steps, MACHINE, masters, etcd)
        self._loss = loss

    def _plan_strikes(self, delays: Delays, left: Left, _past: Past) -> tuple[Strike, ...] | None:
        # Without a restore it changes no object, and so adds nothing to a delay.
        if left.faults < self._loss.faults or (delays and not self._loss.needs_restore):
            return ()
        return None

    def _generate_other_moves(self, state: State) -> Iterator[Move]:
        left = state.left._replace(faults=state.left.faults - self._loss.faults)
        after = State(state.items, state.delays, left, state.past)
        if self._loss.needs_restore:
            yield replace(self._restore_backup(after), loss=self._loss)
            return
        move = self._steps.complete_move(Move(STOP, after, A_USER, NO_EFFECT, costs=FAULTS, loss=self._loss))
        yield replace(move, after=replace(move.after, marks=frozenset([OUTAGE])))


def loses_quorum(masters: int, lost: int, etcd: str) -> bool:
    """Whether etcd has no majority without so many control-plane nodes."""
    return etcd == STACKED and masters - lost <= masters // 2


@lru_cache(1 << 16)
def _compute_restore(current: Items, backup: Items) -> Effect:
    old = [item.restored for item in backup]
    changes = (*[(item, None) for item in current if item not in old], *[(None, item) for item in old if item not in current])
    return compute_effect((), changes)


def _spend_fault(state: State) -> State:
    return State(state.items, state.delays, spend_budget(state.left, FAULTS), state.past)


def _cut_short(name: str, process: str, _items: Items, sync: Sync) -> list[Plan]:
    """Return the ways in which the leader of a process stops between two writes of a sync."""
    if sync.task.process != process:
        return []
    return [Plan(name, sync.task, effect, costs=FAULTS) for effect, _ in split_at_writes(sync.effect)[1:]]


def _find_later_changes(effect: Effect, number: int) -> set[str]:
    """Return the keys of the objects that change after the request with this index."""
    return {exchange.request.key for exchange in effect.exchanges[number + 1 :] if exchange.has_changed}


@cache
def can_standby_take_over() -> bool:
    """Whether the elector of a standby acquires a Lease that its holder has stopped renewing."""
    leases = Leases(1)
    locks: Any = leases.initial()
    has_acquired = False
    for identity in ("leader", "standby"):
        election = try_acquire(identity, 0)
        response = None
        try:
            while True:
                locks, response, _ = leases.serve(locks, cast(Any, election.send(response).request))
        except StopIteration as end:
            has_acquired = end.value
        locks = leases.observe(locks, identity)
    return has_acquired
