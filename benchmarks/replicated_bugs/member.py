"""The real member behind a front, and what the front knows of it."""

import asyncio
import time
from contextlib import suppress
from pathlib import Path
from typing import Any, BinaryIO, NamedTuple

import grpc

from benchmarks.replicated_bugs.journal import Entry, read_journal
from kubeproof.impl.etcd.protobuf import decode, encode
from kubeproof.impl.etcd.requests import MemberHeader
from kubeproof.impl.store import requests as store

POLL_S = 0.2


class Headed(NamedTuple):
    """Any response, with the whole of its header."""

    header: MemberHeader | None = None


def read_header(response: bytes) -> MemberHeader:
    return decode(Headed, response).header or MemberHeader()


class Member:
    """One life of a member, from a start to a kill. `past` is the cluster's journal at that start."""

    def __init__(self, number: int, channel: grpc.aio.Channel, folder: Path, journal: BinaryIO, *, loses_power: bool) -> None:
        self.number = number
        self.channel = channel
        self.folder = folder
        self.loses_power = loses_power
        self.past = read_journal(folder)
        self.revision = 0
        self._journal = journal

    def note(self, kind: str, revision: int = 0) -> None:
        self._journal.write(Entry(time.monotonic(), self.number, kind, revision).to_line())

    def recall(self, kind: str) -> list[Entry]:
        """Return what this member noted in its earlier lives."""
        return [entry for entry in self.past if entry.member == self.number and entry.kind == kind]

    def see_revision(self, revision: int) -> None:
        if revision > self.revision:
            self.revision = revision
            self.note("revision", revision)

    async def read(self, request: store.RangeRequest) -> store.RangeResponse:
        """Read the member's local state."""
        return decode(store.RangeResponse, await self._ask("KV/Range", encode(request._replace(serializable=True))))

    async def list_leases(self) -> set[int]:
        return {lease.id for lease in decode(store.LeaseLeasesResponse, await self._ask("Lease/LeaseLeases", b"")).leases}

    async def poll(self) -> None:
        """Ask for the member's status, as soon as it serves."""
        self.see_revision(read_header(await self._ask("Maintenance/Status", b"")).revision)

    async def follow(self) -> None:
        """Note for ever that the member is alive, and each new segment of its log."""
        segments = self._count_segments()
        while True:
            self.note("alive")
            if (count := self._count_segments()) > segments:
                self.note("segment", self.revision)
            segments = count
            await asyncio.sleep(POLL_S)
            with suppress(grpc.aio.AioRpcError):
                await self.poll()

    def _count_segments(self) -> int:
        return len(list(self.folder.glob(f"m{self.number}.data/member/wal/*.wal")))

    async def _ask(self, method: str, request: bytes) -> Any:
        return await self.channel.unary_unary(f"/etcdserverpb.{method}")(request, wait_for_ready=True)
