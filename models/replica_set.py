"""A ReplicaSet controller with a work queue, an informer cache and expectations. It reaches its replicas, and never exceeds them.

For any number of pods, crashes and changes of the number of replicas. The informer lags, so the controller expects the pods that
it has created, and does not rely on those that it has deleted, until the informer delivers the result. It acts only while the
ReplicaSet's key is queued, so progress depends on every event and every failure queuing the key.

Expectations are sufficient as long as the informer never goes back. A controller that instead waits until its informer has
received its own writes can list from any server: control_plane.py.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from kubeproof.models.hypotheses import FINAL_PHASES, KNOWN_OUTCOMES, LISTS, NO_FENCING, ONE_WRITER, OWN_PODS, WORKLOAD_STAYS
from kubeproof.models.logic import (
    ANY,
    ENABLED,
    Action,
    Element,
    Formula,
    Hypothesis,
    Liveness,
    Release,
    Specification,
    View,
    exists,
    forall,
    iff,
    ite,
    those,
)
from kubeproof.models.logic.specification import Script, Steps


class Pod(Element):
    """A pod of the ReplicaSet, by its UID. It counts as removed as soon as it terminates or is being deleted."""


class Replica(Element):
    """One of the replicas that the ReplicaSet wants."""


class Controller(Element):
    """One run of a controller process: after a restart it counts as another one."""


LASTING = Hypothesis(
    "expectations_last",
    "the controller's expectation of a pod's creation or deletion expires only after its informer has caught up with the"
    " request; Kubernetes waits five minutes at most",
    unmet=True,
    guards=("replica_set.expire.has_passed",),
)
EXPIRY_QUEUES = Hypothesis("expiry_queues", "the expiry of an expectation queues the ReplicaSet", unmet=True)

replica_set = Specification(
    "replica_set",
    "A ReplicaSet reaches and keeps its number of replicas, creates no surplus pods, and deletes only surplus ones.",
    (Pod, Replica, Controller),
    universes=({"pod": 2, "replica": 1, "controller": 2}, {"pod": 3, "replica": 2, "controller": 1}),
    release=Release(
        "Kubernetes",
        unmet=(
            NO_FENCING,
            (
                "The proofs assume that an expectation (the controller's note of a pending creation or deletion) expires only"
                " after the informer has caught up with the request. In 1.34 it expires after five minutes, so a slower"
                " informer causes surplus pods (kubernetes#129795)."
            ),
            "The proofs assume that an expired expectation queues the ReplicaSet. In Kubernetes the ReplicaSet waits for its"
            " next event, or for the resync after 12 to 24 hours.",
            "The proofs assume that a failed creation has no effect. In Kubernetes, one that has timed out can still be"
            " applied, as a surplus pod.",
        ),
    ),
    hypotheses=(OWN_PODS, FINAL_PHASES),
)


# ---- the store

wanted = replica_set.relation("wanted", Replica, says="the stored spec wants this replica; their number is spec.replicas")
created = replica_set.relation("created", Pod, says="the pod was created, and may have been removed since")
removed = replica_set.relation("removed", Pod, says="the pod was removed")
creating = replica_set.relation("creating", Pod, says="its creation was requested, and may yet be applied")
deleting = replica_set.relation("deleting", Pod, says="its deletion was requested by a controller, and may yet be applied")

# ---- controllers

leads = replica_set.relation("leads", Controller, says="the controller acts as leader")
queued = replica_set.relation("queued", says="the ReplicaSet's key is in the leader's work queue, or is being processed")
sees_wanted = replica_set.relation("sees_wanted", Replica, says="the replicas in the cache of the latest leader")
sees = replica_set.relation("sees", Controller, Pod, says="the informer has delivered the pod")
sees_removed = replica_set.relation("sees_removed", Controller, Pod, says="the informer has delivered the pod's removal")
expects = replica_set.relation("expects", Controller, Pod, says="it has created the pod, and not observed it yet")
expects_removal = replica_set.relation(
    "expects_removal", Controller, Pod, says="it has deleted the pod, and not observed the removal yet"
)

# ---- history

evicted = replica_set.relation("evicted", Pod, ghost=True, says="the pod was removed, but not by a controller")

# ---- initially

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


# ---- counting

replica_set.finite(Replica)
replica_set.in_use(Pod, is_used)

replicas = replica_set.size("replicas", Replica, lambda x: wanted(x), says="the replicas of the stored spec")
cached_replicas = replica_set.size("cached_replicas", Replica, lambda x: sees_wanted(x), says="the replicas of the cached spec")
pods = replica_set.size("pods", Pod, is_there, says="the pods that exist")
possible_pods = replica_set.size("possible_pods", Pod, may_exist, says="the pods that exist or may yet be created")
counted_pods = replica_set.size(
    "counted_pods", Controller, Pod, counts, says="the pods that the controller has cached or expects"
)
reliable_pods = replica_set.size(
    "reliable_pods", Controller, Pod, relies_on, says="the cached pods that the controller has not deleted"
)
kept_pods = replica_set.size(
    "kept_pods",
    Controller,
    Pod,
    lambda c, p: counts(c, p) & ~expects_removal(c, p),
    says="the pods that remain once the controller's requests are applied",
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


# ---- users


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


# ---- the controller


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


# ---- its informers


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


# ---- the store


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


# An API server checks this on the version that it has read.
replica_set.assume_guards("evict.exists")

# ---- invariants


@replica_set.invariant
def one_leads(c: Controller, d: Controller) -> Formula:
    return (leads(c) & leads(d)) >> (c == d)


@replica_set.invariant
def lives_once(p: Pod) -> Formula:
    """A pod is created before it is removed, and once."""
    return ((removed(p) | deleting(p)) >> created(p)) & (evicted(p) >> removed(p)) & ~(creating(p) & created(p))


@replica_set.invariant
def deleted_once(p: Pod) -> Formula:
    """No controller deletes a pod that a controller has removed."""
    return (deleting(p) & removed(p)) >> evicted(p)


@replica_set.invariant
def cache_is_past(c: Controller, p: Pod) -> Formula:
    """The leader has observed only what has happened."""
    return leads(c) >> ((sees(c, p) >> created(p)) & (sees_removed(c, p) >> (sees(c, p) & removed(p))))


@replica_set.invariant
def expects_own_requests(c: Controller, p: Pod) -> Formula:
    """The leader expects only what it has requested and not observed."""
    of_creation = expects(c, p) >> (is_used(p) & ~sees(c, p))
    of_deletion = expects_removal(c, p) >> (is_cached(c, p) & (deleting(p) | removed(p)))
    return leads(c) >> (of_creation & of_deletion)


@replica_set.invariant(assumes=[LASTING])
def leader_counts_all(c: Controller, p: Pod) -> Formula:
    """The leader counts every pod that exists or may yet be created."""
    return (leads(c) & may_exist(p)) >> counts(c, p)


@replica_set.invariant
def leader_counts_deletions(c: Controller, p: Pod) -> Formula:
    """The leader does not rely on pods that it or a former leader has deleted."""
    return (leads(c) & created(p) & ~stays(p)) >> (sees_removed(c, p) | expects_removal(c, p))


memory = (
    "one_leads",
    "lives_once",
    "deleted_once",
    "cache_is_past",
    "expects_own_requests",
    "leader_counts_all",
    "leader_counts_deletions",
)


@replica_set.invariant(layer=1, using=memory, assumes=[LASTING])
def work_is_queued(c: Controller) -> Formula:
    """No wake-up is lost: if the leader has something to do, the key is queued, or an event will queue it."""
    return (leads(c) & ~queued()) >> may_rest(c)


# ---- promised properties


@replica_set.step(source="ReplicaSet; kubernetes#41675, kubernetes#129795", assumes=(ONE_WRITER, LISTS, LASTING, KNOWN_OUTCOMES))
def no_surplus_pods(p: Pod, after: Callable[[Any], Any]) -> Formula:
    """The controller creates a pod only if the pods that exist or may yet be created are fewer than the replicas in its cache.
    Pods that have ended or are terminating do not count."""
    return (~creating(p) & after(creating(p))) >> (possible_pods() < cached_replicas())


@replica_set.step(source="ReplicaSet", assumes=(ONE_WRITER, LISTS, LASTING, KNOWN_OUTCOMES))
def only_surplus_is_deleted(c: Controller, p: Pod, after: Callable[[Any], Any]) -> Formula:
    """The controller deletes a pod only if there are more pods than the replicas in its cache. An evicted pod counts until the
    controller observes the eviction."""
    return (leads(c) & ~deleting(p) & after(deleting(p))) >> (cached_replicas() < staying_pods(c))


# ---- liveness

live = Liveness(replica_set)
live.stop("scale_up", "scale_down", "observe_outdated_spec", "evict", "stop", "reject", "reject_deletion")
live.assume("names_remain", exists(Pod, lambda p: ~is_used(p)), "only finitely many UIDs are in use")
live.fair("start")
live.fair("create", each="c")
live.fair("delete_surplus", each="c")
live.fair("expire", each="c p")
live.fair("apply_creation", each="p")
live.fair("apply_deletion", each="p")
live.fair("observe_spec", each="x")
live.fair("observe", each="c p", only=lambda p: is_there(p), because="a list misses a pod that is created and removed before it")
live.fair("observe_removal", each="c p")

no_leader = ~exists(Controller, leads)
live.settles(
    "a_controller_leads",
    "Some controller is leader.",
    ~no_leader,
    rank=[those(no_leader), those(Pod, lambda p: no_leader & creating(p)), those(Pod, lambda p: no_leader & deleting(p))],
    helpful={
        "start": ENABLED,
        "apply_creation": lambda p: no_leader & creating(p),
        "apply_deletion": lambda p: no_leader & deleting(p),
    },
)
leader = live.the("leader", Controller, leads)
live.settles(
    "spec_is_observed",
    "The leader's cache has the stored number of replicas.",
    forall(Replica, lambda x: iff(sees_wanted(x), wanted(x))),
    rank=[those(Replica, lambda x: ~iff(sees_wanted(x), wanted(x)))],
    helpful={"observe_spec": ENABLED},
)
live.settles(
    "replicas_are_kept",
    "A ReplicaSet reaches and keeps exactly as many pods as replicas, after any number of crashes and failovers.",
    pods() == replicas(),
    rank=[
        # First the leader's count loses the pods that others have removed. Then its requests close the gap, and are completed.
        those(Pod, lambda p: removed(p) & ~sees(leader, p)),
        those(Pod, lambda p: counts(leader, p) & ~expects_removal(leader, p) & removed(p)),
        ite(kept_pods(leader) <= cached_replicas(), cached_replicas() - kept_pods(leader), kept_pods(leader) - cached_replicas()),
        those(Pod, lambda p: creating(p)),
        those(Pod, lambda p: deleting(p)),
        those(Pod, lambda p: expects(leader, p)),
        those(Pod, lambda p: expects_removal(leader, p)),
    ],
    helpful={
        "create": lambda c: leads(c) & has_too_few(c) & ~awaits_event(c),
        "delete_surplus": lambda c: has_too_many(c) & ~awaits_event(c),
        **dict.fromkeys(("expire", "apply_creation", "apply_deletion", "observe", "observe_removal"), ENABLED),
    },
    source="ReplicaSet",
    assumes=(ONE_WRITER, LISTS, LASTING, KNOWN_OUTCOMES, EXPIRY_QUEUES, WORKLOAD_STAYS),
)

replica_set.needs_not("create.queued", "it only decides whether the controller makes progress")
replica_set.needs_not("delete_surplus.queued", "it only decides whether the controller makes progress")
replica_set.needs_not("expire.expected", "an expiry without an expectation is no progress")
replica_set.needs_not("observe.is_new", "a repeated event is no progress")
replica_set.needs_not("observe_spec.differs", "without it the action is observe_outdated_spec, which happens finitely often")

# ---- pictures


@replica_set.picture(Pod)
def draw(view: View, p: object) -> str:
    """`created, observed by c1`."""
    marks = {"creation requested": creating, "created": created, "deletion requested": deleting, "removed": removed}
    state = [word for word, relation in marks.items() if view.holds(relation, p)]
    knows = {
        "observed": sees,
        "expected": expects,
        "observed as removed": sees_removed,
        "expected to be removed": expects_removal,
    }
    known = [f"{word} by {c}" for word, relation in knows.items() for c in view.all(Controller) if view.holds(relation, c, p)]
    return ", ".join([*state, *known]) if state else ""


@replica_set.picture(Replica)
def draw_replica(view: View, x: object) -> str:
    stored = "wanted" if view.holds(wanted, x) else "not wanted"
    return stored if view.holds(wanted, x) == view.holds(sees_wanted, x) else f"{stored}, but not in the cached spec"


@replica_set.picture(Controller)
def draw_controller(view: View, c: object) -> str:
    if not view.holds(leads, c):
        return ""
    return "leader, the key is queued" if view.holds(queued) else "leader, its queue is empty"


# ---- witnesses

one = {"pod": 2, "replica": 1, "controller": 2}
two = {"pod": 2, "replica": 2, "controller": 1}
begin: Steps = ("scale_up", ("start", {"c": 0}))
first: Steps = (*begin, ("create", {"c": 0, "p": 0}))
second = "create", {"p": 1}
two_pods: Steps = ("scale_up", *begin, "create", "create", "apply_creation", "apply_creation", "observe", "observe")
scaled_down: Steps = (*two_pods, "scale_down", "observe_spec", ("delete_surplus", {"p": 0}), "apply_deletion")

replica_set.sometimes(
    "pod_is_replaced",
    "After a crash the next leader replaces a pod that was evicted.",
    Script(
        (*first, "apply_creation", "stop", ("start", {"c": 1}), "done", "evict", "observe_removal", second, "apply_creation"), one
    ),
    exists(Pod, is_there),
)
replica_set.sometimes(
    "surplus_is_deleted",
    "Two replicas become one, and one of two pods is deleted.",
    Script(scaled_down, two),
    exists(Pod, removed) & exists(Pod, is_there),
)
replica_set.admits(
    "replicas_after_a_crash",
    "The leader crashes after it has requested a pod, and the next one finds that pod.",
    Script((*first, "stop", "apply_creation", ("start", {"c": 1})), one),
    "replicas_are_kept",
)

# ---- runs that must be impossible

has_one_replica = (replicas() == 1) & (cached_replicas() == 1)

replica_set.never(
    "no_expectations",
    "A ReplicaSet with one replica creates a second pod before it has observed the first one.",
    breaks="no_surplus_pods",
    forgets=["create.expects"],
    script=Script((*first, "apply_creation", second), one),
)
replica_set.never(
    "deletion_is_not_expected",
    "A ReplicaSet is scaled from two pods to one, and deletes both before it has observed the first deletion.",
    breaks="only_surplus_is_deleted",
    forgets=["delete_surplus.expects_removal"],
    script=Script((*scaled_down, ("delete_surplus", {"p": 1})), two, ends=has_one_replica),
)
replica_set.never(
    "pod_events_are_ignored",
    "The only pod is evicted. The informer delivers that, the key is not queued, and the pod is never replaced.",
    breaks="replicas_are_kept",
    forgets=["observe_removal.queued"],
    script=Script((*first, "apply_creation", "observe", "done", "evict", "observe_removal"), one),
)

# ---- mutants


def start_with_any_list(do: Action, c: Controller) -> None:
    """A new leader begins with the list of a server that lags. At worst it is empty."""
    take_over(do, c)
    do.remove(sees, c, ANY)
    do.remove(sees_removed, c, ANY)


def relist(do: Action, c: Controller, p: Pod) -> None:
    """The informer lists from a server that lags, and no longer contains a pod."""
    do.remove(sees, c, p)


def relist_removed(do: Action, c: Controller, p: Pod) -> None:
    """The informer lists from a server that lags, and contains a removed pod again."""
    do.remove(sees_removed, c, p)


replica_set.mutant(
    "kubernetes_41675",
    "A new leader has no expectations, and does not observe the pod of its predecessor.",
    breaks="no_surplus_pods",
    actions=[start_with_any_list],
    script=Script((*first, "apply_creation", "stop", ("start_with_any_list", {"c": 1}), second), one),
)
replica_set.mutant(
    "kubernetes_129795",
    "The informer lags by more than five minutes, and the expectation expires.",
    breaks="no_surplus_pods",
    without=["expire.has_passed"],
    script=Script((*first, "apply_creation", "expire", second), one),
)
replica_set.mutant(
    "kubernetes_67998",
    "The informer goes back in time, and no longer contains a pod that the controller has stopped to expect.",
    breaks="no_surplus_pods",
    actions=[relist],
    script=Script((*first, "apply_creation", "observe", "relist", second), one),
)
replica_set.mutant(
    "late_creation",
    "A creation of the former leader is applied after the next one has listed the pods.",
    breaks="no_surplus_pods",
    without=["start.no_late_write"],
    script=Script((*first, "stop", ("start", {"c": 1}), ("apply_creation", {"p": 0}), second), one),
)
replica_set.mutant(
    "two_leaders",
    "A leader that was paused creates a pod concurrently with the new leader.",
    breaks="no_surplus_pods",
    without=["start.no_other_leader"],
    script=Script(
        (*begin, ("start", {"c": 1}), ("create", {"c": 0, "p": 0}), "apply_creation", ("create", {"c": 1, "p": 1})),
        one,
    ),
)
replica_set.mutant(
    "stale_list_deletes",
    "The informer delivers a removed pod again. The controller counts it, and deletes the one that is needed.",
    breaks="only_surplus_is_deleted",
    actions=[relist_removed],
    script=Script((*scaled_down, "observe_removal", ("relist_removed", {"p": 0}), ("delete_surplus", {"p": 1})), two),
)
replica_set.never(
    "kruise_1785",
    "A list misses a pod that was created and removed. Its expectation never expires, so the pod is never replaced.",
    breaks="replicas_are_kept",
    forgets=["expire.expects"],
    script=Script((*first, "apply_creation", "evict"), one, cycle=("expire",)),
)
replica_set.never(
    "kubernetes_67662",
    "A creation times out and is not applied. The key is not queued again, so the pod is never created.",
    breaks="replicas_are_kept",
    forgets=["reject.queued"],
    script=Script((*first, "done", "reject"), one),
)
