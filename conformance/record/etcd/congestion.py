"""A watcher that stops reading for a while, as an overloaded kube-apiserver does.

When the buffers of its stream are full, etcd sets the watches aside and retries their events, cancellations and notifications
later. That code never runs for a client that keeps up. Unrecorded watches on the same stream fill the buffers with the events of
a few writes, so the trace stays small.
"""

import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from threading import Event as Flag

from kubeproof.conformance.record.etcd.client import JSON, Failed, Stream
from kubeproof.conformance.record.etcd.edges import Revisions
from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.conformance.record.etcd.log import Log
from kubeproof.conformance.record.etcd.members import Members
from kubeproof.conformance.record.etcd.watcher import IDLE_S, RETRY_S, mark_cancellation
from kubeproof.conformance.record.etcd.workload import Workload
from kubeproof.conformance.systems.store.recorded_responses.writing import serialize_message
from kubeproof.impl.store.requests import INVALID_WATCH_ID, WatchCancelRequest, WatchResponse

BALLAST = 100
"""The number of unrecorded watches."""
REVISIONS = 30
"""With the ballast, so many changes exceed gRPC's two buffers of 64 KiB and etcd's queue of 128 responses."""
STAGE_S = 3.0
"""The longest wait for confirmations, for changes, or for the events that were delayed."""
BUSY_S = 0.3
REST_S = 8.0


class CongestedWatcher:
    """Congests a stream at one member after the other.

    A confirmation does not say which request it is for. etcd keeps their order, but another store need not, since etcd's client
    awaits each confirmation. So unless the store `is_etcd`, only equal requests are unconfirmed at the same time.
    """

    def __init__(
        self, actors: Iterator[str], members: Members, workload: Workload, log: Log, revisions: Revisions, *, is_etcd: bool
    ) -> None:
        self._actors = actors
        self._members = members
        self._workload = workload
        self._log = log
        self._revisions = revisions
        self._is_etcd = is_etcd

    def run(self, stop: Flag) -> None:
        """Watch until `stop` is set."""
        rest_s = RETRY_S
        while not stop.wait(rest_s):
            if member := self._members.choose():
                rest_s = REST_S
                with member.client.watch_with_small_window() as stream:
                    watches = _SharedStream(stream, member, self._workload.keys, self._log)
                    with suppress(Failed):
                        self._congest(stream, watches, stop)
                    watches.end()

    def _congest(self, stream: Stream, watches: _SharedStream, stop: Flag) -> None:
        revisions = self._revisions
        start = revisions.latest + 1
        for _ in range(BALLAST):
            watches.create(None, start)
        watches.create(next(self._actors), start)
        if not watches.receive_until(watches.are_confirmed, stop):
            return
        with stream.pause():
            deadline = time.monotonic() + STAGE_S
            while revisions.latest < start + REVISIONS and time.monotonic() < deadline and not stop.wait(RETRY_S):
                pass
            if self._workload.progress:
                watches.request_progress()
            # The first of them must be canceled if there was a compaction, and the others must catch up.
            late_starts = sorted({start, *revisions.list_around_compaction()})
            for late_start in late_starts if self._is_etcd else late_starts[:1]:
                watches.create(next(self._actors), late_start)
            stop.wait(BUSY_S)
        watches.cancel_ballast()
        last = revisions.latest
        watches.receive_until(lambda: watches.have_passed(last), stop)


class _SharedStream:
    """Several watches on one stream. Each one that has an actor is recorded as if it had a stream of its own."""

    def __init__(self, stream: Stream, member: Endpoint, keys: JSON, log: Log) -> None:
        self._stream = stream
        self._member = member
        self._keys = keys
        self._log = log
        self._unconfirmed: deque[str | None] = deque()
        self._actors: dict[int, str | None] = {}
        self._reached: dict[str, int] = {}
        """The revision of the latest event of each recorded watch that is open."""
        self._notified: list[str] = []
        """A notification may be older than a watch that was created after its request."""

    def create(self, actor: str | None, start: int) -> None:
        req = {"create_request": self._keys | {"start_revision": start, "prev_kv": True}}
        if actor:
            self._reached[actor] = 0
            self._write_request(actor, req)
        self._unconfirmed.append(actor)
        self._stream.send(req)

    def request_progress(self) -> None:
        self._notified = [*self._reached]
        for actor in self._notified:
            self._write_request(actor, {"progress_request": {}})
        self._stream.send({"progress_request": {}})

    def cancel_ballast(self) -> None:
        for watch_id, actor in self._actors.items():
            if actor is None:
                self._stream.send_message(WatchCancelRequest(watch_id))

    def are_confirmed(self) -> bool:
        return not self._unconfirmed

    def have_passed(self, revision: int) -> bool:
        return all(reached > revision for reached in self._reached.values())

    def receive_until(self, is_done: Callable[[], bool], stop: Flag) -> bool:
        """Receive responses, and return whether the condition came true in time. Raises Failed."""
        deadline = time.monotonic() + STAGE_S
        while not is_done() and time.monotonic() < deadline and not stop.is_set():
            if response := self._stream.receive_message(IDLE_S):
                self._take(response)
        return is_done()

    def end(self) -> None:
        for actor in self._reached:
            self._write_request(actor, {"cancel_request": {}})

    def _take(self, response: WatchResponse) -> None:
        if response.created and self._unconfirmed:
            actor = self._actors[response.watch_id] = self._unconfirmed.popleft()
            actors = [actor]
        elif response.watch_id == INVALID_WATCH_ID:
            actors = [*self._notified]
        else:
            actors = [self._actors.get(response.watch_id)]
        for actor in actors:
            if actor is None or actor not in self._reached:
                continue
            resp = mark_cancellation(serialize_message(response))
            self._log.write("watch_response", actor, resp=resp)
            if resp.get("canceled"):
                del self._reached[actor]
            elif response.events:
                self._reached[actor] = resp["events"][-1]["kv"].get("mod_revision", 0)

    def _write_request(self, actor: str, req: JSON) -> None:
        self._log.write("watch_request", actor, member=self._member.name, req=req)
