"""etcd's gRPC services on a member that the test controls."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import pytest

from tests.timing import run_in_virtual_time

pytest.importorskip("grpc")

from kubeproof.conformance.serve.etcd import service
from kubeproof.conformance.systems.etcd.recording import Recording
from kubeproof.impl.store.requests import WatchRequest, WatchResponse


class Silent:
    """A member that is cut off, and its only stream."""

    has_leader = has_ended = False

    def __init__(self) -> None:
        self.changed = asyncio.Event()

    def open_stream(self) -> Silent:
        return self

    def request(self, request: WatchRequest) -> None: ...

    def take(self) -> tuple[WatchResponse, ...]:
        return ()

    def close(self) -> None: ...


class Aborted(Exception):
    """The call has ended with an error."""


class Context:
    """A call with metadata."""

    def __init__(self, *metadata: tuple[str, str]) -> None:
        self._metadata = metadata

    def invocation_metadata(self) -> tuple[tuple[str, str], ...]:
        return self._metadata

    async def abort(self, code: Any, text: str) -> None:
        raise Aborted(code.name, text)


async def nothing() -> AsyncIterator[WatchRequest]:
    """A client that keeps its stream open."""
    await asyncio.Event().wait()
    yield  # type: ignore[misc]


def test_a_member_without_a_leader_ends_the_watches_of_clients_that_want_one(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(service, "LEADERLESS_S", 1)

    async def watch(*metadata: tuple[str, str]) -> None:
        member: Any = Silent()
        async with asyncio.timeout(1.5):
            async for _ in service.Service("m1", member, Recording(None, "", {}, int))._watch(nothing(), Context(*metadata)):
                pass

    async def both() -> list[Any]:
        return await asyncio.gather(watch(("hasleader", "true")), watch(), return_exceptions=True)

    wanted, unwanted = run_in_virtual_time(both())
    assert wanted.args == ("UNAVAILABLE", "etcdserver: no leader")
    assert isinstance(unwanted, TimeoutError)
