"""The ASGI application that puts the reference API server on HTTP, for `kubeproof serve` and the operator harness.

It checks the bearer token, converts an HTTP request to the reference's `Request`, passes that to a handler (handler.py), and
sends the response. For a watch it keeps the connection open, and streams events and periodic bookmarks as JSON lines or over a
WebSocket. Streams of pods, such as logs and exec, are left to pod_streams.py.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping
from hmac import compare_digest
from typing import TYPE_CHECKING, Any, Protocol

from kubeproof.conformance.serve.http import (
    Receive,
    Send,
    encode_json,
    read_request_body,
    send_head,
    send_response,
    wait_until_closed,
)
from kubeproof.conformance.serve.notes import note_warning
from kubeproof.conformance.serve.run_file import UNUSED_CREDENTIALS
from kubeproof.conformance.serve.websocket import TEXT, WebSocket, is_websocket
from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_bodies import NotYaml, convert_to_json, is_yaml
from kubeproof.impl.apiserver import impersonation
from kubeproof.impl.apiserver.errors import ApiError, bad_request
from kubeproof.impl.apiserver.messages import OwnWarning, Request, Response
from kubeproof.impl.apiserver.watch import Event

if TYPE_CHECKING:
    from kubeproof.conformance.serve.pod_streams import PodStreams
    from kubeproof.conformance.serve.protocol import TakeOver

WATCH_S = 1800
"""Duration of a watch whose client does not set timeoutSeconds."""


class OpenWatch(Protocol):
    """A watch as impl/apiserver/watch.py describes it."""

    notify: Callable[[], None]
    has_ended: bool

    def next_bookmark(self, now: float, end: float) -> float | None: ...

    def close(self) -> None: ...


class RequestHandler(Protocol):
    """Responds to requests. The number of a request connects it with the events of its watch."""

    async def respond(self, request: Request) -> tuple[int, Response]: ...

    def take_events(self, number: int, watch: Any, *, with_bookmark: bool = False) -> list[Event]: ...


class Application:
    """Passes requests to a handler, and sends the events of watches as they happen."""

    def __init__(
        self, handler: RequestHandler, token: str, streams: PodStreams | None = None, warn: Callable[[str], None] = note_warning
    ) -> None:
        self._handler = handler
        self._streams = streams
        self._warn = warn
        self._token = token.encode()
        self._open: set[asyncio.Event] = set()
        """One for each watch. It is set when there is something to do for the watch."""
        self._is_stopping = False
        self._noted: set[str] = set()

    async def __call__(self, scope: Mapping[str, Any], receive: Receive, send: Send) -> None:
        """Serve one request."""
        headers = _decode_headers(scope["headers"])
        for name in UNUSED_CREDENTIALS:
            headers.pop(name, None)
        url = f"{scope['raw_path'].decode('latin-1')}?{scope['query_string'].decode('latin-1')}".rstrip("?")
        try:
            self._authenticate(scope, headers)
            body = await _read_json_body(receive, headers.get("content-type", ""))
            request = Request.to(scope["method"], url, headers, body)
            number, response = await self._handler.respond(request)
            self._note_gaps(response.warnings)
            if self._streams and await self._streams.serve(request, response.code, scope, receive, send):
                return
        except ApiError as error:
            await send_response(send, Response(error.code, error.status()), headers.get("accept", ""))
        except ConnectionError:
            return
        else:
            if response.body is None or isinstance(response.body, (dict, str, bytes)):
                await send_response(send, response, headers.get("accept", ""))
            elif is_websocket(headers) and "take_over" in scope:
                await self._watch_over_websocket(number, request, response, scope["take_over"])
            else:
                await self._watch_over_http(number, request, response, receive, send)

    def stop(self) -> None:
        """End all watches."""
        self._is_stopping = True
        if self._streams:
            self._streams.is_stopping = True
        for changed in self._open:
            changed.set()

    def _authenticate(self, scope: Mapping[str, Any], headers: dict[str, str]) -> None:  # noqa: ARG002
        """Change the headers so that the API server finds the sender in them. Raises ApiError."""
        if not headers.get("authorization"):
            raise ApiError(401, "Unauthorized", "Unauthorized")
        scheme, _, token = headers["authorization"].partition(" ")
        # The scheme has any case (apiserver, bearertoken.go). Python's client sends "bearer" from within a pod.
        if scheme.lower() == "bearer" and compare_digest(token.encode("latin-1"), self._token):
            del headers["authorization"]  # the API server itself accepts only the tokens of service accounts

    def _note_gaps(self, warnings: Iterable[str]) -> None:
        """Log each warning about what the reference does not implement once, since many clients hide warnings."""
        for warning in warnings:
            if isinstance(warning, OwnWarning) and warning.isprintable() and warning not in self._noted:
                self._noted.add(warning)
                self._warn(str(warning))

    async def _watch_over_http(self, number: int, request: Request, response: Response, receive: Receive, send: Send) -> None:
        async def send_line(line: bytes) -> None:
            await send({"type": "http.response.body", "body": line, "more_body": True})

        await send_head(send, response)
        await self._send_events(number, response.body, _read_watch_timeout(request), send_line, wait_until_closed(receive))
        await send({"type": "http.response.body"})

    async def _watch_over_websocket(self, number: int, request: Request, response: Response, take_over: TakeOver) -> None:
        """Send a message for each event (apiserver, pkg/endpoints/handlers/watch.go). Java's fabric8 client watches so."""

        async def send_line(line: bytes) -> None:
            socket.send(TEXT, line)

        reader, transport = take_over()
        socket = WebSocket(reader, transport)
        try:
            socket.accept(request.headers)
            await self._send_events(number, response.body, _read_watch_timeout(request), send_line, socket.wait_until_closed())
            socket.send_close()
        finally:
            transport.close()

    async def _send_events(
        self, number: int, watch: OpenWatch, seconds: int, send_line: Callable[[bytes], Awaitable[None]], closed: Awaitable[None]
    ) -> None:
        """Send the events of a watch until its time is over, the client disconnects, or the server stops."""
        changed = asyncio.Event()
        loop = asyncio.get_running_loop()
        watch.notify = changed.set
        connection = asyncio.ensure_future(closed)
        connection.add_done_callback(lambda _: changed.set())
        self._open.add(changed)
        end = loop.time() + seconds
        bookmark = watch.next_bookmark(loop.time(), end)
        is_due = False
        try:
            async with asyncio.timeout_at(end):
                while not (self._is_stopping or connection.done()):
                    changed.clear()
                    for event in self._handler.take_events(number, watch, with_bookmark=is_due):
                        await send_line(encode_json(event._asdict()) + b"\n")
                    if watch.has_ended:
                        break
                    if is_due:
                        bookmark = watch.next_bookmark(loop.time(), end)
                    is_due = not await _wait_until_set(changed, bookmark)
        except TimeoutError:
            pass
        finally:
            watch.close()
            self._open.discard(changed)
            connection.cancel()


def _decode_headers(lines: Iterable[tuple[bytes, bytes]]) -> dict[str, str]:
    """Decode the headers of a request. Those of impersonation may be repeated, and name users and groups in UTF-8."""
    headers: dict[str, str] = {}
    for key, value in lines:
        name = key.decode("latin-1")
        if name.startswith(impersonation.PREFIX):
            earlier = headers[name] + impersonation.SEPARATOR if name in headers else ""
            headers[name] = earlier + value.decode(errors="replace")
        else:
            headers[name] = value.decode("latin-1")
    return headers


async def _read_json_body(receive: Receive, content_type: str) -> bytes:
    """Read a request's body, and convert YAML to JSON. That can take seconds, so it runs in a thread."""
    body = await read_request_body(receive)
    if not is_yaml(content_type):
        return body
    try:
        return await asyncio.to_thread(convert_to_json, body)
    except NotYaml as problem:
        raise bad_request(f"error converting YAML to JSON: {problem}") from None


def _read_watch_timeout(request: Request) -> int:
    """Return the duration of a watch in seconds."""
    given = request.query.get("timeoutSeconds", "")
    return int(given) if given.isdecimal() and int(given) else WATCH_S


async def _wait_until_set(event: asyncio.Event, time: float | None) -> bool:
    """Wait for an event, but not longer than to a time of the running loop. Returns whether it was set."""
    try:
        async with asyncio.timeout_at(time):
            return await event.wait()
    except TimeoutError:
        return False
