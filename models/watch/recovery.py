"""That a watcher gets its events in the end, unless a compaction overtakes it."""

from kubeproof.models.logic import (
    Formula,
    Liveness,
    exists,
    forall,
    those,
)
from kubeproof.models.mvcc import GUARANTEES, Key, Revision, next_to
from kubeproof.models.watch.state import (
    FIFO,
    HISTORY,
    Member,
    Place,
    Watcher,
    canceled,
    carries,
    compact_revision,
    current_revision,
    first_on_stream,
    full,
    here,
    is_open,
    last_place,
    min_revision,
    next_revision,
    on_stream,
    pending,
    progress_at,
    revision_0,
    served_by,
    unsynced,
    victim,
    wanted,
    watch,
)

# ---- liveness


def ends_at(w: Watcher, i: Place, r: Revision) -> Formula:
    """The response is a progress notification of the revision, or its last events have that revision."""
    is_last = forall(Revision, Key, lambda s, k: carries(w, i, s, k) >> (s <= r))
    return progress_at(w, i, r) | (exists(Key, lambda k: carries(w, i, r, k)) & is_last)


def has_responses(w: Watcher) -> Formula:
    return exists(Place, lambda i: on_stream(w, i))


watch.in_use(Revision, lambda r: (revision_0 < r) & exists(Member, lambda m: r <= current_revision(m)))
watch.in_use(Place, lambda i: exists(Watcher, lambda w: on_stream(w, i)))
live = Liveness(watch)
it = live.every("watcher", Watcher)
revision = live.every("revision", Revision)
key = live.every("key", Key)
live.stop("stream_ends", "restart", "restore_snapshot")
live.calms("stall", has_responses, "other watches of a stream do not take all its capacity forever")
live.assume("member_has_applied", is_open(it) >> (revision <= here(it)), "the member that serves the watch is not cut off")
live.assume(
    "numbers_remain",
    exists(Revision, lambda n: next_to(revision, n)) & exists(Place, lambda i: last_place(it) < i),
    "revisions and positions are natural numbers",
)
live.assume(
    "stream_is_finite",
    has_responses(it)
    >> exists(Place, Revision, Revision, lambda i, r, n: first_on_stream(it, i) & ends_at(it, i, r) & next_to(r, n)),
    "a finite queue has a first response, and that has a last revision",
)
live.fair("watch_create", "w", because="a client resumes its watch")
live.fair("sync", "w")
live.fair("retry_victim", "w")
live.fair("cancel_compacted", "w")
live.fair("make_room", "w", only=lambda w: full(w) & ~has_responses(w), because="the client reads its other watches")
live.fair("receive_events", "w i")
live.fair("receive_progress", "w i")

is_unread = is_open(it) & (min_revision(it) <= revision)
is_unsent = is_unread | pending(it, revision, key)
is_kept = compact_revision(served_by(it)) <= min_revision(it)
is_drained = is_unsent & ~has_responses(it)


def is_ahead(i: Place) -> Formula:
    """The client has to receive the response in order to get the event."""
    return on_stream(it, i) & (is_unsent | exists(Place, lambda j: (i <= j) & on_stream(it, j) & carries(it, j, revision, key)))


def is_progress(i: Place) -> Formula:
    return exists(Revision, lambda r: progress_at(it, i, r))


# By `resumable`, a client that resumes after a revision has received its events.
live.leads_to(
    "events_are_delivered",
    "A client receives each event that it wants and that its member has applied, or its watch is canceled as compacted. That"
    " holds if the client keeps reading and resumes a broken stream, once streams stop breaking and its member no longer"
    " restarts or installs snapshots.",
    wanted(it, revision, key),
    (revision < next_revision(it)) | canceled(it),
    rank=[
        those(~is_open(it)),
        those(is_unread),
        those(Revision, lambda r: is_unread & (min_revision(it) < r) & (r <= revision)),
        those(is_unread & is_kept),
        those(is_unsent & victim(it)),
        those(Place, is_ahead),
        those(is_drained & full(it)),
    ],
    helpful={
        "watch_create": lambda w: (w == it) & ~is_open(w),
        "sync": lambda w: (w == it) & is_unread & unsynced(w) & is_kept,
        "retry_victim": lambda w: (w == it) & is_drained & ~full(w) & victim(w),
        "cancel_compacted": lambda w: (w == it) & is_drained & ~full(w) & unsynced(w) & ~is_kept,
        "make_room": lambda w: (w == it) & is_drained & full(w),
        "receive_events": lambda w, i: (w == it) & first_on_stream(w, i) & ~is_progress(i),
        "receive_progress": lambda w, i: (w == it) & first_on_stream(w, i) & is_progress(i),
    },
    source=GUARANTEES,
    assumes=(HISTORY, FIFO),
    using=[
        *("removed_is_compacted", "one_group", "only_open_streams", "places_are_used_once", "progress_carries_nothing"),
        *("synced_misses_nothing", "sent_is_between", "nothing_is_lost_under_way", "compact_revision_is_kept"),
    ],
)
