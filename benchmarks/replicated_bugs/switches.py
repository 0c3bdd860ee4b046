"""The bugs of bugs.toml, as changes to the requests and responses that pass a front."""

import time
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

import grpc

from benchmarks.replicated_bugs.member import POLL_S, Member
from kubeproof.impl.store import requests as store
from kubeproof.impl.store.records import KeyValue

NO_BUG = "none"
REVISION_FIELDS = frozenset({"revision", "create_revision", "mod_revision", "start_revision", "compact_revision"})
HEARTBEAT_S = 0.3
"""How long a former leader takes to hear of the new one (Xline's default interval)."""


@dataclass
class Call:
    """What a bug remembers of one request or one stream."""

    stale_revision: int = 0
    snapshots: dict[int, int] = field(default_factory=dict)
    """For each watch, the member's count of snapshots at its last events."""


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


class RestartedMemberLeads(Switch):
    """Answers reads at `revision` for one heartbeat from the first request, since the real leader must first reconnect."""

    revision = 0
    until = 0.0

    async def start(self) -> None:
        if self.member.number == 1 and (seen := self.member.recall("revision")):
            self.revision = seen[-1].revision
            self.member.note("triggered")

    async def change_request(self, request: Any, call: Call, /) -> Any:
        if self.revision and not self.until:
            self.until = time.monotonic() + HEARTBEAT_S
        if isinstance(request, store.RangeRequest) and not request.revision and time.monotonic() < self.until:
            call.stale_revision = self.revision
            return request._replace(revision=self.revision, serializable=True)
        return request

    async def change_response(self, response: Any, call: Call, /) -> Any:
        return response._replace(header=store.ResponseHeader(call.stale_revision)) if call.stale_revision else response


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


class SnapshotSendsNoEvents(Switch):
    """Drops the first events of each open watch after the member has restored a snapshot."""

    async def start(self) -> None:
        self._log = self.member.folder / f"m{self.member.number}.log"
        self._position = self._log.stat().st_size
        self._snapshots = 0

    async def change_response(self, response: Any, call: Call, /) -> Any:
        if not isinstance(response, store.WatchResponse):
            return response
        if response.created:
            call.snapshots[response.watch_id] = self._count_snapshots()
        if response.events and self._count_snapshots() > call.snapshots[response.watch_id]:
            call.snapshots[response.watch_id] = self._snapshots
            self.member.note("triggered")
            return None
        return response

    def _count_snapshots(self) -> int:
        with self._log.open("rb") as log:
            log.seek(self._position)
            self._snapshots += log.read().count(b"restoring mvcc store")
            self._position = log.tell()
        return self._snapshots


SWITCHES: Mapping[str, type[Switch]] = {
    NO_BUG: Switch,
    "snapshot-sends-no-events": SnapshotSendsNoEvents,
    "restarted-member-leads": RestartedMemberLeads,
    "outage-loses-last-writes": OutageLosesLastWrites,
    "restart-repeats-entry": RestartRepeatsEntry,
    "restart-loses-leases": RestartLosesLeases,
    "outage-loses-new-segment": OutageLosesNewSegment,
}
