"""What a proof of convergence takes for granted, besides the assumptions of ../assumptions.py."""

from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.typed_store.outline import Outline

CALM_END = Hypothesis(
    "calm_end",
    "from some time on, users write nothing, nothing fails, no earlier request is still in flight, and each reconcile reads the"
    " current objects and is not interleaved with other writes; the event of a removal is not handled again and again",
)
FAIR_DECISIONS = Hypothesis(
    "fair_decisions",
    "a decision of the controller or the garbage collector that stays possible is eventually taken, with a value for `do.any`"
    " that works, so the code has no condition that the design omits; this is not assumed of a decision that needs the event of"
    " a removal, or that is not retried",
)
NOTICED_CHANGES = Hypothesis(
    "noticed_changes",
    "the design declares no watch, so the program must watch each kind that it reconciles, owns or writes, without a predicate,"
    " map each event to all objects that it affects, and go on after its own writes outside the cluster, even after one that"
    " arrives after its sender has crashed; declare its watches to have that checked",
)
DECLARED_WATCHES = Hypothesis(
    "declared_watches",
    "the program has the declared watches, handlers and requeues, retries after each error unless a decision has"
    " `no_retry_after`, and reconciles the object that each decision reads first, with all decisions that are then possible for"
    " it; a declared requeue also follows a request that arrives after its sender has crashed",
)
ENDED_GRACE_PERIODS = Hypothesis(
    "ended_grace_periods",
    "the grace period of each terminating pod ends, which takes its kubelet, or a forced deletion if its node is unreachable",
)


def list_fairness(outline: Outline) -> list[Hypothesis]:
    """Return the assumptions under which a design converges."""
    fairness = [CALM_END, FAIR_DECISIONS, DECLARED_WATCHES if outline.watches else NOTICED_CHANGES]
    if any(kind.grace and outline.list_deleters(kind) for kind in outline.kinds):
        fairness.append(ENDED_GRACE_PERIODS)
    return fairness
