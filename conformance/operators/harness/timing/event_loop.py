"""An asyncio event loop that can report when it is idle, can skip time, and loses no exception.

Before the harness declares an operator idle (idleness.py), it must know that none of its own I/O is in flight. asyncio has no
hook for that, so a custom selector notices when the loop is about to block. When no real process takes part, the selector can
also advance a virtual clock to the next timer instead of sleeping.
"""

import asyncio
import selectors
import ssl
import time
from collections.abc import Callable
from typing import Any

from kubeproof.conformance.operators.harness.control_plane.wall_clock import WallClock

WAIT_MAX_S = 0.1
"""The longest wait for idleness, since a process may write output faster than it is read."""


class _Selector(selectors.DefaultSelector):
    def __init__(self, skipping: WallClock | None) -> None:
        super().__init__()
        self.skipping = skipping
        self.waiter: asyncio.Future[None] | None = None
        self.deadline = 0.0
        self.events = 0

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        """Poll the files, and wake the waiter if the loop is idle. The timeout is 0 whenever a callback is ready."""
        waiter = self.waiter if timeout != 0 else None
        if self.skipping and timeout and not waiter:
            self.skipping.skipped_s += timeout
            timeout = 0
        ready = super().select(0 if waiter else timeout)
        self.events += len(ready)
        if waiter and (not ready or time.monotonic() > self.deadline):
            self.waiter = None
            if not waiter.done():
                waiter.set_result(None)
        return ready


class EventLoop(asyncio.SelectorEventLoop):
    """An event loop without threads, so that all work in flight is either a ready callback or data in a socket.

    Given a clock as `skipping`, it advances that clock to its next timer instead of waiting.
    """

    def __init__(self, skipping: WallClock | None = None) -> None:
        self._counting = _Selector(skipping)
        super().__init__(self._counting)
        self.first_crash: Exception | None = None
        """An exception of a callback or a task, which asyncio would only log."""

    def create_task(self, *arguments: Any, **options: Any) -> asyncio.Task[Any]:
        """Start a task whose exception is noticed even if nothing awaits it."""
        task = super().create_task(*arguments, **options)
        task.add_done_callback(self._check_task)
        return task

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        """Keep the exception of a callback."""
        self.note_error(context.get("exception"))

    def note_error(self, error: BaseException | None) -> None:
        """Keep an exception, unless it only means that a connection was lost: tests kill their clients."""
        if isinstance(error, Exception) and not isinstance(error, ConnectionError | ssl.SSLError):
            self.first_crash = self.first_crash or error

    def _check_task(self, task: asyncio.Task[Any]) -> None:
        if not task.cancelled():
            self.note_error(task.exception())

    def time(self) -> float:
        """Return the time by which its timers go."""
        skipping = self._counting.skipping
        return super().time() + (skipping.skipped_s if skipping else 0)

    async def wait_until_blocked(self) -> int:
        """Wait until all that has arrived is processed and all output is sent, but not for long.

        Returns how often a file was ready so far. Two equal results mean that nothing has arrived in between, nor is waiting.
        """
        self._counting.waiter = self.create_future()
        self._counting.deadline = time.monotonic() + WAIT_MAX_S
        await self._counting.waiter
        return self._counting.events

    def run_in_executor(self, executor: Any, func: Callable[..., Any], *args: Any) -> asyncio.Future[Any]:  # type: ignore[override]  # noqa: ARG002
        """Run the function immediately, in this thread."""
        future = self.create_future()
        try:
            future.set_result(func(*args))
        except Exception as error:
            future.set_exception(error)
        return future
