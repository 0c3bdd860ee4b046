"""Writes the events of concurrent threads to one Run, in the order in which they happen.

The order of the lines is the real-time order on which the checker of histories relies.
"""

import time
from collections import Counter, deque
from contextlib import AbstractContextManager
from dataclasses import dataclass
from threading import RLock
from typing import Any

from kubeproof.conformance.run.run import Event, RunWriter


@dataclass(slots=True, eq=False)
class Entry:
    """An event that is not written yet. While it `is_tentative`, those behind it wait, too."""

    event: Event
    is_tentative: bool


class Log:
    """A Run that threads may share. `counts` has the number of events of each action, and of unknown outcomes."""

    def __init__(self, writer: RunWriter) -> None:
        self.counts: Counter[str] = Counter()
        self._writer = writer
        self._entries: deque[Entry] = deque()
        self._lock = RLock()
        self._begun = time.monotonic()

    def write(self, action: str, actor: str, **args: Any) -> None:
        """Write an event."""
        self._append(action, actor, args, is_tentative=False)

    def reserve(self, action: str, actor: str, **args: Any) -> Entry:
        """Keep the place of an event, until `settle` says whether it is written."""
        return self._append(action, actor, args, is_tentative=True)

    def settle(self, entry: Entry, *, is_kept: bool, **args: Any) -> None:
        """Write a reserved event, with the further arguments that are known by now, or drop it."""
        with self._lock:
            if args:
                entry.event.args = (entry.event.args or {}) | args
            entry.is_tentative = False
            if not is_kept:
                self._entries.remove(entry)
            self._flush()

    def lock(self) -> AbstractContextManager[object]:
        """Let no other thread write during the block. This is the lock itself, since a signal could leave a wrapper open."""
        return self._lock

    def _append(self, action: str, actor: str, args: dict[str, Any], *, is_tentative: bool) -> Entry:
        with self._lock:
            time_ms = int((time.monotonic() - self._begun) * 1000)
            entry = Entry(Event(action=action, actor=actor, time_ms=time_ms, args=args or None), is_tentative)
            self._entries.append(entry)
            self._flush()
        return entry

    def _flush(self) -> None:
        while self._entries and not self._entries[0].is_tentative:
            event = self._entries.popleft().event
            self._writer.write(event)
            self.counts["unknown" if "unknown" in (event.args or ()) else event.action] += 1
