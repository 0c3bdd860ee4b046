"""An informer keeps the state of a collection up to date with a watch (client-go, tools/cache/reflector.go)."""

from collections.abc import Callable
from itertools import count
from typing import NamedTuple, Protocol

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.watch import INITIAL_EVENTS_END, Event
from kubeproof.impl.client.bugs import NO_BUGS, Bugs

NEWEST_STATE = "sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true"
"""The query of a watch that starts with a consistent list of all objects."""
ANY_STATE = f"{NEWEST_STATE}&resourceVersion=0"
"""The query of a watch that starts with any state of its API server, which may be stale (kubernetes#59848)."""


OK = 200
ATTEMPTS = 10
"""A watch that is closed immediately so many times in a row counts as unavailable."""


class Stream(Protocol):
    """An open watch, wherever its server is (apiserver/watch.py, Watch)."""

    notify: Callable[[], None]
    has_ended: bool

    def take(self, now: str) -> list[Event]: ...

    def close(self) -> None: ...


class Unavailable(Exception):
    """Raised if the server rejects a watch, or keeps closing it immediately."""


def at_the_start(bugs: Bugs) -> str:
    """Return the query of a component's first watch."""
    return ANY_STATE if bugs.any_state_at_the_start else NEWEST_STATE


def after_a_break(bugs: Bugs) -> str:
    """Return the query of a watch that cannot resume where the last one was closed."""
    return ANY_STATE if bugs.any_state_after_a_break else NEWEST_STATE


class News(NamedTuple):
    """The events since the last call of `Informer.take`."""

    events: list[Event]
    is_new_beginning: bool = False
    """Whether the informer has listed again. The events then start with all objects, and any other object is deleted."""
    version: int = 0
    """The resource version up to which all changes were observed. It never decreases."""


class Informer:
    """Watches one collection, and calls `notify` when there are events to take. Raises Unavailable, as does `take`."""

    def __init__(self, path: str, send: Callable[[Request], Response], notify: Callable[[], None], bugs: Bugs = NO_BUGS) -> None:
        self._path, self._send, self._notify, self._bugs = path, send, notify, bugs
        self._events: list[Event] = []
        self._version, self._is_new = 0, True
        self._begin(at_the_start(bugs))

    @property
    def has_begun(self) -> bool:
        """Return whether the initial list is complete (client-go's HasSynced)."""
        return self._has_begun

    def take(self) -> News:
        """Return the events since the last call. A closed watch resumes, or lists again if its version is compacted.

        There are no events before the list is complete, since the missing objects would count as deleted.
        """
        self._receive()
        attempts = count()
        while self._watch.has_ended:
            if next(attempts) == ATTEMPTS:
                raise Unavailable(f"{self._path}: the watch ends immediately")
            if self._is_expired or not self._has_begun or self._bugs.any_state_after_a_break:
                self._begin(after_a_break(self._bugs))
            else:
                self._open(f"resourceVersion={self._version}&allowWatchBookmarks=true")
        if not self._has_begun:
            return News([])
        events, self._events, is_new, self._is_new = self._events, [], self._is_new, False
        return News(events, is_new, self._version)

    def close(self) -> None:
        """End the watch."""
        self._watch.close()

    def _receive(self) -> None:
        """Take the events of the watch. An error means that changes are missing."""
        for event in self._watch.take(""):
            if event.type == "ERROR":
                self._is_expired = True
                return
            metadata = event.object["metadata"]
            self._version = max(self._version, int(metadata["resourceVersion"]))
            if event.type != "BOOKMARK":
                self._events.append(event)
            elif INITIAL_EVENTS_END.keys() <= metadata.get("annotations", {}).keys():
                self._has_begun = True

    def _begin(self, state: str) -> None:
        self._events.clear()
        self._is_new, self._has_begun, self._is_expired = True, False, False
        self._open(state)

    def _open(self, state: str) -> None:
        response = self._send(Request.to("GET", f"{self._path}{'&' if '?' in self._path else '?'}watch=1&{state}"))
        if response.code != OK:
            raise Unavailable(f"{self._path}: {response}")
        self._watch: Stream = response.body
        self._watch.notify = self._notify
        self._receive()
