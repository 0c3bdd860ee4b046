"""Starts and ends the operator's processes in one test, as a kubelet would.

Each start is a new replica, with its own API endpoint, token and home folder. It takes the pod of a replica that has crashed, or
else gets a new one. deployment.py decides when a replica starts, and which role it has.
"""

import ssl
from functools import partial
from pathlib import Path
from secrets import token_urlsafe
from typing import NamedTuple

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.endpoint import Call, Endpoint
from kubeproof.conformance.operators.harness.control_plane.in_process import InProcess
from kubeproof.conformance.operators.harness.inputs import CUTS, LOOPBACK, REFERENCE, Operator, OperatorTest
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.operators.harness.replicas.replica import Replica
from kubeproof.conformance.operators.harness.replicas.rollout import read_rollout
from kubeproof.conformance.operators.harness.sandbox.container import ContainerSpec
from kubeproof.conformance.operators.harness.sandbox.environment import Launch, name_host, prepare_launch
from kubeproof.conformance.operators.harness.sandbox.network import Network
from kubeproof.conformance.operators.harness.sandbox.pod import Host, Pod, Runtime
from kubeproof.conformance.operators.harness.sandbox.process import Guard, ProcessTree
from kubeproof.conformance.operators.harness.sandbox.stubs import Stubs
from kubeproof.conformance.operators.harness.sandbox.volumes import Volumes
from kubeproof.conformance.operators.harness.surroundings import Stub
from kubeproof.conformance.operators.harness.timeline.log import Log
from kubeproof.conformance.operators.harness.timing.lock_step import LockStep
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.serve.credentials import Certificate
from kubeproof.conformance.serve.pod_streams import PodStreams
from kubeproof.impl.node.stand_in import StandIn


class Site(NamedTuple):
    """What the replicas of a test are started with. `folder` belongs to this test. Without a `runtime` they get no pods."""

    operator: Operator
    guard: Guard
    folder: Path
    identity: Certificate
    tls: ssl.SSLContext
    runtime: Runtime | None


class Launcher:
    """Owns the pods of one test, with their network and their volumes."""

    def __init__(self, site: Site, test: OperatorTest, cluster: Cluster, lock_step: LockStep, log: Log) -> None:
        self._site = site
        self._test = test
        self._cluster = cluster
        self._lock_step = lock_step
        self._log = log
        container = site.operator.container
        self.spec = ContainerSpec(container, cluster.objects) if container else None
        """The operator's container, if the plan has its manifests."""
        self.runs_older = test.has_fault("upgrade")
        """Whether the upgrade is still to come."""
        self.processor_s = 0.0
        """The processor time of the replicas that have exited."""
        self._vacant_pods: set[int] = set()
        """The pods whose containers may restart."""
        self._network = self._make_network()
        self._volumes: list[Volumes] = []
        cluster.on_write = self._follow

    @property
    def unanswered_hosts(self) -> dict[str, str]:
        """As in `Record`. It is known only if the replicas have a network of their own."""
        return self._network.unanswered if self._network else {}

    @property
    def dialled_stubs(self) -> frozenset[Stub]:
        """The stubs to which a replica has connected."""
        return frozenset(self._network.stubs.dialled if self._network else ())

    async def start(self, action: str) -> Replica:
        """Start a replica, with an entry in the timeline. Raises InvalidInput if the command cannot run."""
        last_in_pod = {replica.pod: replica for replica in self._lock_step.replicas}
        pod = min(self._vacant_pods, default=len(last_in_pod) + 1)
        self._vacant_pods.discard(pod)
        replica = await self._launch(pod)
        if self._test.has_rivals:
            if pod in last_in_pod:
                action += f" in the pod of replica {last_in_pod[pod].number}"
        elif replica.number > 1:
            action = "restarts"
        self._log.note("process", f"{self._log.name(replica)} {action}", replica, "runs")
        self._lock_step.disturb()
        return replica

    def terminate(self, replica: Replica) -> None:
        """Delete the pod of a replica, which starts its clean shutdown."""
        replica.terminate()
        self._lock_step.disturb()

    def end(self, replica: Replica, action: str) -> None:
        """Kill a replica, with an entry in the timeline."""
        self.kill(replica)
        self._log.note("process", f"{self._log.name(replica)} {action}", replica, "ended")

    def kill(self, replica: Replica) -> None:
        """End a replica, unless it has ended."""
        if replica.is_killed:
            return
        self.processor_s += replica.process.measure_processor_s()
        with defer_signals():
            replica.kill()
            if self._network:
                self._network.detach(replica.host)
        is_replaced_by_upgrade = replica.is_older and not self.runs_older
        is_pod_deleted = replica.is_stopping or is_replaced_by_upgrade
        if not is_pod_deleted or read_rollout(self._site.operator.container).keeps_names:
            self._vacant_pods.add(replica.pod)

    def close(self) -> None:
        """End all replicas and stubs."""
        for replica in self._lock_step.replicas:
            self.kill(replica)
        if self._network:
            self._network.close()

    def require_working_stubs(self) -> None:
        """Raise InvalidInput if a stub has failed."""
        if self._network and self._network.failure:
            raise self._network.failure

    async def _launch(self, pod: int) -> Replica:
        site = self._site
        number = len(self._lock_step.replicas) + 1
        folder = site.folder / str(number)
        token = token_urlsafe(32)
        host = self._make_host(pod)
        endpoint = self._make_endpoint(number, host, token)
        try:
            await endpoint.open(site.tls)
            operator = site.operator._replace(command=self._choose_command())
            container = self._prepare_container(pod, folder, host)
            launch = prepare_launch(operator, number, folder, host, endpoint.url, site.identity, token, container, pod)
            # `close` kills only the replicas in the list, so no signal may come between the start and the entry.
            with defer_signals():
                replica = Replica(
                    number,
                    launch,
                    host,
                    endpoint,
                    self._spawn(number, launch, host, endpoint),
                    pod=pod,
                    is_older=self.runs_older,
                    observed=len(self._cluster.writes),
                    stubs=self._network.stubs.processes if self._network else {},
                )
                self._lock_step.replicas.append(replica)
                self._cluster.pod_names.add(replica.pod_name)
        except BaseException:
            endpoint.close()
            host.close()
            raise
        return replica

    def _choose_command(self) -> tuple[str, ...]:
        operator = self._site.operator
        command = operator.command
        if self.runs_older and command[0] != REFERENCE:
            command = operator.older
        if self._test.has_fault(*CUTS):
            return (*command, *operator.flags_for_cuts)
        return command

    def _make_host(self, pod: int) -> Host:
        if not self._site.runtime:
            return Host()
        host = Pod(self._site.runtime)
        if self._network:
            self._network.attach(host, name_host(pod))
        return host

    def _make_endpoint(self, number: int, host: Host, token: str) -> Endpoint:
        listener = host.listen(LOOPBACK, 0)
        if self._network:
            self._network.name_api_server(host, listener.getsockname()[1])
        streams = PodStreams(StandIn(self._site.operator.images), self._cluster.read)
        on_call = partial(self._handle_arrival, number)
        has_hanging_requests = self._test.has_fault("lease-hangs", "handover")
        return Endpoint(listener, token, streams, on_call, self._log.warn, cancels_abandoned=has_hanging_requests)

    def _spawn(self, number: int, launch: Launch, host: Host, endpoint: Endpoint) -> ProcessTree | InProcess:
        site = self._site
        if launch.command[0] == REFERENCE:
            root_ca = site.identity.certificate.decode()
            return InProcess(launch.command, f"replica-{number}", endpoint, root_ca, self._cluster.wall)
        on_line = partial(self._log.note, "log", replica=number)
        return ProcessTree(launch, site.operator.directory, host, site.guard, on_line)

    def _make_network(self) -> Network | None:
        site = self._site
        operator = self._site.operator
        if not (site.runtime and operator.surroundings) or site.runtime.has_host_network:
            return None
        stubs = Stubs(site.runtime, site.guard, site.folder, operator.directory, self._log)
        return Network(operator, stubs, self._cluster.objects, site.folder)

    def _prepare_container(self, pod: int, folder: Path, host: Host) -> Launch | None:
        """Mount the volumes of a replica, and return its arguments and variables, if the plan has the operator's manifests."""
        if not (own := self._site.operator.container):
            return None
        spec = ContainerSpec(own, self._cluster.objects, name_host(pod))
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

    def _handle_arrival(self, number: int, call: Call) -> None:
        replica = self._lock_step.replicas[number - 1]
        target = Key(call.resource, call.attributes.namespace, call.attributes.name)
        # Only a program that asks for its Pod gets one, so that no other finds more pods than the plan has made.
        if self.spec and target == Key("pods", self.spec.namespace, replica.pod_name):
            self._cluster.add_own_pod(self.spec.make_pod_object(replica.pod_name))
        self._lock_step.handle_arrival(replica, call)
