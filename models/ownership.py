"""Owners and their objects: adoption, orphaning and garbage collection.

For any number of objects, owners and clients. An object lists the UIDs of its owners. A client, be it the garbage collector or
a controller, reads an object, decides, and writes on condition that the object has not changed meanwhile. `unchanged` says so
without versions: reading sets it, and every write to the object takes it back.

An owner can be deleted in three ways. In the background its objects follow, unless they have another owner. In the foreground
they are collected likewise, but while it still exists; that it waits for them is best effort, and is not promised. With the
policy Orphan, first all its objects lose the reference, then the owner is removed. A later DELETE can change the policy.

A garbage collector may look at any object, but has to look only at those in its work queue. The removal of an owner, and the
collector's start, put objects there.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from kubeproof.models.api import NO_UNSAFE_DELETION
from kubeproof.models.hypotheses import CURRENT_CACHES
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
    those,
)
from kubeproof.models.logic.specification import Script, Steps


class Object(Element):
    """An object, by its UID."""


class Client(Element):
    """A garbage collector, or a controller that deletes objects that it controls. Any number of them may run."""


TRUE_REFERENCES = Hypothesis(
    "true_references",
    "an ownerReference has a served apiVersion, and the kind and name of the object with its UID, which is in the same"
    " namespace or in none; otherwise the garbage collector treats an existing owner as absent, or never resolves the reference",
)

ownership = Specification(
    "ownership",
    "The garbage collector deletes no object that has a live owner, and none because of an owner that has orphaned it.",
    (Object, Client),
    universes=({"object": 2, "client": 1}, {"object": 3, "client": 1}),
    release=Release(
        "Kubernetes",
        unmet=(
            "A controller checks an owner shortly before it writes the ownerReference, so an owner that is deleted with the"
            " policy Orphan in between can still adopt an object.",
            "A controller's deletion names no resourceVersion, so it can remove an object that the controller has just stopped"
            " owning.",
            "The CronJob and EndpointSlice controllers delete an object even after it has lost its ownerReference.",
            (
                "The garbage collector orphans only the objects in its graph. One that it has not observed yet, or whose kind it"
                " has not discovered yet, is collected after its owner (kubernetes#26120)."
            ),
            "After a conflict the garbage collector deletes without a version, and can hit an object that has just got an owner.",
        ),
    ),
    hypotheses=(TRUE_REFERENCES,),
)

After = Callable[[Any], Any]
CHECK = Hypothesis(
    "atomic_adoption",
    "an owner is looked up by its UID when the reference is written; Kubernetes does so shortly before (canAdoptFunc)",
    unmet=True,
    guards=("ownership.add_owner.owner_is_not_deleted", "ownership.adopt.owner_is_not_deleted"),
)
VERSION = Hypothesis(
    "versioned_deletions",
    "a controller's deletion names the version of the object; in Kubernetes only the garbage collector's does",
    unmet=True,
)
BY_REFERENCE = Hypothesis(
    "deletions_by_reference",
    "a controller finds what it deletes by the ownerReference; a CronJob replaces the Jobs in its status.active, and the"
    " EndpointSlice controller deletes by labels, whoever controls the object",
    unmet=True,
)
GRAPH = Hypothesis(
    "dependents_observed",
    "when the garbage collector removes the finalizer `orphan`, it has observed all objects that list the owner",
    unmet=True,
    guards=("ownership.finish_orphaning.no_references",),
)
FIRST_TRY = Hypothesis(
    "versioned_collections",
    "the garbage collector's deletion names a version, also when it is repeated after a conflict over other fields",
    unmet=True,
)
NO_LATE_OWNER = Hypothesis(
    "no_owner_after_deletion", "an object gets no new owner while a finalizer or a grace period delays its removal"
)
COLLECTABLE = Hypothesis(
    "collectable_objects",
    "the garbage collector watches the kinds of all objects and owners, which excludes Events and kinds that are no longer"
    " served, and no other finalizer and no kubelet keeps a deleted object for ever",
)

# ---- the store

created = ownership.relation("created", Object, says="the object was created, and may have been removed since")
removed = ownership.relation("removed", Object, says="the object was removed")
owner = ownership.relation("owner", Object, Object, says="the first object lists the second one as an owner")
controls = ownership.relation("controls", Object, Object, says="the second object is the first one's controller")
orphaning = ownership.relation("orphaning", Object, says="the object is being deleted with the policy Orphan")
waiting = ownership.relation("waiting", Object, says="it has been deleted with the policy Foreground, and may still exist")

# ---- clients

read = ownership.relation("read", Client, Object, Object, says="the second object was an owner of the first one when it was read")
read_control = ownership.relation(
    "read_control", Client, Object, Object, says="the second object was the controller of the first one when it was read"
)
unchanged = ownership.relation("unchanged", Client, Object, says="the object has the version that the client has read")
absent = ownership.relation("absent", Client, Object, says="the API server has responded that it is removed or waiting")
runs = ownership.relation("runs", Client, says="the client is a garbage collector that is running")
event = ownership.relation("event", Client, Object, says="its watch has yet to deliver the removal of the object")
queued = ownership.relation("queued", Client, Object, says="the object is in its work queue")

# ---- history

collected = ownership.relation("collected", Object, ghost=True, says="removed by the garbage collector")
deleted_by = ownership.relation(
    "deleted_by", Object, Object, ghost=True, says="a controller has removed the first object on behalf of the second"
)

# ---- initially

ownership.init("objects", forall(Object, lambda o: ~created(o) & ~removed(o) & ~orphaning(o) & ~waiting(o) & ~collected(o)))
ownership.init("references", forall(Object, Object, lambda o, w: ~owner(o, w) & ~controls(o, w) & ~deleted_by(o, w)))
ownership.init("clients", forall(Client, Object, lambda g, o: ~absent(g, o) & ~unchanged(g, o)))
ownership.init("reads", forall(Client, Object, Object, lambda g, o, w: ~read(g, o, w)))
ownership.init("collectors", forall(Client, Object, lambda g, o: ~runs(g) & ~event(g, o) & ~queued(g, o)))


# ---- users and controllers


@ownership.action
def create(do: Action, o: Object) -> None:
    """An object is created."""
    do.add(created, o)


@ownership.action
def add_owner(do: Action, o: Object, w: Object) -> None:
    """An object gets another owner, which does not control it."""
    do.require(created(w), "uid_exists")
    do.require(~removed(w) & ~orphaning(w), "owner_is_not_deleted")
    do.require(~removed(o), "exists")
    do.add(owner, o, w)
    do.remove(unchanged, ANY, o)


@ownership.action
def adopt(do: Action, o: Object, w: Object) -> None:
    """A controller adopts an object that matches its selector."""
    do.require(forall(Object, lambda v: ~controls(o, v)), "has_no_controller")
    do.require(created(w), "uid_exists")
    do.require(~removed(w) & ~orphaning(w), "owner_is_not_deleted")
    do.require(~removed(o), "exists")
    do.add(owner, o, w)
    do.add(controls, o, w)
    do.remove(unchanged, ANY, o)


@ownership.action
def release(do: Action, o: Object, w: Object) -> None:
    """An object loses a reference, because it no longer matches or because its owner is deleted with the policy Orphan."""
    do.require(~removed(o), "exists")
    do.remove(owner, o, w)
    do.remove(controls, o, w)
    do.remove(unchanged, ANY, o)


def announce_removal(do: Action, o: Object) -> None:
    do.set(event, lambda g, w: event(g, w) | (runs(g) & (w == o) & ~removed(o)))


def remove(do: Action, o: Object) -> None:
    do.require(~orphaning(o), "has_no_finalizer")
    announce_removal(do, o)
    do.add(removed, o)


@ownership.action
def delete(do: Action, o: Object) -> None:
    """An object is removed: after a deletion in the background, or at the end of one in the foreground."""
    remove(do, o)


@ownership.action
def delete_orphaning(do: Action, w: Object) -> None:
    """An owner is deleted with the policy Orphan: it stays until its finalizer is removed."""
    do.require(created(w) & ~removed(w), "exists")
    do.add(orphaning, w)


@ownership.action
def delete_in_foreground(do: Action, w: Object) -> None:
    """An owner is deleted with the policy Foreground: it stays while its objects are collected."""
    do.add(waiting, w)


@ownership.action
def withdraw_orphaning(do: Action, w: Object) -> None:
    """A user takes the finalizer `orphan` away, by a DELETE with another propagationPolicy or by an update."""
    do.remove(orphaning, w)


@ownership.action
def finish_orphaning(do: Action, w: Object) -> None:
    """The garbage collector finds no object that lists the owner, and removes the finalizer."""
    do.require(orphaning(w), "orphaning")
    do.require(forall(Object, lambda o: ~owner(o, w)), "no_references")
    announce_removal(do, w)
    do.add(removed, w)


# ---- clients that delete


def remembers(g: Client, o: Object, memory: Any, relation: Any) -> Any:
    """The client remembers the relation of this object, and its earlier information of others."""
    return lambda h, p, w: ((h == g) & (p == o) & relation(o, w)) | (((h != g) | (p != o)) & memory(h, p, w))


@ownership.action
def get(do: Action, g: Client, o: Object) -> None:
    """A client reads an object."""
    do.add(unchanged, g, o)
    for memory, relation in ((read, owner), (read_control, controls)):
        do.set(memory, remembers(g, o, memory, relation))


@ownership.action
def look_up(do: Action, g: Client, w: Object) -> None:
    """The garbage collector looks up an owner at the API server, which has none with this UID, or one that is waiting."""
    do.require(removed(w) | waiting(w), "not_found")
    do.add(absent, g, w)


@ownership.action
def collect(do: Action, g: Client, o: Object, w: Object) -> None:
    """The garbage collector removes an object that has had an owner, and has none left."""
    do.require(read(g, o, w), "has_owner")
    do.require(forall(Object, lambda v: read(g, o, v) >> absent(g, v)), "all_owners_absent")
    do.require(unchanged(g, o), "resource_version")
    remove(do, o)
    do.add(collected, o)


@ownership.action
def delete_controlled(do: Action, g: Client, o: Object, w: Object) -> None:
    """A controller, such as a ReplicaSet that scales down, deletes an object that it controls."""
    do.require(read_control(g, o, w), "is_controller")
    do.require(unchanged(g, o), "resource_version")
    remove(do, o)
    do.add(deleted_by, o, w)


# ---- the work queue of a garbage collector


def dangles(o: Any, w: Any) -> Formula:
    """The object exists, and lists an owner that is removed."""
    return owner(o, w) & removed(w) & ~removed(o)


@ownership.action
def start(do: Action, g: Client) -> None:
    """A garbage collector starts, and queues the objects that have owners."""
    do.add(runs, g)
    do.set(queued, lambda h, o: queued(h, o) | ((h == g) & exists(Object, lambda w: owner(o, w))))


@ownership.action
def crash(do: Action, g: Client) -> None:
    """A garbage collector crashes, and loses all that it knows."""
    do.remove(runs, g)
    for memory in (event, queued, unchanged, absent):
        do.remove(memory, g, ANY)


@ownership.action
def observe_removal(do: Action, g: Client, w: Object) -> None:
    """A garbage collector observes the removal of an owner, and queues its objects."""
    do.remove(event, g, w)
    do.set(queued, lambda h, o: queued(h, o) | ((h == g) & owner(o, w)))


@ownership.action
def enqueue(do: Action, g: Client, o: Object) -> None:
    """A garbage collector queues an object for another reason, such as a new reference."""
    do.add(queued, g, o)


@ownership.action
def dequeue(do: Action, g: Client, o: Object) -> None:
    """A garbage collector has nothing to do for an object. Its cache may still have owners that are removed."""
    do.require(forall(Object, lambda w: dangles(o, w) >> event(g, w)), "nothing_dangles")
    do.remove(queued, g, o)


# An API server checks these on the version that it has read.
ownership.assume_guards("add_owner.exists", "adopt.exists", "adopt.has_no_controller", "release.exists")
ownership.assume_guards("delete.has_no_finalizer", "delete_orphaning.exists", "finish_orphaning.orphaning")
ownership.assume_guards("collect.resource_version", "collect.has_no_finalizer", "delete_controlled.resource_version")
ownership.assume_guards("delete_controlled.has_no_finalizer")

# ---- invariants


@ownership.invariant(layer=1, assumes=[CHECK])
def dangling_is_not_forgotten(g: Client, o: Object, w: Object) -> Formula:
    return (runs(g) & dangles(o, w)) >> (queued(g, o) | event(g, w))


@ownership.invariant
def listed_were_created(g: Client, o: Object, w: Object) -> Formula:
    return ((owner(o, w) | read(g, o, w)) >> created(w)) & (controls(o, w) >> owner(o, w))


@ownership.invariant
def read_is_current(g: Client, o: Object, w: Object) -> Formula:
    return unchanged(g, o) >> (iff(read(g, o, w), owner(o, w)) & iff(read_control(g, o, w), controls(o, w)))


@ownership.invariant
def absent_are_removed(g: Client, w: Object) -> Formula:
    """An absent object never exists again, as its UID is not used again."""
    return absent(g, w) >> (removed(w) | waiting(w))


@ownership.invariant
def collected_are_removed(o: Object, w: Object) -> Formula:
    return (collected(o) | deleted_by(o, w)) >> removed(o)


# ---- promised properties


@ownership.invariant(source="Kubernetes, garbage collection; kubernetes#88097", assumes=(FIRST_TRY, NO_LATE_OWNER))
def no_live_owner(o: Object, w: Object) -> Formula:
    """The garbage collector deletes an object only if each of its owners is removed, or has been deleted in the foreground."""
    return (collected(o) & owner(o, w)) >> (removed(w) | waiting(w))


@ownership.step(source="Kubernetes, garbage collection", assumes=(FIRST_TRY,))
def only_owned_are_collected(o: Object, after: After) -> Formula:
    """The garbage collector deletes no object that has no ownerReferences."""
    return (~collected(o) & after(collected(o))) >> exists(Object, lambda w: owner(o, w))


@ownership.invariant(source="Kubernetes, cascading deletion", assumes=(CHECK, GRAPH, NO_UNSAFE_DELETION))
def orphans_survive(o: Object, w: Object) -> Formula:
    """Once an owner is removed with Orphan as its last propagationPolicy, no object lists it as an owner, so none is collected
    because of it."""
    return (owner(o, w) & orphaning(w)) >> ~removed(w)


@ownership.invariant(source="ValidateOwnerReferences")
def one_controller(o: Object, v: Object, w: Object) -> Formula:
    """An object has at most one controller."""
    return (controls(o, v) & controls(o, w)) >> (v == w)


@ownership.invariant(source="kubernetes#138818", assumes=(VERSION, BY_REFERENCE))
def controllers_delete_their_own(o: Object, w: Object) -> Formula:
    """A controller deletes only objects that it controls at that time."""
    return deleted_by(o, w) >> owner(o, w)


ownership.needs_not("finish_orphaning.orphaning", "an owner without references could be removed anyway")

# ---- liveness


def is_garbage(o: Any) -> Formula:
    return exists(Object, lambda w: dangles(o, w)) & forall(Object, lambda w: owner(o, w) >> removed(w)) & ~orphaning(o)


def is_due(g: Any, o: Any) -> Formula:
    return runs(g) & queued(g, o) & ~removed(o)


def is_noticed(g: Any, o: Any, w: Any) -> Formula:
    """The collector has observed the removal of the object's owner, so the object stays in its queue."""
    return dangles(o, w) & ~event(g, w)


def is_checked(g: Any, o: Any) -> Formula:
    return unchanged(g, o) & forall(Object, lambda w: owner(o, w) >> absent(g, w)) & ~orphaning(o)


ownership.in_use(Object, lambda o: created(o) | exists(Object, lambda w: owner(o, w)))
live = Liveness(ownership)
live.stop("create", "add_owner", "adopt", "release", "delete", "delete_orphaning", "delete_controlled", "crash")
live.stop("delete_in_foreground", "withdraw_orphaning")
live.fair("start", only=lambda: ~exists(Client, runs))
live.fair("observe_removal", "g w", only=lambda g, w: event(g, w))
live.fair("get", "g o", only=lambda g, o: is_due(g, o) & ~unchanged(g, o))
live.fair("look_up", "g w", only=lambda g, w: ~absent(g, w) & exists(Object, lambda o: is_due(g, o) & owner(o, w)))
live.fair("collect", "g o w", only=is_due)
live.settles(
    "a_collector_runs",
    "A garbage collector keeps running.",
    exists(Client, runs),
    rank=[those(~exists(Client, runs))],
    helpful={"start": ENABLED},
)
me = live.the("collector", Client, runs)
live.settles(
    "garbage_is_collected",
    "Eventually every object whose owners are all removed is deleted, however long the chain of owners, unless it is being"
    " orphaned.",
    ~exists(Object, is_garbage),
    rank=[
        those(Object, lambda o, w: owner(o, w) & ~removed(o)),
        those(Object, lambda o, w: dangles(o, w) & event(me, w)),
        those(Object, lambda o, w: dangles(o, w) & ~unchanged(me, o)),
        those(Object, lambda o, w: dangles(o, w) & ~absent(me, w)),
    ],
    helpful={
        "observe_removal": lambda g, w: (g == me) & exists(Object, lambda o: dangles(o, w) & event(g, w)),
        "get": lambda g, o: (g == me) & exists(Object, lambda w: is_noticed(g, o, w)) & ~unchanged(g, o),
        "look_up": lambda g, w: (g == me) & exists(Object, lambda o: is_noticed(g, o, w)) & ~absent(g, w),
        "collect": lambda g, o, w: (g == me) & is_noticed(g, o, w) & is_checked(g, o),
    },
    source="Kubernetes, garbage collection; kubernetes#109748",
    assumes=(COLLECTABLE, CURRENT_CACHES, CHECK, GRAPH),
)

# ---- pictures


@ownership.picture(Object)
def draw(view: View, o: object) -> str:
    """`exists, controlled by o2`."""
    marks = {"removed": removed, "collected": collected, "orphaning": orphaning, "waiting": waiting}
    state = [word for word, relation in marks.items() if view.holds(relation, o)] or ["exists"]
    owners = [f"{'controlled' if view.holds(controls, o, w) else 'owned'} by {w}" for w in view.those(owner, o)]
    return ", ".join([*state, *owners]) if view.holds(created, o) else ""


# ---- witnesses

two = {"object": 2, "client": 1}
three = {"object": 3, "client": 1}
owned: Steps = ("create", "create", ("adopt", {"o": 0, "w": 1}))
"""The second object controls the first one."""

ownership.sometimes(
    "collects",
    "An owner is deleted, and its object is collected.",
    Script((*owned, ("delete", {"o": 1}), "get", "look_up", "collect"), two),
    exists(Object, collected),
)
ownership.sometimes(
    "orphan_is_adopted",
    "An owner is deleted with the policy Orphan, and another one adopts its object.",
    Script((*owned, "create", ("delete_orphaning", {"w": 1}), "release", "finish_orphaning", ("adopt", {"o": 0, "w": 2})), three),
    exists(Object, lambda o, w: controls(o, w) & ~removed(o)),
)
ownership.sometimes(
    "collects_in_the_foreground",
    "An owner is deleted in the foreground, and its object is collected while it exists.",
    Script((*owned, ("delete_in_foreground", {"w": 1}), "get", "look_up", "collect"), two),
    exists(Object, lambda o, w: collected(o) & owner(o, w) & ~removed(w)),
)
ownership.sometimes(
    "second_deletion_wins",
    "An owner is deleted with the policy Orphan and then in the background, and its object is collected.",
    Script(
        (*owned, ("delete_orphaning", {"w": 1}), "withdraw_orphaning", ("delete", {"o": 1}), "get", "look_up", "collect"), two
    ),
    exists(Object, collected),
)
ownership.admits(
    "collects_after_a_crash",
    "An owner is deleted while no garbage collector runs, and the next one collects its object.",
    Script((*owned, "start", "crash", ("delete", {"o": 1}), "start", "get", "look_up", "collect", "observe_removal"), two),
    "garbage_is_collected",
)

# ---- mutants


def look_in_cache(do: Action, g: Client, w: Object) -> None:
    """The garbage collector looks the owner up in a cache that lags."""
    do.add(absent, g, w)


ownership.mutant(
    "kubernetes_88097",
    "An owner is missing in a cache that lags, and its object is collected.",
    breaks="no_live_owner",
    actions=[look_in_cache],
    script=Script((*owned, "get", "look_in_cache", "collect"), two),
)
ownership.never(
    "adopted_meanwhile",
    "The garbage collector's deletion names no version, although the object has got another owner.",
    breaks="no_live_owner",
    without=["collect.resource_version"],
    script=Script(
        (
            *("create", "create", "create", ("add_owner", {"o": 0, "w": 1}), ("delete", {"o": 1}), "get"),
            *("look_up", ("add_owner", {"o": 0, "w": 2}), ("collect", {"o": 0})),
        ),
        three,
    ),
)
ownership.never(
    "never_owned",
    "The garbage collector treats an object without owners like one whose owners are deleted.",
    breaks="only_owned_are_collected",
    without=["collect.has_owner"],
    script=Script(("create", "get", "collect"), two),
)
ownership.never(
    "late_adoption",
    "A controller adopts an object of an owner whose objects have just been orphaned, and it is collected.",
    breaks="orphans_survive",
    without=["adopt.owner_is_not_deleted"],
    script=Script(("create", "create", ("delete_orphaning", {"w": 1}), "finish_orphaning", ("adopt", {"o": 0, "w": 1})), two),
)
ownership.never(
    "kubernetes_26120",
    "The garbage collector has not observed an object, and lets its owner be removed with the policy Orphan.",
    breaks="orphans_survive",
    without=["finish_orphaning.no_references"],
    script=Script((*owned, ("delete_orphaning", {"w": 1}), "finish_orphaning"), two),
)
ownership.never(
    "adopted_twice",
    "Two controllers adopt the same object.",
    breaks="one_controller",
    without=["adopt.has_no_controller"],
    script=Script((*owned, "create", ("adopt", {"o": 0, "w": 2})), three),
)
ownership.never(
    "kubernetes_138818",
    "A ReplicaSet deletes a pod that it does not control any more.",
    breaks="controllers_delete_their_own",
    without=["delete_controlled.resource_version"],
    script=Script((*owned, "get", ("release", {"o": 0, "w": 1}), ("delete_controlled", {"o": 0})), two),
)
ownership.never(
    "kubernetes_109748",
    "An owner is deleted while no garbage collector runs, and the next one looks only at the removals that it observes.",
    breaks="garbage_is_collected",
    forgets=["start.queued"],
    script=Script((*owned, ("delete", {"o": 1}), "start"), two),
)
ownership.never(
    "removal_is_ignored",
    "The garbage collector observes the removal of an owner, and does not queue its objects.",
    breaks="garbage_is_collected",
    forgets=["observe_removal.queued"],
    script=Script(("start", *owned, ("delete", {"o": 1}), "observe_removal"), two),
)
