"""Reads watches: recordings of them, with the lists that they begin with, and streams as servers and kubectl print them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

import msgspec
from msgspec import Raw, Struct

from kubeproof.conformance.run.format import Incomplete
from kubeproof.conformance.systems.kubernetes.logs.facts import Fact, Listing, Shown
from kubeproof.conformance.systems.kubernetes.logs.objects import (
    NOTHING,
    Metadata,
    Object,
    is_removed,
    resource_of,
    state_of,
    version_of,
)
from kubeproof.conformance.systems.kubernetes.logs.streams import Stream, Streams

TYPES = ("ADDED", "MODIFIED", "DELETED", "PRINTED", "LEFT")
"""kubectl prints objects without the type of the event: then it is one of the last two."""


class WatchLine(Struct):
    """A line of a recording (docs/checking-kubernetes.md)."""

    kind: str
    stream: str = ""
    t: str = ""
    t0: str = ""
    type: str = ""
    object: Object | None = None
    resourceVersion: str = ""  # noqa: N815 - as the API names it
    param_resourceVersion: str = ""  # noqa: N815
    items: tuple[Object, ...] = ()


class WatchReader:
    """Reads a recording, whose lines belong to several streams. Their order is checked at once."""

    type = WatchLine
    decode = msgspec.json.Decoder(WatchLine).decode
    skipped = ()

    def __init__(self, clocks: Iterator[int], streams: Streams) -> None:
        self._clock = next(clocks)
        self._streams = streams
        self._open: dict[str, Stream] = {}

    def facts(self, place: int, line: WatchLine) -> Sequence[Fact]:
        """The facts in a line."""
        stream = self._open.get(line.stream)
        if stream is None:
            resource = line.stream.split("/")[1] if "/" in line.stream else ""
            stream = self._open[line.stream] = self._streams.open(line.stream, resource)
        version = version_of(line.resourceVersion)
        if line.kind == "EVENT" and line.object is not None:
            return _event(stream, place, line.type, line.object)
        if line.kind == "LIST":
            return self._list(stream, place, line, version)
        if line.kind == "WATCH":
            stream.resume(version)
        return ()

    def _list(self, stream: Stream, place: int, line: WatchLine, version: int) -> Sequence[Fact]:
        shown = [_shown(stream, place, "LISTED", each, version) for each in line.items]
        stream.restart(version, shown)
        if line.param_resourceVersion or not line.t0:
            return shown
        return [Listing(version, place, line.t0, line.t, self._clock), *shown]


class ListLine(Struct):
    """A list, and the times of call and return."""

    t0: str
    t1: str
    resourceVersion: str  # noqa: N815 - as the API names it
    items: tuple[Object, ...] = ()


def is_list(value: Raw) -> bool:
    """Whether a JSON value is a list with its times."""
    try:
        return bool(msgspec.json.decode(value, type=ListLine))
    except (ValueError, RecursionError):
        return False


class ListReader:
    """Reads lists of several resources in one line, by resource."""

    type = dict[str, ListLine]
    decode = msgspec.json.Decoder(dict[str, ListLine]).decode
    skipped = ()

    def __init__(self, clocks: Iterator[int], streams: Streams) -> None:
        self._clock, self._streams = next(clocks), streams

    def facts(self, place: int, line: dict[str, ListLine]) -> Sequence[Fact]:
        """The facts in a line."""
        found: list[Fact] = []
        for resource, each in line.items():
            version, stream = version_of(each.resourceVersion), self._streams.open("a list", resource, shows_all=False)
            found.append(Listing(version, place, each.t0, each.t1, self._clock))
            found += [_shown(stream, place, "LISTED", item, version) for item in each.items if item.metadata]
        return found


class StreamLine(Struct):
    """A watch event as a server sends it, or an object as kubectl prints it."""

    type: str = ""
    object: Object | None = None
    kind: str = ""
    apiVersion: str = ""  # noqa: N815 - as the API names it
    metadata: Metadata | None = None
    spec: Raw = NOTHING
    status: Raw = NOTHING


class StreamReader:
    """Reads one watch, which may have a selector."""

    type = StreamLine
    decode = msgspec.json.Decoder(StreamLine).decode
    skipped = ()

    def __init__(self, _clocks: Iterator[int], streams: Streams) -> None:
        self._stream = streams.open("the watch", "", shows_all=False)

    def facts(self, place: int, line: StreamLine) -> Sequence[Fact]:
        """The facts in a line."""
        if line.object is not None:
            return _event(self._stream, place, line.type, line.object)
        if line.metadata is None:
            return ()
        type_ = "LEFT" if line.metadata.deletionTimestamp and is_removed(line.metadata) else "PRINTED"
        return _event(self._stream, place, type_, Object(line.kind, line.apiVersion, line.metadata, line.spec, line.status))


def one_line_each(blocks: Iterator[bytes]) -> Iterator[bytes]:
    """Put each object that kubectl prints on many lines on the last of them."""
    begun: list[bytes] = []
    for block in blocks:
        lines = block.split(b"\n")
        for at, line in enumerate(lines):
            if begun or line.rstrip() == b"{":
                begun.append(line)
                lines[at] = b""
            if begun and line.rstrip() == b"}":
                lines[at], begun = b"".join(begun), []
        yield b"\n".join(lines)
    if begun:
        raise Incomplete("the last object is cut off and was left out")


def _event(stream: Stream, place: int, type_: str, object_: Object) -> Sequence[Fact]:
    version = version_of(object_.metadata.resourceVersion) if object_.metadata else 0
    if type_ == "BOOKMARK":
        stream.bookmark(version, place)
        return ()
    if type_ not in TYPES or not version:
        return ()
    shown = _shown(stream, place, type_, object_, version)
    stream.take(shown)
    return (shown,)


def _shown(stream: Stream, place: int, type_: str, object_: Object, seen: int) -> Shown:
    metadata = object_.metadata
    assert metadata is not None
    resource = stream.resource or resource_of(object_.kind, object_.apiVersion)
    name, version = f"{metadata.namespace}/{metadata.name}", version_of(metadata.resourceVersion)
    return Shown(version, place, stream.number, type_, resource, name, metadata.uid, seen, state_of(resource, object_))
