"""Sends the result of `exec` over WebSocket or SPDY (apimachinery, pkg/util/remotecommand/constants.go).

The result is known before the connection is upgraded, so the server only writes a few frames and discards what the client sends.
"""

from __future__ import annotations

import asyncio
import struct
import zlib
from base64 import b64encode
from collections.abc import Collection, Mapping
from contextlib import suppress
from hashlib import sha1

from kubeproof.conformance.serve.http import encoded
from kubeproof.conformance.serve.protocol import TakeOver
from kubeproof.impl.apiserver.errors import bad_request
from kubeproof.impl.node.stand_in import Executed

V4, V5 = "v4.channel.k8s.io", "v5.channel.k8s.io"
CHANNELS = {"stdout": 1, "stderr": 2, "error": 3}
WEBSOCKET_GUID = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
"""RFC 6455, section 1.3."""
BINARY, CLOSE, NORMAL_CLOSURE = 0x82, 0x88, 1000
SYN_STREAM, SYN_REPLY, FIN = 0x8003_0001, 0x8003_0002, 1 << 24
"""The first word of these control frames in SPDY 3, and the flag of a stream's last frame."""
TIMEOUT_S = 10
"""How long a client may take to open its streams, read the result and close the connection."""


async def send_result(result: Executed, flags: Collection[str], headers: Mapping[str, str], take_over: TakeOver | None) -> None:
    """Upgrade the connection, and send a result. `flags` has stdin, stdout, stderr and tty if they are set. Raises ApiError."""
    is_websocket = headers.get("upgrade", "").lower() == "websocket"
    if take_over is None or not (is_websocket or headers.get("upgrade", "").upper() == "SPDY/3.1"):
        raise bad_request("Upgrade request required")
    offered = headers.get("sec-websocket-protocol" if is_websocket else "x-stream-protocol-version", "")
    version = V5 if is_websocket and V5 in offered else V4
    if version not in offered:
        raise bad_request(f"unable to upgrade: expected the protocol {V4}")
    texts = {"stdout": result.stdout + result.stderr} if "tty" in flags else {"stdout": result.stdout, "stderr": result.stderr}
    contents = {name: text.encode(errors="replace") for name, text in texts.items() if name in flags}
    contents["error"] = _status(result.exit_code)
    reader, transport = take_over()
    try:
        with suppress(TimeoutError, asyncio.IncompleteReadError):
            async with asyncio.timeout(TIMEOUT_S):
                if is_websocket:
                    await _over_websocket(contents, version, headers.get("sec-websocket-key", ""), reader, transport)
                else:
                    await _over_spdy(contents, flags, reader, transport)
    finally:
        transport.close()


def _status(code: int) -> bytes:
    if code == 0:
        return encoded({"metadata": {}, "status": "Success"})
    details = {"causes": [{"reason": "ExitCode", "message": str(code)}]}
    message = f"command terminated with non-zero exit code: {code}"
    return encoded({"metadata": {}, "status": "Failure", "message": message, "reason": "NonZeroExitCode", "details": details})


def _switching(protocol: str, *headers: str) -> bytes:
    return "\r\n".join(
        ("HTTP/1.1 101 Switching Protocols", "Connection: Upgrade", f"Upgrade: {protocol}", *headers, "\r\n")
    ).encode()


async def _over_websocket(
    contents: Mapping[str, bytes], version: str, key: str, reader: asyncio.StreamReader, transport: asyncio.Transport
) -> None:
    """The first byte of each message is the number of its channel."""
    accept = b64encode(sha1(key.encode("latin-1") + WEBSOCKET_GUID, usedforsecurity=False).digest()).decode()
    transport.write(_switching("websocket", f"Sec-WebSocket-Accept: {accept}", f"Sec-WebSocket-Protocol: {version}"))
    for name, content in contents.items():
        transport.write(_frame(BINARY, bytes([CHANNELS[name]]) + content))
    transport.write(_frame(CLOSE, NORMAL_CLOSURE.to_bytes(2)))
    while True:  # a client that still sends its input would fail if the connection were closed before it has read the result
        kind, length = await reader.readexactly(2)
        if kind == CLOSE:
            return
        length &= 0x7F
        if length >= 126:
            length = int.from_bytes(await reader.readexactly(2 if length == 126 else 8))
        await reader.readexactly(4 + length)  # with the mask


def _frame(kind: int, payload: bytes) -> bytes:
    size = len(payload)
    length = bytes([size]) if size < 126 else b"\x7e" + size.to_bytes(2) if size < 1 << 16 else b"\x7f" + size.to_bytes(8)
    return bytes([kind]) + length + payload


async def _over_spdy(
    contents: Mapping[str, bytes], flags: Collection[str], reader: asyncio.StreamReader, transport: asyncio.Transport
) -> None:
    """Streams are recognised by the order in which client-go opens them (tools/remotecommand/v2.go and v3.go)."""
    transport.write(_switching("SPDY/3.1", f"X-Stream-Protocol-Version: {V4}"))
    opened = [name for name in ("error", "stdin", "stdout", "stderr") if name in contents or name == "stdin" in flags]
    streams, headers = dict[str, int](), zlib.compressobj()
    for name in [*opened, *(["resize"] if "tty" in flags else [])]:
        kind = 0
        while kind != SYN_STREAM:
            kind, length = struct.unpack("!II", await reader.readexactly(8))
            payload = await reader.readexactly(length % FIN)
        streams[name] = int.from_bytes(payload[:4])
        reply = payload[:4] + headers.compress(bytes(4)) + headers.flush(zlib.Z_SYNC_FLUSH)
        transport.write(struct.pack("!II", SYN_REPLY, len(reply)) + reply)
    for name, content in contents.items():
        transport.write(struct.pack("!II", streams[name], FIN | len(content)) + content)
    while await reader.read(1 << 16):
        pass
