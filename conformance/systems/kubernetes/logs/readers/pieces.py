"""Splits a log into pieces of about 8 MiB of whole lines or records, which parallel.py hands to its workers.

A plain file is split into byte ranges that each worker reads by itself. Input that can only be streamed, such as a compressed
file or stdin, is gathered into lists of blocks, which are sent to the workers.
"""

import os
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import NamedTuple

from kubeproof.conformance.run.reading.format import Incomplete
from kubeproof.conformance.run.reading.ndjson import BLOCK_BYTES
from kubeproof.conformance.run.results.result import InvalidInput

PIECE_BYTES = 8 << 20
"""It is not above MAX_LINE_BYTES, so that no range has a line that is too long."""
_SEARCH_BYTES = 1 << 14
"""The end of a line is searched in steps of this size."""


class Range(NamedTuple):
    """Lines of an open file. A forked worker reads them by itself, so they pass through no pipe."""

    descriptor: int
    begin: int
    end: int


Piece = Range | list[bytes]


def read_piece(piece: Piece) -> Iterator[bytes]:
    """Yield the lines of a piece in blocks, which are small enough to stay in the processor's cache."""
    if not isinstance(piece, Range):
        yield from piece
        return
    descriptor, begin, end = piece
    while begin < end:
        block_end = _find_end(descriptor, begin, end, BLOCK_BYTES) or end
        yield os.pread(descriptor, block_end - begin, begin)
        begin = block_end


@contextmanager
def open_ranges(path: str, start: bytes) -> Iterator[list[Range]]:
    """Split a file whose text starts with `start`. There are no ranges if its bytes are not that text, as in a compressed one."""
    if path == "-" or not os.path.isfile(path):
        yield []
        return
    with open(path, "rb") as file:
        is_text = file.read(len(start)) == start
        yield _find_ranges(file.fileno()) if is_text else []


def gather(blocks: Iterable[bytes], find_end: Callable[[bytes], int] = len) -> Iterator[list[bytes]]:
    """Yield pieces of blocks. `find_end` says how much of its last block belongs to a piece."""
    piece: list[bytes] = []
    size = 0
    try:
        for block in blocks:
            size += len(block)
            if size < PIECE_BYTES:
                piece.append(block)
            else:
                end = find_end(block)
                yield [*piece, block[:end]]
                piece = [block[end:]]
                size = 0
    except InvalidInput, Incomplete:
        yield piece  # It may have an earlier error.
        raise
    yield piece


def take_blocks(blocks: Iterable[bytes], size: int) -> Iterator[bytes]:
    """Yield blocks until they have this size together."""
    for block in blocks:
        yield block
        size -= len(block)
        if size <= 0:
            return


def _find_ranges(descriptor: int) -> list[Range]:
    """Split a file into ranges of whole lines. Return none if a line is longer than a piece."""
    size = os.fstat(descriptor).st_size
    ranges = []
    begin = 0
    while begin < size:
        end = _find_end(descriptor, begin, size, PIECE_BYTES)
        if end is None:
            return []
        ranges.append(Range(descriptor, begin, end))
        begin = end
    return ranges


def _find_end(descriptor: int, begin: int, end: int, size: int) -> int | None:
    """Return the end of the last whole line within `size` bytes from `begin`, or None if not even one line fits."""
    if end - begin <= size:
        return end
    for step_end in range(begin + size, begin, -_SEARCH_BYTES):
        step_begin = max(begin, step_end - _SEARCH_BYTES)
        found = os.pread(descriptor, step_end - step_begin, step_begin).rfind(b"\n")
        if found >= 0:
            return step_begin + found + 1
    return None
