"""The objects, what their clients know of them, and the requests in flight."""

from typing import Any

from kubeproof.models.environment import Environment
from kubeproof.models.logic import (
    Element,
    Formula,
    Hypothesis,
    Release,
    Specification,
    View,
    exists,
    forall,
)
from kubeproof.models.logic.formulas import TRUE


class Object(Element):
    """An object, by its UID."""


class Client(Element):
    """A run of the garbage collector, or of a controller that deletes objects that it controls. Any number of them may run."""


TRUE_REFERENCES = Hypothesis(
    "true_references",
    "an ownerReference has a served apiVersion, and the kind and name of the object with its UID, which is in the same"
    " namespace or in none; otherwise the garbage collector treats an existing owner as absent, or never resolves the reference",
)

ownership = Specification(
    "ownership",
    "With any number of leaders, the garbage collector deletes only objects that have been left without a live owner.",
    (Object, Client),
    universes=({"object": 2, "client": 1}, {"object": 3, "client": 2}),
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
            "The garbage collector has no resync. If an owner is replaced by one of the same name while its watch is broken, the"
            " objects of the old one stay until the next leader starts.",
            "An API server that has decided to remove an owner does so even if it is deleted with the policy Orphan in between.",
        ),
    ),
    hypotheses=(TRUE_REFERENCES,),
)

CHECK = Hypothesis(
    "atomic_adoption",
    "an owner is looked up by its UID when the reference is written; Kubernetes does so shortly before (canAdoptFunc)",
    unmet=True,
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
    "before the garbage collector orphans the objects of an owner, its watches of all kinds catch up with the owner's deletion",
    unmet=True,
)
FIRST_TRY = Hypothesis(
    "versioned_collections",
    "the garbage collector's deletion names a version, also when it is repeated after a conflict over other fields",
    unmet=True,
)
ALL_EVENTS = Hypothesis(
    "no_skipped_events",
    "the garbage collector gets an event for each removal and each new ownerReference; a real informer skips events when its"
    " watch has expired and it lists again",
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


def lists(o: Any, w: Any) -> Formula:
    """The object exists, and lists an owner."""
    return owner(o, w) & ~removed(o)


def dangles(o: Any, w: Any) -> Formula:
    """The object exists, and lists an owner that is removed."""
    return lists(o, w) & removed(w)


def is_gone(w: Any) -> Formula:
    """The owner is not live: it is removed, or has been deleted in the foreground."""
    return removed(w) | waiting(w)


def is_abandoned(o: Any) -> Formula:
    """The object has owners, and none of them is live."""
    return exists(Object, lambda w: owner(o, w)) & forall(Object, lambda w: owner(o, w) >> is_gone(w))


# ---- clients

environment = Environment(ownership, Client, stored=[created, removed, owner, controls, orphaning, waiting], leads="runs")
runs = environment.leads

read = ownership.relation("read", Client, Object, Object, says="the second object was an owner of the first one when it was read")
read_control = ownership.relation(
    "read_control", Client, Object, Object, says="the second object was the controller of the first one when it was read"
)
unchanged = ownership.relation("unchanged", Client, Object, says="the object has the version that the client has read")
absent = ownership.relation("absent", Client, Object, says="the API server has responded that it is removed or waiting")
conflicted = environment.relation("conflicted", Object, Object, says="its deletion of an object with this owner has conflicted")
confirmed = environment.relation("confirmed", Object, Object, says="after that conflict it has read the same owners again")
event = environment.relation("event", Object, says="its watch has yet to deliver the removal of the object")
queued = environment.relation("queued", Object, says="the object is in its work queue, or a pending event will put it there")
has_skipped = environment.relation("has_skipped", says="one of its informers has skipped an event")

sees_owner = environment.relation("sees_owner", Object, Object, says="in its graph, the first object lists the second one")
graph = environment.cache(
    "graph",
    {sees_owner: lists},
    was_stored=lambda _o, w, is_listed: is_listed >> created(w),
    is_not_older=lambda *_: TRUE,  # A reference can come and go, so either state may be the later one.
)

# ---- requests

collections = environment.requests(
    "collecting",
    Client,
    Object,
    Object,
    says="its DELETE with a version is in flight for an object with this owner",
    applies_once=True,
)
repetitions = environment.requests(
    "repeating",
    Object,
    Object,
    says="a DELETE without a version is in flight for an object that had this owner",
    applies_once=True,
)
finalizations = environment.requests("finalizing", Object, says="the removal of its finalizer is in flight", applies_once=True)
collecting = collections.in_flight
repeating = repetitions.in_flight
finalizing = finalizations.in_flight

# ---- history

collected = ownership.relation("collected", Object, ghost=True, says="removed by the garbage collector")
deleted_by = ownership.relation(
    "deleted_by", Object, Object, ghost=True, says="a controller has removed the first object on behalf of the second"
)
was_abandoned = ownership.relation("was_abandoned", Object, ghost=True, says="an earlier version had owners, but no live one")
was_orphaning = ownership.relation("was_orphaning", Object, ghost=True, says="it has been deleted with the policy Orphan")
had_conflict = ownership.relation("had_conflict", Object, ghost=True, says="a garbage collector's DELETE of it has conflicted")
skipped = ownership.relation("skipped", Client, Object, ghost=True, says="its informer has skipped an event of the object")
lost = ownership.relation("lost", Object, ghost=True, says="it had a live owner, or no ownerReferences, when it was collected")

ownership.in_use(Object, lambda o: created(o) | had_conflict(o) | lost(o) | exists(Object, lambda w: owner(o, w)))

# ---- initially

ownership.init("objects", forall(Object, lambda o: ~created(o) & ~removed(o) & ~orphaning(o) & ~waiting(o) & ~collected(o)))
ownership.init("references", forall(Object, Object, lambda o, w: ~owner(o, w) & ~controls(o, w) & ~deleted_by(o, w)))
ownership.init("clients", forall(Client, Object, lambda g, o: ~absent(g, o) & ~unchanged(g, o)))
ownership.init("reads", forall(Client, Object, Object, lambda g, o, w: ~read(g, o, w)))
ownership.init("history", forall(Object, lambda o: ~was_abandoned(o) & ~was_orphaning(o) & ~had_conflict(o) & ~lost(o)))
ownership.init("events", forall(Client, Object, lambda g, o: ~skipped(g, o)))


# ---- pictures


@ownership.picture(Object)
def draw(view: View, o: object) -> str:
    """`exists, controlled by o2`."""
    marks = {"removed": removed, "collected": collected, "orphaning": orphaning, "waiting": waiting}
    state = [word for word, relation in marks.items() if view.holds(relation, o)] or ["exists"]
    owners = [f"{'controlled' if view.holds(controls, o, w) else 'owned'} by {w}" for w in view.those(owner, o)]
    return ", ".join([*state, *owners]) if view.holds(created, o) else ""
