"""Request bodies as recordings show them."""

from __future__ import annotations

from base64 import b64decode, b64encode
from typing import Any

import msgspec

BASE64 = "base64"
"""The only field of the value that stands for a body which is no text, such as protobuf."""


def shown_body(body: bytes) -> Any:
    """A body in a recording: the first of JSON value, text and base64 of which `sent_body` makes the same bytes."""
    try:
        value = msgspec.json.decode(body)
        if sent_body(value) == body:
            return value
    except ValueError:
        pass
    text = body.decode("utf-8", "replace")
    return text if text.encode() == body else {BASE64: b64encode(body).decode()}


def sent_body(shown: Any) -> bytes:
    """The body that a recording shows. Raises ValueError."""
    if isinstance(shown, dict) and shown.keys() == {BASE64}:
        return b64decode(str(shown[BASE64]), validate=True)
    return shown.encode() if isinstance(shown, str) else msgspec.json.encode(shown)
