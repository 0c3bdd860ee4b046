"""Undoes what terminals, CI systems, container runtimes and loggers do to the lines that a process prints.

A process that prints its trace rarely leaves a clean file. Lines get colours and prefixes, are split by the runtime (CRI), or are
quoted in a field of another record (Docker, journald, a structured logger). This module knows these forms, and no format of
trace. event_lines.py uses it to find the events of a format.

An incomplete object is left as it is, so that its reader rejects it: without the damaged event, the others would describe
another run.
"""

import re
from collections.abc import Callable, Hashable, Iterator
from functools import partial
from json import JSONDecoder
from typing import Any, NamedTuple

from msgspec import Struct, json

from kubeproof.conformance.run.reading.ndjson import MAX_LINE_BYTES

Unwrap = Callable[[Iterator[bytes]], Iterator[bytes]]
"""Converts blocks of a log to blocks of a program's own lines, which keep their numbers."""


def list_unwrappings(line: bytes) -> Iterator[tuple[bytes, Unwrap]]:
    """Yield each object that a log line may have, with the function that joins the lines which its runtime has split."""
    if b"{" not in line:
        return
    line = strip_colours(line)
    if (piece := _parse_cri_piece(line)) is not None:
        yield extract_object(piece.text), partial(_join_pieces, _parse_cri_piece)
    yield extract_object(line), iter
    record = decode_object(line) or {}
    for field in _MESSAGE_FIELDS:
        if isinstance(text := record.get(field), str) and "{" in text and (field in _RUNTIME_FIELDS or text.endswith("\n")):
            read = partial(_parse_json_piece, field, "\n" if text.endswith("\n") else "")
            for inner in (text.encode(), *list_messages(text.encode())):
                yield extract_object(inner), partial(_join_pieces, read)
    for message in list_messages(line):
        yield extract_object(message), iter


# ---- lines with something before or around the object

_BEGIN = re.compile(rb'\{\s*"')
_COLOUR = re.compile(rb"\x1b\[[0-9;]*[A-Za-z]")
# An object after one of these is part of another object.
_INSIDE = (b'":', b",", b"[", b"{")


def strip_colours(text: bytes) -> bytes:
    """Return a text without the escape sequences of terminals."""
    return _COLOUR.sub(b"", text)


def extract_object(line: bytes) -> bytes:
    """Return the line from the start of its object on: empty if it is only text, and whole if it has an incomplete object."""
    if b"\0" in line:  # written by a machine that crashed
        return line
    begin = _BEGIN.search(line)
    if begin is None:
        return line if _closes_more(line) else b""
    is_rest = line[: begin.start()].rstrip().endswith(_INSIDE) and _count_open_brackets(line) != 0
    return line if is_rest else line[begin.start() :]


def _closes_more(line: bytes) -> bool:
    """Whether the line closes brackets that it does not open. A lone } may also end an object that is printed on many lines."""
    return line.rstrip().endswith(b"}") and _count_open_brackets(line) < (0 if b'"' in line else -1)


def _count_open_brackets(line: bytes) -> int:
    return line.count(b"{") + line.count(b"[") - line.count(b"}") - line.count(b"]")


def has_whole_values(line: bytes) -> bool:
    """Return whether a line is blank, or has nothing but complete JSON values."""
    try:
        json.Decoder().decode_lines(line)
    except ValueError, RecursionError:
        return False
    return True


def parse_leading_object(line: bytes) -> tuple[dict[str, object] | None, bytes]:
    """Return the JSON object with which a line starts, and its text. A logger may write more after it."""
    try:
        text = line.decode()
        record, end = JSONDecoder().raw_decode(text)
    except ValueError, RecursionError:
        return None, line
    return (record, text[:end].encode()) if isinstance(record, dict) else (None, line)


def decode_object(text: bytes) -> dict[str, Any] | None:
    """Return the JSON object that a text is, if it is one."""
    try:
        return _decode_object(text)
    except ValueError, RecursionError:
        return None


_decode_object = json.Decoder(dict[str, Any]).decode


# ---- records of loggers, which have a line as their message

# The names of the text in Docker's json-file, journald and go test -json.
_RUNTIME_FIELDS = ("log", "MESSAGE", "Output")
# The others are of log forwarders and structured loggers. Rust's tracing and Google's Logging nest the message once more.
_MESSAGE_FIELDS = (*_RUNTIME_FIELDS, "message", "textPayload", "line", "msg", "@message", "fields", "jsonPayload")
_LOGFMT_MESSAGE = re.compile(rb'(?:^|\s)(?:msg|message)=("(?:[^"\\]|\\.)*")')
_MOST_WRAPPERS = 3
"""A forwarder may wrap a runtime's record, which wraps that of a logger."""


class _Record(Struct, gc=False, rename={"text_payload": "textPayload", "at_message": "@message"}):
    """The most common fields for a message."""

    msg: str = ""
    message: str = ""
    line: str = ""
    text_payload: str = ""
    at_message: str = ""


_decode_record = json.Decoder(_Record).decode


def decode_message(line: bytes) -> bytes:
    """Return the message of a line that is a common record in JSON, or else nothing. It is a shortcut for `list_messages`."""
    try:
        record = _decode_record(line)
    except ValueError, RecursionError:
        return b""
    text = record.msg or record.message or record.line or record.text_payload or record.at_message
    return text.encode() if text.endswith("}") and "\n" not in text else b""


def list_messages(line: bytes, depth: int = _MOST_WRAPPERS) -> Iterator[bytes]:
    """Yield the messages of a record in JSON or logfmt, and the messages within them."""
    record = decode_object(extract_object(line))
    if record is None:
        quoted = _LOGFMT_MESSAGE.search(line)
        record = (quoted and decode_object(b'{"msg":%s}' % quoted[1])) or {}
    for field in _MESSAGE_FIELDS:
        value = record.get(field)
        if isinstance(value, str | dict):
            message = strip_colours(value.strip().replace("\n", " ").encode() if isinstance(value, str) else json.encode(value))
            if b"{" in message:
                yield message
                if depth > 1:
                    yield from list_messages(message, depth - 1)


# ---- runtimes that split lines


class _Piece(NamedTuple):
    """A piece of a line that a program has written to a stream, and whether the line ends with it."""

    stream: Hashable
    text: bytes
    ends: bool


def _join_pieces(read: Callable[[bytes], _Piece | None], blocks: Iterator[bytes]) -> Iterator[bytes]:
    """Join the pieces of each line, which is placed where its last piece was."""
    unfinished: dict[Hashable, bytes] = {}
    for block in blocks:
        lines = block.split(b"\n")
        for at, line in enumerate(lines):
            piece = read(line)
            if piece is None:
                continue
            text = unfinished.pop(piece.stream, b"") + piece.text
            if piece.ends or len(text) > MAX_LINE_BYTES:
                lines[at] = text
            else:
                lines[at] = b""
                unfinished[piece.stream] = text
        yield b"\n".join(lines)
    if unfinished:
        yield b" ".join(unfinished.values())


_CRI = re.compile(rb"\d{4}-\S+ (stdout|stderr) ([FP])\S* (.*)", re.DOTALL)


def _parse_cri_piece(line: bytes) -> _Piece | None:
    """Parse a line of a file in /var/log/pods: time, stream, F(ull) or P(artial), text."""
    found = _CRI.fullmatch(line)
    return None if found is None else _Piece(found[1], found[3], found[2] == b"F")


def _parse_json_piece(field: str, line_end: str, line: bytes) -> _Piece | None:
    """Return the text in a field of a JSON object. If this log keeps newlines there, text without one is part of a line."""
    record = decode_object(line)
    if record is None or field not in record:
        return None
    text = record[field]
    if isinstance(text, dict):
        return None
    if not isinstance(text, str):
        return _Piece(None, b'{"', True)  # journalctl omits a long message, which may be part of an event
    stream = (record.get("stream"), record.get("Package"), record.get("Test"))
    return _Piece(stream, text.rstrip("\n").replace("\n", " ").encode(), text.endswith(line_end))
