"""Times how long a real API server with an open watch outlives SIGTERM. Run it as root:

unshare --net python -m benchmarks.real_failover.shutdown OUT
"""

import json
import os
import signal
import sys
import time
from collections.abc import Mapping
from pathlib import Path

from benchmarks.exiting import run_and_exit
from kubeproof.conformance.conform.real_replay.client import API_SERVER
from tools.incidents.plane import SERVERS, Plane, create_plane

FLAGS: tuple[Mapping[str, str], ...] = (
    {},
    {"shutdown-watch-termination-grace-period": "5s"},
    {"shutdown-send-retry-after": "true"},
    {"shutdown-watch-termination-grace-period": "20s", "shutdown-delay-duration": "5s"},
)
WATCH = "/api/v1/namespaces?watch=true&resourceVersion=0"
PATIENCE_S = 120


def time_exit(plane: Plane, flags: Mapping[str, str]) -> float:
    """Start an API server with further flags, and return the seconds from SIGTERM to its exit."""
    server = plane.pods[API_SERVER, "cp-1"]
    usual = server.flags
    server.flags = {**usual, **flags}
    plane.start_servers()
    assert server.process
    with plane.connect(SERVERS["cp-1"], PATIENCE_S).pool as pool:
        watch = pool.request("GET", WATCH, headers={"Authorization": f"Bearer {plane.token}"}, preload_content=False)
        events = watch.read_chunked()
        first = next(events)
        assert b'"ADDED"' in first, first
        started = time.monotonic()
        server.process.send_signal(signal.SIGTERM)
        server.process.popen.wait(PATIENCE_S)
        seconds = time.monotonic() - started
    server.kill()
    server.flags = usual
    return round(seconds, 1)


def main(out: str) -> None:
    """Append a line for each set of flags to a file."""
    with create_plane() as plane:
        for flags in FLAGS:
            measured = {"flags": flags, "exit": time_exit(plane, flags), "load": round(os.getloadavg()[0], 1)}
            with Path(out).open("a") as file:
                print(json.dumps(measured), file=file)


if __name__ == "__main__":
    run_and_exit(lambda: main(*sys.argv[1:]))
