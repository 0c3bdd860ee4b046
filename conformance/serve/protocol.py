"""A subclass of uvicorn's HTTP/1.1 protocol, with some additions that `kubeproof serve` needs.

- Writes are coalesced. Otherwise the head, the body and the end of a response would each be a TLS record and a packet.
- A request to upgrade has `take_over` in its ASGI scope, which hands over the raw connection for WebSocket or SPDY.
- Every request has `tls` in its scope, the SSLObject of its connection.
- It also has `abort`, which resets the connection, and `lost`, a future that is done when that has closed.
"""

import asyncio
from collections.abc import Callable
from typing import Any, cast

from uvicorn.protocols.http.httptools_impl import HttpToolsProtocol

WAITING_MAX = 1 << 16
"""The number of buffered bytes above which they are written immediately."""

TakeOver = Callable[[], tuple[asyncio.StreamReader, asyncio.Transport]]
"""Ends HTTP on a connection, and returns its two directions."""


def encode_switch(protocol: str, *headers: str) -> bytes:
    """Return the response that upgrades a connection."""
    lines = ("HTTP/1.1 101 Switching Protocols", "Connection: Upgrade", f"Upgrade: {protocol}", *headers, "\r\n")
    return "\r\n".join(lines).encode()


class Protocol(HttpToolsProtocol):
    """The protocol of one connection."""

    _upgraded: asyncio.StreamReader | None = None

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]
        """Wrap the transport of a new connection."""
        super().connection_made(transport)
        self._tls = transport.get_extra_info("ssl_object")
        self._lost: asyncio.Future[None] = self.loop.create_future()
        self.transport = cast(asyncio.Transport, _CoalescingTransport(transport, self.loop))

    def on_headers_complete(self) -> None:
        """Extend the scope of a request, before the application gets it."""
        scope = cast(dict[str, Any], self.scope)
        scope["tls"] = self._tls
        scope["abort"] = self.transport.abort
        scope["lost"] = self._lost
        if self.parser.should_upgrade():
            scope["take_over"] = self._take_over
        super().on_headers_complete()

    def data_received(self, data: bytes | memoryview) -> None:
        """Pass on what the client has sent."""
        if self._upgraded is None:
            super().data_received(data)
        else:
            self._upgraded.feed_data(data)

    def connection_lost(self, exc: Exception | None) -> None:
        """Tell the request, and the reader of an upgraded connection, that it has ended."""
        self._lost.set_result(None)
        if self._upgraded is not None:
            self._upgraded.feed_eof()
        super().connection_lost(exc)

    def _take_over(self) -> tuple[asyncio.StreamReader, asyncio.Transport]:
        self._upgraded = asyncio.StreamReader()
        if self.cycle.disconnected:
            self._upgraded.feed_eof()
        self.cycle.disconnected = True  # so uvicorn expects no response
        return self._upgraded, self.transport


class _CoalescingTransport:
    """Buffers the writes of one iteration of the event loop, and sends them together."""

    def __init__(self, transport: asyncio.Transport, loop: asyncio.AbstractEventLoop) -> None:
        self._transport = transport
        self._loop = loop
        self._waiting = bytearray()

    def write(self, data: bytes) -> None:
        if not self._waiting:
            self._loop.call_soon(self._flush)
        self._waiting += data
        if len(self._waiting) > WAITING_MAX:
            self._flush()

    def close(self) -> None:
        # After a second close, asyncio's transport for TLS raises AttributeError in most methods (asyncio/sslproto.py).
        if not self._transport.is_closing():
            self._flush()
            self._transport.close()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._transport, name)

    def _flush(self) -> None:
        data = bytes(self._waiting)
        self._waiting = bytearray()
        if data and not self._transport.is_closing():
            self._transport.write(data)
