"""Times the etcd from the PATH with slow disks, slow links or a member that returns, on loopback. It prints slow-etcd.ndjson.

    python -m benchmarks.real_failover.slow_etcd slow-disk:leader:0.3 slow-link:all:0.2 isolate:follower:8 [--no-pre-vote]

strace delays each fdatasync, and proxies between the members delay or cut their links. Each member has clients that keep writing
and reading.
"""

import argparse
import asyncio
import json
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path
from random import uniform
from statistics import median

from benchmarks.exiting import run_and_exit
from kubeproof.conformance.record.etcd.client import Failed
from kubeproof.conformance.record.etcd.server import Cluster, Member, find_free_ports, read_etcd_version
from kubeproof.impl.store.requests import PutRequest, RangeRequest

WATCH_S = 20.0
REQUESTS = {"write": PutRequest(b"key", b"value"), "read": RangeRequest(b"key")}
LEADER_CHANGES = "etcd_server_leader_changes_seen_total"


class Links:
    """The proxies at the advertised peer URLs. rafthttp names both ends of a connection in the headers of its request."""

    def __init__(self) -> None:
        self.ports: list[int] = []
        """Those of the members whose links are slow or cut."""
        self.round_trip_s = 0.0
        self.is_cut = False

    async def serve(self, port: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Connect a peer to the member at a port."""
        with suppress(OSError, EOFError, asyncio.CancelledError):
            head = await reader.readuntil(b"\r\n\r\n")
            back, forth = await asyncio.open_connection("127.0.0.1", port)
            forth.write(b"" if self.is_cut and self._is_hit(head) else head)
            await asyncio.gather(self._copy(head, reader, forth), self._copy(head, back, writer))
        writer.close()

    def _is_hit(self, head: bytes) -> bool:
        return any(b":%d" % port in head for port in self.ports)

    async def _copy(self, head: bytes, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while (data := await reader.read(1 << 16)) and not (self.is_cut and self._is_hit(head)):
            asyncio.get_running_loop().call_later(self.round_trip_s / 2 * self._is_hit(head), writer.write, data)
        writer.close()


def make_members(folder: Path, advertised: list[int], ports: list[int], *, has_pre_vote: bool) -> Iterator[Member]:
    """Yield members that reach each other only through the proxies."""
    url = "http://127.0.0.1:{}".format
    for own, peer, client in zip(advertised, ports[::2], ports[1::2], strict=True):
        flags = {
            "name": own,
            "data-dir": folder / str(own),
            "listen-peer-urls": url(peer),
            "initial-advertise-peer-urls": url(own),
            "listen-client-urls": url(client),
            "advertise-client-urls": url(client),
            "initial-cluster": ",".join(f"{port}={url(port)}" for port in advertised),
            "pre-vote": has_pre_vote,
        }
        yield Member(str(own), client, folder, ("etcd", *[f"--{name}={value}" for name, value in flags.items()]))


def time_requests(member: Member, kind: str) -> list[float]:
    """Return the waits for a success. The last one may be cut short."""
    waits = []
    end = time.monotonic() + WATCH_S
    with member.connect(10) as client:
        while (start := time.monotonic()) < end:
            while time.monotonic() < end:
                with suppress(Failed):
                    client.call(REQUESTS[kind])
                    break
                time.sleep(0.1)
            waits.append(time.monotonic() - start)
            time.sleep(uniform(0.1, 0.5))
    return waits


def observe(cluster: Cluster, links: Links, story: str, defer: Callable[..., object]) -> dict[str, object]:
    """Inject a fault, and return the times at the member where they are longest."""
    fault, target, seconds = story.split(":")
    for member in cluster.members:
        member.wait_until_healthy()
    leader = cluster.find_leader()
    members = sorted(cluster.members, key=lambda member: member is not leader)
    hit = {"leader": members[:1], "follower": members[1:2]}.get(target, members)
    links.ports = [int(member.name) for member in hit]
    changes = members[-1].read_metric(LEADER_CHANGES)
    if fault == "slow-disk":
        pids = [f"--attach={member.process.pid}" for member in hit if member.process]
        delay = f"--inject=fdatasync:delay_exit={round(1e6 * float(seconds))}"
        tracer = subprocess.Popen(["strace", "-fqq", "--output=/dev/null", "--trace=fdatasync", delay, *pids])
        defer(tracer.wait)
        defer(tracer.kill)
    elif fault == "slow-link":
        links.round_trip_s = float(seconds)
    else:
        links.is_cut = True
        time.sleep(float(seconds))
        links.is_cut = False
    with ThreadPoolExecutor(len(REQUESTS) * len(members)) as pool:
        clients = {kind: [pool.submit(time_requests, member, kind) for member in members] for kind in REQUESTS}
    run: dict[str, object] = {"fault": fault, "target": target, "seconds": float(seconds), "etcd": cluster.version}
    for kind, own in clients.items():
        run[f"median-{kind}"] = round(max(median(client.result()) for client in own), 2)
        run[f"longest-{kind}"] = round(max(max(client.result()) for client in own), 2)
    return run | {"elections": int(members[-1].read_metric(LEADER_CHANGES) - changes)}


async def play(story: str, *, has_pre_vote: bool) -> dict[str, object]:
    """Play a story on a new cluster."""
    size = 1 if ":only:" in story else 3
    ports = find_free_ports(3 * size)
    links = Links()
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        members = tuple(make_members(folder, ports[:size], ports[size:], has_pre_vote=has_pre_vote))
        for member, port in zip(members, ports[size::2], strict=True):
            proxy = await asyncio.start_server(partial(links.serve, port), "127.0.0.1", int(member.name))
            stack.callback(proxy.close)
            stack.callback(member.close)
            member.start()
        run = await asyncio.to_thread(observe, Cluster(members, read_etcd_version("etcd")), links, story, stack.callback)
    return run | {"pre-vote": has_pre_vote}


def main() -> None:
    """Print a line for each story."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("stories", nargs="+", metavar="FAULT:leader|follower|all|only:SECONDS")
    parser.add_argument("--no-pre-vote", action="store_true")
    arguments = parser.parse_args()
    for given in arguments.stories:
        print(json.dumps(asyncio.run(play(given, has_pre_vote=not arguments.no_pre_vote))), flush=True)


if __name__ == "__main__":
    run_and_exit(main)
