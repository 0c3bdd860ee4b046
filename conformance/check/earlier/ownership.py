"""The earlier vocabulary of `ownership`, for stored traces only."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.logic import ANY, Action, Element, Formula, Specification, exists, forall


class Object(Element):
    """An object, by its UID."""


class Client(Element):
    """A garbage collector, or a controller that deletes objects that it controls. Any number of them may run."""


ownership = Specification("ownership", "The earlier vocabulary of ownership.", (Object, Client))

After = Callable[[Any], Any]

created = ownership.relation("created", Object, says="the object was created, and may have been removed since")
removed = ownership.relation("removed", Object, says="the object was removed")
owner = ownership.relation("owner", Object, Object, says="the first object lists the second one as an owner")
controls = ownership.relation("controls", Object, Object, says="the second object is the first one's controller")
orphaning = ownership.relation("orphaning", Object, says="the object is being deleted with the policy Orphan")
waiting = ownership.relation("waiting", Object, says="it has been deleted with the policy Foreground, and may still exist")

read = ownership.relation("read", Client, Object, Object, says="the second object was an owner of the first one when it was read")
read_control = ownership.relation(
    "read_control", Client, Object, Object, says="the second object was the controller of the first one when it was read"
)
unchanged = ownership.relation("unchanged", Client, Object, says="the object has the version that the client has read")
absent = ownership.relation("absent", Client, Object, says="the API server has responded that it is removed or waiting")
runs = ownership.relation("runs", Client, says="the client is a garbage collector that is running")
event = ownership.relation("event", Client, Object, says="its watch has yet to deliver the removal of the object")
queued = ownership.relation("queued", Client, Object, says="the object is in its work queue")

collected = ownership.relation("collected", Object, ghost=True, says="removed by the garbage collector")
deleted_by = ownership.relation(
    "deleted_by", Object, Object, ghost=True, says="a controller has removed the first object on behalf of the second"
)

ownership.init("objects", forall(Object, lambda o: ~created(o) & ~removed(o) & ~orphaning(o) & ~waiting(o) & ~collected(o)))
ownership.init("references", forall(Object, Object, lambda o, w: ~owner(o, w) & ~controls(o, w) & ~deleted_by(o, w)))
ownership.init("clients", forall(Client, Object, lambda g, o: ~absent(g, o) & ~unchanged(g, o)))
ownership.init("reads", forall(Client, Object, Object, lambda g, o, w: ~read(g, o, w)))
ownership.init("collectors", forall(Client, Object, lambda g, o: ~runs(g) & ~event(g, o) & ~queued(g, o)))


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


@ownership.invariant(source="Kubernetes, garbage collection; kubernetes#88097")
def no_live_owner(o: Object, w: Object) -> Formula:
    """The garbage collector deletes an object only if each of its owners is removed, or has been deleted in the foreground."""
    return (collected(o) & owner(o, w)) >> (removed(w) | waiting(w))


@ownership.step(source="Kubernetes, garbage collection")
def only_owned_are_collected(o: Object, after: After) -> Formula:
    """The garbage collector deletes no object that has no ownerReferences."""
    return (~collected(o) & after(collected(o))) >> exists(Object, lambda w: owner(o, w))


@ownership.invariant(source="Kubernetes, cascading deletion")
def orphans_survive(o: Object, w: Object) -> Formula:
    """Once an owner is removed with Orphan as its last propagationPolicy, no object lists it as an owner, so none is collected
    because of it."""
    return (owner(o, w) & orphaning(w)) >> ~removed(w)


@ownership.invariant(source="ValidateOwnerReferences")
def one_controller(o: Object, v: Object, w: Object) -> Formula:
    """An object has at most one controller."""
    return (controls(o, v) & controls(o, w)) >> (v == w)


@ownership.invariant(source="kubernetes#138818")
def controllers_delete_their_own(o: Object, w: Object) -> Formula:
    """A controller deletes only objects that it controls at that time."""
    return deleted_by(o, w) >> owner(o, w)


ownership.in_use(Object, lambda o: created(o) | exists(Object, lambda w: owner(o, w)))
