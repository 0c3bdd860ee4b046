"""Cuts a follower of etcd off from its peers, and counts what fails at real API servers. It prints cut-peers.ndjson.

    python -m benchmarks.real_failover.cut_peers

The three API servers use that member alone, with one other, and with both others.
"""

from __future__ import annotations

import asyncio
import json
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from functools import partial

from benchmarks.real_failover.plane import Plane
from benchmarks.real_failover.slow_etcd import Links, make_members
from kubeproof.conformance.conform.real.client import API_SERVER
from kubeproof.conformance.conform.real.control_plane import LOOPBACK
from kubeproof.conformance.conform.real.waiting import Inconclusive, wait_for
from kubeproof.conformance.operators.harness.process import Guard
from kubeproof.conformance.record.etcd.server import Cluster, find_free_ports, read_etcd_version
from kubeproof.conformance.run.limits import Limits

ROUNDS = 12
TIMEOUT_S = 3.0
SETTLE_S = 10.0
START_S = 180.0
REQUESTS = {
    "write": ("POST", "/api/v1/namespaces/default/configmaps", {"metadata": {"generateName": "probe-"}}),
    "/readyz": ("GET", "/readyz", None),
    "/livez": ("GET", "/livez", None),
}


class UnevenPlane(Plane):
    """The API server of the n-th node uses the first n members."""

    def _configure(self, node: int, program: str) -> dict[str, object]:
        members = self._store.members[: self.nodes.index(node) + 1]
        servers = ",".join(f"http://{LOOPBACK}:{member.client_port}" for member in members)
        return super()._configure(node, program) | {"etcd-servers": servers}


def succeeds(plane: Plane, node: int, kind: str) -> bool:
    """Whether one request succeeds in time."""
    with suppress(Inconclusive, OSError):
        if kind == "tcp":
            socket.create_connection((LOOPBACK, node), TIMEOUT_S).close()
            return True
        client = plane.connect(node, TIMEOUT_S)
        with client.pool:
            return client.send(*REQUESTS[kind]).code < 300
    return False


def count_failures(plane: Plane, node: int, kind: str) -> int:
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
    with ThreadPoolExecutor(len(kinds) * len(plane.nodes)) as pool:
        counts = [{kind: pool.submit(count_failures, plane, node, kind) for kind in kinds} for node in plane.nodes]
    for members, own in enumerate(counts, 1):
        failed = {kind: count.result() for kind, count in own.items()}
        print(json.dumps({"phase": phase, "members": members, "requests": ROUNDS, "failed": failed}), flush=True)


def observe(guard: Guard, cluster: Cluster, links: Links) -> None:
    """Cut the member off, restart its API server as a liveness probe would, and then kill the member."""
    leader = wait_for(cluster.find_leader, "a leader of etcd", Limits())
    members = tuple(sorted(cluster.members, key=lambda member: member is leader))
    with closing(UnevenPlane(guard, Cluster(members, cluster.version))) as plane:
        for node in plane.nodes:
            plane.start(node, API_SERVER)
            wait_for(partial(plane.is_ready, node), "an API server", Limits(), START_S, poll_s=1.0)
        links.ports = [int(members[0].name)]
        links.is_cut = True
        report(plane, "cut")
        plane.kill(plane.nodes[0], API_SERVER)
        plane.start(plane.nodes[0], API_SERVER)
        report(plane, "restarted")
        members[0].close()
        report(plane, "killed")


async def play() -> None:
    """Run the members behind proxies."""
    ports = find_free_ports(9)
    links = Links()
    with closing(Guard()) as guard, ExitStack() as stack:
        members = tuple(make_members(guard.folder, ports[:3], ports[3:], has_pre_vote=True))
        for member, port in zip(members, ports[3::2], strict=True):
            proxy = await asyncio.start_server(partial(links.serve, port), LOOPBACK, int(member.name))
            stack.callback(proxy.close)
            stack.callback(member.close)
            member.start()
        await asyncio.to_thread(observe, guard, Cluster(members, read_etcd_version("etcd")), links)


if __name__ == "__main__":
    asyncio.run(play())
