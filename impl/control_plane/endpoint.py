"""The one address under which clients reach the API servers: a load balancer with health checks.

A client of Kubernetes knows no second server (kubernetes#77658). It keeps one connection, and the balancer chooses a server
only when the client opens a new one. So a client stays on a failed server until its connection is reset or times out.
"""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from kubeproof.impl.control_plane.api_server import ApiServerProcess
from kubeproof.impl.control_plane.etcd import EtcdProcess
from kubeproof.impl.control_plane.machine import Connections, Machine, Process

READINESS_S = 2.0
"""The time for which /readyz waits for etcd (--etcd-readycheck-timeout)."""


class Endpoint(NamedTuple):
    """A server is taken out after so many failed checks in a row, and returns after so many successes."""

    check_every_s: float = 5.0
    check_failures: int = 2
    closes_connections: bool = False
    """Whether the balancer resets the connections to a server that it takes out."""
    check_timeout_s: float = 5.0
    check_successes: int = 1
    checks_readiness: bool = True
    """Whether a check fails if the server lacks etcd. Otherwise it only opens a connection."""
    checks_port: bool = True
    """Whether a check fails if the server does not run. Otherwise it only notices a dead machine."""
    notices_shutdown: bool = True
    """Whether a check fails while the server shuts down, as only /readyz does."""
    has_check: bool = True
    """Whether it checks at all. Otherwise each server keeps its share of the new connections."""
    is_sequential: bool = False
    """Whether the interval starts at the end of a check, as in HAProxy. Otherwise checks start at a fixed rate."""


class Balancer(Process):
    """Gives new connections to the healthy servers in turn. Messages then go directly from client to server."""

    def __init__(
        self,
        machine: Machine,
        connections: Connections,
        servers: Sequence[ApiServerProcess],
        endpoint: Endpoint,
        name: str = "balancer",
    ) -> None:
        super().__init__(name, machine, connections)
        self._servers = servers
        self._endpoint = endpoint
        self._failures = {server.name: 0 for server in servers}
        self._successes = dict(self._failures)
        self.is_pinned = False
        """Whether all new connections go to the first healthy server, as with a virtual address."""
        self.is_down = False
        """Whether it refuses all connections."""
        self.is_lost: Callable[[Machine], bool] = lambda machine: not machine.is_up
        """Tells whether a machine fails a ping."""
        self.stopping: set[str] = set()
        """The servers that fail their checks because they shut down (--shutdown-delay-duration), or their machines do."""
        self.removed: set[str] = set()
        """The servers that get no new connections whatever their checks say, since its configuration lacks them."""
        self._stream = machine.world.stream(self.name)
        self._turn = self._stream.below(len(servers))
        self._clients: dict[str, str] = {}
        """The server of each client's latest connection."""

    def begin(self) -> None:
        """Start the checks, at a random phase."""
        if not self._endpoint.has_check:
            return
        for server in self._servers:
            self.after(self._endpoint.check_every_s * self._stream.between(1, 100) / 100, self._check, server)

    def list_healthy(self) -> list[str]:
        """Return the servers that get new connections."""
        passing = [name for name, failures in self._failures.items() if failures < self._endpoint.check_failures]
        return [name for name in passing if name not in self.removed]

    def connect(self, client: str) -> str | None:
        """Choose the server for a new connection, or refuse it."""
        healthy = self.list_healthy()
        if not healthy or self.is_down:
            return None
        self._turn += 1
        self._clients[client] = healthy[0 if self.is_pinned else self._turn % len(healthy)]
        return self._clients[client]

    def _check(self, server: ApiServerProcess) -> None:
        timeout_s = self._endpoint.check_timeout_s
        if self.connections.is_silent(self.name, server.name):
            self.after(timeout_s, self._conclude, server)
        elif server.api and not self._is_ready(server):
            self.after(min(READINESS_S, timeout_s), self._conclude, server)
        else:
            self._conclude(server)
        if not self._endpoint.is_sequential:
            self.after(self._endpoint.check_every_s, self._check, server)

    def _is_ready(self, server: ApiServerProcess) -> bool:
        return not self._endpoint.checks_readiness or has_etcd(server)

    def passes_check(self, server: ApiServerProcess) -> bool:
        """Whether a check of a server would succeed now."""
        if not self._endpoint.checks_port:
            return not self.is_lost(server.machine)
        responds = server.api is not None and not self.connections.is_silent(self.name, server.name)
        return responds and self._is_ready(server) and server.name not in self.stopping

    def _conclude(self, server: ApiServerProcess) -> None:
        if self._endpoint.is_sequential:
            self.after(self._endpoint.check_every_s, self._check, server)
        if self.passes_check(server):
            self._successes[server.name] += 1
            if server.name in self.list_healthy() or self._successes[server.name] >= self._endpoint.check_successes:
                self._failures[server.name] = 0
            return
        self._successes[server.name] = 0
        self._failures[server.name] += 1
        if self._failures[server.name] == self._endpoint.check_failures:
            self.take_out(server.name)

    def take_out(self, server: str) -> None:
        """Give a server no new connections until it passes its checks again."""
        if not self._endpoint.has_check or server not in self._failures:
            return
        self._failures[server] = self._endpoint.check_failures
        if self._endpoint.closes_connections:
            self.close_connections(server)

    def remove(self, server: str) -> None:
        """Remove a server from its configuration."""
        self.removed.add(server)
        if self._endpoint.closes_connections:
            self.close_connections(server)

    def close_connections(self, server: str | None = None) -> None:
        """Reset the connections to a server, or to all."""
        for client, name in [*self._clients.items()]:
            if server in (None, name):
                self.connections.reset(client, self._clients.pop(client))


def has_etcd(server: ApiServerProcess) -> bool:
    """Whether an API server reaches a member of etcd that has a leader and a working disk."""
    store = server.connections.processes[server.store]
    assert isinstance(store, EtcdProcess)
    return is_serving(store, server.name) and not server.fails_checks


def is_serving(store: EtcdProcess, client: str) -> bool:
    """Whether a member of etcd is a voter with a leader and a working disk, and a client reaches it."""
    if store.member is None or store.connections.is_silent(client, store.name) or store.sync_ms > 1000 * READINESS_S:
        return False
    return bool(store.member.server.leadership.leader) and not store.is_learner and not store.fails_checks
