"""The partial-order reductions of `shortcuts`, for a search that must not change the moves of its model.

`explore failover --all` takes only some moves of a state. Its paths are still paths of the model, so their Runs replay. This is
for the workload with a disruption budget under the fault `node`, whose stored Runs and pinned counts have no shortcuts. The
reasons given in `shortcuts` hold for it too: the disruption controller counts only pods that are not terminating, no user
evicts a terminating pod, and a pod that is not yet ready does not affect the budget.
"""

from functools import cache

from kubeproof.conformance.systems.kubernetes.failover_model.reductions import shortcuts
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import Syncs
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import Delays, State
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import Effect
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import BEGIN, SYNC, Move


class Priorities:
    """Selects the moves that a search needs."""

    def __init__(self, syncs: Syncs) -> None:
        self._find_removals = cache(syncs.find_removals)

    def select_moves(self, state: State, moves: list[Move]) -> list[Move]:
        """Return the next step of a kubelet that removes a leaving pod, if there is one. Otherwise omit delayed creations."""
        removals = self._find_removals(state.items)
        if removals and not _increases_lag(state.delays, removals[0]):
            for move in moves:
                if move.effect is removals[0] and move.name == SYNC and move.begun is None and move.beyond is None:
                    return [move]
        if not state.left.delays:
            return moves
        return [move for move in moves if not _delays_creation(move)]


def _increases_lag(delays: Delays, effect: Effect) -> bool:
    """Whether a stale cache has an object that an effect changes. The bound on its lag could then cut off the other orders."""
    return any(not effect.named[0].isdisjoint(delay.items) for delay in delays)


def _delays_creation(move: Move) -> bool:
    return move.name == BEGIN and move.begun is not None and shortcuts.is_never_delayed(move.begun.items[0])
