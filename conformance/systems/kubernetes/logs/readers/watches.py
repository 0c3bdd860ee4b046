"""Turns watches and lists into facts. There is a reader for each of three formats.

- `WatchReader` reads the recordings of `kubeproof record kubernetes`: several streams with times, each a list and its watches.
- `StreamReader` reads one raw watch, as a server sends it or as `kubectl get --watch -o json` prints it.
- `ListReader` reads snapshots: lists of several resources with their times.

Each event becomes a `Sighting` for the history. It also goes to its `Stream` (facts/streams.py) right away, because the order
of delivery can only be checked before the facts are sorted.

docs/kubernetes-logs.md has an example of a recording. Its lines have these fields:

- `LIST`: `t0` is the time when the list was requested. A list may take several lines, with `page` counted from 1 and
  `"more":true` in all but the last.
- `WATCH` has the options of its request, and the time of that in `t0` or else `t`. Without a `resourceVersion`, or with "0", the
  watch starts with the existing objects. `sendInitialEvents` is true for a streaming list, whose state must be no older than
  `resourceVersion`, or the latest without one. It is false if the watch does not start with the existing objects.
  `allowWatchBookmarks` is false if a streaming list has not requested the bookmark that ends it.
- `EVENT`: `type` is `ADDED`, `MODIFIED`, `DELETED`, `BOOKMARK` or `ERROR`.
- `CLOSE` may have `awaited`, which is a resourceVersion that the client waited for while no fault was active. If the watch did
  not deliver the changes up to that version, `watch_makes_progress` is violated.

Objects in a line with `"reduced":true` have only the fields that `record` keeps, and only these are compared with other logs.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from datetime import datetime
from typing import Any, Literal

import msgspec
from msgspec import Raw, field

from kubeproof.conformance.run.reading.event_lines import find_wrapped_event
from kubeproof.conformance.run.reading.format import Incomplete
from kubeproof.conformance.run.reading.signatures import Signature
from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.bodies import NO_BODY
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Fact, Listing, Malformed, Request, Scope, Sighting, Start
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import (
    EVENTS,
    Document,
    Fields,
    guess_resource,
    parse_resource_version,
    qualify_resource,
)
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import (
    Context,
    attach_items,
    decode_field,
    get_form,
    read_list_items,
)
from kubeproof.conformance.systems.kubernetes.logs.facts.silence import StallDetector
from kubeproof.conformance.systems.kubernetes.logs.facts.streams import BOOKMARK, PRINTED, Delivered, Stream, guess_namespace
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import is_logger_record

CHANGES = {"ADDED": facts.ADDED, "MODIFIED": facts.MODIFIED, "DELETED": facts.DELETED}
SELECTED_CHANGES = {"ADDED": facts.PRESENT, "MODIFIED": facts.MODIFIED, "DELETED": facts.LEFT, PRINTED: facts.PRESENT}
"""With a selector, an object is ADDED when it starts to match and DELETED when it ceases to."""
END_OF_LIST = b'"k8s.io/initial-events-end"'
"""The annotation of the bookmark that follows the objects of a streaming list."""
_TRUE = (True, "true")
"""A recorder may copy an option from the query as text."""


class WatchLine(Fields, frozen=True):
    """A line of a recording (docs/kubernetes-logs.md)."""

    kind: str
    stream: str = ""
    t: datetime | None = None
    t0: datetime | None = None
    type: str = ""
    object: Raw = NO_BODY
    resource_version: str | None = None
    wanted: str | None = field(default=None, name="param_resourceVersion")
    namespace: str = ""
    label_selector: str = ""
    field_selector: str = ""
    items: Raw = NO_BODY
    page: int = 1
    more: bool = False
    reduced: bool = False
    send_initial_events: bool | Literal["true", "false"] | None = None
    allow_watch_bookmarks: bool | Literal["true", "false"] = True
    awaited: str = ""
    error: Any = None


class WatchReader:
    """Reads a recording, whose lines belong to several streams. Their order is checked immediately."""

    type = WatchLine
    signature = Signature(("stream", "kind", "t"))
    decode = msgspec.json.Decoder(WatchLine).decode

    def __init__(self, context: Context, test_clock: int | None = None) -> None:
        self._is_test = test_clock is not None
        self._clock = context.clocks.add() if test_clock is None else test_clock
        self._streams = context.streams
        self._open: dict[str, Stream] = {}
        self._silences: dict[str, StallDetector] = defaultdict(StallDetector)
        """By server."""
        self._begun: dict[str, tuple[int, int, list[Sighting]]] = {}
        """By stream, the version, the last page and the items of a list that continues in later lines."""

    def read_facts(self, place: int, line: WatchLine) -> Sequence[Fact]:
        """Return the facts in one line."""
        stream = self._open.get(line.stream)
        if stream is None:
            if line.kind not in ("EVENT", "LIST", "WATCH"):
                return ()
            if "/" not in line.stream:
                raise Malformed(place, f"stream: expected SERVER/RESOURCE, got {line.stream!r}")
            plural, _, group = line.stream.split("/")[1].partition(".")
            stream = self._open[line.stream] = self._streams.open(f"the watch {line.stream}", qualify_resource(plural, group))
        if line.label_selector or line.field_selector:
            stream.shows_all = False
            stream.selectors = line.label_selector, line.field_selector
        stream.declared_namespace = line.namespace or stream.declared_namespace
        reached = stream.reached
        found: Sequence[Fact] = ()
        if line.kind == "EVENT":
            ended = self._complete_start(stream, stream.start, place, line) if stream.start else ()
            form = facts.REDUCED if line.reduced else ""
            found = _read_event(stream, place, line.type, bytes(line.object), form)
            if self._is_test and line.t and line.type in CHANGES and type(event := found[0]) is Sighting:
                event.request = Request(event.at, place, line.t.timestamp(), line.t.timestamp(), self._clock, "watch")
            if ended:
                stream.start = None
                found = [*found, *ended]
        elif line.kind == "LIST":
            found = self._read_list_page(stream, place, line)
        elif line.kind == "WATCH":
            found = _abandon_start(stream, place)
            self._start_watch(stream, place, line)
        elif line.kind == "CLOSE":
            found = _abandon_start(stream, place)
        # A test delays watches on purpose, and says itself when it has waited for one.
        if line.t and not self._is_test:
            self._note_time(stream, place, line, line.t.timestamp(), reached)
        if line.awaited:
            stream.overdue = Delivered(parse_resource_version(line.awaited), place, "")
            stream.is_awaited = True
        return found

    def _start_watch(self, stream: Stream, place: int, line: WatchLine) -> None:
        """Continue or restart a stream, as its options say (Kubernetes, "API concepts: semantics for watch")."""
        version = parse_resource_version(line.resource_version or "")
        wants_objects = line.send_initial_events in _TRUE
        stream.resume(0 if wants_objects else version)
        if wants_objects or (line.send_initial_events is None and not version):
            time = line.t0 or line.t
            began = time.timestamp() if time else 0.0
            request = Request(0, place, began, began, self._clock, "watch")
            wants_latest = time is not None and not line.resource_version and stream.resource != EVENTS
            stream.start = Start(request, wants_latest, version, wants_objects and line.allow_watch_bookmarks in _TRUE)
        elif not version:
            stream.is_initial = False

    def _complete_start(self, stream: Stream, start: Start, place: int, line: WatchLine) -> Sequence[Fact]:
        """Return the objects with which a watch has started, if this event is the first that cannot be one of them.

        A creation looks like one of them. Together they are therefore the state just before this event.
        """
        if line.type in ("ADDED", "ERROR"):
            return ()
        content = bytes(line.object)
        at = _require_version(decode_field("object", content or b"{}", place), place)
        if line.type != BOOKMARK:
            start.first_change = at
            at -= 1
        elif END_OF_LIST in content and not start.is_streaming:
            # Either the server has made it a streaming list, or the recording omits its options, among them the version.
            start.is_streaming = True
            start.wants_latest = start.wants_latest and self._is_test
        start.is_complete = stream.is_listed = True
        return (_list_start(stream, start, at, place),)

    def _note_time(self, stream: Stream, place: int, line: WatchLine, time: float, reached: int) -> None:
        silences = self._silences[line.stream.partition("/")[0]]
        if stream.reached != reached:
            silences.note_progress(stream, time, place)
        if line.kind == "WATCH":
            silences.note_start(stream, time)
        elif line.kind == "CLOSE":
            silences.note_end(stream, time)
            if not line.error:
                silences.note_orderly_end(stream, time)
        elif "ERROR" in line.kind or line.type == "ERROR":  # the client knows that its watch has failed
            stream.silent_since = stream.overdue = None

    def _read_list_page(self, stream: Stream, place: int, line: WatchLine) -> Sequence[Fact]:
        """Take one page of a list. Its facts are returned with the last page, which restarts the stream."""
        if not (version := parse_resource_version(line.resource_version or "")):
            raise Malformed(place, f"resourceVersion: expected a number, got {line.resource_version!r}")
        begun_at, page, items = self._begun.pop(line.stream, (0, 0, []))
        if line.page == 1:
            items = []
        elif (begun_at, page) != (version, line.page - 1):
            stream.interrupt()
            if page != line.page - 1:  # the pages are not in order, so the list says nothing
                return ()
            return (Listing(version, place, stream.resource, None, oldest=begun_at, newest=begun_at),)
        for item in read_list_items(line.items, stream.resource, place):
            item.resource = _resolve_resource(stream, item.form)
            if line.reduced:
                item.form = facts.REDUCED
            items.append(item)
        if line.more:
            stream.interrupt()
            self._begun[line.stream] = version, line.page, items
            return ()
        stream.restart(version, items)
        if stream.leg is not None:
            for item in items:
                item.stream = stream.number
                item.leg = stream.leg
        scope = Scope("", line.label_selector, line.field_selector)
        listing = Listing(
            version, place, stream.resource, None, scope, oldest=parse_resource_version(line.wanted or ""), stream=stream.number
        )
        if line.t0 and line.t and not line.wanted and stream.resource != EVENTS:
            listing.request = Request(version, place, line.t0.timestamp(), line.t.timestamp(), self._clock, "list")
        return attach_items(listing, items)


def _abandon_start(stream: Stream, place: int) -> Sequence[Fact]:
    """Return the first objects of a watch that has ended before any other event, and may therefore lack some."""
    start = stream.start
    stream.start = None
    return (_list_start(stream, start, stream.latest, place),) if start and stream.objects else ()


def _list_start(stream: Stream, start: Start, at: int, place: int) -> Listing:
    start.items = [(name, last.at, last.place) for (_, name), last in stream.objects.items()]
    return Listing(at, place, stream.resource, None, stream=stream.number, start=start)


class ListLine(Fields, frozen=True):
    """A list, and the times of call and return."""

    t0: datetime
    t1: datetime
    resource_version: str
    items: Raw = NO_BODY


def is_list(value: Raw) -> bool:
    """Whether a JSON value is a list with its times."""
    try:
        return bool(msgspec.json.decode(value, type=ListLine))
    except ValueError, RecursionError:
        return False


class ListReader:
    """Reads lists of several resources in one line, by resource."""

    type = dict[str, ListLine]
    signature = Signature(("items", "resourceVersion"))
    decode = msgspec.json.Decoder(dict[str, ListLine]).decode

    def __init__(self, context: Context) -> None:
        self._clock = context.clocks.add()

    def read_facts(self, place: int, line: dict[str, ListLine]) -> Sequence[Fact]:
        """Return the facts in one line."""
        found: list[Fact] = []
        for resource, response in line.items():
            if not (version := parse_resource_version(response.resource_version)):
                raise Malformed(place, f"{resource}.resourceVersion: expected a number, got {response.resource_version!r}")
            request = Request(version, place, response.t0.timestamp(), response.t1.timestamp(), self._clock, "list")
            items = read_list_items(response.items, resource, place)
            scope = Scope(guess_namespace(resource, {item.name.partition("/")[0] for item in items}))
            found += attach_items(Listing(version, place, resource, None, scope, None if resource == EVENTS else request), items)
        return found


class _StreamLine(Fields, frozen=True):
    type: str | None = None
    object: Raw = NO_BODY
    kind: str = ""


def is_watched(line: bytes, *, is_quoted: bool) -> bool:
    """Return whether a line with the fields of an event or an object is from a watch. It `is_quoted` if text precedes it.

    Logs and annotations quote objects, too. A manifest has no resourceVersion, and the `type` of an event is one of a few.
    """
    fields = _decode_fields(line)
    if "metadata" in fields:
        return not is_quoted and b'"resourceVersion"' in line
    return b'"metadata"' in line or bytes(fields["type"]).strip(b'"').decode(errors="replace") in (*CHANGES, BOOKMARK)


_OF_STREAM = Signature(("object", "metadata", "resourceVersion"), ("metadata", "resourceVersion"))
_USUAL_STARTS = (b'{"type":"ADDED"', b'{"type":"MODIFIED"', b'{"type":"DELETED"', b'{"apiVersion"', b'{"kind"')
_decode_raw: Callable[[bytes], Raw] = msgspec.json.Decoder(Raw).decode
_decode_fields = msgspec.json.Decoder(dict[str, Raw]).decode


def _decode_unless_logged(line: bytes) -> Raw | None:
    """Return the JSON of a line, or None if it is of an ordinary log, which may have printed an object."""
    raw = _decode_raw(line)
    if not line.startswith(b"{") or line.startswith(_USUAL_STARTS):
        return raw
    is_logged = b'"resourceVersion"' not in line and is_logger_record(_decode_fields(line))
    return None if is_logged or find_wrapped_event(line, _OF_STREAM) else raw


class StreamReader:
    """Reads one watch, which may have a selector: events as a server sends them, or objects as kubectl prints them."""

    type = Raw
    signature = _OF_STREAM
    decode = staticmethod(_decode_unless_logged)
    _decode_line = msgspec.json.Decoder(_StreamLine).decode

    def __init__(self, context: Context) -> None:
        self._stream = context.streams.open("the watch", "", shows_all=False)
        self._printed: dict[str, int] = {}
        """By uid, a hash of the object without its version."""

    def read_facts(self, place: int, raw: Raw) -> Sequence[Fact]:
        """Return the facts in one line."""
        line = self._decode_line(raw)
        content = bytes(raw)
        if line.object and not line.kind:
            return _read_event(self._stream, place, line.type or "", bytes(line.object))
        document = decode_field("object", content, place)
        if document.kind.endswith("List") and document.items:
            return _read_printed_list(document, place)
        if document.kind == "Status":
            return ()
        event = _read_change(self._stream, place, PRINTED, document, content)
        # kubectl prints an object that leaves the watch once more, with the version at which it has left.
        digest = hash(content.replace(b'"%d"' % event.at, b""))
        if self._printed.pop(event.uid, None) == digest:
            event.change = facts.LEFT
            event.content = b""
        else:
            self._printed[event.uid] = digest
        if document.metadata.is_final:
            event.change |= facts.DELETED
        return (event,)


def _read_printed_list(list_: Document, place: int) -> Sequence[Sighting]:
    """Return the items of a list that kubectl has printed. Its selectors are unknown, so a missing item means nothing."""
    items = read_list_items(list_.items, "", place)
    for item in items:
        own = decode_field("items", item.content, place)
        item.resource = guess_resource(own.kind or list_.kind.removesuffix("List"), own.api_version or list_.api_version)
    # The items of one resource are from one revision, which is not below any of theirs.
    latest = {item.resource: item.at for item in sorted(items, key=lambda item: item.at)}
    for item in items:
        item.until = latest[item.resource]
    return items


def join_indented_objects(blocks: Iterator[bytes]) -> Iterator[bytes]:
    """Join each pretty-printed object onto its last line, and leave the others empty, so that line numbers stay valid."""
    begun: list[bytes] = []
    for block in blocks:
        lines = block.split(b"\n")
        for at, line in enumerate(lines):
            if begun or line.rstrip() == b"{":
                begun.append(line)
                lines[at] = b""
            if begun and line.rstrip() == b"}":
                lines[at] = b"".join(begun)
                begun = []
        yield b"\n".join(lines)
    if begun:
        raise Incomplete("the last object is truncated and was skipped")


def _read_event(stream: Stream, place: int, type_: str, content: bytes, form: str = "") -> Sequence[Fact]:
    if type_ == "ERROR":
        return ()
    if type_ not in SELECTED_CHANGES and type_ != BOOKMARK:
        raise Malformed(place, f"type: expected ADDED, MODIFIED, DELETED, BOOKMARK or ERROR, got {type_!r}")
    document = decode_field("object", content or b"{}", place)
    if type_ != BOOKMARK:
        return (_read_change(stream, place, type_, document, content, form),)
    at = _require_version(document, place)
    ends_list = END_OF_LIST in content and stream.is_initial and not stream.is_sorted
    stream.take_bookmark(Sighting(at, place, facts.WATCH, 0, stream.resource, ""), ends_list=END_OF_LIST in content)
    stream.is_listed = stream.is_listed or ends_list
    if not (ends_list and stream.resource):  # nothing says what a plain stream has selected
        return ()
    items = [Sighting(last.at, last.place, facts.LIST, facts.PRESENT, *key, last.uid) for key, last in stream.objects.items()]
    return attach_items(
        Listing(at, place, stream.resource, None, Scope("", *stream.selectors or ()), stream=stream.number), items
    )


def _require_version(document: Document, place: int) -> int:
    text = document.metadata.resource_version
    if not (at := parse_resource_version(text)):
        raise Malformed(place, f"object.metadata.resourceVersion: expected a number, got {text!r}")
    return at


def _read_change(stream: Stream, place: int, type_: str, document: Document, content: bytes, form: str = "") -> Sighting:
    metadata = document.metadata
    at = _require_version(document, place)
    resource = _resolve_resource(stream, document.api_version) or guess_resource(document.kind, document.api_version)
    name = f"{metadata.namespace}/{metadata.name}"
    form = form or get_form(document)
    event = Sighting(at, place, facts.WATCH, SELECTED_CHANGES[type_], resource, name, metadata.uid, content, form)
    event.stream = stream.number
    event.leg = stream.leg
    if stream.shows_all and (stream.is_sorted or type_ != "ADDED"):
        event.change = CHANGES.get(type_, event.change)
    elif type_ == "DELETED":
        event.content = b""  # it is the previous state, whatever the change was
    stream.take(type_, event)
    return event


def _resolve_resource(stream: Stream, api_version: str) -> str:
    """Return a stream's resource, and add to it the group of a custom resource, which the stream's name may lack."""
    if stream.resource and "." not in stream.resource:
        stream.resource = qualify_resource(stream.resource, api_version.rpartition("/")[0])
    return stream.resource
