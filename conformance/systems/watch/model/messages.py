"""The messages between clients and members in the model of etcd's watches.

All are delivered synchronously. Network delay is modelled by the queue of the member's stream instead, in which responses wait.
The classes are not named tuples, so that messages of different kinds never compare equal.
"""

from dataclasses import dataclass

from kubeproof.conformance.systems.store.model.history import Log
from kubeproof.impl.store import Committed
from kubeproof.impl.store.requests import WatchCreateRequest, WatchResponse


@dataclass(frozen=True, slots=True)
class Open:
    """A client opens a stream with all of its watches. The stream's id is the client's number."""

    client: int
    watches: tuple[WatchCreateRequest, ...]


@dataclass(frozen=True, slots=True)
class RequestProgress:
    """A client requests the progress of its watches."""

    client: int


@dataclass(frozen=True, slots=True)
class Sent:
    """The first response of a stream is delivered to its client."""

    response: WatchResponse


@dataclass(frozen=True, slots=True)
class Ended:
    """The stream has ended, and the responses in flight are lost."""


@dataclass(frozen=True, slots=True)
class FetchSnapshot:
    """A member at this revision requests another member's store."""

    member: int
    revision: int


@dataclass(frozen=True, slots=True)
class Snapshot:
    """A member's store, with the log entries applied to it."""

    member: int
    backend: Committed
    log: Log
