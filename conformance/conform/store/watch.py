"""The watch client that the checks of `kubeproof conform store` use.

It creates and reads etcd watches as kube-apiserver does (storage/etcd3/watcher.go and event.go). `WatchStream` multiplexes
several watches on one gRPC stream. A `Watch` collects its events and progress notifications, and can assert that the events
equal the probe's acknowledged writes, and that no notification has overtaken one.
"""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from kubeproof.conformance.conform.store.differences import ADDED, DELETED, MODIFIED, Change, show_value
from kubeproof.conformance.conform.store.probe import (
    COLLECTION,
    COMPACTED,
    Probe,
    Undecided,
    Violated,
)
from kubeproof.conformance.record.etcd.client import STALE_TOKEN, Stream
from kubeproof.impl.store import requests as etcd
from kubeproof.impl.store.records import Event, EventType

POLL_S = 0.1
"""The watch cache requests progress this often while a read waits (storage/cacher/progress/watch_progress.go)."""


class Compacted(Undecided):
    """The store has canceled a watch because of a compaction."""


class Canceled(Violated):
    """The store has canceled a watch for another reason."""


class WatchStream:
    """Passes the responses of a stream to its watches, as etcd's client does."""

    def __init__(self, probe: Probe, stream: Stream) -> None:
        self.probe = probe
        self._stream = stream
        self._watches: dict[int, Watch] = {}
        self._creating: Watch | None = None

    def create(self, name: str = COLLECTION, start: int = 0) -> Watch:
        """Watch a collection or a key from a revision on; by default after that of a list, as an informer does."""
        watch = Watch(self, name, start or self.probe.read_start(name), is_resumed=bool(start))
        self.request(watch)
        if not self.wait(lambda: self._creating is None):
            raise Undecided(f"{watch} was not confirmed within {self.probe.timeout_s:g} s (--timeout)")
        return watch

    def request(self, watch: Watch) -> None:
        """Request a watch, without waiting for its confirmation. As with etcd's client, only one may be unconfirmed."""
        self._creating = watch
        key, end = self.probe.encode_range(watch.name)
        self._stream.send_message(etcd.WatchCreateRequest(key, end, watch.start, progress_notify=True, prev_kv=True))

    def cancel(self, watch: Watch) -> None:
        """End a watch."""
        del self._watches[watch.id]
        self._stream.send_message(etcd.WatchCancelRequest(watch.id))

    def request_progress(self) -> None:
        """Request a progress notification for all watches."""
        self._stream.send_message(etcd.WatchProgressRequest())

    def wait(self, is_done: Callable[[], bool], *, extra_s: float = 0, requests_progress: bool = False) -> bool:
        """Receive responses until a condition is true. Returns False after the timeout."""
        deadline = time.monotonic() + self.probe.timeout_s + extra_s
        next_request = 0.0
        while not is_done():
            now = time.monotonic()
            if now > deadline:
                self.probe.read("health")  # The watch is not to blame if the whole store is unreachable.
                return False
            self.probe.require_running()
            if requests_progress and now >= next_request:
                self.request_progress()
                next_request = now + POLL_S
            if (response := self._stream.receive_message(POLL_S)) is not None:
                self._dispatch(response)
        return True

    def _dispatch(self, response: etcd.WatchResponse) -> None:
        if response.created and self._creating is not None:
            self._creating.id = response.watch_id
            self._watches[response.watch_id] = self._creating
            self._creating = None
        for watch in self._watches.values():
            if response.watch_id in (watch.id, etcd.INVALID_WATCH_ID) and not watch.has_ended:
                watch.take(response)


class Watch:
    """What one watch has delivered."""

    def __init__(self, stream: WatchStream, name: str, start: int, *, is_resumed: bool) -> None:
        self.stream = stream
        self.name = name
        self.start = start
        self.case = f"{'resumed' if is_resumed else 'live'} watch of {name}"
        """What tells its differences from those of the other watches of a check."""
        self.id = etcd.INVALID_WATCH_ID
        self.may_end = False
        """Whether the store may cancel it. Then `has_ended` says so, instead of an exception."""
        self.has_ended = False
        self.changes: list[Change] = []
        self.previous_values: list[bytes | None] = []
        """One for each change."""
        self.progress = 0
        """The highest revision of a progress notification."""
        self.last_progress = 0
        """The revision of the last one."""
        self.has_empty_progress = False
        """Whether a notification has had no revision."""
        self.overtaken: list[tuple[Change, int]] = []
        """The changes that came after a notification which covers them, each with its revision."""

    def __str__(self) -> str:
        return f"the watch of {self.name} from revision {self.start}"

    def take(self, response: etcd.WatchResponse) -> None:
        """Take a response. Raises Compacted or Canceled if it cancels the watch."""
        if any(text in response.cancel_reason for text in STALE_TOKEN):
            raise Undecided(f"{self} was canceled, since the login has expired")
        if self.may_end and (response.canceled or response.compact_revision):
            self.has_ended = True
            return
        if response.compact_revision or response.cancel_reason == COMPACTED:
            raise Compacted(f"{self} was canceled, since the store was compacted meanwhile")
        if response.canceled:
            raise Canceled(f"{self} was canceled without compact_revision: {response.cancel_reason or 'no reason'}")
        if not (response.events or response.created):
            revision = response.header.revision if response.header else 0
            self.progress = max(self.progress, revision)
            self.last_progress = revision
            self.has_empty_progress |= not revision
        for event in response.events:
            change = self._decode(event)
            self.changes.append(change)
            self.previous_values.append(None if event.prev_kv is None else event.prev_kv.value)
            if change.revision <= self.progress:
                self.overtaken.append((change, self.progress))

    def expect_changes(self, situation: str = "", *, is_patient: bool = True) -> bool:
        """Wait for the events of all acknowledged writes, compare them, and return whether they have arrived in time.

        A watch that has ended may lack the last ones. The `situation` is a part of the key of a difference.
        """
        probe = self.stream.probe
        expected = probe.list_changes(self.name, self.start)
        has_arrived = False
        while is_patient:
            received = len(self.changes)
            has_arrived = self.stream.wait(lambda: self.has_ended or self._has_reached_end(expected))
            is_catching_up = received < len(self.changes) < len(expected)  # A long backlog may take more than one timeout.
            if has_arrived or not is_catching_up:
                break
        if self.has_ended:
            reached = max((change.revision for change in self.changes), default=0)
            expected = [change for change in expected if change.revision <= reached]
        when = "" if has_arrived else f" within {probe.timeout_s:g} s"
        case = situation if probe.is_racing else f"{self.case} {situation}".strip()
        probe.expect_same(f"event of {self}", expected, self.changes, when=when, case=case)
        return has_arrived

    def expect_previous_value(self, write: Change, expected: bytes, got: bytes | None) -> None:
        """Compare the previous value in the event of a write."""
        what = f"previous value in the event {write}"
        detail = f"{self.case}: {'another one' if got else 'none'}"
        problem = f"{what}: expected {show_value(expected)}, got {'none' if got is None else show_value(got)}"
        self.stream.probe.require(got == expected, problem, what, detail=detail)

    def expect_progress_in_order(self) -> None:
        """Require that no progress notification was ahead of an event."""
        for change, progress in self.overtaken:
            problem = f"{self} notified progress to revision {progress}, and then delivered {change}"
            self.stream.probe.require(False, problem, "progress is ahead of an event")

    def _has_reached_end(self, expected: list[Change]) -> bool:
        """Whether the last event has come. Neither a wrong revision nor a surplus event may end the wait alone."""
        if not self.changes:
            return False
        last, final = self.changes[-1], expected[-1]
        if (last.name, last.value) == (final.name, final.value) and final.type != DELETED:
            return True
        return last == final or (last.revision >= final.revision and len({*self.changes}) >= len(expected))

    def _decode(self, event: Event) -> Change:
        name, value, revision = self.stream.probe.decode_entry(event.kv)
        if event.type == EventType.DELETE:
            return Change(DELETED, name, b"", revision)
        return Change(ADDED if event.kv.create_revision == revision else MODIFIED, name, value, revision)


@contextmanager
def open_watch(probe: Probe, name: str = COLLECTION, start: int = 0) -> Iterator[Watch]:
    """Create a watch on a new stream."""
    with probe.client.watch() as stream:
        yield WatchStream(probe, stream).create(name, start)
