"""The guarantees of etcd's watch API (etcd.io/docs, learning/api_guarantees), as properties for `kubeproof explore`.

In every state, the events that each client has received are compared with the history that the log implies, which is computed
without the watch code (systems/store/model/history.py). The name of each function in `GUARANTEES` is the id of its property, as
in models/watch. The recovery properties say that no watch gets stuck, and the witnesses are states that a search must reach.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import lru_cache

from kubeproof.conformance.explore.system import Local, Property, Recoverable
from kubeproof.conformance.systems.store.model.history import Change, Log, compute_history
from kubeproof.conformance.systems.store.model.log import COMPACTIONS, PROPOSALS, Proposed
from kubeproof.conformance.systems.store.model.member import CRASHES, Member
from kubeproof.conformance.systems.watch.model.client import PROGRESS, Client, Watched
from kubeproof.conformance.systems.watch.model.member import BREAKS, SNAPSHOTS
from kubeproof.impl.store import Event, EventType
from kubeproof.impl.store.ranges import end_of
from kubeproof.impl.store.records import is_tombstone
from kubeproof.impl.store.requests import FilterType, WatchCreateRequest
from kubeproof.impl.store.watch_group import Group
from kubeproof.impl.store.watch_state import WatcherState

Guarantee = Callable[[WatchCreateRequest, Watched, Log], bool]


def is_matching(request: WatchCreateRequest, event: Event) -> bool:
    """Return whether an event is in the watch's range and passes its filters."""
    key = request.key
    end = end_of(request.range_end)
    if end is None:
        in_range = event.kv.key == key
    else:
        in_range = key <= event.kv.key and (not end or event.kv.key < end)  # An empty end means no upper bound.
    hidden = FilterType.NODELETE if event.type is EventType.DELETE else FilterType.NOPUT
    return in_range and hidden not in request.filters


@lru_cache(maxsize=1 << 16)
def list_expected_events(request: WatchCreateRequest, log: Log, until: int | None = None) -> tuple[Event, ...]:
    """Return the events of a log that match a watch, from its start revision and, with `until`, up to that revision."""
    changes = compute_history(log)
    last = changes.revision if until is None else until
    events = map(convert_change, changes.since(request.start_revision))
    return tuple(event for event in events if event.kv.mod_revision <= last and is_matching(request, event))


def count_expected_revisions(request: WatchCreateRequest, log: Log) -> int:
    """Count the revisions with an event that matches a watch."""
    return len({event.kv.mod_revision for event in list_expected_events(request, log)})


def convert_change(change: Change) -> Event:
    """Return the event that watches send for a change."""
    record = change.record
    return Event(EventType.DELETE if is_tombstone(record) else EventType.PUT, record, None)


def has_all(request: WatchCreateRequest, watched: Watched, log: Log, until: int) -> bool:
    """Return whether the client has received all matching events up to a revision."""
    return set(list_expected_events(request, log, until)) <= set(watched.got)


def from_start_revision(request: WatchCreateRequest, watched: Watched, _: Log) -> bool:
    """No event and no notification has a revision before the requested start."""
    revisions = [event.kv.mod_revision for event in watched.got]
    if watched.progress > 0:
        revisions.append(watched.progress)
    return all(revision >= request.start_revision for revision in revisions)


def only_what_is_wanted(request: WatchCreateRequest, watched: Watched, log: Log) -> bool:
    """Each event is exactly one that happened and matches the watch."""
    everything = list_expected_events(request._replace(start_revision=0), log)
    return all(event in everything for event in watched.got)


def unique(_: WatchCreateRequest, watched: Watched, __: Log) -> bool:
    """No event is received twice."""
    return len(set(watched.got)) == len(watched.got)


def ordered(_: WatchCreateRequest, watched: Watched, __: Log) -> bool:
    """Revisions never decrease."""
    revisions = [event.kv.mod_revision for event in watched.got]
    return revisions == sorted(revisions)


def atomic(request: WatchCreateRequest, watched: Watched, log: Log) -> bool:
    """All events of a revision are in one response: a client that has one of them has them all."""
    revisions = {event.kv.mod_revision for event in watched.got}
    return all(event in watched.got for event in list_expected_events(request, log) if event.kv.mod_revision in revisions)


def reliable(request: WatchCreateRequest, watched: Watched, log: Log) -> bool:
    """No event before the last one received is missing."""
    return not watched.got or has_all(request, watched, log, watched.got[-1].kv.mod_revision)


def bookmarkable(request: WatchCreateRequest, watched: Watched, log: Log) -> bool:
    """No event up to a progress notification is missing, and its revision exists."""
    return watched.progress <= compute_history(log).revision and has_all(request, watched, log, watched.progress)


def resumable(request: WatchCreateRequest, watched: Watched, log: Log) -> bool:
    """No event before the revision where the watch resumes is missing."""
    return has_all(request, watched, log, watched.compute_next_revision(request.start_revision) - 1)


def canceled_only_if_compacted(request: WatchCreateRequest, watched: Watched, log: Log) -> bool:
    """The revision where the watch would resume is compacted."""
    resumes_at = watched.compute_next_revision(request.start_revision)
    return not watched.compacted or resumes_at < watched.compacted <= compute_history(log).compact_revision


GUARANTEES: dict[Guarantee, str] = {
    from_start_revision: "A watch receives nothing from before its start revision.",
    only_what_is_wanted: "A watch receives only events that happened, in its range and passing its filters.",
    unique: "No event is received twice.",
    ordered: "Events are received in the order of their revisions, over all streams of a watch.",
    atomic: "All events of a revision are received together.",
    reliable: "A client that receives an event has received all earlier ones since the watch's start revision.",
    bookmarkable: "A progress notification is received only after all events up to its revision.",
    resumable: "A client has received every matching event before the revision where it resumes.",
    canceled_only_if_compacted: "A watch is canceled only if its next revision is compacted.",
}
"""The sentence of each property, in the order of checking."""


@dataclass(frozen=True, slots=True)
class WatchInvariant:
    """A property of all watches of a client."""

    promise: Guarantee
    requests: tuple[WatchCreateRequest, ...]

    def __call__(self, client: Local, log: Local) -> bool:
        """Evaluate the property for a client and the log, which is the later component; True for other components."""
        if not isinstance(client, Client) or not isinstance(log, Proposed):
            return True
        return all(self.promise(*watch, log.log) for watch in zip(self.requests, client.watches, strict=True))


def list_invariants(requests: tuple[WatchCreateRequest, ...]) -> tuple[Property, ...]:
    """Return the invariants of the model."""
    return tuple(
        Property(guarantee.__name__, sentence, WatchInvariant(guarantee, requests), 2, ascending=True)
        for guarantee, sentence in GUARANTEES.items()
    )


# ---- what must stay reachable

EXCLUDED_BUDGETS = (PROPOSALS, COMPACTIONS, CRASHES, BREAKS, SNAPSHOTS)
"""Recovery must not need further writes or faults."""


@dataclass(frozen=True, slots=True)
class ClientGoals:
    """Goals of all clients when no more faults occur."""

    requests: tuple[WatchCreateRequest, ...]

    def have_all(self, *states: Local) -> bool:
        """Every client has a stream and all matching events, except for canceled watches."""
        log = _get_log(states)
        revision = _compute_revision(states)
        return all(
            watched.compacted or (client.member is not None and has_all(request, watched, log, revision))
            for client in select_clients(states)
            for request, watched in zip(self.requests, client.watches, strict=True)
        )

    def have_no_future_watch(self, *states: Local) -> bool:
        """A client is watching, and no watch starts at a future revision.

        Before that revision is reached, its stream gets no progress notification.
        """
        revision = _compute_revision(states)
        watching = [client for client in select_clients(states) if client.is_watching]
        starts = [watcher.watch.start_revision for client in watching for watcher in _list_watchers(states, client)]
        return bool(watching) and all(start <= revision for start in starts)

    def are_notified(self, *states: Local) -> bool:
        """Every open watch was notified of the current revision."""
        revision = _compute_revision(states)
        return all(
            watched.compacted or watched.progress == revision
            for client in select_clients(states)
            if client.is_watching
            for watched in client.watches
        )


def select_clients(states: Sequence[Local]) -> list[Client]:
    """Return the clients among the components."""
    return [state for state in states if isinstance(state, Client)]


def _get_log(states: Sequence[Local]) -> Log:
    """Return the log, which is the last component."""
    log = states[-1]
    assert isinstance(log, Proposed)
    return log.log


def _compute_revision(states: Sequence[Local]) -> int:
    """Return the revision after the whole log."""
    return compute_history(_get_log(states)).revision


def _list_watchers(states: Sequence[Local], client: Client) -> list[WatcherState]:
    """Return the member's watchers for those of a client's watches that are not canceled."""
    assert client.member is not None
    member = states[client.member]
    assert isinstance(member, Member)
    own = next(stream for stream in member.server.watches if states[stream.id] is client)
    return [watcher for watcher in own.watchers if watcher.group is not Group.COMPACTED]


def define_catches_up(requests: tuple[WatchCreateRequest, ...]) -> Recoverable:
    """Return the property that no client gets stuck."""
    sentence = "Every client can receive all events, or is notified that they are compacted."
    return Recoverable("catches_up", sentence, ClientGoals(requests).have_all, without=(*EXCLUDED_BUDGETS, PROGRESS))


def define_progress_is_told(requests: tuple[WatchCreateRequest, ...]) -> Recoverable:
    """Return the property that a progress request can be served. The model must allow any number of them."""
    informed = ClientGoals(requests)
    sentence = "A client that requests progress on a stream with synced watches can receive a notification."
    return Recoverable("progress_is_told", sentence, informed.are_notified, informed.have_no_future_watch, EXCLUDED_BUDGETS)


# ---- what must be reached


def has_group(group: Group) -> Callable[[Local], bool]:
    """Return the predicate that a member has a watcher in the group."""

    def has(state: Local) -> bool:
        if not isinstance(state, Member):
            return False
        return any(watcher.group is group for stream in state.server.watches for watcher in stream.watchers)

    return has


def has_future_watch(state: Local) -> bool:
    """Return whether a watch waits for a revision beyond its member's next one."""
    if not isinstance(state, Member):
        return False
    starts = [watcher.watch.start_revision for stream in state.server.watches for watcher in stream.watchers]
    return any(start > state.server.revision + 1 for start in starts)


def has_progress(state: Local) -> bool:
    """Return whether a client has received a progress notification."""
    return isinstance(state, Client) and any(watched.progress for watched in state.watches)


def has_lost_stream(state: Local) -> bool:
    """Return whether a client that has received events has no stream."""
    return isinstance(state, Client) and state.member is None and any(watched.got for watched in state.watches)


A_VICTIM = Property("a_victim", "A watcher's response waits until the channel has capacity.", has_group(Group.VICTIM))
A_CANCELED_WATCH = Property("a_canceled_watch", "A watch was canceled by a compaction.", has_group(Group.COMPACTED))
A_FUTURE_WATCH = Property("a_future_watch", "A watch waits for more than the next revision.", has_future_watch)
PROGRESS_TOLD = Property("progress_told", "A client has received a progress notification.", has_progress)
A_BROKEN_STREAM = Property("a_broken_stream", "A client that has received events has lost its stream.", has_lost_stream)
