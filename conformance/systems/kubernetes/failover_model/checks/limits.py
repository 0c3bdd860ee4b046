"""Recognizes the states in which a limit of the failover model may omit a step, so that a result can name that limit.

`simplifications` declares and explains the limits. Those that are not here apply in every state, so the manual names them.
"""

from collections.abc import Callable, Mapping

from kubeproof.conformance.systems.kubernetes.failover_model.reductions.reductions import REJECTED_MAX, is_rejected
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.batches import split_batches
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import SCHEDULER
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import OUTAGES
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import CURRENT, FORMER, State
from kubeproof.impl.controllers.job_pods import is_tracked
from kubeproof.impl.controllers.pods import is_deleted


def _may_bind_more(state: State) -> bool:
    """Whether several pods are pending while a scheduler other than the leader is active."""
    if not state.past.former or sum(item.collection == "pods" and not item.node for item in state.named) < 2:
        return False
    return SCHEDULER in state.past.former or any(delay.task.kind == SCHEDULER for delay in state.delays)


def _has_stale_cache(state: State) -> bool:
    return any(delay.collection and delay.holder in (CURRENT, FORMER) for delay in state.delays)


def _may_delay_again(state: State) -> bool:
    return state.left.delays > 0 and any(delay.holder in (CURRENT, FORMER) for delay in state.delays)


def _has_delayed_sync(state: State) -> bool:
    return any(delay.is_in_flight and len(split_batches(delay.items)) > 1 for delay in state.delays)


def _has_uncounted_failure(state: State) -> bool:
    pods = [item.value for item in state.named if item.collection == "pods" and is_tracked(item.value)]
    return any(pod["status"]["phase"] == "Failed" or is_deleted(pod) for pod in pods)


APPLIES: Mapping[str, Callable[[State], bool]] = {
    "one_binding": _may_bind_more,
    "one_stale_sync": _has_stale_cache,
    "one_delay_per_key": _may_delay_again,
    "nothing_after_an_error": _has_delayed_sync,
    "no_backoff": _has_uncounted_failure,
    "rejected_pods": lambda state: sum(map(is_rejected, state.named)) >= REJECTED_MAX,
    "unscaled_jobs": lambda state: state.left.scalings > 0 and any(item.collection == "jobs" for item in state.items),
    "lost_nodes": lambda state: any(item.collection == OUTAGES for item in state.named),
}
