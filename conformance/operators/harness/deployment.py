"""Starts, supervises and kills the operator's processes in one test, as its Deployment would in a real cluster.

Each start is a new replica, with its own API endpoint, token and home folder. Leader locks are expired beforehand, so that it
takes over without waiting. A replica counts as started when it has reached the same milestones as earlier ones, such as its
first read and winning the election. If it exits or never connects, the test ends with that reason.
"""

from __future__ import annotations

import signal
import ssl
from functools import partial
from pathlib import Path
from secrets import token_urlsafe
from typing import NamedTuple

from kubeproof.conformance.operators.harness.cluster import Cluster
from kubeproof.conformance.operators.harness.container import ContainerSpec
from kubeproof.conformance.operators.harness.endpoint import Call, Endpoint
from kubeproof.conformance.operators.harness.environment import LOOPBACK, Launch, name_host, prepare_launch
from kubeproof.conformance.operators.harness.in_process import REFERENCE, InProcess
from kubeproof.conformance.operators.harness.inputs import Operator, OperatorTest
from kubeproof.conformance.operators.harness.lock_step import LockStep
from kubeproof.conformance.operators.harness.log import Log
from kubeproof.conformance.operators.harness.network import Network
from kubeproof.conformance.operators.harness.pod import Host, Pod, Runtime
from kubeproof.conformance.operators.harness.process import Guard, ProcessTree
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.operators.harness.replica import CONNECTED, LEADS, SERVES_WEBHOOKS, Replica
from kubeproof.conformance.operators.harness.service import Service
from kubeproof.conformance.operators.harness.stubs import Stubs
from kubeproof.conformance.operators.harness.volumes import Volumes
from kubeproof.conformance.operators.harness.webhooks import OperatorWebhooks
from kubeproof.conformance.record.interruption import defer_signals
from kubeproof.conformance.serve.credentials import Certificate
from kubeproof.conformance.serve.pod_streams import PodStreams
from kubeproof.impl.node.stand_in import StandIn

CONNECT_S = 15
"""How long a replica may sleep before it reads its first object, unless the test has more patience."""
ELECTION_S = 45
"""The same for one that waits for a lock: some clients let its whole duration pass by their own clock."""


class Site(NamedTuple):
    """What the replicas of a test are started with. `folder` belongs to this test. Without a `runtime` they get no pods."""

    operator: Operator
    guard: Guard
    folder: Path
    identity: Certificate
    tls: ssl.SSLContext
    runtime: Runtime | None


class Deployment:
    """Keeps one replica running, as Kubernetes would."""

    def __init__(self, site: Site, test: OperatorTest, cluster: Cluster, service: Service, lock_step: LockStep, log: Log) -> None:
        self._site = site
        self._test = test
        self._cluster = cluster
        self._service = service
        self._lock_step = lock_step
        self._log = log
        self._replicas = lock_step.replicas
        own = site.operator.container
        ports = ContainerSpec(own, cluster.objects).named_ports if own else {}
        self.webhooks = OperatorWebhooks(cluster, lambda: lock_step.leader, log.warn, ports, is_deployed=own is not None)
        cluster.handler.webhooks = self.webhooks
        self.startup = set(test.startup)
        """The milestones after which a replica has started."""
        self.processor_s = 0.0
        """The processor time of the replicas that have exited."""
        self.runs_older = any(fault.kind == "upgrade" for fault in test.faults)
        """Whether the upgrade is still to come."""
        self._is_starting = False
        self._network = self._make_network()
        self._volumes: list[Volumes] = []
        cluster.on_write = self._follow
        if site.operator.container and not test.startup and self.webhooks.list_services():
            self.startup.add(SERVES_WEBHOOKS)

    async def start(self) -> Replica:
        """Start a replica that takes over immediately. Raises InvalidInput if the command cannot run."""
        site = self._site
        number = len(self._replicas) + 1
        operator = site.operator
        if self.runs_older and operator.command[0] != REFERENCE:
            operator = operator._replace(command=operator.older)
        token = token_urlsafe(32)
        self._cluster.release_locks(self._service.locks)
        streams = PodStreams(StandIn(site.operator.images), self._cluster.read)
        folder = site.folder / str(number)
        host = Pod(site.runtime) if site.runtime else Host()
        if self._network and isinstance(host, Pod):
            self._network.attach(host, name_host(number))
        listener = host.listen(LOOPBACK, 0)
        on_call = partial(self._handle_arrival, number)
        has_hanging_requests = any(fault.kind == "lease-hangs" for fault in self._test.faults)
        endpoint = Endpoint(listener, token, streams, on_call, self._log.warn, cancels_abandoned=has_hanging_requests)
        if self._network:
            self._network.name_api_server(host, listener.getsockname()[1])
        try:
            await endpoint.open(site.tls)
            container = self._prepare_container(number, folder, host)
            started = prepare_launch(operator, number, folder, host, endpoint.url, site.identity, token, container)
            on_line = partial(self._log.note, "log", replica=number)
            with defer_signals():
                process: ProcessTree | InProcess
                if started.command[0] == REFERENCE:
                    root_ca = site.identity.certificate.decode()
                    process = InProcess(started.command, f"replica-{number}", endpoint, root_ca, self._cluster.wall)
                else:
                    process = ProcessTree(started, site.operator.directory, host, site.guard, on_line)
                stubs = self._network.stubs.processes if self._network else {}
                replica = Replica(number, started, host, endpoint, process, observed=len(self._cluster.writes), stubs=stubs)
                self._replicas.append(replica)
        except BaseException:
            endpoint.close()
            host.close()
            raise
        actor = self._test.name_replica(number, self._log.title)
        is_restart = number > 1 and actor == self._test.name_replica(number - 1, self._log.title)
        self._log.note("process", f"{actor} {'restarts' if is_restart else 'starts'}", number)
        self._is_starting = True
        self._lock_step.disturb()
        return replica

    def kill(self, replica: Replica) -> None:
        """End a replica, unless it has ended."""
        if not replica.is_killed:
            self.processor_s += replica.process.measure_processor_s()
            with defer_signals():
                replica.kill()
                if self._network:
                    self._network.detach(replica.host)

    def close(self) -> None:
        """End all replicas and stubs."""
        for replica in self._replicas:
            self.kill(replica)
        if self._network:
            self._network.close()

    async def is_starting(self) -> bool:
        """Whether the leader is not yet as far as its predecessors were after their start.

        Raises Ended if it has failed, and InvalidInput if a stub has.
        """
        if self._network and self._network.failure:
            raise self._network.failure
        leader = self._lock_step.leader
        if leader.is_killed or leader.is_paused:
            return False
        if (code := leader.process.exit_code) is not None:
            await self._handle_exit(leader, code)
            return True
        if self._is_starting:
            self._is_starting = self._is_awaiting_milestones(leader)
            if not self._is_starting:
                self._lock_step.disturb()
        return self._is_starting

    def _make_network(self) -> Network | None:
        site = self._site
        operator = self._site.operator
        if not (site.runtime and operator.surroundings) or site.runtime.has_host_network:
            return None
        stubs = Stubs(site.runtime, site.guard, site.folder, operator.directory, self._log)
        return Network(operator, stubs, self._cluster.objects, site.folder)

    def _prepare_container(self, number: int, folder: Path, host: Host) -> Launch | None:
        """Mount the volumes of a replica, and return its arguments and variables, if the plan has the operator's manifests."""
        if not (own := self._site.operator.container):
            return None
        spec = ContainerSpec(own, self._cluster.objects, name_host(number))
        volumes = Volumes(spec, folder, host, self._log.warn)
        self._volumes.append(volumes)
        variables = spec.read_variables(self._log.warn)
        arguments = [*map(volumes.relocate, spec.read_arguments(variables))]
        return Launch(arguments, {name: volumes.relocate(text) for name, text in variables.items()})

    def _follow(self, key: Key) -> None:
        if self._network:
            self._network.follow(key)
        for volumes in self._volumes:
            volumes.follow(key)

    def _is_awaiting_milestones(self, leader: Replica) -> bool:
        if CONNECTED in leader.milestones:
            self.webhooks.detect_port()
        missing = (self.startup | {CONNECTED}) - leader.milestones
        if LEADS in missing:
            allowed_s = ELECTION_S
        elif CONNECTED in missing:
            allowed_s = CONNECT_S
        else:
            allowed_s = 0
        limit_s = max(self._test.patience_s, allowed_s)
        if self._lock_step.silence.unchanged_s < limit_s:
            return bool(missing)
        if CONNECTED in missing:
            problem = f"{self._log.title} has read no object of the cluster in $KUBECONFIG within {limit_s:g} s"
            raise self._log.make_ending("no-start", problem, leader)
        return False

    async def _handle_exit(self, leader: Replica, code: int) -> None:
        """End the test because the leader has exited, unless it has only failed to start next to a paused replica."""
        paused = [replica for replica in self._replicas if replica.is_paused and not replica.is_killed]
        if not (paused and self._is_starting):
            how = f"exited with code {code}" if code >= 0 else f"was killed by {_name_signal(-code)}"
            self._log.note("process", f"{self._test.name_replica(leader.number, self._log.title)} {how}", leader)
            if self._is_starting and leader.number == 1:
                raise self._log.make_ending("no-start", f"{self._log.title} {how} while it started", leader)
            raise self._log.make_ending("exit", f"{self._log.title} {how}", leader)
        # Both want the same port or file, which two pods would not share.
        for replica in (*paused, leader):
            self.kill(replica)
        self._log.note("process", "two replicas cannot run on one machine: only the write of the paused one remains", leader)
        await self.start()

    def _handle_arrival(self, number: int, call: Call) -> None:
        self._lock_step.handle_arrival(self._replicas[number - 1], call)


def _name_signal(number: int) -> str:
    return next((known.name for known in signal.Signals if known == number), f"signal {number}")
