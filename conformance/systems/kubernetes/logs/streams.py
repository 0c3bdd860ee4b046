"""Streams of watch events: what each has shown, and between which versions it has shown everything."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts import Shown

REMEMBERED = 10_000
"""So many removed objects are remembered by each stream."""


class Span(NamedTuple):
    """A stream has shown every change after version `begin`, up to `end`."""

    stream: int
    begin: int
    end: int


class Stream:
    """A list and the watches that continue it.

    `latest`, `bookmarked` and `resumed` are the greatest versions of its events, of its bookmarks, and from which its watch has
    continued. `objects` has the latest version of each object by its uid, `removed` the last events of removed objects.
    """

    def __init__(self, number: int, name: str, resource: str, shows_all: bool, check: Callable[[Stream, Shown], None]) -> None:
        self.number, self.name, self.resource, self.shows_all = number, name, resource, shows_all
        self._check = check
        self.objects: dict[str, int] = {}
        self.removed: dict[str, Shown] = {}
        self.spans: list[Span] = []
        self.begin = self.latest = self.bookmarked = self.resumed = 0
        self.bookmark_place = self.latest_place = 0
        self.is_sorted = False
        """Whether all events are in order from now on. A watch may begin with the present objects, in any order."""

    def restart(self, version: int, shown: Iterable[Shown] = ()) -> None:
        """A list: changes before it may be missing."""
        self._end_span()
        self.objects = {each.uid: each.at for each in shown}
        for uid in self.objects.keys() & self.removed.keys():
            del self.removed[uid]
        self.begin = self.latest = self.resumed = version
        self.bookmarked = self.bookmark_place = self.latest_place = 0
        self.is_sorted = True

    def interrupt(self) -> None:
        """The recording lacks a line, which may have been of this stream."""
        self._end_span()
        self.begin = 0

    def resume(self, version: int) -> None:
        """A new watch shows the changes after a version, again if it is an old one."""
        if 0 < version < max(self.latest, self.bookmarked):
            self.restart(version)
            self.removed = {}
        elif version:
            self.resumed, self.is_sorted = version, True
            self.begin = self.begin or version

    def bookmark(self, version: int, place: int) -> None:
        """All changes up to a version have been shown."""
        if version > self.bookmarked:
            self.bookmarked, self.bookmark_place = version, place
        self.is_sorted = True

    def has_shown(self, shown: Shown) -> bool:
        """Whether this is the last event of its object again."""
        removed = self.removed.get(shown.uid)
        return shown.at == (removed.at if removed else self.objects.get(shown.uid))

    def take(self, shown: Shown) -> None:
        """Check an event, and take it into account."""
        self.is_sorted = self.is_sorted or shown.event in ("MODIFIED", "DELETED")
        self._check(self, shown)
        if shown.removed:
            self.objects.pop(shown.uid, None)
        if shown.event == "DELETED":
            self.removed[shown.uid] = shown
            if len(self.removed) > REMEMBERED:
                del self.removed[next(iter(self.removed))]
        elif not shown.removed:
            self.objects[shown.uid] = shown.at
            self.removed.pop(shown.uid, None)
        self.reach(shown.at, shown.place)

    def reach(self, version: int, place: int) -> None:
        """A change is shown, and none before it is missing."""
        self.begin = self.begin or version - 1
        if version >= self.latest:
            self.latest, self.latest_place = version, place

    def all_spans(self) -> list[Span]:
        """Between which versions nothing may be missing."""
        self._end_span()
        return self.spans

    def _end_span(self) -> None:
        end = max(self.latest, self.bookmarked, self.resumed)
        if self.begin and end > self.begin:
            self.spans.append(Span(self.number, self.begin, end))
            self.begin = end


class Streams:
    """All streams of a history. Each event is checked when it is taken."""

    def __init__(self, check: Callable[[Stream, Shown], None]) -> None:
        self._check = check
        self.opened: list[Stream] = []

    def open(self, name: str, resource: str, *, shows_all: bool = True) -> Stream:
        """A new stream. Whether it `shows_all` changes of its resource is not known if it may have a selector."""
        self.opened.append(Stream(len(self.opened), name, resource, shows_all, self._check))
        return self.opened[-1]

    def interrupt(self) -> None:
        """The recording lacks a line."""
        for stream in self.opened:
            stream.interrupt()
