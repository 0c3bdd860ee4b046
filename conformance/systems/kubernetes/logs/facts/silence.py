"""Finds the recorded watches that stay open and deliver nothing, while other watches of their server go on.

A server that is paused or cut off from etcd delays all its watches, so only the others tell how far one should have come.
"""

from __future__ import annotations

from collections import deque

from kubeproof.conformance.systems.kubernetes.logs.facts.objects import EVENTS
from kubeproof.conformance.systems.kubernetes.logs.facts.streams import Delivered, Stream

SILENCE_S = 10.0
"""Kubernetes sets no deadline. This is more than etcd needs to cancel the watches of a member that has no leader."""
RECONNECT_S = 1.0
"""A watch that resumes within this time counts as one with the previous watch."""


class Silences:
    """Takes the lines of one server's streams, and sets what is `overdue` in each."""

    def __init__(self) -> None:
        self._recent: deque[tuple[float, Delivered]] = deque()
        self._settled: Delivered | None = None
        """What a watch had delivered SILENCE_S before the latest progress of any."""
        self._closed: dict[Stream, float] = {}

    def note_progress(self, stream: Stream, time: float, place: int) -> None:
        """A stream has reached a later version."""
        stream.silent_since = time
        stream.overdue = None
        if stream.resource != EVENTS:
            self._recent.append((time, Delivered(stream.reached, place, "")))
            while self._recent[0][0] < time - SILENCE_S:
                self._settled = self._recent.popleft()[1]

    def note_start(self, stream: Stream, time: float) -> None:
        """A watch is opened."""
        closed = self._closed.pop(stream, None)
        if closed is None or time - closed > RECONNECT_S:
            stream.silent_since = time

    def note_end(self, stream: Stream, time: float) -> None:
        """A watch is closed. Without this line, the recording of the stream may have ended earlier."""
        if stream.silent_since is None or stream in self._closed:
            return
        self._closed[stream] = time
        if self._settled and stream.is_sorted and stream.resource != EVENTS:
            is_silent = time - stream.silent_since > SILENCE_S
            stream.overdue = self._settled if is_silent else self._settled._replace(at=0)
