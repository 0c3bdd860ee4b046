"""Leases behind consensus (etcd server/etcdserver/v3_server.go and server.go, server/lease/lessor.go).

Grants and revocations are entries, which every member applies (impl/store/lessor.py). Expiry times and renewals are not
entries: only the leader keeps them. A deposed leader that has not noticed must therefore neither revoke leases nor renew them.

- A leader keeps expiry times from the first applied entry of its own term on: then it has applied all entries of earlier terms.
  It stops when it learns that it no longer leads.
- A leader proposes to revoke expired leases after a quorum has confirmed it. The proposal is valid only in the leader's own
  term.
- A renewal has three steps. If the lease has a checkpoint, an entry clears it. Then a quorum confirms the leader. Then the
  leader applies everything that was committed at that moment. A lease that has expired by then waits for its revocation. A
  lease that is about to be renewed gets no new checkpoint: a renewal would restore only the time that the checkpoint has left.

etcd's main branch is less strict. Each difference is a bug in bugs.py. It asks no quorum while its own clock ticks, and never
one for a time to live (`stale_leader_renews`). Its revocations are not bound to a term (`revocation_is_forwarded`). It checks
too early whether a checkpoint must be cleared (`checkpointed_while_renewed`). FastLeaseKeepAlive need not wait
(`answered_before_applied`).

The caller represents consensus: it reports events to a `Leases`, and executes the returned outputs.
"""

from collections.abc import Iterator
from enum import Enum
from typing import NamedTuple

from kubeproof.impl.etcd.bugs import NO_BUGS, Bugs
from kubeproof.impl.store import Server
from kubeproof.impl.store.lessor import Lessor, cleared
from kubeproof.impl.store.requests import (
    LeaseCheckpointRequest,
    LeaseKeepAliveRequest,
    LeaseKeepAliveResponse,
    LeaseRevokeRequest,
    LeaseTimeToLiveRequest,
    LeaseTimeToLiveResponse,
    Request,
    ResponseHeader,
)

NO_TERM = 0
"""The term of a member that does not lead. In a proposal it means any term."""
EXPIRY = 0
"""The context of the quorum's confirmation before expired leases are revoked. Requests of clients have other contexts."""

LeaseRequest = LeaseKeepAliveRequest | LeaseTimeToLiveRequest
LeaseAnswer = LeaseKeepAliveResponse | LeaseTimeToLiveResponse


class ReadIndex(NamedTuple):
    """Let a quorum confirm that this member leads, then call `confirmed`. Retried until then, or until the member follows."""

    context: int


class Propose(NamedTuple):
    """Append this request as leader of the term (NO_TERM: any). Retried until then, or until the member follows.

    A member that no longer leads the term must neither append nor forward it.
    """

    request: Request
    term: int


class Answer(NamedTuple):
    """The answer to a client."""

    context: int
    answer: LeaseAnswer


class NotPrimary(NamedTuple):
    """The member cannot answer: the caller forwards the request to the leader (etcd's ErrNotPrimary)."""

    context: int


Output = ReadIndex | Propose | Answer | NotPrimary


class Stage(Enum):
    """The condition that a request waits for."""

    CHECKPOINT = "checkpoint"  # the lease has no checkpoint
    LEADERSHIP = "leadership"  # a quorum has confirmed the leader
    APPLIED = "applied"  # the entries committed by then are applied, and an expired lease is revoked


class Waiting(NamedTuple):
    """A client's request. `revision` is the store's when the request arrived, and becomes that of the answer.

    So no answer shows a lease alive at the revision of its revocation.
    """

    request: LeaseRequest
    revision: int
    stage: Stage
    read_index: int = 0


class LeasesState(NamedTuple):
    """The state of a `Leases`, without the server's state."""

    term: int = NO_TERM
    applied_index: int = 0
    waiting: tuple[tuple[int, Waiting], ...] = ()
    is_confirming: bool = False
    """A quorum was asked to confirm the leader, as a lease has expired."""
    revoking: tuple[int, ...] = ()
    """Leases whose revocation is in flight."""
    checkpointing: tuple[int, ...] = ()
    """Leases with a checkpoint in flight."""


class Leases:
    """The leases of a member. `now_ms` is as in lessor.py. Each method returns outputs for the caller to execute."""

    def __init__(self, server: Server, bugs: Bugs = NO_BUGS, state: LeasesState | None = None) -> None:
        """Restore an exported `state`. Without one the member starts, and has applied what its server has."""
        self._server = server
        self._bugs = bugs
        state = state or LeasesState(applied_index=server.consistent_index)
        self.term, self.applied_index, waiting, self._is_confirming, revoking, checkpointing = state
        self._waiting = dict(waiting)
        self._revoking, self._checkpointing = set(revoking), set(checkpointing)

    def export(self) -> LeasesState:
        """Return the whole state as one canonical value."""
        return LeasesState(
            self.term,
            self.applied_index,
            tuple(sorted(self._waiting.items())),
            self._is_confirming,
            tuple(sorted(self._revoking)),
            tuple(sorted(self._checkpointing)),
        )

    @property
    def lessor(self) -> Lessor:
        return self._server.lessor

    # events of consensus

    def lead(self, term: int) -> list[Output]:
        """Begin to lead a term, after an election."""
        outputs = self.follow()
        self.term = term
        return outputs

    def follow(self) -> list[Output]:
        """Stop leading, if the member has led."""
        self.term = NO_TERM
        self.lessor.demote()
        refused: list[Output] = [NotPrimary(context) for context in sorted(self._waiting)]
        self._is_confirming = False
        for each in self._waiting, self._revoking, self._checkpointing:
            each.clear()
        return refused

    def applied(self, index: int, term: int, request: Request | None, now_ms: int) -> list[Output]:
        """Handle an applied entry, by index and term. `request` is None if there is none, or if it is not the store's."""
        self.applied_index = index
        if self.term not in (NO_TERM, term):
            return []
        if self.term == term and not self.lessor.is_primary:
            self.lessor.promote(now_ms, self._server.options.election_timeout_ms)
        if isinstance(request, LeaseCheckpointRequest):
            self._checkpointing -= {each.id for each in request.checkpoints}
        if isinstance(request, LeaseRevokeRequest):
            self._revoking.discard(request.id)
        return self._go_on(now_ms)

    def confirmed(self, context: int, read_index: int, now_ms: int) -> list[Output]:
        """Handle a quorum's confirmation that this member led when it asked, with the commit index at that time."""
        if context == EXPIRY:
            asked, self._is_confirming = self._is_confirming, False
            return list(self._revoke(now_ms)) if asked else []
        waiting = self._waiting.get(context)
        if waiting is None:
            return []
        self._waiting[context] = waiting._replace(stage=Stage.APPLIED, read_index=read_index)
        return self._go_on(now_ms)

    # time

    def tick(self, now_ms: int) -> list[Output]:
        """Do a primary's periodic work (every 500 ms): revoke expired leases, and checkpoint the remaining time of others."""
        if not self.lessor.is_primary:
            return []
        outputs: list[Output] = []
        if not self._is_confirming and self._to_revoke(now_ms):
            if self._bugs.stale_leader_revokes:
                outputs += self._revoke(now_ms)
            else:
                self._is_confirming = True
                outputs.append(ReadIndex(EXPIRY))
        return [*outputs, *self._checkpoint(now_ms)]

    # clients

    def ask(self, context: int, request: LeaseRequest, now_ms: int) -> list[Output]:
        """Renew a lease, or get its time to live, for a client. The answer to `context` is returned now or later."""
        if self.term == NO_TERM:
            return [NotPrimary(context)]
        self._waiting[context] = Waiting(request, self._server.store.revision, Stage.CHECKPOINT)
        return self._go_on(now_ms)

    # steps of requests

    def _to_revoke(self, now_ms: int) -> list[int]:
        return [id_ for id_ in self.lessor.expired(now_ms) if id_ not in self._revoking]

    def _revoke(self, now_ms: int) -> Iterator[Output]:
        forwarded = self._bugs.stale_leader_revokes or self._bugs.revocation_is_forwarded
        for id_ in self._to_revoke(now_ms):
            self._revoking.add(id_)
            yield Propose(LeaseRevokeRequest(id_), NO_TERM if forwarded else self.term)

    def _checkpoint(self, now_ms: int) -> Iterator[Output]:
        renewed = {each.request.id for each in self._waiting.values() if isinstance(each.request, LeaseKeepAliveRequest)}
        due = self.lessor.due_checkpoints(now_ms, set() if self._bugs.checkpointed_while_renewed else renewed)
        if due:
            self._checkpointing |= {each.id for each in due}
            yield Propose(LeaseCheckpointRequest(due), self.term)

    def _go_on(self, now_ms: int) -> list[Output]:
        """Take each request as far as possible. After an election, requests wait until the leader keeps expiry times."""
        if not self.lessor.is_primary:
            return []
        outputs: list[Output] = []
        for context, waiting in sorted(self._waiting.items()):
            if waiting.stage is Stage.CHECKPOINT:
                outputs += self._clear(context, waiting)
            if self._waiting[context].stage is Stage.APPLIED:
                outputs += self._answer(context, self._waiting[context], now_ms)
        return outputs

    def _clear(self, context: int, waiting: Waiting) -> Iterator[Output]:
        """Make sure that a lease to be renewed has no checkpoint, then ask the quorum."""
        id_ = waiting.request.id
        if isinstance(waiting.request, LeaseKeepAliveRequest):
            if id_ in self._checkpointing and not self._bugs.checkpointed_while_renewed:
                return
            lease = self.lessor.lookup(id_)
            if lease is not None and lease.remaining_ttl and not self._bugs.checkpoint_is_not_cleared:
                if id_ not in self._checkpointing:
                    self._checkpointing.add(id_)
                    yield Propose(cleared(id_), self.term)
                return
        if self._bugs.stale_leader_renews:
            self._waiting[context] = waiting._replace(stage=Stage.APPLIED)
        else:
            self._waiting[context] = waiting._replace(stage=Stage.LEADERSHIP)
            yield ReadIndex(context)

    def _answer(self, context: int, waiting: Waiting, now_ms: int) -> Iterator[Output]:
        if self.applied_index < waiting.read_index and not self._bugs.answered_before_applied:
            return
        request, lease = waiting.request, self.lessor.lookup(waiting.request.id)
        if isinstance(request, LeaseTimeToLiveRequest):
            answer = self._server.read(request, now_ms)
            assert isinstance(answer, LeaseTimeToLiveResponse)
            yield Answer(context, answer)
        elif lease is None:
            yield Answer(context, LeaseKeepAliveResponse(ResponseHeader(waiting.revision), request.id))
        elif lease.has_expired(now_ms) and not self._bugs.expired_is_renewed:
            return
        else:
            self.lessor.renew(request.id, now_ms)
            yield Answer(context, LeaseKeepAliveResponse(ResponseHeader(waiting.revision), request.id, lease.ttl))
        del self._waiting[context]
