"""Takes the moves of many states of the failover model at once, for a large search (explore/column_expansion.py).

This module decides nothing. It passes the same values between the same functions as `steps`, `faults` and `delays` do for one
state, but in columns of integers, so that Python runs only for arguments that are new. Each function gets the narrowest scope of
objects that it needs. A new workload needs no change here, and neither does a new fault: it is a `Strike`, or else `Fault` makes
its moves for one state at a time. Tests compare the two searches state by state.
"""

from collections.abc import Callable, Hashable, Sequence
from functools import partial
from operator import add
from typing import Any, NamedTuple

import numpy as np
from msgspec.structs import astuple, replace

from kubeproof.conformance.explore.column_expansion import Dropped
from kubeproof.conformance.explore.columns import NONE, Columns, insert_after, merge, select
from kubeproof.conformance.explore.rows import Column
from kubeproof.conformance.systems.kubernetes.failover_model.checks.history import History, is_recorded
from kubeproof.conformance.systems.kubernetes.failover_model.checks.work_queue import WorkQueue, wake
from kubeproof.conformance.systems.kubernetes.failover_model.reductions import classes
from kubeproof.conformance.systems.kubernetes.failover_model.reductions.forgetting import Forgetting, has_budget, has_dead_delay
from kubeproof.conformance.systems.kubernetes.failover_model.reductions.returns import Returns, is_omitted, is_work
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import scopes
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.sharing import share
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import Sync
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import QUOTAS, Items, Renaming
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import (
    Delay,
    Delays,
    Left,
    Past,
    State,
    mark_outdated,
    rename_delays,
)
from kubeproof.conformance.systems.kubernetes.failover_model.states.symmetry import Classes, EqualPods, find_classes
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.delays import are_caches, name_canonically
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import (
    NO_EFFECT,
    Difference,
    Effect,
    Outcomes,
    apply_difference,
    join_state,
    select_named,
    split_state,
)
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.expectations import count_creations, has_backlog
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import Fault, Faults, Strike
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import (
    Caches,
    Operations,
    Plan,
    Steps,
    begin_delay,
    end_delay,
    find_blocked,
    is_blocked,
    plan_delay_moves,
    select_environment,
    update_past,
)


class _States(NamedTuple):
    """The states that are expanded, each with two scopes of its objects."""

    items: Column
    delays: Column
    left: Column
    past: Column
    workloads: Column
    cluster: Column


class _Enabled(NamedTuple):
    """Syncs, each with the position of its state and the objects that it was run on."""

    source: Column
    sync: Column
    scope: Column


class _Planned(NamedTuple):
    """Plans, each with the position of its state and the provisional fields of the next one."""

    source: Column
    plan: Column
    delays: Column
    left: Column
    past: Column


class _Moves(NamedTuple):
    """Complete moves, each with the position of its state, the bound that it exceeds, and the fields of the next state."""

    source: Column
    plan: Column
    beyond: Column
    items: Column
    delays: Column
    left: Column
    past: Column
    marks: Column


class ColumnSteps:
    """The moves of a cluster."""

    def __init__(
        self,
        steps: Steps,
        faults: Faults,
        history: History,
        queue: WorkQueue | None,
        forgetting: Forgetting | None,
        returns: Returns | None,
    ) -> None:
        self.columns = share(Columns)
        self._steps = steps
        self._faults = faults
        self._queue = queue
        self._returns = returns
        self._forgetting = forgetting
        # A function is the key of its memo. These are the same for searches that differ only in their faults.
        self._list_affordable = share(partial, _list_affordable, steps)
        self._list_missing = share(partial, _list_missing, steps)
        self._list_fault_moves = share(partial, _list_fault_moves, history)
        self._record = share(partial, _record, history)

    def take_moves(
        self, items: Column, delays: Column, left: Column, past: Column, _marks: Column
    ) -> tuple[Sequence[Column], Dropped]:
        """Return the moves of some states in the order of `Cluster.list_moves`, and those that are over a budget."""
        columns = self.columns
        workloads = columns.apply(scopes.select_for_workloads, items)
        states = _States(items, delays, left, past, workloads, self._filter(scopes.select_for_cluster, items))
        if self._steps.has_urgent_syncs:
            moves, dropped = self._take_urgent_moves_first(states)
        else:
            moves, dropped = self._take_all_moves(states)
        if self._forgetting is not None:
            self._forget(self._forgetting, moves)
        return (moves.source, columns.apply(_name_event, moves.plan), *moves[2:]), dropped

    def _take_urgent_moves_first(self, states: _States) -> tuple[_Moves, Dropped]:
        columns = self.columns
        blocked = columns.apply(_find_blocked, states.past, states.delays)
        source, plan = columns.expand(self._steps.plan_urgent_syncs, states.cluster, states.left, blocked)
        urgent = self._complete(states, self._branch_on_misses(states, _make_planned(states, source, plan)))
        others = np.setdiff1d(np.arange(len(states.items), dtype=np.int64), source)
        moves, dropped = self._take_all_moves(select(states, others))
        return merge(urgent, moves._replace(source=others[moves.source])), dropped._replace(source=others[dropped.source])

    def _take_all_moves(self, states: _States) -> tuple[_Moves, Dropped]:
        columns = self.columns
        items, delays, left, past, workloads, _ = states
        of_users = columns.apply(self._steps.list_user_operations, workloads)
        of_environment = columns.apply(self._steps.list_environment_operations, self._filter(select_environment, items))
        operations = columns.apply(add, of_users, of_environment)
        strikes, other_faults = columns.unpack(self._faults.list_strikes, delays, left, past, width=2)
        planned = merge(
            self._plan_syncs(states),
            self._plan_delay_moves(states),
            self._plan_operations(states, operations),
            self._plan_strikes(states, strikes),
        )
        if self._returns is not None:
            planned = self._order_returns(self._returns, states, planned)
        moves = self._complete(states, self._branch_on_misses(states, planned))
        moves = merge(moves, self._take_other_faults(states, other_faults))
        if self._steps.expectations.kinds:
            moves = merge(moves, self._complete(states, self._branch_on_misses(states, self._plan_backlog_moves(states))))
        if self._queue is not None:
            moves = self._track_queue(self._queue, states, moves)
        return moves, Dropped(*columns.expand(self._list_exhausted_budgets, left, operations))

    def _order_returns(self, returns: Returns, states: _States, planned: _Planned) -> _Planned:
        """Do what `Returns.select_moves` does. A state with a backlog has work among these plans, as its cache can catch up."""
        columns = self.columns
        working = planned.source[columns.test(is_work, planned.plan)]
        without_work, with_work = columns.encode([False, True])
        has_work = np.full_like(states.items, without_work)
        has_work[working] = with_work
        omitted = columns.apply(returns.list_omitted, states.cluster, has_work)
        return select(planned, ~columns.test(is_omitted, omitted[planned.source], planned.plan))

    def _plan_syncs(self, states: _States) -> _Planned:
        enabled = self._list_enabled_syncs(states)
        rows, plan = self.columns.expand(self._steps.plan_sync, states.left[enabled.source], enabled.sync)
        return _make_planned(states, enabled.source[rows], plan)

    def _list_enabled_syncs(self, states: _States) -> _Enabled:
        columns = self.columns
        syncs = self._steps.syncs
        source, sync = columns.expand(syncs.list_for_workloads, states.workloads, self._find_equal_pods(states))
        of_workloads = _Enabled(source, sync, states.workloads[source])
        source, sync = columns.expand(syncs.list_for_cluster, states.cluster)
        fresh = merge(of_workloads, _Enabled(source, sync, states.cluster[source]))
        blocked = columns.apply(_find_blocked, states.past, states.delays)
        return select(fresh, ~columns.test(_is_blocked, blocked[fresh.source], fresh.sync))

    def _find_equal_pods(self, states: _States) -> Column:
        columns = self.columns
        if not self._steps.has_classes:
            return np.full_like(states.items, columns.encode([()])[0])
        of_objects = columns.apply(find_classes, columns.apply(select_named, states.items))
        return columns.apply(classes.split_classes, of_objects, states.delays)

    def _plan_delay_moves(self, states: _States) -> _Planned:
        columns = self.columns
        source, delay = columns.expand(tuple, states.delays)
        scope = self._narrow(states.items[source], columns.apply(_make_delays, delay))
        equal = columns.apply(_select_for_cache, delay, self._find_equal_pods(states)[source])
        rows, plan = columns.expand(plan_delay_moves, delay, columns.apply(self._steps.list_uses, scope, delay, equal))
        planned = _make_planned(states, source[rows], plan)
        return planned._replace(delays=columns.apply(end_delay, planned.delays, plan))

    def _plan_backlog_moves(self, states: _States) -> _Planned:
        columns = self.columns
        source = np.flatnonzero(columns.test(has_backlog, states.delays))
        rows, planned = columns.expand(self._steps.plan_backlog_moves, states.workloads[source], states.delays[source])
        plan, delays = columns.unpack(tuple, planned, width=2)
        return _make_planned(states, source[rows], plan)._replace(delays=delays)

    def _plan_operations(self, states: _States, operations: Column) -> _Planned:
        source, charged = self.columns.expand(self._list_affordable, states.left, operations)
        plan, left = self.columns.unpack(tuple, charged, width=2)
        return _make_planned(states, source, plan)._replace(left=left)

    def _plan_strikes(self, states: _States, strikes: Column) -> _Planned:
        columns = self.columns
        source, strike = columns.expand(tuple, strikes)
        plan, delays, left, past, blocking, interrupt = columns.unpack(_unpack_strike, strike, width=6)
        # Until the end, the source of a plan is the position of its strike.
        between_syncs = _Planned(np.arange(len(strike), dtype=np.int64), plan, delays, left, past)
        enabled = self._list_enabled_syncs(select(states, source)._replace(delays=blocking))
        rows, plan = columns.expand(_interrupt, interrupt[enabled.source], enabled.sync, enabled.scope)
        planned = merge(between_syncs, select(between_syncs, enabled.source[rows])._replace(plan=plan))
        return planned._replace(source=source[planned.source])

    def _take_other_faults(self, states: _States, faults: Column) -> _Moves:
        source, fault = self.columns.expand(tuple, faults)
        rows, move = self.columns.expand(self._list_fault_moves, fault, *select(states, source)[:4])
        return _Moves(source[rows], *self.columns.unpack(tuple, move, width=len(_Moves._fields) - 1))

    def _track_queue(self, queue: WorkQueue, states: _States, moves: _Moves) -> _Moves:
        """Do what `WorkQueue.track` does. It overwrites the columns of `moves`."""
        columns = self.columns
        is_idle = columns.test(_is_idle, states.past)
        is_done = ~is_idle & columns.test(queue.is_done, states.workloads, states.delays)
        is_queued = columns.test(queue.is_queued_by, moves.plan)
        rows = np.flatnonzero(is_idle[moves.source] & is_queued)
        moves.past[rows] = columns.apply(wake, moves.past[rows])

        rows = np.flatnonzero(is_done[moves.source] & ~is_queued)
        workloads = columns.apply(scopes.select_for_workloads, moves.items[rows])
        rows = rows[columns.test(queue.has_work, workloads, moves.delays[rows])]
        unnoticed = select(moves, rows)._replace(past=columns.apply(queue.make_idle, moves.past[rows]))

        source = np.flatnonzero(is_idle)
        idle = select(states, source)
        plan, beyond, marks = [np.full_like(source, each) for each in columns.encode([queue.resync, None, frozenset()])]
        resyncs = _Moves(source, plan, beyond, idle.items, idle.delays, idle.left, columns.apply(wake, idle.past), marks)
        return merge(insert_after(moves, rows, unnoticed), resyncs)

    def _forget(self, forgetting: Forgetting, moves: _Moves) -> None:
        """Do what `Forgetting.reduce_move` does. It overwrites the columns of `moves`."""
        columns = self.columns
        moves.past[:] = columns.apply(forgetting.forget_machines, moves.left, moves.past)
        has_dead_part = columns.test(has_dead_delay, moves.left, moves.delays)
        rows = np.flatnonzero(columns.test(forgetting.is_budget_dead, moves.left, moves.marks, moves.delays))
        has_dead_part[rows] |= columns.test(has_budget, moves.items[rows])
        rows = np.flatnonzero(has_dead_part & (moves.beyond == NONE))
        after = moves.left[rows], moves.marks[rows], moves.delays[rows], moves.items[rows]
        moves.items[rows], moves.delays[rows], _ = columns.unpack(forgetting.forget, *after, width=3)

    def _branch_on_misses(self, states: _States, planned: _Planned) -> _Planned:
        """Follow each plan by a variant for each cache or backup that can miss its changes."""
        columns = self.columns
        positions = np.flatnonzero(columns.test(_may_delay, planned.left))
        before = select(states, planned.source[positions])
        caches = columns.apply(self._steps.list_caches, before.workloads)
        rows, missing = columns.expand(
            self._list_missing, before.left, before.past, caches, before.delays, planned.plan[positions]
        )
        scope = self._narrow(before.items[rows], columns.apply(_make_delays, missing))
        positions = positions[rows]
        plan = columns.apply(_begin, planned.plan[positions], columns.apply(self._steps.fill_delay, scope, missing))
        return insert_after(planned, positions, select(planned, positions)._replace(plan=plan))

    def _complete(self, states: _States, planned: _Planned) -> _Moves:
        """Do what `Steps.complete_move` and `History.record` do. It overwrites the columns of `planned`."""
        columns = self.columns
        source, plan, delays, left, past = planned
        parts = columns.unpack(_unpack_plan, plan, width=8)
        plain_change, named_change, changed, marks, successes, begun, kept, recorded = parts
        plain, named = columns.unpack(split_state, states.items, width=2)
        outcomes = columns.apply(self._steps.choose_outcomes, left)
        named, renaming, same, removed = columns.unpack(_apply_to_named, outcomes, named_change, named[source], width=4)
        items = columns.apply(join_state, columns.apply(apply_difference, plain[source], plain_change), named)
        rows = np.flatnonzero(begun != NONE)
        begin = left[rows], kept[rows], begun[rows], delays[rows]
        left[rows], delays[rows], kept[rows] = columns.unpack(begin_delay, *begin, width=3)
        if self._steps.expectations.kinds:
            creating = columns.apply(_find_creating_effect, plan)
            rows = np.flatnonzero(creating != NONE)
            missed = delays[rows], creating[rows], states.workloads[source[rows]]
            delays[rows] = columns.apply(self._steps.expectations.extend_backlogs, *missed)

        delays, touched = columns.unpack(_mark_outdated, delays, changed, width=2)
        delays = columns.apply(_rename, delays, kept, renaming)
        rows = np.flatnonzero((kept != NONE) | (begun != NONE) | (touched != NONE) | (removed != NONE))
        beyond = np.full_like(source, NONE)
        scope = self._narrow(items[rows], delays[rows])
        delays[rows], beyond[rows] = columns.unpack(self._steps.carrier.prune, delays[rows], scope, width=2)
        rows = np.flatnonzero(same != NONE)
        delays[rows] = columns.apply(_canonicalize, same[rows], delays[rows])

        rows = np.flatnonzero((successes != NONE) | columns.test(_has_former, past))
        past[rows] = columns.apply(_update_past, left[rows], past[rows], successes[rows])
        rows = np.flatnonzero(recorded != NONE)
        past[rows], marks[rows] = columns.unpack(self._record, past[rows], plan[rows], items[rows], width=2)
        return _Moves(source, plan, beyond, items, delays, left, past, marks)

    def _narrow(self, items: Column, delays: Column) -> Column:
        """Return the objects that concern some delays: those of the workloads for caches, and the targets of requests."""
        columns = self.columns
        scope = items.copy()
        rows = np.flatnonzero(columns.test(are_caches, delays))
        scope[rows] = columns.apply(scopes.select_for_workloads, items[rows])
        keys = columns.apply(_find_targets, delays)
        rows = np.flatnonzero(keys != NONE)
        scope[rows] = self._filter(_select_by_key, items[rows], keys[rows])
        return scope

    def _filter(self, function: Callable[..., Items], items: Column, *arguments: Column) -> Column:
        """Apply a filter to the two parts of each state's objects, of which there are far fewer than of their combinations."""
        columns = self.columns
        parts = [columns.apply(function, part, *arguments) for part in columns.unpack(split_state, items, width=2)]
        return columns.apply(add, *parts)

    def _list_exhausted_budgets(self, left: Left, operations: Operations) -> list[str | None]:
        return [move.beyond for move in (*self._steps.charge_operations(operations, left)[1], *self._faults.list_dropped(left))]


def _list_affordable(steps: Steps, left: Left, operations: Operations) -> Sequence[tuple[Plan, Left]]:
    return steps.charge_operations(operations, left)[0]


def _list_missing(steps: Steps, left: Left, past: Past, caches: Caches, delays: Delays, plan: Plan) -> list[Delay]:
    return steps.list_missing(State((), delays, left, past), caches, plan)


def _list_fault_moves(history: History, fault: Fault, *fields: Any) -> list[tuple[Hashable, ...]]:
    moves = history.record(fault.list_moves(State(*fields)))
    return [
        (Plan(move.name, move.task, move.effect or NO_EFFECT, costs=move.costs), move.beyond, *astuple(move.after))
        for move in moves
    ]


def _record(history: History, past: Past, plan: Plan, items: Items) -> tuple[Past, frozenset[str]]:
    return history.note_writes(plan.name, plan.task.kind, plan.effect, items, past, plan.effect.breaches)


def _name_event(plan: Plan) -> tuple[str, str | None]:
    return plan.name, plan.costs


def _is_idle(past: Past) -> bool:
    return past.idle is not None


def _make_planned(states: _States, source: Column, plan: Column) -> _Planned:
    return _Planned(source, plan, states.delays[source], states.left[source], states.past[source])


def _find_blocked(past: Past, delays: Delays) -> Hashable:
    return find_blocked(delays, past.idle)


def _is_blocked(blocked: frozenset[Hashable], sync: Sync) -> bool:
    return is_blocked(sync.task, blocked)


def _select_for_cache(delay: Delay, equal: EqualPods) -> EqualPods:
    """Only a sync chooses among pods, so that requests need no memo for each set of classes."""
    return equal if delay.collection else ()


def _make_delays(delay: Delay) -> Delays:
    return (delay,)


def _find_creating_effect(plan: Plan) -> Effect | None:
    return plan.effect if count_creations(plan.effect) else None


def _find_targets(delays: Delays) -> frozenset[str] | None:
    """Return the keys of the objects that requests are for, or None if there is another kind of delay."""
    if not delays or not all(delay.is_in_flight for delay in delays):
        return None
    return frozenset([request.key for delay in delays for request in delay.items])


def _select_by_key(items: Items, keys: frozenset[str]) -> Items:
    """Return the targets of some requests, and the quota that they may charge."""
    return tuple([item for item in items if item.key in keys or item.collection == QUOTAS])


def _unpack_strike(strike: Strike) -> tuple[Hashable, ...]:
    return strike.plan, strike.after.delays, strike.after.left, strike.after.past, strike.blocking, strike.interrupt


def _interrupt(interrupt: Callable[[Items, Sync], list[Plan]], sync: Sync, items: Items) -> list[Plan]:
    return interrupt(items, sync)


def _may_delay(left: Left) -> bool:
    return left.delays > 0


def _begin(plan: Plan, delay: Delay) -> Plan:
    return replace(plan, begun=delay)


def _unpack_plan(plan: Plan) -> tuple[Hashable, ...]:
    effect = plan.effect
    recorded = _flag(is_recorded(plan.name, plan.task))
    successes = effect.successes or None
    return effect.plain, effect.named, effect.changed, effect.breaches, successes, plan.begun, plan.kept, recorded


def _apply_to_named(outcomes: Outcomes, difference: Difference, named: Items) -> tuple[Hashable, ...]:
    outcome = outcomes.apply_to_named(named, difference)
    return outcome.items, outcome.renaming, outcome.same or None, _flag(outcome.removals)


def _mark_outdated(delays: Delays, changed: frozenset[str]) -> tuple[Hashable, ...]:
    marked, is_touched = mark_outdated(delays, changed)
    return marked, _flag(is_touched)


def _rename(delays: Delays, kept: Delay | None, renaming: Renaming) -> Delays:
    return rename_delays(delays, kept, renaming)[0]


def _canonicalize(same: tuple[Renaming, ...] | Classes, delays: Delays) -> Delays:
    return name_canonically(delays, same)[0] if delays else delays


def _has_former(past: Past) -> bool:
    return bool(past.former)


def _update_past(left: Left, past: Past, successes: int | None) -> Past:
    return update_past(past, successes or 0, left.delays)


def _flag(condition: object) -> bool | None:
    """Return None for a false condition, so that its column can be compared with NONE instead of being looked up."""
    return True if condition else None
