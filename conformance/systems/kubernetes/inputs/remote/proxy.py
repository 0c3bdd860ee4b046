"""The proxy through which a program reaches the listed hosts, and no others.

It does not decrypt, so the program checks certificates and sends credentials as it always does. The proxy sees only the host of
each connection and counts its bytes. It runs in a thread that ends with the program, since workers are forked later.
"""

import asyncio
import os
import socket
import ssl
import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from threading import Thread

from kubeproof.conformance.systems.kubernetes.inputs.remote.addresses import Address, parse_address
from kubeproof.conformance.systems.kubernetes.inputs.remote.transfer import CHECK_NETWORK, DownloadError, Hosts
from kubeproof.conformance.systems.kubernetes.inputs.remote.upstreams import END_OF_HEAD, Connection, choose_upstream, connect

CHUNK = 1 << 16
STOP_S = 1
"""A lookup of a name cannot be cancelled, so the thread is not awaited for longer."""
ESTABLISHED = b"HTTP/1.1 200 OK" + END_OF_HEAD
REFUSED = b"HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Length: 0" + END_OF_HEAD
"""Helm would repeat a request for seconds after a status of 500 or above."""
DROPPED_HEADERS = (b"connection:", b"keep-alive:", b"proxy-", b"referer:")
"""After a redirect, Go's Referer has the query of the former URL, which may be a token."""
BROKEN = (OSError, EOFError, ValueError, OverflowError, asyncio.LimitOverrunError)

Listeners = Mapping[socket.socket, Address | None]
"""Each listener with the host for which it stands. One without a host takes the requests for a proxy."""


class Proxy:
    """The proxy for a download from `origin`.

    `guard` raises DownloadError for a listed host that this download must not reach. `configured` is the program's own proxy.
    """

    def __init__(self, hosts: Hosts, origin: Address, guard: Callable[[Address], None], configured: str | None) -> None:
        self._hosts = hosts
        self._origin = origin
        self._guard = guard
        self._configured = configured
        self._open: list[Address] = []
        self._latest: Address | None = None
        self.received = 0
        self.awaited_since = time.monotonic()
        self.failure: DownloadError | None = None
        """Why the latest connection was not made. The program may succeed without it."""

    @property
    def awaited(self) -> Address | None:
        """The host that was contacted or heard last, while it has a connection."""
        return self._latest if self._latest in self._open else None

    @contextmanager
    def serve(self, listeners: Listeners) -> Iterator[None]:
        """Serve some listeners during a block."""
        outcome: Future[None] = Future()
        ours, theirs = socket.socketpair()

        def run() -> None:
            try:
                with theirs:
                    asyncio.run(self._serve_until_closed(listeners, theirs))
            except Exception as error:
                outcome.set_exception(error)

        thread = Thread(target=run, daemon=True)
        thread.start()
        try:
            yield
        finally:
            ours.close()
            thread.join(STOP_S)
            if outcome.done():
                outcome.result()

    async def _serve_until_closed(self, listeners: Listeners, signal: socket.socket) -> None:
        loop = asyncio.get_running_loop()
        tasks: list[asyncio.Task[None]] = []

        async def accept(listener: socket.socket) -> None:
            listener.setblocking(False)
            while True:
                with suppress(ConnectionError):
                    client, _ = await loop.sock_accept(listener)
                    tasks.append(group.create_task(self._serve_client(client, listeners[listener])))

        async with asyncio.TaskGroup() as group:
            tasks += [group.create_task(accept(listener)) for listener in listeners]
            signal.setblocking(False)
            await loop.sock_recv(signal, 1)
            for task in tasks:
                task.cancel()

    async def _serve_client(self, accepted: socket.socket, address: Address | None) -> None:
        client = Connection(*await asyncio.open_connection(sock=accepted))
        client.writer.transport.set_write_buffer_limits(0)  # So nothing is left to send at the end.
        try:
            with suppress(*BROKEN):
                head = b"" if address else await client.reader.readuntil(END_OF_HEAD)
                try:
                    await self._forward(client, address or _read_address(head), head)
                except DownloadError as error:
                    self.failure = error
                    client.writer.write(REFUSED if head else b"")
        finally:
            client.writer.transport.abort()

    async def _forward(self, client: Connection, address: Address, head: bytes) -> None:
        """Relay a connection. `head` is that of its request for the proxy, if it has made one. Raises DownloadError."""
        if address.host != self._origin.host:
            self._hosts.require_listed([address])
        self._guard(address)
        self._hosts.require_responsive(address)
        upstream = choose_upstream(address, self._configured)
        is_plain = bool(head) and address.scheme == "http"
        self._open.append(address)
        if address != self._latest:  # A program that tries again is still waiting.
            self._await_anew(address)
        try:
            async with connect(address, upstream, is_tunnel=not is_plain) as server:
                if is_plain and upstream and upstream.speaks_http:
                    server.writer.write(_rewrite_head(head, *upstream.headers))
                elif is_plain:
                    method, _, rest = head.split(b" ", 2)
                    server.writer.write(_rewrite_head(b" ".join([method, address.path.encode() or b"/", rest])))
                elif head:
                    client.writer.write(ESTABLISHED)
                await self._relay(client, server, address, is_plain=is_plain)
        except BROKEN as error:
            way = " through your proxy" if upstream else ""
            raise DownloadError(f"the connection to {address.host}{way} has failed: {_explain(error)}", CHECK_NETWORK) from None
        finally:
            self._open.remove(address)

    async def _relay(self, client: Connection, server: Connection, address: Address, *, is_plain: bool) -> None:
        """Copy both directions until one ends."""

        async def send() -> None:
            with suppress(*BROKEN):
                while data := await client.reader.read(CHUNK):
                    server.writer.write(data)
                    await server.writer.drain()
            server.writer.transport.abort()

        async def receive() -> None:
            with suppress(*BROKEN):
                if is_plain:
                    client.writer.write(_rewrite_head(await server.reader.readuntil(END_OF_HEAD)))
                while data := await server.reader.read(CHUNK):
                    self._await_anew(address)
                    self.received += len(data)
                    client.writer.write(data)
                    await client.writer.drain()

        async with asyncio.TaskGroup() as group:
            sending = group.create_task(send())
            await receive()
            sending.cancel()

    def _await_anew(self, address: Address) -> None:
        self.awaited_since = time.monotonic()
        self._latest = address


def _read_address(head: bytes) -> Address:
    """Return what a request for a proxy names. A tunnel has the scheme https. Raises DownloadError and ValueError."""
    method, target, _ = head.decode("latin-1").split(" ", 2)
    is_tunnel = method == "CONNECT"
    address = parse_address(f"https://{target}" if is_tunnel else target)
    if address is None or not (is_tunnel or address.scheme == "http"):
        raise DownloadError("it leads to a malformed URL")
    return address


def _rewrite_head(head: bytes, *headers: bytes) -> bytes:
    """Make a request or response the last of its connection, on which a client would send the next one for any other host."""
    first, *lines = head.removesuffix(END_OF_HEAD).split(b"\r\n")
    kept = [line for line in lines if not line.lower().startswith(DROPPED_HEADERS)]
    return b"\r\n".join([first, *kept, *headers, b"Connection: close"]) + END_OF_HEAD


def _explain(error: Exception) -> str:
    """Return the reason of a failure. The text of asyncio has only the address."""
    if isinstance(error, ssl.SSLError | socket.gaierror):
        return str(error.strerror)
    if isinstance(error, OSError):
        return os.strerror(error.errno) if error.errno else "none of its addresses accepts it"
    return "its address or its response is malformed"
