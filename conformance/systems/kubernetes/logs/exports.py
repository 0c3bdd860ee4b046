"""Reads audit events out of the JSON that clouds, webhooks and `jq -s` put around them.

Such a file may be one value of any size, even on one line, so it is read record by record.
"""

from __future__ import annotations

import codecs
import json
import re
from array import array
from collections.abc import Iterator
from typing import Any

import msgspec

from kubeproof.conformance.run.format import Incomplete
from kubeproof.conformance.run.ndjson import MAX_LINE_BYTES
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.gke import audit_event_of

CONTAINERS = frozenset({"events", "logEvents", "records", "items", "entries", "results", "value"})
"""The fields with arrays of records: of CloudWatch, its subscriptions, Azure's Event Hubs, webhooks and Google's Logging API."""
WRAPPERS = ("message", "@message", "properties", "log", "log_s", "value")
"""The fields of a record that have its event, as text or in a further record."""
BATCH = 200
"""Events in a block."""

_IS_AUDIT = re.compile(rb'auditID\\*"|"serviceName":\s*"k8s\.io"')
_IS_WRAPPED = re.compile(rb'auditID\\|"protoPayload"|"items":\s*\[\s*\{|"(?:properties|log|message)":\s*\{')
_BETWEEN = re.compile(r"[\s,:]*")
# Google's exports have every number as a float.
_decode = json.JSONDecoder(parse_float=lambda text: int(text[:-2]) if text.endswith(".0") else float(text)).raw_decode
_encode = msgspec.json.Encoder().encode


def is_export(start: bytes) -> bool:
    """Whether a file that begins like this has audit events, but not one on each line."""
    start = start.lstrip()
    found = _IS_AUDIT.search(start)
    if found is None or not start.startswith((b"{", b"[")) or start.startswith(b'{"log":'):  # Docker splits long lines
        return False
    if start.startswith(b"["):
        return start[1:].lstrip().startswith((b"{", b"[", b'"'))  # not the prefix of `kubectl logs`
    return start.startswith((b"{\n", b"{\r")) or _IS_WRAPPED.search(start, 0, found.end()) is not None


class Export:
    """`blocks` has the audit events, one on each line. `lines` has for each of them the line of the file where it begins."""

    def __init__(self, path: str, chunks: Iterator[bytes]) -> None:
        self.lines = array("I", [0])
        self._path, self._chunks = path, chunks
        self._utf8 = codecs.getincrementaldecoder("utf-8")("replace")
        self._text, self._at = "", 0
        self._line, self._counted = 1, 0
        """The line of the position up to which lines are counted."""

    def blocks(self) -> Iterator[bytes]:
        """Raises Incomplete after the last whole event, and InvalidInput."""
        events: list[bytes] = []
        try:
            for line, record in self._records():
                for event in _events_in(record):
                    events.append(event)
                    self.lines.append(line)
                if len(events) >= BATCH:
                    yield b"\n".join([*events, b""])
                    events.clear()
        except Incomplete:
            yield b"\n".join([*events, b""])
            self.lines.append(self._line)
            raise
        except (ValueError, TypeError, AttributeError, RecursionError) as error:
            raise InvalidInput(self._path, self._line, f"expected a record with an audit event: {error}") from error
        yield b"\n".join([*events, b""])

    def _records(self) -> Iterator[tuple[int, Any]]:
        while first := self._next():
            if first == "[":
                yield from self._elements()
            elif first == "{":
                yield from self._object()
            else:
                raise InvalidInput(self._path, self._here(), f"expected a JSON object or array, got {first!r}")

    def _elements(self) -> Iterator[tuple[int, Any]]:
        self._at += 1
        while self._next() != "]":
            yield self._here(), self._value()
        self._at += 1

    def _object(self) -> Iterator[tuple[int, Any]]:
        """The records in an object, and that object without them."""
        line, fields = self._here(), {}
        self._at += 1
        while self._next() != "}":
            name = self._value()
            if self._next() == "[" and name in CONTAINERS:
                yield from self._elements()
            else:
                fields[name] = self._value()
        self._at += 1
        yield line, fields

    def _next(self) -> str:
        """Go to the next value or bracket, and return its first character; "" at the end of the file."""
        while True:
            self._at = _BETWEEN.match(self._text, self._at).end()  # type: ignore[union-attr]
            if self._at < len(self._text) or not self._read():
                return self._text[self._at : self._at + 1]

    def _value(self) -> Any:
        while True:
            try:
                value, end = _decode(self._text, self._at)
            except json.JSONDecodeError as error:
                # The longest token that may be cut in two is an escaped pair of surrogates.
                is_cut = error.msg.startswith("Unterminated") or len(self._text[error.pos :].rstrip()) < len(r"\uD83D\uDE00")
                if not is_cut or len(self._text) - self._at > MAX_LINE_BYTES:
                    self._at = error.pos
                    raise InvalidInput(self._path, self._here(), f"expected JSON: {error.msg.lower()}") from None
                if not self._read():
                    self._here()
                    raise Incomplete from None
                continue
            if end < len(self._text) or not self._read():  # a number may go on
                self._at = end
                return value

    def _here(self) -> int:
        self._line += self._text.count("\n", self._counted, self._at)
        self._counted = self._at
        return self._line

    def _read(self) -> bool:
        chunk = next(self._chunks, None)
        if chunk is not None:
            self._here()
            self._text, self._at, self._counted = self._text[self._at :] + self._utf8.decode(chunk), 0, 0
        return chunk is not None


def _events_in(record: Any) -> Iterator[bytes]:
    """Exports also have the lines of other logs, which are omitted."""
    if isinstance(record, str):
        if '"auditID"' in record:
            yield record.strip().replace("\n", " ").encode(errors="replace")
    elif isinstance(record, list):
        for each in record:
            yield from _events_in(each)
    elif not isinstance(record, dict):
        return
    elif "auditID" in record:
        yield _encode(record)
    elif "protoPayload" in record:
        if (event := audit_event_of(record)) is not None:
            yield _encode(event)
    else:
        for name, value in record.items():
            if name in WRAPPERS or name in CONTAINERS:
                yield from _events_in(value)
