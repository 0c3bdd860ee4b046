"""Decodes text by its byte order mark: a file is in UTF-8, unless it starts with the mark of UTF-16.

Windows PowerShell writes UTF-16 with that mark for `program > file`. Text in any other wide encoding is rejected, since a reader
of logs or of a folder would otherwise skip it as binary data.
"""

from __future__ import annotations

import codecs
import re
from collections.abc import Iterator
from itertools import chain

_WIDE_LINE = re.compile(rb"\n(?:[\t-~]\0){8}")
"""The start of a line that has a zero after each character."""


def transcode_to_utf8(blocks: Iterator[bytes]) -> Iterator[bytes]:
    """Yield the text in UTF-8, without its byte order mark. Raises ValueError."""
    first = next(blocks, b"")
    while len(first) < len(codecs.BOM_UTF8) and (more := next(blocks, b"")):  # A pipe may deliver the mark in pieces.
        first += more
    blocks = chain((first.removeprefix(codecs.BOM_UTF8),), blocks)
    if first.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        decoder = codecs.getincrementaldecoder("utf-16")()
        blocks = (decoder.decode(block).encode() for block in blocks)
    for block in blocks:
        if b"\0" in block and _is_wide(block):
            raise ValueError("expected text in UTF-8, or all of it in UTF-16 after a byte order mark")
        yield block


def _is_wide(block: bytes) -> bool:
    return block.startswith(codecs.BOM_UTF32_BE) or bool(_WIDE_LINE.search(b"\n" + block.removeprefix(b"\0")))
