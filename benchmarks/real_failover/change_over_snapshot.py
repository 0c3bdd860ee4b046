"""Makes a real etcd apply a change of members after a snapshot that covers it (findings/etcd-change-over-snapshot.md).

    python -m benchmarks.real_failover.change_over_snapshot ETCD [--control] [OPTION...]

It starts four members on loopback, and prints the voters that each has at the end. With --control, the first leader applies its
entries before it falls behind. Other options are passed to etcd.
"""

import argparse
import re
import socket
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager

import grpc

from benchmarks.exiting import run_and_exit
from kubeproof.conformance.record.etcd.server import Cluster, Member, run_etcd_cluster
from kubeproof.impl.etcd.requests import MemberAddRequest, MemberRemoveRequest
from kubeproof.impl.store.requests import PutRequest

WRITES = 5_300
"""A leader keeps 5,000 entries for members that are behind."""
CONNECTED_S = 6
"""etcd accepts a change of members only from a member whose peers have been connected for five seconds."""
LIMIT_S = 120
SMALL_WINDOW = [("grpc.http2.bdp_probe", 0), ("grpc.enable_http_proxy", 0)]
VOTERS = re.compile(r"switched to configuration voters=\(([\d ]*)\)")


@contextmanager
def delay_applying(member: Member) -> Iterator[None]:
    """Defragment a member while a slow client downloads a backup. Until that ends, the member applies no entry."""
    with grpc.insecure_channel(f"127.0.0.1:{member.client_port}", SMALL_WINDOW) as channel:
        backup = channel.unary_stream("/etcdserverpb.Maintenance/Snapshot")(b"")
        next(backup)
        defragmentation = channel.unary_unary("/etcdserverpb.Maintenance/Defragment").future(b"")
        time.sleep(1)
        yield
        backup.cancel()
        defragmentation.result(LIMIT_S)


def read_log(member: Member) -> str:
    return (member.folder / f"{member.name}.log").read_text()


def wait_until(is_true: Callable[[], object]) -> None:
    deadline = time.monotonic() + LIMIT_S
    while not is_true():
        if time.monotonic() > deadline:
            raise TimeoutError
        time.sleep(0.2)


def overtake_change(cluster: Cluster, *, is_control: bool) -> Member:
    """Add a voter and remove it again, while the first leader is behind. Return that member."""
    first = cluster.find_leader()
    assert first is not None
    others = tuple(member for member in cluster.members if member is not first)
    with others[0].connect() as client, ExitStack() as delay, socket.socket() as absent_peer:
        absent_peer.bind(("127.0.0.1", 0))
        client.call(PutRequest(b"large", bytes(1_000_000)))
        time.sleep(CONNECTED_S)
        if not is_control:
            delay.enter_context(delay_applying(first))
        client.call(PutRequest(b"key", b"the first entry that has to wait"))
        added = client.call(MemberAddRequest((f"http://127.0.0.1:{absent_peer.getsockname()[1]}",))).member
        time.sleep(1)
        first.pause()
        wait_until(Cluster(others, cluster.version).find_leader)
        others[0].wait_until_healthy()
        client.call(MemberRemoveRequest(added.id))
        with ThreadPoolExecutor(64) as pool:
            list(pool.map(client.call, [PutRequest(b"key", b"value")] * WRITES))
        first.resume()
        wait_until(lambda: "restored snapshot [index" in read_log(first))
    first.wait_until_healthy(LIMIT_S)
    return first


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("etcd")
    parser.add_argument("--control", action="store_true")
    arguments, options = parser.parse_known_args()
    with run_etcd_cluster(arguments.etcd, 4, options) as cluster:
        first = overtake_change(cluster, is_control=arguments.control)
        for member in cluster.members:
            voters = VOTERS.findall(read_log(member))[-1].split()
            print(f"etcd {cluster.version}, {member.name}{', the first leader' if member is first else ''}: {len(voters)} voters")


if __name__ == "__main__":
    run_and_exit(main)
