"""The watches of a Run of etcd, from the requests and responses of its watchers."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import msgspec
from msgspec import Struct

from kubeproof.conformance.run.format import CannotBeJudged
from kubeproof.conformance.systems.etcd.histories.exchanges import pair_of
from kubeproof.conformance.systems.etcd.histories.operations import DELETE, NO_VALUE, NO_VERSION, PUT, Pair, Value
from kubeproof.conformance.systems.etcd.histories.refusals import Cancellation
from kubeproof.conformance.systems.etcd.histories.watching import Event, FullEvent, Previous, Response, Watch, WatchRequest
from kubeproof.conformance.systems.store.answers import recorded

_FILTERED: dict[str | int, str] = {"NOPUT": PUT, 0: PUT, "NODELETE": DELETE, 1: DELETE}


class _WatchRequest(Struct):
    """What a watcher sends: one of these, or a request for progress."""

    create_request: recorded.WatchCreateRequest | None = None
    cancel_request: recorded.WatchCancelRequest | None = None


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
        self._fragments: dict[str, list[Event]] = {}
        self._versions: set[int] = set()
        """Of the pairs that watches show."""

    def request(self, actor: str, req: Any, line: int, now_ms: int) -> None:
        """Take what a watcher has sent."""
        request = msgspec.convert(req, _WatchRequest)
        if request.cancel_request is not None:
            self._awaited.pop(actor, None)
        if (create := request.create_request) is not None:
            omitted = tuple(_FILTERED[each] for each in create.filters if each in _FILTERED)
            start = max(0, create.start_revision)
            watch = Watch(WatchRequest(create.key, start, with_prev_kv=create.prev_kv, end=create.range_end, omitted=omitted), [])
            self._open[actor] = watch
            self._awaited[actor] = now_ms
            self._fragments.pop(actor, None)
            self.watches.append(watch)
            self._note(watch, line)

    def response(self, actor: str, resp: Any, line: int, now_ms: int) -> None:
        """Take what a watcher has received. Fragments are joined, as etcd's client does."""
        if actor not in self._open:
            raise CannotBeJudged(f"actor: expected a watch of {actor} before")
        watch = self._open[actor]
        answer = msgspec.convert(resp, recorded.WatchResponse)
        revision = 0 if answer.header is None else answer.header.revision
        self._versions.update(each.kv.version for each in answer.events if each.type == "PUT")
        assert watch.responses is not None
        if answer.canceled:
            response = Response(error=answer.cancel_reason or "canceled")
            watch.responses.append(response)
            self._awaited.pop(actor, None)
            if answer.compact_revision > 0:
                self.compactions.append(Cancellation(response, line, watch.first, answer.compact_revision))
        elif answer.created:
            response = Response(revision=revision)
            watch.created = revision
            self.confirmations.append(response)
        elif answer.events and revision < 1:
            raise CannotBeJudged(f"resp.header.revision: expected at least 1, got {revision}")
        elif answer.fragment:
            self._fragments.setdefault(actor, []).extend(map(_event, answer.events))
            return
        else:
            events = [*self._fragments.pop(actor, ()), *map(_event, answer.events)]
            response = Response(events, not events, revision, now_ms)
            watch.responses.append(response)
        self._note(response, line)

    def awaited_since(self, time_ms: int) -> list[Watch]:
        """The watches that have been open since before a time, and whose start is known."""
        watches = (self._open[actor] for actor, opened in self._awaited.items() if opened < time_ms)
        return [each for each in watches if each.request.revision or each.created or each.responses]

    @property
    def lack_versions(self) -> bool:
        """Whether the store has no versions of keys, as kine. Each pair of etcd has one."""
        return self._versions == {0}

    def forget_versions(self) -> None:
        """Keep of each event only what a store without versions has in common with etcd: its deletions have values."""
        for response in (each for watch in self.watches for each in watch.responses or () if each.events):
            response.events = [
                Event(
                    each.type,
                    each.key,
                    each.value if each.type == PUT else NO_VALUE,
                    each.revision,
                    each.is_create,
                    None
                    if each.is_create or not each.prev_value
                    else msgspec.structs.replace(each.prev_value, version=NO_VERSION),
                )
                for each in response.events or ()
            ]


def _event(event: recorded.WatchEvent) -> Event:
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
        pair_of(kv) if is_put else Pair(kv.key, NO_VALUE, kv.mod_revision, kv.version, kv.create_revision, kv.lease),
        None if before is None else pair_of(before),
    )
