"""The ways in which the Deployment controller misses a change of a ReplicaSet's size.

surge/ has that controller on the shared environment, and proves that there are no others (`cache_has_all_sizes`).
rolling_update.py and availability.py need only their effect, so they have a fault for each instead of processes and caches.
"""

from collections.abc import Callable

from kubeproof.models.hypotheses import KNOWN_OUTCOMES, LISTS, ONE_WRITER, OWN_SIZES
from kubeproof.models.logic import Action, Specification

CAUSES = {
    "miss_other_leader": (ONE_WRITER, "Another leader has sent it."),
    "miss_in_list": (LISTS, "A stale list lacks it."),
    "miss_response": (KNOWN_OUTCOMES, "Its response was lost."),
    "miss_own_write": (OWN_SIZES, "The cache lags behind the controller's own write."),
}
"""For each fault, the hypothesis that excludes it, and what happens."""
NOTHING_IS_MISSED = tuple(hypothesis for hypothesis, _ in CAUSES.values())


def declare_misses(spec: Specification, handler: Callable[..., None]) -> None:
    """Declare a fault for each cause, with the effect that the handler gives it."""
    for name, (hypothesis, sentence) in CAUSES.items():
        action = Action.declared_by(handler)
        action.name = name
        action.says += f" {sentence}"
        action.violate(hypothesis)
        spec.actions[name] = action
