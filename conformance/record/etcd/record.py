"""Records a Jepsen-style test of a local etcd cluster: concurrent clients and watchers, while faults are injected.

`record_run` starts the clients and watchers of load.py. Meanwhile the main thread kills, restarts and pauses members, and
transfers leadership (faults.py). All of it goes into one trace, which `kubeproof check` verifies against etcd's guarantees.
docs/client-histories.md describes its events.
"""

import signal
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import asdict, dataclass
from functools import partial
from typing import BinaryIO, NamedTuple

from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.conformance.record.etcd.faults import CALM_S, Injector
from kubeproof.conformance.record.etcd.load import CLIENT_TIMEOUT_S, Load
from kubeproof.conformance.record.etcd.log import Log
from kubeproof.conformance.record.etcd.moments import COMPACTIONS, LOGGER, SMALL_LIMITS
from kubeproof.conformance.record.etcd.rare_requests import (
    hold_extreme_leases,
    renew_at_expiry,
    renew_at_lagging_leader,
    watch_after_compaction,
    watch_before_compaction,
)
from kubeproof.conformance.record.etcd.server import START_S, Cluster, EtcdFailed, Member, run_etcd_cluster, select_flags
from kubeproof.conformance.record.etcd.workload import make_etcd_workload
from kubeproof.conformance.run.run import Header, RunWriter

SHORT_TIMERS = {"heartbeat-interval": 50, "election-timeout": 500, "watch-progress-notify-interval": "300ms"}
"""With these flags, a member recovers sooner from a fault, and a short recording has periodic progress notifications."""
FAULTS_OF_THE_MACHINE = "address already in use", "no space left on device", "too many open files", "out of memory"
"""A member that exits with one of these errors is not to blame."""
FOREIGN_SIGNALS = signal.SIGKILL, signal.SIGTERM, signal.SIGINT, signal.SIGHUP


@dataclass(frozen=True, slots=True)
class Plan:
    """The size, seed and faults of a recording. `faults` are names of FAULTS."""

    members: int = 1
    clients: int = 1
    operations: int = 1000
    seed: int = 0
    faults: tuple[str, ...] = ()


class Failure(NamedTuple):
    """A member that has ended the recording early, with its whole log."""

    member: str
    message: str
    is_violation: bool
    """Whether it has exited by itself."""
    log: bytes


class RecordedRun(NamedTuple):
    """The server's version, the number of events of each action, and the lines of the result about the moments."""

    version: str
    counts: Mapping[str, int]
    moments: Sequence[str]
    failures: Sequence[Failure]
    lacks_fault: bool
    """Whether a fault of the plan has never taken place."""


def record_run(binary: str, plan: Plan, file: BinaryIO) -> RecordedRun:
    """Write a Run. Raises EtcdFailed if the cluster does not start."""
    flags = select_flags(binary, SMALL_LIMITS | SHORT_TIMERS | LOGGER) if plan.faults else []
    with run_etcd_cluster(binary, plan.members, flags) as cluster, ExitStack() as stack:
        options = {**asdict(plan), "server": cluster.version}
        log = Log(RunWriter(file, Header(system="etcd", source="kubeproof record etcd", options=options)))
        for member in cluster.members:
            log.write("start", member.name)
        endpoints = [
            Endpoint(member.name, member.name, stack.enter_context(member.connect(CLIENT_TIMEOUT_S)))
            for member in cluster.members
        ]
        with Load(endpoints, make_etcd_workload(cluster.version, plan.seed), log, partial(_require_running, cluster)) as load:
            injector = Injector(cluster, load, plan.faults, plan.seed)
            try:
                down = _run_load(cluster, load, plan, injector)
            except EtcdFailed:
                if not any(member.has_exited for member in cluster.members):
                    raise
                down = []
            failures = [_explain_exit(member, log) for member in cluster.members if member.has_exited]
        for member in cluster.members:
            if member.name in down and not failures:
                message = f"{member.name} has not responded for {START_S:g} s"
                failures.append(Failure(member.name, message, is_violation=False, log=member.log.read()))
        moments = injector.describe() if plan.faults else []
        return RecordedRun(cluster.version, log.counts, moments, failures, injector.lacks_transfer)


def _run_load(cluster: Cluster, load: Load, plan: Plan, injector: Injector) -> list[str]:
    """Return the members that have not come back. Raises EtcdFailed if one has exited."""
    load.awaits_faults = bool(plan.faults)
    load.start_watchers()
    load.start_watchers_at_edges()
    if plan.faults:
        load.start_watchers_ahead()
        down = _run_faults(cluster, load, plan, injector)
    else:
        load.start_clients(plan.clients, plan.operations)
        down = []
    return [member.name for member in down or load.finish(START_S).down]


def _run_faults(cluster: Cluster, load: Load, plan: Plan, injector: Injector) -> list[Endpoint]:
    """Start the clients, send the rare requests in the first calm, and inject the faults. Returns what has not come back."""
    calm_end_s = time.monotonic() + CALM_S
    with load.hold(COMPACTIONS):
        load.start_clients(plan.clients, plan.operations)
        watch_before_compaction(load, cluster.version)
    with hold_extreme_leases(load):
        if leader := injector.await_leader():
            endpoint = load.members.all[cluster.members.index(leader)]
            renew_at_lagging_leader(load, endpoint)
            renew_at_expiry(load, endpoint)
        watch_after_compaction(load, cluster.version)
        return injector.run(calm_end_s - time.monotonic())


def _require_running(cluster: Cluster) -> None:
    for member in cluster.members:
        if member.has_exited:
            raise EtcdFailed(f"{member.name} has exited: {member.read_last_message()}")


def _explain_exit(member: Member, log: Log) -> Failure:
    """Say why a member has exited, and write that into the trace if it has done so by itself."""
    assert member.process is not None
    reason = member.read_last_message()
    is_violation = False
    if -member.process.returncode in FOREIGN_SIGNALS:
        message = f"{member.name} got {signal.Signals(-member.process.returncode).name} from another process or from the kernel"
    elif any(error in reason for error in FAULTS_OF_THE_MACHINE):
        message = f"{member.name} cannot run on this machine: {reason}"
    else:
        is_violation = True
        message = f"{member.name} has exited by itself: {reason}"
        log.write("panic", member.name, reason=reason)
    return Failure(member.name, message, is_violation, member.log.read())
