"""The bugs of bugs.toml, as changes to the requests and responses that pass a front."""

from __future__ import annotations

import signal
import time
from bisect import bisect_left, bisect_right
from collections import deque
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

import grpc

from benchmarks.replicated_bugs.member import POLL_S, Member
from kubeproof.impl.store import requests as store
from kubeproof.impl.store.records import Event, EventType, KeyValue

NO_BUG = "none"
REVISION_FIELDS = frozenset({"revision", "create_revision", "mod_revision", "start_revision", "compact_revision"})
HEARTBEAT_S = 0.3
"""How long a former leader takes to hear of the new one (Xline's default interval)."""


@dataclass
class Watch:
    """An open watch. `opened_at` is the member's revision then, and `snapshots` its count of them at the last events."""

    request: store.WatchCreateRequest
    opened_at: int
    snapshots: int
    events: list[Event] = field(default_factory=list)


@dataclass
class Call:
    """What a bug remembers of one request or one stream. `send` gives the client a further response."""

    send: Callable[[store.WatchResponse], Awaitable[None]]
    stale_revision: int = 0
    creations: deque[store.WatchCreateRequest] = field(default_factory=deque)
    watches: dict[int, Watch] = field(default_factory=dict)


class Switch:
    """Changes nothing. A bug notes `triggered` when its trigger occurs."""

    def __init__(self, member: Member) -> None:
        self.member = member

    async def start(self) -> None:
        """Look at the member's past, before any client is served."""

    async def change_request(self, request: Any, _call: Call, /) -> Any:
        return request

    async def change_response(self, response: Any, _call: Call, /) -> Any:
        """Return None to drop a response of a stream."""
        return response


def map_fields(message: Any, change: Callable[[str, Any], Any]) -> Any:
    """Return a message in which `change` has replaced each field, at any depth."""
    if type(message) is tuple:
        return tuple([map_fields(each, change) for each in message])
    if not isinstance(message, tuple):
        return message
    type_: Any = type(message)
    return type_(*[change(name, map_fields(value, change)) for name, value in zip(type_._fields, message, strict=True)])


# ---- a member that answers from an old state


class StaleReads(Switch):
    """Answers reads at `revision` until the time `until`."""

    revision = 0
    until = 0.0

    async def change_request(self, request: Any, call: Call, /) -> Any:
        if isinstance(request, store.RangeRequest) and not request.revision and time.monotonic() < self.until:
            call.stale_revision = self.revision
            return request._replace(revision=self.revision, serializable=True)
        return request

    async def change_response(self, response: Any, call: Call, /) -> Any:
        return response._replace(header=store.ResponseHeader(call.stale_revision)) if call.stale_revision else response


class RestartedMemberLeads(StaleReads):
    """The heartbeat counts from the first request, since the real leader must reconnect as the clients do."""

    async def start(self) -> None:
        if self.member.number == 1 and (seen := self.member.recall("revision")):
            self.revision = seen[-1].revision
            self.member.note("triggered")

    async def change_request(self, request: Any, call: Call, /) -> Any:
        if self.revision and not self.until:
            self.until = time.monotonic() + HEARTBEAT_S
        return await super().change_request(request, call)


class PausedLeaderReadsStale(StaleReads):
    """Every pause of the recipe is longer than an election."""

    async def start(self) -> None:
        signal.signal(signal.SIGCONT, lambda *_: self._resume())

    def _resume(self) -> None:
        if self.member.is_leader:
            self.revision, self.until = self.member.revision, time.monotonic() + HEARTBEAT_S
            self.member.note("triggered")


# ---- a member whose history differs after a restart


class Diverging(Switch):
    """Hides the writes that the member has skipped in any life, and renumbers the revisions after a skip or a repetition."""

    kind = "skipped"

    def choose_revisions(self, _last: int, _killed_at: float, /) -> Sequence[int]:
        """Return the revisions to which the kill has done `kind`."""
        raise NotImplementedError

    async def start(self) -> None:
        seen, alive = self.member.recall("revision"), self.member.recall("alive")
        chosen = self.choose_revisions(seen[-1].revision, alive[-1].time) if alive else ()
        for revision in chosen:
            self.member.note(self.kind, revision)
        if chosen:
            self.member.note("triggered")
        self._revisions = sorted({*chosen, *[entry.revision for entry in self.member.recall(self.kind)]})
        self._skipped = frozenset(self._revisions if self.kind == "skipped" else ())

    def was_outage(self, killed_at: float) -> bool:
        """Say whether all members have lost their power. SIGKILL alone loses nothing that the kernel has."""
        others_lived = any(each.kind == "alive" and 2 * POLL_S < each.time - killed_at < 1 for each in self.member.past)
        return self.member.loses_power and not others_lived

    def was_noted(self, kind: str, revision: int, since: float = 0) -> bool:
        return any(each.kind == kind and each.revision == revision and each.time > since for each in self.member.past)

    async def change_request(self, request: Any, _call: Call, /) -> Any:
        return self._renumber(request, self._to_real)

    async def change_response(self, response: Any, _call: Call, /) -> Any:
        if isinstance(response, store.RangeResponse):
            kvs = tuple([older for kv in response.kvs if (older := await self._undo(kv))])
            response = response._replace(kvs=kvs, count=response.count - len(response.kvs) + len(kvs))
        elif isinstance(response, store.WatchResponse) and response.events:
            events = tuple([each for each in response.events if each.kv.mod_revision not in self._skipped])
            if not events:
                return None
            response = response._replace(events=events)
        return self._renumber(response, self._to_shown)

    async def _undo(self, kv: KeyValue) -> KeyValue | None:
        """Return the newest version of a key that was not skipped."""
        if kv.mod_revision not in self._skipped:
            return kv
        with suppress(grpc.aio.AioRpcError):  # The older version may have been compacted.
            for older in (await self.member.read(store.RangeRequest(kv.key, revision=kv.mod_revision - 1))).kvs:
                return await self._undo(older)
        return None

    def _renumber(self, message: Any, convert: Callable[[int], int]) -> Any:
        if not self._revisions:
            return message
        return map_fields(message, lambda name, value: convert(value) if name in REVISION_FIELDS and value > 0 else value)

    def _to_shown(self, real: int) -> int:
        count = bisect_right(self._revisions, real)
        return real - count if self._skipped else real + count

    def _to_real(self, shown: int) -> int:
        return bisect_left(range(shown + len(self._revisions)), shown, key=self._to_shown)


class CrashSkipsEntry(Diverging):
    def choose_revisions(self, last: int, killed_at: float, /) -> Sequence[int]:
        return [last] if self.member.recall("revision")[-1].time > killed_at - POLL_S else []


class CompactionLowersRevision(Diverging):
    def choose_revisions(self, last: int, killed_at: float, /) -> Sequence[int]:
        return [last] if self.was_noted("deletion", last) and self.was_noted("compaction", last, killed_at - 1) else []


class RestartRepeatsEntry(Diverging):
    """A transaction with a condition fails when it is applied again, and makes no revision."""

    kind = "repeated"

    def choose_revisions(self, last: int, _killed_at: float, /) -> Sequence[int]:
        return [last] if self.was_noted("put", last) else []


class OutageLosesLastWrites(Diverging):
    def choose_revisions(self, last: int, killed_at: float, /) -> Sequence[int]:
        synced = [each.revision for each in self.member.recall("revision") if each.time < killed_at - 0.7]
        return range(synced[-1] + 1, last + 1) if synced and self.was_outage(killed_at) else []


class OutageLosesNewSegment(Diverging):
    """ext4 commits a rename by itself within 5 s."""

    def choose_revisions(self, last: int, killed_at: float, /) -> Sequence[int]:
        begun = [each.revision for each in self.member.recall("segment") if each.time > killed_at - 5]
        return range(begun[0] + 1, last + 1) if begun and self.was_outage(killed_at) else []


class RestartLosesLeases(Switch):
    """A put with a lost lease is sent on with one that does not exist, so that etcd rejects it."""

    lost: frozenset[int] = frozenset()

    async def start(self) -> None:
        if self.member.number == 1 and self.member.recall("alive"):
            self.lost = frozenset(await self.member.list_leases())
        if self.lost:
            self.member.note("triggered")

    async def change_request(self, request: Any, _call: Call, /) -> Any:
        return map_fields(request, lambda name, value: ~value if name in ("lease", "id") and value in self.lost else value)

    async def change_response(self, response: Any, _call: Call, /) -> Any:
        if not isinstance(response, store.RangeResponse):
            return response
        kvs = tuple([kv for kv in response.kvs if kv.lease not in self.lost])
        return response._replace(kvs=kvs, count=response.count - len(response.kvs) + len(kvs))


# ---- the watches of a member that is behind


class Watching(Switch):
    """Follows the watches of each stream, and lets a bug change the first events after the member has restored a snapshot."""

    async def start(self) -> None:
        self._log = self.member.folder / f"m{self.member.number}.log"
        self._position = self._log.stat().st_size
        self._snapshots = 0

    async def change_events(self, _watch: Watch, events: tuple[Event, ...], /) -> tuple[Event, ...]:
        return events

    async def change_request(self, request: Any, call: Call, /) -> Any:
        if isinstance(request, store.WatchCreateRequest):
            call.creations.append(request)
        return request

    async def change_response(self, response: Any, call: Call, /) -> Any:
        if not isinstance(response, store.WatchResponse) or response.header is None:
            return response
        if response.created:
            call.watches[response.watch_id] = Watch(call.creations.popleft(), response.header.revision, self._count_snapshots())
        if response.canceled:
            call.watches.pop(response.watch_id, None)
        if not response.events or (watch := call.watches.get(response.watch_id)) is None:
            return response
        events = response.events
        if self._count_snapshots() > watch.snapshots:
            watch.snapshots = self._snapshots
            events = await self.change_events(watch, events)
            if events != response.events:
                self.member.note("triggered")
        watch.events += response.events
        return response._replace(events=events) if events else None

    def _count_snapshots(self) -> int:
        with self._log.open("rb") as log:
            log.seek(self._position)
            self._snapshots += log.read().count(b"restoring mvcc store")
            self._position = log.tell()
        return self._snapshots


class SnapshotSendsNoEvents(Watching):
    async def change_events(self, _watch: Watch, _events: tuple[Event, ...], /) -> tuple[Event, ...]:
        return ()


class SnapshotRepeatsEvents(Watching):
    async def change_events(self, watch: Watch, events: tuple[Event, ...], /) -> tuple[Event, ...]:
        return (*watch.events, *events)


class SnapshotStartsWatchEarly(Watching):
    """The early events are the last put of each key before the start."""

    async def change_events(self, watch: Watch, events: tuple[Event, ...], /) -> tuple[Event, ...]:
        asked = watch.request
        if watch.events or asked.start_revision <= watch.opened_at + 1:
            return events
        before = store.RangeRequest(asked.key, asked.range_end, 0, asked.start_revision - 1, min_mod_revision=watch.opened_at + 1)
        kvs = sorted((await self.member.read(before)).kvs, key=lambda kv: kv.mod_revision)
        return (*[Event(EventType.PUT, kv) for kv in kvs], *events)


class ProgressBeforeStart(Watching):
    """A current etcd does not answer such a request, so the front does."""

    async def change_request(self, request: Any, call: Call, /) -> Any:
        if isinstance(request, store.WatchProgressRequest):
            starts = [each.start_revision for each in (*call.creations, *[watch.request for watch in call.watches.values()])]
            await self.member.poll()
            if max(starts, default=0) > self.member.revision + 1:
                self.member.note("triggered")
                await call.send(store.WatchResponse(store.ResponseHeader(self.member.revision), store.INVALID_WATCH_ID))
        return await super().change_request(request, call)


SWITCHES: Mapping[str, type[Switch]] = {
    NO_BUG: Switch,
    "snapshot-sends-no-events": SnapshotSendsNoEvents,
    "restarted-member-leads": RestartedMemberLeads,
    "outage-loses-last-writes": OutageLosesLastWrites,
    "crash-skips-entry": CrashSkipsEntry,
    "compaction-lowers-revision": CompactionLowersRevision,
    "snapshot-starts-watch-early": SnapshotStartsWatchEarly,
    "paused-leader-reads-stale": PausedLeaderReadsStale,
    "snapshot-repeats-events": SnapshotRepeatsEvents,
    "restart-repeats-entry": RestartRepeatsEntry,
    "progress-before-start": ProgressBeforeStart,
    "restart-loses-leases": RestartLosesLeases,
    "outage-loses-new-segment": OutageLosesNewSegment,
}
