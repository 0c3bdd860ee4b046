"""The simulated addresses of the API that no health check steers: those that follow a leader, and the Service `kubernetes`."""

from collections.abc import Callable, Sequence
from functools import partial
from http import HTTPStatus
from math import inf

from kubeproof.conformance.outages.inputs.records import Vrrp
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.requests import get
from kubeproof.impl.control_plane.api_server import ApiServerProcess
from kubeproof.impl.control_plane.endpoint import Balancer, has_etcd, is_serving
from kubeproof.impl.control_plane.endpoint import Endpoint as Balancing
from kubeproof.impl.control_plane.etcd import EtcdProcess
from kubeproof.impl.control_plane.machine import Connections, Machine, Process
from kubeproof.impl.control_plane.program import Component

UNCHECKED = Balancing(has_check=False)
POLL_S = 0.25
PROXY_SYNC_S = 1.0
SERVICE_PATH = "/api/v1/namespaces/default/endpoints/kubernetes"


class ElectedAddress(Balancer):
    """Leads to the API server on the machine of a leader, as kube-vip and Talos do."""

    def __init__(
        self,
        machine: Machine,
        connections: Connections,
        servers: Sequence[ApiServerProcess],
        find_holder: Callable[[], str | None],
    ) -> None:
        super().__init__(machine, connections, servers, UNCHECKED, machine.name)
        self._find_holder = find_holder

    def begin(self) -> None:
        """Follow the leader. Its machine resets the connections that it does not know."""
        self.after(POLL_S, self.begin)
        healthy = self.list_healthy()
        for server in self._servers:
            if server.name not in healthy:
                self.close_connections(server.name)

    def list_healthy(self) -> list[str]:
        """Return the server beside the leader, whether or not it works."""
        holder = self._find_holder()
        return [server.name for server in self._servers if server.machine.name == holder]


class Session(Process):
    """A candidate in an election of etcd (client/v3/concurrency): the owner of the oldest session leads.

    It asks the simulated member whether a request would succeed, and sends none. `queue` has the candidates with a session.
    """

    def __init__(self, machine: Machine, member: EtcdProcess, ttl_s: float, queue: dict[Session, float]) -> None:
        super().__init__(f"session-{machine.name}", machine, member.connections)
        self._member = member
        self._ttl_s = ttl_s
        self._queue = queue
        self._renewed = -inf
        self._was_served = True

    @property
    def leads(self) -> bool:
        """Whether it has the address. Talos removes that when its own member stops (operator/vip.go)."""
        is_alive = self.is_running and self._member.is_running and self.machine.now < self._renewed + self._ttl_s
        return is_alive and next(iter(self._queue), None) is self

    def begin(self) -> None:
        """Keep a session alive, and let those of the others expire."""
        self.after(POLL_S, self.begin)
        now = self.machine.now
        if not is_serving(self._member, self.name):
            self._was_served = False
            return
        if not self._was_served and not any(session.is_running and session._was_served for session in self._queue):
            # A new leader of etcd gives each session its whole time again.
            self._queue.update(dict.fromkeys(self._queue, now + self._ttl_s))
        self._was_served = True
        for session in [session for session, expiry in self._queue.items() if expiry < now]:
            del self._queue[session]
        if self not in self._queue or now >= self._renewed + self._ttl_s / 3:
            self._renewed = now
            self._queue[self] = now + self._ttl_s

    def resign(self) -> None:
        """End after SIGTERM."""
        self._queue.pop(self, None)
        self.crash()


class ServiceProxy(Balancer):
    """Leads to the endpoints of the Service `kubernetes` that it has last read. As kube-proxy, it checks none of them."""

    def __init__(
        self, machine: Machine, connections: Connections, servers: Sequence[ApiServerProcess], balancing: Balancing = UNCHECKED
    ) -> None:
        super().__init__(machine, connections, servers, balancing, machine.name)
        self._listed: set[str] = set()

    def begin(self) -> None:
        """Start with the servers that work."""
        super().begin()
        self._listed = {server.address for server in self._servers if server.api and has_etcd(server)}

    def follow(self, proxy: Component) -> None:
        """Read the endpoints over the connection of kube-proxy, again and again."""
        assert proxy.connection
        proxy.connection.send(get(SERVICE_PATH), partial(self._update, proxy))

    def _update(self, proxy: Component, response: Response) -> None:
        self.after(PROXY_SYNC_S, self.follow, proxy)
        if response.code == HTTPStatus.OK:
            self._learn({address["ip"] for subset in response.body["subsets"] for address in subset["addresses"]})

    def _learn(self, addresses: set[str]) -> None:
        self._listed = addresses

    def list_healthy(self) -> list[str]:
        """Return the listed servers. One that shuts down has removed itself."""
        return [server.name for server in self._servers if server.address in self._listed and server.name not in self.stopping]


class LearningProxy(ServiceProxy):
    """Checks the servers of a list that it reads through one of them, as an agent of k3s does."""

    fallback: Sequence[str] = ()
    """The machines that it never forgets."""

    def _learn(self, addresses: set[str]) -> None:
        if addresses:
            self._listed = addresses

    def list_healthy(self) -> list[str]:
        """Return the known servers that pass their checks."""
        known = [own.name for own in self._servers if own.address in self._listed or own.machine.name in self.fallback]
        return [name for name in Balancer.list_healthy(self) if name in known]


class Keepalived(Process):
    """Keeps the address of a balancer on one of its replicas, of which the first has it at the start."""

    def __init__(self, balancer: Balancer, replicas: Sequence[Process], vrrp: Vrrp, is_lost: Callable[[str], bool]) -> None:
        super().__init__("keepalived", balancer.machine, balancer.connections)
        self._balancer = balancer
        self._replicas = replicas
        self._vrrp = vrrp
        self._is_lost = is_lost
        self._holder = replicas[0]
        self._machine_seen = self._process_seen = 0.0

    def begin(self) -> None:
        """Watch the holder."""
        self.after(POLL_S, self.begin)
        now = self.machine.now
        if self._works(self._holder):
            self._process_seen = now
        if not self._is_lost(self._holder.machine.name):
            self._machine_seen = now
        if now >= min(self._machine_seen + self._vrrp.machine_s, self._process_seen + self._vrrp.process_s):
            heirs = [replica for replica in self._replicas if not self._is_lost(replica.machine.name)]
            if self._vrrp.process_s < inf:
                heirs = [*filter(self._works, heirs)]
            self._holder = next(iter(heirs), self._holder)
        self.update()

    def update(self) -> None:
        """Let the address work only while the balancer of its holder does."""
        self._balancer.is_down = not self._works(self._holder)
        if self._balancer.is_down:
            self._balancer.close_connections()

    def _works(self, replica: Process) -> bool:
        return replica.is_running and not self.connections.is_silent(self.name, replica.name)
