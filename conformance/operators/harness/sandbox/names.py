"""A minimal cluster DNS (RFC 1035) for the operator under test, in place of CoreDNS.

Many operators connect to the application that they manage, by a name such as `db.default.svc.cluster.local`. This module
resolves the names of Services and pods from the test cluster's objects, encodes the DNS responses, and writes the resolv.conf
that directs the operator here. network.py owns the socket.
"""

import re
import socket
import struct
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path

from kubeproof.conformance.operators.harness.inputs import LOOPBACK
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.apiserver.strategy import Object

PORT = 53
DOMAIN = "cluster.local"
HEADER = struct.Struct("!2s5H")
A = 1
IN = 1
AUTHORITATIVE_RESPONSE = 0x8580
NO_SUCH_NAME = 3
TO_QUESTION = 0xC000 | HEADER.size
"""A name that refers to the one in the question."""
ANSWERS_MAX = 16
"""The number of records that fit into a datagram of 512 bytes."""


def write_resolver(folder: Path, namespace: str) -> dict[str, Path]:
    """Write the files by which a process finds this DNS, and no other. Returns each by the path that it replaces."""
    texts = {"resolv.conf": f"nameserver {LOOPBACK}\nsearch {namespace}.svc.{DOMAIN} svc.{DOMAIN} {DOMAIN}\noptions ndots:5\n"}
    with suppress(OSError):  # systemd-resolved would be asked through a socket in the file system.
        texts["nsswitch.conf"] = re.sub(r"(?m)^hosts:.*", "hosts: files dns", Path("/etc/nsswitch.conf").read_text("latin-1"))
    for name, text in texts.items():
        (folder / name).write_text(text, "latin-1")
    return {f"/etc/{name}": folder / name for name in texts if Path("/etc", name).exists()}


def find_endpoints(service: Object, objects: Mapping[Key, Object]) -> list[Object]:
    """Return the pods to which a Service leads, in the order of their names."""
    selector = service["spec"].get("selector")
    if not selector:
        return []
    keys = sorted(key for key in objects if key.resource == "pods" and key.namespace == fields.namespace(service))
    pods = [objects[key] for key in keys if selector.items() <= fields.labels(objects[key]).items()]
    if not service["spec"].get("publishNotReadyAddresses"):
        pods = [pod for pod in pods if fields.has(pod, "Ready") and not fields.is_deleted(pod)]
    return [pod for pod in pods if fields.at(pod, "status", "podIP")]


def find_service(name: str, objects: Mapping[Key, Object]) -> Object | None:
    """Return the Service that has a full name, or to one of whose pods that name belongs."""
    match name.split("."):
        case [*_, service_name, namespace, "svc", "cluster", "local"]:
            return objects.get(Key("services", namespace, service_name))
    return None


def find_addresses(name: str, objects: Mapping[Key, Object]) -> list[str]:
    """Return the addresses of a full name, as in the specification of DNS-based service discovery in kubernetes/dns."""
    match name.split("."):
        case [address, _, "pod", "cluster", "local"] if re.fullmatch(r"((25[0-5]|2[0-4]\d|1?\d?\d)(-|$)){4}", address):
            return [address.strip("-").replace("-", ".")]
        case [*hosts, service_name, _, "svc", "cluster", "local"]:
            service = find_service(name, objects)
        case _:
            return []
    if not service:
        return []
    pods = find_endpoints(service, objects)
    if hosts:
        return [pod["status"]["podIP"] for pod in pods if hosts == [_name_endpoint(pod, service_name)]]
    if (address := service["spec"].get("clusterIP")) == "None":
        return [pod["status"]["podIP"] for pod in pods]
    return [address] if address else []


def _name_endpoint(pod: Object, service: str) -> str:
    if pod["spec"].get("hostname") and pod["spec"].get("subdomain") == service:
        return str(pod["spec"]["hostname"])
    return str(pod["status"]["podIP"].replace(".", "-"))


def respond(query: bytes, resolve: Callable[[str], list[str]]) -> bytes:
    """Return the response to a query, or nothing to a malformed one. A name has only records of type A."""
    labels = []
    position = HEADER.size
    while position < len(query) and (length := query[position]):
        labels.append(query[position + 1 : position + 1 + length])
        position += 1 + length
    end = position + 5
    if end > len(query):
        return b""
    addresses = resolve(b".".join(labels).decode("latin-1").lower())
    flags = AUTHORITATIVE_RESPONSE if addresses else AUTHORITATIVE_RESPONSE | NO_SUCH_NAME
    if query[end - 4 : end] != struct.pack("!2H", A, IN):
        addresses = []
    answers = [struct.pack("!3HIH4s", TO_QUESTION, A, IN, 0, 4, socket.inet_aton(address)) for address in addresses[:ANSWERS_MAX]]
    return HEADER.pack(query[:2], flags, 1, len(answers), 0, 0) + query[HEADER.size : end] + b"".join(answers)
