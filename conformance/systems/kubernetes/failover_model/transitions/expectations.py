"""Lets a controller of the failover model take the pods of another process for its own.

Without a ConsistencyStore, a controller that has created n pods syncs again once it has observed any n new pods of the same owner
(`Controller.counts_creations`). If its watch lags, these can be pods that were created, and even deleted, before its own. Then
it creates more, with a cache that is still stale.

So a stale cache of pods has a `backlog`, with an entry for each creation that it has missed. Entry n has the pods just before
creation n + 1. Of all states in which the watch has delivered n new pods, that one lacks the most. An entry is None unless
a pod has ended or been deleted by then, since otherwise the n pods are as good as the controller's own.

A stale sync and the delivery that satisfies its expectations are one move, so no state needs the expected number itself.
"""

from collections.abc import Iterator
from functools import cache

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.controllers import OWNERS
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import Sync, Syncs, Task, select_relevant
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import Items, intern_tuple
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import (
    CURRENT,
    FORMER,
    Delay,
    Delays,
    mark_items_outdated,
)
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import (
    Effect,
    Exchange,
    apply_difference,
    compute_effect,
)
from kubeproof.impl.controllers.job_pods import is_tracked
from kubeproof.impl.controllers.pods import is_active, is_deleted


class Expectations:
    """Keeps the backlogs of caches, each up to entry `lag`. `kinds` are those of the tasks that count creations."""

    def __init__(self, syncs: Syncs, lag: int) -> None:
        self._syncs = syncs
        self._lag = lag
        self.kinds = frozenset([kind for kind in OWNERS if syncs.make_controller(kind).counts_creations(syncs.release)])

    def extend_backlogs(self, delays: Delays, effect: Effect, items: Items) -> Delays:
        """Return the delays after their caches have missed an effect on these objects."""
        if not self.kinds or not delays or not count_creations(effect):
            return delays
        return intern_tuple([self._extend(delay, effect, items) for delay in delays])

    def generate_advances(self, items: Items, delay: Delay) -> Iterator[tuple[Sync, int, Delay]]:
        """Yield each stale sync, a number of new pods that satisfies it, and the cache after these, if that lacks pods again."""
        if not delay.backlog or delay.holder not in (CURRENT, FORMER):
            return
        for sync in self._syncs.list_stale(items, delay.task, "pods", delay.items):
            expected = count_creations(sync.effect)
            if not expected or "pods" not in sync.awaited:
                continue
            backlog = mark_items_outdated(self._extend(delay, sync.effect, items), sync.effect.changed).backlog
            for observed, pods in enumerate(backlog[expected:], expected):
                if pods is None or any(_is_still_expected(exchange, pods) for exchange in sync.effect.exchanges):
                    continue
                if self._creates_pods(items, delay.task, pods):
                    yield sync, observed, delay._replace(items=pods, backlog=(None, *backlog[observed + 1 :]))

    def list_backoffs(self, items: Items, task: Task) -> list[Sync]:
        """Return the syncs in which a Job counts a failed pod before it replaces it.

        Otherwise one sync does both, the creation first. Each entry of a backlog would then have a pod that is counted twice.
        """
        if task.kind != "jobs" or not self._creates_pods(items, task, select_relevant(items, task, "pods")):
            return []
        return [sync for sync in self._syncs.list_in_backoff(items, task) if not count_creations(sync.effect)]

    def _creates_pods(self, items: Items, task: Task, pods: Items) -> bool:
        return any(count_creations(sync.effect) for sync in self._syncs.list_stale(items, task, "pods", pods))

    def _extend(self, delay: Delay, effect: Effect, items: Items) -> Delay:
        if delay.collection != "pods" or delay.task.kind not in self.kinds:
            return delay
        backlog = [*delay.backlog]
        pods = select_relevant(items, delay.task, "pods")
        for exchange in effect.exchanges:
            after = select_relevant(apply_difference(pods, compute_effect((exchange,)).named), delay.task, "pods")
            if len(after) > len(pods):
                has_lost_pod = _count_active(pods) < _count_active(delay.items) + len(backlog)
                backlog.append(pods if backlog and has_lost_pod else None)  # Entry 0 satisfies no expectation.
            pods = after
        return delay._replace(backlog=tuple(backlog[: self._lag + 1]))


@cache
def has_backlog(delays: Delays) -> bool:
    """Whether a cache has missed a creation that its controller would count."""
    return any(delay.backlog for delay in delays)


@cache
def count_creations(effect: Effect) -> int:
    """Return how many pods with generated names an effect creates."""
    return sum(exchange.has_changed and exchange.request.key == "pods/" for exchange in effect.exchanges)


def _count_active(pods: Items) -> int:
    return sum(is_active(pod.value) for pod in pods)


def _is_still_expected(exchange: Exchange, pods: Items) -> bool:
    """Whether a request has deleted a pod or removed its finalizer, and these cached pods do not show that."""
    cached = next((pod.value for pod in pods if pod.key == exchange.request.key), None)
    if cached is None or exchange.served.code >= 400:
        return False
    return not is_deleted(cached) if exchange.request.value["method"] == "DELETE" else is_tracked(cached)
