"""What users, the controller, its informers and the API servers do (pkg/controller/replicaset).

A sync that creates three pods is three steps `create` in a row. Its requests are then in flight, also if it has yet to send them.
"""

from typing import Any

from kubeproof.models.expectations import LASTING, OWN_CREATIONS
from kubeproof.models.logic import ANY, TRUE, Action, Boolean, Formula, exists, ite
from kubeproof.models.replica_set.state import (
    EXPIRY_QUEUES,
    Controller,
    Pod,
    Replica,
    always_wanted,
    cached_pods,
    cached_replicas,
    counted_pods,
    created,
    creations,
    deleting,
    deletions,
    environment,
    ever_wanted,
    evicted,
    expectations,
    expected,
    expects,
    expects_removal,
    has_made,
    is_active,
    is_cached,
    is_used,
    lapses,
    leads,
    maker,
    pod_cache,
    queued,
    reliable_pods,
    relies_on,
    removed,
    replica_set,
    sees,
    sees_removed,
    spec_cache,
    timed_out,
    unseen_pods,
    wanted,
)


def has_too_few(c: Any) -> Formula:
    too_few: Formula = cached_pods(c) + expected(c) < cached_replicas(c)
    return too_few


def has_too_many(c: Any) -> Formula:
    too_many: Formula = cached_replicas(c) < reliable_pods(c)
    return too_many


def awaits_event(c: Any) -> Formula:
    """An event or an expiry is outstanding."""
    return exists(Pod, lambda p: expects_removal(c, p) | (is_cached(c, p) & removed(p))) | (expected(c) > 0)


def may_rest(c: Any) -> Formula:
    return awaits_event(c) | (cached_pods(c) == cached_replicas(c))


def waits_in_vain(c: Any, p: Any) -> Formula:
    """No event can meet the expectation: that of this pod's removal if there is one, or else that of a new pod."""
    in_vain: Formula = ite(expects_removal(c, p), ~deleting(p) & ~removed(p), unseen_pods(c) < expected(c))
    return in_vain


# ---- users


@replica_set.action
def scale_up(do: Action, x: Replica) -> None:
    """The ReplicaSet wants one more replica."""
    do.add(wanted, x)
    do.add(ever_wanted, x)


@replica_set.action
def scale_down(do: Action, x: Replica) -> None:
    """The ReplicaSet wants one replica less."""
    do.remove(wanted, x)
    do.remove(always_wanted, x)


@replica_set.action
def evict(do: Action, p: Pod) -> None:
    """Another client removes a pod, or it terminates."""
    do.require(is_active(p), "exists")
    do.add(removed, p)
    do.add(evicted, p)


# An API server checks this on the version that it has read.
replica_set.assume_guards("evict.exists")

# ---- the controller


@environment.start
def start(do: Action, c: Controller) -> None:
    """A new leader lists the objects, and queues the ReplicaSet. It has no expectations."""
    do.add(queued, c)


@environment.stop
def stop(do: Action, c: Controller) -> None:
    """A leader crashes, or exits because it has lost its Lease."""


@environment.decision
def create(do: Action, c: Controller, p: Pod) -> None:
    """The controller counts fewer pods than replicas, and creates one."""
    do.require(queued(c), "queued")
    do.require(~is_used(p), "new_pod")
    do.require(has_too_few(c), "too_few_pods")
    do.assume(OWN_CREATIONS, counted_pods(c) <= cached_pods(c) + expected(c), "counts_own_pods")
    creations.send(do, p)
    expectations.add(do, c)
    do.add(expects, c, p)
    do.assign(maker, (p,), c)


@environment.decision
def delete_surplus(do: Action, c: Controller, p: Pod) -> None:
    """The controller observes more pods than replicas, and deletes one."""
    do.require(queued(c), "queued")
    do.require(relies_on(c, p), "sees_pod")
    do.require(has_too_many(c), "too_many_pods")
    deletions.send(do, p)
    do.add(expects_removal, c, p)


@environment.decision
def done(do: Action, c: Controller) -> None:
    """A sync ends, and the key leaves the queue. Nothing is left to do, or an event is outstanding."""
    do.require(may_rest(c), "nothing_to_do")
    do.remove(queued, c)


@replica_set.action
def enqueue(do: Action, c: Controller) -> None:
    """Any other event queues the key: a change of a status, a timer or a resync."""
    do.add(queued, c)


def _count_lapse(do: Action, c: Controller, is_lapse: Formula) -> None:
    do.assign(lapses, (c,), ite(is_lapse, lapses(c) + 1, lapses(c)))


def _drop_expectation(do: Action, c: Controller, p: Pod) -> None:
    is_of_creation = ~expects_removal(c, p)
    do.remove(expects_removal, c, p)
    expectations.lower(do, lambda d: (d == c) & is_of_creation)
    _count_lapse(do, c, is_of_creation)


@environment.timeout
def time_out(do: Action, c: Controller, p: Pod) -> None:
    """The response to a creation or a deletion is lost. The controller takes that for a failure, and queues the key again."""
    _drop_expectation(do, c, p)
    do.remove(expects, c, p)
    do.add(queued, c)
    do.set(timed_out, lambda q: timed_out(q) | ((q == p) & expects(c, p)))


@environment.decision
def expire(do: Action, c: Controller, p: Pod) -> None:
    """An expectation expires after five minutes: that of this pod's removal if there is one, or else that of a new pod."""
    do.require(expects_removal(c, p) | (expected(c) > 0), "expected")
    do.assume(LASTING, waits_in_vain(c, p), "has_passed")
    do.assume(EXPIRY_QUEUES, queued(c), "queued")
    _drop_expectation(do, c, p)


# ---- its informers


@replica_set.action
def observe(do: Action, c: Controller, p: Pod) -> None:
    """The informer delivers a pod of any maker, which may already be removed."""
    do.require(leads(c) & ~sees(c, p), "is_new")
    do.require(created(p), "created")
    do.add(sees, c, p)
    do.remove(expects, c, p)
    expectations.lower(do, lambda d: d == c)
    do.add(queued, c)


def _handle_pod(do: Action, c: Controller, p: Pod, is_created: Any, is_removed: Any) -> None:
    """Run the event handlers for the next cached state of a pod (addPod, deletePod)."""
    is_listed = is_created & ~is_removed
    appears = ~is_cached(c, p) & is_listed
    disappears = is_cached(c, p) & ~is_listed
    expectations.lower(do, lambda d: (d == c) & appears)
    do.set(expects, lambda d, q: expects(d, q) & ~((d == c) & (q == p) & is_created))
    do.set(expects_removal, lambda d, q: expects_removal(d, q) & ~((d == c) & (q == p) & disappears))
    do.set(queued, lambda d: queued(d) | ((d == c) & (appears | disappears)))

    goes_back = ~pod_cache.is_not_older(c, p, is_created, is_removed)
    may_stand_in = (maker(p) != c) & exists(Pod, lambda q: has_made(c, q) & ~sees(c, q))
    _count_lapse(do, c, goes_back | (disappears & may_stand_in))


@replica_set.action
def observe_removal(do: Action, c: Controller, p: Pod) -> None:
    """The informer passes the removal of a pod. There is no event if it has never had that pod."""
    do.require(~sees_removed(c, p), "is_new")
    do.require(removed(p), "removed")
    pod_cache.put(do, c, [p], [TRUE, TRUE])
    _handle_pod(do, c, p, TRUE, TRUE)


@pod_cache.delivery
def relist(do: Action, c: Controller, p: Pod, is_created: Boolean, is_removed: Boolean) -> None:
    """The informer lists, perhaps from an API server that lags, and gets any state that a pod has had."""
    _handle_pod(do, c, p, is_created, is_removed)


@replica_set.action
def observe_spec(do: Action, c: Controller, x: Replica) -> None:
    """The informer delivers a spec that is one replica closer to the stored one."""
    do.require(~spec_cache.is_current(c, x), "differs")
    spec_cache.catch_up(do, c, x)
    do.add(queued, c)


@spec_cache.delivery
def observe_outdated_spec(do: Action, c: Controller, x: Replica, is_wanted: Boolean) -> None:  # noqa: ARG001
    """The informer delivers a spec that was stored at some time."""
    do.add(queued, c)


# ---- the API servers


@creations.arrival
def apply_creation(do: Action, p: Pod) -> None:
    """A creation is applied."""
    do.add(created, p)


@deletions.arrival
def apply_deletion(do: Action, p: Pod) -> None:
    """A deletion is applied."""
    do.add(removed, p)


@creations.rejection
def reject(do: Action, p: Pod) -> None:
    """A creation fails. A controller that still waits for the response expects one pod less, and queues the key again."""
    expectations.lower(do, lambda c: expects(c, p))
    do.remove(expects, ANY, p)
    do.set(queued, lambda c: queued(c) | expects(c, p))
    do.remove(timed_out, p)


@deletions.rejection
def reject_deletion(do: Action, p: Pod) -> None:
    """A deletion fails. A controller that still waits for the response drops its expectation, and queues the key again."""
    do.remove(expects_removal, ANY, p)
    do.set(queued, lambda c: queued(c) | expects_removal(c, p))


environment.close()

replica_set.needs_not("create.queued", "it only decides whether the controller makes progress")
replica_set.needs_not("delete_surplus.queued", "it only decides whether the controller makes progress")
replica_set.needs_not("expire.expected", "an expiry without an expectation is no progress")
replica_set.needs_not("observe_removal.is_new", "a repeated event is no progress")
replica_set.needs_not("observe_spec.differs", "a repeated event is no progress")
replica_set.needs_not("delete_surplus.leads", "only a leader has cached pods")
replica_set.needs_not("observe_outdated_spec.never_goes_back", "a later spec can have any number of replicas")
for name in ("done", "time_out", "expire", "observe_removal", "relist", "observe_spec", "observe_outdated_spec"):
    replica_set.needs_not(f"{name}.leads", "nothing reads the memory of a process that does not act")
