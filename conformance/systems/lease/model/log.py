"""An ideal replicated log, which stands in for Raft in the model of etcd's leases.

Exploring leases on top of real Raft would give far too many states. This one component offers only what Raft guarantees, which
is proven elsewhere (models/raft, models/reads.py). Members call it synchronously, with the messages defined here.

A term starts with the election of a member and an empty entry. Only the leader of the latest term appends: proposals of a
deposed leader are lost, or with a bug forwarded and appended. ReadIndex, by which a leader confirms that it still is one, takes
one step.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from kubeproof.conformance.explore.system import Message, Step
from kubeproof.conformance.systems.lease.model import labels
from kubeproof.conformance.systems.store.model.history import History, compute_history
from kubeproof.impl.etcd.leases import NO_TERM
from kubeproof.impl.store.requests import (
    LeaseCheckpointRequest,
    LeaseGrantRequest,
    LeaseRevokeRequest,
    PutRequest,
    Request,
    TxnRequest,
)


class Entry(NamedTuple):
    """A log entry. The first entry of a term is empty."""

    term: int
    request: Request | None = None


Entries = tuple[Entry, ...]


# ---- requests of members. (Messages are not tuples: tuples with equal contents are equal even if their classes differ.)


@dataclass(frozen=True, slots=True)
class Campaign:
    """A member that is not leader is elected."""

    member: int


@dataclass(frozen=True, slots=True)
class Hear:
    """A leader learns of a newer term, if there is one."""

    member: int
    term: int


@dataclass(frozen=True, slots=True)
class Fetch:
    """A member fetches its next entry. A leader has to learn of a newer term before it gets entries of that term."""

    member: int
    place: int
    term: int


@dataclass(frozen=True, slots=True)
class Confirm:
    """A leader requests confirmation that it is still leader."""

    member: int
    term: int
    context: int


class Found(NamedTuple):
    """Why the primary of a term revokes a lease: the time that remained, in ticks of its clock."""

    term: int
    remaining: int
    is_confirmed: bool
    """Whether a quorum has confirmed the leader."""


@dataclass(frozen=True, slots=True)
class Proposal:
    """A request to append, valid only in the proposer's term, or in any term (NO_TERM)."""

    member: int
    term: int
    request: Request
    found: Found | None = None


# ---- responses to members


@dataclass(frozen=True, slots=True)
class Elected:
    """The member is leader of this term."""

    term: int


@dataclass(frozen=True, slots=True)
class Deposed:
    """There is a newer term."""


@dataclass(frozen=True, slots=True)
class Appended:
    """The next entry. `newest` is the latest term; it serves the properties, and members do not use it."""

    entry: Entry
    newest: int


@dataclass(frozen=True, slots=True)
class Confirmation:
    """The leader is confirmed: its term is the latest.

    Members use only the context and the read index; the rest serves the properties.
    """

    context: int
    read_index: int
    newest: int
    granted: frozenset[int] = frozenset()
    revoked: frozenset[int] = frozenset()
    checkpoints: tuple[tuple[int, int], ...] = ()
    """The last checkpoint of each live lease, in seconds."""


# ---- notifications of clients


@dataclass(frozen=True, slots=True)
class Granted:
    """The client's lease was granted."""


@dataclass(frozen=True, slots=True)
class Revoked:
    """The client's lease was revoked: because it had expired, or on the client's request."""

    as_expired: bool


@dataclass(frozen=True, slots=True)
class Locked:
    """The client's lease holds the lock, with this fencing token."""

    lease: int
    token: int


class Log(NamedTuple):
    """The log. `term` is the latest term, `leader` its leader.

    `unexpired` is a history variable: a lease was revoked as expired though it had not expired at the current leader.
    """

    entries: Entries = ()
    term: int = NO_TERM
    leader: int | None = None
    unexpired: bool = False


def compute_log_history(entries: Sequence[Entry]) -> History:
    """Return the store's history that the entries produce, computed independently of the members."""
    return compute_history(tuple(entry.request for entry in entries if entry.request is not None))


def find_granted(entries: Sequence[Entry]) -> frozenset[int]:
    """Return the leases that the entries grant."""
    return frozenset(entry.request.id for entry in entries if isinstance(entry.request, LeaseGrantRequest))


def find_revoked(entries: Sequence[Entry]) -> frozenset[int]:
    """Return the leases that the entries revoke. No lease is granted again."""
    return frozenset(entry.request.id for entry in entries if isinstance(entry.request, LeaseRevokeRequest))


def get_lock_lease(request: TxnRequest) -> int:
    """Return the lease with which a transaction acquires the lock."""
    (put,) = request.success
    assert isinstance(put, PutRequest)
    return put.lease


@dataclass(frozen=True, slots=True)
class LogComponent:
    """The log. `first_client` is the component of the client with lease 1; the other clients follow."""

    first_client: int

    def receive(self, state: Log, body: Campaign | Hear | Fetch | Confirm | Proposal) -> Step | None:
        """Apply a member's request."""
        match body:
            case Campaign(member):
                term = state.term + 1
                elected = Message(member, Elected(term), synchronous=True)
                after = state._replace(entries=(*state.entries, Entry(term)), term=term, leader=member)
                return Step(after, (elected,), (labels.ELECTED,))
            case Hear(member, term):
                notice = Message(member, Deposed(), synchronous=True)
                return Step(state, (notice,)) if term < state.term else None
            case Fetch(member, place, term):
                if place == len(state.entries) or NO_TERM < term < state.entries[place].term:
                    return None
                return Step(state, (Message(member, Appended(state.entries[place], state.term), synchronous=True),))
            case Confirm(member, term, context):
                if term != state.term:
                    return None
                return Step(state, (Message(member, self._build_confirmation(state, context), synchronous=True),))
        return self._append(state, body)

    def _build_confirmation(self, state: Log, context: int) -> Confirmation:
        checkpoints = tuple((id_, left) for id_, _, left in compute_log_history(state.entries).leases if left)
        granted = find_granted(state.entries)
        revoked = find_revoked(state.entries)
        return Confirmation(context, len(state.entries), state.term, granted, revoked, checkpoints)

    def _append(self, state: Log, proposal: Proposal) -> Step | None:
        """Append a proposal unless it is lost. Disabled for a lock that is already held."""
        if proposal.term not in (NO_TERM, state.term):
            return Step(state, labels=(labels.LOST,))
        entries = (*state.entries, Entry(state.term, proposal.request))
        if isinstance(proposal.request, TxnRequest) and compute_log_history(entries) == compute_log_history(state.entries):
            return None
        found = proposal.found
        is_premature = found is not None and (found.term != state.term or found.remaining > 0)
        after = state._replace(entries=entries, unexpired=state.unexpired or is_premature)
        return Step(after, tuple(self._notify_clients(state, proposal, after)), (_label_proposal(proposal),))

    def _notify_clients(self, before: Log, proposal: Proposal, after: Log) -> Iterator[Message]:
        match proposal.request:
            case LeaseGrantRequest(_, id_):
                yield self._build_notice(id_, Granted())
            case LeaseRevokeRequest(id_) if id_ not in find_revoked(before.entries):
                yield self._build_notice(id_, Revoked(proposal.found is not None))
            case TxnRequest() as lock:
                lease = get_lock_lease(lock)
                yield self._build_notice(lease, Locked(lease, compute_log_history(after.entries).revision))

    def _build_notice(self, lease: int, what: Granted | Revoked | Locked) -> Message:
        return Message(self.first_client + lease - 1, what, synchronous=True)


def _label_proposal(proposal: Proposal) -> str:
    match proposal.request:
        case LeaseGrantRequest():
            return labels.GRANTED
        case LeaseRevokeRequest():
            return labels.GIVEN_UP if proposal.found is None else labels.EXPIRED
        case LeaseCheckpointRequest(((_, left), *_)):
            return labels.CHECKPOINTED if left else labels.CLEARED
    return labels.LOCKED
