"""A user's control plane as a whole: its records (records.py), and the look-ups among them. Times are in seconds."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import NamedTuple

from kubeproof.conformance.outages.inputs.records import (
    COMPONENTS,
    ELECTED,
    KUBE_PROXY,
    KUBELET,
    Endpoint,
    Health,
    Host,
    Pod,
    Process,
    Timers,
)
from kubeproof.conformance.outages.inputs.versions import Version
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.election.failover_time import Timing
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.endpoint import Endpoint as Balancing
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.release import Release

API_WRITES = "api-writes"
"""The name of the outages of the users' endpoint."""
SERVICE_WRITES = "service-writes"
"""The name of the outages of the Service `kubernetes`."""
ANY_WORKING_SERVER = Balancing(1.0, 1, closes_connections=True, check_timeout_s=1.0)
"""A check that leaves a failed API server at once."""


class Durations(NamedTuple):
    """What depends on the machines, and on no flag."""

    restart: float = 10.0
    """From the exit of a process to its next start: the kubelet's first back-off."""
    apiserver_start: float = 5.0
    pod_start: float = 2.0
    member_join: float = 30.0
    """From the start of a new member until it has caught up."""
    machine_stop: float = 30.0
    """From the removal of a member until a provider or an administrator has stopped its machine."""


@dataclass(frozen=True)
class Plane:
    """A whole cluster, without its workloads."""

    version: Version
    hosts: tuple[Host, ...]
    processes: tuple[Process, ...]
    endpoint: Endpoint
    """The address at which users reach the API."""
    durations: Durations = field(default_factory=Durations)
    fencing: float | None = None
    """The time after which something outside Kubernetes gives a dead node the taint `out-of-service`."""
    service: Endpoint | None = None
    """The Service `kubernetes`, if the outages of its clients are wanted."""
    clients: Mapping[str, Endpoint] = field(default_factory=dict, hash=False)
    """The addresses of the further clients whose outages are wanted, by their names. They elect no leader."""
    announcers: tuple[str, ...] = ()
    """The operators whose leader holds the addresses of Services."""
    work_limits: Limits = field(default_factory=Limits, compare=False, repr=False, kw_only=True)
    """Its bounds raise LimitReached when this time is over."""

    @property
    def release(self) -> Release:
        """The release of the reference that is nearest to its version."""
        return self.version.choice.model

    @cached_property
    def machines(self) -> list[Host]:
        """The hosts that can fail."""
        return [host for host in self.hosts if not host.is_reliable]

    @cached_property
    def by_name(self) -> dict[str, Host]:
        """The machines by their names."""
        return {host.name: host for host in self.hosts}

    @cached_property
    def zones(self) -> dict[str, list[Host]]:
        """The machines of each zone."""
        zones: dict[str, list[Host]] = {}
        for host in self.machines:
            zones.setdefault(host.zone, []).append(host)
        return zones

    @cached_property
    def named_zones(self) -> list[str]:
        """The zones that the input names. Machines without a zone are at an unknown place, and not in a further zone."""
        return [*filter(None, self.zones)]

    @property
    def sites(self) -> list[str]:
        """The zones that can take a new machine. Without any, that is the empty name."""
        return self.named_zones or [""]

    @cached_property
    def workers(self) -> frozenset[str]:
        """The nodes that have no part of the control plane."""
        others = [self.list_hosts(component) for component in COMPONENTS if component != KUBELET]
        return frozenset(self.list_hosts(KUBELET)).difference(*others)

    @cached_property
    def operators(self) -> list[str]:
        """The names of the user's own components, each of which elects a leader."""
        return [component for component in self._by_component if component not in COMPONENTS]

    @cached_property
    def operator_services(self) -> dict[str, str]:
        """The operators that say when they are ready, by the names of their Services' outages."""
        return {f"{name}/service": name for name in self.operators if self.get_pod(name).ready}

    @cached_property
    def coordinated(self) -> list[str]:
        """The components whose leaders an API server elects."""
        return [name for name in ELECTED if any(process.timers.is_coordinated for process in self.list_running(name))]

    @cached_property
    def node_endpoints(self) -> dict[Endpoint, list[str]]:
        """The working nodes by the address that their kubelets and kube-proxies use."""
        nodes: dict[Endpoint, list[str]] = {}
        for kubelet in self.list_running(KUBELET):
            nodes.setdefault(self.get_endpoint(kubelet), []).append(kubelet.host)
        return nodes

    @cached_property
    def node_endpoint(self) -> Endpoint:
        """The address that most workers use, or else most nodes.

        Pinned kubelets share none. If there are no others, this stands for any of their API servers that works, and
        `node_endpoints` has what can happen to each node.
        """
        shared = {endpoint: nodes for endpoint, nodes in self.node_endpoints.items() if not all(map(self.is_pinned, nodes))}
        if not shared and len(self.node_endpoints) > 1:
            return Endpoint("local", tuple(self.list_hosts(API_SERVER)), ANY_WORKING_SERVER)
        candidates = shared or self.node_endpoints
        sizes = {endpoint: (len(self.workers.intersection(own)), len(own)) for endpoint, own in candidates.items()}
        return max(sizes, key=sizes.__getitem__, default=self.endpoint)

    def is_pinned(self, node: str) -> bool:
        """Whether the kubelet of a node uses the API server beside it, and no setting of the distribution changes that."""
        kubelet = self.get(node, KUBELET)
        return self.version.pins_kubelets and kubelet is not None and kubelet.is_local

    @property
    def has_mixed_kubelets(self) -> bool:
        """Whether the kubelets have a column that covers several addresses."""
        return KUBELET in self.clients and len(self.node_endpoints) > 1

    @property
    def proxy_endpoint(self) -> Endpoint:
        """The address at which kube-proxy learns the changes of the Service `kubernetes`."""
        return self.clients.get(KUBE_PROXY, self.node_endpoint)

    @cached_property
    def writers(self) -> dict[str, Endpoint]:
        """The addresses whose writes are timed, by the names of their outages."""
        endpoints = {API_WRITES: self.endpoint, SERVICE_WRITES: self.service, **self.clients}
        return {name: endpoint for name, endpoint in endpoints.items() if endpoint}

    @cached_property
    def eviction_timers(self) -> list[Timers]:
        """The distinct timers of the controller managers, each with the slowest of the other components."""
        usual = Timers()

        def list_timers(component: str) -> list[Timers]:
            return [process.timers for process in self.list_running(component)] or [usual]

        toleration = max(timers.toleration for timers in list_timers(API_SERVER))
        node_lease = max(timers.node_lease for timers in list_timers(KUBELET))
        scheduler_qps = min(timers.scheduler_qps for timers in list_timers(SCHEDULER))
        return [
            timers._replace(toleration=toleration, node_lease=node_lease, scheduler_qps=scheduler_qps)
            for timers in dict.fromkeys(list_timers(CONTROLLER_MANAGER))
        ]

    @cached_property
    def _by_component(self) -> dict[str, dict[str, Process]]:
        index: dict[str, dict[str, Process]] = {}
        for process in self.processes:
            index.setdefault(process.component, {})[process.host] = process
        return index

    def swap_endpoint(self, old: Endpoint, new: Endpoint) -> Plane:
        """Return the plane in which the clients of an endpoint use another. Components keep the API server beside them."""

        def swap(process: Process) -> Process:
            if process.endpoint != old or (process.is_local and process.component != KUBELET):
                return process
            if process.component == KUBELET and self.is_pinned(process.host):
                return process
            return replace(process, endpoint=new)

        return replace(
            self,
            processes=tuple(map(swap, self.processes)),
            endpoint=new if self.endpoint == old else self.endpoint,
            service=new if self.service == old else self.service,
            clients={name: new if own == old else own for name, own in self.clients.items()},
        )

    def get(self, host: str, component: str) -> Process | None:
        """Return the process of a component on a machine."""
        return self._by_component.get(component, {}).get(host)

    def get_pod(self, operator: str) -> Pod:
        """Return what all replicas of an operator share."""
        return self.list_processes(operator)[0].timers.pod

    def get_endpoint(self, client: Process) -> Endpoint:
        """Return the address that a process uses, which is that of users unless it has its own."""
        return client.endpoint or self.endpoint

    def list_processes(self, component: str) -> list[Process]:
        """Return the processes of a component, also those that are down."""
        return [*self._by_component.get(component, {}).values()]

    def list_running(self, component: str) -> list[Process]:
        """Return the processes of a component that are up before any failure."""
        return [process for process in self.list_processes(component) if process.health is Health.UP]

    def list_timings(self, component: str) -> list[Timing]:
        """Return the distinct timers with which the running replicas of a component are elected."""
        return [*dict.fromkeys(process.timers.election for process in self.list_running(component))]

    def list_hosts(self, component: str) -> list[str]:
        """Return the names of the machines that have a component."""
        return [*self._by_component.get(component, ())]

    def list_components(self, host: str) -> list[str]:
        """Return the components of a machine."""
        return [component for component in (*COMPONENTS, *self.operators) if self.get(host, component)]
