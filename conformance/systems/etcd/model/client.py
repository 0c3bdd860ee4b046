"""The client in the explored model of etcd, which is also its oracle.

One component stands for all clients, and sends puts and linearizable reads. Members report to it, by synchronous messages,
every entry that they apply and every response. So it knows the one true sequence of entries, and checks each report against the
earlier ones. On a mismatch, such as a stale read, its state becomes `Contradicted`, which violates a property (properties.py).
"""

from collections.abc import Iterator
from typing import NamedTuple

from kubeproof.conformance.explore.system import Event, Local, Message, Step
from kubeproof.conformance.systems.store.model.history import History, compute_history
from kubeproof.impl.etcd.requests import DefragmentRequest, InternalRaftRequest, Response
from kubeproof.impl.store.requests import PutRequest, RangeRequest, RangeResponse

WRITE = "write"
READ = "read"
PROPOSALS = "proposals"
READS = "reads"

DEFRAGMENT = DefragmentRequest()
PUT = PutRequest(b"a", b"v")
ALL = RangeRequest(b"\x00", b"\x00")
"""A linearizable read of all keys."""


class Ask(NamedTuple):
    """A client's request to a member."""

    request: PutRequest | RangeRequest


class Asked(NamedTuple):
    """A member has accepted the request, which is pending under this id."""

    member: int
    id: int
    request: PutRequest | RangeRequest


class Applied(NamedTuple):
    """A member has applied an entry. `entry` is None if it is not a request."""

    index: int  # type: ignore[assignment]  # the field hides tuple.index
    entry: InternalRaftRequest | None


class Answered(NamedTuple):
    """A member's response; None for any error."""

    member: int
    id: int
    answer: Response | None


class Crashed(NamedTuple):
    """A member has crashed: the requests pending there get no response."""

    member: int


class Waiting(NamedTuple):
    """A pending request. `least` is the highest revision that any client had received when it was sent."""

    member: int
    id: int
    least: int


class Client(NamedTuple):
    """All entries applied by any member, the highest revision received by a client, and the pending requests."""

    applied: tuple[InternalRaftRequest | None, ...] = ()
    known: int = 1
    waiting: tuple[Waiting, ...] = ()

    def __str__(self) -> str:
        waiting = "".join(
            f", request pending at member {request.member} for revision {request.least} or later" for request in self.waiting
        )
        return f"{len(self.applied)} applied, revision {self.known} received{waiting}"


class Contradicted(NamedTuple):
    """A property is violated: its id, and how."""

    promise: str
    how: str

    def __str__(self) -> str:
        return f"contradicted: {self.how}"


class ClientComponent(NamedTuple):
    """Clients that put one key at the members `writes_at`, and read all keys at the members `reads_at`.

    Entries up to `base` were applied before the search begins.
    """

    base: int
    writes_at: tuple[int, ...]
    reads_at: tuple[int, ...]

    def events(self, state: Local) -> Iterator[Event]:
        """Yield an event for each request that may be sent next."""
        if isinstance(state, Client):
            yield from (Event(WRITE, member, PROPOSALS) for member in self.writes_at)
            yield from (Event(READ, member, READS) for member in self.reads_at)

    def step(self, state: Local, event: Event) -> Step:
        member = event.argument
        assert isinstance(member, int)
        request = PUT if event.name == WRITE else ALL
        return Step(state, (Message(member - 1, Ask(request), synchronous=True),))

    def receive(self, state: Local, body: object) -> Step:
        """Apply a report of a member. After a contradiction the client ignores all messages."""
        if not isinstance(state, Client):
            return Step(state)
        match body:
            case Asked(member, id_, _):
                return Step(state._replace(waiting=(*state.waiting, Waiting(member, id_, state.known))))
            case Crashed(member):
                return Step(state._replace(waiting=tuple([request for request in state.waiting if request.member != member])))
            case Applied(index, entry):
                return Step(self._check_applied(state, index - self.base, entry))
            case Answered():
                return Step(self._check_response(state, body))
        raise TypeError(f"expected a report of a member, got {body}")

    def _check_applied(self, state: Client, position: int, entry: InternalRaftRequest | None) -> Local:
        if position == len(state.applied) + 1:
            return state._replace(applied=(*state.applied, entry))
        if position > len(state.applied):
            return Contradicted("applied_in_order", f"entry {position} is applied after entry {len(state.applied)}")
        if position > 0 and state.applied[position - 1] != entry:
            how = f"entry {position} was applied before with other contents"
            return Contradicted("acknowledged_writes_survive", how)
        return state

    def _check_response(self, state: Client, report: Answered) -> Local:
        waiting = next((request for request in state.waiting if (request.member, request.id) == (report.member, report.id)), None)
        if waiting is None:
            return state  # a member's own proposal
        rest = state._replace(waiting=tuple([request for request in state.waiting if request != waiting]))
        if report.answer is None:
            return rest
        header = report.answer.header  # type: ignore[union-attr]  # all responses to these requests have one
        assert header is not None
        if isinstance(report.answer, RangeResponse):
            if header.revision < waiting.least:
                how = f"a read returns revision {header.revision}, but a client had received revision {waiting.least} before"
                return Contradicted("reads_are_linearizable", how)
            if report.answer.kvs != tuple(compute_expected_history(state).at(header.revision).values()):
                return Contradicted("reads_what_was_written", f"a read returns {report.answer.kvs}")
        return rest._replace(known=max(rest.known, header.revision))


def compute_expected_history(state: Client, count: int | None = None) -> History:
    """Return the history that the applied entries produce, or the first `count` of them."""
    requests = [entry.request for entry in state.applied[:count] if entry is not None]
    return compute_history(tuple([request for request in requests if isinstance(request, PutRequest)]))
