"""Runs an ASGI application on uvicorn with TLS, until a signal or another thread stops it.

`kubeproof serve` needs a few changes to uvicorn's server. A background task, such as the controllers, runs for as long as the
server, and its failure ends the server. A signal is a normal exit. And shutdown ends open watches and idle connections
promptly, instead of waiting for their clients.
"""

import asyncio
import os
import signal
import socket
import ssl
from collections.abc import Callable, Coroutine, Sequence
from pathlib import Path
from threading import Event
from types import FrameType
from typing import Any, NamedTuple, Protocol

import uvicorn

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.notes import LOGGING
from kubeproof.conformance.serve.protocol import Protocol as JoiningProtocol

IDLE_S = 120
"""Connections that are idle for longer are closed."""
CLOSING_S = 5
POLL_S = 0.1

Background = Callable[[], Coroutine[Any, Any, None]]
"""Runs as long as the server."""


class Application(Protocol):
    """An ASGI application whose watches can be ended."""

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None: ...

    def stop(self) -> None: ...


class TlsFiles(NamedTuple):
    """The certificate of a server and its key. With `client_ca`, clients may present a certificate that it has signed."""

    certificate: Path
    key: Path
    client_ca: Path | None = None


def serve_https(
    application: Application,
    listeners: Sequence[socket.socket],
    files: TlsFiles,
    ready: Callable[[], None],
    background: Background,
    until: Event | None = None,
) -> None:
    """Serve until SIGTERM or Ctrl-C, or in another thread than the main one until an event is set."""
    config = configure_uvicorn(
        application,
        log_config=None if until else LOGGING,  # the logging of a process that we are a guest in stays as it is
        ssl_certfile=files.certificate,
        ssl_keyfile=str(files.key),
        ssl_ca_certs=files.client_ca and str(files.client_ca),
        ssl_cert_reqs=ssl.CERT_OPTIONAL if files.client_ca else ssl.CERT_NONE,
    )
    server = _Server(config, ready, application.stop, background, until)
    server.run([*listeners])
    if server.error:
        raise server.error


def configure_uvicorn(application: Callable[..., Any], **options: Any) -> uvicorn.Config:
    """Return uvicorn's configuration for an application. `options` are passed on to it."""
    return uvicorn.Config(
        application,
        http=JoiningProtocol,
        proxy_headers=False,
        ws="none",
        lifespan="off",
        log_level="error",
        access_log=False,
        server_header=False,
        timeout_keep_alive=IDLE_S,
        timeout_graceful_shutdown=CLOSING_S,
        **options,
    )


def listen(address: str, port: int, option: str = "--port") -> socket.socket:
    """Listen on a port; 0 is any free one. Raises InvalidInput, which names the option."""
    try:
        listener = socket.create_server((address, port), family=socket.AF_INET6 if ":" in address else socket.AF_INET)
        # Each connection inherits it. Otherwise the body of a response waits 40 ms for the client to acknowledge the head.
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return listener
    except OSError as error:
        reason = os.strerror(error.errno) if error.errno else str(error)
        raise InvalidInput(option, None, f"cannot listen on {address}, port {port}: {reason}") from None


def format_listener_url(listener: socket.socket) -> str:
    """Return the URL at which clients reach a listener."""
    address, port = listener.getsockname()[:2]
    return f"https://[{address}]:{port}" if ":" in address else f"https://{address}:{port}"


class _Server(uvicorn.Server):
    """A signal is the normal end of the server, not an interruption. `background` runs as long as it."""

    def __init__(
        self,
        config: uvicorn.Config,
        ready: Callable[[], None],
        stop: Callable[[], None],
        background: Callable[[], Coroutine[None, None, None]],
        until: Event | None,
    ) -> None:
        super().__init__(config)
        self._ready = ready
        self._stop = stop
        self._background = background
        self._until = until
        self.error: BaseException | None = None
        """An error in what runs alongside the server, which ends it."""

    async def startup(self, sockets: list[socket.socket] | None = None) -> None:
        if self._until is None and signal.getsignal(signal.SIGHUP) is not signal.SIG_IGN:  # uvicorn handles the other two
            signal.signal(signal.SIGHUP, self.handle_exit)
        await super().startup(sockets)
        self._task = asyncio.create_task(self._background())
        self._task.add_done_callback(self._handle_background_exit)
        self._ready()

    async def on_tick(self, counter: int) -> bool:
        return await super().on_tick(counter) or (self._until is not None and self._until.is_set())

    def _handle_background_exit(self, task: asyncio.Task[None]) -> None:
        if not task.cancelled():
            self.error = task.exception()
            self.should_exit = True

    async def shutdown(self, sockets: list[socket.socket] | None = None) -> None:
        self._task.cancel()
        self._stop()
        hanging_up = asyncio.create_task(self._hang_up())
        await super().shutdown(sockets)
        hanging_up.cancel()

    async def _hang_up(self) -> None:
        """Close the connections of idle clients. They do not respond to the TLS shutdown, for which asyncio would wait."""
        while True:
            await asyncio.sleep(POLL_S)
            if self.server_state.tasks:
                continue
            for connection in [*self.server_state.connections]:
                if connection.transport.get_write_buffer_size() == 0:
                    connection.transport.abort()

    def handle_exit(self, sig: int, frame: FrameType | None) -> None:  # noqa: ARG002
        self.should_exit = True
