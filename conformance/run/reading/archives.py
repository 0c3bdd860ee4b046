"""Opens zip and tar archives, so that a member can be read by a path such as `bundle.tar.gz/logs/etcd.log`.

Archives come from strangers. A member's name is therefore only a label: nothing is created under it, and no link is followed.
The archive is copied to one temporary file without a name, since a pipe or a compressed stream cannot seek. It shares the limits
below with all archives within it. ndjson.py reads the members, and folders.py lists them.
"""

import lzma
import os
import stat
import struct
import tarfile
import tempfile
import weakref
import zipfile
import zlib
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import PurePath
from typing import Any, BinaryIO, NamedTuple, cast

from kubeproof.conformance.run.reading.packed import Content, Damaged, TooLarge, decompress_blocks, require_ordinary_ratio

MAX_BYTES = 8 << 30
"""The size of all members when they are unpacked."""
MAX_MEMBERS = 100_000
MAX_DEPTH = 4
"""The number of archives around a file."""
MAX_NAME_LENGTH = 1024
_MAX_READ_BYTES = 1 << 20
SIGNATURE_BYTES = tarfile.BLOCKSIZE
_ZIP = (b"PK\x03\x04", b"PK\x05\x06")
# zipfile raises RuntimeError for unknown methods of compression.
_ERRORS = (
    tarfile.TarError,
    zipfile.BadZipFile,
    EOFError,
    zlib.error,
    lzma.LZMAError,
    RuntimeError,
    ValueError,
    OverflowError,
    IndexError,
    struct.error,
)


class _Budget:
    """What an archive and those within it have used of the limits. A member that is read twice counts once."""

    def __init__(self) -> None:
        self._sizes: dict[PurePath, int] = {}
        self._total = 0
        self._contents: dict[PurePath, int] = {}
        self._content_total = 0
        self.packed = 0
        """The size of the outermost archive without padding, which is known once it is listed."""

    def charge_content(self, path: PurePath, size: int) -> None:
        """Note how much was read of a member. Its declared size does not tell how much of it is padding. Raises TooLarge."""
        more = size - self._contents.get(path, 0)
        if more > 0:
            require_ordinary_ratio(self.packed, self._content_total + more)
            self._contents[path] = size
            self._content_total += more

    def charge(self, path: PurePath, size: int) -> None:
        """Note that a member has at least this size. Raises TooLarge."""
        known = self._sizes.get(path)
        if known is not None and size <= known:
            return
        if known is None and len(self._sizes) >= MAX_MEMBERS:
            raise _refuse(f"{MAX_MEMBERS:,} members")
        total = self._total + size - (known or 0)
        if total > MAX_BYTES:
            raise _refuse(f"{MAX_BYTES / 2**30:g} GiB when unpacked")
        self._sizes[path] = size
        self._total = total


def _refuse(limit: str) -> TooLarge:
    return TooLarge(f"expected an archive with at most {limit}: unpack the files that matter")


class _Copy:
    """A seekable copy of a stream. It grows on demand, so that a huge member of a tar archive is refused by its header."""

    def __init__(self, blocks: Iterator[bytes]) -> None:
        self.file = tempfile.TemporaryFile()  # noqa: SIM115
        weakref.finalize(self, self.file.close)
        self.damage = ""
        self._blocks = blocks
        self.size = 0
        self.content = Content()
        self._position = 0

    def fill(self, size: int) -> None:
        """Copy the stream up to this size, or to its end or its first damage."""
        try:
            while self.size < size and (block := next(self._blocks, None)) is not None:
                self._append(block)
                if self.size > MAX_BYTES:
                    raise _refuse(f"{MAX_BYTES / 2**30:g} GiB when unpacked")
        except TooLarge:
            raise
        except Damaged as error:
            self.damage = str(error)
        self.file.flush()

    def _append(self, block: bytes) -> None:
        """Leave holes for the zeros at both ends. They may not count for the ratio, so a tiny archive could fill the disk."""
        if block != bytes(len(block)):  # This is far quicker than `strip`.
            rest = block.lstrip(b"\0")
            self.file.seek(self.size + len(block) - len(rest))
            self.file.write(rest.rstrip(b"\0"))
        self.size += len(block)
        self.file.truncate(self.size)
        self.content.add(block)

    def read(self, size: int) -> bytes:
        if not 0 <= size <= _MAX_READ_BYTES:  # tarfile reads an extended header into memory, whatever size it claims.
            raise tarfile.ReadError("a header is too long")
        self.fill(self._position + size)
        data = os.pread(self.file.fileno(), size, self._position)
        self._position += len(data)
        return data

    def read_tail(self) -> bytes:
        """Copy the whole stream, and return its last bytes."""
        self.fill(MAX_BYTES + 1)
        self.seek(max(0, self.size - _MAX_READ_BYTES))
        return self.read(_MAX_READ_BYTES)

    def seek(self, position: int) -> None:
        self._position = position

    def tell(self) -> int:
        return self._position


class Member(NamedTuple):
    """A regular file in an archive."""

    size: int
    open: Callable[[], Any]


class Archive:
    """The regular `files` of an archive, and the `names` in each of its folders. `damage` says why members may be missing."""

    def __init__(self, path: PurePath, start: bytes, blocks: Iterator[bytes], outer: Archive | None) -> None:
        self.path = path
        self.kind = "zip" if start.startswith(_ZIP) else "tar"
        self.files: dict[PurePath, Member] = {}
        self.names: dict[PurePath, set[str]] = {path: set()}
        self._depth: int = outer._depth + 1 if outer else 1
        self._budget: _Budget = outer._budget if outer else _Budget()
        if self._depth > MAX_DEPTH:
            raise _refuse(f"{MAX_DEPTH} levels of nesting")
        self._copy = _Copy(blocks)
        self.damage = ""
        try:
            if self.kind == "zip":
                self._list_zip()
            else:
                self._list_tar()
        except _ERRORS as error:
            self.damage = f"expected whole {self.kind} data: {error}"
        if outer is None:
            self._budget.packed = self._copy.content.size
        self.damage = self._copy.damage or self.damage
        if not self.files:
            raise Damaged(self.damage or f"expected files in the {self.kind} archive, found none")

    def read(self, path: PurePath, block_bytes: int) -> Iterator[bytes]:
        """Yield the contents of a member, which may be compressed again. Raises Damaged."""
        size = 0
        content = Content()
        try:
            with self.files[path].open() as file:
                for block in decompress_blocks(file, block_bytes):
                    size += len(block)
                    content.add(block)
                    self._budget.charge(path, size)
                    self._budget.charge_content(path, content.size)
                    yield block
        except _ERRORS as error:
            raise Damaged(f"expected whole {self.kind} data: {error}") from error

    def _list_zip(self) -> None:
        # zipfile reads a directory of any size into memory, and does not compare it with the count in the last record.
        count, directory_bytes = _measure_zip_directory(self._copy.read_tail())
        if count > MAX_MEMBERS or directory_bytes > MAX_MEMBERS * MAX_NAME_LENGTH:
            raise _refuse(f"{MAX_MEMBERS:,} members")
        archive = zipfile.ZipFile(self._copy.file)
        if len(archive.infolist()) < count:
            self.damage = "expected whole zip data: its directory lacks members"
        for entry in archive.infolist():
            if stat.S_ISLNK(entry.external_attr >> 16):
                self._admit(entry.filename, 0)
            elif not entry.filename.endswith(("/", "\\")):
                path = self._admit(entry.filename, entry.file_size)
                self.files[path] = Member(entry.file_size, partial(_open_zip_member, archive, entry))

    def _list_tar(self) -> None:
        archive = tarfile.TarFile(fileobj=cast(BinaryIO, self._copy), errors="replace")
        for count, entry in enumerate(archive, 1):
            if count > MAX_MEMBERS:  # Empty folders and repeated links take memory, too.
                raise _refuse(f"{MAX_MEMBERS:,} members")
            if entry.size < 0:
                raise tarfile.ReadError("a size is negative")
            if entry.isfile():
                self.files[self._admit(entry.name, entry.size)] = Member(entry.size, partial(archive.extractfile, entry))
            elif not entry.isdir():
                self._admit(entry.name, 0)
        # tarfile takes a missing or damaged header for the end. The real end has only zeros.
        self._copy.seek(archive.offset)
        rest = self._copy.read(_MAX_READ_BYTES)
        if not rest or rest.strip(b"\0"):
            raise tarfile.ReadError("a header is missing or damaged")

    def _admit(self, name: str, size: int) -> PurePath:
        """Count a member, and return its path, which is below that of the archive and differs from all others."""
        parts = [
            part
            for part in name[-MAX_NAME_LENGTH:].replace("\0", "").replace("\\", "/").split("/")
            if part not in ("", ".", "..")
        ]
        *folders, last = parts or ["unnamed"]
        path = self.path
        for folder in folders:
            path /= folder
            while path in self.files:
                path = path.with_name(f"{path.name}~")
        path /= last
        while path in self.files or path in self.names:
            path = path.with_name(f"{path.name}~{len(self.files)}")
        self._budget.charge(path, size)
        child = path
        while child.parent not in self.names:
            self._budget.charge(child.parent, 0)
            self.names[child.parent] = {child.name}
            child = child.parent
        self.names[child.parent].add(child.name)
        return path


def _measure_zip_directory(tail: bytes) -> tuple[int, ...]:
    """Return the number of members and the size of their directory (PKWARE's APPNOTE.TXT, 4.3.14 to 4.3.16)."""
    before, _, record = tail.rpartition(b"PK\x05\x06")
    if len(record) == len(tail):
        raise zipfile.BadZipFile("its directory is missing")
    zip64_record = before[-76:]
    if zip64_record.startswith(b"PK\x06\x06"):
        return struct.unpack_from("<32xQQ", zip64_record)
    return struct.unpack_from("<6xHI", record)


def _open_zip_member(archive: zipfile.ZipFile, entry: zipfile.ZipInfo) -> Any:
    if entry.flag_bits & 1:
        raise Damaged(f"expected a zip archive without a password, {entry.filename} has one")
    return archive.open(entry)


def is_archive(start: bytes) -> bool:
    """Return whether a file with these first SIGNATURE_BYTES is a zip or tar archive."""
    return start.startswith(_ZIP) or start.startswith((b"ustar\0", b"ustar  \0"), 257)


OPEN_ARCHIVES: dict[PurePath, Archive] = {}
"""The archives of the current input. They outlive its check, because a report reads the cited lines again."""


def get_archive(path: PurePath) -> Archive | None:
    """Return the innermost open archive that is at this path or around it."""
    if not OPEN_ARCHIVES:
        return None
    return next((OPEN_ARCHIVES[each] for each in (path, *path.parents) if each in OPEN_ARCHIVES), None)
