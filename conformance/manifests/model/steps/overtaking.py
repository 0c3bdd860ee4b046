"""Tells the ordinary orders of steps from those in which a component is overtaken.

The search has no clock, so a pod may be created, bound and ready before a controller sends a deletion that is already due. Real
controllers react within milliseconds, whereas pods take seconds to start and to stop, and users and failures come at times of
their own. An order is *ordinary* if these timed steps happen only while no controller has work. Steps of one kind may still come
in a burst, since pods that start together become ready together, and a drain sends its evictions concurrently.

The scheduler and the Job controller wait for backoffs of seconds, so a pod or a user may well be faster than they are.
"""

from collections.abc import Iterable, Iterator
from itertools import chain

from kubeproof.conformance.manifests.model.state import PHASE, PREEMPTED, TERMINATING, Move, PodChange, State
from kubeproof.conformance.manifests.model.steps.evicting import DRAIN
from kubeproof.conformance.manifests.model.steps.placing import SCHEDULER
from kubeproof.conformance.manifests.model.steps.running import KUBELET
from kubeproof.conformance.manifests.model.steps.skipping import CONFLICTING, advance_syncs, skips_status
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.impl.controllers.deployment_status import TIMED_OUT

Sources = list[tuple[str, Iterable[Move]]]
CONTROLLERS = frozenset(f"{name}-controller" for name in ("deployment", "replicaset", "statefulset", "daemon-set", "disruption"))
PROMPT = CONTROLLERS | {KUBELET, SCHEDULER}
"""The components that can be overtaken. It takes a Deployment's progress deadline to overtake the last two."""
DEADLINE = "deadline"


def name_timed_step(world: World, move: Move) -> str:
    """Return the kind of a move that comes at a time of its own, or "" for an immediate reaction to another one."""
    change = move.changes[0]
    if move.actor in ("user", "autoscaler", "taint-eviction-controller", DRAIN):
        return move.actor
    if not isinstance(change, PodChange):
        if TIMED_OUT in change.detail:
            return DEADLINE
        # A failover is meant to interrupt a controller, unlike the failure of a node.
        is_of_node = change.verb in ("fail", "taint") and change.target.kind != "Component"
        return change.verb if is_of_node else ""
    if move.actor != KUBELET:
        return ""
    if change.before & PHASE in (TERMINATING, PREEMPTED):
        return "" if world.templates.get(change.before).marks.is_expired else f"{change.verb} after deletion"
    return str(change.verb) if change.verb in ("start", "ready", "unready", "available", "complete") else ""


def find_overtaken(world: World, move: Move, enabled: Iterable[Move], burst: str) -> set[str]:
    """Return the components that a move overtakes. `enabled` has a move of each actor, and `burst` is the last step's kind."""
    kind = name_timed_step(world, move)
    if not kind or kind == burst:
        return set()
    busy = {other.actor for other in enabled if name_timed_step(world, other) != DEADLINE}
    return busy & (PROMPT if kind == DEADLINE else CONTROLLERS)


def drop_overtaking(world: World, state: State, sources: Sources) -> Sources:
    """Return the moves that overtake none of the components which the world's scope takes for prompt, and skip no status."""
    enabled, sources = peek_moves(sources)

    def select(moves: Iterable[Move]) -> Iterator[Move]:
        for move in moves:
            overtaken = find_overtaken(world, move, enabled, state.burst)
            if world.scope.prompt.isdisjoint(overtaken) and not skips_status(state.open_syncs, move):
                yield note_order(world, state, move)

    return [(kind, select(moves)) for kind, moves in sources]


def note_order(world: World, state: State, move: Move) -> Move:
    """Return a move whose state has what decides whether the next move is ordinary."""
    syncs = state.open_syncs
    if move.actor != CONFLICTING or not move.sync_part:
        syncs = advance_syncs(syncs, move)
    return move._replace(state=move.state._replace(burst=name_timed_step(world, move), open_syncs=syncs))


def peek_moves(sources: Sources) -> tuple[list[Move], Sources]:
    """Return the first move of each source, and sources that still have all moves. One source can have millions."""
    firsts = []
    restored: Sources = []
    for kind, source in sources:
        moves = iter(source)
        if first := next(moves, None):
            firsts.append(first)
            restored.append((kind, chain([first], moves)))
    return firsts, restored
