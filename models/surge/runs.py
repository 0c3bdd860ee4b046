"""The runs that reach the bounds, and those that need a mistake or the lack of a hypothesis."""

from collections.abc import Callable

from kubeproof.models.hypotheses import COUNTED_PODS, KNOWN_OUTCOMES, LISTS, ONE_WRITER, OWN_SIZES
from kubeproof.models.logic import Action, Integer, exists, forall, ite
from kubeproof.models.logic.specification import Script, Steps
from kubeproof.models.surge.state import (
    ANNOTATED,
    RETRIED,
    SMALL,
    Pod,
    Process,
    ReplicaSet,
    Resize,
    active,
    basis,
    blind,
    cached_limit,
    can_resize,
    counted,
    has_spare,
    highest,
    is_scale_up,
    latest,
    limit,
    n_available,
    needed,
    owner,
    queued,
    replicas,
    reported,
    size,
    surge,
    target,
    total,
)

ALONE = {**SMALL, "process": 1, "resize": 1}
OLD, NEW = {"o": 0}, {"o": 1}
OLD_POD, NEW_POD = {"p": 0}, {"p": 1}
same_owner = forall(Pod, lambda p, q: owner(p) == owner(q))


def deploy(most: int) -> Steps:
    return ("scale", {"least": 1, "n": 1, "most": most}), "start", ("grow", {**OLD, "n": 1}), "resize"


def observe_size(o: int, n: int) -> Steps:
    return (("observe_size", {"o": o, "n": n}),)


begin = deploy(most=1)
update: Steps = (("roll_over", NEW), "observe_deployment")
grow_new: Steps = (("grow", {**NEW, "n": 1}), "resize")
first_pod: Steps = (*observe_size(0, 1), ("create_pod", OLD_POD))
second_pod: Steps = (*observe_size(1, 1), ("create_pod", NEW_POD))
shrink_old: Steps = ("observe", ("shrink", {**OLD, "n": 1}), "resize", "observe")
late_scale_up = Script((*begin[:-1], "stop", ("roll_over", NEW), "start", *grow_new, "resize"), SMALL)

# ---- sizes

surge.sometimes(
    "place_is_handed_over",
    "The old ReplicaSet gives up its replica, and the new one gets it.",
    Script((*begin, *shrink_old, *grow_new), ALONE),
    total() == 1,
)
surge.sometimes(
    "bound_is_reached",
    "A former leader's scale-up arrives after its successor has used the same room for another template.",
    late_scale_up,
    (blind() == 1) & (total() == highest() + blind()),
    without=[ONE_WRITER],
)
surge.never(
    "limit_is_ignored",
    "The controller enlarges a ReplicaSet, although replicas + maxSurge is 0.",
    breaks="no_oversized_set",
    without=["grow.all_sizes_are_counted"],
    script=Script(("start", "grow", "resize"), ALONE),
)
for name, broken in (("old_sizes_are_not_counted", "surge_is_kept"), ("observed_size_is_not_counted", "surge_is_bounded")):
    surge.never(
        name,
        "The controller has observed the old ReplicaSet, but compares only the new one with the limit.",
        breaks=broken,
        without=["grow.all_sizes_are_counted"],
        script=Script((*begin, "observe", *grow_new), ALONE),
    )
surge.never(
    "stale_cache",
    "The template changes again before the controller has observed its last ReplicaSet, and two get the same room.",
    breaks="surge_is_kept",
    without=[OWN_SIZES],
    script=Script((*begin, *update, *grow_new), ALONE),
)
surge.needs(ONE_WRITER, "Two leaders give the same room to two templates.", breaks=("surge_is_kept",), script=late_scale_up)
surge.needs(
    LISTS,
    "The next leader gets a list without the old ReplicaSet.",
    breaks=("surge_is_kept",),
    script=Script((*begin, "stop", ("roll_over", NEW), "start", "deliver", *grow_new), SMALL),
)
surge.needs(
    KNOWN_OUTCOMES,
    "The response to a scale-up is lost, and the next template gets the same room.",
    breaks=("surge_is_kept",),
    script=Script((*begin, "time_out", *update, *grow_new), ALONE),
)

# ---- sizes, whatever has happened before

lowered: Steps = (
    *(("scale", {"least": 3, "n": 3, "most": 3}), ("start", {"c": 0}), "observe_deployment", ("stop", {"c": 0})),
    ("scale", {"least": 1, "n": 1, "most": 1}),
)
"""The limit has once been 3, and is 1 after a leader has crashed."""
unchanged: Steps = (("shrink", {"r": 0, "n": 0}),)
grow_last: Steps = (("grow", {**NEW, "r": 1, "n": 1}), ("resize", {"r": 1}))

surge.never(
    "former_limit_is_remembered",
    "A process leads again, and still has the limit of its first term.",
    breaks="former_limits_stay_unused",
    without=["start.new_process"],
    forgets=["start.cached_limit"],
    script=Script((*lowered, ("start", {"c": 0})), ALONE, ends=exists(Process, lambda c: limit() < cached_limit(c))),
)
surge.never(
    "former_limit_is_used",
    "The next leader has observed the present limit, and bases its third request on a higher one.",
    breaks="former_limits_stay_unused",
    forgets=["grow.basis"],
    script=Script(
        (*lowered, ("roll_over", NEW), "start", ("grow", OLD), ("shrink", {"n": 0}), ("grow", NEW)),
        {**SMALL, "resize": 3},
        ends=forall(Resize, lambda r: is_scale_up(r) >> (basis(r) == ite(target(r) == latest(), highest(), limit()))),
    ),
)
surge.never(
    "former_limit_excuses_the_total",
    "The limit has once been 3, and is 1. The leader has observed one replica, and adds another.",
    breaks="growth_keeps_present_limit",
    without=["grow.all_sizes_are_counted"],
    script=Script((*lowered, "start", ("grow", {**OLD, "n": 1}), "resize", ("observe", {"c": 1}), *unchanged, *grow_last), SMALL),
)
surge.never(
    "former_limit_excuses_a_set",
    "The limit has once been 3, and is 1. A blind scale-up gives one ReplicaSet two replicas.",
    breaks="growth_keeps_present_limit",
    without=["grow.all_sizes_are_counted"],
    script=Script((*lowered, "start", ("grow", {**OLD, "n": 1}), "resize", ("grow", {**NEW, "n": 2}), "resize"), SMALL),
)

# ---- pods

surge.sometimes(
    "pods_exceed_the_limit",
    "The new ReplicaSet creates its pod before the reduced one has deleted its own. Kubernetes allows that.",
    Script((*begin, *first_pod, *shrink_old, *grow_new, *second_pod), ALONE),
    forall(Pod, active),
)
two_pods: Steps = (*first_pod, ("create_pod", NEW_POD))
for name, sentence, script in (
    ("surplus_pod", "A ReplicaSet of size 1 misses its pod, and creates a second one.", Script(two_pods, ALONE, same_owner)),
    (
        "reduced_replica_set_creates",
        "A ReplicaSet has observed its reduction to 0, and still replaces its pod.",
        Script((*first_pod, *observe_size(0, 0), ("remove_pod", OLD_POD), ("create_pod", NEW_POD)), ALONE, same_owner),
    ),
    (
        "same_size_excuses_surplus",
        "A ReplicaSet of size 1 creates a second pod, and then observes a size that has not fallen.",
        Script((*two_pods, *observe_size(0, 1)), ALONE, same_owner),
    ),
    (
        "another_reduction_excuses_surplus",
        "A ReplicaSet of size 0 creates a pod, and another one observes its own reduction.",
        Script((*two_pods, *observe_size(0, 0)), ALONE, ~same_owner),
    ),
):
    surge.never(name, sentence, breaks="pods_within_sizes", without=[COUNTED_PODS], script=script)

# ---- rollouts that end, and bugs with which they do not

rolls: Steps = (*first_pod, *update, ("catch_up", {"skips_annotation": False}), "observe")
surged: Steps = (*deploy(most=2), *rolls, *grow_new, *second_pod, ("become_available", NEW_POD))
counts_new_pod: Steps = (("report", NEW), "observe")
has_surplus = forall(ReplicaSet, lambda o: size(o) == 1) & (needed() == 0) & (replicas() == 1) & (limit() == 1)
stall = Script((*begin, *first_pod, *update, ("catch_up", {"skips_annotation": True}), "observe", "finish"), ALONE)

surge.admits(
    "rollout_after_a_crash",
    "The old pod never becomes available, and the leader crashes. The next one completes the rollout.",
    Script((*surged, "stop", ("report", NEW), "start", *shrink_old, "remove_pod"), {**ALONE, "process": 2}),
    "rollout_ends",
)
surge.admits(
    "surplus_is_removed",
    "An old ReplicaSet has a pod beyond the limit, and loses it.",
    Script((*shrink_old, "remove_pod"), ALONE, has_surplus),
    "rollout_recovers",
)
surge.needs(
    ANNOTATED,
    "The old ReplicaSet has all replicas, but an outdated annotation. So no sync rolls out.",
    breaks=("rollout_ends",),
    script=stall,
)
surge.never(
    "error_is_dropped",
    "A scale-down fails, and nothing queues the Deployment again.",
    breaks="work_is_queued",
    without=[RETRIED],
    script=Script((*begin, *update, "observe", ("shrink", OLD), "reject", "finish"), ALONE),
)
surge.never(
    "creation_is_given_up",
    "The controller gives up its first ReplicaSet. An outdated annotation does not excuse that.",
    breaks="work_is_queued",
    without=[RETRIED],
    script=Script((*begin[:-1], "reject", ("catch_up", {"skips_annotation": True}), "finish"), ALONE),
)
surge.never(
    "scaling_is_given_up",
    "The Deployment is scaled to 0, and the controller leaves the latest ReplicaSet its replica.",
    breaks="work_is_queued",
    without=[RETRIED],
    script=Script(
        (("roll_over", OLD), *begin, ("scale", {"least": 0, "n": 0, "most": 1}), "observe_deployment", "observe", "finish"), ALONE
    ),
)
surge.never(
    "surplus_is_kept",
    "The sizes exceed the limit, and each sync ends without a scale-down.",
    breaks="rollout_recovers",
    without=["finish.nothing_to_do"],
    script=Script(("observe_deployment", "observe", "finish"), ALONE, has_surplus, cycle=("resync", "finish")),
)


def finish_without_fenceposts(do: Action, c: Process) -> None:
    """A sync ends, with a minimum that may equal the limit."""
    do.require(~can_resize(c, has_spare(c, needed())), "nothing_to_do")
    do.remove(queued, c)


def finish_without_cleanup(do: Action, c: Process) -> None:
    """A sync ends, unless more pods are available than needed."""
    available_pods = counted(c, latest())  # The old pods of the script are all unavailable.
    do.require(~can_resize(c, needed() < available_pods), "nothing_to_do")
    do.remove(queued, c)


def declare_early_report() -> Callable[..., None]:
    """Return the action that replaces `report`, which has to have the same name."""

    def report(do: Action, o: ReplicaSet, n: Integer) -> None:
        """A ReplicaSet syncs before minReadySeconds have passed, and not again afterwards."""
        do.require(n_available(o) == 0, "is_too_early")
        do.assign(reported, (o,), n)

    return report


surge.mutant(
    "origin_7700",
    "maxSurge and maxUnavailable are both 0 after rounding, so neither ReplicaSet can be resized.",
    breaks="rollout_ends",
    actions=[finish_without_fenceposts],
    script=Script((*begin, *rolls), ALONE, cycle=("finish_without_fenceposts", "resync")),
)
surge.mutant(
    "kubernetes_16737",
    "Old ReplicaSets shrink only while more pods are available than needed, so an unhealthy old pod stays.",
    breaks="rollout_ends",
    actions=[finish_without_cleanup],
    script=Script((*surged, *counts_new_pod), ALONE, cycle=("finish_without_cleanup", "resync")),
)
surge.mutant(
    "kubernetes_41641",
    "The status of the new ReplicaSet never counts its pod as available, so the old ReplicaSet keeps its replica.",
    breaks="rollout_ends",
    actions=[declare_early_report()],
    script=Script((*surged, "observe", "finish"), ALONE),
)
