"""Runs that test the specification: what must be possible, what must not, and what each hypothesis prevents."""

from typing import Any

from kubeproof.models.expectations import LASTING, OWN_CREATIONS
from kubeproof.models.hypotheses import KNOWN_OUTCOMES, LISTS, ONE_WRITER
from kubeproof.models.job.safety import all_lapses, answered_pods, makers
from kubeproof.models.job.state import (
    DELETED_FAIL,
    OWN_WRITES,
    Controller,
    Pod,
    complete,
    counted,
    expected,
    is_over,
    is_reported,
    is_used,
    job,
    leads,
    parallelism,
    pods,
    recounts,
    succeeded,
    untracked,
)
from kubeproof.models.logic import Script, exists, forall
from kubeproof.models.logic.specification import Steps


def _script(*steps: Any, pods: int = 2, tasks: int = 1, lanes: int = 1) -> Script:
    """Return a run that begins with the start of process 0."""
    sizes = {"pod": pods, "task": tasks, "lane": lanes, "controller": 2 if takeover in steps else 1}
    return Script((("start", {"c": 0}), *steps), sizes)


def _take(actions: str, c: int = 0, p: int = 0) -> Steps:
    """Return these actions, all for one process and one pod."""
    values = {"c": c, "p": p}
    return [
        (
            action,
            {parameter.name: values[parameter.name] for parameter in job.actions[action].parameters if parameter.name in values},
        )
        for action in actions.split()
    ]


MAKE = "create apply_creation"
LIST = "list_success apply_status"
UNTRACK = "confirm untrack apply_patch"
COUNT = "count apply_status"
takeover = "start", {"c": 1}
first_pod = _take(MAKE)
observed_pod = _take(f"{MAKE} observe_pod")
success = _take(f"{MAKE} succeed observe_pod")
failure = _take(f"{MAKE} fail observe_pod")
counting = _take(f"{LIST} {UNTRACK} {COUNT}")
second_request = _take("create", p=1)
second_pod = _take(MAKE, p=1)
counted_by_successor = *success, takeover, *_take(f"{LIST} {UNTRACK} {COUNT}", c=1)
recount = _take(f"{LIST} confirm untrack {COUNT}")

# ---- what must be possible

job.sometimes(
    "completes_after_a_failure",
    "A pod fails, and the Job completes with the next one.",
    _script(*_take(f"{MAKE} fail observe_pod", p=1), *success, *counting, "finish"),
    complete(),
)
job.sometimes(
    "bound_is_reached",
    "Two leaders each create the only pod. One of them gets no response, and creates a third one.",
    _script(takeover, *first_pod, *_take(MAKE, 1, 1), *_take("time_out"), *_take(MAKE, p=2), pods=3),
    (pods() == parallelism() * makers() + all_lapses()) & (answered_pods() == parallelism() * makers()),
    without=[ONE_WRITER],
)

is_stuck = forall(Controller, lambda c: leads(c) & (expected(c) == 1)) & ~exists(Pod, is_used) & (recounts() == 0) & ~is_over
alone = {"pod": 2, "task": 1, "lane": 1, "controller": 1}
watching = *_take("observe_status observe_pod"), *_take("observe_pod", p=1)
job.admits(
    "pod_after_an_expiry",
    "The leader expects a pod that nobody has requested. That expires, and it creates one.",
    Script(("expire", *observed_pod), alone, given=is_stuck, cycle=watching),
    "job_recovers",
)

# ---- what must be impossible

job.never(
    "failure_counts_as_success",
    "The only pod fails, and the status lists it as a success.",
    breaks="one_task",
    without=["list_success.has_succeeded"],
    script=_script(*failure, *_take(LIST), pods=1),
)
job.never(
    "success_is_lost",
    "A pod succeeds, and may disappear before the status lists it.",
    breaks="no_success_is_lost",
    without=["untrack.is_listed"],
    script=_script(*success, "untrack", "apply_patch", pods=1),
)
job.never(
    "failure_is_counted_beside_a_success",
    "One pod has succeeded, and status.succeeded includes another one, which has failed.",
    breaks="one_task",
    without=["list_success.has_succeeded"],
    script=_script(*_take(f"{MAKE} succeed", p=1), *failure, *counting, tasks=2, lanes=2),
)
job.never(
    "complete_without_a_success",
    "A Job is complete after its only pod has failed.",
    breaks="one_task",
    without=["finish.enough_successes"],
    script=_script(*failure, "finish", pods=1),
)
job.never(
    "count_exceeds_successes",
    "The only pod fails, and status.succeeded becomes 1.",
    breaks="successes_count_once",
    without=["list_success.has_succeeded"],
    script=_script(*failure, *counting, pods=1),
)
job.never(
    "one_of_two_successes_counts_twice",
    "Two pods have succeeded, and status.succeeded includes one of them twice.",
    breaks="successes_count_once",
    without=["count.is_untracked"],
    script=_script(*_take(f"{MAKE} succeed", p=1), *success, *_take(f"{LIST} {COUNT} {LIST} {COUNT}"), tasks=2, lanes=2),
)
job.never(
    "success_is_abandoned",
    "The controller takes a success for a pod that is left over, although the Job goes on.",
    breaks="no_success_is_lost",
    without=["abandon.is_left_over"],
    script=_script(*success, "abandon", "apply_patch", pods=1),
)
lost_before_the_end = *success, *_take("untrack give_up"), *_take("abandon", p=1), *_take("apply_patch abandon")
job.never(
    "success_is_lost_before_the_end",
    "The controller drops a success while the Job goes on. Only later does the Job fail, and give up all its pods.",
    breaks="no_success_is_lost",
    without=["untrack.is_listed"],
    script=_script(*_take(f"{MAKE} observe_pod", p=1), *lost_before_the_end, tasks=2, lanes=2),
)
job.never(
    "one_leader_makes_two_pods",
    "Without any lapse, one leader has two active pods for a parallelism of one.",
    breaks="active_pods_are_bounded",
    forgets=["create.expected"],
    script=_script(*first_pod, *second_pod),
)
job.never(
    "expectations_never_expire",
    "The leader expects a pod that nobody has requested, and waits for it for ever.",
    breaks="job_recovers",
    forgets=["expire.expected", "expire.lapses"],
    script=Script(("observe_status",), alone, given=is_stuck, cycle=(*watching, *_take("expire"), *_take("expire", p=1))),
)
job.never(
    "successes_are_ignored",
    "The controller compares only its active pods with the completions.",
    breaks="completions_not_exceeded",
    without=["create.successes_are_counted"],
    script=_script(*success, *second_request),
)
job.never(
    "finalizer_goes_first",
    "A pod disappears before the status lists it, as before KEP-2307, and its work is done again.",
    breaks="completions_not_exceeded",
    without=["untrack.is_listed"],
    script=_script(*success, *_take("untrack apply_patch"), *second_request),
)
job.never(
    "counted_while_tracked",
    "The controller counts a pod before it removes the finalizer, and counts the pod again.",
    breaks="successes_count_once",
    without=["count.is_untracked"],
    script=_script(*success, *_take(f"{LIST} {COUNT} {LIST} {COUNT}"), pods=1),
)
job.never(
    "no_parallelism",
    "The controller creates a pod for each missing success.",
    breaks="parallelism_is_kept",
    without=["create.below_parallelism"],
    script=_script(*observed_pod, *second_request, tasks=2),
)
job.never(
    "pods_are_not_counted",
    "A Job with a parallelism of one has two active pods.",
    breaks="parallelism_is_kept",
    forgets=["create.expected"],
    script=_script(*first_pod, *second_pod, tasks=2),
)
job.never(
    "complete_too_early",
    "A Job of two completions is complete after one success.",
    breaks="complete_jobs_are_done",
    without=["finish.enough_successes"],
    script=_script(*success, *counting, "finish", pods=1, tasks=2),
)
job.never(
    "two_pods_for_one_completion",
    "A Job of one completion has two active pods.",
    breaks="completions_not_exceeded",
    without=["create.active_pods_are_counted"],
    script=_script(*first_pod, *second_pod, lanes=2),
)
job.never(
    "two_successes_for_one_completion",
    "A Job of one completion has two successes.",
    breaks="completions_not_exceeded",
    without=["create.successes_are_counted"],
    script=_script(*success, *_take(f"{MAKE} succeed", p=1)),
)
job.never(
    "pod_without_completion",
    "The controller does not expect its first pod, and requests another one for which no completion is left.",
    breaks="completions_not_exceeded",
    forgets=["create.expected"],
    script=_script(*first_pod, *second_request, lanes=2),
)
job.never(
    "complete_while_running",
    "A Job is complete while its only pod is active.",
    breaks="complete_jobs_are_done",
    without=["finish.enough_successes"],
    script=_script(*first_pod, "finish", pods=1),
)

# ---- the success of a deleted pod

deleted_success = (*_take(f"{MAKE} succeed evict observe_pod"),)
job.sometimes(
    "deleted_success_is_counted",
    "A pod succeeds and is deleted. Its finalizer keeps it until it is counted, and the Job completes.",
    _script(*deleted_success, *counting, "finish"),
    complete() & exists(Pod, counted),
)
job.sometimes(
    "late_success_is_not_counted",
    "A pod is deleted, counts as failed, and loses its finalizer. Then it succeeds, which status.succeeded never includes.",
    _script(*_take(f"{MAKE} evict observe_pod untrack apply_patch succeed observe_pod")),
    exists(Pod, lambda p: succeeded(p) & untracked(p) & ~is_reported(p)),
    without=[DELETED_FAIL],
)
job.never(
    "deleted_success_is_lost",
    "A pod succeeds and is deleted, and loses its finalizer before the status lists it. Only another pod is left over.",
    breaks="success_outlives_deletion",
    without=["untrack.is_listed"],
    script=_script(*_take(f"{MAKE} evict observe_pod abandon", p=1), *deleted_success, *_take("untrack apply_patch")),
)
job.never(
    "success_is_taken_for_an_orphan",
    "The controller takes a success for an orphan before it is deleted.",
    breaks="success_outlives_deletion",
    without=["abandon.is_left_over"],
    script=_script(*success, *_take("abandon evict apply_patch"), pods=1),
)

# ---- what must be impossible, whatever has happened before

job.never(
    "former_timeout_excuses_a_pod",
    "A response was lost long ago. Without any further event, the leader creates two pods for a parallelism of one.",
    breaks="creations_follow_events",
    forgets=["create.expected"],
    script=_script(*_take("time_out"), *first_pod, *second_request),
)
job.never(
    "pending_creation_is_repeated",
    "The leader's cache is current, because its first creation is still in flight. It exceeds a parallelism of one.",
    breaks="creations_follow_events",
    without=["create.below_parallelism"],
    script=_script(*_take("create"), *second_request, tasks=2),
)

# ---- what each hypothesis prevents in the count

OF_COUNT = "successes_count_once", "complete_jobs_are_done"

job.never(
    "one_pod_for_two_completions",
    "A former leader has yet to observe that its successor has removed a finalizer, and counts the pod again.",
    breaks="successes_count_once",
    without=[ONE_WRITER],
    script=_script(*counted_by_successor, *recount, pods=1, tasks=2),
)
job.needs(
    ONE_WRITER,
    "Two leaders count the same pod, which completes a Job of two completions.",
    breaks="complete_jobs_are_done",
    script=_script(*counted_by_successor, *recount, "finish", pods=1, tasks=2),
)
job.needs(
    LISTS,
    "A stale list gives a counted pod its finalizer back, and the leader counts it again.",
    breaks=OF_COUNT,
    script=_script(*success, *counting, "observe_pod", "deliver_pod", *recount, "finish", pods=1, tasks=2),
)
lost_patch = _take(f"evict {LIST} {UNTRACK} time_out")
job.needs(
    OWN_WRITES,
    "A deleted pod loses its finalizer and is gone, but the response is lost. Each later sync gets NotFound and counts the pod.",
    breaks=OF_COUNT,
    script=_script(*success, *lost_patch, *_take(f"untrack {COUNT} reject_patch"), *recount, "finish", pods=1, tasks=2),
)
job.mutant(
    "one_pod_for_all_completions",
    "A pod is counted and removed. A former leader still has it, gets NotFound for its finalizer, and counts it in each sync.",
    breaks="complete_jobs_are_done",
    without=[ONE_WRITER, OWN_WRITES],
    script=_script(*counted_by_successor, "evict", *recount, "reject_patch", *recount, "finish", pods=1, tasks=3),
)

# ---- what each hypothesis prevents in the number of pods

OF_PODS = "parallelism_is_kept", "completions_not_exceeded"

job.never(
    "other_pod_meets_expectation",
    "A former leader takes a failed pod of its successor for its own, and creates a second one.",
    breaks="parallelism_per_leader",
    without=[OWN_CREATIONS],
    script=_script(takeover, *_take(f"{MAKE} fail", 1, 2), *first_pod, *_take("observe_pod", p=2), *second_pod, pods=3),
)
job.never(
    "kubernetes_130103",
    "The controller observes that a pod has lost its finalizer before it observes the new count, and repeats the pod's work.",
    breaks="completions_not_exceeded",
    without=["create.status_is_observed"],
    script=_script(*success, *counting, *_take("observe_pod"), *second_request),
)
job.needs(
    DELETED_FAIL,
    "A deleted pod is replaced, and then succeeds.",
    breaks="completions_not_exceeded",
    script=_script(*_take(f"{MAKE} evict observe_pod"), *second_request, *_take("succeed")),
)
job.needs(
    ONE_WRITER,
    "Two leaders each create the only pod.",
    breaks=OF_PODS,
    script=_script(takeover, *first_pod, *_take("create", 1, 1)),
)
job.needs(
    LISTS,
    "A stale list lacks the leader's pod, so it creates a second one.",
    breaks=(*OF_PODS, "parallelism_per_leader"),
    script=_script(*observed_pod, *_take("deliver_pod"), *second_pod),
)
job.needs(
    LASTING,
    "The informer lags by more than five minutes, and the expectation expires.",
    breaks=OF_PODS,
    script=_script(*first_pod, *_take("expire"), *second_request),
)
job.needs(
    KNOWN_OUTCOMES,
    "A pod is created, but the response is lost. The controller creates another one.",
    breaks=OF_PODS,
    script=_script(*first_pod, *_take("time_out"), *second_request),
)
