"""A client in the model of etcd's leases: it gets one lease, keeps it alive, and may revoke it or take a lock with it.

Its state also has history variables, which a real client could not know: whether the lease has been revoked, and the real time
since the grant and since each keepalive was confirmed. The properties read these. The client's actions do not depend on them,
so it still sends keepalives and uses its lock after its lease has expired.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple

from kubeproof.conformance.explore.system import Event, Message, Step
from kubeproof.conformance.systems.election.model.candidate import Write
from kubeproof.conformance.systems.lease.model import labels
from kubeproof.conformance.systems.lease.model.log import Granted, Locked, Revoked
from kubeproof.impl.store.requests import (
    Compare,
    CompareTarget,
    LeaseGrantRequest,
    LeaseKeepAliveRequest,
    LeaseRevokeRequest,
    PutRequest,
    Request,
    TxnRequest,
)

KEEPALIVES = "keepalives"
REVOCATIONS = "revocations"
GRANT = "lease_grant"
KEEP_ALIVE = "lease_keep_alive"
REVOKE = "lease_revoke"
LOCK = "lock"
STOP = Event("work_stop")
WRITE = Event("work_write")
TICK = Event("tick")
"""The client's part of time passing. Clients live in real time."""

LOCK_KEY = b"lock"


@dataclass(frozen=True, slots=True)
class Ask:
    """A client's request to keep a lease alive."""

    context: int
    request: LeaseKeepAliveRequest


@dataclass(frozen=True, slots=True)
class Want:
    """A client's request that appends an entry to the log."""

    request: Request


@dataclass(frozen=True, slots=True)
class Ensured:
    """Notes for the properties that the leader was confirmed for this keepalive, or responds without a confirmation."""

    context: int


class Result(Enum):
    """The outcome of a keepalive."""

    WAITING = "unanswered"
    RENEWED = "renewed"
    NOT_FOUND = "not found"
    NOT_PRIMARY = "not primary"


@dataclass(frozen=True, slots=True)
class Answered:
    """The response to a keepalive."""

    context: int
    result: Result


class Keepalive(NamedTuple):
    """A keepalive: ticks since its leader was confirmed, and whether its lease was granted and revoked by then."""

    result: Result = Result.WAITING
    since_ensured: int | None = None
    was_granted: bool = False
    was_revoked: bool = False


class End(Enum):
    """Whether and how a lease has ended."""

    LIVES = "lives"
    GIVEN_UP = "given up"
    EXPIRED = "expired"


class Client(NamedTuple):
    """A client's state.

    `since_granted` is None before the lease is granted; `token` is the lock's fencing token, 0 without a lock.
    """

    since_granted: int | None = None
    end: End = End.LIVES
    keepalives: tuple[Keepalive, ...] = ()
    token: int = 0
    works: bool = False


@dataclass(frozen=True, slots=True)
class ClientComponent:
    """The component of client `number`. It sends requests to any member that considers itself leader. `ttl` is in seconds.

    Ages are capped at `ticks_max`. `resource` is the component that the owner of the lock writes to.
    """

    number: int
    members: int
    keepalives: int
    revokes: bool
    ttl: int
    ticks_max: int
    resource: int | None = None

    @property
    def lease(self) -> int:
        return self.number + 1

    def compute_context(self, position: int) -> int:
        """Return the id of this client's keepalive at a position. It is unique among all clients."""
        return self.number * self.keepalives + position + 1

    def events(self, state: Client) -> Iterator[Event]:
        """Yield the client's events. Each request may go to any member."""
        for member in range(self.members):
            if state.since_granted is None:
                yield Event(GRANT, member)
            elif self.resource is not None and not state.token:
                yield Event(LOCK, member)
            if self.revokes and state.since_granted is not None:
                yield Event(REVOKE, member, REVOCATIONS)
            if self.keepalives:
                yield Event(KEEP_ALIVE, member, KEEPALIVES)
        if state.works:
            yield from (STOP, WRITE)

    def step(self, state: Client, event: Event) -> Step | None:
        """Apply an event or the passing of a tick."""
        if event == TICK:
            return Step(self._pass_tick(state))
        if event.name == KEEP_ALIVE and len(state.keepalives) >= self.keepalives:
            return Step(state, beyond=KEEPALIVES)
        if event == STOP:
            return Step(state._replace(works=False))
        if event == WRITE:
            assert self.resource is not None
            return Step(state, (Message(self.resource, Write(state.token), synchronous=True),))
        assert isinstance(event.argument, int)
        if event.name == KEEP_ALIVE:
            request = Ask(self.compute_context(len(state.keepalives)), LeaseKeepAliveRequest(self.lease))
            after = state._replace(keepalives=(*state.keepalives, Keepalive()))
            return Step(after, (Message(event.argument, request, synchronous=True),))
        return Step(state, (Message(event.argument, Want(self._build_request(event.name)), synchronous=True),))

    def _build_request(self, name: str) -> Request:
        if name == GRANT:
            return LeaseGrantRequest(self.ttl, self.lease)
        if name == REVOKE:
            return LeaseRevokeRequest(self.lease)
        free = Compare(target=CompareTarget.MOD, key=LOCK_KEY, mod_revision=0)
        return TxnRequest((free,), (PutRequest(LOCK_KEY, lease=self.lease),))

    def receive(self, state: Client, body: Granted | Revoked | Locked | Ensured | Answered) -> Step:
        """Apply a response, or record a change of the lease."""
        match body:
            case Granted():
                return Step(state._replace(since_granted=0))
            case Revoked(as_expired):
                return Step(state._replace(end=End.EXPIRED if as_expired else End.GIVEN_UP))
            case Locked(_, token):
                return Step(state._replace(token=token, works=True))
            case Ensured(context):
                was_granted = state.since_granted is not None
                was_revoked = state.end is not End.LIVES
                return Step(self._replace_keepalive(state, context, Keepalive(Result.WAITING, 0, was_granted, was_revoked)))
            case Answered(context, result):
                return self._record_result(state, context, result)

    def _record_result(self, state: Client, context: int, result: Result) -> Step:
        """Record a keepalive's result. Only a renewed lease has a time to live, counted from the leader's confirmation."""
        keepalive = state.keepalives[self._find_position(context)]
        if result is Result.NOT_PRIMARY:
            return Step(self._replace_keepalive(state, context, Keepalive(result)), labels=(labels.NOT_PRIMARY,))
        if result is Result.RENEWED:
            return Step(self._replace_keepalive(state, context, keepalive._replace(result=result)), labels=(labels.RENEWED,))
        return Step(
            self._replace_keepalive(state, context, keepalive._replace(result=result, since_ensured=None)),
            labels=(labels.NOT_FOUND,),
        )

    def _replace_keepalive(self, state: Client, context: int, keepalive: Keepalive) -> Client:
        position = self._find_position(context)
        return state._replace(keepalives=(*state.keepalives[:position], keepalive, *state.keepalives[position + 1 :]))

    def _find_position(self, context: int) -> int:
        return context - self.compute_context(0)

    def _pass_tick(self, state: Client) -> Client:
        return state._replace(
            since_granted=self._increase_age(state.since_granted),
            keepalives=tuple(
                keepalive._replace(since_ensured=self._increase_age(keepalive.since_ensured)) for keepalive in state.keepalives
            ),
        )

    def _increase_age(self, ticks: int | None) -> int | None:
        return None if ticks is None else min(ticks + 1, self.ticks_max)
