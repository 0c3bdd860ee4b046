"""Times how long a real API server with an open watch outlives SIGTERM: `python -m benchmarks.real_failover.shutdown OUT`."""

from __future__ import annotations

import json
import os
import signal
import sys
import time
from collections.abc import Mapping
from contextlib import closing
from pathlib import Path

from benchmarks.real_failover.plane import Plane
from kubeproof.conformance.conform.real.client import API_SERVER
from kubeproof.conformance.conform.real.waiting import wait_for
from kubeproof.conformance.operators.harness.process import Guard
from kubeproof.conformance.record.etcd.server import run_etcd_cluster
from kubeproof.conformance.run.limits import Limits

FLAGS: tuple[Mapping[str, str], ...] = (
    {},
    {"shutdown-watch-termination-grace-period": "5s"},
    {"shutdown-send-retry-after": "true"},
    {"shutdown-watch-termination-grace-period": "20s", "shutdown-delay-duration": "5s"},
)
WATCH = "/api/v1/namespaces?watch=true&resourceVersion=0"
PATIENCE_S = 120


class StoppingPlane(Plane):
    """A plane of one node, whose API server gets other flags at each start."""

    _flags: Mapping[str, str] = {}

    def time_exit(self, flags: Mapping[str, str]) -> float:
        """Return the seconds from SIGTERM to the exit."""
        [node] = self.nodes
        self._flags = flags
        self.start(node, API_SERVER)
        wait_for(lambda: self.is_ready(node), "the API server", Limits())
        headers = {"Authorization": f"Bearer {self._token}"}
        with self.connect(node, PATIENCE_S).pool as pool:
            watch = pool.request("GET", WATCH, headers=headers, preload_content=False)
            events = watch.read_chunked()
            first = next(events)
            assert b'"ADDED"' in first, first
            started = time.monotonic()
            self.send_signal(node, API_SERVER, signal.SIGTERM)
            self._processes[node, API_SERVER].popen.wait(PATIENCE_S)
            seconds = time.monotonic() - started
        self.kill(node, API_SERVER)
        return round(seconds, 1)

    def _configure(self, node: int, program: str) -> dict[str, object]:
        return {**super()._configure(node, program), **self._flags}


def main(out: str) -> None:
    """Append a line for each set of flags to a file."""
    with closing(Guard()) as guard, run_etcd_cluster("etcd", 1) as store, closing(StoppingPlane(guard, store)) as plane:
        for flags in FLAGS:
            measured = {"flags": flags, "exit": plane.time_exit(flags), "load": round(os.getloadavg()[0], 1)}
            with Path(out).open("a") as file:
                print(json.dumps(measured), file=file)


if __name__ == "__main__":
    main(*sys.argv[1:])
