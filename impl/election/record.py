"""The leader election record that a Lease contains, with the requests and responses for it (client-go, resourcelock)."""

from enum import Enum
from typing import NamedTuple

NO_IDENTITY = ""
"""The holder of a released lease, which any candidate may take immediately."""

NO_VERSION = 0
"""No resource version: versions start at 1."""


class LeaderElectionRecord(NamedTuple):
    """The holder of the lease. Durations are in ticks. Times are the writer's wall clock in ticks, or None if not recorded."""

    holder_identity: str = NO_IDENTITY
    lease_duration: int = 0
    acquire_time: int | None = None
    renew_time: int | None = None
    leader_transitions: int = 0
    preferred_holder: str = NO_IDENTITY
    """In coordinated leader election: the candidate for which the holder is to step down."""
    strategy: str = ""


EMPTY_RECORD = LeaderElectionRecord()
"""The observed record before the first observation: it names no holder and is expired."""


class Verb(Enum):
    GET = "get"
    CREATE = "create"
    UPDATE = "update"


class Request(NamedTuple):
    """A call of an elector to the API server. `record` is None in a get; `resource_version` matters only in an update.

    `request_id` distinguishes the awaited response from those to abandoned requests. It is not a serial number: it changes only
    when a request is abandoned.
    """

    identity: str
    request_id: int
    verb: Verb
    record: LeaderElectionRecord | None = None
    resource_version: int = NO_VERSION


class Outcome(Enum):
    """The API server's result. A missing response is an event instead (state.Signal.REQUEST_FAILED)."""

    OK = "ok"
    NOT_FOUND = "not_found"
    ALREADY_EXISTS = "already_exists"
    CONFLICT = "conflict"
    INVALID = "invalid"


class Answer(NamedTuple):
    """The response to a Request. If OK, `record` and `resource_version` are those of the Lease as read or written."""

    identity: str
    request_id: int
    outcome: Outcome
    record: LeaderElectionRecord | None = None
    resource_version: int = NO_VERSION
