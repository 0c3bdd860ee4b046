"""Drops the parts of a state that nothing can read once a budget of the search is used up.

Such *dead* parts would only tell equivalent states apart. A backup, for example, keeps ageing after the last fault, although no
restore can follow. Tests compare the search with one that forgets nothing.
"""

from functools import cache

from msgspec.structs import replace

from kubeproof.conformance.systems.kubernetes.failover_model.states.items import BUDGETS, Items, Renaming, intern_tuple
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import BACKUP, REPLICA, Delays, Left, Past, State
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import compute_effect
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import API_SERVER, PARTITION
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import Move, Steps


class Forgetting:
    """Forgets what is dead under these kinds of fault. A user's invariants can read a PodDisruptionBudget at any time."""

    def __init__(self, steps: Steps, kinds: tuple[str, ...], *, has_invariants: bool) -> None:
        self._steps = steps
        self._forgets_budget = steps.settings.workload.has_budget and not has_invariants
        # These faults lead to the same states as a lost machine. So no path has to name one that its states have forgotten.
        self._forgets_machines = PARTITION in kinds and API_SERVER in kinds
        self._forgotten = cache(self.forget)

    def reduce_move(self, move: Move) -> Move:
        """Return a move whose next state has no dead parts."""
        if move.beyond:
            return move
        after = move.after
        if (past := self.forget_machines(after.left, after.past)) is not after.past:
            after = replace(after, past=past)
        renamings: tuple[Renaming | None, ...] = ()
        drops_budget = self.is_budget_dead(after.left, after.marks, after.delays) and has_budget(after.items)
        if drops_budget or has_dead_delay(after.left, after.delays):
            items, delays, renamings = self._forgotten(after.left, after.marks, after.delays, after.items)
            after = State(items, delays, after.left, past, after.marks)
        return move if after is move.after else replace(move, after=after, renamings=(*move.renamings, *renamings))

    def forget_machines(self, left: Left, past: Past) -> Past:
        """Return the past without its lost machines once no fault is left, as only the next one reads them."""
        if past.lost_machines and self._forgets_machines and not left.faults:
            return past._replace(lost_machines=0)
        return past

    def is_budget_dead(self, left: Left, marks: frozenset[str], delays: Delays) -> bool:
        """Whether no eviction can read the PodDisruptionBudget, and no write can be based on an old version of it.

        Such a write needs a delay that holds that version. A state with marks may end a Run, and so stays complete.
        """
        if not self._forgets_budget or left.deletions or left.delays or marks:
            return False
        return not any(delay.holder == BACKUP or (delay.task.kind == BUDGETS and delay.collection != "pods") for delay in delays)

    def forget(
        self, left: Left, marks: frozenset[str], delays: Delays, items: Items
    ) -> tuple[Items, Delays, tuple[Renaming | None, ...]]:
        """Return the live objects and delays of a state under their canonical names, and the renamings to these."""
        live = _select_live(left, delays)
        dead = []
        if self.is_budget_dead(left, marks, live):
            dead = [(item, None) for item in items if item.collection == BUDGETS]
            live = tuple([delay for delay in live if delay.task.kind != BUDGETS])
        effect = compute_effect((), tuple(dead))
        outcome = self._steps.choose_outcomes(left).apply(items, effect)
        live, renamings, _ = self._steps.carrier.carry(intern_tuple(live), effect, outcome)
        return outcome.items, live, renamings


def has_budget(items: Items) -> bool:
    """Whether one of these objects is a PodDisruptionBudget."""
    return any(item.collection == BUDGETS for item in items)


def has_dead_delay(left: Left, delays: Delays) -> bool:
    """Whether there is a delay that no move can use."""
    return len(_select_live(left, delays)) < len(delays)


def _select_live(left: Left, delays: Delays) -> Delays:
    """Only a fault reads a backup, or an API server that lags."""
    return delays if left.faults else tuple([delay for delay in delays if delay.holder not in (BACKUP, REPLICA)])
