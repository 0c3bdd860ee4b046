"""Stands in for the kubelet: it restarts a static pod that exits or fails its probes, which are those of kubeadm 1.34."""

import random
import signal
import time
from collections.abc import Mapping
from math import inf
from pathlib import Path

from kubeproof.conformance.conform.real_replay.client import API_SERVER
from kubeproof.conformance.conform.real_replay.control_plane import ETCD, Process
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from tools.incidents.network import Machine
from tools.incidents.truth import Truth

LIVENESS_URLS = {
    ETCD: "http://127.0.0.1:2381/metrics",
    API_SERVER: "https://127.0.0.1:6443/livez",
    CONTROLLER_MANAGER: "https://127.0.0.1:10257/healthz",
    SCHEDULER: "https://127.0.0.1:10259/livez",
}
STARTUP_URLS = LIVENESS_URLS | {ETCD: "http://127.0.0.1:2381/health"}
"""etcd 3.4 lacks /livez and /readyz. Like those, /metrics needs no quorum, and /health does."""
GROUPS = {program: 60_001 + number for number, program in enumerate(LIVENESS_URLS)}
INITIAL_DELAY_S = 10
PERIOD_S = 10
TIMEOUT_S = 15
STARTUP_FAILURES = 24
LIVENESS_FAILURES = 8
GRACE_S = 30
BACK_OFF_S = (1, 10, 20, 40, 80, 160, 300)
"""The kubelet notices an exit within a second, and backs off only from the second one on."""


class Prober:
    """Probes one process: with the startup probe until that succeeds, and then with the liveness probe."""

    def __init__(self, machine: Machine, program: str) -> None:
        self.has_started = False
        self._machine = machine
        self._program = program
        self._failures = 0
        self._due_at = time.monotonic() + INITIAL_DELAY_S + random.uniform(0, PERIOD_S)
        self._request: Process | None = None

    @property
    def has_failed(self) -> bool:
        """Whether the process has to be restarted."""
        return self._failures >= (LIVENESS_FAILURES if self.has_started else STARTUP_FAILURES)

    def advance(self) -> None:
        """Count a finished request, and send the next one if it is due. As in the kubelet, they do not overlap."""
        if self._request and (code := self._request.popen.poll()) is not None:
            self._request.kill()
            self._request = None
            self._failures = self._failures + 1 if code else 0
            self.has_started |= code == 0
        if not self._request and time.monotonic() >= self._due_at:
            self._due_at = time.monotonic() + PERIOD_S
            url = (LIVENESS_URLS if self.has_started else STARTUP_URLS)[self._program]
            self._request = self._machine.start(["curl", "-fsk", "--max-time", str(TIMEOUT_S), url])


class Pod:
    """A component on a machine. Each of its starts has a log of its own, as that of a container has.

    With `restart_s`, it is restarted after that time instead of a back-off, and has no probes.
    """

    def __init__(
        self, machine: Machine, program: str, flags: Mapping[str, object], logs: Path, truth: Truth, restart_s: float | None
    ) -> None:
        self.machine = machine
        self.program = program
        self.name = f"{program}-{machine.name}"
        self.flags = dict(flags)
        self.process: Process | None = None
        self.prober: Prober | None = None
        self._logs = logs
        self._truth = truth
        self._restart_s = restart_s
        self._back_off = iter(BACK_OFF_S)
        self._starts = 0
        self._is_wanted = False
        self._start_at = inf
        self._kill_at = inf

    def start(self) -> None:
        """Start the process unless it runs, without waiting until it responds."""
        self._is_wanted = True
        if self.process:
            return
        log = self._logs / f"{self.name}.{self._starts}.log"
        flags = [f"--{name}={value}" for name, value in self.flags.items()]
        self._note("running")
        self.process = self.machine.start(
            ["sh", "-c", 'exec "$@" >"$0" 2>&1', str(log), self.program, *flags], GROUPS[self.program]
        )
        self.prober = Prober(self.machine, self.program) if self._restart_s is None else None
        self._starts += 1

    def kill(self) -> None:
        """Send SIGKILL. The process is not restarted."""
        self._is_wanted = False
        self._end("killed")

    def terminate(self, *, restarts: bool = False) -> None:
        """Send SIGTERM, and SIGKILL after the grace period."""
        self._is_wanted = restarts
        if self.process:
            self.prober = None
            self._kill_at = time.monotonic() + GRACE_S
            self._signal(signal.SIGTERM, "stopping")

    def pause(self) -> None:
        """Send SIGSTOP."""
        self._signal(signal.SIGSTOP, "paused")

    def resume(self) -> None:
        """Send SIGCONT."""
        self._signal(signal.SIGCONT, "running")

    def supervise(self) -> None:
        """Do what is due, without waiting."""
        now = time.monotonic()
        if not self.process:
            if self._is_wanted and now >= self._start_at:
                self.start()
        elif self.process.popen.poll() is not None:
            self._end("exited" if self._kill_at == inf else "stopped")
        elif now >= self._kill_at:
            self._end("killed")
        elif self.prober:
            self.prober.advance()
            if self.prober.has_failed:
                self.terminate(restarts=True)

    def _signal(self, number: int, state: str) -> None:
        if self.process:
            self._note(state)
            self.process.send_signal(number)

    def _end(self, state: str) -> None:
        if self.process:
            self._note(state)
            self.process.kill()
            self.process = None
            self._kill_at = inf
            if self._is_wanted:
                self._start_at = time.monotonic() + (self._restart_s or next(self._back_off, BACK_OFF_S[-1]))

    def _note(self, state: str) -> None:
        self._truth.note(self.name, "process", state)
