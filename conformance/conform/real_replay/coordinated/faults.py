"""The servers that inject faults into a real coordinated election: a proxy for each candidate, and a webhook."""

import json
import ssl
from http import HTTPStatus
from threading import Event

from urllib3 import HTTPConnectionPool

from kubeproof.conformance.conform.real_replay.proxy import Handler, Proxy
from kubeproof.conformance.record.kubernetes.client import stream_lines
from kubeproof.impl.client.times import micro_timestamp, seconds

TIMES = ("acquireTime", "renewTime", "pingTime")


class CandidateProxy(Proxy):
    """Observes and disturbs the requests of one candidate. They pass while its two events are set."""

    def __init__(self, upstream: HTTPConnectionPool, tls: ssl.SSLContext) -> None:
        super().__init__(upstream, tls, _CandidateHandler)
        self.passes_pings = Event()
        self.passes_lease = Event()
        self._let_pass()
        self.loses_next_update = False
        self.behind_s = 0.0
        """The times in Leases and LeaseCandidates are shifted as if the candidate's wall clock were behind by so much."""
        self.identity = ""
        self.reads = 0
        self.updates = 0
        """The successful reads and updates of the Lease."""

    def close(self) -> None:
        """Stop listening, and end the threads of all requests."""
        super().close()
        self._let_pass()

    def _let_pass(self) -> None:
        self.passes_pings.set()
        self.passes_lease.set()


class _CandidateHandler(Handler):
    server: CandidateProxy

    def _serve(self, body: bytes) -> None:
        if "/leases/" in self.path:
            self._serve_lease(body)
        elif "/leasecandidates" in self.path:
            if self._relay(body) == HTTPStatus.CREATED:
                self.server.identity = json.loads(body)["metadata"]["name"]
        else:
            with self._forward(body) as response:
                self._copy(response)

    def _serve_lease(self, body: bytes) -> None:
        proxy = self.server
        proxy.passes_lease.wait()
        if self.command == "PUT" and proxy.loses_next_update:
            proxy.loses_next_update = False  # The connection stays open without a response, until the client times out.
        elif self._relay(body) == HTTPStatus.OK:
            proxy.reads += self.command == "GET"
            proxy.updates += self.command == "PUT"

    def _relay(self, body: bytes) -> int:
        proxy = self.server
        with self._forward(body and shift_times(body, -proxy.behind_s)) as response:
            if "watch=true" in self.path:
                for line in stream_lines(response):
                    proxy.passes_pings.wait()
                    self._write(shift_times(line, proxy.behind_s) + b"\n")
            else:
                self._write(shift_times(response.read(), proxy.behind_s))
        return response.status


def shift_times(content: bytes, offset_s: float) -> bytes:
    """Return JSON in which the times of Leases and LeaseCandidates are later by an offset."""

    def shift(fields: dict[str, str]) -> dict[str, str]:
        return fields | {name: micro_timestamp(seconds(fields[name]) + offset_s) for name in TIMES if fields.get(name)}

    return json.dumps(json.loads(content, object_hook=shift)).encode() if offset_s else content


class FlakyWebhook(Proxy):
    """An admission webhook that fails once. No proxy can stand between the election controller and its own API server."""

    def __init__(self, upstream: HTTPConnectionPool, tls: ssl.SSLContext) -> None:
        super().__init__(upstream, tls, _WebhookHandler)
        self.has_failed = False


class _WebhookHandler(Handler):
    server: FlakyWebhook

    def _serve(self, body: bytes) -> None:
        review = json.loads(body)
        code = HTTPStatus.OK if self.server.has_failed else HTTPStatus.INTERNAL_SERVER_ERROR
        self.server.has_failed = True
        self._respond(code, review | {"response": {"uid": review["request"]["uid"], "allowed": True}})
