"""Detects stalled watches: those that stay open and deliver nothing, while other watches of their server make progress.

A server that is paused or cut off from etcd delays all its watches, so elapsed time alone proves nothing. Only the other
watches tell how far one should have come. When a stalled watch closes, this module stores that revision in `Stream.overdue`.
The rule for `watch_makes_progress` then checks whether the watch has missed a change before it.
"""

from collections import deque

from kubeproof.conformance.systems.kubernetes.logs.facts.objects import EVENTS
from kubeproof.conformance.systems.kubernetes.logs.facts.streams import Delivered, Span, Stream

SILENCE_S = 10.0
"""Kubernetes sets no deadline. This is more than etcd needs to cancel the watches of a member that has no leader."""
RECONNECT_S = 1.0
"""A watch that resumes within this time counts as one with the previous watch."""


class StallDetector:
    """Follows the streams of one server as their lines are read, and sets `overdue` in each."""

    def __init__(self) -> None:
        self._recent: deque[tuple[float, Delivered]] = deque()
        self._settled: Delivered | None = None
        """What a watch had delivered SILENCE_S before the latest progress of any."""
        self._closed: dict[Stream, float] = {}

    def note_progress(self, stream: Stream, time: float, place: int) -> None:
        """Record that a stream has reached a later version."""
        stream.silent_since = time
        stream.overdue = None
        if stream.resource != EVENTS:
            self._recent.append((time, Delivered(stream.reached, place, "")))
            while self._recent[0][0] < time - SILENCE_S:
                self._settled = self._recent.popleft()[1]

    def note_start(self, stream: Stream, time: float) -> None:
        """Record that a watch was opened."""
        closed = self._closed.pop(stream, None)
        if closed is None or time - closed > RECONNECT_S:
            stream.silent_since = time

    def note_orderly_end(self, stream: Stream, time: float) -> None:
        """Record how far a quiet watch has come unless it has stalled. A server without bookmarks never tells that."""
        if stream.begin and not stream.bookmarked and stream.silent_since is not None and time - stream.silent_since > SILENCE_S:
            earlier = [self._settled, *[delivered for when, delivered in self._recent if when < time - SILENCE_S]]
            stream.outlasted = Span(stream.begin, max((each.at for each in earlier if each), default=0), stream.number)

    def note_end(self, stream: Stream, time: float) -> None:
        """Record that a watch was closed. Only this proves a stall: otherwise its recording may just have ended earlier."""
        if stream.silent_since is None or stream in self._closed:
            return
        self._closed[stream] = time
        if self._settled and stream.is_sorted and stream.resource != EVENTS:
            is_silent = time - stream.silent_since > SILENCE_S
            stream.overdue = self._settled if is_silent else self._settled._replace(at=0)
