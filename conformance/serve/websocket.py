"""A minimal server side of WebSocket (RFC 6455), for connections on which only the server sends data.

`kubeproof serve` uses it for watches (application.py) and for `kubectl exec` (remote_command.py). It does the handshake, sends
unfragmented messages and responds to pings. The client's messages are discarded.

wsproto would add 20 ms to the start of the server. It replaces only 16 lines here, and loading it on demand takes as many.
"""

import asyncio
from base64 import b64encode
from collections.abc import Mapping
from contextlib import suppress
from hashlib import sha1
from itertools import cycle

from kubeproof.conformance.serve.protocol import encode_switch

GUID = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
"""The constant of the handshake (RFC 6455, section 1.3)."""
# The first byte of a frame that is a whole message.
TEXT = 0x81
BINARY = 0x82
CLOSE = 0x88
PING = 0x89
PONG = 0x8A

NORMAL_CLOSURE = 1000
MASKED = 0x80


def is_websocket(headers: Mapping[str, str]) -> bool:
    """Return whether a request is for a WebSocket."""
    return headers.get("upgrade", "").lower() == "websocket"


class WebSocket:
    """A connection that was taken over from HTTP."""

    def __init__(self, reader: asyncio.StreamReader, transport: asyncio.Transport) -> None:
        self._reader = reader
        self._transport = transport

    def accept(self, headers: Mapping[str, str], protocol: str = "") -> None:
        """Respond to the request with these headers."""
        key = headers.get("sec-websocket-key", "").encode("latin-1")
        lines = [f"Sec-WebSocket-Accept: {b64encode(sha1(key + GUID, usedforsecurity=False).digest()).decode()}"]
        if protocol:
            lines.append(f"Sec-WebSocket-Protocol: {protocol}")
        self._transport.write(encode_switch("websocket", *lines))

    def send(self, kind: int, payload: bytes) -> None:
        """Send a message as one frame."""
        size = len(payload)
        if size < 126:
            length = bytes([size])
        elif size < 1 << 16:
            length = b"\x7e" + size.to_bytes(2)
        else:
            length = b"\x7f" + size.to_bytes(8)
        self._transport.write(bytes([kind]) + length + payload)

    def send_close(self) -> None:
        """Tell the client that no message follows."""
        self.send(CLOSE, NORMAL_CLOSURE.to_bytes(2))

    async def wait_until_closed(self) -> None:
        """Respond to pings and discard messages, until the client closes its side."""
        with suppress(asyncio.IncompleteReadError):
            while True:
                kind, second = await self._reader.readexactly(2)
                length = second & ~MASKED
                if length >= 126:
                    length = int.from_bytes(await self._reader.readexactly(2 if length == 126 else 8))
                mask = await self._reader.readexactly(4) if second & MASKED else bytes(4)
                payload = await self._reader.readexactly(length)
                if kind == CLOSE:
                    return
                if kind == PING:
                    self.send(PONG, bytes(byte ^ key for byte, key in zip(payload, cycle(mask))))
