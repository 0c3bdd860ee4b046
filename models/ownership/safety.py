"""What the garbage collector can delete. It decides by reads from the API server, so fencing would add nothing."""

from typing import Any

from kubeproof.models.api import NO_UNSAFE_DELETION
from kubeproof.models.hypotheses import UNDISTURBED_REMOVALS
from kubeproof.models.logic import (
    Formula,
    exists,
    iff,
)
from kubeproof.models.ownership.state import (
    BY_REFERENCE,
    CHECK,
    FIRST_TRY,
    GRAPH,
    NO_LATE_OWNER,
    VERSION,
    Client,
    Object,
    absent,
    collected,
    collecting,
    confirmed,
    conflicted,
    controls,
    created,
    dangles,
    deleted_by,
    event,
    finalizing,
    had_conflict,
    is_abandoned,
    is_gone,
    lists,
    lost,
    orphaning,
    owner,
    ownership,
    queued,
    read,
    read_control,
    removed,
    repeating,
    runs,
    skipped,
    unchanged,
    was_abandoned,
    was_orphaning,
)
from kubeproof.models.quiet import After, begins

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
    return absent(g, w) >> is_gone(w)


@ownership.invariant
def collected_are_removed(o: Object, w: Object) -> Formula:
    return (collected(o) | deleted_by(o, w)) >> removed(o)


@ownership.invariant
def requests_are_justified(g: Client, o: Object, v: Object, w: Object) -> Formula:
    return (collecting(g, o, w) | conflicted(g, o, w)) >> (read(g, o, w) & (read(g, o, v) >> is_gone(v)))


@ownership.invariant
def repetitions_are_justified(g: Client, o: Object, v: Object, w: Object) -> Formula:
    """The second read comes after all look-ups, so at that moment the object was abandoned."""
    return (confirmed(g, o, w) | repeating(o, w)) >> (was_abandoned(o) | (owner(o, w) & (owner(o, v) >> is_gone(v))))


@ownership.invariant
def losses_follow_conflicts(g: Client, o: Object, w: Object) -> Formula:
    return (conflicted(g, o, w) | confirmed(g, o, w) | repeating(o, w) | lost(o)) >> had_conflict(o)


@ownership.invariant(assumes=(CHECK, GRAPH))
def finalized_have_no_objects(o: Object, w: Object) -> Formula:
    return ((orphaning(w) | finalizing(w)) >> was_orphaning(w)) & ~(finalizing(w) & lists(o, w))


WELL_FORMED = ("leader_has_led", "listed_were_created", "read_is_current")
"""What recovery assumes of its first state, besides a complete work queue."""

# ---- what holds during a failover

lost_objects = ownership.size("lost_objects", Object, lost)
conflicted_objects = ownership.size("conflicted_objects", Object, had_conflict)


@ownership.step(source="Kubernetes, garbage collection; attemptToDeleteItem")
def only_abandoned_are_collected(o: Object, after: After) -> Formula:
    """The garbage collector deletes only objects that have been left without a live owner. Since 1.34, it deletes an object only
    if at some moment that had owners, and each of them was removed or had been deleted in the foreground. The object may have got
    a new owner since."""
    return (~collected(o) & after(collected(o))) >> (is_abandoned(o) | was_abandoned(o))


@ownership.corollary(using=["losses_follow_conflicts"], source="Kubernetes, garbage collection; deleteObject")
def losses_are_bounded() -> Formula:
    """The garbage collector deletes an object with a live owner only after a conflict. Since 1.34, with any number of leaders,
    the garbage collector's DELETEs hit at most as many objects with a live owner, or without ownerReferences, as there are
    objects for which one of its DELETEs has got a conflict."""
    return lost_objects() <= conflicted_objects()


@ownership.invariant(source="ValidateOwnerReferences")
def one_controller(o: Object, v: Object, w: Object) -> Formula:
    """An object has at most one controller."""
    return (controls(o, v) & controls(o, w)) >> (v == w)


@ownership.invariant(layer=1, using=[], source="Kubernetes, garbage collection; GraphBuilder")
def only_skipped_are_forgotten(g: Client, o: Object, w: Object) -> Formula:
    """A garbage collector has queued each object that lists a removed owner, or will get the event of that removal, unless its
    informer has skipped an event of that very object or owner."""
    return (runs(g) & dangles(o, w)) >> (queued(g, o) | event(g, w) | skipped(g, o) | skipped(g, w))


# ---- since the last quiet state


def may_be_repeated(o: Any) -> Formula:
    """A DELETE without a version is in flight for the object, or a leader may send one without another read."""
    return exists(Object, lambda w: repeating(o, w) | exists(Client, lambda g: runs(g) & confirmed(g, o, w)))


@ownership.step(source="Kubernetes, garbage collection; attemptToDeleteItem")
def rescued_objects_stay(o: Object, after: After) -> Formula:
    """An object that has got a live owner in time is safe from the garbage collector. Since 1.34, once no repeated DELETE of an
    object is pending, the garbage collector neither deletes it nor prepares such a DELETE, for as long as it has a live owner or
    no ownerReferences. It does not matter which owners it has had before."""
    return (~is_abandoned(o) & ~may_be_repeated(o)) >> (~begins(after, collected(o)) & ~after(may_be_repeated(o)))


@ownership.step(source="Kubernetes, garbage collection; deleteObject")
def repetition_needs_own_conflict(o: Object, after: After) -> Formula:
    """Since 1.34, once no repeated DELETE of an object is pending, a garbage collector prepares one only while it handles a
    conflict over that very object. Earlier conflicts, and those over other objects, do not count."""
    return begins(after, may_be_repeated(o)) >> exists(Client, Object, lambda g, w: conflicted(g, o, w))


# ---- what the unmet hypotheses would add


@ownership.invariant(source="Kubernetes, garbage collection; kubernetes#88097", assumes=(FIRST_TRY, NO_LATE_OWNER))
def no_live_owner(o: Object, w: Object) -> Formula:
    """The garbage collector deletes an object only if each of its owners is removed, or has been deleted in the foreground."""
    return (collected(o) & owner(o, w)) >> is_gone(w)


@ownership.step(source="Kubernetes, garbage collection", assumes=(FIRST_TRY,))
def only_owned_are_collected(o: Object, after: After) -> Formula:
    """The garbage collector deletes no object that has no ownerReferences."""
    return (~collected(o) & after(collected(o))) >> exists(Object, lambda w: owner(o, w))


@ownership.invariant(source="Kubernetes, cascading deletion", assumes=(CHECK, GRAPH, UNDISTURBED_REMOVALS, NO_UNSAFE_DELETION))
def orphans_survive(o: Object, w: Object) -> Formula:
    """Once an owner is removed with Orphan as its last propagationPolicy, no object lists it as an owner, so none is collected
    because of it."""
    return (lists(o, w) & orphaning(w)) >> ~removed(w)


@ownership.invariant(source="kubernetes#138818", assumes=(VERSION, BY_REFERENCE))
def controllers_delete_their_own(o: Object, w: Object) -> Formula:
    """A controller deletes only objects that it controls at that time."""
    return deleted_by(o, w) >> owner(o, w)


ownership.needs_not("finish_orphaning.orphaning", "an owner without references could be removed anyway")
ownership.needs_not("collect_unversioned.exists", "removing an object again changes nothing")
ownership.needs_not("observe_reference.never_goes_back", "no property needs consistent lists")
ownership.needs_not("observe_reference.leads", "a process lists all objects when it starts")
ownership.needs_not("start.new_process", "all that a process has read stays true")
for guard in ("no_other_leader", "no_late_write"):
    ownership.needs_not(f"start.{guard}", "no property needs fencing")
for action in ("end_orphaning", "request_collection", "time_out"):
    ownership.needs_not(f"{action}.runs", "any number of processes may act")
for action in ("reject_finalization", "reject_collection", "reject_repetition"):
    ownership.needs_not(f"{action}.requested", "without a request it changes nothing")
