"""Watches: the changes of a cache that a client wants to see (apiserver, pkg/storage/cacher/cache_watcher.go)."""

from collections.abc import Callable, Iterable
from typing import NamedTuple

from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.schema import encode
from kubeproof.impl.apiserver.storage import Change, Expired, Interest, ListOptions, WatchCache
from kubeproof.impl.apiserver.strategy import Kind, Object

PENDING_LIMIT = 10_000
"""Events that wait for a client. The watch of a slower one ends; it can go on from the last version that it has seen."""
BOOKMARK_S = 60
"""The time between two bookmarks."""
BOOKMARK_BEFORE_END_S = 2
"""The last bookmark comes so long before the end of a watch: the next watch can go on from there."""
INITIAL_EVENTS_END = {"k8s.io/initial-events-end": "true"}


class Event(NamedTuple):
    """`type` is ADDED, MODIFIED, DELETED, BOOKMARK, or ERROR with a Status. Objects are shared: do not change them."""

    type: str
    object: Object


def bookmark(kind: Kind, version: int, annotations: Object | None = None) -> Event:
    """An event that has nothing but the version up to which the client has seen everything."""
    metadata = {"resourceVersion": str(version)} | ({"annotations": annotations} if annotations else {})
    return Event("BOOKMARK", encode(kind.empty(metadata)))


class Watch:
    """An open watch on an object, or on those of a collection that are selected.

    Whoever serves it calls `take` after each call of `notify`, `bookmark` at the times of `next_bookmark`, and `close`.
    """

    def __init__(
        self,
        cache: WatchCache,
        target: Target,
        options: ListOptions,
        show: Callable[[Event, str], Event],
        *,
        has_bookmarks: bool = False,
    ) -> None:
        """Until `go_on` is called, there are no events."""
        self.has_ended = False
        self.notify: Callable[[], None] = lambda: None
        self._cache, self._target, self._options, self._show = cache, target, options, show
        self._scope, self._fields = f"{target.key}/", target.kind.strategy.fields
        self._interest = _interest(target, options)
        self._has_bookmarks = has_bookmarks
        self._version = 0
        self._pending: list[Event] = []
        self._is_open = True

    def go_on(self, version: int, initial: Iterable[Event] = ()) -> None:
        """Show the initial events, and then the changes after a version. If some of these are forgotten, there is an error."""
        self._version = version
        self._pending += initial
        try:
            for change in self._cache.after(version):
                self.add(change)
        except Expired as error:
            self.fail(ApiError(410, "Expired", str(error)))
        else:
            self._cache.open(self, self._interest)

    def fail(self, error: ApiError) -> None:
        """End with an error."""
        self._pending.append(Event("ERROR", error.status()))
        self.close()

    def add(self, change: Change) -> None:
        """Note a change of the cache, if the client wants to see it."""
        if change.version > self._version and f"{change.key}/".startswith(self._scope):
            self._take_change(change)

    def _take_change(self, change: Change) -> None:
        self._note(self._event(change.value, change.previous))

    def _note(self, event: Event | None) -> None:
        if event is None:
            return
        if len(self._pending) >= PENDING_LIMIT:
            self.close()
        else:
            self._pending.append(event)
        self.notify()

    def take(self, now: str) -> list[Event]:
        """The events since the last call, as tables show them now."""
        events, self._pending = self._pending, []
        self.has_ended = not self._is_open
        return [self._show(event, now) for event in events]

    def next_bookmark(self, now: float, end: float) -> float | None:
        """The time of the next bookmark of a watch that ends at a time, or None if there is none any more. All in seconds."""
        last = end - BOOKMARK_BEFORE_END_S
        return min(now + BOOKMARK_S, last) if self._has_bookmarks and now < last else None

    def bookmark(self, now: str) -> Event:
        """The version up to which everything has been taken."""
        return self._show(bookmark(self._target.kind, max(self._version, self._cache.catch_up())), now)

    def close(self) -> None:
        """Note no more changes."""
        self._is_open = False
        self._cache.close(self, self._interest)

    def _event(self, after: Object | None, before: Object | None) -> Event | None:
        """An object that begins to be selected is ADDED; one that ceases to be is DELETED, in its last selected state."""
        value, previous = self._selected(after), self._selected(before)
        if value is None:
            return None if previous is None else Event("DELETED", previous)
        return Event("ADDED" if previous is None else "MODIFIED", value)

    def _selected(self, value: Object | None) -> Object | None:
        return value if value is not None and self._options.selects(value, self._fields) else None


def _interest(target: Target, options: ListOptions) -> Interest:
    """The value of the field that leaves the fewest objects."""
    fields = target.kind.strategy.fields
    exact = {each.key: each.values[0] for each in options.fields.requirements if each.operator == "in"}
    exact |= {"metadata.name": target.name} if target.name else {}
    exact |= {"metadata.namespace": target.namespace} if target.namespace else {}
    field = min(exact, key=lambda field: (field == "metadata.namespace", field != "metadata.name"), default="")
    return Interest(fields, field, exact.get(field, ""))
