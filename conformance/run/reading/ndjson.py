"""Streams input files, and decodes newline-delimited JSON quickly but with exact error messages.

Traces can have gigabytes, be compressed or in UTF-16, or come from a pipe that never ends. The first half of this module turns
all of that into UTF-8 blocks of whole lines, in bounded memory and within the time limit.

The second half decodes a whole block in one call, for speed. Only a block that fails is decoded again line by line, to report
the line, the field and what was expected.
"""

import os
import re
import select
import sys
import time
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cache, lru_cache
from io import FileIO
from itertools import chain, islice
from pathlib import PurePath
from typing import Any

import msgspec
from msgspec import inspect

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.reading.archives import OPEN_ARCHIVES, SIGNATURE_BYTES, Archive, is_archive
from kubeproof.conformance.run.reading.encoding import transcode_to_utf8
from kubeproof.conformance.run.reading.packed import Damaged, decompress_blocks
from kubeproof.conformance.run.results.gaps import Limit
from kubeproof.conformance.run.results.machine import record_failed_read
from kubeproof.conformance.run.results.result import InvalidInput

BLOCK_BYTES = 1 << 18
# Without a limit, a line that never ends would fill the memory. Decoded JSON takes a multiple of its bytes.
MAX_LINE_BYTES = 1 << 23
# Reading a dump takes up to 22 times its size, and a runner of CI has about 7 GB.
MAX_TEXT_BYTES = 1 << 28
# The time after which a named pipe without a writer counts as empty, and the interval of checking the limits while waiting.
WRITER_PATIENCE_S = 5.0
_POLL_MS = 100
_BETWEEN_OBJECTS = re.compile(rb"\}\n\{")
"""Finding them is several times as fast as counting, which is slow for short texts."""
_NOT_JSON = (msgspec.DecodeError, UnicodeDecodeError)


# ---- bytes


def read_blocks(path: str, limits: Limits | None = None) -> Iterator[bytes]:
    """Yield the file's text in UTF-8, in blocks of whole lines. `-` is standard input.

    Compression is recognised by content, and UTF-16 by its byte order mark. Raises InvalidInput if the file cannot be read or
    is damaged, and LimitReached, even while it waits for data from a pipe.
    """
    limits = limits or Limits()
    yield from align_to_lines(read_chunks(path, limits), path, limits)


def read_text(path: str, limits: Limits | None = None) -> bytes:
    """Return the whole text of a file, read as by `read_blocks`, for formats whose values span lines."""
    return join_chunks(path, read_chunks(path, limits or Limits()))


def join_chunks(path: str, chunks: Iterator[bytes]) -> bytes:
    """Return the whole text of an opened file. Raises InvalidInput if it is too large."""
    if path != "-" and os.path.isfile(path):
        _require_size(path, os.path.getsize(path))
    return b"".join(read_ahead(path, chunks))


def read_ahead(path: str, chunks: Iterator[bytes]) -> Iterator[bytes]:
    """Read all chunks now, and return them. Raises InvalidInput if the text is too large."""
    kept: deque[bytes] = deque()
    size = 0
    for chunk in chunks:
        size += len(chunk)
        _require_size(path, size)
        kept.append(chunk)
    return (kept.popleft() for _ in range(len(kept)))


def _require_size(path: str, size: int) -> None:
    if size > MAX_TEXT_BYTES:
        raise InvalidInput(path, None, f"expected at most {MAX_TEXT_BYTES} bytes of text", advice="omit what is not needed")


class SeveralFiles(InvalidInput):
    """A file is an archive that must be read as a folder. It stays open for that (folders.py)."""


def read_chunks(path: str, limits: Limits) -> Iterator[bytes]:
    """Yield the text as `read_blocks` does, but in chunks that may end within a line.

    The path may lead into an archive. An archive with one file stands for that file, and any other raises SeveralFiles.
    """
    try:
        yield from transcode_to_utf8(_unpack(path, open_archives_around(path, limits), limits))
    except Damaged as error:
        raise InvalidInput(path, None, str(error)) from error
    except (OSError, ValueError) as error:
        record_failed_read(error)
        raise InvalidInput(path, None, f"cannot be read: {getattr(error, 'strerror', None) or error}") from error


def is_missing(path: str) -> bool:
    """Return whether nothing has this path, neither on disk nor in an archive."""
    return not (path == "-" or os.path.exists(path) or is_regular_file(path))


def is_regular_file(path: str | PurePath) -> bool:
    """Return whether a path is a file on disk or in an archive, which unlike a pipe can be read again."""
    try:
        archive = open_archives_around(str(path), Limits())
    except InvalidInput:
        return False
    if archive:
        return PurePath(path) in archive.files
    return path != "-" and os.path.isfile(path)


def open_archives_around(path: str, limits: Limits) -> Archive | None:
    """Open the archives into which a path leads, and return the innermost. Raises InvalidInput."""
    if os.path.lexists(path):
        return None
    archive = None
    for parent in reversed(PurePath(path).parents):
        is_file = parent in archive.files if archive else os.path.isfile(parent)
        if is_file and parent not in OPEN_ARCHIVES:
            with suppress(SeveralFiles):
                next(read_chunks(str(parent), limits))
        archive = OPEN_ARCHIVES.get(parent, archive)
    return archive


def _unpack(path: str, outer: Archive | None, limits: Limits) -> Iterator[bytes]:
    """Yield the contents of a file, or of the only file in it. `outer` is the archive that has it."""
    blocks = _read_member(outer, PurePath(path), limits) if outer else _read_file(path, limits)
    start = next(blocks, b"")
    # A pipe may deliver a header in pieces. Lines of text are passed on immediately.
    while len(start) < SIGNATURE_BYTES and b"\n" not in start and (more := next(blocks, b"")):
        start += more
    blocks = chain((start,), blocks)
    if not is_archive(start):
        yield from blocks
        return
    archive = Archive(PurePath(path), start, blocks, outer)
    try:
        yield from _unpack(_get_only_file(archive), archive, limits)
    except SeveralFiles:
        OPEN_ARCHIVES[archive.path] = archive
        raise


def _get_only_file(archive: Archive) -> str:
    if len(archive.files) == 1 and not archive.damage:
        return str(next(iter(archive.files)))
    names = ", ".join(str(file.relative_to(archive.path)) for file in islice(archive.files, 5))
    problem = archive.damage or f"expected one file in the {archive.kind} archive, got {len(archive.files)}: {names}"
    raise SeveralFiles(str(archive.path), None, problem)


def _read_file(path: str, limits: Limits) -> Iterator[bytes]:
    _keep_freed_blocks()
    with _open(path) as file:
        yield from decompress_blocks(_Source(file, path, limits), BLOCK_BYTES)


@cache
def _keep_freed_blocks() -> None:
    """Keep glibc from returning the memory of each block to the kernel, which would cost a page fault for each 4 KB of a file.

    It keeps up to twice the size of the largest buffer that was freed so far (mallopt(3), the dynamic M_MMAP_THRESHOLD).
    """
    bytes(4 * BLOCK_BYTES)


def _read_member(archive: Archive, path: PurePath, limits: Limits) -> Iterator[bytes]:
    if path not in archive.files:
        raise Damaged(f"cannot be read: {archive.path} has no such file")
    for block in archive.read(path, BLOCK_BYTES):
        limits.check()
        yield block


def _open(path: str) -> FileIO:
    if path != "-":
        return open(path, "rb", buffering=0, opener=_open_without_waiting)
    if sys.stdin is None:
        raise ValueError("standard input is closed")
    return open(sys.stdin.fileno(), "rb", buffering=0, closefd=False)


def _open_without_waiting(path: str, flags: int) -> int:
    """Open a file without blocking: otherwise a named pipe would wait for its writer, regardless of the limits."""
    return os.open(path, flags | os.O_NONBLOCK)


class _Source:
    """A file, pipe or terminal. Reading checks the limits, even while it waits for data."""

    def __init__(self, file: FileIO, path: str, limits: Limits) -> None:
        self._file = file
        self._path = path
        self._limits = limits
        self._ahead = b""
        self._ended = False
        self._has_had_writer = False
        self._poll = select.poll()
        self._poll.register(file, select.POLLIN)

    def peek(self, size: int) -> bytes:
        """Return the next bytes without consuming them. They are buffered, since a pipe cannot seek back."""
        while len(self._ahead) < size and (more := self._take(BLOCK_BYTES)):
            self._ahead += more
        return self._ahead

    def read(self, size: int) -> bytes:
        if not self._ahead:
            return self._take(size)
        taken = self._ahead[:size]
        self._ahead = self._ahead[size:]
        return taken

    def _take(self, size: int) -> bytes:
        patience = time.monotonic() + WRITER_PATIENCE_S
        while not self._ended:
            self._limits.check()
            # Reading detects a missing writer, but may block on standard input, which was not opened here.
            ask_for_writer = time.monotonic() > patience and self._path != "-"
            is_ready = bool(self._poll.poll(_POLL_MS))
            if is_ready or ask_for_writer:
                taken = self._file.read(size)
                self._has_had_writer |= is_ready or taken != b""
                if not self._has_had_writer and not self._limits.has_time_limit:
                    problem = f"no program has opened the pipe {self._path} for writing within {WRITER_PATIENCE_S:g} s"
                    raise LimitReached(f"{problem} (to wait longer, give a --time-limit)", Limit.TIME)
                self._ended = self._has_had_writer and taken == b""
                if taken:
                    return taken
        return b""


def measure_nesting(value: object) -> int:
    """Return how deeply objects and arrays are nested in a decoded value."""
    deepest = 0
    level = [value]
    while containers := [each for each in level if isinstance(each, dict | list)]:
        deepest += 1
        level = []
        for container in containers:
            level.extend(container.values() if isinstance(container, dict) else container)
    return deepest


def count_newlines(text: bytes) -> int:
    """Return the number of newlines. `replace` finds them several times as fast as `count`."""
    return len(text) - len(text.replace(b"\n", b""))


def align_to_lines(blocks: Iterator[bytes], path: str, limits: Limits) -> Iterator[bytes]:
    """Yield the same text in blocks of whole lines. Raises InvalidInput for an overlong line."""
    line = 1
    rest = bytearray()
    for block in blocks:
        limits.check()
        end = block.rfind(b"\n") + 1
        if end:
            whole = b"".join((rest, memoryview(block)[:end])) if rest else block[:end]
            rest = bytearray(block[end:])
            yield whole
            line += count_newlines(whole)
        else:
            rest += block
        if len(rest) > MAX_LINE_BYTES:
            raise InvalidInput(path, line, f"expected lines of at most {MAX_LINE_BYTES} bytes")
    if rest:
        yield bytes(rest)


def split_first_line(blocks: Iterator[bytes]) -> tuple[int, bytes, Iterator[bytes]]:
    """Return the number of the first line that is not blank, that line, and the blocks after it."""
    number = 1
    for block in blocks:
        text = block.lstrip()
        number += block.count(b"\n", 0, len(block) - len(text))
        if text:
            line, _, rest = text.partition(b"\n")
            return number, line, chain((rest,), blocks) if rest else blocks
    return number, b"", iter(())


# ---- objects


class LineDecoder[Decoded]:
    """Decodes blocks into one object per line.

    `name` is the file as the user gave it; `line` the number of the next line.
    """

    def __init__(self, name: str, type_: Any, line: int = 1) -> None:
        self.name = name
        self.line = line
        self._type = type_
        self._decoder: msgspec.json.Decoder[Decoded] = msgspec.json.Decoder(type_)

    def decode(self, block: bytes) -> Iterator[tuple[int, list[Decoded | None]]]:
        """Yield the number of the block's first line, with an object for each line, or None for a blank one.

        The objects before an invalid line are yielded before InvalidInput is raised, so the verdict does not depend on where
        blocks start.
        """
        first = self.line
        count = count_newlines(block)
        if not block.endswith(b"\n"):
            count += 1
        self.line += count
        decoded = self._decode_whole(block, count)
        if decoded is None:
            decoded = self._decode_between_blanks(block, count)
        if decoded is None:
            decoded = []
            try:
                for number, line in enumerate(block.split(b"\n")[:count], first):
                    decoded.append(self.decode_line(line, number))
            except InvalidInput:
                yield first, decoded
                raise
        yield first, decoded

    def _decode_between_blanks(self, block: bytes, count: int) -> list[Decoded | None] | None:
        """Decode a block with empty lines in one call, as `_decode_whole` does. The other lines of a log have become empty."""
        lines = block.split(b"\n")[:count]
        filled = [*filter(None, lines)]
        decoded = self._decode_whole(b"\n".join([*filled, b""]), len(filled)) if 0 < len(filled) < count else None
        if decoded is None:
            return None
        objects = iter(decoded)
        return [next(objects) if line else None for line in lines]

    def _decode_whole(self, block: bytes, count: int) -> list[Decoded | None] | None:
        """Decode the block in one call. Returns None if its lines must be decoded one by one."""
        if block.isspace():
            return [None] * count
        # The decoder accepts any white space between objects. Within one, no line ending in } precedes one beginning with {.
        if not block.startswith(b"{") or len(_BETWEEN_OBJECTS.findall(block)) != count - 1:
            return None
        try:
            decoded: list[Decoded | None] = [*self._decoder.decode_lines(block)]
        except (*_NOT_JSON, RecursionError):
            return None
        return decoded if len(decoded) == count else None

    def decode_line(self, line: bytes, number: int) -> Decoded | None:
        """Decode one line. InvalidInput names its number, the field, and the expected value."""
        if not line or line.isspace():
            return None
        try:
            return self._decoder.decode(line)
        except msgspec.ValidationError as error:
            raise InvalidInput(self.name, number, explain_validation_error(str(error), self._type)) from error
        except _NOT_JSON as error:
            raise InvalidInput(self.name, number, f"expected one JSON object in UTF-8: {error}") from error
        except RecursionError as error:
            raise InvalidInput(self.name, number, "expected one JSON object, got too deeply nested ones") from error


# ---- messages about invalid fields


def explain_validation_error(text: str, type_: Any) -> str:
    """Reword msgspec's "Expected `int` - at `$.state.term`" as "state.term: expected `int`", and add the allowed values."""
    problem, _, path = text.partition(" - at `")
    field = path[:-1].removeprefix("$").removeprefix(".")
    problem = problem[:1].lower() + problem[1:]
    if not problem.startswith(("expected", "object")):
        got = problem.removeprefix("invalid enum value ").removeprefix("invalid value ")
        problem = _describe_allowed_values(_inspect_type(type_), field) + got
    return f"{field}: {problem}" if field else problem


def _describe_allowed_values(type_: inspect.Type, field: str) -> str:
    types = [type_]
    for name in field.replace("[", ".[").split("."):
        types = [inner for outer in types for inner in _list_field_types(outer, name)]
    values = [str(value) for each in types if isinstance(each, inspect.LiteralType) for value in each.values]
    ranges = [f"an integer from {each.ge} to {each.le}" for each in types if isinstance(each, inspect.IntType)]
    expected = " or ".join([*dict.fromkeys(ranges), ", ".join(dict.fromkeys(values))]).removesuffix(" or ")
    return f"expected {expected}, got " if expected else ""


def _list_field_types(type_: inspect.Type, name: str) -> Iterable[inspect.Type]:
    """Yield the possible types of a field, or of an item of an array. A tag is treated as a literal."""
    if isinstance(type_, inspect.UnionType):
        for each in type_.types:
            yield from _list_field_types(each, name)
    elif isinstance(type_, inspect.StructType):
        if type_.tag is not None and name == type_.tag_field:
            yield inspect.LiteralType((type_.tag,))
        for field in type_.fields:
            if field.encode_name == name:
                yield from _list_alternatives(field.type)
    elif isinstance(type_, inspect.VarTupleType):
        yield from _list_alternatives(type_.item_type)
    elif isinstance(type_, inspect.TupleType):
        for each in type_.item_types:
            yield from _list_alternatives(each)


def _list_alternatives(type_: inspect.Type) -> Iterable[inspect.Type]:
    return type_.types if isinstance(type_, inspect.UnionType) else (type_,)


@lru_cache(maxsize=8)
def _inspect_type(type_: Any) -> inspect.Type:
    return inspect.type_info(type_)
