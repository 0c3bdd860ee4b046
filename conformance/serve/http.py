"""ASGI helpers that read request bodies and write responses the way kube-apiserver does, for application.py.

They enforce its limit on the size of a body, encode a response as JSON, YAML, text or bytes, and turn the reference's warnings
into `Warning` headers.
"""

import json
from collections.abc import Awaitable, Callable, MutableMapping
from typing import Any

import msgspec
import yaml

from kubeproof.impl.apiserver.errors import too_large
from kubeproof.impl.apiserver.messages import Response

Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]

BODY_MAX = 3 * 1024 * 1024
"""The greatest request body in bytes, as in the real server (apiserver, pkg/server/config.go)."""
JSON = "application/json"
YAML = "application/yaml"


async def read_request_body(receive: Receive) -> bytes:
    """Read a whole body. Raises ApiError if it is too large, and ConnectionError if the client has disconnected."""
    body = bytearray()
    while True:
        message = await receive()
        if message["type"] == "http.disconnect":
            raise ConnectionError
        body += message.get("body", b"")
        if len(body) > BODY_MAX:
            raise too_large(f"limit is {BODY_MAX}")
        if not message.get("more_body"):
            return bytes(body)


async def wait_until_closed(receive: Receive) -> None:
    """Return when the client has closed the connection."""
    while (await receive())["type"] != "http.disconnect":
        pass


def encode_json(value: Any, *, is_sorted: bool = False) -> bytes:
    """Encode a value as JSON."""
    try:
        return msgspec.json.encode(value, order="sorted" if is_sorted else None)
    except UnicodeEncodeError:  # a lone surrogate, which JSON allows
        return json.dumps(value, separators=(",", ":"), ensure_ascii=False, sort_keys=is_sorted).encode("utf-8", "surrogatepass")


async def send_response(send: Send, response: Response, accept: str) -> None:
    """Send a response whose body is an object, a text, bytes or nothing. Objects are YAML if the client wants that most."""
    media_type = ""
    body = b""
    if isinstance(response.body, bytes):
        media_type = "application/octet-stream"
        body = response.body
    elif isinstance(response.body, str):
        media_type = "text/plain; charset=utf-8"
        body = response.body.encode()
    elif response.body is not None and accept.startswith(YAML):
        media_type = YAML
        body = yaml.safe_dump(response.body, sort_keys=False, allow_unicode=True).encode()
    elif response.body is not None:
        # Go compares managedFields and other raw JSON as bytes. What lists and watches read from the store is sorted already.
        media_type = JSON
        body = encode_json(response.body, is_sorted="items" not in response.body) + b"\n"
    if media_type:
        response = response._replace(headers={"Content-Length": str(len(body)), **response.headers})
    await send_head(send, response, media_type)
    await send({"type": "http.response.body", "body": body})


async def send_head(send: Send, response: Response, media_type: str = JSON) -> None:
    """Send the status and the headers of a response. Those that the server has set replace the general ones."""
    headers = (
        {"Cache-Control": "no-cache, private"} | ({"Content-Type": media_type} if media_type else {}) | dict(response.headers)
    )
    warnings = [("Warning", f"299 - {json.dumps(text, ensure_ascii=False)}") for text in response.warnings]
    pairs = [(name.lower().encode(), value.encode()) for name, value in [*headers.items(), *warnings]]
    await send({"type": "http.response.start", "status": response.code, "headers": pairs})
