"""The watch clients of a simulated etcd cluster.

Each follows all keys as an informer does, and resumes from its last revision when it reconnects. It also provokes the difficult
cases: it moves between members, stops reading for a while, requests progress notifications, and starts further watches at past,
just compacted and future revisions. All responses are recorded for the history checker (../histories).
"""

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
"""The range of times after which a watcher checks whether its stream has ended, and sends another request."""
BEHIND = 100
AHEAD = 60
"""New watches start up to this many revisions before the watcher's latest one or, for every second watcher, after it."""
MOVES = 0.2
"""The probability that a watcher moves to the next member."""
BUSY = 0.2
"""The probability that a watcher stops reading for a while."""
BUSY_MS = 500, 3000
"""The range of times for which it stops reading."""


@dataclass(slots=True)
class WatchSession:
    """An open stream of watches, with its recorder."""

    stream: StoreStream
    recorded: RecordedStream
    last_start: int = 0
    """The highest revision at which a watch starts. No progress is reported until the store has reached it."""
    awaits_progress: bool = False

    def send(self, request: WatchRequest) -> None:
        """Send a request."""
        if isinstance(request, WatchCreateRequest):
            self.last_start = max(self.last_start, request.start_revision)
        else:
            self.awaits_progress = True
        self.recorded.write_request(request)
        self.stream.request(request)

    def take(self) -> Iterator[WatchResponse]:
        """Yield and record the responses that have arrived."""
        while self.stream.responses:
            response = self.stream.responses.pop(0)
            self.recorded.write_response(response)
            if response.watch_id == INVALID_WATCH_ID and not response.created:
                self.awaits_progress = False
            yield response


class Watcher:
    """A client that watches all keys at one member after the other, and opens further watches at random."""

    def __init__(self, members: Members, number: int) -> None:
        self._members = members
        self._place = number
        self._next_revision = 1
        self._ahead = AHEAD if number % 2 else 0
        self._random = members.world.stream(f"watcher-{number}")
        self._watching: WatchSession | None = None
        self._is_calm = False
        members.world.after(RETRY_MS, self._tick)

    def _tick(self) -> None:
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
        elif (index := members.find_running(self._place)) is not None:
            self._open(index)
        members.world.after(self._random.between(*WATCH_MS), self._tick)

    def _open(self, index: int) -> None:
        self._place = index + 1  # for the next time
        port = self._members.ports[index]
        self._watching = watching = WatchSession(
            port.open(self._handle_responses), self._members.recording.open_stream(port.name)
        )
        watching.send(WatchCreateRequest(b"\0", FROM_KEY, self._next_revision, prev_kv=True))
        watching.send(WatchCreateRequest(b"\0", FROM_KEY, self._members.compacted))
        watching.send(WatchProgressRequest())

    def _pause(self, stream: StoreStream) -> None:
        """Read nothing for a while."""
        stream.read(is_reading=False)
        self._members.world.after(self._random.between(*BUSY_MS), lambda: stream.read(is_reading=True))

    def _create(self, watching: WatchSession) -> None:
        """Request progress, in half of the cases after starting another watch at a past or future revision."""
        if self._random.chance(0.5):
            start = max(1, self._next_revision + self._random.between(-BEHIND, self._ahead) - 1)
            if self._random.chance(0.4):
                start = self._members.compacted
            watching.send(WatchCreateRequest(self._random.choose(KEYS), FROM_KEY, start, prev_kv=self._random.chance(0.5)))
        watching.send(WatchProgressRequest())

    def _handle_responses(self) -> None:
        """Track the revision from which to resume. Watch 0 is that of all keys."""
        if not self._watching:
            return
        for response in self._watching.take():
            if response.watch_id == 0 and response.events:
                self._next_revision = response.events[-1].kv.mod_revision + 1
            elif response.watch_id == 0 and response.compact_revision:
                self._next_revision = max(self._next_revision, response.compact_revision)
                self.end()
                return

    def request_progress(self) -> None:
        """Request progress one last time, and stop sending other requests."""
        self._is_calm = True
        if self._watching:
            self._watching.stream.read(is_reading=True)
            self._watching.send(WatchProgressRequest())

    def is_progress_overdue(self, revision: int) -> bool:
        """Return whether the request for progress has no response, although no watch starts after this revision."""
        return self._watching is not None and self._watching.awaits_progress and self._watching.last_start <= revision

    def end(self) -> None:
        """Close the stream."""
        if self._watching:
            watching = self._watching
            self._watching = None
            watching.recorded.end()
            watching.stream.crash()
