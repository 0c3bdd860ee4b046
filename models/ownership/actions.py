"""What users, controllers and any number of garbage collectors do."""

from typing import Any

from kubeproof.models.hypotheses import UNDISTURBED_REMOVALS
from kubeproof.models.logic import (
    ANY,
    Action,
    Boolean,
    exists,
    forall,
    iff,
    ite,
)
from kubeproof.models.ownership.state import (
    ALL_EVENTS,
    BY_REFERENCE,
    CHECK,
    FIRST_TRY,
    GRAPH,
    VERSION,
    Client,
    Object,
    absent,
    collected,
    collecting,
    collections,
    confirmed,
    conflicted,
    controls,
    created,
    dangles,
    deleted_by,
    environment,
    event,
    finalizations,
    graph,
    had_conflict,
    has_skipped,
    is_abandoned,
    is_gone,
    lost,
    orphaning,
    owner,
    ownership,
    queued,
    read,
    read_control,
    removed,
    repetitions,
    runs,
    sees_owner,
    skipped,
    unchanged,
    waiting,
    was_abandoned,
    was_orphaning,
)

# ---- users and controllers


@ownership.action
def create(do: Action, o: Object) -> None:
    """An object is created."""
    do.add(created, o)


def change_references(do: Action, o: Object) -> None:
    do.require(~removed(o), "exists")
    do.remove(unchanged, ANY, o)
    do.set(was_abandoned, lambda p: was_abandoned(p) | ((p == o) & is_abandoned(o)))


def add_reference(do: Action, o: Object, w: Object) -> None:
    do.require(created(w), "uid_exists")
    do.assume(CHECK, ~removed(w) & ~orphaning(w), "owner_is_not_deleted")
    # Its deletionTimestamp stays if a user withdraws the policy.
    do.assume(CHECK, was_orphaning(w) >> orphaning(w), "owner_was_not_deleted")
    change_references(do, o)
    do.add(owner, o, w)
    do.set(queued, lambda g, p: queued(g, p) | (runs(g) & (p == o)))


@ownership.action
def add_owner(do: Action, o: Object, w: Object) -> None:
    """An object gets another owner, which does not control it."""
    add_reference(do, o, w)


@ownership.action
def adopt(do: Action, o: Object, w: Object) -> None:
    """A controller adopts an object that matches its selector."""
    do.require(forall(Object, lambda v: ~controls(o, v)), "has_no_controller")
    add_reference(do, o, w)
    do.add(controls, o, w)


@ownership.action
def release(do: Action, o: Object, w: Object) -> None:
    """An object loses a reference, because it no longer matches or because its owner is deleted with the policy Orphan."""
    # It may happen at any time, which covers each late patch of a garbage collector.
    change_references(do, o)
    do.remove(owner, o, w)
    do.remove(controls, o, w)


def store_removal(do: Action, o: Object) -> None:
    do.add(removed, o)
    do.set(event, lambda g, w: event(g, w) | (runs(g) & (w == o) & ~removed(o)))


def remove(do: Action, o: Object) -> None:
    do.require(~orphaning(o), "has_no_finalizer")
    store_removal(do, o)


@ownership.action
def delete(do: Action, o: Object) -> None:
    """An object is removed: after a deletion in the background, or at the end of one in the foreground."""
    remove(do, o)


@ownership.action
def delete_unchecked(do: Action, o: Object) -> None:
    """An API server removes an object that has been written since it has checked the finalizers."""
    do.violate(UNDISTURBED_REMOVALS)
    store_removal(do, o)


@ownership.action
def delete_orphaning(do: Action, w: Object) -> None:
    """An owner is deleted with the policy Orphan: it stays until its finalizer is removed."""
    do.require(created(w) & ~removed(w), "exists")
    do.add(orphaning, w)
    do.add(was_orphaning, w)


@ownership.action
def delete_in_foreground(do: Action, w: Object) -> None:
    """An owner is deleted with the policy Foreground: it stays while its objects are collected."""
    do.add(waiting, w)


@ownership.action
def withdraw_orphaning(do: Action, w: Object) -> None:
    """A user takes the finalizer `orphan` away, by a DELETE with another propagationPolicy or by an update."""
    do.remove(orphaning, w)


# ---- orphaning


@graph.delivery
def observe_reference(do: Action, g: Client, o: Object, w: Object, is_listed: Boolean) -> None:
    """A garbage collector learns whether an object lists an owner, from its informer or from the response to its patch."""


@environment.decision
def end_orphaning(do: Action, g: Client, w: Object) -> None:
    """A garbage collector has released an owner's objects in its graph, and requests the removal of the finalizer."""
    do.require(forall(Object, lambda o: ~sees_owner(g, o, w)), "no_references")
    # The request goes to whichever object has the name, so a stale graph need not even have this deletion (removeFinalizer).
    do.assume(GRAPH, orphaning(w) & forall(Object, lambda o: graph.is_current(g, o, w)), "graph_is_current")
    finalizations.send(do, w)


@finalizations.arrival
def finish_orphaning(do: Action, w: Object) -> None:
    """An owner loses the finalizer `orphan`, and is removed."""
    do.require(orphaning(w), "orphaning")
    store_removal(do, w)


@finalizations.rejection
def reject_finalization(do: Action, w: Object) -> None:
    """The removal of a finalizer fails."""


# ---- clients that delete


def remembers(g: Client, o: Object, memory: Any, relation: Any) -> Any:
    """The client remembers the relation of this object, and its earlier information of others."""
    return lambda h, p, w: ((h == g) & (p == o) & relation(o, w)) | (((h != g) | (p != o)) & memory(h, p, w))


@ownership.action
def get(do: Action, g: Client, o: Object) -> None:
    """A client reads an object from the API server. After a conflict, a garbage collector compares the owners."""
    do.add(unchanged, g, o)
    for memory, relation in ((read, owner), (read_control, controls)):
        do.set(memory, remembers(g, o, memory, relation))
    has_same_owners = forall(Object, lambda v: iff(read(g, o, v), owner(o, v)))
    do.set(confirmed, lambda h, p, w: ite((h == g) & (p == o), conflicted(g, o, w) & has_same_owners, confirmed(h, p, w)))
    do.remove(conflicted, g, o, ANY)
    # From now on `unchanged` is about the new version. A DELETE with an older one can never be applied.
    do.set(collecting, lambda h, p, w: collecting(h, p, w) & ((h != g) | (p != o) | unchanged(g, o)))


@ownership.action
def look_up(do: Action, g: Client, w: Object) -> None:
    """The garbage collector looks up an owner at the API server, which has none with this UID, or one that is waiting."""
    do.require(is_gone(w), "not_found")
    do.add(absent, g, w)


@environment.decision
def request_collection(do: Action, g: Client, o: Object, w: Object) -> None:
    """A garbage collector sends a DELETE for the version that it has read, which has had an owner and has none left."""
    do.require(read(g, o, w), "has_owner")
    do.require(forall(Object, lambda v: read(g, o, v) >> absent(g, v)), "all_owners_absent")
    collections.send(do, g, o, w)


def remove_garbage(do: Action, o: Object) -> None:
    remove(do, o)
    do.add(collected, o)
    do.set(lost, lambda p: lost(p) | ((p == o) & ~is_abandoned(o)))


@collections.arrival
def collect(do: Action, g: Client, o: Object, w: Object) -> None:  # noqa: ARG001
    """A garbage collector's DELETE with a version is applied."""
    do.require(unchanged(g, o), "resource_version")
    remove_garbage(do, o)


@collections.rejection
def conflict(do: Action, g: Client, o: Object, w: Object) -> None:
    """A DELETE with a version conflicts, because any field of the object has changed."""
    do.add(conflicted, g, o, w)
    do.add(had_conflict, o)


@collections.rejection
def reject_collection(do: Action, g: Client, o: Object, w: Object) -> None:
    """A DELETE with a version fails for another reason."""


@environment.decision
def repeat_collection(do: Action, g: Client, o: Object, w: Object) -> None:
    """After a conflict a garbage collector has read the same owners, and sends a DELETE with only the UID (deleteObject)."""
    do.violate(FIRST_TRY)
    do.require(confirmed(g, o, w), "same_owners")
    repetitions.send(do, o, w)


@repetitions.arrival
def collect_unversioned(do: Action, o: Object, w: Object) -> None:  # noqa: ARG001
    """A DELETE without a version is applied, whichever owners the object has by now."""
    do.violate(FIRST_TRY)
    do.require(~removed(o), "exists")
    remove_garbage(do, o)


@repetitions.rejection
def reject_repetition(do: Action, o: Object, w: Object) -> None:  # noqa: ARG001
    """A DELETE without a version fails."""
    do.violate(FIRST_TRY)


@environment.timeout
def time_out(do: Action, g: Client, o: Object) -> None:
    """A request about an object times out, and the garbage collector queues it again."""
    do.add(queued, g, o)


@ownership.action
def delete_controlled(do: Action, g: Client, o: Object, w: Object) -> None:
    """A controller, such as a ReplicaSet that scales down, deletes an object that it controls."""
    do.assume(BY_REFERENCE, read_control(g, o, w), "is_controller")
    do.assume(VERSION, unchanged(g, o), "resource_version")
    remove(do, o)
    do.add(deleted_by, o, w)


# ---- the work queue of a garbage collector


@environment.start
def start(do: Action, g: Client) -> None:
    """A garbage collector starts, and queues the objects that have owners."""
    do.set(queued, lambda h, o: queued(h, o) | ((h == g) & exists(Object, lambda w: owner(o, w))))


@environment.stop
def crash(do: Action, g: Client) -> None:
    """A garbage collector crashes, or exits because it has lost its Lease."""
    for memory in (event, queued):
        do.remove(memory, g, ANY)


@ownership.action
def skip_events(do: Action, g: Client, o: Object) -> None:
    """An informer lists again, which hides what has happened to an object: for example, it finds another one of that name."""
    do.violate(ALL_EVENTS)
    do.add(has_skipped, g)
    do.add(skipped, g, o)
    for memory in (event, queued):
        do.remove(memory, g, o)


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


environment.close()

# An API server checks these on the version that it has read.
ownership.assume_guards("add_owner.exists", "adopt.exists", "adopt.has_no_controller", "release.exists")
ownership.assume_guards("delete.has_no_finalizer", "delete_orphaning.exists", "finish_orphaning.orphaning")
ownership.assume_guards("collect.resource_version", "collect.has_no_finalizer")
ownership.assume_guards(
    "delete_controlled.has_no_finalizer", "collect_unversioned.exists", "collect_unversioned.has_no_finalizer"
)
