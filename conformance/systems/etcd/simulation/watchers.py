"""Clients of simulated members that watch."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from kubeproof.conformance.systems.etcd.recording import RecordedStream
from kubeproof.conformance.systems.etcd.simulation.members import Members
from kubeproof.conformance.systems.etcd.simulation.requests import KEYS
from kubeproof.impl.control_plane.store_port import StoreStream
from kubeproof.impl.store.requests import (
    FROM_KEY,
    INVALID_WATCH_ID,
    WatchCreateRequest,
    WatchProgressRequest,
    WatchRequest,
    WatchResponse,
)

RETRY_MS = 200
WATCH_MS = 300, 3000
"""The time after which a watcher looks whether its stream has ended, and sends another request."""
BEHIND, AHEAD = 100, 60
"""Watches begin so many revisions before or, at every second watcher, after what it has seen."""
MOVES, BUSY = 0.2, 0.2
"""How often a watcher goes to the next member, or reads nothing for a while,"""
BUSY_MS = 500, 3000
"""and for how long."""


@dataclass(slots=True)
class Watching:
    """A stream of watches, and its part in the Run."""

    stream: StoreStream
    recorded: RecordedStream
    last_start: int = 0
    """The highest revision at which a watch begins. Until then, no progress is reported."""
    awaits_progress: bool = False

    def ask(self, request: WatchRequest) -> None:
        """Send a request."""
        if isinstance(request, WatchCreateRequest):
            self.last_start = max(self.last_start, request.start_revision)
        else:
            self.awaits_progress = True
        self.recorded.request(request)
        self.stream.request(request)

    def take(self) -> Iterator[WatchResponse]:
        """Take the responses that have come."""
        while self.stream.responses:
            response = self.stream.responses.pop(0)
            self.recorded.response(response)
            if response.watch_id == INVALID_WATCH_ID and not response.created:
                self.awaits_progress = False
            yield response


class Watcher:
    """Watches all keys at one member after the other, and others from some revision on. It sees every change in the end."""

    def __init__(self, members: Members, number: int) -> None:
        self._members = members
        self._place = number
        self._next_revision = 1
        self._ahead = AHEAD if number % 2 else 0
        self._random = members.world.stream(f"watcher-{number}")
        self._watching: Watching | None = None
        self._is_calm = False
        members.world.after(RETRY_MS, self._look)

    def _look(self) -> None:
        """Open a stream if there is none, or send another request."""
        members = self._members
        if self._is_calm:
            return
        if self._watching and (self._watching.stream.has_ended or self._random.chance(MOVES)):
            self.end()
        if self._watching:
            if self._random.chance(BUSY):
                self._pause(self._watching.stream)
            self._create(self._watching)
        elif (place := members.running(self._place)) is not None:
            self._open(place)
        members.world.after(self._random.between(*WATCH_MS), self._look)

    def _open(self, place: int) -> None:
        self._place = place + 1  # for the next time
        port = self._members.ports[place]
        self._watching = watching = Watching(port.open(self._take), self._members.recording.stream(port.name))
        watching.ask(WatchCreateRequest(b"\0", FROM_KEY, self._next_revision, prev_kv=True))
        watching.ask(WatchCreateRequest(b"\0", FROM_KEY, self._members.compacted))
        watching.ask(WatchProgressRequest())

    def _pause(self, stream: StoreStream) -> None:
        """Read nothing for a while."""
        stream.read(is_reading=False)
        self._members.world.after(self._random.between(*BUSY_MS), lambda: stream.read(is_reading=True))

    def _create(self, watching: Watching) -> None:
        """Watch keys from the past or the future on, too, or only request progress."""
        if self._random.chance(0.5):
            start = max(1, self._next_revision + self._random.between(-BEHIND, self._ahead) - 1)
            if self._random.chance(0.4):
                start = self._members.compacted
            watching.ask(WatchCreateRequest(self._random.choose(KEYS), FROM_KEY, start, prev_kv=self._random.chance(0.5)))
        watching.ask(WatchProgressRequest())

    def _take(self) -> None:
        """Take the responses that have come. The first watch is that of all keys."""
        for response in self._watching.take() if self._watching else ():
            if response.watch_id == 0 and response.events:
                self._next_revision = response.events[-1].kv.mod_revision + 1
            elif response.watch_id == 0 and response.compact_revision:
                self._next_revision = max(self._next_revision, response.compact_revision)
                self.end()
                return

    def request_progress(self) -> None:
        """Request progress, and nothing more."""
        self._is_calm = True
        if self._watching:
            self._watching.stream.read(is_reading=True)
            self._watching.ask(WatchProgressRequest())

    def is_unanswered(self, revision: int) -> bool:
        """Whether the request for progress has no answer, although all watches have reached this revision."""
        return self._watching is not None and self._watching.awaits_progress and self._watching.last_start <= revision

    def end(self) -> None:
        """Close the stream."""
        if self._watching:
            watching = self._watching
            self._watching = None
            watching.recorded.end()
            watching.stream.crash()
