"""An in-process reference cluster with a simulated clock.

A caller starts components, sends requests with `send`, lets time pass, and then inspects `writes`. As in a discrete-event
simulation, the clock jumps to the next timer whenever all components are idle. So runs are deterministic, and a timeout of five
minutes costs no real waiting.
"""

from collections.abc import MutableSequence
from random import Random

from kubeproof.conformance.systems.kubernetes.in_process.driver import Processes
from kubeproof.conformance.systems.kubernetes.in_process.server import ReportingServer
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.release import DEFAULT_RELEASE, Release

BEGIN = 1_767_225_600.0
"""2026-01-01T00:00:00Z"""
QUIET_S = 3.0
"""A cluster counts as converged once nothing has changed for this many seconds."""
ROUNDS_MAX = 5000
REQUESTS_MAX = 10_000
BACKGROUND_KINDS = "leases", "events"
"""The kinds that are still written in a converged cluster."""


class Cluster(Processes):
    """An API server and named processes. The clock advances only after all work that is due has been done."""

    def __init__(self, seed: int = 0, release: Release = DEFAULT_RELEASE) -> None:
        self.now = BEGIN
        self.writes: MutableSequence[Write] = []
        """All writes, except those of `BACKGROUND_KINDS`."""
        self._changed_at = self.now
        self.send = ReportingServer(
            lambda: timestamp(self.now), Random(seed), self._record_write, settings=Settings(release=release)
        ).handle
        super().__init__(self.send, lambda: self.now, rounds_max=ROUNDS_MAX, requests_max=REQUESTS_MAX)

    def _record_write(self, write: Write) -> None:
        if write.kind not in BACKGROUND_KINDS:
            self.writes.append(write)
            self._changed_at = self.now

    def run_for(self, seconds: float) -> None:
        """Let time pass."""
        end = self.now + seconds
        self.converge(lambda: self._advance(end))

    def run_until_quiet(self, seconds: float, longest_s: float, quiet_s: float = QUIET_S) -> None:
        """Run until nothing has changed for `quiet_s`, but at least for `seconds` and at most for `longest_s`."""
        earliest_end = self.now + seconds
        latest_end = self.now + longest_s
        self.converge(lambda: self._advance(min(max(earliest_end, self._changed_at + quiet_s), latest_end)))

    def _advance(self, end: float) -> bool:
        """Move the clock to the next timer, but not beyond a time. Returns whether a timer is due."""
        time = self.next_time()
        end = max(end, self.now)
        self.now = max(self.now, min(time, end))
        return time <= end
