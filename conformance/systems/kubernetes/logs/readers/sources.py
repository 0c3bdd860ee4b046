"""Detects the format of each input file from its content, and runs the matching reader on it.

`source` looks for the first line that has the JSON fields of a known format (KINDS), also behind a prefix or inside an export's
envelope. Other text goes to the reader of ordinary component logs, since one file may have both. `Sources` then reads all files
for check.py, and maps the `place` of a fact back to its file and line.
"""

from __future__ import annotations

import os
import re
from collections.abc import Generator, Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING, Any, NamedTuple

import msgspec
from msgspec import Raw

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Incomplete
from kubeproof.conformance.run.reading.log_lines import Unwrap, list_unwrappings
from kubeproof.conformance.run.reading.ndjson import align_to_lines, count_newlines
from kubeproof.conformance.run.reading.skipped_lines import NOT_JSON, UnreadLine, get_skipped_lines
from kubeproof.conformance.run.reading.unread import Shape, get_unread_keys
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.progress import show_progress
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Fact
from kubeproof.conformance.systems.kubernetes.logs.facts.providers import recognize_export
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Context, SortedFacts
from kubeproof.conformance.systems.kubernetes.logs.readers.audit import AuditReader, ObservedAuditReader, Observer
from kubeproof.conformance.systems.kubernetes.logs.readers.clients import ClientReader
from kubeproof.conformance.systems.kubernetes.logs.readers.components.reader import ComponentLogs
from kubeproof.conformance.systems.kubernetes.logs.readers.etcd import EtcdReader
from kubeproof.conformance.systems.kubernetes.logs.readers.exports import Export, is_export
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import KeepingSieve, Lines, Lost, is_logger_record
from kubeproof.conformance.systems.kubernetes.logs.readers.polls import Polls
from kubeproof.conformance.systems.kubernetes.logs.readers.runs import RunReader, is_header
from kubeproof.conformance.systems.kubernetes.logs.readers.watches import (
    ListReader,
    StreamReader,
    WatchReader,
    is_list,
    is_watched,
    join_indented_objects,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.yaml_events import convert_yaml_events, has_yaml_events
from kubeproof.conformance.systems.kubernetes.objects.fields import at

if TYPE_CHECKING:
    from kubeproof.conformance.systems.kubernetes.logs.readers.unread_requests import UnreadRequests

LINES_PER_FILE = 1 << 32
"""More lines than any file has. A `place` is the file's number times this, plus the line number."""
RECOGNISED_LINES = 1000
"""After this many lines of other text, a file is taken for an ordinary log."""
_OF_KUBECTL = re.compile(rb'\s*\{\s*"(?:apiVersion|kind|type|object)"')
_LIST = re.compile(rb'"kind": ?"\w*List"')


KINDS: dict[type[Any], tuple[frozenset[str], ...]] = {
    AuditReader: (frozenset({"auditID", "stage"}),),
    ClientReader: (frozenset({"t0", "t1", "method", "path"}),),
    WatchReader: (frozenset({"kind", "stream", "t"}),),
    EtcdReader: (frozenset({"Header", "Events"}), frozenset({"from_revision", "kind"}), frozenset({"member", "kind"})),
    StreamReader: (frozenset({"type", "object"}), frozenset({"apiVersion", "kind", "metadata"})),
}
"""The fields that identify the lines for each reader. Files are read in this order: a write says most about a version."""
_KEYS = (b"auditID", b"t0", b"kind", b"Header", b"object", b"kubeproof")
"""Each line that a reader understands has one of these keys. Most lines of an ordinary log have none, and need no decoding."""
_OF_REQUESTS = (AuditReader, ClientReader, RunReader)
_RESTORE = "it is incomplete, so restore it from the original log, or delete it if its event does not matter"
_NEAR_MISSES = (
    ("an audit event", KINDS[AuditReader][0], b'"verb"'),
    ("a client's request", KINDS[ClientReader][0], b'"/api'),
    ("a line of a recorded watch", KINDS[WatchReader][0], b'"resourceVersion"'),
    ("a watch event", KINDS[StreamReader][0], b'"resourceVersion"'),
    ("an object of Kubernetes", KINDS[StreamReader][1], b'"resourceVersion"'),
)
"""What messages call some lines, their identifying fields, and a text that tells them from the lines of other systems."""


class Source(NamedTuple):
    """A file whose lines a reader understands. It `is_verbatim` unless they are taken out of other text, as by an `export`."""

    path: str
    blocks: Iterator[bytes]
    reader: type[Any]
    export: Export | None = None
    is_verbatim: bool = False
    provider: str = ""


def show_line(phase: str, path: str, line: int) -> None:
    """Say in the progress line how far a file has been read. The name comes last, since a terminal may cut it off."""
    name = "standard input" if path == "-" else os.path.basename(path)
    show_progress(f"{phase}, at line {line:,} of {name}")


def detect_reader(line: bytes) -> type[Any] | None:
    """Return the class of the reader that understands this line, if there is one."""
    if is_header(line):
        return RunReader
    try:
        fields = msgspec.json.decode(line, type=dict[str, Raw])
    except ValueError, RecursionError:
        return None
    if is_logger_record(fields):
        return None
    for reader, signatures in KINDS.items():
        if any(signature <= fields.keys() for signature in signatures):
            return reader
    first_value = next(iter(fields.values()), Raw(b""))
    return ListReader if is_list(first_value) else None


def explain_near_miss(path: str, line: bytes, number: int = 1) -> str:
    """Return what a line of an unknown file lacks to be that of a reader, or "" if that is more than one key."""
    from kubeproof.conformance.systems.kubernetes.inputs.decoding.trace_keys import note_unknown_keys

    try:
        record = msgspec.json.decode(line, type=dict[str, Any])
    except ValueError, RecursionError:
        return ""
    if {"apiVersion", "kind", "metadata"} <= record.keys() and not at(record, "metadata", "resourceVersion"):
        note_unknown_keys((path, number), record)
        problem = 'metadata.resourceVersion: expected a number in quotes that rises with each change, such as "7", found none'
        return problem if at(record, "metadata", "uid") else f"{problem}; add a metadata.uid, too"
    for name, signature, sign in _NEAR_MISSES:
        lacking = signature - record.keys()
        if len(lacking) == 1 and sign in line:
            get_unread_keys().note(path, number, record, Shape("the line", dict.fromkeys(signature)))
            return f"expected the key {min(lacking)!r} in {name}, found none"
    return ""


def open_source(path: str, chunks: Iterator[bytes], components: ComponentLogs, limits: Limits) -> Source | None:
    """Find the reader for a file, by the first of its lines that one understands. Those before it may be an ordinary log."""
    first = next(chunks, b"")
    if is_export(first):
        export = Export(path, components.scan_export(path, chain((first,), chunks), limits))
        return Source(path, export.generate_blocks(), AuditReader, export, provider=recognize_export(first))
    blocks = align_to_lines(chain((first,), chunks), path, limits)
    if has_yaml_events(first):
        export = Export(path, convert_yaml_events(path, blocks))
        return Source(path, export.generate_blocks(), AuditReader, export)
    if _has_indented_objects(first):
        blocks = join_indented_objects(blocks)
    found: list[tuple[type[Any], Unwrap | None, bytes]] = []
    components.read(path, _take_ordinary(path, blocks, found))
    if not found:
        return None
    reader, unwrap, start = found[0]
    blocks = chain((start,), blocks)
    if unwrap is None:
        return Source(path, blocks, reader, is_verbatim=True)
    blocks = _sift(path, blocks, b"auditID" if reader is AuditReader else b"{", components)
    return Source(path, KeepingSieve(path, reader.signature).sift(unwrap(blocks)), reader)


def _has_indented_objects(start: bytes) -> bool:
    """Whether a file has pretty-printed objects for a reader. Other indented JSON may be an export of ordinary logs."""
    if not start.lstrip().startswith((b"{\n", b"{\r")):
        return False
    return bool(_OF_KUBECTL.match(start) or find_reader(next(join_indented_objects(iter((start,))))))


def _take_ordinary(path: str, blocks: Iterator[bytes], found: list[tuple[type[Any], Unwrap | None, bytes]]) -> Iterator[bytes]:
    """Yield the blocks before the first that a reader understands. That one is added to `found`, with its reader."""
    passed = 0
    has_lost_events = False
    with suppress(Incomplete):
        for block in blocks:
            # An API server may print its audit log among its own lines.
            if (passed < RECOGNISED_LINES or b"auditID" in block) and (reading := find_reader(block)):
                found.append((*reading, b"\n" * passed + block))
                return
            # If its backend fails, it prints a summary of each lost event (k8s.io/apiserver, pkg/audit/metrics.go).
            has_lost_events = has_lost_events or b"Error in audit plugin" in block
            if not has_lost_events:
                _require_no_audit_event(path, passed + 1, block)
            yield block
            passed += count_newlines(block)
            show_line("reading", path, passed)


def _sift(path: str, blocks: Iterable[bytes], sign: bytes, components: ComponentLogs) -> Iterator[bytes]:
    """Pass blocks through, and read the lines without the `sign` of an event as an ordinary log.

    That must happen here, while the lines still have their prefixes.
    """
    first = 1
    for block in blocks:
        for number, line in enumerate(block.split(b"\n"), first):
            if line and sign not in line:
                components.read_line(path, number, line)
        first += count_newlines(block)
        yield block


def _require_no_audit_event(path: str, line: int, block: bytes) -> None:
    """Raise InvalidInput for audit events in a form that no reader knows. Skipping them might hide a violation."""
    if (at := find_audit_event(block)) >= 0:
        problem = "expected audit events as JSON, got another form, such as CSV or flattened keys: export them as JSON"
        before = count_newlines(block[:at])
        number = line + before
        raise InvalidInput(path, number, explain_near_miss(path, block.split(b"\n")[before], number) or problem)


def find_audit_event(block: bytes) -> int:
    """Return where a text has an audit event in any form, or -1. The API server's own lines have an id, but no stage."""
    stage = block.find(b"ResponseComplete")
    return stage if stage >= 0 and re.search(rb"(?i)auditid|audit: id=", block) else -1


def find_reader(block: bytes) -> tuple[type[Any], Unwrap | None] | None:
    """Return the reader of the first line that one understands, and how to unwrap such lines, unless they are bare."""
    lines = block.lstrip(b"\r\n").split(b"\n")
    for number, line in enumerate(lines):
        if b"{" not in line or not any(map(line.__contains__, _KEYS)):
            continue
        for text, unwrap in list_unwrappings(line):
            reader = detect_reader(text)
            if reader is StreamReader and not is_watched(text, is_quoted=number > 0 and text != line):
                continue
            if reader:
                return reader, None if text == line else unwrap
    return None


def starts_with_events(start: bytes) -> bool:
    """Return whether a file that starts like this is a log of requests or changes, as opposed to a list or an ordinary log."""
    if is_export(start):
        return True
    if _has_indented_objects(start):
        start = next(join_indented_objects(iter((start,))))
    reading = find_reader(start)
    return reading is not None and not (reading[0] is StreamReader and _LIST.search(start))


class Sources:
    """Reads files one after the other. `events` counts their lines, `remarks` says what was omitted.

    `observe` gets each event of the audit logs, which are then read by this process alone.
    """

    def __init__(self, sources: Iterable[Source], components: ComponentLogs, observe: Observer | None = None) -> None:
        self._components = components
        self._observe = observe
        order = [RunReader, *KINDS, ListReader]
        self._sources = sorted(sources, key=lambda source: order.index(source.reader))
        self.events = 0
        self.remarks: list[str] = []
        self._lost: dict[int, Lost] = {}
        """The events that cannot be read in the current file."""
        self._unread: UnreadRequests | None = None

    @property
    def paths(self) -> list[str]:
        return [source.path for source in self._sources]

    @property
    def are_several(self) -> bool:
        return len(self._sources) > 1

    @property
    def readers(self) -> set[object]:
        """The readers of the files."""
        return {source.reader for source in self._sources}

    @property
    def have_audit_log(self) -> bool:
        return any(file.reader is AuditReader for file in self._sources)

    def follow(self, context: Context) -> Generator[list[Fact]]:
        """Yield the facts of all files in blocks, as soon as they are read."""
        for number, source in enumerate(self._sources):
            with self._open_lines(number, context) as lines:
                yield from map(lines.read, source.blocks)

    def read(self, context: Context, facts: SortedFacts, jobs: int, limits: Limits) -> None:
        """Add the facts of all files to `facts`. Long audit logs are read by `jobs` processes."""
        for number, source in enumerate(self._sources):
            with self._open_lines(number, context) as lines:
                if type(lines.reader) is AuditReader and jobs > 1:
                    _read_in_parallel(source, lines, context, facts, jobs, limits)
                else:
                    for block in source.blocks:
                        facts.add(lines.read(block))

    def locate(self, place: int) -> tuple[str, int]:
        """Return the file and the line number of a fact's `place`."""
        number, line = divmod(place, LINES_PER_FILE)
        source = self._sources[number]
        return source.path, line if source.export is None else source.export.lines[line]

    def _read_ordinary(self, place: int, line: bytes) -> None:
        number, line_number = divmod(place, LINES_PER_FILE)
        source = self._sources[number]
        if source.is_verbatim:  # The others were read with their prefixes or envelopes.
            self._components.read_line(source.path, line_number, line)
        if line.strip() and place not in self._lost:
            get_skipped_lines().note_text(*self.locate(place), Sources)

    @contextmanager
    def _open_lines(self, number: int, context: Context) -> Iterator[Lines]:
        from kubeproof.conformance.systems.kubernetes.logs.readers.slips import Screen  # Ordinary logs need no types of the API.

        source = self._sources[number]
        context.audited.provider = context.audited.provider or source.provider
        if self._observe and source.reader is AuditReader:
            reader = ObservedAuditReader(context, self._observe)
        else:
            reader = source.reader(context)
        lines = Lines(reader, context.streams, number * LINES_PER_FILE + 1, self._read_ordinary)
        lines.screen = Screen(source.reader, self.locate).take
        if type(lines.reader) is AuditReader:
            lines.try_read = Polls(lines.reader).try_read
        lines.on_progress = lambda place: show_line("reading", source.path, place % LINES_PER_FILE - 1)
        self._lost = lines.lost
        try:
            yield lines
        except Incomplete:
            lines.lost[lines.place] = Lost(b"", is_truncated=True, ends_file=True)
        finally:
            self.events += lines.events
            for place, lost in lines.lost.items():
                self._report_lost(source, place, lost, context)

    def _report_lost(self, source: Source, place: int, lost: Lost, context: Context) -> None:
        """Report an event that cannot be read. If a rotation has cut it, the log merely starts later or ends earlier."""
        if lost.ends_file:
            self.remarks.append(f"{source.path}: the last line is truncated and was skipped")
        elif lost.is_truncated and place % LINES_PER_FILE == 1 and not lost.start.startswith(b"{"):
            self.remarks.append(f"{source.path}: line 1 is incomplete and skipped")
        else:
            # Recognising a trace of any format imports this module, and needs no rules.
            from kubeproof.conformance.systems.kubernetes.logs.readers import unread_requests

            self._unread = self._unread or unread_requests.UnreadRequests(context, self.locate)
            could_explain = partial(self._unread.could_explain, place, lost.start)
            advice = _RESTORE if lost.is_truncated else NOT_JSON
            # The lack of an event of a watch explains nothing, since the checker forgets what the watch has delivered.
            explains = could_explain if source.reader in _OF_REQUESTS else lambda _: False
            get_skipped_lines().note_unread(UnreadLine(*self.locate(place), advice, explains))


def _read_in_parallel(source: Source, lines: Lines, context: Context, facts: SortedFacts, jobs: int, limits: Limits) -> None:
    # Recognising a trace of any format imports this module, and needs no multiprocessing.
    from kubeproof.conformance.systems.kubernetes.logs.readers.parallel import ParallelReader

    reader = ParallelReader(lines, context, facts, jobs, limits)
    if source.export is not None:
        reader.read_export(source.export)
    elif source.is_verbatim:
        reader.read_file(source.path, source.blocks)
    else:
        reader.read_stream(source.blocks)
