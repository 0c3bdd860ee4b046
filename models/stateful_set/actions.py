"""What users, the processes of the StatefulSet controller, the API server, kubelets and the garbage collector do."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.logic import ANY, Action, Boolean, Formula, exists, forall, iff, ite
from kubeproof.models.stateful_set.state import (
    BY_UID,
    RETRIED,
    Controller,
    Name,
    Ordinal,
    Pod,
    cached,
    cached_claim,
    cached_failed,
    cached_healthy,
    cached_outdated,
    cached_wanted,
    claim_cache,
    condemned,
    created,
    creating,
    creations,
    deleted,
    deletions,
    displaced,
    environment,
    existed,
    failed,
    is_vacant,
    missed_scaling,
    missed_update,
    name,
    name_for,
    ordered,
    outdated,
    pod_cache,
    precedes,
    queued,
    ready,
    replicas_cache,
    stale_claim,
    stateful_set,
    stored,
    template_cache,
    terminating,
    wanted,
    was_outdated,
    was_ready,
    was_unwanted,
    was_wanted,
)


def is_missing(c: Any, i: Any) -> Formula:
    return cached_wanted(c, i) & forall(Pod, lambda p: ~cached(c, p, i))


def has_ready_predecessor(c: Any, i: Any) -> Formula:
    """OrderedReady waits for the pod before (processReplica). It asks only its cache, in which that pod may be long gone."""

    def is_up(j: Any) -> Formula:
        return exists(Pod, lambda p: cached(c, p, j) & cached_healthy(c, p, j))

    return ordered() >> forall(Ordinal, lambda j: precedes(j, i) >> is_up(j))


def must_go(c: Any, p: Any, i: Any) -> Formula:
    return cached(c, p, i) & (cached_failed(c, p, i) | ~cached_wanted(c, i) | cached_outdated(c, p))


def is_quiet(c: Any) -> Formula:
    """The cache has no pod that is starting or terminating, for which OrderedReady would wait."""
    return forall(Pod, Ordinal, lambda p, i: cached(c, p, i) >> (cached_healthy(c, p, i) | cached_failed(c, p, i)))


def block_each_other(is_surplus_and_ended: Callable[[Any, Any], Formula]) -> Formula:
    """OrderedReady deletes an unhealthy surplus pod only if it is the only one, and updates nothing before (processCondemned)."""

    def has_one(i: Any) -> Formula:
        return exists(Pod, lambda p: is_surplus_and_ended(p, i))

    return ordered() & exists(Ordinal, lambda i, j: (i != j) & has_one(i) & has_one(j))


def sees_blockade(c: Any) -> Formula:
    return block_each_other(lambda p, i: cached_failed(c, p, i) & ~cached_wanted(c, i))


def is_failed_member(c: Any, p: Any, i: Any) -> Formula:
    return cached_failed(c, p, i) & cached_wanted(c, i)


def has_work(c: Any) -> Formula:
    must_create = exists(Ordinal, lambda i: is_missing(c, i))
    must_replace = exists(Pod, Ordinal, lambda p, i: is_failed_member(c, p, i))
    must_delete = exists(Pod, Ordinal, lambda p, i: must_go(c, p, i)) & ~sees_blockade(c)
    return is_quiet(c) & (must_create | must_replace | must_delete)


def waits_for_claim(c: Any) -> Formula:
    return exists(Ordinal, lambda i: is_missing(c, i) & cached_claim(c, i))


# ---- users


@stateful_set.action
def scale_up(do: Action, i: Ordinal) -> None:
    """The StatefulSet wants another ordinal."""
    do.add(wanted, i)
    do.add(was_wanted, i)
    do.set(missed_scaling, lambda c, j: missed_scaling(c, j) | ((j == i) & ~wanted(i)))


@stateful_set.action
def scale_down(do: Action, i: Ordinal) -> None:
    """The StatefulSet no longer wants an ordinal."""
    do.remove(wanted, i)
    do.add(was_unwanted, i)
    do.add(missed_scaling, ANY, i)
    do.set(displaced, lambda p: displaced(p) | existed(p, i) | creating(p, i))


@stateful_set.action
def update(do: Action, p: Pod) -> None:
    """A change of the template or the partition makes a pod outdated, or up to date again."""
    do.set(outdated, lambda q: iff(outdated(q), q != p))
    do.add(was_outdated, p)
    do.add(missed_update, ANY, p)
    do.add(displaced, p)


@stateful_set.action
def evict(do: Action, p: Pod) -> None:
    """Another client deletes a pod."""
    do.add(terminating, p)


@stateful_set.action
def force_delete(do: Action, p: Pod) -> None:
    """Another client removes a pod at once."""
    do.add(terminating, p)
    do.remove(stored, p, ANY)


# ---- processes and their informers


def _note_current_spec(do: Action, c: Controller) -> None:
    do.remove(missed_scaling, c, ANY)
    do.remove(missed_update, c, ANY)
    do.add(queued, c)


@environment.start
def start(do: Action, c: Controller) -> None:
    """A new leader lists all objects, and queues the StatefulSet. It does not know what its predecessor has sent."""
    _note_current_spec(do, c)


@environment.stop
def stop(do: Action, c: Controller) -> None:
    """A process crashes, or exits because it has lost its Lease."""


@stateful_set.action
def observe_spec(do: Action, c: Controller) -> None:
    """The informer delivers the stored StatefulSet, which queues it."""
    replicas_cache.list_all(do, c)
    template_cache.list_all(do, c)
    _note_current_spec(do, c)


@stateful_set.action
def observe(do: Action, c: Controller) -> None:
    """The informer delivers the stored pods, which queues the StatefulSet."""
    pod_cache.list_all(do, c)
    do.add(queued, c)


@stateful_set.action
def observe_claim(do: Action, c: Controller, i: Ordinal) -> None:
    """The informer delivers a stored claim. That queues nothing."""
    claim_cache.catch_up(do, c, i)


@replicas_cache.delivery
def deliver_replicas(do: Action, c: Controller, i: Ordinal, is_wanted: Boolean) -> None:  # noqa: ARG001
    """The informer delivers a past version of the StatefulSet, which wants an ordinal or not."""
    do.add(queued, c)


@template_cache.delivery
def deliver_template(do: Action, c: Controller, p: Pod, is_outdated: Boolean) -> None:  # noqa: ARG001
    """The informer delivers a past version of the StatefulSet, by which a pod is outdated or not."""
    do.add(queued, c)


@pod_cache.delivery
def deliver_pod(do: Action, c: Controller, p: Pod, i: Ordinal, is_present: Boolean, is_up: Boolean, has_failed: Boolean) -> None:  # noqa: ARG001
    """The informer delivers a past state of a pod."""
    do.add(queued, c)


@claim_cache.delivery
def deliver_claim(do: Action, c: Controller, i: Ordinal, is_stale: Boolean) -> None:
    """The informer delivers a past state of a claim."""


@stateful_set.action
def enqueue(do: Action, c: Controller) -> None:
    """A resync, a retry or any other event queues the StatefulSet."""
    do.add(queued, c)


# ---- a sync


@environment.decision
def request_pod(do: Action, c: Controller, p: Pod, i: Ordinal) -> None:
    """A process sends the creation of a pod that its cache lacks."""
    do.require(queued(c), "syncs")
    do.require(~created(p), "new_pod")
    do.require(is_missing(c, i), "is_missing")
    do.require(has_ready_predecessor(c, i), "has_ready_predecessor")
    do.require(~cached_outdated(c, p), "has_cached_template")
    do.require(~cached_claim(c, i), "claim_is_not_stale")
    creations.send(do, p, i)
    do.add(created, p)
    do.set(displaced, lambda q: ite(q == p, missed_scaling(c, i) | missed_update(c, p), displaced(q)))


@environment.decision
def condemn(do: Action, c: Controller, p: Pod, i: Ordinal) -> None:
    """A process sends the deletion of a cached pod that has failed, or is surplus or outdated. It sends only the name."""
    do.require(queued(c), "syncs")
    do.require(must_go(c, p, i), "has_failed_or_is_displaced")
    deletions.send(do, i)
    do.add(condemned, p)


@environment.timeout
def time_out(do: Action, c: Controller) -> None:
    """A request times out, and the sync is retried."""
    do.add(queued, c)


@environment.decision
def finish(do: Action, c: Controller) -> None:
    """A sync ends without a write and without a retry, also if it waits for the deletion of a claim."""
    do.assume(RETRIED, ~has_work(c), "nothing_to_do")
    do.require(~has_work(c) | waits_for_claim(c), "cannot_proceed")
    do.remove(queued, c)


# ---- the API server, kubelets and the garbage collector


@creations.arrival
def create(do: Action, p: Pod, i: Ordinal, n: Name) -> None:
    """The API server accepts the name of a new pod."""
    do.require(n == name_for(i), "named_after_ordinal")
    do.require(forall(Pod, Ordinal, lambda q, j: stored(q, j) >> (name(q) != n)), "name_is_free")
    do.add(stored, p, i)
    do.add(existed, p, i)
    do.assign(name, (p,), n)
    for relation in (ready, failed, terminating):
        do.remove(relation, p)


@creations.rejection
def reject_creation(do: Action, p: Pod, i: Ordinal) -> None:
    """A creation fails, for instance because the name is in use."""


@deletions.arrival
def delete(do: Action, i: Ordinal, p: Pod) -> None:
    """The API server applies a deletion to whichever pod has the name."""
    do.assume(BY_UID, condemned(p), "uid_precondition")
    do.require(stored(p, i), "name")
    do.add(terminating, p)
    do.add(deleted, p)


@deletions.rejection
def lose_request(do: Action, i: Ordinal) -> None:
    """A deletion fails, for instance because no pod has the name."""


@stateful_set.action
def give_claim_to_pod(do: Action, p: Pod, i: Ordinal) -> None:
    """With `whenScaled: Delete`, a pod becomes the owner of its claim, at any time after a process could take it for surplus."""
    do.require(existed(p, i) & was_unwanted(i), "is_surplus")
    do.add(stale_claim, i)


@stateful_set.action
def become_ready(do: Action, p: Pod, i: Ordinal) -> None:
    """A pod has been ready for minReadySeconds."""
    do.require(stored(p, i), "exists")
    do.add(ready, p)
    do.set(was_ready, lambda j: was_ready(j) | stored(p, j))


@stateful_set.action
def become_unready(do: Action, p: Pod) -> None:
    """A pod fails its readiness probe."""
    do.remove(ready, p)


@stateful_set.action
def fail(do: Action, p: Pod) -> None:
    """A pod ends permanently."""
    do.add(failed, p)


@stateful_set.action
def remove(do: Action, p: Pod, i: Ordinal) -> None:
    """A pod that was terminating is removed from the store."""
    do.require(terminating(p), "is_terminating")
    do.remove(stored, p, i)


@stateful_set.action
def collect_claim(do: Action, i: Ordinal) -> None:
    """The garbage collector deletes a claim whose pod is removed."""
    do.require(is_vacant(i), "pod_is_removed")
    do.remove(stale_claim, i)


environment.close()

# An API server checks these on the version that it has read.
stateful_set.assume_guards("create.name_is_free", "delete.name", "delete_again.name")
stateful_set.assume_guards("become_ready.exists", "remove.is_terminating")

for guard in (
    *("request_pod.syncs", "request_pod.claim_is_not_stale", "condemn.syncs", "finish.cannot_proceed"),
    *("become_ready.exists", "remove.is_terminating", "collect_claim.pod_is_removed"),
):
    stateful_set.needs_not(guard, "it only decides whether the controller makes progress")
for action in ("observe_claim", "deliver_replicas", "deliver_template", "deliver_pod", "deliver_claim", "time_out", "finish"):
    stateful_set.needs_not(f"{action}.leads", "the memory of a process that has exited does not matter")
for guard in ("deliver_pod.never_goes_back", "deliver_claim.never_goes_back"):
    stateful_set.needs_not(guard, "no property depends on the order of these states")
for guard in ("reject_creation.requested", "lose_request.requested"):
    stateful_set.needs_not(guard, "the end of a request that is not in flight changes nothing")
stateful_set.needs_not("start.new_process", "no property counts the leaders")
stateful_set.needs_not("delete_again.was_repeated", "no property counts the deletions")
stateful_set.needs_not("start.no_late_write", "a late deletion with a UID hits only the pod that was meant")
