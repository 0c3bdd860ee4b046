"""Measures how long an operator has had nothing to do. Only time in which it sleeps counts, so load does not shorten a wait."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable

BRIEF_S = 0.25
"""Short timers have fired by then: client-go looks at its informers every 0.1 s, and its default rate limit is 5 a second."""
RETRY_S = 1.25
"""The same after an injected error, which many clients retry after a second."""
REPEATS_MAX = 3
"""A request that was repeated more often without a change in between is a poll or a backoff, and breaks no silence."""


class Silence:
    """All times are in seconds of sleep. `timer_s` is the longest for which the operator delays a reaction."""

    def __init__(self, timer_s: float = 0.0) -> None:
        self.timer_s = timer_s
        self.unchanged_s = 0.0
        """Since the last change of an object."""
        self.in_step_s = 0.0
        self.burst = 0
        """The requests since the operator has last slept without waiting for a response."""
        self.silent_s = 0.0
        """Since the last change, or the last request that was no poll."""
        self._needed_s = BRIEF_S
        self._repeats = Counter[Hashable]()

    @property
    def missing_s(self) -> float:
        """How much longer the operator must be silent to count as at rest."""
        return max(self._needed_s, self.timer_s) - self.silent_s

    def slept(self, seconds: float) -> None:
        """Note a time in which nothing has happened."""
        self.silent_s += seconds
        self.unchanged_s += seconds
        self.in_step_s += seconds
        self.burst = 0
        if self.missing_s <= 0:
            self._needed_s = BRIEF_S

    def requested(self, request: Hashable, *, is_write: bool) -> None:
        """Note a request of the operator."""
        self.burst += 1
        self._repeats[request] += 1
        if self._repeats[request] <= REPEATS_MAX:
            self.silent_s = 0
        if is_write:
            self._needed_s = BRIEF_S

    def changed(self) -> None:
        """Note that an object, or what the operator can know of it, has changed."""
        self.silent_s = self.unchanged_s = 0
        self._repeats.clear()

    def failed(self) -> None:
        """Note that a write of the operator has got an injected error."""
        self.changed()
        self._needed_s = RETRY_S
