"""The reference cluster in one process, with a clock that moves only when nothing is left to do."""

from __future__ import annotations

from collections.abc import MutableSequence
from random import Random

from kubeproof.conformance.systems.kubernetes.host.driver import Processes
from kubeproof.conformance.systems.kubernetes.host.server import ReportingServer
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.impl.client.times import timestamp

BEGIN = 1_767_225_600.0
"""2026-01-01T00:00:00Z"""
QUIET_S = 3.0
"""A cluster in which nothing has changed for so long is at rest."""
ROUNDS_MAX = 5000
UNNOTICED = "leases", "events"
"""The kinds whose writes go on when a cluster is at rest."""


class Cluster(Processes):
    """An API server and processes by name. All that is to be done at a time is done before time goes on."""

    def __init__(self, seed: int = 0) -> None:
        self.now = BEGIN
        self.writes: MutableSequence[Write] = []
        """All but the UNNOTICED ones."""
        self._changed_at = self.now
        self.send = ReportingServer(lambda: timestamp(self.now), Random(seed), self._note).handle
        super().__init__(self.send, lambda: self.now, rounds_max=ROUNDS_MAX)

    def _note(self, write: Write) -> None:
        if write.kind not in UNNOTICED:
            self.writes.append(write)
            self._changed_at = self.now

    def run_for(self, seconds: float) -> None:
        """Let time pass."""
        end = self.now + seconds
        self.converge(lambda: self._advance(end))

    def rest(self, seconds: float, longest_s: float, quiet_s: float = QUIET_S) -> None:
        """Let time pass, at least some seconds, and until nothing has changed for a while."""
        least = self.now + seconds
        most = self.now + longest_s
        self.converge(lambda: self._advance(min(max(least, self._changed_at + quiet_s), most)))

    def _advance(self, end: float) -> bool:
        """Move the clock to the next timer, but not beyond a time. Returns whether a timer is due."""
        time = self.next_time()
        end = max(end, self.now)
        self.now = max(self.now, min(time, end))
        return time <= end
