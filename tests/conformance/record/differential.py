"""Differential testing of a live etcd against the reference store (impl/store).

Both get the same requests, one at a time. Every response must be equal, and so must all events on one watch stream.

Watch events are asynchronous, so some requests would race with them and have no deterministic result. The comparison avoids
that by waiting:

- All events must have arrived before a request on the stream, and before a compaction, because etcd reads an event's previous
  value only when it sends the event.
- One request after a watch from a past revision was created, all watches must be synced.

Otherwise events may be one request late, and a watch that is catching up may receive a write together with earlier events.
"""

import time
from contextlib import suppress

import msgspec

from kubeproof.conformance.record.etcd.client import JSON, Client, Stream
from kubeproof.conformance.record.etcd.server import Member
from kubeproof.conformance.systems.etcd.recording import UNAVAILABLE
from kubeproof.conformance.systems.store.recorded_responses import recorded
from kubeproof.conformance.systems.store.recorded_responses.convert import convert_watch_request, convert_watch_response
from kubeproof.conformance.systems.store.recorded_responses.recorded import Exchange
from kubeproof.conformance.systems.store.recorded_responses.replay import Replay
from kubeproof.conformance.systems.store.recorded_responses.watching import Step, WatchedStream
from kubeproof.impl.store import StorePanic
from kubeproof.impl.store.requests import WatchResponse

RESPONSE_TIMEOUT_S = 10.0
"""The time within which a response must arrive."""
EXIT_TIMEOUT_S = 10.0
UNSYNCED = "etcd_debugging_mvcc_slow_watcher_total"
"""The metric that counts the watchers that lag behind."""

CREATE = "create"
CANCEL = "cancel"
PROGRESS = "progress"
_ON_STREAM = {CREATE: (recorded.Create, "create_request"), CANCEL: (recorded.Cancel, "cancel_request")}


class Differs(Exception):
    """A response or an event of etcd differs from that of the reference."""


class Differential:
    """Compares a fresh etcd member with a fresh reference store.

    `died` is set when both have panicked. `arrived` collects the watch responses on which they agreed.
    """

    def __init__(self, member: Member, client: Client, stream: Stream, replay: Replay) -> None:
        self.died = False
        self.arrived: list[WatchResponse] = []
        self._member = member
        self._client = client
        self._stream = stream
        self._replay = replay
        self._watched = WatchedStream(replay.server)
        self._step = Step(0, 0, "")

    def take(self, op: str, req: JSON) -> JSON:
        """Send the next request to both, and return etcd's response ({} for a watch request). Raises Differs, Failed."""
        on_stream = op in (CREATE, CANCEL, PROGRESS)
        must_wait = on_stream or op == "Compact"
        if must_wait:
            self._settle()
        was_catching_up = self._watched.is_catching_up(self._step.number)
        self._step = Step(self._step.number + 1, 0, f"request {self._step.number} ({op} {req})")
        response = self._send_on_stream(op, req) if on_stream else self._send_request(op, req)
        if not self.died:
            self._receive(self._step.number + 1 if must_wait else self._step.number)
            if was_catching_up:
                self._settle()
            self._watched.end_step()
        return response

    def finish(self) -> None:
        """Wait until everything has arrived, and check that nothing else does. Raises Differs, Failed."""
        self._settle()
        response = self._stream.receive(0.2)
        if response is not None:
            self._compare(response)

    # requests

    def _send_request(self, op: str, req: JSON) -> JSON:
        line = self._client.ask(op, req)
        difference = self._replay.compare(msgspec.convert(line, Exchange), longest_s=600)
        self.died = self._replay.died or self._try_sending_events()
        if self.died and not self._member.wait_for_exit(EXIT_TIMEOUT_S):
            raise Differs(f"{self._step.where}: the reference panics, etcd does not")
        # A member that has panicked cannot respond, so UNAVAILABLE is then no difference.
        if difference is not None and not (self.died and line.get("err", {}).get("code") == UNAVAILABLE):
            raise Differs(f"{self._step.where}: {difference.field}: etcd {difference.seen}, ours {difference.expected}: {line}")
        resp: JSON = line.get("resp", {})
        return resp

    def _try_sending_events(self) -> bool:
        """Let the reference send the events of this step, and return whether it panicked."""
        with suppress(StorePanic):
            self._watched.start_step(self._step)
            return False
        return True

    def _send_on_stream(self, op: str, req: JSON) -> JSON:
        if op == PROGRESS:
            step: recorded.Step = recorded.Progress()
            self._stream.send({"progress_request": {}})
        else:
            kind, name = _ON_STREAM[op]
            step = msgspec.convert({"do": op, "req": req}, kind)
            self._stream.send({name: req})
        self._watched.send(convert_watch_request(step))
        self._watched.start_step(self._step)
        return {}

    # responses on the stream

    def _receive(self, before: int) -> None:
        """Compare the watch responses that have arrived, and wait for those of all steps whose number is below `before`."""
        deadline = time.monotonic() + RESPONSE_TIMEOUT_S
        while True:
            missing = self._watched.find_missing(before)
            response = self._stream.receive(RESPONSE_TIMEOUT_S if missing else 0)
            if response is not None:
                self._compare(response)
            elif missing is None:
                return
            elif time.monotonic() > deadline:
                raise Differs(
                    f"{missing.step.where}: {missing.difference.field}: etcd nothing, ours {missing.difference.expected}"
                )

    def _compare(self, message: JSON) -> None:
        response = convert_watch_response(msgspec.convert(message, recorded.WatchResponse))
        mismatch = self._watched.take(self._step, response, "got")
        if mismatch is not None:
            field, expected, actual = mismatch.difference
            raise Differs(f"{mismatch.step.where}: {field}: etcd {actual}, ours {expected}")
        self.arrived.append(response)

    def _settle(self) -> None:
        """Wait until all watches are synced and have all events. From then on none counts as catching up."""
        if self._watched.is_catching_up(self._step.number):
            deadline = time.monotonic() + RESPONSE_TIMEOUT_S
            while self._member.read_metric(UNSYNCED) and time.monotonic() < deadline:
                time.sleep(0.01)
        self._receive(self._step.number + 1)
        self._step = self._step._replace(number=self._step.number + 2)
