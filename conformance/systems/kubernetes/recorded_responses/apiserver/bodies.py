"""Stores the body of an HTTP request in a JSON trace, and restores exactly the same bytes.

The trace of `kubeproof serve` must be replayable, and should be readable. So a body is stored in the most readable form that is
lossless: as a JSON value, else as a string, else (for protobuf) as `{"base64": ...}`.
"""

from base64 import b64decode, b64encode
from typing import Any

import msgspec

from kubeproof.impl.apiserver.schema import is_too_deep

BASE64 = "base64"
"""The only field of the value that stands for a body which is no text, such as protobuf."""


def encode_trace_body(body: bytes) -> Any:
    """Return the first of JSON value, text and base64 from which `decode_trace_body` restores the same bytes."""
    try:
        value = msgspec.json.decode(body)
        if not is_too_deep(value, body) and decode_trace_body(value) == body:  # The readers of a trace recurse, too.
            return value
    except ValueError, RecursionError:
        pass
    text = body.decode("utf-8", "replace")
    return text if text.encode() == body else {BASE64: b64encode(body).decode()}


def decode_trace_body(stored: Any) -> bytes:
    """Return the bytes of a body that is stored in a trace. Raises ValueError."""
    if isinstance(stored, dict) and stored.keys() == {BASE64}:
        return b64decode(str(stored[BASE64]), validate=True)
    return stored.encode() if isinstance(stored, str) else msgspec.json.encode(stored)
