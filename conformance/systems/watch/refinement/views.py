"""Reduces the state of an etcd member to what the specification of watches, models/watch, speaks of.

This is part of the refinement mapping (see `watch`). A view has the member's revisions, and for each watcher its group (synced,
unsynced, victim or compacted), its pending events and its responses in flight. The implementation queues responses per stream,
but the specification per watcher. So each response is assigned a position ("place"), which it keeps throughout a step.

A watch counts as canceled only once its client has received the cancellation. Until then it is unsynced, and may still resume
at another member.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.store.model.history import Log, compute_history
from kubeproof.conformance.systems.store.model.member import Member
from kubeproof.impl.store import Committed, Event, StreamState
from kubeproof.impl.store.requests import INVALID_WATCH_ID, WatchResponse
from kubeproof.impl.store.watch_group import Group
from kubeproof.impl.store.watch_state import Queued, WatcherState

REVISION_0 = 1
"""The revision of the empty store, and the compact revision of a store that was never compacted."""

Watcher = tuple[int, int]
"""A client's stream, and the watch's id on it."""
Changes = frozenset[tuple[int, bytes]]
"""Revisions and keys."""
Positions = Mapping[int, Sequence[int]]
"""For each stream, the positions of the responses that wait on it."""


class Response(NamedTuple):
    """A response in flight to a watcher: events, or a progress notification of this revision."""

    place: int
    events: Changes
    progress: int = 0

    @property
    def last_revision(self) -> int:
        return max((revision for revision, _ in self.events), default=self.progress)


class WatcherView(NamedTuple):
    """A watcher. `full` if the channel of its stream is full."""

    watcher: Watcher
    group: Group
    min_revision: int
    full: bool
    pending: Changes
    on_stream: tuple[Response, ...]


class MemberView(NamedTuple):
    """A member's revisions and watchers."""

    number: int
    revision: int
    compact_revision: int
    removed: Changes
    watchers: tuple[WatcherView, ...]


def view_member(number: int, state: Member, capacity: int, positions: Positions) -> MemberView:
    """Return the view of a member whose streams each buffer up to `capacity` responses."""
    server = state.server
    return MemberView(
        number,
        server.revision,
        max(server.compact_revision, REVISION_0),
        find_removed(server.written, state.log[: state.applied]),
        tuple(
            _view_watcher(stream, watcher, capacity, positions[stream.id])
            for stream in server.watches
            for watcher in stream.watchers
        ),
    )


def find_removed(records: Committed, log: Log) -> Changes:
    """Return the changes whose records a compaction has removed."""
    kept = {(main, record.key) for (main, _), record in records.key}
    return frozenset({(main, record.key) for (main, _), record in compute_history(log).changes} - kept)


def _view_watcher(stream: StreamState, state: WatcherState, capacity: int, positions: Sequence[int]) -> WatcherView:
    watch = state.watch
    pending = () if state.pending is None else state.pending.events
    cancellation = next((at for at, response in enumerate(stream.waiting) if _is_cancellation(response, watch.id)), None)
    is_cancellation_in_flight = state.group is Group.COMPACTED and cancellation is not None
    is_canceled = state.group is Group.COMPACTED and cancellation is None
    return WatcherView(
        (stream.id, watch.id),
        Group.UNSYNCED if is_cancellation_in_flight else state.group,
        state.min_revision,
        sum(isinstance(response, Queued) for response in stream.waiting) >= capacity,
        collect_changes(event for event in pending if event.type not in watch.hidden),
        () if is_canceled else tuple(_view_responses(watch.id, stream.waiting[:cancellation], positions)),
    )


def _view_responses(watch_id: int, waiting: Iterable[Queued | WatchResponse], positions: Sequence[int]) -> Iterator[Response]:
    """Yield the responses that wait for this watch, or for the whole stream."""
    for response, position in zip(waiting, positions, strict=False):
        if response.watch_id in (watch_id, INVALID_WATCH_ID):
            yield Response(position, collect_changes(response.events), 0 if response.events else _get_revision(response))


def collect_changes(events: Iterable[Event]) -> Changes:
    """Return the revisions and keys of events."""
    return frozenset((event.kv.mod_revision, event.kv.key) for event in events)


def _get_revision(response: Queued | WatchResponse) -> int:
    if isinstance(response, Queued):
        return response.revision
    assert response.header is not None
    return response.header.revision


def _is_cancellation(response: Queued | WatchResponse, watch_id: int) -> bool:
    return response.watch_id == watch_id and response.compact_revision != 0


# ---- positions


def assign_positions_before(state: Member) -> Positions:
    """Return the positions before a step, counted from 1 on each stream."""
    return {stream.id: range(1, len(stream.waiting) + 1) for stream in state.server.watches}


def assign_positions_after(before: Member, after: Member, sent: int | None, *, together: bool) -> Positions:
    """Return the positions after a step. Old responses keep theirs. New ones follow in order, or share one if sent `together`.

    `sent` is the stream whose first response was delivered.
    """
    waited = assign_positions_before(before)
    free = find_last_position(before) + 1
    found: dict[int, Sequence[int]] = {}
    for stream in after.server.watches:
        kept = list(waited.get(stream.id, ()))
        if stream.id == sent:
            kept = kept[1:]
        new = stream.waiting[len(kept) :]
        if together:
            found[stream.id] = [*kept, *_share_position(new, free)]
        else:
            found[stream.id] = [*kept, *range(free, free + len(new))]
            free += len(new)
    return found


def _share_position(new: Sequence[Queued | WatchResponse], free: int) -> list[int]:
    """Give all new responses the same position, except that several to the same watch get successive ones."""
    return [free + sum(response.watch_id == earlier.watch_id for earlier in new[:at]) for at, response in enumerate(new)]


def find_last_position(before: Member) -> int:
    """Return the last position in use on any stream."""
    return max((len(stream.waiting) for stream in before.server.watches), default=0)
