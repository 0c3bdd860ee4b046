"""The messages between clients, API servers and members of etcd. Each names its sender; `number` is that of a request."""

from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.watch import Event
from kubeproof.impl.etcd.requests import Request as StoreRequest
from kubeproof.impl.etcd.requests import Response as StoreResponse
from kubeproof.impl.store import StoreError
from kubeproof.impl.store.requests import WatchRequest, WatchResponse


class StoreCall(NamedTuple):
    """A request to a member of etcd."""

    sender: str
    number: int
    request: StoreRequest


class StoreAnswer(NamedTuple):
    """Its answer."""

    sender: str
    number: int
    answer: StoreResponse | StoreError


class StoreWatch(NamedTuple):
    """A request on the watch stream that the sender has with a member. `is_new` ends the stream that it had, if any."""

    sender: str
    request: WatchRequest
    is_new: bool = False


class StoreEvents(NamedTuple):
    """Responses to a watch."""

    sender: str
    responses: tuple[WatchResponse, ...]


class StoreWindow(NamedTuple):
    """Whether the sender reads its watch stream. While it does not, the member can send nothing on it (HTTP/2 flow control)."""

    sender: str
    is_open: bool


class Call(NamedTuple):
    """A request to an API server."""

    sender: str
    number: int
    request: Request
    timeout_s: float
    """The server ends the request with an error if it takes longer, even if it was carried out (`?timeout=` in Kubernetes)."""


class Reply(NamedTuple):
    """Its response."""

    sender: str
    number: int
    response: Response


class Events(NamedTuple):
    """Events of the watch that a request has opened."""

    sender: str
    number: int
    events: tuple[Event, ...]
    has_ended: bool


class Close(NamedTuple):
    """The client does not want any more events of a watch."""

    sender: str
    number: int
