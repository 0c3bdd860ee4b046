"""Splits a bundle into the parts that may have logs or objects: files, members of archives, and sections of a text."""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from enum import Flag, auto
from functools import partial
from itertools import dropwhile, islice
from pathlib import Path

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.archives import OPEN_ARCHIVES, get_archive
from kubeproof.conformance.run.reading.folders import find_paths, find_root, list_files, measure_file
from kubeproof.conformance.run.reading.ndjson import SeveralFiles, count_newlines, read_chunks
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.bundles.sections import Section, SplitText, has_sections
from kubeproof.conformance.systems.kubernetes.logs.readers.components.reader import has_entries
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import find_audit_event, starts_with_events
from kubeproof.conformance.systems.kubernetes.logs.snapshots.detection import is_snapshot

BINARY = re.compile(rb"[\x01-\x06\x0e-\x1a]")
"""Control codes that text does not have. Zeros prove nothing: a loss of power or a rotation leaves them in a log."""
_OTHER_ARCHIVES = {b"7z\xbc\xaf\x27\x1c": "7z", b"Rar!\x1a\x07": "rar", b"\x04\x22\x4d\x18": "lz4"}
_OF_KUBELET = re.compile(r"(?P<pod>[a-z0-9.-]+)_(?P<namespace>[a-z0-9-]+)_(?P<container>[a-z0-9-]+)-[0-9a-f]{64}\.log")
"""A file of /var/log/containers."""
_OVERLAP_BYTES = 1 << 14
_SEARCHED_CHUNKS = 256
"""An invalid part is searched only so far, about 64 MiB. A longer one may have anything."""


class Content(Flag):
    """What a text has for the check: the events of audit logs and watches, or the messages of ordinary logs."""

    NOTHING = 0
    EVENTS = auto()
    MESSAGES = auto()
    UNKNOWN = EVENTS | MESSAGES


@dataclass(slots=True, eq=False)
class Part:
    """A text that can be read repeatedly. After an `error`, only the lines before `end_line` are read."""

    path: str
    open: Callable[[], Iterator[bytes]]
    sections: Sequence[Section] = ()
    """The sections of the file that it has, unless it is the whole file."""
    is_chosen: bool = False
    """Whether the user has named this very file, which must then be valid."""
    error: InvalidInput | None = None
    end_line: int | None = None
    unread: Content = Content.NOTHING
    is_snapshot: bool = False

    def read(self) -> Iterator[bytes]:
        """Yield the text in chunks, up to the first damage or invalid line. Half a snapshot would lack objects that exist."""
        try:
            chunks = self.open() if self.end_line is None else _cut(self.open(), self.end_line)
            start = next(chunks, b"")
            self.is_snapshot = is_snapshot(start)
            yield start
            yield from chunks
        except InvalidInput as error:
            if self.is_chosen or self.is_snapshot:
                raise
            self.error = error
            self.unread = Content.UNKNOWN

    def has_error(self, error: InvalidInput) -> bool:
        """Return whether an error is about this part."""
        if error.args[0] != self.path:
            return False
        return not self.sections or error.line is None or any(error.line in section.lines for section in self.sections)

    def reject(self, error: InvalidInput) -> None:
        """Omit the text from an invalid line on, or all of it if that has not helped."""
        if self.end_line is not None:
            self.end_line = 1
            return
        self.error = error
        if self.is_snapshot:
            # It may also be the objects that `kubectl get --watch` prints.
            self.unread = find_content(islice(self.open(), 1)) & Content.EVENTS
            self.end_line = 1
        else:
            chunks = self.read()
            content = find_content(islice(chunks, _SEARCHED_CHUNKS))
            if next(chunks, None) is not None:
                content = Content.UNKNOWN
            self.unread |= content
            self.end_line = error.line or 1


def _cut(chunks: Iterator[bytes], end_line: int) -> Iterator[bytes]:
    wanted = end_line - 1
    for chunk in chunks:
        count = count_newlines(chunk)
        if count >= wanted:
            yield chunk.removesuffix(chunk.split(b"\n", wanted)[-1])
            return
        wanted -= count
        yield chunk


def find_content(chunks: Iterable[bytes]) -> Content:
    """Return what a text has, even if its lines are too long or invalid."""
    content = Content.NOTHING
    rest = b""
    for number, chunk in enumerate(chunks):
        text = rest + chunk.strip(b"\0")  # A rotation may leave gigabytes of zeros.
        if find_audit_event(text) >= 0 or (number == 0 and starts_with_events(text)):
            content |= Content.EVENTS
        if Content.MESSAGES not in content and has_entries(text):
            content |= Content.MESSAGES
        rest = text[text.rfind(b"\n") + 1 :][-_OVERLAP_BYTES:]
    return content


class Splitter:
    """Yields the parts of inputs, and notes what it omits. A part that cannot be opened is empty, and has an error."""

    def __init__(self, limits: Limits) -> None:
        self._limits = limits
        self.skipped_sections: list[str] = []
        """The sections without content, each as `FILE: NAME`."""
        self.copies: dict[str, str] = {}
        """For each omitted copy of a log, the file that is read instead."""

    def split_folder(self, folder: Path) -> Iterator[Part]:
        """Yield the parts of a folder or an archive."""
        archive = get_archive(folder)
        if archive and archive.damage:
            yield _make_unread(InvalidInput(str(archive.path), None, archive.damage))
        files = list_files(find_root(folder))
        self.copies |= self._find_copies(files)
        for path in files:
            try:
                if str(path) not in self.copies:
                    yield from self._split_file(path)
            except InvalidInput as error:
                yield _make_unread(error)

    def _split_file(self, path: Path) -> Iterator[Part]:
        start = b""
        if path not in OPEN_ARCHIVES:
            with suppress(SeveralFiles):
                start = next(self._read(path), b"")
        if path in OPEN_ARCHIVES:
            yield from self.split_folder(path)
        elif has_sections(start):
            yield from self.split_text(str(path), self._read(path))
        elif not _is_binary(start):
            yield Part(str(path), partial(self._read, path))
        for magic, name in _OTHER_ARCHIVES.items():
            if start.startswith(magic):
                raise InvalidInput(str(path), None, f"expected a zip or tar archive, got {name}: unpack it first")

    def _read(self, path: Path) -> Iterator[bytes]:
        return dropwhile(lambda chunk: not chunk.strip(b"\0"), read_chunks(str(path), self._limits))

    def split_text(self, path: str, chunks: Iterator[bytes]) -> Iterator[Part]:
        """Yield the objects of a text with sections, its ordinary logs, and each of its audit logs."""
        text = SplitText(path, chunks)
        if text.damage:
            yield _make_unread(text.damage)
        objects = []
        ordinary = []
        audited = []
        for section in text.sections:
            self._limits.check()
            if not section.name:
                objects.append(section)
            elif any(find_audit_event(chunk) >= 0 for chunk in text.read(section)):
                audited.append([section])
            elif Content.MESSAGES in find_content(text.read(section)):
                ordinary.append(section)
            else:
                self.skipped_sections.append(f"{Path(path).name}: {section.name}")
        for sections in filter(None, [objects, ordinary, *audited]):
            yield Part(path, partial(text.join, sections), sections)

    def _find_copies(self, files: Sequence[Path]) -> dict[str, str]:
        """Pair the files of /var/log/containers with those of /var/log/pods, to which they link. kind exports both as files."""
        copies = {}
        known = {*files}
        for link in files:
            if found := _OF_KUBELET.fullmatch(link.name):
                pattern = "pods/{namespace}_{pod}_*/{container}/*.log".format_map(found)
                for target in known.intersection(find_paths(link.parent.parent, pattern)):
                    shorter, longer = sorted((link, target), key=measure_file)
                    if self._read_start(longer).startswith(self._read_start(shorter) or b"\0"):
                        copies[str(shorter)] = str(longer)
        return copies

    def _read_start(self, path: Path) -> bytes:
        return next(Part(str(path), partial(self._read, path)).read(), b"")


def _make_unread(error: InvalidInput) -> Part:
    return Part(error.args[0], lambda: iter(()), error=error, end_line=1, unread=Content.UNKNOWN)


def _is_binary(start: bytes) -> bool:
    """Return whether a file is no log, but a database or an image."""
    return b"\0" in start and bool(BINARY.search(start)) and b"auditID" not in start and not has_entries(start)
