"""Carries the delays of a state of the failover model over to the next state.

A step outdates the copies that delays have of the objects which it changes, and renames pods and nodes (both in
`states/state.py`). Then some delays can no longer change anything, and are dropped (`reductions/`), or they lag by more than the
bound. Nearly every transition goes through here, so each stage is memoized by the little that it depends on.
"""

from functools import cache

from kubeproof.conformance.systems.kubernetes.failover_model.reductions import classes, reductions
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import batches, scopes
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import Syncs, select_relevant
from kubeproof.conformance.systems.kubernetes.failover_model.states import state as states
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import (
    OUTDATED,
    Item,
    Items,
    Renaming,
    intern_tuple,
    intern_value,
)
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import BACKUP, Delay, Delays
from kubeproof.conformance.systems.kubernetes.failover_model.states.symmetry import Classes
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import Effect, Outcome
from kubeproof.conformance.systems.kubernetes.model.programs import LAG


class DelayCarrier:
    """Carries delays over, for a cluster in which a stale cache or a backup may differ in `lag` objects of a kind.

    It `keeps_caches` that cause no write now if a scaling, or the status that another process writes, can change that.
    """

    def __init__(self, syncs: Syncs, lag: int, *, keeps_caches: bool) -> None:
        self._syncs = syncs
        self._lag = lag
        self._keeps_caches = keeps_caches
        self._marked = cache(states.mark_outdated)
        self._renamed = cache(states.rename_delays)
        self._pruned = cache(self.prune)

    def carry(
        self, delays: Delays, effect: Effect, outcome: Outcome, kept: Delay | None = None, has_begun: bool = False
    ) -> tuple[Delays, tuple[Renaming | None, ...], str | None]:
        """Return the delays after an effect, the renamings to the next state, and the bound that the delays exceed there.

        `kept` is one more delay, which the effect does not outdate. `has_begun` says that one of the delays is new.
        """
        if not delays and not kept:
            return delays, (outcome.renaming, None), None
        delays, is_touched = self._marked(delays, effect.changed)
        delays, renaming = self._renamed(delays, kept, outcome.renaming)
        automorphism = None
        beyond = None
        if is_touched or kept or has_begun or outcome.removals:
            items = scopes.select_for_workloads(outcome.items) if are_caches(delays) else outcome.items
            delays, beyond = self._pruned(delays, items)
        if outcome.same and delays:
            delays, automorphism = name_canonically(delays, outcome.same)
        return delays, (renaming, automorphism), beyond

    def prune(self, delays: Delays, items: Items) -> tuple[Delays, str | None]:
        """Return the delays that can still change these objects, and the bound that they exceed, if any."""
        live = []
        beyond = None
        for delay in delays:
            holder, task, collection, copies, _ = delay
            if collection:
                if self._is_harmless(delay, items):
                    continue
                current = self._syncs.select_cached(items, task, collection)
            elif holder == BACKUP:
                current = states.select_stored(items)
            else:
                if requests := self._select_useful(items, copies):
                    live.append(Delay(holder, task, collection, requests))
                continue
            if states.count_missed(copies, current) > self._lag:
                beyond = LAG
            live.append(delay)
        return intern_value((delays if tuple(live) == delays else intern_tuple(live), beyond))

    def _select_useful(self, items: Items, requests: Items) -> Items:
        """Return the batches that can still have an effect. A sync stops after the first in which a request is futile."""
        useful: Items = ()
        for batch in batches.split_batches(requests):
            chances = [self._may_succeed(items, request) for request in batch]
            if any(chances):
                useful += batch
            if not all(chances):
                break
        return useful

    def _may_succeed(self, items: Items, request: Item) -> bool:
        if OUTDATED not in request.text and not reductions.has_generated_name(request):
            return True  # This saves serving most requests before they arrive.
        return not reductions.is_futile(request, self._syncs.serve(items, request).served.code)

    def _is_harmless(self, stale: Delay, items: Items) -> bool:
        """Whether a stale cache causes no write now, and never will, because the controller's other inputs cannot change."""
        if self._keeps_caches:
            return False
        for owner in select_relevant(items, stale.task, stale.task.kind):
            if reductions.depends_only_on_cache(stale.collection, owner):
                return not self._syncs.list_stale(items, stale.task, stale.collection, stale.items)
        return False


def name_canonically(delays: Delays, same: tuple[Renaming, ...] | Classes) -> tuple[Delays, Renaming | None]:
    """Return the canonical variant of the delays under the automorphisms of the objects, and the renaming that gives it."""
    return classes.sort_delays(delays, same) if isinstance(same, Classes) else states.canonicalize_delays(delays, same)


@cache
def are_caches(delays: Delays) -> bool:
    """Whether all delays are stale caches, which depend only on the objects that concern the workload controllers."""
    return all(delay.collection for delay in delays)
