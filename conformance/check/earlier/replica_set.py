"""The earlier vocabulary of `replica_set`, for stored traces only."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.logic import ANY, Action, Element, Formula, Specification, exists, forall, iff


class Pod(Element):
    """A pod of the ReplicaSet, by its UID. It counts as removed as soon as it terminates or is being deleted."""


class Replica(Element):
    """One of the replicas that the ReplicaSet wants."""


class Controller(Element):
    """One run of a controller process: after a restart it counts as another one."""


replica_set = Specification("replica_set", "The earlier vocabulary of replica_set.", (Pod, Replica, Controller))

wanted = replica_set.relation("wanted", Replica, says="the stored spec wants this replica; their number is spec.replicas")
created = replica_set.relation("created", Pod, says="the pod was created, and may have been removed since")
removed = replica_set.relation("removed", Pod, says="the pod was removed")
creating = replica_set.relation("creating", Pod, says="its creation was requested, and may yet be applied")
deleting = replica_set.relation("deleting", Pod, says="its deletion was requested by a controller, and may yet be applied")

leads = replica_set.relation("leads", Controller, says="the controller acts as leader")
queued = replica_set.relation("queued", says="the ReplicaSet's key is in the leader's work queue, or is being processed")
sees_wanted = replica_set.relation("sees_wanted", Replica, says="the replicas in the cache of the latest leader")
sees = replica_set.relation("sees", Controller, Pod, says="the informer has delivered the pod")
sees_removed = replica_set.relation("sees_removed", Controller, Pod, says="the informer has delivered the pod's removal")
expects = replica_set.relation("expects", Controller, Pod, says="it has created the pod, and not observed it yet")
expects_removal = replica_set.relation(
    "expects_removal", Controller, Pod, says="it has deleted the pod, and not observed the removal yet"
)

evicted = replica_set.relation("evicted", Pod, ghost=True, says="the pod was removed, but not by a controller")

replica_set.init("store", forall(Pod, lambda p: ~created(p) & ~removed(p) & ~creating(p) & ~deleting(p) & ~evicted(p)))
replica_set.init("controllers", forall(Controller, lambda c: ~leads(c)))


def is_there(p: Any) -> Formula:
    return created(p) & ~removed(p)


def may_exist(p: Any) -> Formula:
    return is_there(p) | creating(p)


def is_used(p: Any) -> Formula:
    return created(p) | creating(p)


def stays(p: Any) -> Formula:
    """The controller has not taken the pod away: it exists, or others have removed it."""
    return (is_there(p) & ~deleting(p)) | evicted(p)


def is_cached(c: Any, p: Any) -> Formula:
    return sees(c, p) & ~sees_removed(c, p)


def counts(c: Any, p: Any) -> Formula:
    return leads(c) & (is_cached(c, p) | expects(c, p))


def relies_on(c: Any, p: Any) -> Formula:
    return leads(c) & is_cached(c, p) & ~expects_removal(c, p)


replica_set.finite(Replica)
replica_set.in_use(Pod, is_used)

cached_replicas = replica_set.size("cached_replicas", Replica, lambda x: sees_wanted(x), says="the replicas of the cached spec")

possible_pods = replica_set.size("possible_pods", Pod, may_exist, says="the pods that exist or may yet be created")
counted_pods = replica_set.size(
    "counted_pods", Controller, Pod, counts, says="the pods that the controller has cached or expects"
)
reliable_pods = replica_set.size(
    "reliable_pods", Controller, Pod, relies_on, says="the cached pods that the controller has not deleted"
)

staying_pods = replica_set.size(
    "staying_pods",
    Controller,
    Pod,
    lambda c, p: stays(p) & ~sees_removed(c, p),
    says="those that exist and are not being deleted, and those whose eviction it has not observed",
)


def has_too_few(c: Any) -> Formula:
    too_few: Formula = counted_pods(c) < cached_replicas()
    return too_few


def has_too_many(c: Any) -> Formula:
    too_many: Formula = cached_replicas() < reliable_pods(c)
    return too_many


def awaits_event(c: Any) -> Formula:
    """An event or an expiry is outstanding, which will queue the key again."""
    return exists(Pod, lambda p: expects(c, p) | expects_removal(c, p) | (is_cached(c, p) & removed(p)))


def may_rest(c: Any) -> Formula:
    return (~has_too_few(c) & ~has_too_many(c)) | awaits_event(c)


@replica_set.action
def scale_up(do: Action, x: Replica) -> None:
    """The ReplicaSet wants one more replica."""
    do.add(wanted, x)


@replica_set.action
def scale_down(do: Action, x: Replica) -> None:
    """The ReplicaSet wants one replica less."""
    do.remove(wanted, x)


@replica_set.action
def evict(do: Action, p: Pod) -> None:
    """Another client removes a pod, or it terminates."""
    do.require(is_there(p), "exists")
    do.add(removed, p)
    do.add(evicted, p)


def take_over(do: Action, c: Controller) -> None:
    """What every new leader does, whichever pods it lists."""
    do.require(forall(Controller, lambda d: ~leads(d)), "no_other_leader")
    do.add(leads, c)
    do.add(queued)
    do.set(sees_wanted, lambda x: wanted(x))
    do.remove(expects, c, ANY)
    do.remove(expects_removal, c, ANY)


@replica_set.action
def start(do: Action, c: Controller) -> None:
    """A new leader starts without expectations, with a consistent list, and queues the ReplicaSet."""
    take_over(do, c)
    do.require(forall(Pod, lambda p: ~creating(p) & ~deleting(p)), "no_late_write")
    do.set(sees, lambda d, p: ((d == c) & created(p)) | ((d != c) & sees(d, p)))
    do.set(sees_removed, lambda d, p: ((d == c) & removed(p)) | ((d != c) & sees_removed(d, p)))


@replica_set.action
def stop(do: Action, c: Controller) -> None:
    """A leader crashes, or stops because it has lost its Lease. Its queue, its pods and its expectations are lost."""
    do.require(leads(c), "leads")
    do.remove(leads, c)
    do.remove(queued)
    for relation in (sees, sees_removed, expects, expects_removal):
        do.remove(relation, c, ANY)


@replica_set.action
def create(do: Action, c: Controller, p: Pod) -> None:
    """The controller counts fewer pods than replicas, and creates one."""
    do.require(leads(c), "leads")
    do.require(queued(), "queued")
    do.require(~is_used(p), "new_pod")
    do.require(has_too_few(c), "too_few_pods")
    do.add(creating, p)
    do.add(expects, c, p)


@replica_set.action
def delete_surplus(do: Action, c: Controller, p: Pod) -> None:
    """The controller observes more pods than replicas, and deletes one."""
    do.require(queued(), "queued")
    do.require(relies_on(c, p), "sees_pod")
    do.require(has_too_many(c), "too_many_pods")
    do.add(deleting, p)
    do.add(expects_removal, c, p)


@replica_set.action
def done(do: Action, c: Controller) -> None:
    """A sync ends, and the key leaves the queue. Nothing is left to do, or an event is outstanding."""
    do.require(leads(c), "leads")
    do.require(may_rest(c), "nothing_to_do")
    do.remove(queued)


@replica_set.action
def enqueue(do: Action) -> None:
    """Any other event queues the key: a change of a status, a timer or a resync."""
    do.add(queued)


@replica_set.action
def reject(do: Action, p: Pod) -> None:
    """A creation fails. The controller drops its expectation, and queues the key again."""
    do.require(creating(p), "requested")
    do.remove(creating, p)
    do.remove(expects, ANY, p)
    do.add(queued)


@replica_set.action
def reject_deletion(do: Action, p: Pod) -> None:
    """A deletion fails. The controller drops its expectation, and queues the key again."""
    do.require(deleting(p), "requested")
    do.remove(deleting, p)
    do.remove(expects_removal, ANY, p)
    do.add(queued)


@replica_set.action
def expire(do: Action, c: Controller, p: Pod) -> None:
    """An expectation expires: the informer has caught up with the request, but never saw the pod, which was removed meanwhile."""
    do.require(leads(c) & expects(c, p), "expected")
    do.require(removed(p), "has_passed")
    do.remove(expects, c, p)
    do.add(queued)


@replica_set.action
def observe(do: Action, c: Controller, p: Pod) -> None:
    """The informer delivers a pod, which may already be removed."""
    do.require(leads(c) & ~sees(c, p), "is_new")
    do.require(created(p), "created")
    do.add(sees, c, p)
    do.remove(expects, c, p)
    do.add(queued)


@replica_set.action
def observe_removal(do: Action, c: Controller, p: Pod) -> None:
    """The informer delivers the removal of a pod."""
    do.require(leads(c) & is_cached(c, p), "cached")
    do.require(removed(p), "removed")
    do.add(sees_removed, c, p)
    do.remove(expects_removal, c, p)
    do.add(queued)


def change_cached_spec(do: Action, x: Replica) -> None:
    do.set(sees_wanted, lambda y: ((y == x) & ~sees_wanted(y)) | ((y != x) & sees_wanted(y)))
    do.add(queued)


@replica_set.action
def observe_spec(do: Action, x: Replica) -> None:
    """The informer delivers a spec that is one replica closer to the stored one."""
    do.require(~iff(sees_wanted(x), wanted(x)), "differs")
    change_cached_spec(do, x)


@replica_set.action
def observe_outdated_spec(do: Action, x: Replica) -> None:
    """The informer delivers a change of the replicas that a later one has undone. That happens at most once for each change."""
    change_cached_spec(do, x)


@replica_set.action
def apply_creation(do: Action, p: Pod) -> None:
    """A creation is applied."""
    do.require(creating(p), "requested")
    do.remove(creating, p)
    do.add(created, p)


@replica_set.action
def apply_deletion(do: Action, p: Pod) -> None:
    """A deletion is applied."""
    do.require(deleting(p), "requested")
    do.remove(deleting, p)
    do.add(removed, p)


@replica_set.step(source="ReplicaSet; kubernetes#41675, kubernetes#129795")
def no_surplus_pods(p: Pod, after: Callable[[Any], Any]) -> Formula:
    """The controller creates a pod only if the pods that exist or may yet be created are fewer than the replicas in its cache.
    Pods that have ended or are terminating do not count."""
    return (~creating(p) & after(creating(p))) >> (possible_pods() < cached_replicas())


@replica_set.step(source="ReplicaSet")
def only_surplus_is_deleted(c: Controller, p: Pod, after: Callable[[Any], Any]) -> Formula:
    """The controller deletes a pod only if there are more pods than the replicas in its cache. An evicted pod counts until the
    controller observes the eviction."""
    return (leads(c) & ~deleting(p) & after(deleting(p))) >> (cached_replicas() < staying_pods(c))
