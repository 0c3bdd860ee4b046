"""What members, watchers, streams and clients do, and the bugs of older releases."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.logic import (
    ANY,
    Action,
    Formula,
    Relation,
    exists,
    forall,
    ite,
)
from kubeproof.models.mvcc import DELETIONS_KEPT, Key, Revision, next_to
from kubeproof.models.watch.state import (
    PROGRESS,
    Member,
    Place,
    Watcher,
    canceled,
    carries,
    compact_revision,
    current_revision,
    first_on_stream,
    full,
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
    synced,
    told_progress,
    unsynced,
    victim,
    wanted,
    watch,
)

# ---- members


def send(do: Action, to: Callable[[Any], Formula], i: Place) -> None:
    """Responses get a place after everything that was sent to these watchers."""
    do.require(forall(Watcher, lambda y: to(y) >> (last_place(y) < i)), "new_place")
    do.set(last_place, lambda y: ite(to(y), i, last_place(y)))


@watch.action
def apply(do: Action, m: Member, r: Revision, n: Revision, i: Place) -> None:
    """A member applies a revision, and notifies its synced watchers; those with a full channel become victims."""
    do.require(next_to(current_revision(m), r), "next_revision")
    do.require(next_to(r, n), "behind_revision")
    send(do, lambda w: synced(w) & (served_by(w) == m), i)

    def notified(w: Watcher) -> Formula:
        here_and_in_step = synced(w) & (served_by(w) == m) & (min_revision(w) <= r)
        return here_and_in_step & exists(Key, lambda k: wanted(w, r, k))

    def in_response(w: Watcher, s: Revision, k: Key) -> Formula:
        return notified(w) & (s == r) & wanted(w, r, k)

    do.assign(current_revision, (m,), r)
    do.set(on_stream, lambda w, j: on_stream(w, j) | (notified(w) & ~full(w) & (j == i)))
    do.set(carries, lambda w, j, s, k: carries(w, j, s, k) | (in_response(w, s, k) & ~full(w) & (j == i)))
    do.set(pending, lambda w, s, k: pending(w, s, k) | (in_response(w, s, k) & full(w)))
    do.set(victim, lambda w: victim(w) | (notified(w) & full(w)))
    do.set(synced, lambda w: synced(w) & ~(notified(w) & full(w)))
    do.set(min_revision, lambda w: ite(notified(w), n, min_revision(w)))


@watch.action
def compact(do: Action, m: Member, r: Revision) -> None:
    """A member compacts."""
    do.require(compact_revision(m) < r, "not_compacted")
    do.require(r <= current_revision(m), "not_future")
    do.assign(compact_revision, (m,), r)


@watch.action
def compact_remove(do: Action, m: Member, r: Revision, k: Key) -> None:
    """A member removes the record of a change that is older than the compact revision."""
    do.require(r < compact_revision(m), "before_compact_revision")
    do.add(removed, m, r, k)


@watch.action
def restore_snapshot(do: Action, m: Member, n: Member) -> None:
    """A member that lags behind gets the store of another one; its synced watchers have missed the revisions in between."""
    do.require(current_revision(m) < current_revision(n), "newer")
    do.assign(current_revision, (m,), current_revision(n))
    do.assign(compact_revision, (m,), compact_revision(n))
    do.set(removed, lambda x, r, k: ite(x == m, removed(n, r, k), removed(x, r, k)))
    do.set(unsynced, lambda w: unsynced(w) | (synced(w) & (served_by(w) == m)))
    do.set(synced, lambda w: synced(w) & (served_by(w) != m))


def end_streams(do: Action, ends: Callable[[Any], Formula]) -> None:
    """Streams end, with all responses in flight, and the member drops the watchers."""

    def forget(group: Relation) -> None:
        do.set(group, lambda w: group(w) & ~ends(w))

    for each in (synced, unsynced, victim, full):
        forget(each)
    do.set(on_stream, lambda w, i: on_stream(w, i) & ~ends(w))
    do.set(pending, lambda w, r, k: pending(w, r, k) & ~ends(w))


@watch.action
def restart(do: Action, m: Member, r: Revision) -> None:
    """A member crashes and restarts from its stored state, which is not older than its last compaction."""
    do.require(compact_revision(m) <= r, "stored_compaction")
    do.require(r <= current_revision(m), "stored")
    do.assign(current_revision, (m,), r)
    end_streams(do, lambda w: (served_by(w) == m) & ~canceled(w))


# ---- watchers


@watch.action
def watch_create(do: Action, w: Watcher, m: Member) -> None:
    """A client opens its first or next stream; the watcher waits for a future revision."""
    do.require(~is_open(w), "not_watching")
    do.assign(served_by, (w,), m)
    do.assign(min_revision, (w,), next_revision(w))
    do.set(synced, lambda x: synced(x) | ((x == w) & (current_revision(m) < next_revision(w))))
    do.set(unsynced, lambda x: unsynced(x) | ((x == w) & (next_revision(w) <= current_revision(m))))


def from_history(do: Action, w: Watcher) -> None:
    """The member reads the history for a watcher that is behind. The history from its revision on must be complete."""
    do.require(unsynced(w), "unsynced")
    do.require(compact_revision(served_by(w)) <= min_revision(w), "not_compacted")


def in_history(w: Watcher, r: Revision, k: Key) -> Formula:
    """The member has a record of the event, which was not sent to the watcher yet."""
    return wanted(w, r, k) & ~removed(served_by(w), r, k) & (min_revision(w) <= r)


@watch.action
def sync(do: Action, w: Watcher, r: Revision, n: Revision, i: Place) -> None:
    """A watcher that is behind gets all events up to some revision in one response, and is synced if that is the current one."""
    from_history(do, w)
    do.require(r <= here(w), "not_future")
    do.require(exists(Revision, Key, lambda s, k: in_history(w, s, k) & (s <= r)), "has_events")
    do.require(next_to(r, n), "behind_revision")
    send(do, lambda x: x == w, i)

    def in_response(x: Watcher, s: Revision, k: Key) -> Formula:
        return (x == w) & in_history(w, s, k) & (s <= r)

    do.set(on_stream, lambda x, j: on_stream(x, j) | ((x == w) & ~full(w) & (j == i)))
    do.set(carries, lambda x, j, s, k: carries(x, j, s, k) | (in_response(x, s, k) & ~full(w) & (j == i)))
    do.set(pending, lambda x, s, k: pending(x, s, k) | (in_response(x, s, k) & full(w)))
    do.set(victim, lambda x: victim(x) | ((x == w) & full(w)))
    do.set(synced, lambda x: synced(x) | ((x == w) & ~full(w) & (r == here(w))))
    do.set(unsynced, lambda x: unsynced(x) & ~((x == w) & (full(w) | (r == here(w)))))
    do.assign(min_revision, (w,), n)


@watch.action
def sync_nothing(do: Action, w: Watcher, n: Revision) -> None:
    """The history has no events for a watcher that is behind: it is synced."""
    from_history(do, w)
    do.require(min_revision(w) <= here(w), "is_behind")
    do.require(forall(Revision, Key, lambda r, k: in_history(w, r, k) >> (here(w) < r)), "has_no_events")
    do.require(next_to(here(w), n), "behind_revision")
    do.remove(unsynced, w)
    do.add(synced, w)
    do.assign(min_revision, (w,), n)


@watch.action
def sync_future(do: Action, w: Watcher) -> None:
    """A watcher of a future revision stays after a snapshot, and still waits for that revision (etcd#20221)."""
    do.require(unsynced(w), "unsynced")
    do.require(here(w) < min_revision(w), "future")
    do.remove(unsynced, w)
    do.add(synced, w)


@watch.action
def skip_hidden(do: Action, w: Watcher, n: Revision) -> None:
    """Events that a watcher's filters hide count as sent."""
    do.require(min_revision(w) <= n, "forward")
    do.require(forall(Revision, Key, lambda r, k: (wanted(w, r, k) & (min_revision(w) <= r)) >> (n <= r)), "hidden")
    do.assign(min_revision, (w,), n)


@watch.action
def retry_victim(do: Action, w: Watcher, i: Place) -> None:
    """There is capacity for the response of a victim, which becomes unsynced if it is behind, else synced."""
    do.require(victim(w), "victim")
    do.require(~full(w), "has_room")
    send(do, lambda x: x == w, i)
    do.add(on_stream, w, i)
    do.set(carries, lambda x, j, r, k: carries(x, j, r, k) | ((x == w) & (j == i) & pending(w, r, k)))
    do.remove(pending, w, ANY, ANY)
    do.remove(victim, w)
    do.set(unsynced, lambda x: unsynced(x) | ((x == w) & (min_revision(w) <= here(w))))
    do.set(synced, lambda x: synced(x) | ((x == w) & (here(w) < min_revision(w))))


@watch.action
def send_progress(do: Action, w: Watcher, i: Place) -> None:
    """A synced watcher is notified of the current revision, after everything that is on its stream (etcd#15220)."""
    do.require(synced(w), "synced")
    do.require(~full(w), "has_room")
    send(do, lambda x: x == w, i)
    do.add(on_stream, w, i)
    do.add(progress_at, w, i, here(w))


@watch.action
def cancel_compacted(do: Action, w: Watcher) -> None:
    """A watcher behind the compact revision is canceled."""
    do.require(unsynced(w), "unsynced")
    do.require(min_revision(w) < compact_revision(served_by(w)), "compacted")
    do.require(~full(w), "has_room")
    do.remove(unsynced, w)
    do.add(canceled, w)


# ---- streams and clients


@watch.action
def stall(do: Action, w: Watcher) -> None:
    """The client does not read, and the channel is full."""
    do.add(full, w)


@watch.action
def make_room(do: Action, w: Watcher) -> None:
    """There is capacity again: other watches share the stream, and the client has received their responses."""
    do.remove(full, w)


def receive(do: Action, w: Watcher, i: Place) -> None:
    do.require(first_on_stream(w, i), "in_order")
    do.remove(on_stream, w, i)
    do.remove(full, w)
    do.add(received, w, i)


@watch.action
def receive_events(do: Action, w: Watcher, i: Place, r: Revision, n: Revision) -> None:
    """A client receives a response, and will resume after its last revision."""
    receive(do, w, i)
    do.require(exists(Key, lambda k: carries(w, i, r, k)), "has_events")
    do.require(forall(Revision, Key, lambda s, k: carries(w, i, s, k) >> (s <= r)), "last_revision")
    do.require(next_to(r, n), "behind_revision")
    do.set(got, lambda x, s, k: got(x, s, k) | ((x == w) & carries(w, i, s, k)))
    do.assign(next_revision, (w,), n)


@watch.action
def receive_progress(do: Action, w: Watcher, i: Place, r: Revision, n: Revision) -> None:
    """A client receives a progress notification, and will resume after its revision, unless it knows a later one already."""
    receive(do, w, i)
    do.require(progress_at(w, i, r), "is_progress")
    do.require(next_to(r, n), "behind_revision")
    do.add(told_progress, w, r)
    do.assign(next_revision, (w,), ite(next_revision(w) <= n, n, next_revision(w)))


@watch.action
def stream_ends(do: Action, w: Watcher) -> None:
    """A stream ends: the connection breaks, or the client cancels the watch."""
    do.require(~canceled(w), "not_canceled")
    end_streams(do, lambda x: x == w)


watch.assume_guards("compact_remove.before_compact_revision")

# ---- bugs of older releases


@watch.action
def compact_remove_deletion(do: Action, m: Member, k: Key) -> None:
    """A member removes the record of a deletion at the compact revision itself (etcd#18089)."""
    do.violate(DELETIONS_KEPT)
    do.add(removed, m, compact_revision(m), k)


@watch.action
def send_progress_at_once(do: Action, w: Watcher, n: Revision) -> None:
    """A progress notification overtakes the responses on the stream (etcd#15220)."""
    do.violate(PROGRESS)
    do.require(is_open(w), "is_open")
    do.require(next_to(here(w), n), "behind_revision")
    do.add(told_progress, w, here(w))
    do.assign(next_revision, (w,), ite(next_revision(w) <= n, n, next_revision(w)))
