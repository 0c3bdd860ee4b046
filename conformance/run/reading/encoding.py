"""Decodes text by its byte order mark: a file is in UTF-8, unless it starts with the mark of UTF-16.

Windows PowerShell writes UTF-16 with that mark for `program > file`. Lines in another encoding than that of the file, as after
`>>` from another shell, are rejected and never decoded. So are lines of JSON that end with a carriage return alone. A reader of
logs would otherwise skip both as unknown text, and pass.
"""

import codecs
import re
from collections.abc import Iterator
from itertools import chain

_EXPECTED = "expected text in UTF-8, or all of it in UTF-16 after a byte order mark"
_BINARY_START = re.compile(rb"(?s).{0,15}[\x01-\x08]")
"""Programs, fonts and databases start with control codes. They may contain UTF-16, but readers of folders skip them anyway."""
# These patterns start at a newline, since that is fast to find.
_WIDE_LINE_START = re.compile(rb"\n[\0\xfe\xff]{0,7}(?:[\t\n\r -~]\0{1,3}){16}")
"""A line that starts in UTF-16 or UTF-32, with or without a mark."""
_WIDE_LINE_END = re.compile(rb"\n(?<=(?:[\r -~]\0){16}\n)")
"""A line that ends in UTF-16."""
_NARROW_LINE_END = re.compile(rb"\n(?!\0)(?<=[\r -~]{16}\n)")
"""A line that ends in UTF-8."""
_RETURN_AFTER_OBJECT = re.compile(rb'\}\r+(?: *[\]}]|[\t -z]*\{\s*")')
"""A carriage return between an object and the next line of JSON. Others are harmless, such as those of a progress bar."""


def transcode_to_utf8(blocks: Iterator[bytes]) -> Iterator[bytes]:
    """Yield the text in UTF-8, without its byte order mark. Raises ValueError."""
    first = next(blocks, b"")
    while len(first) < len(codecs.BOM_UTF8) and (more := next(blocks, b"")):  # A pipe may deliver the mark in pieces.
        first += more
    blocks = chain((first.removeprefix(codecs.BOM_UTF8),), blocks)
    if first.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        blocks = _transcode_utf16(blocks)
    elif _BINARY_START.match(first):
        yield from blocks
        return
    for block in blocks:
        _require_readable_lines(block)
        yield block


def _require_readable_lines(block: bytes) -> None:
    if b"\0" in block:
        if _WIDE_LINE_START.search(b"\n" + block) or _WIDE_LINE_END.search(block):
            raise ValueError(_EXPECTED)
    elif b"\r" in block and _RETURN_AFTER_OBJECT.search(block):
        raise ValueError("expected lines that end with a newline, got a carriage return alone")


def _transcode_utf16(blocks: Iterator[bytes]) -> Iterator[bytes]:
    decoder = codecs.getincrementaldecoder("utf-16")()
    for block in blocks:
        if _NARROW_LINE_END.search(block):  # Two letters of ASCII are a valid character of UTF-16, so the decoder accepts them.
            raise ValueError(_EXPECTED)
        yield decoder.decode(block).encode()
