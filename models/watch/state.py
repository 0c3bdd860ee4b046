"""The state of members, their watchers, the streams and the clients."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.logic import (
    Element,
    Formula,
    Hypothesis,
    Release,
    Specification,
    View,
    forall,
)
from kubeproof.models.mvcc import Key, Revision


class Member(Element):
    """A member with its store."""


class Watcher(Element):
    """A watch of a client."""


class Place(Element, ordered=True):
    """The position of a response among all responses to a watcher, over all of its streams."""


watch = Specification(
    "watch",
    "etcd's watches deliver events in order, once, without gaps, and a whole revision at a time; a client can resume them,"
    " also from a progress notification.",
    (Member, Watcher, Key, Revision, Place),
    universes=(
        {"member": 1, "watcher": 1, "key": 1, "revision": 3, "place": 2},
        {"member": 2, "watcher": 1, "key": 2, "revision": 4, "place": 4},
    ),
    release=Release(
        "etcd",
        caveats=(
            (
                "The proofs assume that a revision changes each key at most once. etcd 3.4 to 3.7 accept some transactions"
                " that change a key twice (etcd#22445)."
            ),
        ),
        unmet=(
            (
                "The proofs assume that a compaction to a revision keeps a deletion made at that revision. Releases without"
                " the fix of etcd#18089, such as 3.4.16, remove it, and a watch misses it."
            ),
            (
                "The proofs assume that a progress notification keeps its place among the events of its stream. Releases"
                " without the fix of etcd#15220, such as 3.4.23 and 3.5.2, can send it before earlier events, or after later"
                " ones."
            ),
        ),
    ),
)

HISTORY = Hypothesis("final_revisions", "the changes of a finished revision are final", like=("mvcc.committed_changes_stay",))
FIFO = Hypothesis("ordered_streams", "until it breaks, a stream delivers the responses in the order in which they were sent")
PROGRESS = Hypothesis(
    "ordered_progress",
    "a progress notification keeps its place among the events, as it does since the fix of etcd#15220",
    unmet=True,
    fixed_in=("etcd 3.4.31", "etcd 3.5.13"),  # kube-apiserver trusts progress from these on (storage/feature).
)
After = Callable[[Any], Any]

# ---- rigid symbols

revision_0 = watch.constant("revision_0", Revision, "the revision of the empty store")
place_0 = watch.constant("place_0", Place, "before all responses")
event = watch.relation("event", Revision, Key, rigid=True, says="the revision changes the key")
passes = watch.relation(
    "passes", Watcher, Revision, Key, rigid=True, says="the change is in the watcher's range, and passes its filters"
)
start_revision = watch.function(
    "start_revision", Watcher, to=Revision, rigid=True, says="the first revision that the client wants"
)

watch.axiom("revision_0_is_first", forall(Revision, lambda r: revision_0 <= r), "revision_0 is the lowest revision")
watch.axiom("place_0_is_first", forall(Place, lambda i: place_0 <= i), "place_0 is the lowest position")

# ---- members

current_revision = watch.function("current_revision", Member, to=Revision, says="the last revision that the member has applied")
compact_revision = watch.function(
    "compact_revision", Member, to=Revision, says="a watch that starts before this revision is canceled"
)
removed = watch.relation("removed", Member, Revision, Key, says="the member has removed the record of the change")

# ---- watchers at their members

served_by = watch.function("served_by", Watcher, to=Member, says="the member at the other end of the stream")
# These four exclude each other. They are no enumeration, because users' traces name the relations.
synced = watch.relation("synced", Watcher, says="it is notified of each revision when the member applies it")
unsynced = watch.relation("unsynced", Watcher, says="it is behind, and reads the history")
victim = watch.relation(
    "victim", Watcher, says="the watcher is blocked (etcd calls it a victim): its last response waits for room in the channel"
)
canceled = watch.relation("canceled", Watcher, says="its revision was reported as compacted")
min_revision = watch.function(
    "min_revision", Watcher, to=Revision, says="all events before this revision were sent, or are pending"
)
pending = watch.relation("pending", Watcher, Revision, Key, says="the event is in the waiting response of a blocked watcher")

# ---- streams

full = watch.relation("full", Watcher, says="the channel is full")
on_stream = watch.relation("on_stream", Watcher, Place, says="the response is in flight")
carries = watch.relation("carries", Watcher, Place, Revision, Key, says="the response carries this event")
progress_at = watch.relation(
    "progress_at", Watcher, Place, Revision, says="the response is a progress notification of this revision"
)
last_place = watch.function("last_place", Watcher, to=Place, says="the position of the last response that was sent to it")

# ---- clients

next_revision = watch.function("next_revision", Watcher, to=Revision, says="the revision from which the client resumes")

# ---- history

received = watch.relation("received", Watcher, Place, ghost=True, says="the client has received the response")
got = watch.relation("got", Watcher, Revision, Key, ghost=True, says="the client has received the event")
told_progress = watch.relation(
    "told_progress", Watcher, Revision, ghost=True, says="the client has received a progress notification"
)

# ---- definitions


def wanted(w: Watcher, r: Any, k: Key) -> Formula:
    """The change happens, and the watcher wants to see it."""
    return event(r, k) & passes(w, r, k)


def is_open(w: Watcher) -> Formula:
    """A member has the watcher, or has canceled it."""
    return synced(w) | unsynced(w) | victim(w) | canceled(w)


def here(w: Watcher) -> Any:
    """The revision of the watcher's member."""
    return current_revision(served_by(w))


def first_on_stream(w: Watcher, i: Place) -> Formula:
    return on_stream(w, i) & forall(Place, lambda j: on_stream(w, j) >> (i <= j))


# ---- initially

watch.init(
    "members",
    forall(Member, lambda m: (current_revision(m) == revision_0) & (compact_revision(m) == revision_0))
    & forall(Member, Revision, Key, lambda m, r, k: ~removed(m, r, k)),
)
watch.init(
    "watchers",
    forall(Watcher, lambda w: ~is_open(w) & ~full(w) & (next_revision(w) == start_revision(w)))
    & forall(Watcher, Revision, Key, lambda w, r, k: ~pending(w, r, k) & ~got(w, r, k) & ~told_progress(w, r)),
)
watch.init(
    "streams",
    forall(Watcher, Place, lambda w, i: (last_place(w) == place_0) & ~on_stream(w, i) & ~received(w, i))
    & forall(Watcher, Place, Revision, Key, lambda w, i, r, k: ~carries(w, i, r, k) & ~progress_at(w, i, r)),
)

# ---- pictures


@watch.picture(Watcher)
def draw(view: View, w: object) -> str:
    """`synced at m1, min 2, resumes at 1, on stream 1, got 0`."""
    groups = {synced: "synced", unsynced: "unsynced", victim: "victim", canceled: "canceled"}
    group = next((word for symbol, word in groups.items() if view.holds(symbol, w)), "not watching")
    flights = [f"{i}: {drawn_response(view, w, i)}" for i in view.those(on_stream, w)]
    parts = [
        f"{group} at {view.value(served_by, w)}{', full' if view.holds(full, w) else ''}",
        f"from {view.value(start_revision, w)}, min {view.value(min_revision, w)}, resumes at {view.value(next_revision, w)}",
        *([f"on stream {'; '.join(flights)}"] if flights else []),
        *[f"pending {r} {k}" for r, k in view.those(pending, w)],
        *[f"received {i}: {drawn_response(view, w, i)}" for i in view.those(received, w)],
    ]
    return ", ".join(parts)


def drawn_response(view: View, w: object, i: object) -> str:
    """`1 k1, 1 k2`, or `progress 1`."""
    return ", ".join(
        [*(f"{r} {k}" for r, k in view.those(carries, w, i)), *(f"progress {r}" for r in view.those(progress_at, w, i))]
    )


@watch.picture(Member)
def draw_member(view: View, m: object) -> str:
    """`revision 2, compact 1, without 0 k1`."""
    gone = "".join(f", without {r} {k}" for r, k in view.those(removed, m))
    return f"revision {view.value(current_revision, m)}, compact {view.value(compact_revision, m)}{gone}"


@watch.picture(Revision)
def draw_revision(view: View, r: object) -> str:
    """`changes k1, k2`."""
    keys = view.those(event, r)
    return f"changes {', '.join(map(str, keys))}" if keys else ""
