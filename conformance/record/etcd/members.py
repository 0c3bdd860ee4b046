"""What the clients of a store know about its members: which are down, which is next, and what has gone wrong at each.

A member is down from a request without a definite outcome until it responds again. Requests to it would all have an unknown
outcome, which tests nothing and makes a trace hard to check.
"""

import time
from collections import deque
from collections.abc import Sequence
from threading import Lock
from typing import NamedTuple

from kubeproof.conformance.record.etcd.client import JSON, Failed
from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.conformance.run.process.fault_commands import STALL_S
from kubeproof.conformance.systems.etcd.recording import classify_outcome

UNANSWERED = "requests failed"
STALLED = "requests stalled"
WATCH_BROKEN = "watches broke"
SYMPTOMS = UNANSWERED, STALLED, WATCH_BROKEN


class Symptom(NamedTuple):
    """A sign of a fault at a member."""

    member: Endpoint
    kind: str


class Members:
    """The members of a store. Threads may share it."""

    def __init__(self, endpoints: Sequence[Endpoint]) -> None:
        self.all = tuple(endpoints)
        self.down: set[Endpoint] = set()
        self.failures: dict[str, Failed] = {}
        """The errors of all requests, by their text."""
        self.waited_s = 0.0
        """The clock for stalls. It counts only requested sleep, so that a stall of this machine is not blamed on a member."""
        self._queue = deque(endpoints)
        self._in_flight: dict[Endpoint, list[float]] = {member: [] for member in endpoints}
        """When each open request was sent, by the clock for stalls."""
        self._symptoms: dict[Symptom, None] = {}
        self._lock = Lock()

    def list_up(self) -> list[Endpoint]:
        """Return the members that are not down."""
        return [member for member in self.all if member not in self.down]

    def choose(self) -> Endpoint | None:
        """Return the member for a request: all in turn, but the least busy first, so that a paused one blocks few clients."""
        with self._lock:
            up = (member for member in self._queue if member not in self.down)
            chosen = min(up, key=lambda member: len(self._in_flight[member]), default=None)
            if chosen:
                self._queue.remove(chosen)
                self._queue.append(chosen)
            return chosen

    def ask(self, member: Endpoint, op: str, req: JSON) -> JSON:
        """Send a request, and return its outcome: `resp`, `err` or `unknown`."""
        sent_s = self.waited_s
        started = time.monotonic()
        with self._lock:
            self._in_flight[member].append(sent_s)
        line = member.client.ask(op, req)
        outcome = classify_outcome(line)
        has_stalled = self.waited_s - sent_s >= STALL_S
        if error := line.get("err"):
            self.failures.setdefault(error["msg"], Failed(error["code"], error["msg"]))
        if "unknown" in outcome:
            self.down.add(member)
            if has_stalled or time.monotonic() - started < STALL_S:  # Otherwise this machine has caused the timeout.
                self.note(member, UNANSWERED)
        if has_stalled:
            self.note(member, STALLED)
        with self._lock:
            self._in_flight[member].remove(sent_s)
        return outcome

    def have_ended(self, before_s: float) -> bool:
        """Whether all requests that were sent before a time of `waited_s` have ended, and their symptoms are noted."""
        with self._lock:
            return all(sent_s >= before_s for times in self._in_flight.values() for sent_s in times)

    def note(self, member: Endpoint, kind: str) -> None:
        """Note a symptom."""
        with self._lock:
            self._symptoms[Symptom(member, kind)] = None

    def take_symptoms(self) -> list[Symptom]:
        """Return the symptoms since the last call, in the order of their first occurrence."""
        with self._lock:
            symptoms, self._symptoms = self._symptoms, {}
        return [*symptoms]
