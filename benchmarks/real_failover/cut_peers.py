"""Cuts a follower of etcd off from its peers, and counts what fails at real API servers. It prints cut-peers.ndjson.

    unshare --net python -m benchmarks.real_failover.cut_peers

Run it as root. The three API servers use that member alone, with one other, and with both others.
"""

import json
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from benchmarks.exiting import run_and_exit
from kubeproof.conformance.conform.real_replay.client import API_SERVER
from kubeproof.conformance.conform.real_replay.control_plane import ETCD
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive
from tools.incidents.network import ADDRESSES, match_port
from tools.incidents.plane import CLIENT_PORT, PEER_PORT, SERVERS, Plane, create_plane

ROUNDS = 12
TIMEOUT_S = 3.0
SETTLE_S = 10.0
REQUESTS = {
    "write": ("POST", "/api/v1/namespaces/default/configmaps", {"metadata": {"generateName": "probe-"}}),
    "/readyz": ("GET", "/readyz", None),
    "/livez": ("GET", "/livez", None),
}


def succeeds(plane: Plane, node: str, kind: str) -> bool:
    """Whether one request succeeds in time."""
    with suppress(Inconclusive, OSError):
        if kind == "tcp":
            socket.create_connection(SERVERS[node], TIMEOUT_S).close()
            return True
        client = plane.connect(SERVERS[node], TIMEOUT_S)
        with client.pool:
            return client.send(*REQUESTS[kind]).code < 300
    return False


def count_failures(plane: Plane, node: str, kind: str) -> int:
    """Return how many requests of a kind fail. An API server reuses the result of a check for a second."""
    failures = 0
    for _ in range(ROUNDS):
        failures += not succeeds(plane, node, kind)
        time.sleep(1.1)
    return failures


def report(plane: Plane, phase: str) -> None:
    """Print a line for each API server."""
    time.sleep(SETTLE_S)
    kinds = (*REQUESTS, "tcp")
    with ThreadPoolExecutor(len(kinds) * len(SERVERS)) as pool:
        counts = [{kind: pool.submit(count_failures, plane, node, kind) for kind in kinds} for node in SERVERS]
    for members, own in enumerate(counts, 1):
        failed = {kind: count.result() for kind, count in own.items()}
        print(json.dumps({"phase": phase, "members": members, "requests": ROUNDS, "failed": failed}), flush=True)


def play(plane: Plane) -> None:
    """Cut the member of cp-1 off, restart its API server as a liveness probe would, and then kill the member."""
    urls = [f"http://{address}:{CLIENT_PORT}" for address in ADDRESSES.values()]
    for count, node in enumerate(ADDRESSES, 1):
        plane.pods[API_SERVER, node].flags["etcd-servers"] = ",".join(urls[:count])
        plane.pods[ETCD, node].flags["pre-vote"] = "true"
    plane.start_servers()
    plane.move_leader("cp-3")
    plane.machines["cp-1"].drop(*match_port(PEER_PORT))
    report(plane, "cut")
    plane.pods[API_SERVER, "cp-1"].kill()
    plane.pods[API_SERVER, "cp-1"].start()
    report(plane, "restarted")
    plane.pods[ETCD, "cp-1"].kill()
    report(plane, "killed")


def main() -> None:
    """Play the story on a new plane."""
    with create_plane() as plane:
        play(plane)


if __name__ == "__main__":
    run_and_exit(main)
