"""Finds a key that a JSON object has twice. Decoders keep only its last value, so the first would silently go unchecked."""

import json
import re

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import shortened

_TOKEN = re.compile(rb'("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}]')
"""A string, with its colon if it is a key, or a brace."""


def require_single_keys(path: str, first_line: int, text: bytes) -> None:
    """Raise InvalidInput if an object in the text has a key twice. Text that is not JSON is rejected elsewhere."""
    try:
        # Numbers stay text, because their values do not matter here.
        json.loads(text.decode(), parse_int=str, parse_float=str)
    except ValueError, RecursionError:
        return
    objects: list[set[str]] = []
    for token in _TOKEN.finditer(text):
        if token[0] == b"{":
            objects.append(set())
        elif token[0] == b"}":
            objects.pop()
        elif token[2]:
            key = json.loads(token[1])
            if key in objects[-1]:
                line = first_line + text.count(b"\n", 0, token.start())
                raise InvalidInput(path, line, f"expected each field once, got {shortened(key)!r} twice")
            objects[-1].add(key)


def may_have_lost_keys(text: bytes, encoded: bytes) -> bool:
    """Return whether decoding a text may have dropped a value, given the encoding of the result. This is much faster.

    Each key has a colon. Those in strings are in both texts, unless they are written as an escape.
    """
    return text.count(b":") != encoded.count(b":") or (b"\\" in text and b"\\u003" in text)
