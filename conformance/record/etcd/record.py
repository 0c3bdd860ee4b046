"""Records a Jepsen-style test of a local etcd cluster: concurrent clients and watchers, while faults are injected.

`record_run` starts the clients and watchers of load.py. Meanwhile the main thread kills, restarts and pauses members, and
transfers leadership. All of it goes into one trace, which `kubeproof check` verifies against etcd's guarantees.
docs/client-histories.md describes its events.

`record_answers` is the sequential variant, with one client, one member and no faults. Its responses can be compared field by
field with those of the reference store.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack, suppress
from dataclasses import asdict, dataclass
from functools import partial
from random import Random
from typing import BinaryIO

from kubeproof.conformance.record.etcd.client import JSON, Failed
from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.conformance.record.etcd.load import CLIENT_TIMEOUT_S, Load
from kubeproof.conformance.record.etcd.log import Log
from kubeproof.conformance.record.etcd.server import START_S, Cluster, EtcdFailed, Member, run_etcd_cluster
from kubeproof.conformance.record.etcd.traffic import Traffic
from kubeproof.conformance.record.etcd.workload import make_etcd_workload
from kubeproof.conformance.run.run import Header, RunWriter
from kubeproof.conformance.systems.etcd.recording import UNAVAILABLE
from kubeproof.impl.etcd.requests import MoveLeaderRequest


@dataclass(frozen=True, slots=True)
class Plan:
    """The size, seed and faults of a recording. `faults` are names of FAULTS."""

    members: int = 1
    clients: int = 1
    operations: int = 1000
    seed: int = 0
    faults: tuple[str, ...] = ()


def record_run(binary: str, plan: Plan, file: BinaryIO) -> tuple[str, Mapping[str, int]]:
    """Write a Run. Returns the server's version, and the number of events of each action. Raises EtcdFailed."""
    with run_etcd_cluster(binary, plan.members) as cluster, ExitStack() as stack:
        options = {**asdict(plan), "server": cluster.version}
        log = Log(RunWriter(file, Header(system="etcd", source="kubeproof record etcd", options=options)))
        for member in cluster.members:
            log.write("start", member.name)
        endpoints = [
            Endpoint(member.name, member.name, stack.enter_context(member.connect(CLIENT_TIMEOUT_S)))
            for member in cluster.members
        ]
        with Load(endpoints, make_etcd_workload(plan.seed), log, partial(_require_running, cluster, log)) as load:
            load.start_watchers()
            load.start_clients(plan.clients, plan.operations)
            random = Random(plan.seed)
            while plan.faults and not load.wait(load.is_done, random.uniform(0.2, 0.8)):
                FAULTS[random.choice(plan.faults)](cluster, random, log)
            if down := load.finish(START_S).down:
                raise EtcdFailed(f"{down[0].name} has not responded for {START_S:g} s")
        return cluster.version, log.counts


def _require_running(cluster: Cluster, log: Log) -> None:
    """Raise EtcdFailed if a member has exited by itself."""
    for member in cluster.members:
        if not member.is_running:
            log.write("panic", member.name, reason=member.read_last_message())
            raise EtcdFailed(f"{member.name} has exited unexpectedly: {member.read_last_message()}")


# ---- faults


def _kill(cluster: Cluster, random: Random, log: Log) -> None:
    """Kill a random member with SIGKILL, and start it again."""
    member = random.choice(cluster.members)
    member.kill()
    log.write("crash", member.name)
    _start(member, random, log)


def _restart(cluster: Cluster, random: Random, log: Log) -> None:
    """Stop a random member with SIGTERM, and start it again."""
    member = random.choice(cluster.members)
    member.stop()
    log.write("stop", member.name)
    _start(member, random, log)


def _start(member: Member, random: Random, log: Log) -> None:
    time.sleep(random.uniform(0.05, 0.5))
    log.write("start", member.name)
    member.start()
    member.wait_until_healthy()


def _pause(cluster: Cluster, random: Random, log: Log) -> None:
    """Pause a random member with SIGSTOP, often for longer than an election takes, and resume it."""
    member = random.choice(cluster.members)
    member.pause()
    log.write("pause", member.name)
    time.sleep(random.uniform(0.1, 2.0))
    log.write("resume", member.name)
    member.resume()
    member.wait_until_healthy()


def _move_leader(cluster: Cluster, random: Random, log: Log) -> None:
    """Transfer leadership to another member, if there is one."""
    leader = cluster.find_leader()
    others = [member for member in cluster.members if member is not leader]
    if leader is None or not others:
        return
    successor = random.choice(others)
    with suppress(Failed), successor.connect() as successor_client, leader.connect() as client:
        client.call(MoveLeaderRequest(successor_client.fetch_status().member))
        log.write("move_leader", leader.name, to=successor.name)


FAULTS: dict[str, Callable[[Cluster, Random, Log], None]] = {
    "kill": _kill,
    "restart": _restart,
    "pause": _pause,
    "leader": _move_leader,
}


# ---- recorded responses


def record_answers(binary: str, plan: Plan, file: BinaryIO) -> str:
    """Record one client's requests to one member, with the responses. Return the server's version. Raises EtcdFailed."""
    with run_etcd_cluster(binary) as cluster, cluster.members[0].connect() as client:
        meta = {"server": cluster.version, "seed": plan.seed, "operations": plan.operations}
        _write_line(file, {"meta": meta})
        traffic = Traffic(plan.seed, 0)
        for number in range(plan.operations):
            line = client.ask(*traffic.generate_request())
            if line.get("err", {}).get("code") == UNAVAILABLE:
                raise EtcdFailed(f"request {number} got no response: {cluster.members[0].read_last_message()}")
            _write_line(file, {"i": number, **line})
            traffic.learn(line.get("resp", {}))
    return cluster.version


def _write_line(file: BinaryIO, line: JSON) -> None:
    file.write(json.dumps(line, separators=(",", ":")).encode() + b"\n")
