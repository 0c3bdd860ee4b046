"""Tells the ordinary orders of steps from those in which a controller is overtaken, as the model of manifests does.

Controllers react within milliseconds, whereas containers, users and timeouts take seconds. An order is *ordinary* if these timed
steps happen only while no controller has work, or in a burst of one kind.

What a fault of the control plane explains is ordinary too, since the user has asked about that fault. After one, no controller
is late until the first of them acts again. One whose write got no response may wait for longer, and any cache may be stale.

A move may be only the first part of a sync. If later ones do more than its rest before they write a status, a request has failed
(`manifests/model/steps/skipping.py`). That is no ordinary order either.
"""

from collections.abc import Iterator, Sequence
from functools import cache
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.controllers import POD_COLLECTOR
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import (
    EVICTION,
    KUBELET,
    MANAGER,
    NODE_MONITOR,
    SCHEDULER,
    USER,
    Task,
)
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import BUDGETS, Item
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import CURRENT
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import Effect, Exchange
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import API_SERVER, ETCD_LEADER, NODE
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import BEGIN, CATCH_UP, STALE, SYNC, Move
from kubeproof.impl.controllers.deployment_status import TIMED_OUT
from kubeproof.impl.controllers.pods import is_ready

CONTROLLERS = {
    "deployments": "the Deployment controller",
    "replicasets": "the ReplicaSet controller",
    "statefulsets": "the StatefulSet controller",
    "daemonsets": "the DaemonSet controller",
    BUDGETS: "the disruption controller",
}
PROMPT = CONTROLLERS | {KUBELET: "a kubelet", SCHEDULER: "the scheduler"}
"""The kinds of task that can be overtaken, with their names. It takes a progress deadline to overtake the last two."""
SKIPPING = {"replicasets/status": "the ReplicaSet controller", "jobs/status": "the Job controller"}
"""The writes that their controller's next sync can overtake, with its name. Those of Deployments often conflict anyway."""
DEADLINE = "deadline"


class Pace(NamedTuple):
    """What the steps so far mean for the order of the next one."""

    burst: str = ""
    """The kind of the last step, if that was a timed one."""
    has_failed: bool = False
    """Whether a fault has interrupted the controllers."""
    is_interrupted: bool = False
    """Whether no controller has acted since that fault."""
    unanswered: frozenset[Task] = frozenset()
    """The tasks that have not acted since a write of theirs got no response."""
    open_syncs: frozenset[tuple[Task, int]] = frozenset()
    """Each task that has a status left to write, with the number of pods that it may create or delete before that."""


def judge_moves(pace: Pace, moves: Sequence[Move]) -> Iterator[tuple[int, set[str], Pace]]:
    """Yield the number of each move within the bounds, with what it overtakes, and the pace after it."""
    possible = {number: move for number, move in enumerate(moves) if move.beyond is None}
    busy = {move.task.kind for move in possible.values() if _is_due(pace, move)}
    for number, move in possible.items():
        kind = _name_timed_step(move)
        overtaken = set()
        if kind and kind != pace.burst:
            overtaken = busy.intersection(PROMPT if kind == DEADLINE else CONTROLLERS)
        open_syncs = pace.open_syncs
        if (status := f"{move.task.kind}/status") in SKIPPING and move.holder == CURRENT:
            skips_status, open_syncs = _follow_sync(pace, move, moves)
            if skips_status:
                overtaken.add(status)
        yield number, overtaken, _advance(pace._replace(burst=kind, open_syncs=open_syncs), move)


def _follow_sync(pace: Pace, move: Move, moves: Sequence[Move]) -> tuple[bool, frozenset[tuple[Task, int]]]:
    """Return whether a move skips the status of an open sync, and the syncs that are open after it."""
    assert move.effect is not None
    done = move.effect.exchanges
    left = dict(pace.open_syncs)
    allowed = left.pop(move.task, None)
    writes = _count_pod_writes(done)
    skips_status = allowed is not None and (writes > allowed or move.name == BEGIN)
    if move.name == SYNC:
        syncs = [other.effect.exchanges for other in moves if other.effect and (other.name, other.task) == (SYNC, move.task)]
        rest = max([sync[len(done) :] for sync in syncs if sync[: len(done)] == done], key=len)
        if any(exchange.has_changed and exchange.request.key.startswith(f"{move.task.kind}/") for exchange in rest):
            left[move.task] = _count_pod_writes(rest) if allowed is None or skips_status else allowed - writes
    return skips_status, frozenset(left.items())


def _count_pod_writes(exchanges: Sequence[Exchange]) -> int:
    return sum(exchange.has_changed and exchange.request.value["method"] in ("POST", "DELETE") for exchange in exchanges)


def _is_due(pace: Pace, move: Move) -> bool:
    """Whether a move is work that no fault keeps its component from doing."""
    if move.fault or move.holder != CURRENT or pace.is_interrupted or move.task in pace.unanswered:
        return False
    if pace.has_failed and move.name in (STALE, CATCH_UP):
        return False
    return _name_timed_step(move) != DEADLINE


def _advance(pace: Pace, move: Move) -> Pace:
    if move.name in (API_SERVER, ETCD_LEADER):
        unanswered = pace.unanswered | {move.task} if move.task.kind in CONTROLLERS else pace.unanswered
        return pace._replace(has_failed=True, is_interrupted=True, unanswered=unanswered, open_syncs=frozenset())
    if move.fault not in (None, NODE) and move.task.process != SCHEDULER:
        return pace._replace(has_failed=True, is_interrupted=True, open_syncs=frozenset())
    if move.task.process == MANAGER and move.holder == CURRENT:
        return pace._replace(is_interrupted=False, unanswered=pace.unanswered - {move.task})
    return pace


def _name_timed_step(move: Move) -> str:
    """Return the kind of a move that comes at a time of its own, or "" for a reaction or a fault of the control plane."""
    if move.effect is None or move.holder != CURRENT:
        return ""
    if move.task.kind == USER:
        return USER if move.fault in (None, NODE) else ""
    return _name_timed_sync(move.task.kind, move.effect)


@cache
def _name_timed_sync(kind: str, effect: Effect) -> str:
    if kind in (NODE_MONITOR, EVICTION, POD_COLLECTOR):
        return kind
    writes = [(exchange.before, exchange.served.after) for exchange in effect.exchanges if exchange.has_changed]
    if kind == KUBELET and (effect.outside or any(_is_ready_pod(new) and not _is_ready_pod(old) for old, new in writes)):
        return KUBELET
    if kind == "deployments" and any(_has_timed_out(new) and not _has_timed_out(old) for old, new in writes):
        return DEADLINE
    return ""


def _is_ready_pod(item: Item | None) -> bool:
    return item is not None and item.collection == "pods" and is_ready(item.value)


def _has_timed_out(item: Item | None) -> bool:
    return item is not None and TIMED_OUT in item.text
