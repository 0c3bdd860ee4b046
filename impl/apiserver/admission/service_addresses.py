"""Cluster IPs and node ports of services (pkg/registry/core/service/storage/alloc.go). The cluster has one range of IPv4.

They are reserved before a service is written, and released after it has given them up.
"""

from contextlib import suppress
from ipaddress import IPv4Address
from typing import NamedTuple, NoReturn

from kubeproof.impl.apiserver import addresses, storage
from kubeproof.impl.apiserver.admission import reservations
from kubeproof.impl.apiserver.admission.reservations import AlreadyReserved, Exhausted, Pool
from kubeproof.impl.apiserver.admission.service_families import FAMILY, align_addresses, choose_families
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.delete_options import DeleteOptions
from kubeproof.impl.apiserver.deletion import delete
from kubeproof.impl.apiserver.errors import ApiError, Cause, internal_error, invalid_value
from kubeproof.impl.apiserver.metadata import later
from kubeproof.impl.apiserver.names import PATH_SEGMENT
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.registry.endpoints import ENDPOINTS
from kubeproof.impl.apiserver.registry.service import WITH_NODE_PORTS, is_headless, needs_health_check
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.apiserver.storage import ListOptions, Operation
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.writes import invalid

STATIC_MIN = 16
"""The start of a range is kept for numbers that services request, unless the range is no larger than this."""
REQUEST_SECONDS = 60
"""The time after which a request has ended: it writes no service any more for what it has reserved."""


class Number(NamedTuple):
    """A cluster IP or a node port."""

    pool: Pool
    number: int


class Pools(NamedTuple):
    """The cluster IPs and the node ports of a cluster."""

    cluster_ips: Pool
    node_ports: Pool

    @classmethod
    def make(cls, settings: Settings) -> Pools:
        """Return the pools for the ranges of a server (calculateRangeOffset of ipallocator and portallocator)."""
        network, ports = settings.service_network, settings.node_ports
        numbers = range(int(network.network_address) + 1, int(network.broadcast_address))
        return cls(
            _make_pool("/clusterips", numbers, min(network.num_addresses // 16, 256)),
            _make_pool("/nodeports", ports, min(len(ports) // 32, 128)),
        )


def _make_pool(key: str, numbers: range, static: int) -> Pool:
    if len(numbers) <= STATIC_MIN:
        return Pool(key, numbers, numbers.start)
    return Pool(key, numbers, numbers.start + max(static, STATIC_MIN))


def held(spec: Object, pools: Pools) -> set[Number]:
    """The numbers that a service has. An ExternalName has none, whatever its fields say."""
    if spec["type"] == "ExternalName":
        return set()
    ports = {port.get("nodePort", 0) for port in spec.get("ports", ())} | {spec.get("healthCheckNodePort", 0)}
    return {Number(pools.node_ports, port) for port in ports - {0}} | {
        Number(pools.cluster_ips, int(IPv4Address(address)))
        for address in spec.get("clusterIPs", ())
        if addresses.family(address) == FAMILY
    }


class ServiceAddresses(Admission):
    """Gives a service the addresses and ports that its type needs."""

    resources = ("services",)

    def admit(self, write: Write, context: Context) -> Operation[None]:
        value = write.value
        if value is None or write.target.subresource:
            return
        spec, old = value["spec"], write.old["spec"] if write.old else None
        if old is not None:
            _keep_numbers(spec, old)
        align_addresses(spec, old)
        if causes := choose_families(spec, old):
            raise invalid(write.target, value, causes)
        allocation = Allocation(write, context)
        yield from allocation.cluster_ip(spec, old)
        yield from allocation.node_ports(spec, old)
        yield from allocation.health_check(spec, old)

    def validate(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        """Complete an ExternalName that has `clusterIP` only, as the real server does when it shows it."""
        if write.value is not None and not write.target.subresource and write.value["spec"].get("clusterIP"):
            write.value["spec"].setdefault("clusterIPs", [write.value["spec"]["clusterIP"]])
        return
        yield

    def finish(self, write: Write, context: Context) -> Operation[None]:
        if context.dry_run or write.old is None or write.target.subresource:
            return
        pools = Pools.make(context.settings)
        new = held(write.value["spec"], pools) if write.value else set()
        for each in sorted(held(write.old["spec"], pools) - new):
            yield from reservations.release(each.pool, each.number)
        if write.value is None:
            # The server itself deletes the Endpoints of a Service, without admission (storage.go, afterDelete).
            endpoints = Target(ENDPOINTS, write.target.namespace, write.target.name)
            with suppress(ApiError):
                yield from delete(endpoints, DeleteOptions(), Admission(), context)


def repair(context: Context) -> Operation[None]:
    """Free the numbers that no service has, and that no pending request can write. A server that has crashed leaves some."""
    pools = Pools.make(context.settings)
    found = []
    for pool in pools:
        found += [(pool, each) for each in (yield from reservations.reservations(pool))]
    services = yield from storage.list_("/services", ListOptions(recursive=True))
    used = set().union(*[held(service["spec"], pools) for service in services.items])
    for pool, each in found:
        is_pending = context.now < later(each["metadata"]["creationTimestamp"], REQUEST_SECONDS)
        if Number(pool, each["number"]) not in used and (context.bugs.pending_reservations_freed or not is_pending):
            yield from reservations.free(pool, each)


class Allocation:
    """Addresses and ports that one write reserves. A dry run reserves nothing and shows what it may be like."""

    def __init__(self, write: Write, context: Context) -> None:
        self._write, self._context, self._reserved = write, context, list[Number]()
        self._pools = Pools.make(context.settings)

    def cluster_ip(self, spec: Object, old: Object | None) -> Operation[None]:
        """Reserve the address that the service wants, or any."""
        if spec["type"] == "ExternalName" or is_headless(spec) or (old is not None and old["type"] != "ExternalName"):
            return
        wanted = spec.get("clusterIP", "")
        self._require_name(wanted)
        if wanted:
            number = int(IPv4Address(wanted))
            problem = "the provided network does not match the current range"
            if number in self._pools.cluster_ips.numbers:
                problem = "" if self._context.dry_run else (yield from self._reserve(self._pools.cluster_ips, number))
            if problem:
                message = f"failed to allocate IP {wanted}: {problem}"
                self._reject(invalid_value("spec.clusterIPs", [wanted], message))
        elif self._context.dry_run:
            wanted = str(self._context.settings.service_network.network_address)
        else:
            wanted = str(IPv4Address((yield from self._reserve_any(self._pools.cluster_ips))))
        spec["clusterIP"], spec["clusterIPs"] = wanted, [wanted]

    def node_ports(self, spec: Object, old: Object | None) -> Operation[None]:
        """Reserve the node ports that the service wants, and one for each other port. Ports of one number share it."""
        if spec["type"] not in WITH_NODE_PORTS:
            return
        ports = spec.get("ports", [])
        chooses = _chooses_node_ports(spec)
        known = held(old, self._pools) if old is not None else set()
        shared: dict[int, int] = {}
        seen: set[tuple[str, int]] = set()
        for place, port in enumerate(ports):
            wanted = port.get("nodePort", 0)
            if not wanted and not chooses:
                continue
            if old is None:
                same = [each["nodePort"] for each in ports if each.get("port") == port.get("port") and each.get("nodePort")]
                wanted = wanted or shared.get(port.get("port", 0), 0) or next(iter(same), 0)
                is_new = shared.get(port.get("port", 0)) != wanted
            else:
                is_new = Number(self._pools.node_ports, wanted) not in {*known, *self._reserved}
            if not wanted:
                wanted = yield from self._reserve_any(self._pools.node_ports)
            elif is_new and (problem := (yield from self._reserve(self._pools.node_ports, wanted))):
                self._reject(invalid_value(f"spec.ports[{place}].nodePort", wanted, problem))
            if old is not None and (port["protocol"], wanted) in seen:
                raise ApiError(500, "", f"duplicate nodePort: {{{port['protocol']} {wanted}}}")
            seen.add((port["protocol"], wanted))
            port["nodePort"] = wanted
            shared.setdefault(port.get("port", 0), wanted)

    def health_check(self, spec: Object, old: Object | None) -> Operation[None]:
        """Reserve the port at which load balancers check whether a node has pods of the service."""
        if not needs_health_check(spec) or (old is not None and needs_health_check(old)):
            return
        wanted = spec.get("healthCheckNodePort", 0)
        if not wanted:
            spec["healthCheckNodePort"] = yield from self._reserve_any(self._pools.node_ports)
        elif problem := (yield from self._reserve(self._pools.node_ports, wanted)):
            message = f"failed to allocate requested HealthCheck NodePort {wanted}: {problem}"
            raise internal_error(message)

    def _reserve(self, pool: Pool, number: int) -> Operation[str]:
        """Reserve a number. Returns why it is not possible."""
        if self._context.dry_run:
            is_taken = Number(pool, number) in self._reserved or (yield from reservations.is_reserved(pool, number))
            self._reserved.append(Number(pool, number))
            return "provided port is already allocated" if is_taken else ""
        if number not in pool.numbers:
            return f"provided port is not in the valid range. The range of valid ports is {pool.numbers[0]}-{pool.numbers[-1]}"
        taken = "provided IP is already allocated" if pool is self._pools.cluster_ips else "provided port is already allocated"
        try:
            yield from reservations.reserve(pool, number, self._context)
        except AlreadyReserved:
            return taken
        self._note(Number(pool, number))
        return ""

    def _reserve_any(self, pool: Pool) -> Operation[int]:
        if self._context.dry_run:
            number = max((each.number for each in self._reserved), default=pool.numbers.stop) + 1
            self._reserved.append(Number(pool, number))
            return number
        try:
            number = yield from reservations.reserve_any(pool, self._context)
        except Exhausted:
            what = "nodePort" if pool is self._pools.node_ports else "serviceIP"
            raise internal_error(f"failed to allocate a {what}: range is full") from None
        self._note(Number(pool, number))
        return number

    def _note(self, reserved: Number) -> None:
        self._reserved.append(reserved)
        self._write.undo.append(reservations.release(*reserved))

    def _require_name(self, address: str) -> None:
        """Kubernetes reserves an address by an IPAddress object that names the service, before it validates the service."""
        assert self._write.value is not None
        metadata = self._write.value["metadata"]
        if PATH_SEGMENT.problem(metadata.get("name") or metadata.get("generateName") or "") and not self._context.dry_run:
            self._reject(invalid_value("spec.clusterIPs", [address], "failed to allocate IP: the service needs a valid name"))

    def _reject(self, cause: Cause) -> NoReturn:
        assert self._write.value is not None
        raise invalid(self._write.target, self._write.value, [cause])


def _chooses_node_ports(spec: Object) -> bool:
    """Whether each port of a service gets a node port."""
    return bool(
        spec["type"] == "NodePort" or (spec["type"] == "LoadBalancer" and spec.get("allocateLoadBalancerNodePorts", True))
    )


def _keep_numbers(spec: Object, old: Object) -> None:
    """Fill in the numbers that the client has left out. Ports are the same if they have the same name."""
    if "ExternalName" not in (spec["type"], old["type"]):
        for name in ("clusterIP", "clusterIPs"):
            if not spec.get(name) and old.get(name):
                spec[name] = old[name]
    if _chooses_node_ports(spec) and _chooses_node_ports(old):
        ports, before = spec.get("ports", []), old.get("ports", [])
        given = {port.get("nodePort") for port in ports}
        by_name = {port.get("name", ""): port.get("nodePort") for port in before}
        for port in ports:
            known = by_name.get(port.get("name", ""))
            if not port.get("nodePort") and known and known not in given:
                port["nodePort"] = known
    if needs_health_check(spec) and needs_health_check(old) and not spec.get("healthCheckNodePort"):
        spec["healthCheckNodePort"] = old["healthCheckNodePort"]
