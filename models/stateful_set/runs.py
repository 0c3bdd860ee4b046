"""Runs of a StatefulSet: those that the release allows, and those that only a bug would."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.hypotheses import LISTS, ONE_WRITER
from kubeproof.models.logic import Action, Formula, exists, forall, iff
from kubeproof.models.logic.specification import Script, Steps
from kubeproof.models.stateful_set.state import (
    BY_UID,
    RETRIED,
    UNBLOCKED,
    Controller,
    Ordinal,
    Pod,
    cached,
    cached_failed,
    cached_outdated,
    cached_wanted,
    failed,
    is_healthy,
    leads,
    ordered,
    precedes,
    queued,
    stateful_set,
    stored,
    wanted,
)

one = {"pod": 2, "ordinal": 1, "name": 3, "controller": 1}
two_leaders = one | {"controller": 2}
FIRST = {"p": 0}
SECOND = {"p": 1}
FORMER = {"c": 0}
SUCCESSOR = {"c": 1}
all_wanted = forall(Ordinal, wanted)
none_wanted = ~exists(Ordinal, wanted)


def make_pod(p: int, c: int = 0) -> Steps:
    return ("request_pod", {"c": c, "p": p}), ("create", {"p": p})


def delete_pod(p: int, c: int = 0) -> Steps:
    return ("observe", {"c": c}), ("condemn", {"c": c, "p": p}), ("delete", {"p": p})


def replace_pod(p: int, c: int = 0) -> Steps:
    return ("remove", {"p": p}), ("observe", {"c": c}), *make_pod(p + 1, c), ("become_ready", {"p": p + 1})


begin: Steps = (("start", FORMER), *make_pod(0))

# ---- which pods exist

stateful_set.sometimes(
    "pod_is_replaced",
    "A failed pod is replaced.",
    Script((*begin, ("fail", FIRST), *delete_pod(0), *replace_pod(0)), one),
    exists(Pod, Ordinal, lambda p, i: stored(p, i) & is_healthy(p)),
)
stateful_set.sometimes(
    "bound_is_reached",
    "A creation is applied after its sender has exited and the StatefulSet was scaled to zero.",
    Script(("start", "request_pod", "stop", "scale_down", "create"), one),
    none_wanted & exists(Pod, Ordinal, stored),
)
stateful_set.never(
    "name_is_not_checked",
    "The cache lacks a new pod, so the controller creates its ordinal again, and the API server accepts both.",
    breaks="one_pod_per_ordinal",
    without=["create.name_is_free"],
    script=Script((*begin, *make_pod(1)), one),
)
stateful_set.never(
    "names_are_generated",
    "The cache lacks a new pod, so the controller creates its ordinal again, under another name.",
    breaks="one_pod_per_ordinal",
    without=["create.named_after_ordinal"],
    script=Script((*begin, *make_pod(1)), one),
)
stateful_set.never(
    "pod_beyond_replicas",
    "The controller creates a pod of an ordinal that was never wanted.",
    breaks="pods_are_bounded",
    without=["request_pod.is_missing"],
    script=Script(begin, one, none_wanted),
)
stateful_set.never(
    "two_pods_for_one_replica",
    "Two leaders each create the only pod, under different names.",
    breaks="pods_are_bounded",
    without=["create.named_after_ordinal"],
    script=Script((("start", SUCCESSOR), *begin, *make_pod(1, c=1)), two_leaders),
)

# ---- in which order they start

two = one | {"ordinal": 2}
in_order = ordered() & forall(Ordinal, lambda i, j: iff(precedes(i, j), (i != j) & ~precedes(j, i)))

stateful_set.sometimes(
    "predecessor_has_failed",
    "With OrderedReady, a pod is created after the one before it has failed, because the cache still has that one as ready.",
    # In the link to api.py, the StatefulSet and its two claims need names, too.
    Script((*begin, "become_ready", "observe", ("fail", FIRST), *make_pod(1)), two | {"name": 5}, in_order),
    exists(Pod, Pod, Ordinal, Ordinal, lambda p, q, i, j: precedes(i, j) & stored(p, i) & failed(p) & stored(q, j)),
)
stateful_set.never(
    "predecessor_is_not_awaited",
    "With OrderedReady, the controller sends the creation of the second pod while the first is still starting.",
    breaks="first_pods_start_in_order",
    without=["request_pod.has_ready_predecessor"],
    script=Script((*begin, "observe", ("request_pod", SECOND)), two, in_order),
)
stateful_set.never(
    "second_ordinal_starts_first",
    "With OrderedReady, the second ordinal gets a pod without a request, and the first has none.",
    breaks="first_pods_start_in_order",
    without=["create.requested"],
    script=Script(("create",), two, in_order, ends=exists(Pod, Ordinal, Ordinal, lambda p, i, j: precedes(i, j) & stored(p, j))),
)

# ---- which pods are deleted

sent_twice: Steps = ("observe", "condemn", "time_out", "condemn", "delete_again")

stateful_set.never(
    "undisturbed_pod_is_deleted",
    "The controller deletes the first pod of a StatefulSet that has never changed.",
    breaks="deletions_are_confined",
    without=["condemn.has_failed_or_is_displaced"],
    script=Script((*begin, *delete_pod(0)), one, all_wanted),
)
stateful_set.never(
    "neighbor_is_condemned",
    "A pod fails, and the controller sends the deletion of another ordinal.",
    breaks="deletions_are_confined",
    without=["condemn.has_failed_or_is_displaced"],
    script=Script(
        (*begin, ("request_pod", {"p": 1, "i": 1}), "create", ("fail", FIRST), "observe", ("condemn", {"p": 1, "i": 1})),
        one | {"ordinal": 2},
        all_wanted,
    ),
)
stateful_set.never(
    "healthy_pod_is_condemned_twice",
    "The controller sends the deletion of a healthy pod twice, and one of them is applied.",
    breaks="only_failed_are_deleted",
    without=["condemn.has_failed_or_is_displaced"],
    script=Script((*begin, "become_ready", *sent_twice), one),
)
stateful_set.never(
    "healthy_pod_is_deleted",
    "The controller deletes a healthy pod that is wanted and up to date.",
    breaks="only_failed_are_deleted",
    without=["condemn.has_failed_or_is_displaced"],
    script=Script((*begin, "become_ready", *delete_pod(0)), one),
)
stateful_set.never(
    "earlier_update_excuses_deletion",
    "The template changes, two pods are created from the new one, and the controller deletes the first, which is healthy.",
    breaks="only_failed_are_deleted",
    without=["condemn.has_failed_or_is_displaced"],
    script=Script(
        (("update", FIRST), ("update", FIRST), *begin, *make_pod(1), ("become_ready", FIRST), *delete_pod(0)),
        one | {"ordinal": 2},
    ),
)

late_hit: Steps = (*replace_pod(0), ("delete", SECOND))
stateful_set.never(
    "kubernetes_29522",
    "The deletion of a failed pod is applied twice, without its UID. The second time it hits the new pod.",
    breaks="only_failed_are_deleted",
    without=[BY_UID],
    script=Script((*begin, ("fail", FIRST), *sent_twice, *late_hit), one),
)
stateful_set.never(
    "update_hits_replacement",
    "As released, the delayed deletion of an outdated pod hits the updated one.",
    breaks="only_failed_are_deleted",
    without=[BY_UID],
    script=Script((*begin, ("update", FIRST), "observe_spec", *sent_twice, *late_hit), one),
)
stateful_set.never(
    "scale_down_hits_replacement",
    "As released, the delayed deletion of a surplus pod hits the one that a later scale-up has created.",
    breaks="only_failed_are_deleted",
    without=[BY_UID],
    script=Script((*begin, "scale_down", "observe_spec", *sent_twice, "scale_up", "observe_spec", *late_hit), one),
)
stale_deletion: Steps = (("condemn", FORMER | FIRST), "delete")
stateful_set.never(
    "each_replacement_is_deleted",
    "A former leader still caches a failed pod. At each retry it deletes the healthy pod that its successor has created.",
    breaks="only_failed_are_deleted",
    without=[BY_UID, ONE_WRITER],
    script=Script(
        (
            *(*begin, ("fail", FIRST), *delete_pod(0), ("start", SUCCESSOR)),
            *(*replace_pod(0, c=1), *stale_deletion),
            *(*replace_pod(1, c=1), *stale_deletion),
        ),
        two_leaders | {"pod": 3},
    ),
)
stateful_set.needs(
    ONE_WRITER,
    "A former leader observes a new pod, but not the scale-up for which it was created.",
    breaks=("only_failed_are_deleted",),
    script=Script((("start", FORMER), "scale_up", ("start", SUCCESSOR), *make_pod(0, c=1), *delete_pod(0)), two_leaders),
)
stateful_set.needs(
    LISTS,
    "The next leader lists the StatefulSet as it was before a scale-up, and deletes the new pod.",
    breaks=("only_failed_are_deleted",),
    script=Script(("scale_up", *begin, ("stop", FORMER), "start", "deliver_replicas", *delete_pod(0, c=1)), two_leaders),
)

# ---- runs that converge, and those that do not

rescaled: Steps = (
    *(*begin, "scale_down", "observe_spec", "give_claim_to_pod", "observe_claim", *delete_pod(0)),
    *("scale_up", "observe_spec", ("remove", FIRST), "observe"),
)
collection: Steps = ("collect_claim", "observe_claim")

stateful_set.admits(
    "pod_returns_after_its_claim",
    "A StatefulSet is scaled down and up again. It waits for the deletion of the claim, and then creates the pod.",
    Script((*rescaled, *collection, *make_pod(1), "become_ready", "observe"), one | {"pod": 3}),
    "pods_converge",
)
stateful_set.admits(
    "missing_pod_is_created",
    "A resync finds that a pod is missing.",
    Script(("enqueue", *make_pod(0), "become_ready", "observe"), one, all_wanted, cycle=("enqueue",)),
    "pods_recover",
)
stateful_set.mutant(
    "missing_pod",
    "As released, a sync that finds a stale claim is not retried, and the claim's deletion queues nothing: a pod stays missing.",
    breaks="pods_converge",
    without=[RETRIED],
    script=Script((*rescaled, "finish", *collection), one),
)
stateful_set.mutant(
    "ended_pods_block_each_other",
    "As released, two pods fail just as they are scaled away. With OrderedReady, both stay for ever.",
    breaks="pods_converge",
    without=[UNBLOCKED],
    script=Script(
        (
            *begin,
            *make_pod(1),
            "scale_down",
            "scale_down",
            ("fail", FIRST),
            ("fail", SECOND),
            "observe_spec",
            "observe",
            "finish",
        ),
        one | {"pod": 3, "ordinal": 2},
    ),
)


def finish_despite_ended_pod(do: Action, c: Controller) -> None:
    """A sync finds a pod that has succeeded, and waits for it to become ready."""
    do.require(exists(Pod, Ordinal, lambda p, i: cached_failed(c, p, i)), "pod_has_ended")
    do.remove(queued, c)


stateful_set.mutant(
    "kubernetes_121389",
    "The controller replaces only pods in phase Failed, so one that has ended as Succeeded stays.",
    breaks="pods_converge",
    actions=[finish_despite_ended_pod],
    script=Script((*begin, ("fail", FIRST), "observe", "finish_despite_ended_pod"), one),
)
stateful_set.never(
    "resync_does_nothing",
    "Each sync ends without creating the missing pod, also after a resync.",
    breaks="pods_recover",
    without=["finish.cannot_proceed"],
    script=Script((), one, all_wanted & ~exists(Pod, Ordinal, stored), cycle=("enqueue", "finish")),
)

# ---- whatever has happened before

scaled_down: Steps = ("scale_up", ("start", FORMER), ("observe_spec", FORMER), ("stop", FORMER), "scale_down")
"""The StatefulSet drops an ordinal after a leader has crashed."""


def is_cached_by_a_leader(condition: Callable[[Any, Any], Formula]) -> Formula:
    return exists(Controller, Ordinal, lambda c, i: leads(c) & condition(c, i))


stateful_set.never(
    "former_replicas_excuse_a_pod",
    "An ordinal was once wanted. The next leader has observed that it is not, and creates its pod.",
    breaks="dropped_ordinals_stay_vacant",
    without=["request_pod.is_missing"],
    script=Script((*scaled_down, "start", "request_pod"), two_leaders),
)
stateful_set.never(
    "dropped_ordinal_returns",
    "An ordinal that is no longer wanted gets a pod without a request.",
    breaks="dropped_ordinals_stay_vacant",
    without=["create.requested"],
    script=Script((*scaled_down, "start", "create"), two_leaders),
)
stateful_set.never(
    "former_replicas_are_remembered",
    "A process leads again, and still wants the ordinal that was dropped.",
    breaks="dropped_ordinals_stay_vacant",
    without=["start.new_process"],
    forgets=["start.cached_wanted"],
    script=Script((*scaled_down, ("start", FORMER)), one, ends=is_cached_by_a_leader(cached_wanted)),
)

replaced: Steps = (*begin, ("fail", FIRST), *delete_pod(0), *replace_pod(0))
stateful_set.never(
    "former_failure_excuses_a_deletion",
    "A failed pod was replaced long ago. The leader has observed its healthy successor, and deletes that.",
    breaks="settled_members_stay",
    without=["condemn.has_failed_or_is_displaced"],
    script=Script((*replaced, ("observe", FORMER), ("condemn", SECOND)), two_leaders),
)

observed: Steps = (("start", FORMER), ("observe_spec", FORMER), *make_pod(0))
crash = "stop", FORMER
for memory, steps, is_wrong in (
    ("cached_wanted", ("scale_down", ("observe_spec", FORMER), crash, "scale_up"), lambda c, i: ~cached_wanted(c, i)),
    (
        "cached_outdated",
        (("update", FIRST), ("observe_spec", FORMER), crash, ("update", FIRST)),
        lambda c, _: exists(Pod, lambda p: cached_outdated(c, p)),
    ),
    (
        "cached",
        (("observe", FORMER), crash, ("force_delete", FIRST), ("start", SUCCESSOR), *make_pod(1, c=1), ("stop", SUCCESSOR)),
        lambda c, i: exists(Pod, lambda p: cached(c, p, i) & ~stored(p, i)),
    ),
):
    stateful_set.never(
        f"{memory}_is_not_listed",
        "A process leads again, and still has a state by which the member's pod would have to go.",
        breaks="settled_members_stay",
        without=["start.new_process"],
        forgets=[f"start.{memory}"],
        script=Script((*observed, *steps, ("start", FORMER)), two_leaders, ends=is_cached_by_a_leader(is_wrong)),
    )
