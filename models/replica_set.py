"""A ReplicaSet controller with expectations: no surplus pods, and no deletion of pods that are needed.

For any number of pods, crashes and changes of the number of replicas. The controller's informer lags, so it expects the pods that
it has created, and no longer counts those that it has deleted, until the informer shows the result. There are at most as many
pods as replicas if each pod can be given a replica for itself, and no fewer if each replica can be given a pod: so "fewer pods
than replicas" is "there is such an assignment", without arithmetic.

Expectations are sufficient as long as the informer never goes back. A controller that instead waits until its informer has
received its own writes can list from any server: control_plane.py.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from kubeproof.models.control_plane import ONE_WRITER
from kubeproof.models.logic import ANY, Action, Element, Formula, Specification, View, exists, forall
from kubeproof.models.logic.specification import Script, Steps


class Pod(Element):
    """A pod of the ReplicaSet, by its UID."""


class Replica(Element):
    """One of the replicas that the ReplicaSet wants."""


class Assignment(Element):
    """A way to give each pod a replica, and each replica a pod."""


class Controller(Element):
    """A controller from its start to its end: after a crash it is another one."""


replica_set = Specification(
    "replica_set",
    "A ReplicaSet creates no surplus pods, and deletes only surplus ones.",
    (Pod, Replica, Assignment, Controller),
    universes=(
        {"pod": 2, "replica": 1, "assignment": 1, "controller": 2},
        {"pod": 3, "replica": 2, "assignment": 2, "controller": 1},
    ),
)

LISTS = "the informer never goes back: its lists are consistent (api.view_never_goes_back)"

# ---- configuration

replica = replica_set.function("replica", Assignment, Pod, to=Replica, rigid=True, ghost=True)
pod = replica_set.function("pod", Assignment, Replica, to=Pod, rigid=True, ghost=True)

# ---- the store

wanted = replica_set.relation("wanted", Replica, says="there are as many of them as replicas in the controller's cached spec")
created = replica_set.relation("created", Pod)
removed = replica_set.relation("removed", Pod)
creating = replica_set.relation("creating", Pod, says="its creation was requested, and may yet be applied")
deleting = replica_set.relation("deleting", Pod, says="its deletion was requested by a controller, and may yet be applied")

# ---- controllers

leads = replica_set.relation("leads", Controller)
sees = replica_set.relation("sees", Controller, Pod, says="the informer has delivered the pod")
sees_removed = replica_set.relation("sees_removed", Controller, Pod, says="the informer has delivered the pod's removal")
expects = replica_set.relation("expects", Controller, Pod, says="it has created the pod, and not observed it yet")
expects_removal = replica_set.relation("expects_removal", Controller, Pod, says="it has deleted the pod")

# ---- history

evicted = replica_set.relation("evicted", Pod, ghost=True, says="the pod was removed, but not by a controller")
lowered = replica_set.relation("lowered", ghost=True, says="the number of replicas was reduced since the last creation")
raised = replica_set.relation("raised", ghost=True, says="the number of replicas was increased since the last deletion")

# ---- initially

replica_set.init("store", forall(Pod, lambda p: ~created(p) & ~removed(p) & ~creating(p) & ~deleting(p) & ~evicted(p)) & raised())
replica_set.init("controllers", forall(Controller, lambda c: ~leads(c)))

Some = Callable[[Any], Formula]


def at_most_replicas(these: Some, m: Any) -> Formula:
    """The assignment gives each of these pods a wanted replica for itself."""
    apart = forall(Pod, lambda p, q: (these(p) & these(q) & (replica(m, p) == replica(m, q))) >> (p == q))
    return forall(Pod, lambda p: these(p) >> wanted(replica(m, p))) & apart


def at_least_replicas(these: Some, m: Any) -> Formula:
    """The assignment gives each wanted replica one of these pods for itself."""
    apart = forall(Replica, lambda x, y: (wanted(x) & wanted(y) & (pod(m, x) == pod(m, y))) >> (x == y))
    return forall(Replica, lambda x: wanted(x) >> these(pod(m, x))) & apart


def is_there(p: Any) -> Formula:
    return created(p) & ~removed(p)


def may_exist(p: Any) -> Formula:
    return is_there(p) | creating(p)


def stays(p: Any) -> Formula:
    """The controller has not taken the pod away: it exists, or others have removed it."""
    return (is_there(p) & ~deleting(p)) | evicted(p)


def counts(c: Any, p: Any) -> Formula:
    return (sees(c, p) | expects(c, p)) & ~sees_removed(c, p)


def relies_on(c: Any, p: Any) -> Formula:
    return sees(c, p) & ~sees_removed(c, p) & ~expects_removal(c, p)


# ---- users


@replica_set.action
def scale_up(do: Action, x: Replica) -> None:
    """The ReplicaSet wants one more replica."""
    do.add(wanted, x)
    do.add(raised)


@replica_set.action
def scale_down(do: Action, x: Replica) -> None:
    """The ReplicaSet wants one replica less."""
    do.remove(wanted, x)
    do.add(lowered)


@replica_set.action
def evict(do: Action, p: Pod) -> None:
    """Another client removes a pod."""
    do.require(is_there(p), "exists")
    do.add(removed, p)
    do.add(evicted, p)


# ---- the controller


@replica_set.action
def start(do: Action, c: Controller) -> None:
    """A new leader starts without expectations, with a consistent list."""
    do.require(forall(Controller, lambda d: ~leads(d)), "no_other_leader")
    do.require(forall(Pod, lambda p: ~creating(p) & ~deleting(p)), "no_late_write")
    do.add(leads, c)
    do.set(sees, lambda d, p: ((d == c) & created(p)) | ((d != c) & sees(d, p)))
    do.set(sees_removed, lambda d, p: ((d == c) & removed(p)) | ((d != c) & sees_removed(d, p)))
    do.remove(expects, c, ANY)
    do.remove(expects_removal, c, ANY)


@replica_set.action
def stop(do: Action, c: Controller) -> None:
    """A leader crashes, or stops because it has lost its Lease."""
    do.remove(leads, c)


@replica_set.action
def create(do: Action, c: Controller, p: Pod, m: Assignment) -> None:
    """The controller counts fewer pods than replicas, and creates one."""
    do.require(leads(c), "leads")
    do.require(~created(p) & ~creating(p) & ~sees_removed(c, p), "new_pod")
    do.require(at_most_replicas(lambda q: counts(c, q) | (q == p), m), "too_few_pods")
    do.add(creating, p)
    do.add(expects, c, p)
    do.remove(lowered)


@replica_set.action
def delete_surplus(do: Action, c: Controller, p: Pod, m: Assignment) -> None:
    """The controller observes more pods than replicas, and deletes one."""
    do.require(leads(c), "leads")
    do.require(relies_on(c, p), "sees_pod")
    do.require(at_least_replicas(lambda q: relies_on(c, q) & (q != p), m), "too_many_pods")
    do.add(deleting, p)
    do.add(expects_removal, c, p)
    do.remove(raised)


@replica_set.action
def reject(do: Action, c: Controller, p: Pod) -> None:
    """The controller learns that a creation has failed."""
    do.require(creating(p), "requested")
    do.remove(creating, p)
    do.remove(expects, c, p)


@replica_set.action
def observe(do: Action, c: Controller, p: Pod) -> None:
    """The informer delivers a pod, which may already be removed."""
    do.require(created(p), "created")
    do.add(sees, c, p)
    do.remove(expects, c, p)


@replica_set.action
def observe_removal(do: Action, c: Controller, p: Pod) -> None:
    """The informer delivers the removal of a pod."""
    do.require(removed(p), "removed")
    do.add(sees_removed, c, p)


# ---- the store


@replica_set.action
def apply_creation(do: Action, p: Pod) -> None:
    """A creation is applied. The response may be lost."""
    do.require(creating(p), "requested")
    do.remove(creating, p)
    do.add(created, p)


@replica_set.action
def apply_deletion(do: Action, p: Pod) -> None:
    """A deletion is applied. The response may be lost."""
    do.require(deleting(p), "requested")
    do.remove(deleting, p)
    do.add(removed, p)


# ---- invariants


@replica_set.invariant
def one_leads(c: Controller, d: Controller) -> Formula:
    return (leads(c) & leads(d)) >> (c == d)


@replica_set.invariant
def lives_once(c: Controller, p: Pod) -> Formula:
    """A pod is created before it is removed, and once."""
    known = leads(c) >> ((sees(c, p) >> created(p)) & (sees_removed(c, p) >> removed(p)))
    return known & (removed(p) >> created(p)) & ~(creating(p) & created(p)) & (deleting(p) >> created(p))


@replica_set.invariant
def leader_counts_all(c: Controller, p: Pod) -> Formula:
    """The leader counts every pod that exists or may yet be created."""
    return (leads(c) & may_exist(p)) >> counts(c, p)


@replica_set.invariant
def leader_counts_deletions(c: Controller, p: Pod) -> Formula:
    """The leader does not rely on pods that it or a former leader has deleted."""
    return (leads(c) & created(p) & ~stays(p)) >> (sees_removed(c, p) | expects_removal(c, p))


# ---- promised properties


memory = ("one_leads", "lives_once", "leader_counts_all", "leader_counts_deletions")


@replica_set.invariant(
    layer=1, using=memory, source="ReplicaSet; kubernetes#41675, kubernetes#129795", assumes=(ONE_WRITER, LISTS)
)
def no_surplus_pods() -> Formula:
    """There are at most as many pods as replicas, unless the replicas were reduced since the controller has last created one."""
    return lowered() | exists(Assignment, lambda m: at_most_replicas(may_exist, m))


@replica_set.invariant(layer=1, using=memory, source="ReplicaSet", assumes=(ONE_WRITER, LISTS))
def only_surplus_is_deleted() -> Formula:
    """Without those that others have removed, there are at least as many pods as replicas, unless these were increased since."""
    return raised() | exists(Assignment, lambda m: at_least_replicas(stays, m))


replica_set.leaves_epr("no_surplus_pods", "the guard of delete_surplus gives replicas pods; it does not matter here")
replica_set.leaves_epr("only_surplus_is_deleted", "the guard of create gives pods replicas; it does not matter here")

# ---- pictures


@replica_set.picture(Pod)
def draw(view: View, p: object) -> str:
    """`exists, seen by c1`."""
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
    return "wanted" if view.holds(wanted, x) else "not wanted"


# ---- witnesses

one = {"pod": 2, "replica": 1, "assignment": 2, "controller": 2}
"""One replica, so that every assignment gives it to all pods."""
begin: Steps = ("scale_up", ("start", {"c": 0}))
first: Steps = (*begin, ("create", {"c": 0, "p": 0}))
second: Steps = (("create", {"p": 1}), ("apply_creation", {"p": 1}))

two_pods: Steps = ("create", "create", "apply_creation", "apply_creation", "observe", "observe")

replica_set.sometimes(
    "pod_is_replaced",
    "After a crash the next leader replaces a pod that was evicted.",
    Script((*first, "apply_creation", "stop", ("start", {"c": 1}), "evict", "observe_removal", *second), one),
    exists(Pod, is_there),
)
replica_set.sometimes(
    "surplus_is_deleted",
    "Two replicas become one, and one of two pods is deleted.",
    Script(
        ("scale_up", *begin, *two_pods, "scale_down", "delete_surplus", "apply_deletion"),
        {"pod": 2, "replica": 2, "assignment": 3, "controller": 1},
    ),
    exists(Pod, removed) & exists(Pod, is_there),
)

# ---- mutants


def start_with_any_list(do: Action, c: Controller) -> None:
    """A new leader begins with the list of a server that lags. At worst it is empty."""
    do.require(forall(Controller, lambda d: ~leads(d)), "no_other_leader")
    do.add(leads, c)
    for relation in (sees, sees_removed, expects, expects_removal):
        do.remove(relation, c, ANY)


def expire(do: Action, c: Controller, p: Pod) -> None:
    """An expectation expires after five minutes."""
    do.remove(expects, c, p)


def relist(do: Action, c: Controller, p: Pod) -> None:
    """The informer lists from a server that lags, and no longer shows a pod."""
    do.remove(sees, c, p)


def relist_removed(do: Action, c: Controller, p: Pod) -> None:
    """The informer lists from a server that lags, and shows a removed pod again, whose removal was expected and seen."""
    do.remove(sees_removed, c, p)
    do.remove(expects_removal, c, p)


replica_set.mutant(
    "kubernetes_41675",
    "A new leader has no expectations, and does not observe the pod of its predecessor.",
    breaks="no_surplus_pods",
    actions=[start_with_any_list],
    script=Script((*first, "apply_creation", "stop", ("start_with_any_list", {"c": 1}), *second), one),
)
replica_set.mutant(
    "kubernetes_129795",
    "The informer lags by more than five minutes, and the expectation expires.",
    breaks="no_surplus_pods",
    actions=[expire],
    script=Script((*first, "apply_creation", "expire", *second), one),
)
replica_set.mutant(
    "kubernetes_67998",
    "The informer goes back in time, and no longer contains a pod that the controller has stopped to expect.",
    breaks="no_surplus_pods",
    actions=[relist],
    script=Script((*first, "apply_creation", "observe", "relist", *second), one),
)
replica_set.mutant(
    "late_creation",
    "A creation of the former leader is applied after the next one has listed the pods.",
    breaks="no_surplus_pods",
    without=["start.no_late_write"],
    script=Script((*first, "stop", ("start", {"c": 1}), ("apply_creation", {"p": 0}), *second), one),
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
once_deleted: Steps = (
    *("scale_up", *begin, *two_pods),
    *("scale_down", ("delete_surplus", {"p": 0}), "apply_deletion", "observe_removal"),
)
replica_set.mutant(
    "stale_list_deletes",
    "The informer delivers a removed pod again. The controller counts it, and deletes the one that is needed.",
    breaks="only_surplus_is_deleted",
    actions=[relist_removed],
    script=Script(
        (*once_deleted, ("relist_removed", {"p": 0}), ("delete_surplus", {"p": 1})),
        {"pod": 2, "replica": 2, "assignment": 4, "controller": 1},
    ),
)
