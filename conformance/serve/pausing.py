"""Lets a component wait for a webhook that one of its requests has to pass, while the others go on."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator

from kubeproof.conformance.serve.handler import Handler
from kubeproof.conformance.serve.notes import note
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.apiserver.webhook_calls import SKIPPED
from kubeproof.impl.client.process import Handle, Requests, Running, Start


class Pausing:
    """A process that is paused while a request of its work waits for webhooks. Its informers do not wait for any."""

    def __init__(
        self, start: Start, handler: Handler, handle: Handle, notify: Callable[[], None], warn: Callable[[str], None] = note
    ) -> None:
        self._process: Running = start(handle, notify)
        self._handler = handler
        self._notify = notify
        self._warn = warn
        self._paused: tuple[Requests, asyncio.Future[Response]] | None = None
        self._noted: set[str] = set()
        self.user_agent = self._process.user_agent

    def update(self, now: float) -> bool:
        """Take the events of all watches, unless it is paused. Returns whether there is something to do."""
        return self._paused[1].done() if self._paused else self._process.update(now)

    def work(self, now: float) -> Requests:
        """Do what is to be done."""
        return self._process.work(now)

    def sync(self, now: float) -> Iterator[None]:
        """Do what is to be done, up to a request that has to wait. Yields after each request."""
        if self._paused and not self._paused[1].done():
            return
        paused = self._paused
        self._paused = None
        work, response = (paused[0], paused[1].result()) if paused else (self.work(now), None)
        if response and response.warnings:
            self._note_skipped(response)
        while True:
            try:
                request = next(work) if response is None else work.send(response)
            except StopIteration:
                return
            _, found = self._handler.begin(request)
            if not isinstance(found, Response):
                found.add_done_callback(lambda _: self._notify())
                self._paused = work, found
                return
            response = found
            yield

    def _note_skipped(self, response: Response) -> None:
        """Nobody else reads the warnings that a component gets."""
        for warning in response.warnings:
            if warning.startswith(SKIPPED) and warning not in self._noted:
                self._noted.add(warning)
                self._warn(f"warning for {self.user_agent}: {warning}")

    def next_time(self) -> float | None:
        """When there is something to do although nothing changes, or None."""
        return None if self._paused else self._process.next_time()
