"""Says which actions of the specification models/watch each step of an etcd member should correspond to.

This is part of the refinement mapping for watches (see `watch`). One step of the implementation may serve many watchers, so the
actions are derived from its cause and from each watcher's view before (`was`) and after it (`now`). They are only proposed
here, and the refinement checker verifies their guards and effects.

One-letter keys are the specification's parameters, such as the watcher `w`. A response is identified by its position ("place")
on the stream, and `free` is the first position that was unused before the step.
"""

from collections.abc import Iterator
from typing import Any

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.store.model.member import CRASH, REPLAY, Entry
from kubeproof.conformance.systems.watch.model.member import BREAK, NOTIFY, RETRY, SEND, SYNC
from kubeproof.conformance.systems.watch.model.messages import Open, RequestProgress, Snapshot
from kubeproof.conformance.systems.watch.refinement.views import MemberView, Response, Watcher, WatcherView
from kubeproof.impl.store.watch_group import Group

Proposal = tuple[str, dict[str, Any]]
"""An action with its arguments."""


class Channels:
    """Tracks which channels are full. The specification has a channel for each watcher, which may be full at any moment."""

    def __init__(self, before: MemberView) -> None:
        self._full = {view.watcher: view.full for view in before.watchers}

    def set_full(self, w: Watcher, full: bool) -> Iterator[Proposal]:
        """Propose the action that makes the channel full or not full, if needed."""
        if self._full.get(w, False) != full:
            self._full[w] = full
            yield "stall" if full else "make_room", {"w": w}

    def note_delivery(self, w: Watcher) -> None:
        """Note that the channel has capacity again after a response was delivered."""
        self._full[w] = False


def derive_member_actions(before: MemberView, cause: object, after: MemberView, free: int) -> Iterator[Proposal]:
    """Yield the actions that a member's step should correspond to, in order."""
    channels = Channels(before)
    if isinstance(cause, Event):
        yield from _map_event(before, cause, after, free, channels)
    elif isinstance(cause, Entry):
        yield from _map_entry(before, after, free, channels)
    elif isinstance(cause, Snapshot):
        yield "restore_snapshot", {"m": before.number, "n": cause.member}
    elif isinstance(cause, Open):
        yield from (("watch_create", {"w": (cause.client, request.watch_id), "m": before.number}) for request in cause.watches)
    elif isinstance(cause, RequestProgress):
        yield from _map_progress(after, free, channels)
    for now in after.watchers:
        if now.group is not Group.COMPACTED:
            yield from channels.set_full(now.watcher, now.full)


def _map_event(before: MemberView, event: Event, after: MemberView, free: int, channels: Channels) -> Iterator[Proposal]:
    """Yield the actions of an event that the member causes by itself."""
    if event.name == REPLAY.name:
        yield from _map_entry(before, after, free, channels)
    elif event.name == CRASH.name:
        yield "restart", {"m": before.number, "r": after.revision}
    elif event.name == SYNC.name:
        for was, now in sorted(_pair_watchers(before, after), key=lambda pair: (pair[0].min_revision, pair[0].watcher)):
            yield from _map_sync(before, was, now, free, channels)
    elif event.name == RETRY.name:
        for was, now in _pair_watchers(before, after):
            if was.group is Group.VICTIM and now.group is not Group.VICTIM:
                yield from channels.set_full(was.watcher, False)
                yield from (
                    ("retry_victim", {"w": was.watcher, "i": response.place}) for response in _list_new_responses(now, free)
                )
    elif event.name == NOTIFY:
        yield from _map_progress(after, free, channels)
    elif event.name == BREAK:
        yield from (("stream_ends", {"w": watcher}) for watcher in _list_ended(before, after))
    elif event.name == SEND:
        for was, now in _pair_watchers(before, after):
            yield from _map_send(was, now, channels)


def _map_entry(before: MemberView, after: MemberView, free: int, channels: Channels) -> Iterator[Proposal]:
    """Yield the actions for a log entry: a write, or a compaction whose records are removed in the same step."""
    if after.revision > before.revision:
        yield from _map_write(before, after, free, channels)
    if after.compact_revision > before.compact_revision:
        yield "compact", {"m": before.number, "r": after.compact_revision}
        for revision, key in sorted(after.removed - before.removed):
            yield "compact_remove", {"m": before.number, "r": revision, "k": key}


def _map_write(before: MemberView, after: MemberView, free: int, channels: Channels) -> Iterator[Proposal]:
    next_revision = after.revision + 1
    notified = {
        now.watcher for was, now in _pair_watchers(before, after) if _list_new_responses(now, free) or now.pending != was.pending
    }
    for _, now in _pair_watchers(before, after):
        if now.watcher in notified:
            yield from channels.set_full(now.watcher, now.group is Group.VICTIM)
    yield "apply", {"m": before.number, "r": after.revision, "n": next_revision, "i": free}
    for was, now in _pair_watchers(before, after):
        if was.min_revision < now.min_revision and now.watcher not in notified:
            yield "skip_hidden", {"w": now.watcher, "n": now.min_revision}


def _map_sync(before: MemberView, was: WatcherView, now: WatcherView, free: int, channels: Channels) -> Iterator[Proposal]:
    """Yield the actions of an unsynced watcher that reads the history: to its end, or as much as one response holds."""
    w = was.watcher
    new = _list_new_responses(now, free)
    is_served = was.group is not now.group or was.min_revision != now.min_revision
    if was.group is not Group.UNSYNCED or not is_served:
        return
    next_revision = before.revision + 1 if now.group is Group.SYNCED else now.min_revision
    if new or now.group is Group.VICTIM:
        yield from channels.set_full(w, now.group is Group.VICTIM)
        position = new[0].place if new else free
        yield "sync", {"w": w, "r": next_revision - 1, "n": next_revision, "i": position}
    elif now.group is Group.SYNCED and before.revision < was.min_revision:
        yield "sync_future", {"w": w}
    elif now.group is Group.SYNCED:
        yield "sync_nothing", {"w": w, "n": next_revision}
    else:
        yield "skip_hidden", {"w": w, "n": now.min_revision}


def _map_progress(after: MemberView, free: int, channels: Channels) -> Iterator[Proposal]:
    """Yield the progress notifications for the synced watchers."""
    for now in after.watchers:
        for response in _list_new_responses(now, free):
            yield from channels.set_full(now.watcher, False)
            yield "send_progress", {"w": now.watcher, "i": response.place}


def _map_send(was: WatcherView, now: WatcherView, channels: Channels) -> Iterator[Proposal]:
    """Yield what the delivery of a stream's first response means for one watch, which it need not concern."""
    w = was.watcher
    if now.group is Group.COMPACTED and was.group is not Group.COMPACTED:
        yield from channels.set_full(w, False)
        yield "cancel_compacted", {"w": w}
    elif len(now.on_stream) < len(was.on_stream):
        yield map_delivery(w, was.on_stream[0])
        channels.note_delivery(w)


def map_delivery(w: Watcher, response: Response) -> Proposal:
    """Return the action by which a client receives a response."""
    last = response.last_revision
    return f"receive_{'events' if response.events else 'progress'}", {"w": w, "i": response.place, "r": last, "n": last + 1}


def _pair_watchers(before: MemberView, after: MemberView) -> list[tuple[WatcherView, WatcherView]]:
    """Return the views before and after the step of each watch that exists in both."""
    now = {view.watcher: view for view in after.watchers}
    return [(view, now[view.watcher]) for view in before.watchers if view.watcher in now]


def _list_new_responses(now: WatcherView, free: int) -> list[Response]:
    """Return the responses that this step has put on the stream."""
    return [response for response in now.on_stream if response.place >= free]


def _list_ended(before: MemberView, after: MemberView) -> list[Watcher]:
    """Return the watches that end with their stream. Canceled ones have ended earlier."""
    remaining = {view.watcher for view in after.watchers}
    return [view.watcher for view in before.watchers if view.watcher not in remaining and view.group is not Group.COMPACTED]
