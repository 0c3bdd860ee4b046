"""Tracks the state of each recorded watch while its events are read.

A `Stream` is what an informer receives: a list, and the watches that continue it across reconnects. It remembers the last event
of each object, against which rules/events.py checks the next one for order and duplicates. It also records its spans, the
revision ranges in which it must have delivered every change. coverage.py combines the spans of all streams.
"""

from collections.abc import Callable, Iterable
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Sighting, Start
from kubeproof.conformance.systems.kubernetes.logs.facts.selectors import matches

REMEMBERED = 10_000
"""Each stream remembers this many removed objects."""
EVERYTHING = "*"
"""The resource of a stream of etcd."""
PRINTED = "PRINTED"
"""The type of an event that kubectl has printed without its type."""
BOOKMARK = "BOOKMARK"
LIST_END = "LIST_END"
"""The type that rules get for the bookmark that ends a streaming list."""


class Span(NamedTuple):
    """A stream has delivered every change after version `begin`, up to `end`."""

    begin: int
    end: int
    stream: int


class Delivered(NamedTuple):
    """The last event of an object in a stream."""

    at: int
    place: int
    uid: str


class Stream:
    """A list and the watches that continue it. It `shows_all` objects of its resource if it is known to have no selector.

    `latest`, `bookmarked` and `resumed` are the greatest versions of its events, of its bookmarks, and from which its watch has
    continued. `objects` and `removed` have the last event of each name. It `is_listed` while `objects` has all that exist.
    A leg is a part of it without a restart or a missing line; `leg_ends` has the version that each has reached.
    """

    def __init__(self, number: int, name: str, resource: str, shows_all: bool, check: Check) -> None:
        self.number = number
        self.name = name
        self.resource = resource
        self.shows_all = shows_all
        self.declared_namespace = ""
        self.selectors: tuple[str, str] | None = None
        """The label selector and the field selector, if the recording names any."""
        self._namespaces: set[str] = set()
        self._check = check
        self.objects: dict[tuple[str, str], Delivered] = {}
        self.removed: dict[tuple[str, str], Delivered] = {}
        self.spans: list[Span] = []
        self.leg_ends: list[int] = []
        self.silent_since: float | None = None
        self.overdue: Delivered | None = None
        """What other watches of its server had delivered long before it was closed; version 0 if it did not stall."""
        self.outlasted: Span | None = None
        """The versions that other watches of its server had delivered long before it was closed without an error."""
        self.is_awaited = False
        """Whether `overdue` is instead the version for which its client has waited."""
        self.start: Start | None = None
        """The start of its watch, while that delivers the existing objects."""
        self.begin = self.latest = self.bookmarked = self.resumed = 0
        self.bookmark_place = self.latest_place = 0
        self.is_listed = False
        self.is_initial = True
        """Whether no line is missing since a watch started without a version."""
        self.is_sorted = False
        """Whether all events are in order from now on. A watch may start with the present objects, in any order."""

    @property
    def namespace(self) -> str:
        """The namespace to which the stream is limited, if it is."""
        return self.declared_namespace or guess_namespace(self.resource, self._namespaces)

    @property
    def reached(self) -> int:
        """The version from which a client would resume."""
        return max(self.latest, self.bookmarked, self.resumed)

    @property
    def leg(self) -> int | None:
        """The number of the current leg. Only streams that may have a selector need it."""
        return None if self.shows_all else len(self.leg_ends)

    def selects(self, name: str, content: bytes) -> bool | None:
        """Whether an object matches the stream's declared namespace and selectors; None if that cannot be told."""
        if self.declared_namespace and not name.startswith(f"{self.declared_namespace}/"):
            return False
        return matches(content, *self.selectors) if self.selectors and content else None

    def restart(self, version: int, items: Iterable[Sighting] | None = None) -> None:
        """Start again from a version, with the items of a list if there is one."""
        self._end_span()
        self.objects = {(item.resource, item.name): Delivered(item.at, item.place, item.uid) for item in items or ()}
        self._note_namespaces(name for _, name in self.objects)
        self.removed = {}
        self.begin = self.latest = self.resumed = version
        self.bookmarked = self.bookmark_place = self.latest_place = 0
        self.is_sorted = version > 0
        self.is_listed = items is not None
        self.is_initial = not version
        self.start = None

    def interrupt(self) -> None:
        """Forget what was delivered, because the recording lacks a line that may have belonged to this stream."""
        self._end_span()
        self.begin = 0
        self.is_listed = self.is_initial = False
        self.silent_since = self.overdue = self.start = None
        self.objects = {}
        self.removed = {}

    def resume(self, version: int) -> None:
        """Continue with a new watch from a version. An old version repeats changes, and 0 starts with all objects."""
        if not version or version < max(self.latest, self.bookmarked):
            self.restart(version)
        else:
            self.resumed = version
            self.is_sorted = True
            self.begin = self.begin or version

    def take_bookmark(self, event: Sighting, *, ends_list: bool = False) -> None:
        """Check and record a bookmark, which says that all changes up to its version were delivered."""
        self._check(self, LIST_END if ends_list else BOOKMARK, event)
        if event.at > self.bookmarked:
            self.bookmarked = event.at
            self.bookmark_place = event.place
        self.begin = self.begin or event.at
        self.is_sorted = True

    def find_previous_event(self, event: Sighting) -> Delivered | None:
        """Return the last event for the same object name as this one."""
        key = event.resource, event.name
        return self.objects.get(key) or self.removed.get(key)

    def take(self, type_: str, event: Sighting) -> None:
        """Check an event, and record it."""
        self.is_sorted = self.is_sorted or type_ in ("MODIFIED", "DELETED")
        self._check(self, type_, event)
        key = (event.resource, event.name)
        delivered = Delivered(event.at, event.place, event.uid)
        self._note_namespaces((event.name,))
        self.objects.pop(key, None)
        self.removed.pop(key, None)
        if type_ == "DELETED":
            self.removed[key] = delivered
        else:
            self.objects[key] = delivered
        if len(self.removed) > REMEMBERED:
            del self.removed[next(iter(self.removed))]
        if self.is_sorted:
            self.begin = self.begin or event.at - 1
        if event.at >= self.latest:
            self.latest = event.at
            self.latest_place = event.place

    def finish_spans(self) -> list[Span]:
        """End the current span, and return all ranges of versions in which no event may be missing."""
        self._end_span()
        return self.spans

    def _note_namespaces(self, names: Iterable[str]) -> None:
        if len(self._namespaces) < 2:
            self._namespaces.update(name.partition("/")[0] for name in names)

    def _end_span(self) -> None:
        end = self.reached
        self.leg_ends.append(end)
        if self.begin and end > self.begin:
            self.spans.append(Span(self.begin, end, self.number))
            self.begin = end


def guess_namespace(resource: str, namespaces: set[str]) -> str:
    """Return the namespace to which a stream of ConfigMaps or Secrets is probably limited, or "".

    Recorders are rarely allowed to read all of these, and every cluster has some in several namespaces.
    """
    return next(iter(namespaces)) if resource in ("configmaps", "secrets") and len(namespaces) == 1 else ""


Check = Callable[[Stream, str, Sighting], None]


class Streams:
    """All streams of a recording. Each event is checked when it is taken."""

    def __init__(self, check: Check) -> None:
        self._check = check
        self.opened: list[Stream] = []

    def open(self, name: str, resource: str, *, shows_all: bool = True) -> Stream:
        """Add a new stream, and return it."""
        self.opened.append(Stream(len(self.opened), name, resource, shows_all, self._check))
        return self.opened[-1]

    def interrupt(self) -> None:
        """Interrupt all streams, because the recording lacks a line."""
        for stream in self.opened:
            stream.interrupt()
