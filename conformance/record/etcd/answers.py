"""Records the responses of a new etcd to one sequential client (`record etcd --format etcd-answers`).

`kubeproof check` compares them field by field with those of the reference. Two things cannot be computed from the requests, so
they are measured: the size of the database, which decides what the quota refuses, and the time that a lease has had.
"""

import json
import mmap
import time
from math import ceil
from typing import BinaryIO

from kubeproof.conformance.record.etcd.client import JSON, Client, Failed, HashRequest
from kubeproof.conformance.record.etcd.maintenance_traffic import MaintenanceTraffic
from kubeproof.conformance.record.etcd.server import STOP_S, EtcdFailed, run_etcd_cluster, select_flags
from kubeproof.conformance.systems.etcd.recording import UNAVAILABLE
from kubeproof.conformance.systems.store.recorded_responses.reading import parse_release_line
from kubeproof.impl.etcd.requests import StatusRequest
from kubeproof.impl.store import Version

QUOTA_BYTES = 64 * mmap.PAGESIZE
"""The database grows by pages, and an empty one has about six."""
MAX_REQUEST_BYTES = 4096
NEED_SPACE = "Put", "Txn", "LeaseGrant"
NO_SNAPSHOTS = {"snapshot-count": 10**9}
"""A snapshot commits the database in the background, which could change its size after it was measured."""


def record_answers(binary: str, operations: int, seed: int, file: BinaryIO) -> str:
    """Record one client's requests to one member, with the responses. Return the server's version. Raises EtcdFailed."""
    flags = [
        f"--quota-backend-bytes={QUOTA_BYTES}",
        f"--max-request-bytes={MAX_REQUEST_BYTES}",
        *select_flags(binary, NO_SNAPSHOTS),
    ]
    with run_etcd_cluster(binary, more=flags) as cluster, cluster.members[0].connect(STOP_S) as client:
        try:
            _record(client, cluster.version, operations, seed, file)
        except Failed as failure:
            raise EtcdFailed(f"{failure}: {cluster.members[0].read_last_message()}") from failure
    return cluster.version


def _record(client: Client, server: str, operations: int, seed: int, file: BinaryIO) -> None:
    limits = {"max_request_bytes": MAX_REQUEST_BYTES, "quota_backend_bytes": QUOTA_BYTES}
    meta = {"server": server, "seed": seed, "operations": operations, "member_id": client.fetch_status().member, **limits}
    _write_line(file, {"meta": meta})
    traffic = MaintenanceTraffic(seed, parse_release_line(server) or min(Version))
    started_s = time.monotonic()
    for number in range(operations):
        op, req = traffic.generate_request()
        measured = {"db_size": _measure_database(client)} if op in NEED_SPACE else {}
        line = client.ask(op, req)
        if line.get("err", {}).get("code") == UNAVAILABLE:
            raise Failed(UNAVAILABLE, f"request {number} got no response")
        if op == "LeaseTimeToLive":
            measured["elapsed_s"] = ceil(time.monotonic() - started_s)
        _write_line(file, {"i": number, **line, **measured})
        traffic.learn(line.get("resp", {}))


def _measure_database(client: Client) -> int:
    """Return the size that the quota will see. It changes only with a commit, so the pending writes are committed first."""
    client.call(HashRequest())
    size: int = client.call(StatusRequest()).db_size
    return size


def _write_line(file: BinaryIO, line: JSON) -> None:
    file.write(json.dumps(line, separators=(",", ":")).encode() + b"\n")
