"""The pod network of one operator test: DNS, and TCP proxies from cluster addresses to stubs.

The test cluster runs no real containers. An operator that connects to its application needs a *stub*, a user's command that
stands in for it (`--stub`). Inside each replica's network namespace, this module responds to DNS queries (names.py), listens on
the addresses of the matching pods and Services (routes.py), and relays connections to the stubs (stubs.py). The listeners
follow the cluster as pods and Services change.
"""

import asyncio
import socket
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from kubeproof.conformance.operators.harness.inputs import LOOPBACK, Operator
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.operators.harness.sandbox import names
from kubeproof.conformance.operators.harness.sandbox.environment import inherit_environment
from kubeproof.conformance.operators.harness.sandbox.pod import Host, Pod, connect
from kubeproof.conformance.operators.harness.sandbox.routes import Target, route_cluster, route_loopback, route_outside
from kubeproof.conformance.operators.harness.sandbox.stubs import Stubs
from kubeproof.conformance.operators.harness.surroundings import Address
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.objects.fields import items
from kubeproof.impl.apiserver.strategy import Object

API_SERVER = f"kubernetes.default.svc.{names.DOMAIN}"
HTTPS = 443
CHUNK = 1 << 16

Dial = Callable[[], Awaitable[socket.socket]]


class Relay:
    """A TCP proxy that forwards each connection of a listener to what `dial` opens. `on_failure` is told if a stub fails."""

    def __init__(self, listener: socket.socket, dial: Dial, on_failure: Callable[[InvalidInput], None]) -> None:
        self._listener = listener
        self._dial = dial
        self._on_failure = on_failure
        self._connections: set[asyncio.Task[None]] = set()
        self._loop = asyncio.get_running_loop()
        self._loop.add_reader(listener, self._accept)

    def close(self) -> None:
        """Refuse further connections, and end the present ones."""
        self._loop.remove_reader(self._listener)
        self._listener.close()
        for task in self._connections:
            task.cancel()

    def _accept(self) -> None:
        with suppress(OSError):
            client, _ = self._listener.accept()
            client.setblocking(False)
            task = self._loop.create_task(self._serve(client))
            self._connections.add(task)
            task.add_done_callback(self._connections.discard)
            task.add_done_callback(lambda _: client.close())

    async def _serve(self, client: socket.socket) -> None:
        try:
            with await self._dial() as server:
                async with asyncio.TaskGroup() as directions:
                    directions.create_task(self._copy(client, server))
                    directions.create_task(self._copy(server, client))
        except InvalidInput as failure:
            self._on_failure(failure)
        except OSError:
            pass  # The client learns of it by the end of its connection.

    async def _copy(self, source: socket.socket, sink: socket.socket) -> None:
        with suppress(OSError):
            while data := await self._loop.sock_recv(source, CHUNK):
                await self._loop.sock_sendall(sink, data)
        with suppress(OSError):
            sink.shutdown(socket.SHUT_WR)


@dataclass
class _Attachment:
    """What the harness has open in the pod of a replica."""

    hostname: str
    resolver: socket.socket
    api_port: int = 0
    api: Relay | None = None
    relays: dict[tuple[Address, Target], Relay] = field(default_factory=dict)


class Network:
    """The DNS servers and relays of all replicas. `objects` is a live view of the cluster, and `folder` belongs to this test."""

    def __init__(self, operator: Operator, stubs: Stubs, objects: Mapping[Key, Object], folder: Path) -> None:
        given = operator.surroundings.stubs if operator.surroundings else ()
        variables = inherit_environment(has_own_network=True) | dict(operator.environment)
        self.stubs = stubs
        self.failure: InvalidInput | None = None
        """Why the test cannot continue."""
        self._ports_by_host: dict[str, str] = {}
        self._addresses_by_host: dict[str, set[str]] = {}
        self._served_addresses: set[str] = set()
        self._objects = objects
        self._resolver = names.write_resolver(folder, operator.namespace)
        self._in_cluster = [stub for stub in given if not stub.is_outside]
        self._outside = dict(route_loopback([*operator.command, *variables.values()])) | route_outside(given)
        self._attached: dict[Host, _Attachment] = {}

    @property
    def unanswered(self) -> dict[str, str]:
        """As `unanswered_hosts` in `Record`. A client may keep an address, and connect when a stub has begun to serve it."""
        hosts = self._ports_by_host.items()
        return {host: ports for host, ports in hosts if self._served_addresses.isdisjoint(self._addresses_by_host.get(host, ()))}

    def attach(self, pod: Pod, hostname: str) -> None:
        """Serve the pod of a replica."""
        pod.mounts |= self._resolver
        resolver = pod.listen(LOOPBACK, names.PORT, socket.SOCK_DGRAM)
        self._attached[pod] = _Attachment(hostname, resolver)
        asyncio.get_running_loop().add_reader(resolver, self._respond, pod)
        self._update()

    def name_api_server(self, pod: Host, port: int) -> None:
        """Note the port on a pod's loopback to which the Service `kubernetes` leads."""
        self._attached[pod].api_port = port

    def detach(self, pod: Host) -> None:
        """Close all that is open in a pod."""
        attachment = self._attached.pop(pod)
        asyncio.get_running_loop().remove_reader(attachment.resolver)
        attachment.resolver.close()
        for relay in filter(None, (attachment.api, *attachment.relays.values())):
            relay.close()

    def close(self) -> None:
        """Detach all pods, and end the stubs."""
        for pod in [*self._attached]:
            self.detach(pod)
        self.stubs.keep(())

    def follow(self, key: Key) -> None:
        """Note that an object has changed."""
        if self._in_cluster and key.resource in ("pods", "services"):
            self._update()

    def _update(self) -> None:
        """Open and close relays to match the current routes, and stop the stubs to which no route leads."""
        routes = self._outside | (route_cluster(self._in_cluster, self._objects) if self._in_cluster else {})
        for pod, attachment in self._attached.items():
            for route in attachment.relays.keys() - routes.items():
                attachment.relays.pop(route).close()
            for address, target in routes.items() - attachment.relays.keys():
                if relay := self._open_relay(pod, address, partial(self.stubs.connect, target)):
                    attachment.relays[address, target] = relay
                    self._served_addresses.add(address[0])
        self.stubs.keep({*routes.values()})

    def _open_relay(self, pod: Host, address: Address, dial: Dial) -> Relay | None:
        try:
            return Relay(pod.listen(*address), dial, self._fail)
        except OSError as error:
            advice = f"if the operator itself listens on port {address[1]}, move that listener to {{port}}"
            self._fail(InvalidInput("--stub", None, f"cannot listen on {address[0]}:{address[1]}: {error.strerror}; {advice}"))
            return None

    def _fail(self, failure: InvalidInput) -> None:
        self.failure = self.failure or failure

    def _respond(self, pod: Host) -> None:
        resolver = self._attached[pod].resolver
        with suppress(OSError):
            query, sender = resolver.recvfrom(CHUNK)
            if response := names.respond(query, partial(self._resolve, pod)):
                resolver.sendto(response, sender)

    def _resolve(self, pod: Host, name: str) -> list[str]:
        attachment = self._attached[pod]
        if name == attachment.hostname:
            return [LOOPBACK]
        if outside := {target.address for target in self._outside.values() if target.name == name}:
            return sorted(outside)
        addresses = names.find_addresses(name, self._objects)
        if name == API_SERVER and addresses and not attachment.api:
            # It opens only on demand, since the operator could not listen on that port of all addresses besides.
            attachment.api = self._open_relay(pod, (addresses[0], HTTPS), partial(connect, pod, (LOOPBACK, attachment.api_port)))
        elif name != API_SERVER:
            self._note_lookup(name, addresses)
        return addresses

    def _note_lookup(self, name: str, addresses: Sequence[str]) -> None:
        """Note a host that the operator has looked up. It may not log that it cannot connect to it."""
        if addresses:
            self._addresses_by_host.setdefault(name, set()).update(addresses)
            service = names.find_service(name, self._objects)
            self._ports_by_host[name] = ", ".join(str(port["port"]) for port in items(service, "spec", "ports"))
        # The resolver also tries each name with the domains of its search list.
        elif "." in name and not name.endswith((names.DOMAIN, ".svc", ".arpa")):
            self._ports_by_host[name] = ""
