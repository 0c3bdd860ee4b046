"""An etcd member in the model of watches. It runs the real store and watch hub of impl/store.

In etcd, background goroutines catch up lagging watchers, retry blocked ones ("victims") and send responses. Here each of these
is a separate event, so that the explorer tries them in every order with writes, compactions, snapshots and crashes.

The store is that of systems/store/model: it applies the log, commits, crashes and replays lost entries. Unlike there, the
records of a compaction are removed in the same step.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass

from kubeproof.conformance.explore.system import Event, Step
from kubeproof.conformance.systems.store.model.member import APPLY, COMMIT, CRASH, NOW_MS, REPLAY, Entry, Member, MemberComponent
from kubeproof.conformance.systems.watch.model import labels
from kubeproof.conformance.systems.watch.model.client import PROGRESS, call
from kubeproof.conformance.systems.watch.model.messages import Ended, FetchSnapshot, Open, RequestProgress, Sent, Snapshot
from kubeproof.impl.store import Backend, Server
from kubeproof.impl.store.compaction import remove_batch
from kubeproof.impl.store.requests import WatchProgressRequest

BREAKS = "breaks"
SNAPSHOTS = "snapshots"

SYNC = Event("sync_unsynced")
RETRY = Event("retry_victims")
SEND = "send"
NOTIFY = "notify_progress"
BREAK = "stream_ends"
RESTORE = "restore_snapshot"

Incoming = Entry | Open | RequestProgress | FetchSnapshot | Snapshot


@dataclass(frozen=True, slots=True)
class WatchedMember:
    """The component of a member. It may fetch a snapshot from `others`; with `breaks` streams may end at any time."""

    store: MemberComponent
    others: tuple[int, ...] = ()
    breaks: bool = False
    notifies: bool = False
    """Whether it sends progress notifications without a request."""

    def events(self, state: Member) -> Iterator[Event]:
        """Yield the events of the store and of the watch hub, and the fetching of a snapshot."""
        yield from (APPLY, REPLAY)
        if self.store.crashes:
            yield from (COMMIT, CRASH)
        yield from (SYNC, RETRY)
        for stream in state.server.watches:
            yield Event(SEND, stream.id)
            if self.breaks:
                yield Event(BREAK, stream.id, BREAKS)
            if self.notifies:
                yield Event(NOTIFY, stream.id, PROGRESS)
        yield from (Event(RESTORE, other, SNAPSHOTS) for other in self.others)

    def step(self, state: Member, event: Event) -> Step | None:
        """Apply an event. None if it is disabled."""
        if event == SYNC:
            return self._step_if_changed(state, lambda server: server.watches.sync_unsynced(), labels.READ)
        if event == RETRY:
            return self._step_if_changed(state, lambda server: server.watches.retry_victims(), labels.RETRIED)
        if event.name == SEND:
            return self._send(state, event)
        if event.name == NOTIFY:
            stream = get_target(event)
            return self._step_if_changed(state, lambda server: server.watches.notify_progress(stream), labels.NOTIFIED)
        if event.name == BREAK:
            stream = get_target(event)
            after = self._call_server(state, lambda server: server.watches.close_stream(stream))
            return Step(after, (call(stream, Ended()),), (labels.BROKEN,))
        if event.name == RESTORE:
            request = call(get_target(event), FetchSnapshot(self.store.number, state.server.revision))
            return Step(state, (request,)) if state.is_replayed else None
        step = self.store.step(state, event)
        if step is None or event != CRASH:
            return step
        ended = tuple(call(stream.id, Ended()) for stream in state.server.watches)
        return self._finish_compaction(step)._replace(sends=ended)

    def receive(self, state: Member, body: Incoming) -> Step | None:
        """Apply a log entry, a client's request, or a request or response for a snapshot."""
        match body:
            case Entry():
                step = self.store.receive(state, body)
                return None if step is None else self._finish_compaction(step)
            case Open():
                return Step(self._call_server(state, lambda server: _open(server, body)), labels=(labels.CREATED,))
            case RequestProgress(client):
                return Step(self._call_server(state, lambda server: server.watches.request(client, WatchProgressRequest())))
            case FetchSnapshot():
                return self._send_snapshot(state, body)
            case Snapshot():
                return self._restore_snapshot(state, body)

    def _send(self, state: Member, event: Event) -> Step | None:
        """Send the first response of a stream. Responses are not fragmented here."""
        server = self.store.restore_server(state)
        sent = server.watches.send(get_target(event))
        if not sent:
            return None
        (response,) = sent
        after = state._replace(server=server.export(NOW_MS))
        return Step(after, (call(get_target(event), Sent(response)),), (labels.SENT,))

    def _send_snapshot(self, state: Member, request: FetchSnapshot) -> Step | None:
        """Send a snapshot. It holds committed data only, so the backend commits first (etcd backend.go, Snapshot)."""
        if state.server.revision <= request.revision or not state.is_replayed:
            return None
        after = self._call_server(state, lambda server: server.backend.commit())
        snapshot = call(request.member, Snapshot(self.store.number, after.server.committed, state.log))
        return Step(after, (snapshot,), (labels.SNAPSHOT_TAKEN,))

    def _restore_snapshot(self, state: Member, snapshot: Snapshot) -> Step:
        """Replace the store by another member's. The streams stay open."""
        options = self.store.options
        server = Server.start(options, Backend(options.batch_limit, snapshot.backend))
        server.watches.restore(state.server.watches)
        server.watches.restore_snapshot(server.store)
        after = Member(server.export(NOW_MS), snapshot.log)
        return self._finish_compaction(Step(after, labels=(labels.SNAPSHOT_RESTORED,)))

    def _finish_compaction(self, step: Step) -> Step:
        """Remove the compacted records in the same step."""
        state = step.state
        assert isinstance(state, Member)
        if not state.server.compactions:
            return step
        server = self.store.restore_server(state)
        while remove_batch(server.store):
            pass
        return step._replace(state=state._replace(server=server.export(NOW_MS)))

    def _step_if_changed(self, state: Member, what: Callable[[Server], object], label: str) -> Step | None:
        """Apply a call to the server. Return None if it changes nothing."""
        after = self._call_server(state, what)
        return None if after == state else Step(after, labels=(label,))

    def _call_server(self, state: Member, what: Callable[[Server], object]) -> Member:
        server = self.store.restore_server(state)
        what(server)
        return state._replace(server=server.export(NOW_MS))


def get_target(event: Event) -> int:
    """Return the event's argument, which is a stream or another member."""
    assert isinstance(event.argument, int)
    return event.argument


def _open(server: Server, opening: Open) -> None:
    """Open a stream. The `created` responses are sent immediately, since the client can observe nothing before them."""
    server.watches.open_stream(opening.client)
    for request in opening.watches:
        server.watches.request(opening.client, request)
        (created,) = server.watches.send(opening.client)
        assert created.created
        assert not created.canceled
