"""The reference cluster in one process, with a clock that moves only when nothing is left to do."""

from __future__ import annotations

from collections.abc import MutableSequence
from random import Random
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.host.driver import Processes
from kubeproof.conformance.systems.kubernetes.host.libraries import LIBRARIES
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.times import timestamp

BEGIN = 1_767_225_600.0
"""2026-01-01T00:00:00Z"""
QUIET_S = 3.0
"""A cluster in which nothing has changed for so long is at rest."""
ROUNDS_MAX = 5000
UNNOTICED = ("/leases", "/events")
"""Writes that go on when a cluster is at rest."""


class Sent(NamedTuple):
    """A request that writes, with its answer."""

    time: float
    request: Request
    response: Response


class Cluster(Processes):
    """An API server and processes by name. All that is to be done at a time is done before time goes on."""

    def __init__(self, seed: int = 0) -> None:
        self.now = BEGIN
        self.writes: MutableSequence[Sent] = []
        """Those that have changed something, except for leases and events."""
        self._server = Alone(lambda: timestamp(self.now), Random(seed), libraries=LIBRARIES)
        super().__init__(self.send, lambda: self.now, rounds_max=ROUNDS_MAX)
        self._changed_at, self._revision = self.now, 0

    def send(self, request: Request) -> Response:
        """Send a request and return its answer."""
        response = self._server.handle(request)
        before, self._revision = self._revision, self._server.store.store.revision
        if self._revision != before and not any(each in request.path for each in UNNOTICED):
            self.writes.append(Sent(self.now, request, response))
            self._changed_at = self.now
        return response

    def run_for(self, seconds: float) -> None:
        """Let time pass."""
        end = self.now + seconds
        self.converge(lambda: self._advance(end))

    def rest(self, seconds: float, longest_s: float) -> None:
        """Let time pass, at least some seconds, and until nothing has changed for a while."""
        least, most = self.now + seconds, self.now + longest_s
        self.converge(lambda: self._advance(min(max(least, self._changed_at + QUIET_S), most)))

    def _advance(self, end: float) -> bool:
        """Move the clock to the next timer, but not beyond a time. Returns whether a timer is due."""
        time, end = self.next_time(), max(end, self.now)
        self.now = max(self.now, min(time, end))
        return time <= end
