"""A client in the model of etcd's watches. It has one stream to a member, with one or more watches on it.

When the stream breaks, the client opens another at any member, and resumes each watch after the last revision that it has
received. It keeps all received events in its state, so that `properties` can compare them with what was really written.
"""

from collections.abc import Hashable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from kubeproof.conformance.explore.system import Event, Message, Step
from kubeproof.conformance.systems.watch.model import labels
from kubeproof.conformance.systems.watch.model.messages import Ended, Open, RequestProgress, Sent
from kubeproof.impl import store
from kubeproof.impl.store.requests import INVALID_WATCH_ID, WatchCreateRequest, WatchResponse

PROGRESS = "progress"

OPEN = "open_stream"
REQUEST = Event("request_progress", costs=PROGRESS)


class Watched(NamedTuple):
    """The client's state of a watch.

    `progress` is the revision of the last progress notification, 0 if an event came after it. `compacted` is the compact revision
    with which the watch was canceled: to continue, its client would have to list the keys again.
    """

    got: tuple[store.Event, ...] = ()
    progress: int = 0
    compacted: int = 0

    def compute_next_revision(self, start: int) -> int:
        """Return the revision at which a watch from `start` resumes: after the last one in an event or notification."""
        last = self.got[-1].kv.mod_revision if self.got else 0
        return max(start, last + 1, self.progress + 1)


class Client(NamedTuple):
    """A client's state. `member` serves its stream; None if there is no stream."""

    watches: tuple[Watched, ...]
    member: int | None = None

    @property
    def is_watching(self) -> bool:
        """Whether the client has a stream with a watch that is not canceled."""
        return self.member is not None and any(not watched.compacted for watched in self.watches)


@dataclass(frozen=True, slots=True)
class ClientComponent:
    """The component of client `number` with its watch requests. With `asks` it also requests progress."""

    number: int
    members: int
    requests: tuple[WatchCreateRequest, ...]
    asks: bool = False

    def initial(self) -> Client:
        """Return a client without a stream, which has received nothing."""
        return Client((Watched(),) * len(self.requests))

    def events(self, state: Client) -> Iterator[Event]:
        """Yield a progress request on an open stream, or else a new stream to each member unless all watches are canceled."""
        if state.member is not None:
            if self.asks:
                yield REQUEST
        elif any(not watched.compacted for watched in state.watches):
            yield from (Event(OPEN, member) for member in range(self.members))

    def step(self, state: Client, event: Event) -> Step:
        """Apply an event."""
        if event == REQUEST:
            assert state.member is not None
            return Step(state, (call(state.member, RequestProgress(self.number)),), (labels.REQUESTED,))
        assert isinstance(event.argument, int)
        request = Open(self.number, tuple(self._generate_requests(state)))
        return Step(state._replace(member=event.argument), (call(event.argument, request),), (labels.OPENED,))

    def receive(self, state: Client, body: Sent | Ended) -> Step:
        """Apply a response or the end of the stream."""
        if isinstance(body, Ended):
            return Step(state._replace(member=None), labels=(labels.ENDED,))
        response = body.response
        watches = [
            apply_response(watched, response) if is_for(request, response) and not watched.compacted else watched
            for request, watched in zip(self.requests, state.watches, strict=True)
        ]
        return Step(state._replace(watches=tuple(watches)), labels=(label_response(response),))

    def _generate_requests(self, state: Client) -> Iterator[WatchCreateRequest]:
        """Yield a request for each watch that is not canceled, from the revision at which it resumes."""
        for request, watched in zip(self.requests, state.watches, strict=True):
            if not watched.compacted:
                yield request._replace(start_revision=watched.compute_next_revision(request.start_revision))


def call(to: int, body: Hashable) -> Message:
    """Return a message that is delivered synchronously."""
    return Message(to, body, synchronous=True)


def is_for(request: WatchCreateRequest, response: WatchResponse) -> bool:
    """Return whether a response is for this watch, or for the whole stream."""
    return response.watch_id in (request.watch_id, INVALID_WATCH_ID)


def apply_response(watched: Watched, response: WatchResponse) -> Watched:
    """Return the client's state of a watch after a response to it."""
    if response.events:
        return watched._replace(got=(*watched.got, *response.events), progress=0)
    if response.canceled:
        return watched._replace(compacted=response.compact_revision)
    assert response.header is not None
    return watched._replace(progress=response.header.revision)


def label_response(response: WatchResponse) -> str:
    """Return the coverage label of a response."""
    if response.events:
        return labels.GOT
    if response.canceled:
        return labels.CANCELED
    return labels.PROGRESSED
