"""The data types of watches in a client history of etcd: the request, and the responses with their events.

They mirror the JSON of etcd's robustness tests, so that reports are decoded directly into them; the other readers convert to
them. watches.py checks them, and operations.py has the types of all other requests.
"""

from msgspec import Struct, field

from kubeproof.conformance.systems.etcd.histories.operations import ALL, DELETE, NO_VALUE, PUT, Pair, Value


class WatchRequest(Struct, gc=False, rename="pascal", omit_defaults=True):
    """A request for the changes of a key, or of all keys with it as prefix, from a revision on; 0 is the next one."""

    key: str = ""
    revision: int = 0
    with_prefix: bool = False
    with_progress_notify: bool = False
    with_prev_kv: bool = field(name="WithPrevKV", default=False)
    end: str = field(name="end", default="")
    """The end of a range of keys. The robustness tests have none."""
    omitted: tuple[str, ...] = field(name="omitted", default=())
    """The types of events that the watch filters out. The robustness tests have no filters."""

    def selects(self, key: str) -> bool:
        """Return whether a key is in the range of the watch."""
        if self.end:
            return self.key <= key and (key < self.end or self.end == ALL)
        return key.startswith(self.key) if self.with_prefix else key == self.key

    def wants(self, key: str, pair: Pair | None) -> bool:
        """Return whether the watch must deliver a write of this pair, or for None the deletion of the key."""
        return self.selects(key) and (DELETE if pair is None else PUT) not in self.omitted

    @property
    def is_selective(self) -> bool:
        """Whether there can be events that the watch must not deliver."""
        if self.end:
            selects_all_keys = self.key <= ALL and self.end == ALL
        else:
            selects_all_keys = self.with_prefix and not self.key
        return bool(self.omitted) or not selects_all_keys


class Previous(Struct, gc=False, rename="pascal"):
    """The pair before a change."""

    value: Value = NO_VALUE
    mod_revision: int = 0
    version: int = 0


class Event(Struct, gc=False, rename="pascal"):
    """A change of a key."""

    type: str = PUT
    key: str = ""
    value: Value = NO_VALUE
    revision: int = 0
    is_create: bool = False
    prev_value: Previous | None = None


class FullEvent(Event):
    """An event in etcd's API, which has all fields of the pair and of the previous one."""

    pair: Pair = Pair()
    previous: Pair | None = None


class Response(Struct, gc=False, rename="pascal"):
    """A response: events, a progress notification, or an error that ends the watch."""

    events: list[Event] | None = None
    is_progress_notify: bool = False
    revision: int = 0
    time: int = 0
    error: str = ""


class Watch(Struct, gc=False, rename="pascal"):
    """A watch with all that it delivered."""

    request: WatchRequest
    responses: list[Response] | None = None
    created: int = field(name="created", default=0)
    """The revision at which the server confirmed the watch. The robustness tests do not record it."""
    client: int = field(name="client", default=0)
    """The number of its watcher in a Run."""

    @property
    def first(self) -> int:
        """The first revision that the watch must cover, as far as its request and responses tell."""
        if self.request.revision:
            return self.request.revision
        if self.created:
            return self.created + 1
        for response in self.responses or ():
            if response.is_progress_notify:
                return response.revision + 1
            if response.events:
                return response.events[0].revision
        return 1

    @property
    def last(self) -> int:
        """The last revision up to which the watch claims to be complete."""
        last = 0
        for response in self.responses or ():
            last = max(last, response.revision if response.is_progress_notify else 0)
            for event in response.events or ():
                last = max(last, event.revision)
        return last
