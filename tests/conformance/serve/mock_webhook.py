"""Webhooks on loopback, which are functions of a test."""

import json
import ssl
import threading
from base64 import b64encode
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, NamedTuple

from kubeproof.conformance.serve.credentials import generate_certificate


class Mock(NamedTuple):
    """`responses` has a function of the request for each path. It returns the response of a review, or all bytes to send."""

    port: int
    ca_bundle: str
    responses: dict[str, Any]

    def config(self, path: str) -> dict[str, str]:
        return {"url": f"https://127.0.0.1:{self.port}/{path}", "caBundle": self.ca_bundle}


@contextmanager
def mock_webhook(folder: Path) -> Iterator[Mock]:
    responses: dict[str, Any] = {}

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            request = review.pop("request")
            found = responses[self.path[1:].partition("?")[0]](request)
            if not isinstance(found, bytes):
                found = b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps(review | {"response": {"uid": request["uid"]} | found}).encode()
            with suppress(OSError):
                self.wfile.write(found)

    identity, tls = generate_certificate("127.0.0.1", datetime.now(UTC)), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    (file := folder / "webhook.pem").write_bytes(identity.certificate + identity.key)
    tls.load_cert_chain(file)
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield Mock(server.server_port, b64encode(identity.certificate).decode(), responses)
        finally:
            server.shutdown()
