"""Takes the times of a story, in seconds from its first step. None means that the story has ended first.

- `api-writes`: a client writes through the balancer twice a second, and gives each write 2 s. The time is that of the first
  write after which none fails. The client is `kubectl proxy`, so it keeps its connection as any program with client-go does.
- `new-connections`: the same with a new connection for each write, as by single calls of kubectl.
- A leader: the time at which the last holder of the Lease was first seen, or 0 if it has never changed.
"""

import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from threading import Event, Thread

from kubeproof.conformance.conform.real_replay.client import SYSTEM_NAMESPACE, Client
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive
from kubeproof.impl.client.requests import CONFIG_MAPS, LEASES
from kubeproof.impl.client.times import seconds
from tools.incidents.endpoints import KeptConnection
from tools.incidents.plane import SERVERS, Address, Plane

PERIOD_S = 0.5
TIMEOUT_S = 2
STALE_S = 6
"""A Lease that was not renewed for so long has no working holder."""


class Writer:
    """Writes from now on. `connect` takes a timeout."""

    def __init__(self, connect: Callable[[float], Client], is_over: Event) -> None:
        self._connect = connect
        self._writes: list[tuple[float, bool]] = []
        Thread(target=self._run, args=(time.monotonic(), is_over), daemon=True).start()

    def measure(self) -> float | None:
        """Return the time from which all writes succeed."""
        failed_s = max((sent_s for sent_s, is_written in self._writes if not is_written), default=None)
        if failed_s is None:
            return 0
        return min((sent_s for sent_s, _ in self._writes if sent_s > failed_s), default=None)

    def _run(self, started_at: float, is_over: Event) -> None:
        while not is_over.wait(PERIOD_S):
            Thread(target=self._write, args=(time.monotonic() - started_at,), daemon=True).start()

    def _write(self, sent_s: float) -> None:
        client = self._connect(TIMEOUT_S)
        is_written = False
        with client.pool, suppress(Inconclusive):
            is_written = client.send("POST", CONFIG_MAPS.path("default"), {"metadata": {"generateName": "probe-"}}).code == 201
        self._writes.append((sent_s, is_written))


class Stopwatch:
    """Watches from now on. Leases are read at cp-3, which fails last."""

    def __init__(self, plane: Plane, balancer: Address, kept: KeptConnection, is_over: Event) -> None:
        self._is_over = is_over
        self._client = plane.connect(SERVERS["cp-3"], TIMEOUT_S)
        self._leases = self._read_leases()
        self._changed_s: dict[str, float] = {}
        self.started_at = time.monotonic()
        self.writers = {
            "api-writes": Writer(kept.connect, is_over),
            "new-connections": Writer(partial(plane.connect, balancer), is_over),
        }
        Thread(target=self._watch_leases, daemon=True).start()

    @property
    def elapsed_s(self) -> float:
        return time.monotonic() - self.started_at

    def measure_leader(self, program: str) -> float | None:
        """Return the time from which the present leader leads."""
        if time.time() - seconds(self._leases[program]["renewTime"]) > STALE_S:
            return None
        return self._changed_s.get(program, 0)

    def _read_leases(self) -> dict[str, dict[str, str]]:
        leases = self._client.require("GET", f"{LEASES.path(SYSTEM_NAMESPACE)}?resourceVersion=0")["items"]
        return {lease["metadata"]["name"]: lease["spec"] for lease in leases}

    def _watch_leases(self) -> None:
        while not self._is_over.wait(PERIOD_S / 2):
            with suppress(Inconclusive):
                for name, lease in self._read_leases().items():
                    if lease.get("holderIdentity") != self._leases.get(name, {}).get("holderIdentity"):
                        self._changed_s[name] = self.elapsed_s
                    self._leases[name] = lease
