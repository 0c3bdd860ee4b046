"""Suspends a built-in component of `kubeproof serve` while one of its requests waits for a webhook.

The reference's components are generators that expect each response immediately. But a request such as a controller's creation
of a pod may have to pass a user's admission webhook, and blocking on it would stop the whole server. This wrapper parks the
generator instead, and resumes it when the response is there. The other components keep running.
"""

import asyncio
from collections.abc import Callable, Iterator

from kubeproof.conformance.serve.handler import Handler
from kubeproof.conformance.serve.notes import note
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.apiserver.webhook_calls import SkippedWebhook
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
        """Return the generator of the process's pending requests."""
        return self._process.work(now)

    def sync(self, now: float) -> Iterator[None]:
        """Run or resume the process's work, until it is done or a request has to wait. Yields after each request."""
        if self._paused and not self._paused[1].done():
            return
        paused = self._paused
        self._paused = None
        response: Response | None = None
        if paused:
            work, awaited = paused
            response = awaited.result()
        else:
            work = self.work(now)
        if response and response.warnings:
            self._note_skipped(response)
        while True:
            try:
                request = next(work) if response is None else work.send(response)
            except StopIteration:
                return
            _, outcome = self._handler.begin(request)
            if not isinstance(outcome, Response):
                outcome.add_done_callback(lambda _: self._notify())
                self._paused = work, outcome
                return
            response = outcome
            yield

    def _note_skipped(self, response: Response) -> None:
        """Log each warning about a skipped webhook once, since the user never sees a component's responses."""
        for warning in response.warnings:
            if isinstance(warning, SkippedWebhook) and warning not in self._noted:
                self._noted.add(warning)
                self._warn(f"warning for {self.user_agent}: {warning}")

    def next_time(self) -> float | None:
        """Return the time of the process's next timer, or None if it has none or is paused."""
        return None if self._paused else self._process.next_time()
