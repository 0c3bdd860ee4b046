"""Writes the trace of `kubeproof serve --out`: every request, response, watch event, webhook call and compaction.

handler.py calls it as these happen. The header has the server's seed, and each request the server's time. So `kubeproof check`
can replay the requests and must get the same responses (recorded_responses/apiserver/run.py). docs/run-format.md describes the
file.
"""

import time
from collections.abc import Iterable

import msgspec
from msgspec import UNSET, Raw

from kubeproof.conformance.run.run import Header, LineSink, RunWriter
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver import run_events
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.bodies import encode_trace_body
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.run_events import (
    CompactArgs,
    Options,
    RequestArgs,
    ResponseArgs,
    WatchEventArgs,
)
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.watch import Event, Watch
from kubeproof.impl.apiserver.webhook_calls import Call, Result

SERVER = "kube-apiserver"
BODY_MAX = 4 * 1024 * 1024
"""The largest body that is recorded, since lines of a Run are limited. A list of thousands of pods is omitted."""


class Recording:
    """The writer of one trace. Without a file it does nothing. The options are the server's initial settings."""

    def __init__(self, file: LineSink | None, options: Options) -> None:
        header = Header(system="apiserver", source="kubeproof serve", options=msgspec.to_builtins(options))
        self._writer = RunWriter(file, header) if file else None
        self._begun = time.monotonic()

    def write_request(self, number: int, now: str, request: Request, *, skips_webhooks: bool = False) -> None:
        """Record a request. `now` is the server's time, in the format of object metadata."""
        if self._writer:
            body = encode_trace_body(request.body) if request.body else UNSET
            args = RequestArgs(
                number=number,
                time=now,
                method=request.method,
                path=request.url,
                headers=dict(request.headers),
                body=body,
                skips_webhooks=skips_webhooks,
            )
            client = request.headers.get("user-agent", "").partition(" ")[0]
            self._writer.write(run_events.Request(actor=client or "client", time_ms=self._time_ms(), args=args))

    def write_response(self, number: int, response: Response) -> None:
        """Record the response to a request."""
        if self._writer:
            body = (
                b"" if response.body is None or isinstance(response.body, Watch | bytes) else msgspec.json.encode(response.body)
            )
            args = ResponseArgs(number=number, code=response.code, body=Raw(body) if 0 < len(body) <= BODY_MAX else UNSET)
            self._writer.write(run_events.Response(actor=SERVER, time_ms=self._time_ms(), args=args))

    def write_events(self, number: int, now: str, events: Iterable[Event]) -> None:
        """Record events of the watch that a request has opened."""
        if self._writer:
            for event in events:
                args = WatchEventArgs(number=number, time=now, type=event.type, object=event.object)
                self._writer.write(run_events.WatchEvent(actor=SERVER, time_ms=self._time_ms(), args=args))

    def write_webhook_calls(self, number: int, calls: Iterable[Call]) -> None:
        """Record the webhook calls for which a request or a watch waits."""
        if self._writer:
            for call in calls:
                body = msgspec.json.encode(call.review)
                recorded = Raw(body) if len(body) <= BODY_MAX else UNSET
                args = run_events.WebhookRequestArgs(number=number, webhook=call.webhook, url=call.url, body=recorded)
                self._writer.write(run_events.WebhookRequest(actor=SERVER, time_ms=self._time_ms(), args=args))

    def write_webhook_results(self, number: int, calls: Iterable[Call], results: Iterable[Result]) -> None:
        """Record the results of webhook calls."""
        if self._writer:
            for call, result in zip(calls, results, strict=True):
                args = run_events.WebhookResponseArgs(number=number, outcome=result.outcome, code=result.code, text=result.text)
                self._writer.write(run_events.WebhookResponse(actor=call.webhook, time_ms=self._time_ms(), args=args))

    def write_compaction(self, revision: int) -> None:
        """Record that the store drops its history before a revision."""
        if self._writer:
            args = CompactArgs(revision=revision)
            self._writer.write(run_events.Compact(actor=SERVER, time_ms=self._time_ms(), args=args))

    def _time_ms(self) -> int:
        return int((time.monotonic() - self._begun) * 1000)
