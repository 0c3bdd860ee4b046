"""Extracts audit events from the JSON envelopes of cloud logging exports, audit webhooks and `jq -s`.

Users of managed clusters get their audit log as, for example, `{"events": [{"message": "<event as a string>"}, ...]}`. `Export`
converts such a file to one event per line for audit.py, and remembers each event's original line for messages. The file may be
a single JSON value of any size, even on one line, so this is a streaming parser that decodes one record at a time.
"""

import codecs
import json
import re
from array import array
from collections.abc import Generator, Iterable, Iterator
from typing import Any, NamedTuple

import msgspec

from kubeproof.conformance.run.reading.format import Incomplete
from kubeproof.conformance.run.reading.ndjson import MAX_LINE_BYTES
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.readers.gke import convert_gke_entry

CONTAINERS = frozenset({"events", "logEvents", "records", "items", "entries", "results", "value"})
"""The fields with arrays of records: of CloudWatch, its subscriptions, Azure's Event Hubs, webhooks and Google's Logging API."""
WRAPPERS = ("message", "@message", "properties", "log", "log_s", "value", "fields", "jsonPayload")
"""The fields of a record that have its event in a further record. As text, it may be in any field."""
EVENTS_PER_BLOCK = 200
"""A block is yielded when it has this many events."""
NO_EVENT = "expected a record with an audit event"

Record = tuple[int, Any]
"""A line number, and the JSON value that starts on that line."""

_IS_AUDIT = re.compile(rb'auditID\\*"|"serviceName":\s*"k8s\.io"')
_IS_WRAPPED = re.compile(rb'auditID\\|"protoPayload"|"items":\s*\[\s*\{|"(?:properties|log|message)":\s*\{')
_BETWEEN = re.compile(r"[\s,:]*")
_OPENING = re.compile(r'[^"]{0,200}"[^"]{0,200}"')
# Google's exports have every number as a float.
_decode = json.JSONDecoder(parse_float=lambda text: int(text[:-2]) if text.endswith(".0") else float(text)).raw_decode
_encode = msgspec.json.Encoder().encode


def is_export(start: bytes) -> bool:
    """Whether a file that starts like this has audit events, but not one on each line."""
    start = start.lstrip()
    found = _IS_AUDIT.search(start)
    if found is None or not start.startswith((b"{", b"[")) or start.startswith(b'{"log":'):  # Docker splits long lines
        return False
    if start.startswith(b"["):
        return start[1:].lstrip().startswith((b"{", b"[", b'"'))  # not the prefix of `kubectl logs`
    return start.startswith((b"{\n", b"{\r")) or _IS_WRAPPED.search(start, 0, found.end()) is not None


class Boundary(NamedTuple):
    """How an export separates its records: the `gap` between two, and the `opening` of the second, up to its first field."""

    is_in_array: bool
    gap: bytes
    opening: bytes

    def find_last(self, chunk: bytes) -> int:
        """Guess where the last record starts in a chunk. Only reading the text before it can confirm that."""
        found = chunk.rfind(self.gap + self.opening)
        return found + len(self.gap) if found >= 0 else len(chunk)

    def enclose(self, chunks: list[bytes]) -> Iterator[bytes]:
        """Make an export of the text between two boundaries."""
        return iter([b"[", *chunks, b"]"] if self.is_in_array else chunks)


class Export:
    """A streaming parser of one export.

    `generate_blocks` yields the audit events, one on each line. `lines` has for each of them the line of the file where it
    starts. `boundary` is the outermost separator of records found so far, at which parallel.py splits the remaining `chunks`
    for workers.
    """

    def __init__(self, path: str, chunks: Iterator[bytes]) -> None:
        self.lines = array("I", [0])
        self.chunks = chunks
        self.boundary: Boundary | None = None
        self._path = path
        self._utf8 = codecs.getincrementaldecoder("utf-8")("replace")
        self._text = ""
        self._at = 0
        self._line = 1
        self._counted = 0
        """The position in the text up to which `_line` has counted the lines."""
        self._waits_in_array: bool | None = None
        """It is None unless the next chunk is requested between two records."""

    def generate_blocks(self) -> Iterator[bytes]:
        """Yield the events in blocks of lines. Incomplete and InvalidInput are raised only after the last whole event."""
        events: list[bytes] = []
        try:
            for found in self._parse_records():
                if found is not None:
                    events += self._convert(*found)
                if found is None or len(events) >= EVENTS_PER_BLOCK:
                    yield b"\n".join([*events, b""])
                    events.clear()
        except Incomplete, InvalidInput:
            yield b"\n".join([*events, b""])
            self.lines.append(self._line)
            raise
        yield b"\n".join([*events, b""])

    def is_waiting_at(self, boundary: Boundary) -> bool:
        """Whether the next chunk is being requested at such a boundary. All events before it have then been yielded."""
        undecoded, _ = self._utf8.getstate()
        return self._waits_in_array is boundary.is_in_array and not undecoded

    def list_lines(self) -> array[int]:
        """Return the lines of the events so far and the current line, counted from 0."""
        return array("I", [line - 1 for line in (*self.lines[1:], self._update_line())])

    def skip(self, lines: Iterable[int]) -> None:
        """Pass over the next records, which another Export has read. `lines` is from its `list_lines`."""
        first = self._update_line()
        self.lines.extend([first + line for line in lines])
        self._line = self.lines.pop()

    def _convert(self, line: int, record: Any) -> list[bytes]:
        try:
            events = list(_extract_events(record))
        except (msgspec.ValidationError, UnicodeError, RecursionError) as error:
            raise InvalidInput(self._path, line, f"{NO_EVENT}: {error}") from error
        self.lines.extend([line] * len(events))
        return events

    def _parse_records(self) -> Iterator[Record | None]:
        """Yield the records of the file, and None whenever the next chunk is about to be requested between two of them."""
        while first := (yield from self._peek_record(is_in_array=False)):
            if first == "[":
                yield from self._parse_array()
            elif first == "{":
                yield from self._parse_object()
            else:
                raise InvalidInput(self._path, self._update_line(), f"expected a JSON object or array, got {first!r}")

    def _parse_array(self) -> Iterator[Record | None]:
        self._at += 1
        while (yield from self._peek_record(is_in_array=True)) != "]":
            yield self._update_line(), self._parse_value()
        self._at += 1

    def _parse_object(self) -> Iterator[Record | None]:
        """Yield the records in an object's CONTAINERS, and then the object without them."""
        line = self._update_line()
        fields = {}
        self._at += 1
        while self._peek() != "}":
            name = self._parse_value()
            if isinstance(name, (dict, list)):
                raise InvalidInput(self._path, self._update_line(), f"{NO_EVENT}: a field has no name")
            if self._peek() == "[" and name in CONTAINERS:
                yield from self._parse_array()
            else:
                fields[name] = self._parse_value()
        self._at += 1
        yield line, fields

    def _peek_record(self, *, is_in_array: bool) -> Generator[None, None, str]:
        """Do what `_peek` does, at a position where a record may start."""
        end = self._at
        if self._skip_gap():
            if self.boundary is None or (self.boundary.is_in_array and not is_in_array):
                self._note_boundary(end, is_in_array=is_in_array)
            return self._text[self._at]
        yield None
        self._waits_in_array = is_in_array
        first = self._peek()
        self._waits_in_array = None
        return first

    def _note_boundary(self, end: int, *, is_in_array: bool) -> None:
        follows_record = self._text.endswith(("}", "]", '"'), 0, end)
        opening = _OPENING.match(self._text, self._at)
        if follows_record and opening and not opening[0].startswith("]"):
            self.boundary = Boundary(is_in_array, self._text[end : self._at].encode(), opening[0].encode())

    def _skip_gap(self) -> bool:
        """Go to the next value or bracket. Return whether the text that is read so far has one."""
        self._at = _BETWEEN.match(self._text, self._at).end()  # type: ignore[union-attr]
        return self._at < len(self._text)

    def _peek(self) -> str:
        """Go to the next value or bracket, and return its first character; "" at the end of the file."""
        while not self._skip_gap():
            if not self._read():
                return ""
        return self._text[self._at]

    def _parse_value(self) -> Any:
        while True:
            try:
                value, end = _decode(self._text, self._at)
            except json.JSONDecodeError as error:
                # The longest token that may be cut in two is an escaped pair of surrogates.
                is_cut = error.msg.startswith("Unterminated") or len(self._text[error.pos :].rstrip()) < len(r"\uD83D\uDE00")
                if not is_cut or len(self._text) - self._at > MAX_LINE_BYTES:
                    self._at = error.pos
                    raise InvalidInput(self._path, self._update_line(), f"expected JSON: {error.msg.lower()}") from None
                if not self._read():
                    self._update_line()
                    raise Incomplete from None
                continue
            except (ValueError, RecursionError) as error:  # A number is too long, or values are nested too deeply.
                raise InvalidInput(self._path, self._update_line(), f"{NO_EVENT}: {error}") from error
            if end < len(self._text) or not self._read():  # a number may continue
                self._at = end
                return value

    def _update_line(self) -> int:
        """Return the line number of the current position."""
        self._line += self._text.count("\n", self._counted, self._at)
        self._counted = self._at
        return self._line

    def _read(self) -> bool:
        chunk = next(self.chunks, None)
        if chunk is not None:
            self._update_line()
            self._text = self._text[self._at :] + self._utf8.decode(chunk)
            self._at = 0
            self._counted = 0
        return chunk is not None


def _extract_events(record: Any) -> Iterator[bytes]:
    """Yield the audit events in a record, as JSON. Exports also have the lines of other logs, which are omitted."""
    if isinstance(record, str):
        if '"auditID"' in record or ("auditID" in record and "stage" in record):  # The reader names an event in another notation.
            yield record.strip().replace("\n", " ").encode(errors="replace")
    elif isinstance(record, list):
        for item in record:
            yield from _extract_events(item)
    elif not isinstance(record, dict):
        return
    elif "auditID" in record:
        yield _encode(record)
    elif "protoPayload" in record:
        if (event := convert_gke_entry(record)) is not None:
            yield _encode(event)
    else:
        for name, value in record.items():
            if name in WRAPPERS or name in CONTAINERS or (isinstance(value, str) and "auditID" in value):
                yield from _extract_events(value)
