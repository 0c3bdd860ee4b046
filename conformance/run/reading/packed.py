"""Decompresses input files as a stream: gzip, xz, zstd and bzip2.

Logs and CI artifacts usually arrive compressed, and may come through a pipe, so the format is recognised by its magic bytes and
not by a file name. Truncated data is an error, so that part of a trace is not checked as if it were all. ndjson.py reads every
input through this module.
"""

import bz2
import gzip
import lzma
import zlib
from collections.abc import Callable, Iterator
from compression import zstd
from functools import partial
from typing import Any, BinaryIO, NamedTuple, Protocol, cast

RATIO_MAX = 500
"""How many times its own size a file may unpack to. Otherwise a few kilobytes could keep a check busy for hours."""
FREE_BYTES = 16 << 20
"""The size up to which any ratio is accepted."""
PADDING_MAX = 128 << 20
"""The zeros in a row that do not count for the ratio. etcd preallocates 64 MB for each file of its write-ahead log."""
_ALL_PADDING_MAX = 8 << 30


class Damaged(Exception):
    """The file is damaged or has unexpected contents; the message says what was expected."""


class TooLarge(Damaged):
    """A compressed file or an archive exceeds a limit."""


def require_ordinary_ratio(packed: int, unpacked: int) -> None:
    """Raise TooLarge if so few bytes have unpacked to so many."""
    if unpacked > max(FREE_BYTES, RATIO_MAX * packed):
        raise TooLarge(f"expected a file that unpacks to at most {RATIO_MAX} times its size; if you trust it, unpack it first")


class Content:
    """Measures the `size` of unpacked data without its padding, which packs to almost nothing and takes no work to skip."""

    def __init__(self) -> None:
        self.size = 0
        self._padding = 0
        self._zeros_in_row = 0

    def add(self, block: bytes) -> None:
        """Count the next block."""
        is_empty = block.startswith(b"\0") and block == bytes(len(block))  # This is far quicker than `strip`.
        self._zeros_in_row = self._zeros_in_row + len(block) if is_empty else 0
        padding = 0
        if self._zeros_in_row <= PADDING_MAX and self._padding < _ALL_PADDING_MAX:
            padding = len(block) if is_empty else len(block) - len(block.strip(b"\0"))
        self._padding += padding
        self.size += len(block) - padding


class Source(Protocol):
    """A file that need not be seekable."""

    def peek(self, size: int, /) -> bytes:
        """Return the next bytes without consuming them: at least `size`, unless the file ends before."""

    def read(self, size: int, /) -> bytes: ...


def decompress_blocks(source: Source, size: int) -> Iterator[bytes]:
    """Return the contents of a file, decompressed if necessary, in blocks of about this size. Raises Damaged."""
    first = source.peek(_LONGEST_MAGIC)
    for packing in _COMPRESSIONS:
        if first.startswith(packing.magic):
            return _decompress(packing, source, size)
    return iter(lambda: source.read(size), b"")


class _Compression(NamedTuple):
    name: str
    magic: bytes
    read: Callable[[BinaryIO, int], Iterator[bytes]]


class _Counted:
    """A source, with the number of bytes that were read from it."""

    def __init__(self, source: Source) -> None:
        self._source = source
        self.size = 0

    def read(self, size: int) -> bytes:
        data = self._source.read(size)
        self.size += len(data)
        return data


def _decompress(packing: _Compression, source: Source, size: int) -> Iterator[bytes]:
    """Yield the contents, and translate each library's errors for bad data into Damaged."""
    counted = _Counted(source)
    content = Content()
    try:
        for block in packing.read(cast(BinaryIO, counted), size):
            content.add(block)
            require_ordinary_ratio(counted.size, content.size)
            yield block
    except (EOFError, zlib.error, lzma.LZMAError, zstd.ZstdError) as error:
        raise Damaged(f"expected whole {packing.name} data: {error}") from error
    except OSError as error:
        if error.errno is not None:  # the file cannot be read
            raise
        raise Damaged(f"expected whole {packing.name} data: {error}") from error


def _read_gzip(file: BinaryIO, size: int) -> Iterator[bytes]:
    with gzip.GzipFile(fileobj=file) as reader:
        while block := reader.read1(size):  # This also returns the data before the end of a truncated file.
            yield block


def _read_streams(make_decompressor: Callable[[], Any], file: BinaryIO, size: int) -> Iterator[bytes]:
    """Decompress one stream after the other. LZMAFile and BZ2File end in silence at a later stream that is damaged."""
    decompressor = None
    for packed in iter(partial(file.read, FREE_BYTES // RATIO_MAX), b""):  # What is read ahead counts for the ratio.
        # Zeros may follow a stream, as the format of xz says.
        while decompressor or (packed := packed.lstrip(b"\0")):
            decompressor = decompressor or make_decompressor()
            if block := decompressor.decompress(packed, size):
                yield block
            packed = b""
            if decompressor.eof:
                packed, decompressor = decompressor.unused_data, None
            elif decompressor.needs_input:
                break
    if decompressor:
        raise EOFError("it ends inside a stream")


_COMPRESSIONS = (
    _Compression("gzip", b"\x1f\x8b", _read_gzip),
    _Compression("xz", b"\xfd7zXZ\0", partial(_read_streams, lzma.LZMADecompressor)),
    _Compression("zstd", b"\x28\xb5\x2f\xfd", partial(_read_streams, zstd.ZstdDecompressor)),
    _Compression("bzip2", b"BZh", partial(_read_streams, bz2.BZ2Decompressor)),
)
_LONGEST_MAGIC = max(len(packing.magic) for packing in _COMPRESSIONS)
