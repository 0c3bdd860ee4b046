"""A write-ahead disk: a write is durable only after a later sync has completed."""

from collections import deque
from collections.abc import Callable
from typing import Any

from kubeproof.impl.sim.streams import Stream
from kubeproof.impl.sim.world import World

Change = Callable[..., object]


class Disk:
    """Changes to one component's durable contents, in order.

    A change is a call that alters the contents; it takes effect when it is synced. A crash makes a random prefix of the unsynced
    changes durable and loses the rest. A sync takes a random time between the two bounds of `latency_ms`; the syncs requested in
    the meantime are completed together by the next one. Bounds of 0 make syncs immediate. A `held` disk completes a sync only
    when a script calls `release`.
    """

    def __init__(self, world: World, name: str) -> None:
        self.latency_ms = (0, 0)
        self.held = False
        self._world = world
        self._stream: Stream = world.stream(f"disk/{name}")
        self._unsynced: deque[tuple[Change, tuple[Any, ...]]] = deque()
        # One item for each requested sync: the number of changes since the previous request, and the callback.
        self._requested: deque[tuple[int, Change, tuple[Any, ...]]] = deque()
        self._covered = 0
        self._in_progress = 0
        self._boot = 0

    def write(self, change: Change, *arguments: Any) -> None:
        """Append a change. It is not durable yet."""
        self._unsynced.append((change, arguments))

    def sync(self, then: Change, *arguments: Any) -> None:
        """Make durable what has been written so far, then call `then(*arguments)`. Syncs complete in order."""
        self._requested.append((len(self._unsynced) - self._covered, then, arguments))
        self._covered = len(self._unsynced)
        if not self.held and not self._in_progress:
            self._begin()

    def release(self) -> bool:
        """Complete the oldest requested sync; False if there is none."""
        if not self._requested:
            return False
        changes, then, arguments = self._requested.popleft()
        self._covered -= changes
        for _ in range(changes):
            change, change_arguments = self._unsynced.popleft()
            change(*change_arguments)
        then(*arguments)
        return True

    def crash(self, kept: int | None = None) -> int:
        """Lose the unsynced changes except for the first `kept` (None: a random number). Returns the number of lost changes."""
        self._boot += 1
        self._requested.clear()
        self._covered = self._in_progress = 0
        survivors = self._stream.between(0, len(self._unsynced)) if kept is None else min(kept, len(self._unsynced))
        for _ in range(survivors):
            change, arguments = self._unsynced.popleft()
            change(*arguments)
        lost = len(self._unsynced)
        self._unsynced.clear()
        return lost

    def _begin(self) -> None:
        """Start one sync for all requests."""
        self._in_progress = len(self._requested)
        latency_ms = self._stream.between(*self.latency_ms) if self._covered and self.latency_ms[1] else 0
        if latency_ms:
            self._world.after(latency_ms, self._complete, self._boot)
        else:
            self._complete(self._boot)

    def _complete(self, boot: int) -> None:
        if boot != self._boot:
            return
        for _ in range(self._in_progress):
            self.release()
        self._in_progress = 0
        if self._requested:
            self._begin()
