"""That garbage is collected from any state. Former leaders need not even stop.

The garbage collector has no resync (ResourceResyncTime is 0), so only a new leader makes up for a skipped event.
"""

from typing import Any

from kubeproof.models.hypotheses import CURRENT_CACHES
from kubeproof.models.logic import (
    ENABLED,
    Formula,
    Liveness,
    exists,
    forall,
    those,
)
from kubeproof.models.ownership.safety import WELL_FORMED
from kubeproof.models.ownership.state import (
    ALL_EVENTS,
    COLLECTABLE,
    Client,
    Object,
    absent,
    collecting,
    created,
    dangles,
    environment,
    event,
    has_skipped,
    lists,
    orphaning,
    owner,
    ownership,
    queued,
    removed,
    runs,
    unchanged,
)


@ownership.invariant(layer=1, using=[])
def dangling_is_not_forgotten(g: Client, o: Object, w: Object) -> Formula:
    """The start of a garbage collector establishes this, whatever is stored."""
    return (runs(g) & ~has_skipped(g) & dangles(o, w)) >> (queued(g, o) | event(g, w))


@ownership.invariant(layer=1, using=[], assumes=[ALL_EVENTS])
def nothing_is_skipped(g: Client) -> Formula:
    return ~has_skipped(g)


def is_garbage(o: Any) -> Formula:
    return exists(Object, lambda w: dangles(o, w)) & forall(Object, lambda w: owner(o, w) >> removed(w)) & ~orphaning(o)


def is_due(g: Any, o: Any) -> Formula:
    return runs(g) & queued(g, o) & ~removed(o)


def is_noticed(g: Any, o: Any, w: Any) -> Formula:
    """The collector has observed the removal of the object's owner, so the object stays in its queue."""
    return dangles(o, w) & ~event(g, w) & queued(g, o)


def is_forgotten(g: Any, o: Any) -> Formula:
    """The collector has skipped an event, and neither its queue nor a pending event will lead it to the object."""
    return runs(g) & has_skipped(g) & ~queued(g, o) & forall(Object, lambda w: dangles(o, w) >> ~event(g, w))


def is_checked(g: Any, o: Any) -> Formula:
    return unchanged(g, o) & forall(Object, lambda w: owner(o, w) >> absent(g, w)) & ~orphaning(o)


live = Liveness(ownership)
live.start_anywhere(*WELL_FORMED, "dangling_is_not_forgotten")
live.stop("create", "add_owner", "adopt", "release", "delete", "delete_orphaning", "delete_controlled", "crash")
live.stop("delete_in_foreground", "withdraw_orphaning", "delete_unchecked", "skip_events", "conflict", "reject_collection")
live.assume("processes_remain", exists(Client, lambda g: ~environment.has_led(g)), "a process that has ended is restarted")
live.fair("start", only=lambda: ~exists(Client, runs))
live.fair("observe_removal", "g w", only=lambda g, w: event(g, w))
live.fair("get", "g o", only=lambda g, o: is_due(g, o) & ~unchanged(g, o))
live.fair("look_up", "g w", only=lambda g, w: ~absent(g, w) & exists(Object, lambda o: is_due(g, o) & owner(o, w)))
live.fair("request_collection", "g o w", only=lambda g, o, w: is_due(g, o) & is_checked(g, o) & ~collecting(g, o, w))
live.fair("collect", "g o w")
live.settles(
    "a_collector_runs",
    "A garbage collector keeps running.",
    exists(Client, runs),
    rank=[those(~exists(Client, runs))],
    helpful={"start": ENABLED},
)
me = live.the("collector", Client, runs)
live.settles(
    "queued_garbage_is_collected",
    "The collector deletes all garbage that it has not forgotten.",
    forall(Object, lambda o: is_garbage(o) >> is_forgotten(me, o)),
    rank=[
        those(Object, lambda o: created(o) & ~removed(o)),
        those(Object, lists),
        those(Object, lambda o, w: dangles(o, w) & event(me, w)),
        those(Object, lambda o, w: dangles(o, w) & ~unchanged(me, o)),
        those(Object, lambda o, w: dangles(o, w) & ~absent(me, w)),
        those(Object, lambda o, w: dangles(o, w) & ~collecting(me, o, w)),
    ],
    helpful={
        "observe_removal": lambda g, w: (g == me) & exists(Object, lambda o: dangles(o, w) & event(g, w)),
        "get": lambda g, o: (g == me) & exists(Object, lambda w: is_noticed(g, o, w)) & ~unchanged(g, o),
        "look_up": lambda g, w: (g == me) & exists(Object, lambda o: is_noticed(g, o, w)) & ~absent(g, w),
        "request_collection": lambda g, o, w: (g == me) & is_noticed(g, o, w) & is_checked(g, o) & ~collecting(g, o, w),
        "collect": lambda g, o, w: (g == me) & dangles(o, w) & is_checked(g, o) & collecting(g, o, w),
    },
)
live.settles(
    "collection_recovers",
    "Every object whose owners are all removed is eventually deleted. That holds from any objects and requests in flight, once"
    " requests succeed, and faults and changes stop. If a leader's watch has expired and skipped events, it can take until the"
    " next leader starts.",
    exists(Object, is_garbage) >> exists(Client, lambda g: runs(g) & has_skipped(g)),
    rank=[],
    helpful={},
    source="Kubernetes, garbage collection",
    assumes=(COLLECTABLE, CURRENT_CACHES),
)
live.settles(
    "only_forgotten_garbage_stays",
    "A skipped event keeps only its own objects from being collected. From any objects and requests in flight, once requests"
    " succeed, and faults and changes stop, every object whose owners are all removed is deleted, except one that a skipped"
    " event has kept out of a leader's queue.",
    forall(Object, lambda o: is_garbage(o) >> exists(Client, lambda g: is_forgotten(g, o))),
    rank=[],
    helpful={},
    source="Kubernetes, garbage collection",
    assumes=(COLLECTABLE, CURRENT_CACHES),
)

live.start_initially()
live.settles(
    "garbage_is_collected",
    "Eventually every object whose owners are all removed is deleted, however long the chain of owners, unless it is being"
    " orphaned.",
    ~exists(Object, is_garbage),
    rank=[],
    helpful={},
    source="Kubernetes, garbage collection; kubernetes#109748",
    assumes=(COLLECTABLE, CURRENT_CACHES, ALL_EVENTS),
)
