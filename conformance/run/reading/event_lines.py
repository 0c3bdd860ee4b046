"""Finds the events among the lines of a log, for every format with one JSON object on each line.

Each line becomes one of three things, and keeps its number:

- An event loses what a logger has put around it: colours, a prefix, or the record in whose message it stands.
- Any other line of a log becomes empty, and is noted in skipped_lines.py. It is unread if it looks like an event.
- An object that is damaged, or that is no record of a logger, is left to the format's reader, which can say what is wrong.
"""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from difflib import get_close_matches
from functools import lru_cache

from kubeproof.conformance.run.reading.common_lines import CommonLines
from kubeproof.conformance.run.reading.format import Incomplete
from kubeproof.conformance.run.reading.log_lines import (
    decode_message,
    decode_object,
    extract_object,
    has_whole_values,
    list_messages,
    parse_leading_object,
    strip_colours,
)
from kubeproof.conformance.run.reading.ndjson import count_newlines
from kubeproof.conformance.run.reading.signatures import Signature
from kubeproof.conformance.run.reading.skipped_lines import UnreadLine, get_skipped_lines
from kubeproof.conformance.run.reading.unread import LOGGER_KEYS

_OF_LOGGERS = LOGGER_KEYS | {"log", "output", "textpayload"}
_OF_GO_TEST = frozenset({"Time", "Action"})
_MEMBERS_MAX = 1000


def extract_events(path: str, blocks: Iterable[bytes], signature: Signature) -> Iterator[bytes]:
    """Yield the same lines with only their events.

    If the last line is a truncated event, as when the writer was killed, it is omitted, and Incomplete is raised at the end.
    """
    return Sieve(path, signature).sift(blocks)


def extract_whole_events(path: str, blocks: Iterable[bytes], signature: Signature) -> Iterator[bytes]:
    """Do what `extract_events` does, but leave a truncated last line to the reader like any other."""
    return extract_events(path, (block if block.endswith(b"\n") else block + b"\n" for block in blocks), signature)


def skip_line(path: str, number: int, line: bytes, signature: Signature) -> None:
    """Note a line that `extract_events` has left to a reader, and that this reader passes over. Blank lines do not count."""
    if signature.resembles(line):
        get_skipped_lines().note_unread(UnreadLine(path, number))
    elif line.strip():
        get_skipped_lines().note_text(path, number, skip_line)


def find_wrapped_event(line: bytes, signature: Signature) -> bytes | None:
    """Return the whole event with which the message of a logger ends, if the line has one."""
    if signature.has_mark(line):
        for text in map(extract_object, list_messages(line)):
            if not signature.marks.isdisjoint(decode_object(text) or ()) and signature.resembles(text):
                return text
    return None


class Sieve:
    """Separates the events of one file from its other lines."""

    def __init__(self, path: str, signature: Signature) -> None:
        self._path = path
        self.signature = signature
        self._skipped = get_skipped_lines()
        self._common = CommonLines(signature)
        self._depth = 0
        """How many braces are open in an object that is printed on many lines."""
        self._opened_at = 0
        self._members = deque[bytes](maxlen=_MEMBERS_MAX)

    def sift(self, blocks: Iterable[bytes]) -> Iterator[bytes]:
        """Yield the blocks as `extract_events` does."""
        first = 1
        for block in blocks:
            if b"\x1b" in block:
                block = strip_colours(block)
            if not block.endswith(b"\n"):
                yield from self._sift_last_block(first, block)
            elif self._common.has_only_events(block):
                yield block
            else:
                yield self._blank_plain_lines(first, block) or self._sift_block(first, block)
            first += count_newlines(block)

    def skip(self, number: int, line: bytes) -> bytes:
        """Note a line without a readable event, and return what replaces it."""
        if self.signature.resembles(line):
            self._skipped.note_unread(UnreadLine(self._path, number))
        else:
            self._skipped.note_text(self._path, number)
        return b""

    def _sift_last_block(self, first: int, block: bytes) -> Iterator[bytes]:
        """Sift a block that does not end with a newline, so that its last line may be truncated."""
        whole, end, last = block.rpartition(b"\n")
        text = extract_object(last)
        is_truncated = last.rstrip().endswith(b"{") or not has_whole_values(text)
        # A logger may write more after a whole event.
        if not is_truncated or self.signature.usual_mark in (parse_leading_object(text)[0] or ()):
            yield self._sift_block(first, block)
            return
        if whole:
            yield self._sift_block(first, whole + end)
        raise Incomplete("the last line is truncated and was skipped")

    def _blank_plain_lines(self, first: int, block: bytes) -> bytes | None:
        """Sift a block with a few calls if it has only bare events and plain lines, as most do. Otherwise return None."""
        lines = block.split(b"\n")
        unmarked = self._common.locate_unmarked_lines(lines)
        if not unmarked or not self._common.has_only_plain_lines(_join_lines([lines[at] for at in unmarked])):
            return None
        for at in unmarked:
            lines[at] = b""
        if not self._common.has_only_events(_join_lines(filter(None, lines))):
            return None
        self._skipped.note_texts(self._path, [first + at for at in unmarked])
        return b"\n".join(lines)

    def _sift_block(self, first: int, block: bytes) -> bytes:
        """Sift a block line by line. The most common forms of a line are tried first."""
        lines = block.split(b"\n")
        for at, line in enumerate(lines):
            if prefix := self._common.match_prefix_of_event(line):
                lines[at] = line[prefix.end() :]
                self._depth = 0
                continue
            if self._depth or line.endswith((b"{", b"{\r")):
                self._follow_object(first + at, line)
            if not line or line.isspace():
                lines[at] = b""
            elif self._common.is_plain(line):
                self._skipped.note_text(self._path, first + at)
                lines[at] = b""
            elif self._common.match_event(message := decode_message(line)):
                lines[at] = message
            elif not _is_cut_after_brace(lines, at):
                lines[at] = self._sift_line(first + at, line)
        return b"\n".join(lines)

    def _follow_object(self, number: int, line: bytes) -> None:
        """Take a line of an object that is printed on many lines. It is an event only if the mark is one of its own keys."""
        if not self._depth:
            self._opened_at = number
            self._members.clear()
        elif self._depth == 1 or (self.signature.has_hint(line) and not self.signature.has_mark(line)):
            self._members.append(line.partition(b"{")[0].replace(b"}", b""))
        self._depth = max(0, self._depth + line.count(b"{") - line.count(b"}"))
        if not self._depth and self.signature.resembles(b"{%s}" % b" ".join(self._members)):
            self._skipped.note_unread(UnreadLine(self._path, self._opened_at))

    def _sift_line(self, number: int, line: bytes) -> bytes:
        """Return what the reader gets of a line in any form."""
        text = extract_object(line)
        if self._common.match_event(text):
            return text
        if event := find_wrapped_event(line, self.signature):
            return event
        if not text:
            return self.skip(number, line)
        keys = decode_object(text) or parse_leading_object(text)[0]
        if not keys or not self.signature.marks.isdisjoint(keys):
            return text
        is_ordinary = _is_ordinary(tuple(keys), self.signature, has_prefix=text != line.lstrip())
        return self.skip(number, line) if is_ordinary else text


def _join_lines(lines: Iterable[bytes]) -> bytes:
    """Return a block in which each line ends with a newline."""
    return b"\n".join([*lines, b""])


def _is_cut_after_brace(lines: Sequence[bytes], at: int) -> bool:
    """Whether a line is an event that was cut just after an opening brace, and must be left to the reader.

    Such a line may also begin an object that is printed on many lines. But then the next line would have a key of that object,
    and would not begin another object in the same column.
    """
    is_last = at == len(lines) - 1
    if is_last or not lines[at].endswith(b"{"):
        return False
    column = lines[at].find(b"{")
    column_of_next_object = lines[at + 1].find(b'{"')
    return column == column_of_next_object


@lru_cache(maxsize=1000)
def _is_ordinary(keys: tuple[str, ...], signature: Signature, *, has_prefix: bool) -> bool:
    """Whether an object without a mark is a logger's record or is printed in a sentence, and is no event with a misspelt mark."""
    has_misspelt_mark = any(get_close_matches(key.lower(), signature.marks, cutoff=0.8) for key in keys)
    if has_misspelt_mark and not _OF_GO_TEST.issubset(keys):  # The key Action of `go test -json` is no misspelling.
        return False
    is_logged = any(key.lower().lstrip("@") in _OF_LOGGERS - signature.keys for key in keys)
    return is_logged or (has_prefix and signature.keys.isdisjoint(keys))
