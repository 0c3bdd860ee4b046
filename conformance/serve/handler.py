"""Answers the requests of all clients, one after the other. What a request changes is saved before it is answered."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import count

from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.serve.notes import note_error
from kubeproof.conformance.serve.recording import Recording
from kubeproof.conformance.serve.run_file import rejected
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.errors import internal_error
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.storage import compact
from kubeproof.impl.apiserver.watch import Event, Watch

LATE_S = 3
"""Longest wait of a client for a version that the store has not reached (apiserver, pkg/storage/cacher/watch_cache.go)."""
LATE_LOOKS = 30


class Clock:
    """The time as metadata shows it. It stands still while a request is answered, so that a Run has all times."""

    def __init__(self, now: Callable[[], str]) -> None:
        self._now = now
        self.time = now()

    def __call__(self) -> str:
        return self.time

    def read(self) -> str:
        """Set the time to the present one."""
        self.time = self._now()
        return self.time


class Handler:
    """Clients over HTTP and the components of the control plane use the same one.

    If a change cannot be saved or recorded, the server must end, as etcd does. Its memory has a write that it has not
    acknowledged, so from then on no client gets a state or an event.
    """

    def __init__(self, server: Alone, clock: Clock, save: Callable[[], None], recording: Recording) -> None:
        self._server, self._clock, self._save, self._recording = server, clock, save, recording
        self._numbers = count()
        self._failure: InvalidInput | None = None
        self._has_failed = asyncio.Event()

    def handle(self, request: Request) -> tuple[int, Response]:
        """Answer a request. Returns its number, too, by which a Run connects what belongs together."""
        number = next(self._numbers)
        if self._failure is None:
            with self._writing():
                now = self._clock.read()
                response = self._response(request)
                self._recording.request(number, now, rejected(request) if response.code == 401 else request)
                self._recording.response(number, response)
                return number, response
        return number, Response(500, internal_error(str(self._failure)).status())

    def require_intact(self) -> None:
        """Raise InvalidInput if a file could not be written."""
        if self._failure:
            raise self._failure

    async def until_failure(self) -> None:
        """Wait until a file cannot be written, and raise InvalidInput."""
        await self._has_failed.wait()
        self.require_intact()

    def _response(self, request: Request) -> Response:
        try:
            response = self._server.handle(request)
        except InvalidInput:  # the store also saves by itself, when much has changed
            raise
        except Exception as error:
            note_error(f"{request.method} {request.path}", error)
            response = Response(500, internal_error(f"{type(error).__name__}: {error}").status())
        self._save()
        return response

    @contextmanager
    def _writing(self) -> Iterator[None]:
        try:
            yield
        except InvalidInput as failure:
            self._failure = failure
            self._has_failed.set()

    async def answer(self, request: Request) -> tuple[int, Response]:
        """As `handle`. A request for a version that the store has not reached waits for it, but not for long."""
        number, response = self.handle(request)
        if response.awaited_version and await self._reaches(response.awaited_version):
            return self.handle(request)
        return number, response

    async def _reaches(self, version: int) -> bool:
        """Wait for other requests to bring the store to a version. Returns whether it was there in time."""
        for _ in range(LATE_LOOKS):
            if self._server.store.store.revision >= version:
                return True
            await asyncio.sleep(LATE_S / LATE_LOOKS)
        return False

    def events(self, number: int, watch: Watch, *, with_bookmark: bool = False) -> list[Event]:
        """The events of the watch that a request has opened, since the last call."""
        if self._failure:
            return []
        now = self._clock.read()
        events = watch.take(now)
        if with_bookmark and not watch.has_ended:
            events.append(watch.bookmark(now))
        with self._writing():
            self._recording.events(number, self._clock.time, events)
        return events

    def compact(self, revision: int) -> None:
        """Remove the states of the store before a revision."""
        if self._failure is None:
            with self._writing():
                self._recording.compaction(revision)
                self._server.run(compact(revision))
                self._save()
