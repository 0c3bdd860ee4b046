"""Computes the routing table of an operator test: which stub receives the connections to each address and port.

A stub is a user's command or server that stands in for something that the operator connects to, such as its database
(`--stub`). Routes come from three sources: the running pods and the Services of the test cluster, much as for kube-proxy; hosts
outside the cluster, which get made-up addresses; and servers on this machine's loopback that the operator's arguments or
variables name. network.py opens a relay for each route.
"""

import errno
import re
import socket
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from ipaddress import IPv4Address
from typing import NamedTuple

from kubeproof.conformance.operators.harness.inputs import LOOPBACK
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.operators.harness.sandbox.names import find_endpoints
from kubeproof.conformance.operators.harness.surroundings import PORTS, Address, Stub
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.apiserver.strategy import Object

OUTSIDE = IPv4Address("198.18.0.1")
"""The first address of hosts outside the cluster. The range is reserved for tests (RFC 2544)."""
ON_LOOPBACK = re.compile(r"(?<![\w.-])(localhost|127\.0\.0\.\d{1,2}|\[::1\]):(\d{1,5})\b")


class Target(NamedTuple):
    """A stub in the place of one pod, Service or host. Another object of the same name is another target."""

    stub: Stub
    address: str
    name: str
    namespace: str = ""
    uid: str = ""


def route_cluster(stubs: Sequence[Stub], objects: Mapping[Key, Object]) -> dict[Address, Target]:
    """Return the routes to pods and Services. A Service without a stub of its own leads to its first pod."""
    routes: dict[Address, Target] = {}
    for key, pod in objects.items():
        if key.resource == "pods" and fields.at(pod, "status", "phase") == "Running":
            for stub in stubs:
                if not stub.name or stub.matches(key.namespace, key.name):
                    _add(routes, stub, fields.at(pod, "status", "podIP"), pod)
    for key, service in objects.items():
        if key.resource == "services":
            _route_service(routes, [stub for stub in stubs if stub.matches(key.namespace, key.name)], service, objects)
    return routes


def _route_service(routes: dict[Address, Target], stubs: Sequence[Stub], service: Object, objects: Mapping[Key, Object]) -> None:
    address = service["spec"].get("clusterIP")
    pods = find_endpoints(service, objects)
    if address == "None":  # Its name has the addresses of its pods.
        for stub in stubs:
            for pod in pods:
                _add(routes, stub, pod["status"]["podIP"], pod)
        return
    for stub in stubs:
        _add(routes, stub, address, service)
    for port in fields.items(service, "spec", "ports"):
        for pod in pods:
            if target := routes.get((pod["status"]["podIP"], _find_port(pod, port.get("targetPort") or port["port"]))):
                routes.setdefault((address, port["port"]), target)


def _add(routes: dict[Address, Target], stub: Stub, address: str | None, value: Object) -> None:
    if address:
        target = Target(stub, address, fields.name(value), fields.namespace(value), fields.uid(value))
        routes.setdefault((address, stub.port), target)


def _find_port(pod: Object, port: int | str) -> int:
    """Resolve a Service's `targetPort`, which may be the name of a container port. Return 0 if the pod has no such port."""
    if isinstance(port, int):
        return port
    ports = (declared for container in pod["spec"]["containers"] for declared in fields.items(container, "ports"))
    return next((declared["containerPort"] for declared in ports if declared.get("name") == port), 0)


def route_outside(stubs: Sequence[Stub]) -> dict[Address, Target]:
    """Return the routes to hosts outside the cluster."""
    names = [stub.name for stub in stubs]
    routes: dict[Address, Target] = {}
    for stub in stubs:
        if stub.is_outside:
            address = LOOPBACK if stub.name == "localhost" else str(OUTSIDE + names.index(stub.name))
            with suppress(ValueError):
                address = str(IPv4Address(stub.name))
            routes.setdefault((address, stub.port), Target(stub, address, stub.name))
    return routes


def route_loopback(texts: Iterable[str]) -> Iterator[tuple[Address, Target]]:
    """Yield a route to each server on this machine's loopback that an argument or a variable of the operator names."""
    for host, port in dict.fromkeys(ON_LOOPBACK.findall("\n".join(texts))):
        addresses = [LOOPBACK, "::1"] if host == "localhost" else [host.strip("[]")]
        for address in addresses:
            if int(port) in PORTS and _is_taken((address, int(port))):
                stub = Stub(f"{host}:{port}", host, int(port), address=(address, int(port)))
                yield (address, int(port)), Target(stub, address, host)


def _is_taken(address: Address) -> bool:
    """Return whether a server may listen there. A free port is more likely one on which the operator itself is to listen."""
    try:
        with socket.socket(socket.AF_INET6 if ":" in address[0] else socket.AF_INET) as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # Other tests do the same at this moment.
            probe.bind(address)
    except OSError as error:
        return error.errno in (errno.EADDRINUSE, errno.EACCES)
    return False
