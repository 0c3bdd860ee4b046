"""The HTTPS endpoint that one replica of the operator takes for its API server.

It speaks the protocol of `kubeproof serve`, but decides nothing. Each request is parked as a `Call` until the harness serves
it, and the events of each watch wait in a `Stream` until the harness delivers them (timing/lock_step.py). That gives the harness
control over their order, and a place to inject errors and lag.
"""

import asyncio
import socket
import ssl
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from uvicorn.server import ServerState

from kubeproof.conformance.serve.application import Application
from kubeproof.conformance.serve.http import Receive, Send
from kubeproof.conformance.serve.https import configure_uvicorn, format_listener_url
from kubeproof.conformance.serve.pod_streams import PodStreams
from kubeproof.conformance.serve.protocol import Protocol
from kubeproof.impl.apiserver.authorization.attributes import Attributes
from kubeproof.impl.apiserver.authorization.request_info import attributes_of
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.users import ADMIN
from kubeproof.impl.apiserver.watch import Event, Watch


class ConnectionReset(Exception):
    """As the result of a call, it resets the connection instead of sending a response."""


@dataclass(eq=False)
class Call:
    """A request that waits for its response."""

    request: Request
    attributes: Attributes
    response: asyncio.Future[Response]
    is_in_flight: bool = False
    """Whether a fault has stopped it on its way, and will deliver it later."""

    @property
    def resource(self) -> str:
        """The resource as kubectl names it; "" for discovery and other paths."""
        return ".".join(filter(None, (self.attributes.resource, self.attributes.group)))

    def respond(self, response: Response) -> None:
        """Send the response, unless the client has disconnected."""
        if not self.response.done():
            self.response.set_result(response)


@dataclass(eq=False)
class Stream:
    """An open watch. Its events wait in `backlog` until they are sent."""

    number: int
    watch: Watch
    resource: str
    backlog: deque[Event] = field(default_factory=deque)
    sent: list[Event] = field(default_factory=list)
    notify: Callable[[], None] = lambda: None
    has_ended: bool = False
    has_changes: bool = True
    """Whether the watch may have events that are not in the backlog yet."""

    def __post_init__(self) -> None:
        self.watch.notify = partial(setattr, self, "has_changes", True)

    def send(self, event: Event) -> None:
        """Pass an event to the client."""
        self.sent.append(event)
        self.notify()

    def next_bookmark(self, now: float, end: float) -> None:
        """Schedule no bookmark: they are driven by the clock, which lock step excludes. No client may rely on them."""

    def close(self) -> None:
        """End the watch."""
        self.watch.close()
        self.has_ended = True
        self.notify()


class Endpoint:
    """A port on loopback with the application of `serve`. `on_call` is told of each request that arrives.

    With `cancels_abandoned`, the response of a call is cancelled when its client disconnects.
    """

    def __init__(
        self,
        listener: socket.socket,
        token: str,
        streams: PodStreams | None,
        on_call: Callable[[Call], None],
        warn: Callable[[str], None],
        *,
        cancels_abandoned: bool = False,
    ) -> None:
        self.calls: list[Call] = []
        self.streams: list[Stream] = []
        self.error: BaseException | None = None
        """What has gone wrong in a request, which uvicorn would only log."""
        self._on_call = on_call
        self._cancels_abandoned = cancels_abandoned
        self._application = Application(self, token, streams, warn)
        self._listener = listener
        self._state = ServerState()
        self._server: asyncio.Server | None = None
        self._unanswered: set[Call] = set()
        self.url = format_listener_url(self._listener)

    async def open(self, tls: ssl.SSLContext) -> None:
        """Accept connections."""
        config = configure_uvicorn(self._serve, interface="asgi3", log_config=None)
        loop = asyncio.get_running_loop()
        self._server = await loop.create_server(lambda: Protocol(config, self._state, {}), sock=self._listener, ssl=tls)

    def close(self) -> None:
        """Drop all connections. Calls that were taken from `calls` can still be served."""
        (self._server or self._listener).close()
        self._application.stop()
        for connection in [*self._state.connections]:
            if transport := getattr(connection, "transport", None):
                transport.abort()
        for stream in self.streams:
            stream.close()
        self.calls = []
        self.streams = []

    def abandon(self) -> None:
        """End the tasks of requests without a response. uvicorn accepts that once it knows that their connections are lost."""
        for call in self._unanswered:
            if not call.response.done():
                call.response.set_exception(ConnectionError())

    async def respond(self, request: Request) -> tuple[int, Response]:
        """Wait for the harness to serve a request."""
        call = Call(request, attributes_of(request, ADMIN), asyncio.get_running_loop().create_future())
        self.calls.append(call)
        self._unanswered.add(call)
        try:
            self._on_call(call)
            return 0, await call.response
        finally:
            self._unanswered.discard(call)

    def take_events(self, number: int, watch: Stream, *, with_bookmark: bool = False) -> list[Event]:  # noqa: ARG002
        """Return the events that were sent since the last call."""
        events = watch.sent
        watch.sent = []
        return events

    async def _serve(self, scope: Mapping[str, Any], receive: Receive, send: Send) -> None:
        task = asyncio.current_task()

        def cancel(_lost: asyncio.Future[None]) -> None:
            if task and self._cancels_abandoned:
                task.cancel()

        scope["lost"].add_done_callback(cancel)
        try:
            await self._serve_or_reset(scope, receive, send)
        except asyncio.CancelledError:
            pass
        except BaseException as error:
            self.error = error
        finally:
            scope["lost"].remove_done_callback(cancel)

    async def _serve_or_reset(self, scope: Mapping[str, Any], receive: Receive, send: Send) -> None:
        try:
            await self._application(scope, receive, send)
        except ConnectionReset:
            if not scope["lost"].done():
                scope["abort"]()
                await asyncio.wait([scope["lost"]])  # Otherwise uvicorn would respond with 500.
