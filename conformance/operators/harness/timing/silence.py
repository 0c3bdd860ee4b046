"""Measures how long the operator under test has been quiet, so that the harness knows when to stop waiting for it.

An idle process may still wake on a timer, for a retry or a requeue. So play.py waits for a short silence before it moves on,
and for a longer one after an injected error. Repeated identical requests are polls, and do not break the silence. Only time in
which the process really sleeps counts, so a busy machine does not shorten the wait.
"""

from collections import Counter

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
        """The time since the last change of an object."""
        self.in_step_s = 0.0
        self.total_s = 0.0
        self.burst = 0
        """The requests since the operator has last slept without waiting for a response."""
        self.silent_s = 0.0
        """The time since the last change, or the last request that was no poll."""
        self._needed_s = BRIEF_S
        self._repeats = Counter[tuple[str, str, int]]()

    @property
    def missing_s(self) -> float:
        """How much longer the operator must be silent to count as at rest."""
        return max(self._needed_s, self.timer_s) - self.silent_s

    def note_sleep(self, seconds: float) -> None:
        """Note a time in which nothing has happened."""
        self.silent_s += seconds
        self.unchanged_s += seconds
        self.in_step_s += seconds
        self.total_s += seconds
        self.burst = 0
        if self.missing_s <= 0:
            self._needed_s = BRIEF_S

    def is_poll(self, method: str, path: str) -> bool:
        """Whether a timer repeats a request, although nothing has changed since it was last made."""
        return self.unchanged_s >= BRIEF_S and any(request[:2] == (method, path) for request in self._repeats)

    def note_request(self, method: str, path: str, code: int) -> None:
        """Note a request of the operator, with the code of its response."""
        self.burst += 1
        self._repeats[method, path, code] += 1
        if self._repeats[method, path, code] <= REPEATS_MAX:
            self.silent_s = 0
        if method != "GET":
            self._needed_s = BRIEF_S

    def note_change(self) -> None:
        """Note that an object, or what the operator can know of it, has changed."""
        self.silent_s = self.unchanged_s = 0
        self._repeats.clear()

    def note_injected_error(self) -> None:
        """Note that a request of the operator has got an injected error."""
        self.note_change()
        self._needed_s = RETRY_S
