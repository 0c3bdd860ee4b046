"""Finds lost wake-ups in the failover model, by tracking whether a controller's key is in its work queue.

Elsewhere the model lets a controller sync at any time. That assumes that every change which gives it work also queues its key.
`WorkQueue` runs the controller's own event handlers instead. If they ignore such a change, the task becomes `idle`, and cannot
sync until another event, a restart or a periodic resync queues it.

`system` enables this only for a StatefulSet with claims, whose controller depends on claims but has no event handler for them.
"""

from collections.abc import Callable, Iterable
from functools import cache

from msgspec.structs import replace

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import MANAGER, Syncs, Task
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import Item, Items
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import CURRENT, Delays, Past, State
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import NO_EFFECT, Effect
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import Move, Plan
from kubeproof.conformance.systems.kubernetes.model.objects import DEFAULT
from kubeproof.impl.client.controller import Change
from kubeproof.impl.client.view import Key, View

RESYNC = "resync"
_TAKEOVERS = faults.CRASH, faults.PAUSE, faults.PARTITION, faults.MACHINE, faults.REPLACE


class WorkQueue:
    """Tracks one task of the leader. It is `idle` in a state if it has work, and no event has queued its key."""

    def __init__(self, syncs: Syncs, workload: Item) -> None:
        self._syncs = syncs
        self._task = task = Task(workload.collection, workload.name)
        self._watches = {watch.resource.plural: watch for watch in syncs.make_controller(task.kind).watches}
        # The event handlers look up the uid and the selector of the workload, which never change.
        self._view = View(syncs.release)
        self._view.put(self._watches[task.kind].resource, Key(DEFAULT, task.name), workload.value)
        self._is_notified_by = cache(self._notify)
        self.resync = Plan(RESYNC, task, NO_EFFECT)

    def track(self, state: State, moves: Iterable[Move]) -> list[Move]:
        """Return the moves of a state, with what they do to the queue."""
        if state.past.idle:
            tracked = [_change_past(move, wake) if self.is_queued_by(move) else move for move in moves]
            resync = Move(RESYNC, replace(state, marks=frozenset()), self._task, NO_EFFECT)
            return [*tracked, _change_past(resync, wake)]
        if not self.is_done(state.items, state.delays):
            return [*moves]
        tracked = []
        for move in moves:
            tracked.append(move)
            # The key may still be in the queue for an earlier event, so a move that does not queue it has both outcomes.
            if move.effect is not None and not self.is_queued_by(move) and self.has_work(move.after.items, move.after.delays):
                tracked.append(_change_past(move, self.make_idle))
        return tracked

    def is_queued_by(self, move: Move | Plan) -> bool:
        """Whether a move queues the key."""
        return move.effect is not None and (self._is_notified_by(move.effect) or _restarts_manager(move))

    def is_done(self, items: Items, delays: Delays) -> bool:
        """Whether a sync in a state would be the last one."""
        return not _is_delayed(self._task, delays) and self._syncs.is_done(items, self._task)

    def has_work(self, items: Items, delays: Delays) -> bool:
        """Whether the controller has work in a state, and is not at it."""
        return not _is_delayed(self._task, delays) and not self._syncs.is_done(items, self._task)

    def make_idle(self, past: Past) -> Past:
        """Note that the task has work, but is not queued."""
        return past._replace(idle=self._task)

    def _notify(self, effect: Effect) -> bool:
        """Pass the writes of an effect to the event handlers, and return whether they queue the key."""
        for write in effect.exchanges:
            watch = self._watches.get(write.request.key.partition("/")[0])
            if watch is None or not write.has_changed:
                continue
            old, new = [item.value if item else None for item in (write.before, write.served.after)]
            if Key(DEFAULT, self._task.name) in watch.keys(self._view, Change(watch.resource, old, new)):
                return True
        return False


@cache
def _is_delayed(task: Task, delays: Delays) -> bool:
    return any(delay.holder == CURRENT and delay.task == task for delay in delays)


def _restarts_manager(move: Move | Plan) -> bool:
    """Whether a new leader lists all objects, which queues all keys."""
    return move.name == faults.RESTORE or (move.name in _TAKEOVERS and move.task.process == MANAGER)


def wake(past: Past) -> Past:
    """Note that no task is idle."""
    return past._replace(idle=None)


def _change_past(move: Move, change: Callable[[Past], Past]) -> Move:
    return replace(move, after=replace(move.after, past=change(move.after.past)))
