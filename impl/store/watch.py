"""Watches: the events for each watcher, and the responses waiting on each stream (etcd's watchableStore, gRPC watch streams).

A synced watcher gets the events of each revision when it is applied. An unsynced one reads the history. A victim has a response
that did not fit into the channel of its stream. The work of etcd's goroutines is divided into steps, which the caller takes:
`sync_unsynced`, `retry_victims`, `notify_progress` and `send`. `settle` takes steps until there are none left.

A stream sends responses and events in the order in which they were made. (In etcd these are two channels that race: events wait
for the creation of their watch, but a progress response that is overtaken by a creation also counts for the new watch.)
"""

from collections import deque
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from heapq import nsmallest

from kubeproof.impl.store.bugs import NO_BUGS, Bugs
from kubeproof.impl.store.errors import ErrCompacted
from kubeproof.impl.store.mvcc import Store
from kubeproof.impl.store.ranges import end_of
from kubeproof.impl.store.records import Event, EventType, is_tombstone
from kubeproof.impl.store.requests import (
    INVALID_WATCH_ID,
    FilterType,
    ResponseHeader,
    WatchCancelRequest,
    WatchCreateRequest,
    WatchRequest,
    WatchResponse,
)
from kubeproof.impl.store.sizes import MAX_REQUEST_BYTES
from kubeproof.impl.store.versions import Version
from kubeproof.impl.store.watch_fragments import OVERHEAD_BYTES, fragments
from kubeproof.impl.store.watch_group import Batch, Group, Watch, Watcher, WatcherGroup, batches
from kubeproof.impl.store.watch_state import Queued, StreamState, WatcherState

EMPTY_RANGE = "mvcc: watcher range is empty"
DUPLICATE_ID = "mvcc: duplicate watch ID provided on the WatchStream"

_HIDES = {FilterType.NOPUT: EventType.PUT, FilterType.NODELETE: EventType.DELETE}


@dataclass(frozen=True, slots=True)
class WatchOptions:
    """etcd's constants."""

    channel_limit: int = 128
    """The greatest number of responses that wait on a stream."""
    batch_revisions: int = 1000
    """The greatest number of revisions in one response to a watcher that lags behind."""
    watchers_per_sync: int = 512


@dataclass(slots=True, eq=False)
class Stream:
    """A client's stream. `waiting` has the responses to its requests, and `queued` responses for its watches."""

    watchers: dict[int, Watcher] = field(default_factory=dict)
    next_id: int = 0
    waiting: deque[Queued | WatchResponse] = field(default_factory=deque)
    queued: int = 0

    def put(self, queued: Queued, limit: int) -> bool:
        """Queue a response. Returns False if the channel has no room."""
        if self.queued >= limit:
            return False
        self.waiting.append(queued)
        self.queued += 1
        return True

    def take(self) -> Queued | WatchResponse | None:
        """Return the next response to send."""
        if not self.waiting:
            return None
        first = self.waiting.popleft()
        self.queued -= isinstance(first, Queued)
        return first

    def drop(self, watch_id: int) -> None:
        """Discard the queued responses of a watch."""
        waiting = [each for each in self.waiting if isinstance(each, WatchResponse) or each.watch_id != watch_id]
        self.queued -= len(self.waiting) - len(waiting)
        self.waiting = deque(waiting)

    def take_id(self, wanted: int) -> int:
        """Return the id of a new watch: the one that the client requests, or the next free one."""
        if wanted:
            return wanted
        while self.next_id in self.watchers:
            self.next_id += 1
        self.next_id += 1
        return self.next_id - 1


class WatchHub:
    """The watches of a member, by their streams. The caller numbers the streams."""

    def __init__(
        self,
        store: Store,
        version: Version = Version.V3_6,
        max_request_bytes: int = MAX_REQUEST_BYTES,
        options: WatchOptions | None = None,
        bugs: Bugs = NO_BUGS,
    ) -> None:
        self.store = store
        self.streams: dict[int, Stream] = {}
        self._refuses_negative = version >= Version.V3_5
        self._fragment_limit = max_request_bytes + OVERHEAD_BYTES
        self._options = options or WatchOptions()
        self._bugs = bugs
        self._groups = {group: WatcherGroup() for group in Group}

    # clients

    def open_stream(self, id_: int) -> None:
        """Open a stream. Its id must not be in use."""
        self.streams[id_] = Stream()

    def close_stream(self, id_: int) -> None:
        """Close a stream, with its watches and all waiting responses."""
        for watcher in self.streams.pop(id_).watchers.values():
            self._groups[watcher.group].remove(watcher)

    def request(self, stream_id: int, request: WatchRequest) -> None:
        """Handle a client's request on a stream. The response, if there is one, waits to be sent."""
        stream = self.streams[stream_id]
        if isinstance(request, WatchCreateRequest):
            self._create(stream_id, stream, request)
        elif isinstance(request, WatchCancelRequest):
            self._cancel(stream, request.watch_id)
        else:
            self._request_progress(stream)

    def send(self, stream_id: int) -> tuple[WatchResponse, ...]:
        """Send the first waiting response on a stream, in fragments if it is split. Returns nothing if none waits."""
        stream = self.streams[stream_id]
        queued = stream.take()
        if queued is None:
            return ()
        if isinstance(queued, WatchResponse):
            return (queued,)
        watcher = stream.watchers.get(queued.watch_id)
        events = queued.events
        if watcher is not None and events:
            watcher.notify_next = False
            if watcher.watch.prev_kv:
                events = tuple(map(self._with_previous, events))
        canceled, header = queued.compact_revision != 0, ResponseHeader(queued.revision)
        response = WatchResponse(header, queued.watch_id, False, canceled, queued.compact_revision, events=events)
        if watcher is None or not watcher.watch.fragment:
            return (response,)
        return tuple(fragments(response, self._fragment_limit))

    # the store

    def notify(self, events: Sequence[Event]) -> None:
        """Queue the events of a write transaction for the synced watchers. One without room becomes a victim."""
        synced = self._groups[Group.SYNCED]
        if not events or not synced:
            return
        revision = events[-1].kv.mod_revision
        without_previous = [event._replace(prev_kv=None) for event in events]
        for watcher, batch in batches(synced, without_previous, 1):
            fits = self._tell(watcher, batch.events, revision)
            if not fits:
                watcher.pending = batch
                self._move(watcher, Group.VICTIM)
            if not (fits and self._bugs.told_revision_not_noted):
                watcher.min_revision = revision + 1

    def restore_snapshot(self, store: Store) -> None:
        """Continue on the store of another member. Synced watchers have missed the events in between."""
        self.store = store
        if not self._bugs.synced_after_snapshot:
            for watcher in list(self._groups[Group.SYNCED].watchers.values()):
                self._move(watcher, Group.UNSYNCED)

    # periodic steps

    def sync_unsynced(self) -> None:
        """Read the history for some unsynced watchers, those that are furthest behind. (etcd takes any.)"""
        current = self.store.revision
        chosen = WatcherGroup()
        for watcher in self._furthest_behind():
            if self._reads_history(watcher):
                chosen.add(watcher)
        told = {watcher.place: batch for watcher, batch in self._from_history(chosen)}
        for watcher in chosen.watchers.values():
            wanted = 0 if self._bugs.future_watch_taken_for_past else watcher.min_revision
            watcher.min_revision = max(current + 1, wanted)
            batch = told.get(watcher.place, Batch(()))
            if batch.more_revision:
                watcher.min_revision = batch.more_revision
            if not self._tell(watcher, batch.events, current):
                watcher.pending = batch
                self._move(watcher, Group.VICTIM)
            elif not batch.more_revision:
                self._move(watcher, Group.SYNCED)

    def retry_victims(self) -> None:
        """Queue the responses of victims, as far as there is room. A victim that lags behind becomes unsynced, else synced."""
        for watcher in sorted(self._groups[Group.VICTIM].watchers.values(), key=lambda victim: victim.place):
            batch = watcher.pending
            assert batch is not None
            if self._tell(watcher, batch.events, watcher.min_revision - 1):
                watcher.pending = None
                self._move(watcher, Group.UNSYNCED if watcher.min_revision <= self.store.revision else Group.SYNCED)

    def notify_progress(self, stream_id: int) -> None:
        """Send progress notifications (etcd: every 10 minutes), except to watches with events since the last one."""
        for _, watcher in sorted(self.streams[stream_id].watchers.items()):
            if watcher.watch.progress_notify:
                if watcher.notify_next and self._is_in_step(watcher):
                    self._put(watcher, Queued(watcher.watch.id, self.store.revision))
                watcher.notify_next = True

    def settle(self, blocked: Collection[int] = ()) -> dict[int, list[WatchResponse]]:
        """Take steps until nothing waits any more, but what blocked streams cannot send. Returns the responses on each stream."""
        sent: dict[int, list[WatchResponse]] = {id_: [] for id_ in self.streams}
        while True:
            for id_, responses in sent.items():
                while id_ not in blocked and (found := self.send(id_)):
                    responses += found
            behind = {stream for group in (Group.VICTIM, Group.UNSYNCED) for stream, _ in self._groups[group].watchers}
            if not behind:
                return sent
            self.retry_victims()
            self.sync_unsynced()
            if behind <= set(blocked):
                return sent

    # state

    def export(self) -> tuple[StreamState, ...]:
        """Return all streams with their watches, in the order of their ids. `restore` makes an equal hub from them."""
        return tuple(_state_of(id_, stream) for id_, stream in sorted(self.streams.items()))

    def restore(self, states: Iterable[StreamState]) -> None:
        """Restore the streams of a hub that has none yet."""
        for state in states:
            stream = self.streams[state.id] = Stream({}, state.next_id, deque(state.waiting))
            stream.queued = sum(isinstance(each, Queued) for each in state.waiting)
            for each in state.watchers:
                watcher = Watcher(state.id, each.watch, each.group, each.min_revision, each.pending, each.notify_next)
                stream.watchers[each.watch.id] = watcher
                self._groups[each.group].add(watcher)

    # requests

    def _create(self, stream_id: int, stream: Stream, request: WatchCreateRequest) -> None:
        key, end = request.key or b"\x00", end_of(request.range_end)
        current = self.store.revision
        if request.start_revision < 0 and self._refuses_negative:
            self._refuse(stream, ErrCompacted.text)
        elif end and key >= end:
            self._refuse(stream, EMPTY_RANGE)
        elif request.watch_id and request.watch_id in stream.watchers:
            self._refuse(stream, DUPLICATE_ID)
        else:
            id_, start = stream.take_id(request.watch_id), request.start_revision
            hidden = tuple(sorted({_HIDES[FilterType(each)] for each in request.filters if each in _HIDES}))
            watch = Watch(id_, key, end, start, hidden, request.prev_kv, request.fragment, request.progress_notify)
            is_behind = start != 0 and start <= current
            watcher = Watcher(
                stream_id,
                watch,
                Group.UNSYNCED if is_behind else Group.SYNCED,
                min_revision=start or current + 1,
                notify_next=request.progress_notify,
            )
            stream.watchers[id_] = watcher
            self._groups[watcher.group].add(watcher)
            stream.waiting.append(WatchResponse(ResponseHeader(current), id_, created=True))

    def _refuse(self, stream: Stream, reason: str) -> None:
        header = ResponseHeader(self.store.revision)
        refusal = WatchResponse(header, INVALID_WATCH_ID, created=True, canceled=True, cancel_reason=reason)
        stream.waiting.append(refusal)

    def _cancel(self, stream: Stream, watch_id: int) -> None:
        """Cancel a watch, and discard its waiting responses. (etcd keeps them for a later watch with the same id.)"""
        watcher = stream.watchers.pop(watch_id, None)
        if watcher is None:
            return
        self._groups[watcher.group].remove(watcher)
        stream.drop(watch_id)
        stream.waiting.append(WatchResponse(ResponseHeader(self.store.revision), watch_id, canceled=True))

    def _request_progress(self, stream: Stream) -> None:
        """Report progress if all watches are synced. The response comes after all events that were sent to them."""
        current = self.store.revision
        if self._bugs.progress_not_synchronised:
            stream.waiting.append(WatchResponse(ResponseHeader(current), INVALID_WATCH_ID))
            return
        asked = [watcher for watcher in stream.watchers.values() if self._counts_for_progress(watcher)]
        if asked and all(map(self._is_in_step, asked)):
            stream.put(Queued(INVALID_WATCH_ID, current), self._options.channel_limit)

    def _counts_for_progress(self, watcher: Watcher) -> bool:
        return watcher.group != Group.COMPACTED or self._bugs.compacted_watch_blocks_progress

    def _is_in_step(self, watcher: Watcher) -> bool:
        """Whether the current revision is progress for the watcher: it is synced, and does not wait for a future revision."""
        waits = watcher.watch.start_revision > self.store.revision and not self._bugs.future_watch_taken_for_past
        return watcher.group == Group.SYNCED and not waits

    # groups and channels

    def _move(self, watcher: Watcher, group: Group) -> None:
        self._groups[watcher.group].remove(watcher)
        watcher.group = group
        self._groups[group].add(watcher)

    def _tell(self, watcher: Watcher, events: tuple[Event, ...], revision: int) -> bool:
        """Queue the events that pass the filters, if there are any. Returns False if the channel has no room."""
        passed = tuple(filter(watcher.passes, events))
        return not passed or self._put(watcher, Queued(watcher.watch.id, revision, passed))

    def _put(self, watcher: Watcher, queued: Queued) -> bool:
        """Queue a response. Returns False if the channel has no room."""
        return self.streams[watcher.stream].put(queued, self._options.channel_limit)

    # history

    def _furthest_behind(self) -> list[Watcher]:
        unsynced = self._groups[Group.UNSYNCED].watchers.values()
        return nsmallest(self._options.watchers_per_sync, unsynced, key=lambda each: (each.min_revision, each.place))

    def _reads_history(self, watcher: Watcher) -> bool:
        """Whether an unsynced watcher can read the history. If that is compacted, it is canceled as soon as there is room."""
        compact_revision = self.store.compact_revision
        if watcher.min_revision >= compact_revision:
            return True
        if self._put(watcher, Queued(watcher.watch.id, 0, (), compact_revision)):
            self._move(watcher, Group.COMPACTED)
            return False
        return self._bugs.starved_watch_taken_for_synced

    def _from_history(self, chosen: WatcherGroup) -> list[tuple[Watcher, Batch]]:
        revisions = [watcher.min_revision for watcher in chosen.watchers.values()]
        first = min((each for each in revisions if each >= self.store.compact_revision), default=self.store.revision + 1)
        return batches(chosen, self._events_since(first), self._options.batch_revisions)

    def _events_since(self, revision: int) -> Iterator[Event]:
        before: Event | None = None
        for (main, sub), kv in self.store.history_since(revision):
            event = Event(EventType.DELETE if is_tombstone(kv) else EventType.PUT, kv, None)
            yield event
            if before and sub == 1 and self._bugs.read_buffer_has_duplicates and (main, sub) in self.store.backend.key.before:
                yield before
            before = event

    def _with_previous(self, event: Event) -> Event:
        """Add the pair before the event's revision, unless it is compacted."""
        if event.type == EventType.PUT and event.kv.create_revision == event.kv.mod_revision:
            return event
        try:
            found = self.store.range(event.kv.key, None, event.kv.mod_revision - 1).kvs
        except ErrCompacted:
            return event
        return event._replace(prev_kv=found[0]) if found else event


def _state_of(id_: int, stream: Stream) -> StreamState:
    watchers = tuple(
        WatcherState(each.watch, each.group, each.min_revision, each.pending, each.notify_next)
        for _, each in sorted(stream.watchers.items())
    )
    return StreamState(id_, stream.next_id, watchers, tuple(stream.waiting))
