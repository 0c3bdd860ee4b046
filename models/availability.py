"""A Deployment's rolling update: it never makes more pods unavailable than it may.

For any number of pods. `replicas - maxUnavailable` pods are needed. The Deployment only says that a ReplicaSet shall have one pod
less; the ReplicaSet chooses which, and deletes it later. So the Deployment may say that when more pods are available than are
needed or may still be deleted.

A pod that fails by itself is excused until the next reduction, which has to do without it. Each reduction that the
controller overlooks can cost one more pod, down to none. The upper bound, maxSurge, is in surge/.
"""

from kubeproof.models.hypotheses import CONTROLLER_STATUS, OWN_PODS, OWN_SETS, ROLLING
from kubeproof.models.logic import ANY, Action, Element, Formula, Hypothesis, Release, Specification, View, exists, forall
from kubeproof.models.logic.specification import Script, Steps
from kubeproof.models.missed_writes import CAUSES, NOTHING_IS_MISSED, declare_misses


class Pod(Element):
    """A pod, by its UID."""


class Replica(Element):
    """One of the replicas that the Deployment wants."""


class Reduction(Element):
    """The reduction of a ReplicaSet by one, which costs an available pod."""


availability = Specification(
    "availability",
    "During a rolling update, a Deployment keeps at least replicas - maxUnavailable pods available, apart from pods that fail"
    " by themselves and scale-downs that it overlooks.",
    (Pod, Replica, Reduction),
    universes=({"pod": 2, "replica": 1, "reduction": 2}, {"pod": 3, "replica": 2, "reduction": 2}),
    release=Release(
        "Kubernetes",
        unmet=(
            "The real controller takes the number of available pods from the status of the ReplicaSets. While an old"
            " ReplicaSet has unavailable pods, the controller overlooks the pods that another one has yet to delete (the mutant"
            " `reductions_are_not_counted`; rolling.go, cleanupUnhealthyReplicas).",
            "A scale-down by a former leader can be applied after its successor has scaled another ReplicaSet down.",
            "With minReadySeconds, a ReplicaSet can delete an available pod and keep one that is only ready.",
        ),
    ),
    hypotheses=(ROLLING, OWN_SETS, OWN_PODS, CONTROLLER_STATUS),
)

STATUS = Hypothesis(
    "observed_availability",
    "the Deployment observes which pods are available; a failure that it has not observed yet is treated as happening later",
)
ROLLS = Hypothesis("steady_rollout", "neither a user nor an HPA changes `replicas`, maxSurge, maxUnavailable or minReadySeconds")
REDUCTIONS = Hypothesis(
    "reductions_counted",
    "the Deployment controller allows for the available pods that its scaled-down ReplicaSets have yet to delete",
    unmet=True,
)
UNAVAILABLE_FIRST = Hypothesis(
    "unavailable_pods_go_first",
    "a ReplicaSet deletes its unavailable pods first; with minReadySeconds it may keep a pod that is only ready instead of an"
    " available one, because of its node or its pod-deletion-cost",
    unmet=True,
)

needed = availability.relation(
    "needed",
    Replica,
    rigid=True,
    says="this replica must stay available; their number is replicas - maxUnavailable, or one less if both limits round to 0",
)
available = availability.relation("available", Pod, says="the pod is available")
pending = availability.relation("pending", Reduction, says="the ReplicaSet has not deleted the pod yet")
overlooked = availability.relation("overlooked", Reduction, says="the controller may count its pod as one that stays")
excused = availability.relation("excused", Pod, ghost=True, says="it has failed by itself since the latest reduction")
rolling = availability.relation("rolling", ghost=True, says="the update has reduced a ReplicaSet or deleted a pod")

availability.finite(Replica)
availability.in_use(Pod, lambda p: available(p) | excused(p))
availability.in_use(Reduction, lambda x: pending(x) | overlooked(x))
n_needed = availability.size("n_needed", Replica, lambda r: needed(r))
n_available = availability.size("n_available", Pod, lambda p: available(p))
n_excused = availability.size("n_excused", Pod, lambda p: excused(p))
n_overlooked = availability.size("n_overlooked", Reduction, lambda x: overlooked(x))
n_pending = availability.size("n_pending", Reduction, lambda x: pending(x))

availability.init("no_pods", forall(Pod, lambda p: ~available(p) & ~excused(p)))
availability.init("no_update", forall(Reduction, lambda x: ~pending(x) & ~overlooked(x)) & ~rolling())


@availability.action
def become_available(do: Action, p: Pod) -> None:
    """A pod is ready for minReadySeconds."""
    do.add(available, p)
    do.remove(excused, p)


@availability.action
def fail(do: Action, p: Pod) -> None:
    """A pod becomes unavailable by itself."""
    do.remove(available, p)
    do.set(excused, lambda q: excused(q) | ((q == p) & available(p)))


@availability.action
def shrink(do: Action, x: Reduction) -> None:
    """The Deployment reduces the size of a ReplicaSet by one, below the number of its available pods."""
    do.require(n_needed() + n_pending() < n_available() + n_overlooked(), "more_than_needed")
    do.add(pending, x)
    do.remove(excused, ANY)
    do.add(rolling)


@availability.action
def delete(do: Action, p: Pod, x: Reduction) -> None:
    """The ReplicaSet deletes a pod of its choice, which may have failed meanwhile."""
    do.require(pending(x), "was_reduced")
    do.remove(pending, x)
    do.remove(available, p)
    do.set(rolling, lambda: rolling() | ~overlooked(x))


# ---- faults


def miss(do: Action, x: Reduction) -> None:
    """The Deployment controller misses a scale-down."""
    do.set(overlooked, lambda y: overlooked(y) | ((y == x) & pending(x)))


declare_misses(availability, miss)


@availability.action
def count_reported(do: Action, x: Reduction) -> None:
    """The controller has observed a scale-down, but counts the available pods that the ReplicaSet still reports."""
    do.violate(REDUCTIONS)
    miss(do, x)


@availability.action
def keep_unavailable(do: Action, x: Reduction) -> None:
    """A scale-down is meant for an unavailable pod, but the ReplicaSet chooses an available one."""
    do.violate(UNAVAILABLE_FIRST)
    do.require(~overlooked(x), "new_reduction")
    do.add(pending, x)
    do.add(overlooked, x)


# ---- invariants


@availability.invariant
def reductions_are_covered(p: Pod, x: Reduction) -> Formula:
    covered = rolling() >> (n_needed() + n_pending() <= n_available() + n_excused() + n_overlooked())
    return covered & (pending(x) >> (rolling() | overlooked(x))) & ~(available(p) & excused(p))


ALL_ARE_COUNTED = *NOTHING_IS_MISSED, REDUCTIONS, UNAVAILABLE_FIRST


@availability.invariant(assumes=ALL_ARE_COUNTED)
def nothing_is_overlooked(x: Reduction) -> Formula:
    return ~overlooked(x)


@availability.corollary(using=["reductions_are_covered"], source="Deployment, maxUnavailable", assumes=(STATUS, ROLLS))
def shortfall_is_bounded() -> Formula:
    """A rolling update exceeds maxUnavailable only through pods that fail, or that the controller miscounts. Once it has scaled
    available pods down, the excess is at most the pods that fail or that others delete, plus one for each pod whose scale-down a
    leader has overlooked, or has meant for an unavailable pod. Both can happen without a failover. If maxSurge and maxUnavailable
    both round to 0, maxUnavailable counts as 1."""
    return rolling() >> (n_needed() <= n_available() + n_excused() + n_overlooked())


@availability.invariant(source="Deployment, maxUnavailable", assumes=(*ALL_ARE_COUNTED, STATUS, ROLLS))
def enough_are_available() -> Formula:
    """Once the update has started to remove available pods, at least replicas - maxUnavailable stay available, minus those that
    have failed by themselves since the latest scale-down. If maxSurge and maxUnavailable both round to 0, maxUnavailable counts
    as 1."""
    return rolling() >> (n_needed() <= n_available() + n_excused())


# ---- pictures


@availability.picture(Pod)
def draw(view: View, p: object) -> str:
    if view.holds(excused, p):
        return "failed"
    return "available" if view.holds(available, p) else "unavailable"


@availability.picture(Replica)
def draw_replica(view: View, r: object) -> str:
    return "needed" if view.holds(needed, r) else ""


@availability.picture(Reduction)
def draw_reduction(view: View, x: object) -> str:
    return "pending" if view.holds(pending, x) else ""


# ---- witnesses, and runs that are impossible

one = {"pod": 2, "replica": 1, "reduction": 2}
all_needed = forall(Replica, needed)
FIRST, SECOND = {"p": 0}, {"p": 1}
both: Steps = (("become_available", FIRST), ("become_available", SECOND))


def lose_both(fault: str) -> Script:
    return Script((*both, "shrink", fault, "shrink", ("delete", FIRST), ("delete", SECOND)), one, all_needed)


availability.sometimes(
    "another_pod_is_deleted",
    "A second pod is available, and the ReplicaSet deletes the first one.",
    Script((*both, "shrink", ("delete", FIRST)), one, all_needed),
    exists(Pod, available),
)
availability.never(
    "only_pod_is_deleted",
    "No pod fails, and the update deletes the only pod, which is needed.",
    breaks="enough_are_available",
    without=["shrink.more_than_needed"],
    script=Script((("become_available", FIRST), "shrink", ("delete", FIRST)), one, all_needed),
)
availability.never(
    "reductions_are_not_counted",
    "The Deployment counts a pod that a ReplicaSet will still delete, so both pods are deleted.",
    breaks="enough_are_available",
    without=[REDUCTIONS],
    script=lose_both("count_reported"),
)
availability.never(
    "earlier_failure_excuses",
    "One of two pods fails. Then the update deletes the other, which is needed.",
    breaks="enough_are_available",
    without=["shrink.more_than_needed"],
    script=Script((*both, ("fail", FIRST), "shrink", ("delete", SECOND)), one, all_needed),
)
availability.never(
    "deleted_without_reduction",
    "A ReplicaSet that was reduced by one deletes both pods.",
    breaks="enough_are_available",
    without=["delete.was_reduced"],
    script=Script((*both, "shrink", ("delete", FIRST), ("delete", SECOND)), one, all_needed),
)
availability.never(
    "deleted_before_any_reduction",
    "A ReplicaSet that was never reduced deletes the only pod, which is needed.",
    breaks="enough_are_available",
    without=["delete.was_reduced"],
    script=Script((("become_available", FIRST), ("delete", FIRST)), one, all_needed),
)
availability.never(
    "one_miss_excuses_all",
    "The controller overlooks the scale-down of one pod, and the update deletes both of two that are needed.",
    breaks="shortfall_is_bounded",
    without=["shrink.more_than_needed"],
    script=Script(lose_both("miss_other_leader").steps, {**one, "replica": 2}, all_needed),
)

# ---- runs of the release

availability.sometimes(
    "no_pod_is_left",
    "Each of two leaders scales another ReplicaSet down. No pod has failed, and none is available.",
    lose_both("miss_other_leader"),
    (n_available() == 0) & (n_excused() == 0) & (n_overlooked() == n_needed()),
)
for fault, (hypothesis, cause) in CAUSES.items():
    sentence = f"The controller misses the scale-down of one ReplicaSet, and scales the other one down. {cause}"
    availability.needs(hypothesis, sentence, breaks=("enough_are_available",), script=lose_both(fault))
availability.needs(
    UNAVAILABLE_FIRST,
    "A ReplicaSet is to give up a pod that is only ready, and deletes the last available one.",
    breaks=("enough_are_available",),
    script=Script((*both, "shrink", ("delete", FIRST), "keep_unavailable", ("delete", SECOND)), one, all_needed),
)
