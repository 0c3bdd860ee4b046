"""Owners and their objects: adoption, orphaning and garbage collection.

For any number of objects, owners and clients. An object lists the UIDs of its owners. A client, be it the garbage collector or
a controller, reads an object, decides, and writes on condition that the object has not changed meanwhile. `unchanged` says so
without versions: reading sets it, and every write to the object takes it back.

An owner can be deleted in two ways. In the background its objects follow, unless they have another owner. With the policy
Orphan, first all its objects lose the reference, then the owner is removed.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from kubeproof.models.logic import ANY, Action, Element, Formula, Specification, View, exists, forall, iff
from kubeproof.models.logic.specification import Script, Steps


class Object(Element):
    """An object, by its UID."""


class Client(Element):
    """A garbage collector, or a controller that deletes objects that it controls. Any number of them may run."""


ownership = Specification(
    "ownership",
    "Nothing with a live owner is collected, and orphans survive.",
    (Object, Client),
    universes=({"object": 2, "client": 1}, {"object": 3, "client": 1}),
)

After = Callable[[Any], Any]
CHECK = "an owner is looked up by its UID when the reference is written; Kubernetes does so shortly before (canAdoptFunc)"
VERSION = "a controller's deletion names the version of the object; in Kubernetes only the garbage collector's does"

# ---- the store

created = ownership.relation("created", Object)
removed = ownership.relation("removed", Object)
owner = ownership.relation("owner", Object, Object, says="the first object lists the second one as an owner")
controls = ownership.relation("controls", Object, Object, says="the second object is the first one's controller")
orphaning = ownership.relation("orphaning", Object, says="the object is being deleted with the policy Orphan")

# ---- clients

read = ownership.relation("read", Client, Object, Object, says="the second object was an owner of the first one when it was read")
read_control = ownership.relation("read_control", Client, Object, Object, says="... and its controller")
unchanged = ownership.relation("unchanged", Client, Object, says="the object has the version that the client has read")
absent = ownership.relation("absent", Client, Object, says="the API server has responded that there is no such object")

# ---- history

collected = ownership.relation("collected", Object, ghost=True, says="removed by the garbage collector")
deleted_by = ownership.relation("deleted_by", Object, Object, ghost=True, says="removed by a controller on behalf of the second")

# ---- initially

ownership.init("objects", forall(Object, lambda o: ~created(o) & ~removed(o) & ~orphaning(o) & ~collected(o)))
ownership.init("references", forall(Object, Object, lambda o, w: ~owner(o, w) & ~controls(o, w) & ~deleted_by(o, w)))
ownership.init("clients", forall(Client, Object, lambda g, o: ~absent(g, o) & ~unchanged(g, o)))
ownership.init("reads", forall(Client, Object, Object, lambda g, o, w: ~read(g, o, w)))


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


def remove(do: Action, o: Object) -> None:
    do.require(~orphaning(o), "has_no_finalizer")
    do.add(removed, o)


@ownership.action
def delete(do: Action, o: Object) -> None:
    """An object is deleted in the background: it is removed immediately."""
    remove(do, o)


@ownership.action
def delete_orphaning(do: Action, w: Object) -> None:
    """An owner is deleted with the policy Orphan: it stays until its finalizer is removed."""
    do.require(created(w) & ~removed(w), "exists")
    do.add(orphaning, w)


@ownership.action
def finish_orphaning(do: Action, w: Object) -> None:
    """The garbage collector finds no object that lists the owner, and removes the finalizer."""
    do.require(orphaning(w), "orphaning")
    do.require(forall(Object, lambda o: ~owner(o, w)), "no_references")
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
    """The garbage collector looks up an owner at the API server, which has no object with this UID."""
    do.require(removed(w), "not_found")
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


# ---- invariants


@ownership.invariant
def listed_were_created(g: Client, o: Object, w: Object) -> Formula:
    return ((owner(o, w) | read(g, o, w)) >> created(w)) & (controls(o, w) >> owner(o, w))


@ownership.invariant
def read_is_current(g: Client, o: Object, w: Object) -> Formula:
    return unchanged(g, o) >> (iff(read(g, o, w), owner(o, w)) & iff(read_control(g, o, w), controls(o, w)))


@ownership.invariant
def absent_are_removed(g: Client, w: Object) -> Formula:
    """An absent object never exists again, as its UID is not used again."""
    return absent(g, w) >> removed(w)


@ownership.invariant
def collected_are_removed(o: Object, w: Object) -> Formula:
    return (collected(o) | deleted_by(o, w)) >> removed(o)


# ---- promised properties


@ownership.invariant(source="Kubernetes, garbage collection; kubernetes#88097")
def no_live_owner(o: Object, w: Object) -> Formula:
    """A collected object has no owner that exists."""
    return (collected(o) & owner(o, w)) >> removed(w)


@ownership.step(source="Kubernetes, garbage collection")
def only_owned_are_collected(o: Object, after: After) -> Formula:
    """An object without owners is not collected."""
    return (~collected(o) & after(collected(o))) >> exists(Object, lambda w: owner(o, w))


@ownership.invariant(source="Kubernetes, cascading deletion", assumes=(CHECK,))
def orphans_survive(o: Object, w: Object) -> Formula:
    """No object lists an owner that was removed with the policy Orphan, so none is collected on its account."""
    return (owner(o, w) & orphaning(w)) >> ~removed(w)


@ownership.invariant(source="ValidateOwnerReferences")
def one_controller(o: Object, v: Object, w: Object) -> Formula:
    """An object has at most one controller."""
    return (controls(o, v) & controls(o, w)) >> (v == w)


@ownership.invariant(source="kubernetes#138818", assumes=(VERSION,))
def controllers_delete_their_own(o: Object, w: Object) -> Formula:
    """A controller deletes only objects that it controls at that time."""
    return deleted_by(o, w) >> owner(o, w)


ownership.needs_not("finish_orphaning.orphaning", "an owner without references could be removed anyway")

# ---- pictures


@ownership.picture(Object)
def draw(view: View, o: object) -> str:
    """`exists, controlled by o2`."""
    marks = {"removed": removed, "collected": collected, "orphaning": orphaning}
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
ownership.mutant(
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
ownership.mutant(
    "never_owned",
    "The garbage collector takes an object without owners for one whose owners are deleted.",
    breaks="only_owned_are_collected",
    without=["collect.has_owner"],
    script=Script(("create", "get", "collect"), two),
)
ownership.mutant(
    "late_adoption",
    "A controller adopts an object of an owner whose objects have just been orphaned, and it is collected.",
    breaks="orphans_survive",
    without=["adopt.owner_is_not_deleted"],
    script=Script(("create", "create", ("delete_orphaning", {"w": 1}), "finish_orphaning", ("adopt", {"o": 0, "w": 1})), two),
)
ownership.mutant(
    "adopted_twice",
    "Two controllers adopt the same object.",
    breaks="one_controller",
    without=["adopt.has_no_controller"],
    script=Script((*owned, "create", ("adopt", {"o": 0, "w": 2})), three),
)
ownership.mutant(
    "kubernetes_138818",
    "A ReplicaSet deletes a pod that it does not control any more.",
    breaks="controllers_delete_their_own",
    without=["delete_controlled.resource_version"],
    script=Script((*owned, "get", "release", "delete_controlled"), two),
)
