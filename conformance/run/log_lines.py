"""Extracts the JSON events of a trace from the logs of terminals, CI systems and container runtimes.

A process that prints its trace rarely leaves a clean file. Lines get colours and prefixes, are mixed with other text, are split
by the runtime (CRI), or are quoted in a field of another object (Docker, journald). This module undoes that, so that `kubeproof
check` can read such a log as it is.

Lines keep their numbers: text without an object becomes an empty line. An incomplete object is left as it is, so that its
reader rejects it: without the damaged event, the others would describe another run.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Iterator
from functools import partial
from itertools import pairwise
from json import JSONDecoder
from typing import Any, NamedTuple

from msgspec import json

from kubeproof.conformance.run.format import Incomplete
from kubeproof.conformance.run.ndjson import MAX_LINE_BYTES, count_newlines

Unwrap = Callable[[Iterator[bytes]], Iterator[bytes]]
"""Converts blocks of a log to blocks of a program's own lines."""


def list_unwrappings(line: bytes) -> Iterator[tuple[bytes, Unwrap]]:
    """Yield each way to read an event from a log line, with the function that reads all lines in that way."""
    if b"{" not in line:
        return
    line = _COLOUR.sub(b"", line)
    if (piece := _parse_cri_piece(line)) is not None:
        yield _extract_object(piece.text), partial(_unwrap_pieces, _parse_cri_piece)
    yield _extract_object(line), _extract_objects
    record = _try_decode(line)
    if not isinstance(record, dict):
        return
    for field in _FIELDS:
        if isinstance(text := record.get(field), str) and "{" in text:
            read = partial(_parse_json_piece, field, "\n" if text.endswith("\n") else "")
            yield _extract_object(text.encode()), partial(_unwrap_pieces, read)


# ---- lines with something before or around the object

_BETWEEN_OBJECTS = re.compile(rb'\}\n\{"')
_BEGIN = re.compile(rb'\{\s*"')
_COLOUR = re.compile(rb"\x1b\[[0-9;]*[A-Za-z]")
# An object after one of these is part of another object.
_INSIDE = (b'":', b",", b"[", b"{")


def _extract_objects(blocks: Iterator[bytes]) -> Iterator[bytes]:
    for block in blocks:
        if not block.endswith(b"\n"):
            yield from _clean_last_block(block)
        else:
            yield block if _is_clean(block) else _clean_block(block)


def _is_clean(block: bytes) -> bool:
    """Whether every line is one object from { to }, as in unmodified files, or all lines are blank."""
    objects = (
        block.startswith(b'{"') and len(_BETWEEN_OBJECTS.findall(block)) == count_newlines(block) - 1 and b"\x1b" not in block
    )
    return objects or block.isspace()


def _clean_block(block: bytes) -> bytes:
    lines = _COLOUR.sub(b"", block).split(b"\n")
    own = [*map(_extract_object, lines)]
    for at, (line, following) in enumerate(pairwise(lines)):
        # A { alone may also begin an object that is printed on many lines, but then no other object begins below it.
        if line.endswith(b"{") and line.find(b"{") == following.find(b'{"'):
            own[at] = line
    return b"\n".join(own)


def _extract_object(line: bytes) -> bytes:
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


def _clean_last_block(block: bytes) -> Iterator[bytes]:
    """Yield the end of a file whose last line has no newline.

    If that line is a truncated event, as when the writer was killed, it is omitted, and Incomplete is raised after the other
    lines.
    """
    whole, end, last = block.rpartition(b"\n")
    is_cut = last.rstrip().endswith(b"{") or not _has_whole_values(_extract_object(_COLOUR.sub(b"", last)))
    if not is_cut:
        yield _clean_block(block)
        return
    if whole:
        yield _clean_block(whole + end)
    raise Incomplete("the last line is truncated and was skipped")


def _has_whole_values(line: bytes) -> bool:
    try:
        json.Decoder().decode_lines(line)
    except (ValueError, RecursionError):
        return False
    return True


def parse_leading_object(line: bytes) -> tuple[dict[str, object] | None, bytes]:
    """Return the JSON object with which a line starts, and its text. A logger may write more after it."""
    try:
        text = line.decode()
        record, end = JSONDecoder().raw_decode(text)
    except (ValueError, RecursionError):
        return None, line
    return (record, text[:end].encode()) if isinstance(record, dict) else (None, line)


def _try_decode(line: bytes) -> Any:
    """Return the JSON value, or None if the line is not valid JSON."""
    try:
        return json.decode(line)
    except (ValueError, RecursionError):
        return None


# ---- logs that split lines, or wrap them in other objects


class _Piece(NamedTuple):
    """A piece of a line that a program has written to a stream, and whether the line ends with it."""

    stream: Hashable
    text: bytes
    ends: bool


def _unwrap_pieces(read: Callable[[bytes], _Piece | None], blocks: Iterator[bytes]) -> Iterator[bytes]:
    """Join the pieces of each line, which is placed where its last piece was."""
    return _extract_objects(_join_pieces(read, blocks))


def _join_pieces(read: Callable[[bytes], _Piece | None], blocks: Iterator[bytes]) -> Iterator[bytes]:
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


# The names of the text field in Docker's json-file, journald, go test -json, log forwarders, and structured loggers.
_FIELDS = ("log", "MESSAGE", "Output", "message", "textPayload", "line", "msg", "@message")


def _parse_json_piece(field: str, line_end: str, line: bytes) -> _Piece | None:
    """Return the text in a field of a JSON object. If this log keeps newlines there, text without one is part of a line."""
    record = _try_decode(line)
    if not isinstance(record, dict):
        return None
    if field not in record:
        return _Piece(None, b"", True)
    text = record[field]
    if not isinstance(text, str):
        return _Piece(None, b'{"', True)  # journalctl omits a long message, which may be part of an event
    stream = (record.get("stream"), record.get("Package"), record.get("Test"))
    return _Piece(stream, text.rstrip("\n").replace("\n", " ").encode(), text.endswith(line_end))
