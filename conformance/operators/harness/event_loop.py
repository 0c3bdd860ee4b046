"""An event loop that tells when it has nothing left to do."""

from __future__ import annotations

import asyncio
import selectors
import time
from collections.abc import Callable
from typing import Any

WAIT_MAX_S = 0.1
"""A process may write to its output faster than it is read."""


class _Selector(selectors.DefaultSelector):
    def __init__(self) -> None:
        super().__init__()
        self.waiter: asyncio.Future[None] | None = None
        self.deadline, self.events = 0.0, 0

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        """asyncio passes a timeout other than 0 only when no callback is ready."""
        waiter = self.waiter if timeout != 0 else None
        ready = super().select(0 if waiter else timeout)
        self.events += len(ready)
        if waiter and (not ready or time.monotonic() > self.deadline):
            self.waiter = None
            if not waiter.done():
                waiter.set_result(None)
        return ready


class EventLoop(asyncio.SelectorEventLoop):
    """It uses no threads, so all that is under way is a callback or waits in a socket."""

    def __init__(self) -> None:
        self._counting = _Selector()
        super().__init__(self._counting)

    async def blocked(self) -> int:
        """Wait until all that has arrived is processed and all output is sent, but not for long.

        Returns how often a file was ready so far. Two equal results mean that nothing has arrived in between, nor is waiting.
        """
        self._counting.waiter, self._counting.deadline = self.create_future(), time.monotonic() + WAIT_MAX_S
        await self._counting.waiter
        return self._counting.events

    def run_in_executor(self, executor: Any, func: Callable[..., Any], *args: Any) -> asyncio.Future[Any]:  # type: ignore[override]  # noqa: ARG002
        """Run the function at once."""
        future = self.create_future()
        try:
            future.set_result(func(*args))
        except Exception as error:
            future.set_exception(error)
        return future
