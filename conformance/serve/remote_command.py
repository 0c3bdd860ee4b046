"""The server side of the `kubectl exec` protocol, over WebSocket or SPDY (apimachinery, pkg/util/remotecommand/constants.go).

`kubeproof serve` runs no containers, so pod_streams.py knows a command's output and exit code before the connection is
upgraded. That allows a very small implementation: it writes one frame for each of stdout, stderr and the exit status, and
discards whatever the client sends.
"""

import asyncio
import struct
import zlib
from collections.abc import Collection, Mapping
from contextlib import suppress

from kubeproof.conformance.serve.http import encode_json
from kubeproof.conformance.serve.protocol import TakeOver, encode_switch
from kubeproof.conformance.serve.websocket import BINARY, WebSocket, is_websocket
from kubeproof.impl.apiserver.errors import bad_request
from kubeproof.impl.node.stand_in import Executed

V4 = "v4.channel.k8s.io"
V5 = "v5.channel.k8s.io"
CHANNELS = {"stdout": 1, "stderr": 2, "error": 3}
# The first word of these control frames in SPDY 3.
SYN_STREAM = 0x8003_0001
SYN_REPLY = 0x8003_0002
FIN = 1 << 24
"""The flag of a stream's last frame. The 24 bits below it are the frame's length."""
TIMEOUT_S = 10
"""How long a client may take to open its streams, read the result and close the connection."""


async def send_result(result: Executed, flags: Collection[str], headers: Mapping[str, str], take_over: TakeOver | None) -> None:
    """Upgrade the connection, and send a result. `flags` has stdin, stdout, stderr and tty if they are set. Raises ApiError."""
    if take_over is None or not (is_websocket(headers) or headers.get("upgrade", "").upper() == "SPDY/3.1"):
        raise bad_request("Upgrade request required")
    offered = headers.get("sec-websocket-protocol" if is_websocket(headers) else "x-stream-protocol-version", "")
    version = V5 if is_websocket(headers) and V5 in offered else V4
    if version not in offered:
        raise bad_request(f"unable to upgrade: expected the protocol {V4}")
    texts = {"stdout": result.stdout + result.stderr} if "tty" in flags else {"stdout": result.stdout, "stderr": result.stderr}
    contents = {name: text.encode(errors="replace") for name, text in texts.items() if name in flags}
    contents["error"] = _encode_exit_status(result.exit_code)
    reader, transport = take_over()
    try:
        with suppress(TimeoutError, asyncio.IncompleteReadError):
            async with asyncio.timeout(TIMEOUT_S):
                if is_websocket(headers):
                    await _send_over_websocket(contents, version, headers, WebSocket(reader, transport))
                else:
                    await _send_over_spdy(contents, flags, reader, transport)
    finally:
        transport.close()


def _encode_exit_status(code: int) -> bytes:
    if code == 0:
        return encode_json({"metadata": {}, "status": "Success"})
    details = {"causes": [{"reason": "ExitCode", "message": str(code)}]}
    message = f"command terminated with non-zero exit code: {code}"
    return encode_json({"metadata": {}, "status": "Failure", "message": message, "reason": "NonZeroExitCode", "details": details})


async def _send_over_websocket(
    contents: Mapping[str, bytes], version: str, headers: Mapping[str, str], socket: WebSocket
) -> None:
    """Send one message for each channel. Its first byte is the channel's number."""
    socket.accept(headers, version)
    for name, content in contents.items():
        socket.send(BINARY, bytes([CHANNELS[name]]) + content)
    socket.send_close()
    # A client that still sends its input would fail if the connection were closed before it has read the result.
    await socket.wait_until_closed()


async def _send_over_spdy(
    contents: Mapping[str, bytes], flags: Collection[str], reader: asyncio.StreamReader, transport: asyncio.Transport
) -> None:
    """Accept the streams and send their contents. They come in client-go's order (tools/remotecommand/v2.go and v3.go)."""
    transport.write(encode_switch("SPDY/3.1", f"X-Stream-Protocol-Version: {V4}"))
    has_stdin = "stdin" in flags
    opened = [name for name in ("error", "stdin", "stdout", "stderr") if name in contents or (name == "stdin" and has_stdin)]
    if "tty" in flags:
        opened.append("resize")
    streams = dict[str, int]()
    headers = zlib.compressobj()
    for name in opened:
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
