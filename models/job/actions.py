"""What pods, users, the controller, its informers and the API servers do (pkg/controller/job).

A sync is several steps in a row, one for each pod that it creates, deletes, lists or counts. A status write names its
resourceVersion. One that builds on an outdated status can never be applied, so it is no step at all.
"""

from typing import Any

from kubeproof.models.expectations import LASTING, OWN_CREATIONS
from kubeproof.models.hypotheses import ONE_WRITER
from kubeproof.models.job.state import (
    DELETED_FAIL,
    OWN_STATUS,
    OWN_WRITES,
    Controller,
    Pod,
    cached_pods,
    complete,
    completions,
    confirmed,
    count_successes,
    count_wanted,
    counted,
    created,
    creations,
    credited_pods,
    deleted,
    deletions,
    environment,
    expectations,
    expected,
    expects,
    expects_end,
    expects_untracked,
    failed,
    given_up,
    has_made,
    is_active,
    is_over,
    is_reported,
    is_used,
    job,
    known_pods,
    lapses,
    late_successes,
    listed,
    maker,
    orphaned,
    parallelism,
    patches,
    pod_cache,
    recount_cache,
    recounts,
    reliable_pods,
    relies_on,
    reports,
    seems_tracked,
    sees,
    sees_end,
    sees_reported,
    sees_success,
    sees_untracked,
    status_cache,
    status_succeeded,
    succeeded,
    surplus,
    timed_out,
    untracked,
)
from kubeproof.models.logic import ANY, Action, Boolean, Formula, Integer, exists, forall, ite

# ---- pods and users


@job.action
def succeed(do: Action, p: Pod) -> None:
    """A pod succeeds, perhaps while it terminates."""
    do.require(created(p) & (failed(p) >> deleted(p)), "is_active")
    do.assume(DELETED_FAIL, ~(failed(p) & deleted(p)), "is_not_deleted")
    do.add(succeeded, p)


@job.action
def fail(do: Action, p: Pod) -> None:
    """A pod fails."""
    do.require(is_active(p), "is_active")
    do.add(failed, p)


def _delete(do: Action, p: Pod) -> None:
    do.add(deleted, p)
    do.set(failed, lambda q: failed(q) | ((q == p) & ~succeeded(p)))


@job.action
def evict(do: Action, p: Pod) -> None:
    """Another client deletes a pod."""
    do.require(created(p), "exists")
    _delete(do, p)


# ---- the controller starts and deletes pods


@environment.start
def start(do: Action, c: Controller) -> None:
    """A new leader lists the objects. It has no expectations."""


@environment.stop
def stop(do: Action, c: Controller) -> None:
    """A leader crashes, or exits because it has lost its Lease."""


@environment.decision
def create(do: Action, c: Controller, p: Pod) -> None:
    """The controller creates a pod, because its active pods are fewer than both the parallelism and the successes still
    missing."""
    active = cached_pods(c) + expected(c)
    successes = count_successes(c)
    do.require(~is_used(p), "new_pod")
    do.require(active < parallelism(), "below_parallelism")
    do.require(active < completions(), "active_pods_are_counted")
    do.require((successes > 0) >> (active + successes < completions()), "successes_are_counted")
    do.assume(OWN_CREATIONS, known_pods(c) <= active, "pods_are_observed")
    do.assume(OWN_STATUS, forall(Pod, lambda q: confirmed(c, q) >> sees_reported(c, q)), "status_is_observed")
    creations.send(do, p)
    expectations.add(do, c)
    do.add(expects, c, p)
    do.assign(maker, (p,), c)


@environment.decision
def delete_surplus(do: Action, c: Controller, p: Pod) -> None:
    """The controller observes more active pods than it wants. It deletes one and removes its finalizer, without counting it."""
    do.require(relies_on(c, p), "sees_pod")
    do.require(count_wanted(count_successes(c)) < reliable_pods(c), "too_many_pods")
    patches.send(do, p)
    deletions.send(do, p)
    do.add(expects_end, c, p)
    do.add(surplus, p)


# ---- it counts them


@environment.decision
def list_success(do: Action, c: Controller, p: Pod) -> None:
    """The controller writes the UID of a pod that has succeeded into the status."""
    do.require(sees_success(c, p), "has_succeeded")
    do.require(seems_tracked(c, p), "is_tracked")
    do.require(~listed(p), "is_not_listed")
    reports.send(do, p)


@job.action
def confirm(do: Action, c: Controller, p: Pod) -> None:
    """The response to a status write shows the controller that a pod is listed."""
    do.require(is_reported(p), "was_listed")
    do.add(confirmed, c, p)


@environment.decision
def untrack(do: Action, c: Controller, p: Pod) -> None:
    """The controller removes the finalizer, after which the pod may disappear."""
    do.require(sees_end(c, p), "has_ended")
    do.require(sees_success(c, p) >> (sees_reported(c, p) | confirmed(c, p)), "is_listed")
    patches.send(do, p)
    do.add(expects_untracked, c, p)


@environment.decision
def count(do: Action, c: Controller, p: Pod) -> None:
    """The controller takes a UID from the list, and adds one to status.succeeded. It also does so if its cache lacks the pod."""
    has_response = expects_untracked(c, p) & untracked(p)
    do.require(listed(p), "is_listed")
    do.require(~sees(c, p) | sees_untracked(c, p) | has_response, "is_untracked")
    reports.send(do, p)


@environment.decision
def abandon(do: Action, c: Controller, p: Pod) -> None:
    """The controller removes a finalizer without a look at the pod's phase, because the Job is over or the pod is deleted. Such a
    pod already counts as failed, or a sync that ends the Job has just deleted it, or only another leader has observed its Job."""
    is_dropped = is_over | ~sees_end(c, p)
    do.require(sees(c, p) & (is_over | deleted(p)), "is_left_over")
    do.assume(ONE_WRITER, is_dropped | failed(p), "knows_job")
    patches.send(do, p)
    do.add(expects_untracked, c, p)
    do.set(surplus, lambda q: surplus(q) | ((q == p) & is_dropped & ~untracked(p)))
    do.set(orphaned, lambda q: orphaned(q) | ((q == p) & deleted(p)))


# ---- it gives up waiting


def _count_lapse(do: Action, c: Controller, is_lapse: Formula) -> None:
    do.assign(lapses, (c,), ite(is_lapse, lapses(c) + 1, lapses(c)))


def _drop_expectation(do: Action, c: Controller, p: Pod, is_of_creation: Formula) -> None:
    do.remove(expects_end, c, p)
    expectations.lower(do, lambda d: (d == c) & is_of_creation)
    _count_lapse(do, c, is_of_creation)


@environment.timeout
def time_out(do: Action, c: Controller, p: Pod) -> None:
    """The response to a write of a pod is lost. The controller takes that for a failure."""
    do.assume(OWN_WRITES, expects_untracked(c, p) >> ~untracked(p), "keeps_finalizer")
    _drop_expectation(do, c, p, ~expects_end(c, p) & ~expects_untracked(c, p))
    do.remove(expects, c, p)
    do.remove(expects_untracked, c, p)
    do.set(timed_out, lambda q: timed_out(q) | ((q == p) & expects(c, p)))


@environment.decision
def expire(do: Action, c: Controller, p: Pod) -> None:
    """An expectation expires after five minutes: that of this pod's deletion if there is one, or else that of a new pod."""
    do.violate(LASTING)
    _drop_expectation(do, c, p, ~expects_end(c, p))


# ---- its informers


def _handle_pod(do: Action, c: Controller, p: Pod, *state: Any) -> None:
    """Run the event handlers for the next cached state of a pod (addPod, updatePod, deletePod)."""
    is_created, is_ended, _, is_untracked = state

    def drop(relation: Any, condition: Formula) -> None:
        do.set(relation, lambda d, q: relation(d, q) & ~((d == c) & (q == p) & condition))

    expectations.lower(do, lambda d: (d == c) & ~sees(c, p) & is_created)
    drop(expects, is_created)
    drop(expects_end, is_ended | ~is_created)
    drop(expects_untracked, is_untracked | ~is_created)

    goes_back = ~pod_cache.is_not_older(c, p, *state)
    may_stand_in = (maker(p) != c) & exists(Pod, lambda q: has_made(c, q) & ~sees(c, q))
    _count_lapse(do, c, goes_back | (is_ended & ~sees_end(c, p) & may_stand_in))


@job.action
def observe_pod(do: Action, c: Controller, p: Pod) -> None:
    """The informer delivers the stored state of a pod."""
    pod_cache.catch_up(do, c, p)
    _handle_pod(do, c, p, *pod_cache.get_stored(p))


@pod_cache.delivery
def deliver_pod(
    do: Action, c: Controller, p: Pod, is_created: Boolean, is_ended: Boolean, is_success: Boolean, is_untracked: Boolean
) -> None:
    """The informer delivers any state that a pod has had."""
    _handle_pod(do, c, p, is_created, is_ended, is_success, is_untracked)


@job.action
def observe_status(do: Action, c: Controller) -> None:
    """The cache of the Job catches up."""
    status_cache.list_all(do, c)
    recount_cache.list_all(do, c)


@status_cache.delivery
def deliver_status(do: Action, c: Controller, p: Pod, is_listed: Boolean, is_counted: Boolean) -> None:
    """The informer delivers what any past status says of a pod."""


@recount_cache.delivery
def deliver_recounts(do: Action, c: Controller, number: Integer) -> None:
    """The informer delivers the recounts of any past status."""


# ---- the API servers


@creations.arrival
def apply_creation(do: Action, p: Pod) -> None:
    """A creation is applied."""
    do.add(created, p)


@deletions.arrival
def apply_deletion(do: Action, p: Pod) -> None:
    """A deletion is applied."""
    _delete(do, p)


@patches.arrival
def apply_patch(do: Action, p: Pod) -> None:
    """A pod loses its finalizer."""
    do.add(untracked, p)


@reports.arrival
def apply_status(do: Action, p: Pod) -> None:
    """A status is stored. It lists a pod, or counts one that was listed."""
    do.set(listed, lambda q: ite(q == p, ~listed(p), listed(q)))
    do.set(counted, lambda q: counted(q) | ((q == p) & listed(p)))
    do.assign(recounts, (), ite(listed(p) & counted(p), recounts() + 1, recounts()))


@job.action
def finish(do: Action) -> None:
    """A status of any leader is stored, which marks the Job as complete. A deleted pod that succeeds while it is listed as
    failed counts for this, but not in status.succeeded (getNewFinishedPods). Another leader may have counted it there, too."""
    are_enough = completions() <= status_succeeded + late_successes()
    do.require(are_enough, "enough_successes")
    do.assume(ONE_WRITER, are_enough >> (completions() <= credited_pods() + recounts()), "one_outcome_per_pod")
    do.add(complete)


@job.action
def give_up(do: Action) -> None:
    """A status of any leader is stored, by which the Job fails for any reason."""
    do.add(given_up)


@creations.rejection
def reject_creation(do: Action, p: Pod) -> None:
    """A creation fails. A controller that still waits for the response expects one pod less."""
    expectations.lower(do, lambda c: expects(c, p))
    do.remove(expects, ANY, p)
    do.remove(timed_out, p)


@deletions.rejection
def reject_deletion(do: Action, p: Pod) -> None:
    """A deletion fails, and is no longer expected."""
    do.remove(expects_end, ANY, p)


@patches.rejection
def reject_patch(do: Action, p: Pod) -> None:
    """The removal of a finalizer fails, and is no longer expected. After NotFound, the same sync still counts the pod."""
    do.assume(OWN_WRITES, ~untracked(p), "keeps_finalizer")
    do.remove(expects_untracked, ANY, p)


@reports.rejection
def reject_status(do: Action, p: Pod) -> None:
    """A status write fails, as it does after any other write of the Job."""


environment.close()

# An API server checks these on the version that it has read.
job.assume_guards("succeed.is_active", "fail.is_active", "evict.exists")

job.needs_not("delete_surplus.too_many_pods", "only the recovery needs it")
job.needs_not("delete_surplus.leads", "only a leader has cached pods")
job.needs_not("deliver_recounts.never_goes_back", "no property depends on the order of the recounts")
for name in ("reject_deletion", "reject_patch", "reject_status"):
    job.needs_not(f"{name}.requested", "without a request, there is nothing to undo")
for name in ("time_out", "expire", "observe_pod", "deliver_pod", "deliver_status", "deliver_recounts"):
    job.needs_not(f"{name}.leads", "nothing reads the memory of a process that does not act")
