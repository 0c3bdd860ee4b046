"""The loop that decodes a log's JSON lines and passes each to the `Reader` of its format.

Real logs are messy: a line may have a prefix, be cut off by a crash, or be an ordinary log message between the events. `Lines`
first tries to decode each line as it is, which is fast, and sorts out these cases only if that fails. An event that is
truncated or is not JSON is skipped, and sources.py reports it as unread. Any other malformed event is an error.
"""

import re
from collections.abc import Callable, Collection, Sequence
from io import BytesIO
from typing import Any, NamedTuple, Protocol

import msgspec
from msgspec import Raw

from kubeproof.conformance.run.reading.event_lines import Sieve, find_wrapped_event
from kubeproof.conformance.run.reading.log_lines import decode_object, list_unwrappings
from kubeproof.conformance.run.reading.ndjson import LineDecoder
from kubeproof.conformance.run.reading.signatures import Signature
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Fact, Malformed
from kubeproof.conformance.systems.kubernetes.logs.facts.streams import Streams

DECODING_ERRORS = (msgspec.MsgspecError, UnicodeDecodeError, RecursionError)
TRUNCATED = "Input data was truncated"
"""What msgspec says of a line that ends early."""
_KLOG = re.compile(rb"[IWEF]\d{4} \d\d:\d\d:\d\d\.\d{6} {1,8}\d{1,10} [\w.-]{1,128}:\d{1,6}\] ")
_LEGIBLE_BYTES = 2000
"""The verb and the path of a request are within this many bytes of the start of its line."""


def is_logger_record(fields: Collection[str]) -> bool:
    """Whether an object is a line of an ordinary log. Its other fields may have any names, even `type` and `object`."""
    return "auditID" not in fields and any(name in fields for name in ("msg", "@message", "caller"))


def lacks_marks(line: bytes, signature: Signature) -> bool:
    """Whether a line is another object than an event, for a reader whose type has only optional fields."""
    return signature.marks.isdisjoint(decode_object(line) or ())


class KeepingSieve(Sieve):
    """Leaves the lines that look like events to `Lines`, which knows how to continue without them."""

    def skip(self, number: int, line: bytes) -> bytes:
        return line if self.signature.resembles(line) else super().skip(number, line)


class Lost(NamedTuple):
    """An event that cannot be read: how its line starts, and whether it `is_truncated` or in another notation than JSON."""

    start: bytes
    is_truncated: bool
    ends_file: bool


class Reader(Protocol):
    """Turns the decoded lines of one kind of file into facts.

    Its class also has `type`, the type of a line; its `signature`; `decode`, which decodes one, or returns None for another
    object; and optionally `is_skipped`, a cheap test for irrelevant lines.
    Then `note_routine` is called after each block that has some.
    """

    def read_facts(self, place: int, line: Any, /) -> Sequence[Fact]: ...


class Lines:
    """Reads one file block by block. No result depends on where the blocks end.

    `place` is the position of the next line, and `events` counts the non-empty lines. `pass_on` gets each line without an
    event, with its position, since it may belong to an ordinary log. `lost` has the events that cannot be read, as after a
    crash or a rotation by size, by their positions.
    """

    def __init__(self, reader: Reader, streams: Streams, place: int, pass_on: Callable[[int, bytes], None]) -> None:
        reader_class: Any = type(reader)
        self.reader = reader
        self._streams = streams
        self.pass_on = pass_on
        self._decode: Callable[[bytes], Any] = reader_class.decode
        self._signature: Signature = reader_class.signature
        self._is_skipped: Callable[[bytes], object] = getattr(reader_class, "is_skipped", b"".__eq__)
        self._note_routine: Callable[[], None] = getattr(reader, "note_routine", lambda: None)
        self._explained = LineDecoder[Any]("", reader_class.type)
        self.screen: Callable[[int, bytes], None] = lambda _place, _block: None
        """Gets each block with its position before it is read, to look for unknown keys."""
        self.try_read: Callable[[int, bytes], Sequence[Fact] | None] | None = None
        """A fast path, which returns the facts of a line at a position, or None if it does not apply."""
        self.on_progress: Callable[[int], None] = lambda _place: None
        """Gets the position of the next line after each block."""
        self.place = place
        self.events = 0
        self.lost: dict[int, Lost] = {}

    def read(self, block: bytes) -> list[Fact]:
        """Return the facts in the next lines. Raises Malformed."""
        self.screen(self.place, block)
        lines = BytesIO(block).readlines()  # several times as fast as to split the block
        decode = self._decode
        is_skipped = self._is_skipped
        try_read = self.try_read
        read = self.reader.read_facts
        found: list[Fact] = []
        has_skipped = False
        for place, line in enumerate(lines, self.place):
            if line == b"\n":
                continue
            try:
                if try_read and (facts := try_read(place, line)) is not None:
                    found += facts
                    continue
            except DECODING_ERRORS as error:
                raise Malformed(place, str(error)) from error
            if is_skipped(line):
                has_skipped = True
                continue
            try:
                event = decode(line)
            except DECODING_ERRORS:
                event = None
            if event is None and (event := self._decode_within(line, place)) is None:
                self.pass_on(place, line)
                continue
            try:
                found += read(place, event)
            except DECODING_ERRORS as error:
                raise Malformed(place, str(error)) from error
        if has_skipped:
            self._note_routine()
        self.advance(len(lines), len(lines) - lines.count(b"\n"))
        return found

    def advance(self, lines: int, events: int) -> None:
        """Count lines that have been read, here or by a worker."""
        self.place += lines
        self.events += events
        self.on_progress(self.place)

    def note_lost(self, place: int, lost: Lost) -> None:
        """Record an event that cannot be read. It may have belonged to any watch, so all streams are interrupted."""
        self.lost[place] = lost
        self._streams.interrupt()

    def _decode_within(self, line: bytes, place: int) -> Any:
        """Decode the event in a line that has something else around it. Return None if it has no whole one."""
        bare = line.removesuffix(b"\n")
        text = find_wrapped_event(bare, self._signature) or next((text for text, _ in list_unwrappings(bare)), b"").strip()
        if text != line.strip() and not self._signature.has_mark(line) and decode_object(text) is not None:
            return None  # A sentence of an ordinary log ends with some object.
        try:
            event = self._decode(text) if text else None
        except DECODING_ERRORS as error:
            if not _is_ordinary(line, text):
                return self._reject(line, text, place, is_truncated=str(error) == TRUNCATED)
            event = None
        if event is None and self._signature.resembles(line) and not _KLOG.search(line):
            self.note_lost(place, Lost(line[:_LEGIBLE_BYTES], is_truncated=False, ends_file=False))
        return event

    def _reject(self, line: bytes, text: bytes, place: int, *, is_truncated: bool) -> Any:
        """Note a part of an event as lost. Raises Malformed for a whole one."""
        ends_file = not line.endswith(b"\n")
        if is_truncated or ends_file or not text.startswith(b"{"):
            self.note_lost(place, Lost(line[:_LEGIBLE_BYTES], is_truncated=True, ends_file=ends_file))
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
        return is_logger_record(msgspec.json.decode(text, type=dict[str, Raw]))
    except DECODING_ERRORS:
        return False
