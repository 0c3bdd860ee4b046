"""Finds the fewest machines, or zones, without which a user's cluster stops until an administrator repairs it.

It follows each client to its address, to the API servers behind that, and to their members of etcd. It has no time, and shares
no code with the bounds, which tests compare it with.
"""

from collections.abc import Collection, Iterable, Iterator
from itertools import combinations
from math import inf
from typing import NamedTuple

from kubeproof.conformance.outages.inputs.anonymous import ask_for_access
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ELECTED, ENDPOINT, ETCD, Endpoint, Health, Process
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import Loss
from kubeproof.impl.control_plane.cluster import API_SERVER

REDUNDANT_ADDRESS = "an address for all API servers that checks /readyz and closes dead connections"


class Stop(NamedTuple):
    """Why a cluster does not recover, and what it would need. With a `client`, the cluster itself keeps working."""

    effect: str
    prevention: str
    client: str = ""


class Remains:
    """What still works without some machines, with the worst placement of addresses and connections."""

    def __init__(self, plane: Plane, lost: Collection[str]) -> None:
        self._plane = plane
        access = ", with credentials or anonymous access for that check" if ask_for_access(plane) else ""
        self._redundant_address = REDUNDANT_ADDRESS + access
        self._lost = {*lost, *[process.host for process in plane.processes if process.health is Health.UNREACHABLE]}
        self._members = {member.host for member in self._list_alive(ETCD)}
        self.has_quorum = 2 * len(self._members) > len(plane.list_hosts(ETCD))
        self._servers = {server.host: server for server in self._list_alive(API_SERVER)}
        self._serving = {host for host, server in self._servers.items() if self._members.intersection(server.members)}

    def find_stop(self) -> Stop | None:
        """Return why users cannot write, nodes cannot report, or a component gets no leader, if so."""
        plane = self._plane
        if not self.has_quorum:
            members = format_count(len(plane.list_hosts(ETCD)), "member")
            return Stop(f"with {len(self._members)} of {members}, etcd loses its quorum", "enough members of etcd for a majority")
        if not self._serving:
            return Stop("no API server with a member of etcd is left", "a further API server, with another member of etcd")
        addresses = {"users": plane.endpoint, "kubelets": plane.node_endpoint, "pods": plane.service}
        for client, endpoint in addresses.items():
            if endpoint and (stop := self._find_dead_end(endpoint) or self._find_unchecked(endpoint)):
                return stop if endpoint == plane.endpoint else stop._replace(effect=f"for {client}, {stop.effect}")
        for component in ELECTED:
            if not any(map(self._can_lead, self._list_alive(component))):
                return Stop(f"no {component} that reaches the API is left", f"{component} with each API server")
        for client, endpoint in plane.clients.items():
            if stop := self._find_dead_end(endpoint) or self._find_unchecked(endpoint):
                return Stop(f"for {client}, {stop.effect}", stop.prevention, client)
        for operator in plane.operators:  # Unlike a static pod, a lost replica is replaced.
            if not any(map(self._can_lead, plane.list_processes(operator))):
                return Stop(f"no replica of {operator} reaches the API", f"{operator} with {self._redundant_address}", operator)
        return None

    def _list_alive(self, component: str) -> list[Process]:
        return [process for process in self._plane.list_running(component) if process.host not in self._lost]

    def _can_lead(self, candidate: Process) -> bool:
        if candidate.members:
            return bool(self._members.intersection(candidate.members))
        return self._find_dead_end(self._plane.get_endpoint(candidate)) is None

    def _find_dead_end(self, endpoint: Endpoint) -> Stop | None:
        """Return why a client of an address may never reach a working API server again."""
        if self._serving.isdisjoint(endpoint.backends):
            return Stop(f"the address of the API leads only to {join_with_and(endpoint.backends)}", self._redundant_address)
        holders = self._list_alive(ENDPOINT)
        if endpoint.is_elected:
            holders = [*filter(self._can_lead, holders)]
        if endpoint.is_hosted and not holders:
            return Stop("no machine is left to provide the address of the API", "that address on a further machine")
        if host := next(self._list_traps(endpoint, [holder.host for holder in holders]), None):
            return Stop(f"clients can stay with {host}, which does not serve them", self._redundant_address)
        return None

    def _list_traps(self, endpoint: Endpoint, holders: Collection[str]) -> Iterator[str]:
        """Yield the machines that do not serve, and yet can keep an address or its connections."""
        if endpoint.is_elected:
            yield from (host for host in holders if host not in self._serving)
            return
        if endpoint.is_hosted and endpoint.vrrp and endpoint.vrrp.process_s == inf:
            yield from (host for host in self._plane.list_hosts(ENDPOINT) if host not in (*holders, *self._lost))
        balancing = endpoint.balancing
        is_closed = endpoint.is_balancing and balancing.checks_readiness and balancing.closes_connections
        for host in endpoint.backends:
            if host in self._serving or host in self._lost:
                continue
            is_never_restarted = host in self._servers and self._servers[host].timers.liveness == inf
            if not balancing.checks_port or (is_never_restarted and not is_closed and self._has_clients(host, endpoint)):
                yield host

    def _has_clients(self, host: str, endpoint: Endpoint) -> bool:
        """Whether an API server was in use before the loss."""
        had_member = any(member.host in self._servers[host].members for member in self._plane.list_running(ETCD))
        return had_member or not endpoint.balancing.checks_readiness

    def _find_unchecked(self, endpoint: Endpoint) -> Stop | None:
        dead = [host for host in endpoint.backends if host not in self._serving]
        if dead and not endpoint.balancing.has_check:
            return Stop(f"the address of the API has no health check, and keeps leading to {dead[0]}", self._redundant_address)
        return None


def list_machine_losses(plane: Plane, most: int, limits: Limits) -> Iterator[Loss]:
    """Yield a smallest loss of up to so many machines that stops the cluster, and one that takes etcd's quorum.

    Raises LimitReached.
    """
    if stop := Remains(plane, ()).find_stop():
        cause = "the control plane is degraded already"
        yield Loss("what is down already", cause, stop.effect, stop.prevention, client=stop.client)
    is_found = stop is not None
    machines = [host.name for host in plane.machines if host.name not in plane.workers]
    members = [member.host for member in plane.list_running(ETCD) if member.host in machines]
    fatal = len(plane.list_running(ETCD)) - len(plane.list_hosts(ETCD)) // 2
    for count in range(1, most + 1):
        if count == fatal <= len(members):
            yield from _lose_machines(plane, members[:count])
            return
        if not is_found and (loss := _find_worst_loss(plane, combinations(machines, count), limits)):
            is_found = True
            yield loss


def _find_worst_loss(plane: Plane, choices: Iterable[Collection[str]], limits: Limits) -> Loss | None:
    """Return the first loss that stops the cluster, or else the first that cuts off a client."""
    of_client = None
    for lost in choices:
        limits.check()
        for loss in _lose_machines(plane, lost):
            if not loss.client:
                return loss
            of_client = of_client or loss
    return of_client


def _lose_machines(plane: Plane, lost: Collection[str]) -> Iterator[Loss]:
    remains = Remains(plane, lost)
    if stop := remains.find_stop():
        names = ["the balancer" if name == ENDPOINT else name for name in lost]
        yield _make_loss(names, stop, needs_restore=not remains.has_quorum)


def find_zone_loss(plane: Plane, most: int, limits: Limits) -> Loss | None:
    """Return the fewest zones, up to so many, without which the cluster stops. That it needs any zone at all is no news.

    Raises LimitReached.
    """
    for count in range(1, min(most + 1, len(plane.named_zones))):
        for zones in combinations(plane.named_zones, count):
            limits.check()
            if stop := Remains(plane, [host.name for zone in zones for host in plane.zones[zone]]).find_stop():
                names = [f"zone {zone}" for zone in zones]
                return _make_loss(names, stop._replace(prevention=f"{stop.prevention}, outside {join_with_and(names)}"))
    return None


def _make_loss(names: Collection[str], stop: Stop, *, needs_restore: bool = False) -> Loss:
    cause = f"{join_with_and(names)} {'is' if len(names) == 1 else 'are'} lost"
    return Loss(f"losing {join_with_and(names)}", cause, stop.effect, stop.prevention, len(names), needs_restore, stop.client)
