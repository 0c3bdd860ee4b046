"""Runs that test the specification of watches: what must be possible, and what each guard and property prevents."""

from collections.abc import Callable, Mapping
from typing import Any

from kubeproof.models.logic import (
    TRUE,
    Action,
    Formula,
    exists,
    forall,
    iff,
    ite,
)
from kubeproof.models.logic.specification import Script
from kubeproof.models.mvcc import DELETIONS_KEPT, Key, Revision, next_to
from kubeproof.models.watch.actions import from_history, in_history, receive, send
from kubeproof.models.watch.state import (
    PROGRESS,
    Member,
    Place,
    Watcher,
    canceled,
    carries,
    compact_revision,
    current_revision,
    event,
    full,
    got,
    here,
    min_revision,
    next_revision,
    on_stream,
    passes,
    removed,
    revision_0,
    served_by,
    start_revision,
    synced,
    told_progress,
    unsynced,
    wanted,
    watch,
)

# ---- witnesses

Calls = list[str | tuple[str, Mapping[str, int]]]

one = {"member": 1, "watcher": 1, "key": 1, "revision": 5, "place": 7}
"""One watcher of one key at one member."""
two = {**one, "member": 2}

each_changes = forall(Revision, Key, Watcher, lambda r, k, w: iff(event(r, k), r != revision_0) & passes(w, r, k))


def starts_at(number: int) -> Formula:
    """All watchers start at the revision of this number, and each revision has an event for them."""

    def is_number(r: Any, number: int) -> Formula:
        return r == revision_0 if number == 0 else exists(Revision, lambda s: is_number(s, number - 1) & next_to(s, r))

    return each_changes & forall(Watcher, lambda w: is_number(start_revision(w), number))


def applies(*revisions: int, m: int = 0) -> Calls:
    """A member applies these revisions."""
    return [("apply", {"m": m, "r": r}) for r in revisions]


def got_events(count: int) -> Formula:
    """Some watcher has received events of at least this many revisions."""

    def after(w: Watcher, r: Any, count: int) -> Formula:
        if count == 0:
            return TRUE
        return exists(Revision, Key, lambda s, k: (r < s) & got(w, s, k) & after(w, s, count - 1))

    return exists(Watcher, lambda w: after(w, revision_0, count))


watch.sometimes(
    "catches_up",
    "A watcher from a past revision reads the missed events in two batches, then gets new ones.",
    Script(
        (
            *[*applies(1, 2), "watch_create", ("sync", {"r": 1}), ("sync", {"r": 2}), *applies(3)],
            *["receive_events", "receive_events", "receive_events"],
        ),
        one,
        starts_at(1),
    ),
    got_events(3),
)
watch.sometimes(
    "victim",
    "A slow watcher becomes a victim, and gets its response and the events since.",
    Script(
        (
            *["watch_create", *applies(1), "stall", *applies(2), *applies(3), "receive_events", "retry_victim"],
            *["sync", "send_progress", "receive_events", "receive_events", "receive_progress"],
        ),
        one,
        starts_at(1),
    ),
    got_events(3) & exists(Watcher, Revision, lambda w, r: told_progress(w, r)),
)
watch.sometimes(
    "resumes_elsewhere",
    "A stream breaks with a response in flight, and the client resumes at a member that lags behind.",
    Script(
        (
            *[("watch_create", {"m": 0}), *applies(1, 2), "receive_events", "stream_ends"],
            *[("watch_create", {"m": 1}), *applies(1, m=1), ("restore_snapshot", {"m": 1}), "sync", "receive_events"],
        ),
        two,
        starts_at(1),
    ),
    got_events(2),
)
watch.sometimes(
    "future_revision_through_snapshot",
    "A watcher of a future revision stays after a snapshot of an earlier one.",
    Script(
        (
            *[*applies(1), ("watch_create", {"m": 1}), ("restore_snapshot", {"m": 1}), "sync_future"],
            *[*applies(2, m=1), "receive_events"],
        ),
        two,
        starts_at(2),
    ),
    got_events(1) & forall(Watcher, Revision, Key, lambda w, r, k: got(w, r, k) >> (start_revision(w) <= r)),
)
watch.sometimes(
    "compacted",
    "A watcher that is behind the compact revision is canceled.",
    Script((*applies(1, 2), "watch_create", ("compact", {"r": 2}), "compact_remove", "cancel_compacted"), one, starts_at(1)),
    exists(Watcher, lambda w: canceled(w)),
)

# ---- mutants


def apply_without_min_revision(do: Action, m: Member, r: Revision, i: Place) -> None:
    """A member notifies its synced watchers of a revision, but does not advance their `min_revision`."""
    do.require(next_to(current_revision(m), r), "next_revision")
    send(do, lambda w: synced(w) & (served_by(w) == m), i)

    def told(w: Watcher) -> Formula:
        return synced(w) & (served_by(w) == m) & (min_revision(w) <= r) & ~full(w) & exists(Key, lambda k: wanted(w, r, k))

    do.assign(current_revision, (m,), r)
    do.set(on_stream, lambda w, j: on_stream(w, j) | (told(w) & (j == i)))
    do.set(carries, lambda w, j, s, k: carries(w, j, s, k) | (told(w) & (j == i) & (s == r) & wanted(w, r, k)))


def send_operation(do: Action, w: Watcher, r: Revision, k: Key, i: Place) -> None:
    """A synced watcher gets one operation of a transaction that has not ended."""
    do.require(synced(w), "synced")
    do.require(next_to(here(w), r), "next_revision")
    do.require(min_revision(w) <= r, "not_sent")
    do.require(wanted(w, r, k), "wanted")
    send(do, lambda x: x == w, i)
    do.add(on_stream, w, i)
    do.add(carries, w, i, r, k)


def sync_with_future_as_past(do: Action, w: Watcher, n: Revision) -> None:
    """A watcher of a future revision is treated like all that are behind: it is synced from the next revision on."""
    do.require(unsynced(w), "unsynced")
    do.require(here(w) < min_revision(w), "future")
    do.require(next_to(here(w), n), "behind_revision")
    do.remove(unsynced, w)
    do.add(synced, w)
    do.assign(min_revision, (w,), n)


def restore_snapshot_quietly(do: Action, m: Member, n: Member) -> None:
    """A member that lags behind gets the store of another one, and its synced watchers continue as if nothing had happened."""
    do.require(current_revision(m) < current_revision(n), "newer")
    do.assign(current_revision, (m,), current_revision(n))
    do.assign(compact_revision, (m,), compact_revision(n))
    do.set(removed, lambda x, r, k: ite(x == m, removed(n, r, k), removed(x, r, k)))


def sync_part_of_revision(do: Action, w: Watcher, r: Revision, k: Key, i: Place) -> None:
    """A response ends when it is large enough, even within a revision."""
    from_history(do, w)
    do.require(r == min_revision(w), "is_behind")
    do.require(r <= here(w), "not_future")
    do.require(in_history(w, r, k), "has_events")
    do.require(~full(w), "has_room")
    send(do, lambda x: x == w, i)
    do.add(on_stream, w, i)
    do.add(carries, w, i, r, k)


watch.mutant(
    "etcd_15220",
    "Progress notifications do not wait for the events that are on the stream.",
    breaks="bookmarkable",
    without=[PROGRESS],
    script=Script(("watch_create", *applies(1), "send_progress_at_once"), one, starts_at(1)),
)
watch.needs(
    PROGRESS,
    "A progress notification overtakes an event. The stream breaks, and the client resumes after that event.",
    breaks=("resumable", "reliable"),
    script=Script(
        ("watch_create", *applies(1), "send_progress_at_once", "stream_ends", "watch_create", *applies(2), "receive_events"),
        one,
        starts_at(1),
    ),
)
watch.needs(
    DELETIONS_KEPT,
    "A revision deletes one key and puts another. After a compaction to it, a watch gets only the put, and then its progress.",
    breaks=("resumable", "reliable", "atomic", "bookmarkable"),
    script=Script(
        (
            *(*applies(1), "compact", "compact_remove_deletion", "watch_create", "sync", "receive_events"),
            *("send_progress", "receive_progress"),
        ),
        {**one, "key": 2},
        starts_at(1),
    ),
)
watch.never(
    "progress_while_behind",
    "A watcher that is behind is notified of the current revision.",
    breaks="bookmarkable",
    without=["send_progress.synced"],
    script=Script((*applies(1), "watch_create", "send_progress", "receive_progress"), one, starts_at(1)),
)
watch.mutant(
    "etcd_15271",
    "Notifications do not advance a synced watcher's revision, and after a snapshot it reads the same events again.",
    breaks="unique",
    actions=[apply_without_min_revision],
    script=Script(
        (
            *[
                *applies(1, 2, m=0),
                ("watch_create", {"m": 1}),
                ("apply_without_min_revision", {"m": 1, "r": 1}),
                "receive_events",
            ],
            *[("restore_snapshot", {"m": 1}), ("sync", {"r": 1}), ("receive_events", {})],
        ),
        two,
        starts_at(1),
    ),
)
watch.mutant(
    "etcd_8411",
    "After a snapshot synced watchers continue with the next revision: they miss the events in the snapshot.",
    breaks="reliable",
    actions=[restore_snapshot_quietly],
    script=Script(
        (
            *[*applies(1), ("watch_create", {"m": 1}), ("restore_snapshot_quietly", {"m": 1}), *applies(2, m=1)],
            "receive_events",
        ),
        two,
        starts_at(1),
    ),
)
watch.mutant(
    "etcd_17247",
    "An event of a transaction with several operations is sent with the first of them, and again with all.",
    breaks="unique",
    actions=[send_operation],
    script=Script(("watch_create", "send_operation", *applies(1), "receive_events", "receive_events"), one, starts_at(1)),
)
watch.never(
    "etcd_17529",
    "A watcher that has starved continues from the compact revision, as if no event were missing.",
    breaks="reliable",
    without=["sync.not_compacted"],
    script=Script(
        (
            *applies(1, 2),
            "watch_create",
            ("compact", {"r": 2}),
            ("compact_remove", {"r": 1}),
            ("sync", {"r": 2}),
            "receive_events",
        ),
        one,
        starts_at(1),
    ),
)
watch.never(
    "etcd_18089",
    "A compaction removes the tombstone at its own revision: a watcher from there misses the deletion.",
    breaks="reliable",
    without=["compact_remove.before_compact_revision"],
    script=Script(
        (
            *[*applies(1), ("compact", {"r": 1}), ("compact_remove", {"r": 1}), "watch_create", "sync_nothing"],
            *[*applies(2), "receive_events"],
        ),
        one,
        starts_at(1),
    ),
)
watch.mutant(
    "etcd_20221",
    "A watcher of a future revision gets earlier events after a snapshot.",
    breaks="from_start_revision",
    actions=[sync_with_future_as_past],
    script=Script(
        (
            *[*applies(1), ("watch_create", {"m": 1}), ("restore_snapshot", {"m": 1}), "sync_with_future_as_past"],
            *[*applies(2, m=1), "receive_events"],
        ),
        two,
        starts_at(3),
    ),
)
watch.mutant(
    "response_within_revision",
    "A response is split within a revision.",
    breaks="atomic",
    actions=[sync_part_of_revision],
)
watch.never(
    "response_overtakes",
    "A client receives the second revision, and then the first.",
    breaks="ordered",
    without=["receive_events.in_order"],
    script=Script(
        ("watch_create", *applies(1, 2), ("receive_events", {"r": 2}), ("receive_events", {"r": 1})), one, starts_at(1)
    ),
)
watch.never(
    "event_after_resumption",
    "A client receives an event, resumes on another stream, and receives it again.",
    breaks="unique",
    forgets=["receive_events.next_revision"],
    script=Script(
        ("watch_create", *applies(1), "receive_events", "stream_ends", "watch_create", "sync", "receive_events"),
        one,
        starts_at(1),
    ),
)
watch.never(
    "resumes_after_a_lost_event",
    "A client receives the second revision, and the first is lost with its stream.",
    breaks="resumable",
    without=["receive_events.in_order"],
    script=Script(("watch_create", *applies(1, 2), ("receive_events", {"r": 2}), "stream_ends"), one, starts_at(1)),
)
watch.never(
    "half_a_revision",
    "A revision changes two keys. One of its records is compacted, and the response has only the other.",
    breaks="atomic",
    without=["compact_remove.before_compact_revision"],
    script=Script(
        (*applies(1), "compact", ("compact_remove", {"r": 1}), "watch_create", "sync"), {**one, "key": 2}, starts_at(1)
    ),
)
watch.never(
    "event_before_the_start",
    "A watch from the second revision receives the first.",
    breaks="from_start_revision",
    forgets=["watch_create.min_revision"],
    script=Script(("watch_create", *applies(1), "receive_events"), one, starts_at(2)),
)
watch.never(
    "event_of_the_future",
    "A member that has applied one revision sends the events of two.",
    breaks="only_what_has_happened",
    without=["sync.not_future"],
    script=Script((*applies(1), "watch_create", ("sync", {"r": 2})), one, starts_at(1)),
)
watch.never(
    "canceled_without_compaction",
    "A watch is canceled, although nothing was compacted.",
    breaks="canceled_only_if_compacted",
    without=["cancel_compacted.compacted"],
    script=Script((*applies(1), "watch_create", "cancel_compacted"), one, starts_at(1)),
)


def drop_filters() -> Callable[..., None]:
    """Return an action that replaces `sync`, and so has its name."""

    def sync(do: Action, w: Watcher, r: Revision, n: Revision, i: Place) -> None:
        """A watcher that is behind gets an event for every key, whatever has changed and whatever its filters are."""
        from_history(do, w)
        do.require((r == here(w)) & next_to(r, n), "behind_revision")
        send(do, lambda x: x == w, i)
        do.add(on_stream, w, i)
        do.set(carries, lambda x, j, s, k: carries(x, j, s, k) | ((x == w) & (j == i) & (s == r)))

    return sync


watch.never(
    "filters_are_ignored",
    "A client whose filters pass nothing receives an event.",
    breaks="only_what_is_wanted",
    actions=[drop_filters()],
    script=Script((*applies(1), "watch_create", "sync", "receive_events"), one, ~exists(Watcher, Revision, Key, passes)),
)

# ---- runs of the liveness theorem

small = {**one, "revision": 3, "place": 4}
blocked = ("watch_create", "stall", *applies(1), "make_room")

watch.admits(
    "delivery_to_a_victim",
    "The channel is full when an event occurs, and the client receives it later.",
    Script((*blocked, "retry_victim", "receive_events"), small),
    "events_are_delivered",
)
watch.never(
    "victim_is_dropped",
    "The response of a victim is never put on its stream, and no later event reveals the gap.",
    breaks="events_are_delivered",
    forgets=["retry_victim.on_stream"],
    script=Script((*blocked, "retry_victim"), small),
)
watch.never(
    "compaction_is_not_reported",
    "A watcher behind the compact revision is dropped without a response, and its client resumes it forever.",
    breaks="events_are_delivered",
    forgets=["cancel_compacted.canceled"],
    script=Script((*applies(1, 2), "compact"), {**small, "revision": 4}, cycle=["watch_create", "cancel_compacted"]),
)

pair = {**one, "watcher": 2, "revision": 4, "place": 3}
other_receives_first = ("watch_create", "watch_create", *applies(1, 2), ("receive_events", {"w": 1, "r": 1}))
receives_backwards = (("receive_events", {"w": 0, "r": 2}), ("receive_events", {"w": 0, "r": 1}))

watch.never(
    "revision_arrives_again",
    "A client receives a revision, resumes on another stream, and receives it again in place of a later one.",
    breaks="ordered",
    forgets=["receive_events.next_revision"],
    script=Script(
        ("watch_create", *applies(1), "receive_events", "stream_ends", "watch_create", "sync", "receive_events"),
        small,
        starts_at(1),
    ),
)
watch.never(
    "one_of_two_receives_backwards",
    "One client receives the first revision. Another one receives the second, and then the first.",
    breaks="ordered",
    without=["receive_events.in_order"],
    script=Script((*other_receives_first, *receives_backwards), pair, starts_at(1)),
)
watch.never(
    "backwards_after_progress_elsewhere",
    "One client gets a progress notification. A client of another member receives the second revision, and then the first.",
    breaks="ordered",
    without=["receive_events.in_order"],
    script=Script(
        (
            *(("watch_create", {"w": 1, "m": 1}), "send_progress", "receive_progress"),
            *(("watch_create", {"w": 0, "m": 0}), *applies(1, 2), *receives_backwards),
        ),
        {**pair, "member": 2},
        starts_at(1),
    ),
)
watch.never(
    "one_of_two_misses_an_event",
    "One client receives the first revision, and another one only the second.",
    breaks="resumable",
    without=["receive_events.in_order"],
    script=Script((*other_receives_first, ("receive_events", {"w": 0, "r": 2})), pair, starts_at(1)),
)
watch.never(
    "event_of_same_revision_is_missed",
    "A revision changes two keys, and a client receives only one of the events.",
    breaks="reliable",
    without=["compact_remove.before_compact_revision"],
    script=Script(
        (*applies(1), "compact", ("compact_remove", {"r": 1}), "watch_create", "sync", "receive_events"),
        {**small, "key": 2},
        starts_at(1),
    ),
)
watch.never(
    "filtered_event_is_sent",
    "A member sends an event to a client whose filters pass nothing.",
    breaks="only_what_is_wanted",
    actions=[drop_filters()],
    script=Script(
        (*applies(1), "watch_create", "sync"),
        small,
        ~exists(Watcher, Revision, Key, passes),
        exists(Watcher, Place, Revision, Key, carries),
    ),
)
watch.never(
    "canceled_at_compact_revision",
    "A watch from the compact revision itself is canceled.",
    breaks="canceled_only_if_compacted",
    without=["cancel_compacted.compacted"],
    script=Script((*applies(1), "compact", "watch_create", "cancel_compacted"), small, starts_at(1)),
)
watch.never(
    "event_is_sent_twice",
    "A member sends an event twice on one stream, and the client receives both.",
    breaks="unique",
    forgets=["sync.min_revision"],
    script=Script(
        (*applies(1, 2), "watch_create", ("sync", {"r": 1}), ("sync", {"r": 1}), "receive_events", "receive_events"),
        {**small, "revision": 4},
        starts_at(1),
    ),
)
watch.never(
    "event_is_invented",
    "A client receives an event, although no key has changed.",
    breaks="only_what_is_wanted",
    actions=[drop_filters()],
    script=Script((*applies(1), "watch_create", "sync", "receive_events"), small, ~exists(Revision, Key, event)),
)


def invent_events() -> Callable[..., None]:
    """Return an action that replaces `receive_events`, and so has its name."""

    def receive_events(do: Action, w: Watcher, i: Place, r: Revision, n: Revision) -> None:
        """A client takes a response for a change of every key."""
        receive(do, w, i)
        do.set(got, lambda x, s, k: got(x, s, k) | ((x == w) & (s == r)))
        do.assign(next_revision, (w,), n)

    return receive_events


watch.never(
    "client_invents_event",
    "A member sends the right events, and the client reports one more, which has not happened.",
    breaks="only_what_is_wanted",
    actions=[invent_events()],
    script=Script(
        (*applies(1), "watch_create", "sync", "receive_events"),
        small,
        ends=exists(Watcher, Revision, Key, lambda w, r, k: got(w, r, k) & ~event(r, k)),
    ),
)

# ---- guards that are redundant for safety

for guard, because in {
    "restart.stored": "a member that has applied more has the same history; only liveness needs it",
    "send_progress_at_once.is_open": "the claims about progress exclude this action",
    "send_progress_at_once.behind_revision": "the claims about progress exclude this action",
    "retry_victim.has_room": "a watcher with a full channel waits; an unbounded queue would be safe",
    "send_progress.has_room": "a watcher with a full channel waits; an unbounded queue would be safe",
    "cancel_compacted.has_room": "a watcher with a full channel waits; an unbounded queue would be safe",
}.items():
    watch.needs_not(guard, because)
