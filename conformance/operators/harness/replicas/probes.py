"""Sends the readiness or liveness probe of the operator's container to one replica, as its kubelet would.

A probe with `exec` or `grpc` has no result, since the container's image is not there. Only the replica's own ports are dialled.
"""

import asyncio
import ssl
from contextlib import closing
from typing import Literal, get_args

from kubeproof.conformance.operators.harness.inputs import LOOPBACK
from kubeproof.conformance.operators.harness.replicas.replica import Replica
from kubeproof.conformance.operators.harness.sandbox.container import ContainerSpec
from kubeproof.conformance.operators.harness.sandbox.pod import connect
from kubeproof.conformance.operators.harness.timing.lock_step import SLICE_S, LockStep
from kubeproof.conformance.systems.kubernetes.objects.fields import items
from kubeproof.impl.apiserver.strategy import Object

ProbeName = Literal["readinessProbe", "livenessProbe"]


def explain_unsent(container: Object, name: str) -> str:
    """Return why a probe that a container has is not sent, or ""."""
    if name not in get_args(ProbeName):
        return "only liveness and readiness probes are sent"
    return next((f"a probe with `{kind}` is not sent" for kind in ("exec", "grpc") if kind in container[name]), "")


async def probe(lock_step: LockStep, replica: Replica, spec: ContainerSpec, name: ProbeName) -> bool | None:
    """Return whether a replica passes a probe, or None if that cannot be sent. A container without a probe passes."""
    given = spec.container.get(name)
    if not given:
        return True
    action = given.get("httpGet") or given.get("tcpSocket")
    if not action:
        return None
    port = spec.named_ports.get(action["port"], action["port"])
    if all(port != listening for _, listening in replica.process.find_listeners()):
        return False
    if "tcpSocket" in given:
        return True
    response = asyncio.create_task(_get(replica, port, action))
    # Its handler may send requests. Only the time in which the replicas sleep counts towards the timeout.
    for _ in range(round(given.get("timeoutSeconds", 1) / SLICE_S)):
        await lock_step.sleep(SLICE_S)
        await lock_step.work()
        if response.done():
            return response.result()
    response.cancel()
    return False


async def _get(replica: Replica, port: int, action: Object) -> bool:
    tls = None
    if action.get("scheme") == "HTTPS":  # A kubelet does not verify the certificate.
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.check_hostname = False
        tls.verify_mode = ssl.CERT_NONE
    headers = {"Host": f"{LOOPBACK}:{port}"} | {header["name"]: header["value"] for header in items(action, "httpHeaders")}
    path = "/" + action.get("path", "").removeprefix("/")
    lines = [f"GET {path} HTTP/1.1", *(f"{name}: {value}" for name, value in headers.items()), "Connection: close", "", ""]
    try:
        connection = await connect(replica.host, (LOOPBACK, port))
        reader, writer = await asyncio.open_connection(sock=connection, ssl=tls, server_hostname="" if tls else None)
        with closing(writer):
            writer.write("\r\n".join(lines).encode())
            status = (await reader.readline()).partition(b" ")[2]
    except OSError, ValueError:
        return False
    return status.startswith((b"2", b"3"))
