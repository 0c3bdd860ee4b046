"""Assembles the watches in a Run of etcd from its `watch_request` and `watch_response` events.

This is the part of the reader (run.py) that converts the messages of etcd's watch API into the types of watching.py. It also
notes which watches are still open and must deliver further events, and which were canceled for a compaction.
"""

from collections.abc import Callable
from typing import Any

import msgspec
from msgspec import Struct

from kubeproof.conformance.run.reading.format import CannotBeJudged
from kubeproof.conformance.systems.etcd.histories.exchanges import convert_pair
from kubeproof.conformance.systems.etcd.histories.operations import DELETE, NO_VALUE, NO_VERSION, PUT, Pair, Value
from kubeproof.conformance.systems.etcd.histories.refusals import Cancellation
from kubeproof.conformance.systems.etcd.histories.watching import Event, FullEvent, Previous, Response, Watch, WatchRequest
from kubeproof.conformance.systems.store.recorded_responses import recorded

_FILTERED: dict[str | int, str] = {"NOPUT": PUT, 0: PUT, "NODELETE": DELETE, 1: DELETE}


class _WatchRequest(Struct, forbid_unknown_fields=True):
    """What a watcher sends: one of these."""

    create_request: recorded.WatchCreateRequest | None = None
    cancel_request: recorded.WatchCancelRequest | None = None
    progress_request: Any = None


class Watchers:
    """Collects watches. `note` is told the line of each watch and response."""

    def __init__(self, note: Callable[[Watch | Response, int], None]) -> None:
        self.watches: list[Watch] = []
        self.confirmations: list[Response] = []
        self.compactions: list[Cancellation] = []
        self._note = note
        self._open: dict[str, Watch] = {}
        self._awaited: dict[str, int] = {}
        """When each watcher that still expects events has started its watch, in milliseconds."""
        self._starts: dict[str, int] = {}
        """The revision that each watcher has last requested. A negative one may be canceled, or else means from now on."""
        self._fragments: dict[str, list[Event]] = {}
        self._versions: set[int] = set()
        """The versions of all pairs that watches have delivered."""

    def add_request(self, actor: str, req: Any, line: int, now_ms: int) -> None:
        """Process a request that a watcher has sent."""
        request = msgspec.convert(req, _WatchRequest)
        if request.cancel_request is not None:
            self._awaited.pop(actor, None)
        if (create := request.create_request) is not None:
            omitted = tuple(_FILTERED[name] for name in create.filters if name in _FILTERED)
            start = max(0, create.start_revision)
            watch = Watch(WatchRequest(create.key, start, with_prev_kv=create.prev_kv, end=create.range_end, omitted=omitted), [])
            watch.client = parse_number(actor)
            self._open[actor] = watch
            self._starts[actor] = create.start_revision
            self._awaited[actor] = now_ms
            self._fragments.pop(actor, None)
            self.watches.append(watch)
            self._note(watch, line)

    def add_response(self, actor: str, resp: Any, line: int, now_ms: int) -> None:
        """Process a response that a watcher has received. Fragments are joined, as etcd's client does."""
        if actor not in self._open:
            raise CannotBeJudged(f"actor: expected a watch of {actor} before")
        watch = self._open[actor]
        message = msgspec.convert(resp, recorded.WatchResponse)
        revision = 0 if message.header is None else message.header.revision
        self._versions.update(event.kv.version for event in message.events if event.type == "PUT")
        assert watch.responses is not None
        if message.canceled:
            response = Response(error=message.cancel_reason or "canceled")
            watch.responses.append(response)
            self._awaited.pop(actor, None)
            if message.compact_revision > 0:
                start = self._starts[actor] or watch.first
                self.compactions.append(Cancellation(response, line, start, message.compact_revision))
        elif message.created:
            response = Response(revision=revision)
            watch.created = revision
            self.confirmations.append(response)
        elif message.events and revision < 1:
            raise CannotBeJudged(f"resp.header.revision: expected at least 1, got {revision}")
        elif message.fragment:
            self._fragments.setdefault(actor, []).extend(map(_convert_event, message.events))
            return
        else:
            events = [*self._fragments.pop(actor, ()), *map(_convert_event, message.events)]
            response = Response(events, not events, revision, now_ms)
            watch.responses.append(response)
        self._note(response, line)

    def list_open_since(self, time_ms: int) -> list[Watch]:
        """Return the watches that have been open since before a time, and whose first revision is known."""
        watches = (self._open[actor] for actor, opened in self._awaited.items() if opened < time_ms)
        return [watch for watch in watches if watch.request.revision or watch.created or watch.responses]

    @property
    def lack_versions(self) -> bool:
        """Whether the store has no versions of keys, as kine. Each pair of etcd has one."""
        return self._versions == {0}

    def forget_versions(self) -> None:
        """Reduce all events to what a store without versions has in common with etcd. Its deletions have values, for example."""
        for watch in self.watches:
            for response in watch.responses or ():
                if response.events:
                    response.events = [_strip_versions(event) for event in response.events]


def parse_number(actor: str) -> int:
    """Return the number of a client or a watcher, or 0 if its name has none."""
    return int("".join(filter(str.isdecimal, actor)) or 0)


def _strip_versions(event: Event) -> Event:
    value = event.value if event.type == PUT else NO_VALUE
    previous = None
    if event.prev_value and not event.is_create:
        previous = msgspec.structs.replace(event.prev_value, version=NO_VERSION)
    return Event(event.type, event.key, value, event.revision, event.is_create, previous)


def _convert_event(event: recorded.WatchEvent) -> Event:
    kv = event.kv
    before = event.prev_kv
    is_put = event.type == "PUT"
    return FullEvent(
        PUT if is_put else DELETE,
        kv.key,
        Value(kv.value),
        kv.mod_revision,
        is_put and kv.create_revision == kv.mod_revision,
        None if before is None else Previous(Value(before.value), before.mod_revision, before.version),
        convert_pair(kv) if is_put else Pair(kv.key, NO_VALUE, kv.mod_revision, kv.version, kv.create_revision, kv.lease),
        None if before is None else convert_pair(before),
    )
