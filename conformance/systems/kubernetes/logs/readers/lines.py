"""Reads the facts in the lines of a file, which may have other text before or between them."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Sequence
from io import BytesIO
from typing import Any, Protocol

import msgspec
from msgspec import Raw

from kubeproof.conformance.run.log_lines import views
from kubeproof.conformance.run.ndjson import LineDecoder
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Fact, Malformed
from kubeproof.conformance.systems.kubernetes.logs.facts.streams import Streams

ERRORS = (msgspec.MsgspecError, UnicodeDecodeError, RecursionError)
TRUNCATED = "Input data was truncated"
"""What msgspec says of a line that ends early."""
_KLOG = re.compile(rb"[IWEF]\d{4} \d\d:\d\d:\d\d\.\d{6} {1,8}\d{1,10} [\w.-]{1,128}:\d{1,6}\] ")


def is_of_logger(fields: Collection[str]) -> bool:
    """Whether an object is a line of an ordinary log. Its other fields may have any names, even `type` and `object`."""
    return "auditID" not in fields and any(name in fields for name in ("msg", "@message", "caller"))


class Reader(Protocol):
    """Reads the lines of one kind of file.

    Its class has their `type`, `decode` for one line, and possibly a test whether a line `is_skipped`.
    """

    def facts(self, place: int, line: Any, /) -> Sequence[Fact]: ...


class Lines:
    """`place` is that of the next line, and `events` counts those that are not empty.

    `pass_on` gets those without an event, each with its place, since they may be of an ordinary log.
    `cut` has the places of those that are only a piece of an event, as after a crash, or where a log was cut by size. No result
    depends on where blocks end. Most lines are events as they are, so only one that cannot be decoded is looked at more closely.
    """

    def __init__(self, reader: Reader, streams: Streams, place: int, pass_on: Callable[[int, bytes], None]) -> None:
        kind: Any = type(reader)
        self.reader = reader
        self._streams = streams
        self.pass_on = pass_on
        self._decode: Callable[[bytes], Any] = kind.decode
        self._is_skipped: Callable[[bytes], object] = getattr(kind, "is_skipped", b"".__eq__)
        self._explained = LineDecoder[Any]("", kind.type)
        self.place = place
        self.events = 0
        self.cut: list[int] = []

    def read(self, block: bytes) -> list[Fact]:
        """Return the facts in the next lines. Raises Malformed."""
        lines = BytesIO(block).readlines()  # several times as fast as to split the block
        decode = self._decode
        is_skipped = self._is_skipped
        read = self.reader.facts
        found: list[Fact] = []
        for place, line in enumerate(lines, self.place):
            if line == b"\n" or is_skipped(line):
                continue
            try:
                event = decode(line)
            except ERRORS:
                event = self._decode_within(line, place)
            if event is None:
                self.pass_on(place, line)
                continue
            try:
                found += read(place, event)
            except ERRORS as error:
                raise Malformed(place, str(error)) from error
        self.place += len(lines)
        self.events += len(lines) - lines.count(b"\n")
        return found

    def note_cut(self, place: int) -> None:
        """A line is incomplete, and may have been of any stream."""
        self.cut.append(place)
        self._streams.interrupt()

    def _decode_within(self, line: bytes, place: int) -> Any:
        """Decode the object in a line that has something else before it. Return None if it has no whole one."""
        text = next((text for text, _ in views(line.removesuffix(b"\n"))), b"").strip()
        try:
            return self._decode(text) if text else None
        except ERRORS as error:
            if _is_ordinary(line, text):
                return None
            if not line.endswith(b"\n") or not text.startswith(b"{") or str(error) == TRUNCATED:
                self.note_cut(place)
                return None
        try:
            return self._explained.decode_line(text, place)
        except InvalidInput as error:
            raise Malformed(place, error.args[2]) from error


def _is_ordinary(line: bytes, text: bytes) -> bool:
    """Whether a line, which has a text in braces, is certainly of an ordinary log."""
    if b'auditID"' in line or b"auditID\\" in line:  # An event is quoted in it, or was written into the middle of it.
        return False
    if _KLOG.match(line):
        return True
    try:
        return is_of_logger(msgspec.json.decode(text, type=dict[str, Raw]))
    except ERRORS:
        return False
