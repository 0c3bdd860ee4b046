"""The lemmas about sent and unsent events, and then the promised properties that they prove."""

from kubeproof.models.logic import (
    Formula,
    exists,
)
from kubeproof.models.mvcc import DELETIONS_KEPT, GUARANTEES, SIMPLE_TRANSACTIONS, Key, Revision
from kubeproof.models.watch.state import (
    FIFO,
    HISTORY,
    PROGRESS,
    After,
    Member,
    Place,
    Watcher,
    canceled,
    carries,
    compact_revision,
    current_revision,
    got,
    here,
    is_open,
    last_place,
    min_revision,
    next_revision,
    on_stream,
    pending,
    progress_at,
    received,
    removed,
    served_by,
    start_revision,
    synced,
    told_progress,
    unsynced,
    victim,
    wanted,
    watch,
)

# ---- invariants: members, watchers, places


@watch.invariant
def removed_is_compacted(m: Member, r: Revision, k: Key) -> Formula:
    return (removed(m, r, k) >> (r <= compact_revision(m))) & (compact_revision(m) <= current_revision(m))


@watch.invariant(assumes=(DELETIONS_KEPT,))
def compact_revision_is_kept(m: Member, k: Key) -> Formula:
    return ~removed(m, compact_revision(m), k)


@watch.invariant
def one_group(w: Watcher) -> Formula:
    """A watcher is in at most one of the states synced, unsynced, victim and canceled."""
    no_two = ~(synced(w) & (unsynced(w) | victim(w) | canceled(w)))
    return no_two & ~(unsynced(w) & (victim(w) | canceled(w))) & ~(victim(w) & canceled(w))


@watch.invariant
def only_open_streams(w: Watcher, i: Place, r: Revision, k: Key) -> Formula:
    return (on_stream(w, i) >> is_open(w)) & (pending(w, r, k) >> (victim(w) & wanted(w, r, k)))


@watch.invariant
def places_are_used_once(w: Watcher, i: Place, r: Revision, k: Key) -> Formula:
    used = on_stream(w, i) | received(w, i) | carries(w, i, r, k) | progress_at(w, i, r)
    return (used >> (i <= last_place(w))) & ~(on_stream(w, i) & received(w, i))


@watch.invariant
def progress_carries_nothing(w: Watcher, i: Place, p: Revision, r: Revision, k: Key) -> Formula:
    return ~(progress_at(w, i, p) & carries(w, i, r, k))


@watch.invariant
def received_in_order(w: Watcher, i: Place, j: Place) -> Formula:
    return (received(w, i) & on_stream(w, j)) >> (i < j)


# ---- invariants: sent and unsent events


@watch.invariant
def synced_misses_nothing(w: Watcher, r: Revision, k: Key) -> Formula:
    """Events that are still to be sent to a synced watcher are of revisions that its member has not applied."""
    return (synced(w) & wanted(w, r, k) & (min_revision(w) <= r)) >> (here(w) < r)


@watch.invariant(assumes=(PROGRESS,))
def unsent_is_not_received(w: Watcher, r: Revision, k: Key) -> Formula:
    return (is_open(w) & wanted(w, r, k) & (min_revision(w) <= r)) >> (next_revision(w) <= r)


@watch.invariant(assumes=(PROGRESS,))
def sent_is_between(w: Watcher, i: Place, r: Revision, k: Key) -> Formula:
    """Events in flight follow the received ones, and precede the unsent ones."""
    under_way = (on_stream(w, i) & carries(w, i, r, k)) | pending(w, r, k)
    return under_way >> ((next_revision(w) <= r) & (r < min_revision(w)))


@watch.invariant(assumes=(DELETIONS_KEPT, PROGRESS))
def nothing_is_lost_under_way(w: Watcher, r: Revision, k: Key) -> Formula:
    """Every event that was sent and not received is on the stream, or pending."""
    on_its_way = pending(w, r, k) | exists(Place, lambda i: on_stream(w, i) & carries(w, i, r, k))
    return (is_open(w) & wanted(w, r, k) & (next_revision(w) <= r) & (r < min_revision(w))) >> on_its_way


@watch.invariant
def stream_is_ordered(w: Watcher, i: Place, j: Place, r: Revision, k: Key, s: Revision, x: Key) -> Formula:
    sent = on_stream(w, i) & carries(w, i, r, k)
    later = (on_stream(w, j) & carries(w, j, s, x) & (i < j)) | pending(w, s, x)
    return (sent & later) >> (r < s)


@watch.invariant
def progress_is_behind(w: Watcher, i: Place, p: Revision, j: Place, s: Revision, k: Key) -> Formula:
    """Events after a progress notification are newer."""
    later = (on_stream(w, j) & carries(w, j, s, k) & (i < j)) | pending(w, s, k)
    unsent = wanted(w, s, k) & (min_revision(w) <= s)
    return (on_stream(w, i) & progress_at(w, i, p) & (later | unsent)) >> (p < s)


@watch.invariant(assumes=(DELETIONS_KEPT,))
def pending_is_whole(w: Watcher, r: Revision, k: Key, x: Key) -> Formula:
    return (pending(w, r, k) & wanted(w, r, x)) >> pending(w, r, x)


@watch.invariant
def coming_events_are_new(w: Watcher, i: Place, r: Revision, k: Key, s: Revision, x: Key) -> Formula:
    """Events that are unsent or in flight follow the received ones, wherever the client would resume."""
    under_way = (on_stream(w, i) & carries(w, i, r, k)) | pending(w, r, k)
    unsent = is_open(w) & wanted(w, r, k) & (min_revision(w) <= r)
    is_new = (start_revision(w) <= r) & (got(w, s, x) >> (s < r))
    return ((under_way | unsent) >> is_new) & (under_way >> (r < min_revision(w))) & (pending(w, r, k) >> (r <= here(w)))


@watch.invariant
def received_before_next(w: Watcher, i: Place, r: Revision, k: Key) -> Formula:
    got_before = got(w, r, k) >> (r < next_revision(w))
    return got_before & ((received(w, i) & carries(w, i, r, k)) >> got(w, r, k)) & (start_revision(w) <= next_revision(w))


# ---- promised properties


@watch.step(source=GUARANTEES, assumes=(HISTORY, FIFO))
def ordered(w: Watcher, i: Place, r: Revision, k: Key, s: Revision, x: Key, after: After) -> Formula:
    """Events arrive in the order of their revisions, over all streams of a watch."""
    arrives = ~received(w, i) & after(received(w, i)) & carries(w, i, s, x)
    return (got(w, r, k) & arrives) >> (r < s)


@watch.invariant(source=GUARANTEES, assumes=(HISTORY, FIFO, SIMPLE_TRANSACTIONS))
def unique(w: Watcher, i: Place, j: Place, r: Revision, k: Key) -> Formula:
    """No event arrives in two responses of one watch. A client that resumes a watch has to start after the last revision that it
    has received."""
    return (received(w, i) & carries(w, i, r, k) & received(w, j) & carries(w, j, r, k)) >> (i == j)


@watch.invariant(source=GUARANTEES, assumes=(HISTORY, FIFO, DELETIONS_KEPT, PROGRESS))
def resumable(w: Watcher, r: Revision, k: Key) -> Formula:
    """A client has received every event that it wants before the revision from which it resumes."""
    return (wanted(w, r, k) & (start_revision(w) <= r) & (r < next_revision(w))) >> got(w, r, k)


@watch.invariant(source=GUARANTEES, assumes=(HISTORY, FIFO, DELETIONS_KEPT, PROGRESS))
def reliable(w: Watcher, r: Revision, k: Key, s: Revision, x: Key) -> Formula:
    """A client that receives an event has received all earlier ones, back to the start of the watch."""
    return (got(w, s, x) & wanted(w, r, k) & (start_revision(w) <= r) & (r <= s)) >> got(w, r, k)


@watch.invariant(source=GUARANTEES, assumes=(HISTORY, DELETIONS_KEPT))
def atomic(w: Watcher, i: Place, r: Revision, k: Key, x: Key) -> Formula:
    """All events that a watch wants of one revision are in one response. With the option `fragment`, the fragments of a response
    count as one."""
    return (carries(w, i, r, k) & wanted(w, r, x)) >> carries(w, i, r, x)


@watch.invariant(source=GUARANTEES, assumes=(HISTORY, FIFO, DELETIONS_KEPT, PROGRESS))
def bookmarkable(w: Watcher, p: Revision, r: Revision, k: Key) -> Formula:
    """When a client gets a progress notification, it has received all events up to its revision."""
    delivered = (wanted(w, r, k) & (start_revision(w) <= r) & (r <= p)) >> got(w, r, k)
    return told_progress(w, p) >> ((p < next_revision(w)) & delivered)


@watch.invariant(source="etcd#20221, etcd#19487")
def from_start_revision(w: Watcher, r: Revision, k: Key) -> Formula:
    """No event arrives from before the start revision of the watch."""
    return got(w, r, k) >> (start_revision(w) <= r)


@watch.invariant(source="etcd tests/robustness, Filter")
def only_what_is_wanted(w: Watcher, i: Place, r: Revision, k: Key) -> Formula:
    """A client receives only events that have really happened and that pass its filters."""
    return (carries(w, i, r, k) | got(w, r, k)) >> wanted(w, r, k)


@watch.step(source=GUARANTEES, assumes=(HISTORY,))
def only_what_has_happened(w: Watcher, i: Place, r: Revision, k: Key, after: After) -> Formula:
    """A member sends an event only after it has applied the event's revision."""
    return (~carries(w, i, r, k) & after(carries(w, i, r, k))) >> (r <= after(here(w)))


@watch.step(source="etcd rpc.proto, WatchResponse.compact_revision")
def canceled_only_if_compacted(w: Watcher, after: After) -> Formula:
    """A watch is canceled only if its member has compacted beyond the revision from which it would continue."""
    return (~canceled(w) & after(canceled(w))) >> (min_revision(w) < compact_revision(served_by(w)))
