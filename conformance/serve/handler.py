"""The core of `kubeproof serve`: executes each request on the reference API server, persists it and records it.

HTTP clients and the built-in components share one `Handler`. Requests run one at a time, which makes the trace replayable, and
what a request changes is saved before it gets its response. Only a request that calls webhooks is suspended, so that others can
run meanwhile: a webhook may be an API client, too.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from functools import cached_property, lru_cache
from itertools import count
from typing import TYPE_CHECKING, Any

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.destinations import Destinations
from kubeproof.conformance.serve.notes import note_error
from kubeproof.conformance.serve.recording import Recording
from kubeproof.conformance.serve.run_file import redact_rejected_request
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.custom.converted_watch import ConvertedWatch
from kubeproof.impl.apiserver.errors import internal_error
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.storage import Operation, compact
from kubeproof.impl.apiserver.watch import Event, Watch
from kubeproof.impl.apiserver.webhook_calls import Calls, Result, Webhooks, until_calls

if TYPE_CHECKING:
    from kubeproof.conformance.serve.webhook_client import WebhookClient

LATE_S = 3
"""Longest wait of a client for a version that the store has not reached (apiserver, pkg/storage/cacher/watch_cache.go)."""
LATE_POLLS = 30
COMPACTION_S = 300
"""Old states are removed so often, those that are younger than this excepted (kube-apiserver's default)."""
REQUEST_S = 34
"""Longest time of a request that waits for webhooks (apiserver, pkg/endpoints/handlers/rest.go)."""


def read_timestamp() -> str:
    """Return the current time in the format of object metadata."""
    return _format_second(int(time.time()))


@lru_cache(maxsize=1)
def _format_second(second: int) -> str:
    return datetime.fromtimestamp(second, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


class Clock:
    """The API server's clock. It is frozen while a request runs, so the one time in the trace suffices for a replay."""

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
    """Executes the requests of HTTP clients and of the control plane's components.

    If a change cannot be saved or recorded, the server must exit, as etcd does. Its memory has a write that it has not
    acknowledged, so from then on no client gets a state or an event.
    """

    def __init__(
        self,
        server: Alone,
        clock: Clock,
        save: Callable[[], None],
        recording: Recording,
        destinations: Destinations | None = None,
    ) -> None:
        self._server = server
        self._clock = clock
        self._save = save
        self._recording = recording
        self._destinations = destinations or Destinations()
        self._waiting: dict[int, asyncio.Task[Response]] = {}
        """The requests and watches that wait for webhooks."""
        self._numbers = count()
        self.first_crash: Exception | None = None
        self._failure: InvalidInput | None = None
        self._has_failed = asyncio.Event()

    @cached_property
    def webhooks(self) -> WebhookClient:
        """The client that calls webhooks. It needs the extra `server`, which a cluster without HTTP does not."""
        from kubeproof.conformance.serve.webhook_client import WebhookClient

        return WebhookClient(self._destinations)

    @property
    def is_waiting(self) -> bool:
        """Whether a request or a watch waits for a webhook."""
        return bool(self._waiting)

    def handle(self, request: Request) -> tuple[int, Response]:
        """Respond to a request immediately, without webhooks. Also return the request's number in the trace."""
        number, response = self._start_operation(request, Webhooks.SKIPPED)
        assert isinstance(response, Response)
        return number, response

    def begin(self, request: Request) -> tuple[int, Response | asyncio.Task[Response]]:
        """Start a request, and return its number and response.

        Unlike `handle`, this calls webhooks. If it has to wait for one, a task has the response. Only a running server can
        wait.
        """
        try:
            asyncio.get_running_loop()
        except RuntimeError:
            return self.handle(request)
        return self._start_operation(request, Webhooks.CALLED)

    def _start_operation(self, request: Request, webhooks: Webhooks) -> tuple[int, Response | asyncio.Task[Response]]:
        number = next(self._numbers)
        if self._failure is None:
            with self._catch_write_failure():
                now = self._clock.read()
                operation = self._server.api.handle(request, self._server.context(webhooks))
                outcome = self._advance(operation, None, f"{request.method} {request.path}")
                recorded = redact_rejected_request(request) if isinstance(outcome, Response) and outcome.code == 401 else request
                self._recording.write_request(number, now, recorded, skips_webhooks=webhooks is Webhooks.SKIPPED)
                if isinstance(outcome, Calls):
                    return number, self._wait(number, operation, outcome)
                self._recording.write_response(number, outcome)
                return number, outcome
        return number, self._make_failure_response()

    def _make_failure_response(self) -> Response:
        return Response(500, internal_error(str(self._failure)).status())

    def _wait(self, number: int, operation: Operation[Any], calls: Calls) -> asyncio.Task[Response]:
        self._recording.write_webhook_calls(number, calls)
        self._waiting[number] = task = asyncio.create_task(self._call_webhooks(number, operation, calls))
        return task

    async def _call_webhooks(self, number: int, operation: Operation[Any], calls: Calls) -> Response:
        """Call an operation's webhooks until it is finished. The conversion for a watch finishes without a response."""
        end = asyncio.get_running_loop().time() + REQUEST_S
        try:
            while True:
                results = await self.webhooks.call_all(calls, end)
                if self._failure is None:
                    with self._catch_write_failure():
                        self._recording.write_webhook_results(number, calls, results)
                        outcome = self._advance(operation, results, f"request {number}")
                        if not isinstance(outcome, Calls):
                            if outcome is not None:
                                self._recording.write_response(number, outcome)
                            return outcome or Response(200)
                        calls = outcome
                        self._recording.write_webhook_calls(number, calls)
                        continue
                return self._make_failure_response()
        finally:
            del self._waiting[number]

    def require_intact(self) -> None:
        """Raise InvalidInput if a file could not be written."""
        if self._failure:
            raise self._failure

    async def wait_for_failure(self) -> None:
        """Wait until a file cannot be written, and raise InvalidInput."""
        await self._has_failed.wait()
        self.require_intact()

    def handle_crash(self, where: str, error: Exception) -> None:
        """Report an exception in the reference's API server or in a component. The cluster keeps serving."""
        note_error(where, error)
        self.first_crash = self.first_crash or error

    def _advance(self, operation: Operation[Response], results: Sequence[Result] | None, name: str) -> Response | Calls:
        """Run an operation until it is finished or calls webhooks, and save what it has changed."""
        try:
            outcome = self._server.run(until_calls(operation, results))
        except InvalidInput:  # the store also saves by itself, when much has changed
            raise
        except Exception as error:
            self.handle_crash(name, error)
            outcome = Response(500, internal_error(f"{type(error).__name__}: {error}").status())
        self._save()
        return outcome

    @contextmanager
    def _catch_write_failure(self) -> Iterator[None]:
        """Catch a failure to write a file in a block, and mark the server as failed. Execution continues after the block."""
        try:
            yield
        except InvalidInput as failure:
            self._failure = failure
            self._has_failed.set()

    async def respond(self, request: Request) -> tuple[int, Response]:
        """Wait for the response to a request. One for a version that the store has not reached waits for it, but not for long."""
        number, response = await self._run_to_response(request)
        if response.awaited_version and await self._wait_for_version(response.awaited_version):
            return await self._run_to_response(request)
        return number, response

    async def _run_to_response(self, request: Request) -> tuple[int, Response]:
        number, found = self._start_operation(request, Webhooks.CALLED)
        return number, found if isinstance(found, Response) else await found

    async def _wait_for_version(self, version: int) -> bool:
        """Wait for other requests to bring the store to a version. Returns whether it was there in time."""
        for _ in range(LATE_POLLS):
            if self._server.store.store.revision >= version:
                return True
            await asyncio.sleep(LATE_S / LATE_POLLS)
        return False

    def take_events(self, number: int, watch: Watch, *, with_bookmark: bool = False) -> list[Event]:
        """Return and record the events of a request's watch since the last call."""
        if self._failure:
            return []
        now = self._clock.read()
        events = watch.take(now)
        behind = watch if isinstance(watch, ConvertedWatch) and watch.is_behind else None
        if with_bookmark and not watch.has_ended and not behind:
            events.append(watch.bookmark(now))
        with self._catch_write_failure():
            self._recording.write_events(number, self._clock.time, events)
            if behind and number not in self._waiting:
                operation: Operation[Any] = behind.catch_up()
                if isinstance(calls := self._advance(operation, None, f"request {number}"), Calls):
                    self._wait(number, operation, calls)
        return events

    async def compact_regularly(self, period_s: float = COMPACTION_S) -> None:
        """Remove the states that are older than a period, again and again."""
        revision = 0
        while True:
            await asyncio.sleep(period_s)
            old = revision
            revision = self._server.store.store.revision
            if 0 < old < revision:
                self.compact(old)

    def compact(self, revision: int) -> None:
        """Remove the states of the store before a revision."""
        if self._failure is None:
            with self._catch_write_failure():
                self._recording.write_compaction(revision)
                self._server.run(compact(revision))
                self._save()
