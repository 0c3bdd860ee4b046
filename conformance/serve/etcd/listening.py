"""Creates the gRPC server of `kubeproof serve --etcd`, with etcd's limits on message sizes and keepalive pings.

Binding and starting are separate steps, because a member must know its URL, which may have any free port, before its service
(service.py) can be built.
"""

import grpc

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.etcd.service import Service
from kubeproof.conformance.serve.etcd.tls import Tls
from kubeproof.impl.store.sizes import MAX_REQUEST_BYTES
from kubeproof.impl.store.watch_fragments import OVERHEAD_BYTES

PING_MS = 5000
"""Clients may send a ping each 5 seconds. kube-apiserver does so while nothing happens (etcd: --grpc-keepalive-min-time)."""


def listen(address: str, port: int, tls: Tls | None = None) -> tuple[grpc.aio.Server, str]:
    """Listen on a port; 0 is any free one. Returns the server and its URL. Raises InvalidInput."""
    server = grpc.aio.server(
        options=[
            ("grpc.so_reuseport", 0),
            ("grpc.max_receive_message_length", MAX_REQUEST_BYTES + OVERHEAD_BYTES),
            ("grpc.max_send_message_length", -1),
            ("grpc.http2.min_ping_interval_without_data_ms", PING_MS),
            ("grpc.keepalive_permit_without_calls", 1),
        ]
    )
    host = f"[{address}]" if ":" in address else address
    try:
        if tls is None:
            return server, f"http://{host}:{server.add_insecure_port(f'{host}:{port}')}"
        credentials = grpc.ssl_server_credentials([(tls.key, tls.certificate)], tls.trusted, tls.trusted is not None)
        return server, f"https://{host}:{server.add_secure_port(f'{host}:{port}', credentials)}"
    except RuntimeError:
        raise InvalidInput("--port", None, f"cannot listen on {address}, port {port}") from None


async def start(server: grpc.aio.Server, service: Service) -> None:
    """Register etcd's services, and start serving."""
    server.add_generic_rpc_handlers(service.make_handlers())
    await server.start()
