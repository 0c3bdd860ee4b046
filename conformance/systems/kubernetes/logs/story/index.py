"""Keeps the writes of audit logs by their objects.

Which objects matter is only known once the causes are followed, and a pipe can be read only once. So all writes go to a
temporary file, and only their positions stay in memory.
"""

from collections import defaultdict
from collections.abc import Sequence
from math import inf
from typing import IO, NamedTuple

import msgspec

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Incomplete
from kubeproof.conformance.run.reading.skipped_lines import NOT_JSON, UnreadLine, get_skipped_lines
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Fact, Malformed
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import STORED_SUBRESOURCES
from kubeproof.conformance.systems.kubernetes.logs.facts.streams import Streams
from kubeproof.conformance.systems.kubernetes.logs.readers.audit import NO_TIMES, NOT_STORED, AuditReader
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import DECODING_ERRORS, Lines
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import Source, show_line
from kubeproof.conformance.systems.kubernetes.logs.story.requests import (
    LoggedEvent,
    LoggedWrite,
    ObjectName,
    decode_write,
    read_maps,
    read_text,
)

WRITES = frozenset({"create", "update", "patch", "delete", "deletecollection"})
ROUTINE = frozenset({"events", "leases"})
"""Most writes are to these resources, and none of them is a cause."""


class _Position(NamedTuple):
    source: Source
    place: int
    offset: int
    size: int


class WriteIndex:
    """The writes of some logs, and the `Reader` that collects them. Of routine objects it keeps those with the `wanted` name."""

    type = LoggedEvent
    signature = AuditReader.signature
    decode = msgspec.json.Decoder(LoggedEvent).decode

    def __init__(self, spool: IO[bytes], wanted: str, limits: Limits) -> None:
        self._spool = spool
        self._size = 0
        self._wanted = wanted
        self._limits = limits
        self._positions: dict[ObjectName, dict[int, _Position]] = defaultdict(dict)
        self.sources: list[Source] = []
        self.nominated: set[ObjectName] = set()
        """The pods for which a scheduler has nominated a node."""
        self.not_found: dict[ObjectName, float] = {}
        """For the objects with the wanted name, the start of the last request which found that they do not exist."""
        self.events = 0
        self.start = inf
        self.end = -inf
        self.remarks: list[str] = []

    def list_names(self) -> list[ObjectName]:
        """Return all objects and collections that have a write."""
        return [*self._positions]

    def load_writes(self, name: ObjectName) -> list[LoggedWrite]:
        """Return the writes to an object. Those to a collection are the deletions that do not list their objects."""
        writes = []
        for source, place, offset, size in self._positions.get(name, {}).values():
            self._limits.check_time()
            self._spool.seek(offset)
            try:
                writes.append(decode_write(self.decode(self._spool.read(size)), *_locate(source, place)))
            except DECODING_ERRORS as error:
                raise InvalidInput(*_locate(source, place), f"expected bodies in JSON: {error}") from error
        return writes

    def read(self, source: Source) -> None:
        """Add an audit log, before any write is loaded. Raises InvalidInput."""
        self.sources.append(source)
        lines = Lines(self, Streams(lambda *_: None), 1, lambda _place, _line: None)
        lines.on_progress = lambda place: show_line("reading", source.path, place - 1)
        try:
            for block in source.blocks:
                self._limits.check()
                lines.read(block)
        except Incomplete:
            self.remarks.append(f"{source.path}: the last line is truncated and was skipped")
        except Malformed as error:
            raise InvalidInput(*_locate(source, error.place), str(error)) from error
        for place, lost in lines.lost.items():
            path, line = _locate(source, place)
            if lost.ends_file or place == 1:  # After a rotation, the log merely starts later or ends earlier.
                self.remarks.append(f"{path}: line {line} is incomplete and was skipped")
            else:
                advice = "it is incomplete, so restore it from the original log" if lost.is_truncated else NOT_JSON
                get_skipped_lines().note_unread(UnreadLine(path, line, advice))

    def read_facts(self, place: int, event: LoggedEvent, /) -> Sequence[Fact]:
        """Keep an event if it is a write. There are no facts to check."""
        if event.stage_timestamp is None or event.request_received_timestamp is None:
            raise Malformed(place, NO_TIMES)
        self.events += 1
        time = event.stage_timestamp.timestamp()
        self.start = min(self.start, time)
        self.end = max(self.end, time)
        if event.shows_absence and event.target.name == self._wanted:
            began = event.request_received_timestamp.timestamp()
            self.not_found[event.target] = max(began, self.not_found.get(event.target, began))
        if event.verb not in WRITES or event.object_ref is None or event.object_ref.api_group in NOT_STORED:
            return ()
        target = event.target
        is_routine = target.resource in ROUTINE and target.name not in ("", self._wanted)
        if event.subresource in STORED_SUBRESOURCES and not is_routine:
            self._keep(place, event)
        return ()

    def _keep(self, place: int, event: LoggedEvent) -> None:
        position = _Position(self.sources[-1], place, self._size, self._spool.write(msgspec.json.encode(event)))
        self._size += position.size
        # A request has a line for each stage, and overlapping exports repeat lines. GKE's entries have no id.
        request = hash((event.audit_id, event.request_received_timestamp, event.user, event.verb, event.uri))
        if event.response_status and event.verb == "deletecollection":
            self._positions[event.target].pop(request, None)
        for name in _list_objects(event):
            if event.response_status or request not in self._positions[name]:
                self._positions[name][request] = position
        if event.subresource == "status" and b'"nominatedNodeName"' in bytes(event.request_object):
            self.nominated.add(event.target)


def _list_objects(event: LoggedEvent) -> list[ObjectName]:
    """Return what an event is about. Only the response has a generated name, or the members of a collection."""
    target = event.target
    if target.name:
        return [target]
    response = msgspec.json.decode(event.response_object)
    objects = [response]
    if event.verb == "deletecollection":
        if not isinstance(response, dict) or "items" not in response:
            return [target]
        objects = read_maps(response, "items")
    return [target._replace(name=name) for value in objects if (name := read_text(value, "metadata", "name"))]


def _locate(source: Source, place: int) -> tuple[str, int]:
    return source.path, source.export.lines[place] if source.export else place
