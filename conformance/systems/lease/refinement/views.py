"""Maps the states and messages of the model of etcd's leases to the relations of the specification, models/lease.py.

This is one half of the refinement mapping (see `lease`); `steps` derives the actions. Each step is checked with only what its
own component knows. So besides mapping each kind of state, this module says what a message tells its receiver about the sender:
facts, which are true tuples, and in `SenderState` false tuples and function values.

The letters are those of the specification: `m` is a member, `t` a term, `x` a lease, and `a` a keepalive.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import product
from typing import Any, NamedTuple

from kubeproof.conformance.refinement.judge import Fact, Facts, Known, Tuple
from kubeproof.conformance.systems.lease.model.client import Ask, Client, ClientComponent
from kubeproof.conformance.systems.lease.model.log import (
    Appended,
    Campaign,
    Confirmation,
    Elected,
    Entry,
    Found,
    Locked,
    Log,
    Proposal,
    compute_log_history,
    find_granted,
    find_revoked,
    get_lock_lease,
)
from kubeproof.conformance.systems.lease.model.member import Member
from kubeproof.impl.etcd.leases import EXPIRY, NO_TERM
from kubeproof.impl.store.requests import LeaseCheckpointRequest, LeaseGrantRequest, LeaseRevokeRequest, Request, TxnRequest
from kubeproof.models import lease as spec
from kubeproof.models.logic.formulas import Function

UNCONFIRMED = (spec.granted_when_ensured, spec.revoked_when_ensured, spec.checkpointed_meanwhile)
"""Relations that are false of a keepalive before its leader is confirmed."""


class SenderState(NamedTuple):
    """What a call conveys about its sender besides facts: false tuples and function values."""

    false: tuple[Fact, ...] = ()
    values: tuple[tuple[Function, Tuple, Any], ...] = ()


NO_SENDER_STATE = SenderState()


class MemberView(NamedTuple):
    """The view of a member in the specification."""

    term: int
    is_primary: bool
    known: frozenset[int]
    gone: frozenset[int]
    remaining: tuple[tuple[int, int], ...]
    pending: frozenset[int]
    """Keepalives whose leader is not confirmed yet."""
    ensured: tuple[tuple[int, bool, bool], ...]
    """Keepalives whose leader is confirmed, and whether their lease was granted and revoked by then."""
    spoiled: frozenset[int]
    """Confirmed keepalives whose lease may have been checkpointed since."""


@dataclass(frozen=True, slots=True)
class Views:
    """Maps states and calls, given the elements of the specification's sorts and the length of a tick."""

    members: Sequence[int]
    terms: Sequence[int]
    leases: Sequence[int]
    lease_of: Mapping[int, int]
    tick_ms: int

    # ---- members

    def view_member(self, state: Member) -> MemberView:
        """Extract the part of a member's state that the specification speaks of."""
        live = frozenset(lease.id for lease in state.server.leases)
        revoked = find_revoked(state.entries[: state.applied])
        is_primary = state.server.is_primary and not state.is_late
        confirmations = [confirmation for confirmation in state.confirmations if confirmation.context != EXPIRY]
        confirmed = {confirmation.context for confirmation in confirmations}
        checkpointed = {lease.id for lease in state.server.leases if lease.remaining_ttl}.union(state.leases.checkpointing)
        return MemberView(
            state.leases.term,
            is_primary,
            live | revoked,
            revoked - live,
            tuple(
                (lease.id, lease.expires_in_ms // self.tick_ms)
                for lease in state.server.leases
                if is_primary and lease.expires_in_ms is not None
            ),
            frozenset(a for a, _ in state.leases.waiting if a not in confirmed),
            tuple(
                (
                    confirmation.context,
                    self.lease_of[confirmation.context] in confirmation.granted,
                    self.lease_of[confirmation.context] in confirmation.revoked,
                )
                for confirmation in confirmations
            ),
            frozenset(a for a in confirmed if self.lease_of[a] in checkpointed),
        )

    def map_member(self, m: int, view: MemberView) -> Known:
        """Return what the view of member `m` determines in the specification."""
        known = Known()
        for t in self.terms:
            known.set(spec.leader, (m, t), t == view.term)
            known.set(spec.primary, (m, t), t == view.term and view.is_primary)
        for x in self.leases:
            known.set(spec.known, (m, x), x in view.known)
            known.set(spec.gone, (m, x), x in view.gone)
        for x, ticks in view.remaining:
            known.assign(spec.remaining, (m, x), ticks)
        for a in view.pending:
            set_false(known, self.list_unconfirmed_tuples(a))
        for a, granted, revoked in view.ensured:
            for t in self.terms:
                known.set(spec.ensured, (m, t, a), t == view.term)
            known.set(spec.granted_when_ensured, (a,), granted)
            known.set(spec.revoked_when_ensured, (a,), revoked)
            if a not in view.spoiled:
                known.set(spec.checkpointed_meanwhile, (a,), False)
        return known

    def list_unconfirmed_tuples(self, a: int) -> tuple[Fact, ...]:
        """Return the tuples that are false for a keepalive until its leader is confirmed."""
        ensured = [(spec.ensured, (m, t, a)) for m, t in product(self.members, self.terms)]
        return (*ensured, *((relation, (a,)) for relation in UNCONFIRMED))

    def map_call_to_member(self, state: Member, cause: object) -> SenderState:
        """Return what a call conveys to a member about the state of the log or of a client."""
        match cause:
            case Ask(a):
                return SenderState(self.list_unconfirmed_tuples(a))
            case Confirmation():
                return self._map_confirmation(cause)
            case Appended(Entry(term, None)):
                return self._map_term_start(state, term)
        return NO_SENDER_STATE

    def _map_confirmation(self, confirmation: Confirmation) -> SenderState:
        left = dict(confirmation.checkpoints)
        return SenderState(
            (
                *((spec.started, (t,)) for t in self.terms if confirmation.newest < t),
                *((spec.granted, (x,)) for x in self.leases if x not in confirmation.granted),
                *((spec.revoked, (x,)) for x in self.leases if x not in confirmation.revoked),
            ),
            tuple((spec.remaining_ttl, (x,), self._convert_to_ticks(left.get(x, 0))) for x in self.leases),
        )

    def _map_term_start(self, state: Member, term: int) -> SenderState:
        """Return what a term's first entry conveys: the member now has all entries of earlier terms."""
        granted = find_granted(state.entries)
        revoked = find_revoked(state.entries)
        earlier = [(x, t) for x, t in product(self.leases, self.terms) if t < term]
        return SenderState(
            (
                *((spec.granted_in, at) for at in earlier if at[0] not in granted),
                *((spec.revoked_in, at) for at in earlier if at[0] not in revoked),
            ),
            tuple(
                (spec.remaining_ttl, (lease.id,), self._convert_to_ticks(lease.remaining_ttl)) for lease in state.server.leases
            ),
        )

    # ---- the log

    def map_log(self, state: Log) -> Known:
        """Return what the log determines in the specification."""
        known = Known()
        left = {id_: left for id_, _, left in compute_log_history(state.entries).leases}
        granted = find_granted(state.entries)
        revoked = find_revoked(state.entries)
        owners = {get_lock_lease(entry.request) for entry in state.entries if isinstance(entry.request, TxnRequest)}
        first_terms = _find_first_terms(state)
        for t in self.terms:
            known.set(spec.started, (t,), t <= state.term)
        for x in self.leases:
            known.set(spec.granted, (x,), x in granted)
            known.set(spec.revoked, (x,), x in revoked)
            known.set(spec.owns_lock, (x,), x in owners)
            known.assign(spec.remaining_ttl, (x,), self._convert_to_ticks(left.get(x, 0)))
            for t in self.terms:
                known.set(spec.granted_in, (x, t), first_terms.get((LeaseGrantRequest, x)) == t)
                known.set(spec.revoked_in, (x, t), first_terms.get((LeaseRevokeRequest, x)) == t)
        return known

    def map_call_to_log(self, cause: object) -> SenderState:
        """Return what a call conveys to the log: that a candidate is leader of no term, or the remaining time of leases."""
        match cause:
            case Campaign(m):
                return SenderState(tuple((spec.leader, (m, t)) for t in self.terms))
            case Proposal(m, _, LeaseRevokeRequest(x), Found(_, remaining)):
                return SenderState(((spec.gone, (m, x)),), ((spec.remaining, (m, x), remaining),))
            case Proposal(m, _, LeaseCheckpointRequest(checkpoints)):
                timed = [(x, left) for x, left in checkpoints if left]
                return SenderState(
                    tuple((spec.gone, (m, x)) for x, _ in timed),
                    tuple((spec.remaining, (m, x), self._convert_to_ticks(left)) for x, left in timed),
                )
        return NO_SENDER_STATE

    # ---- clients

    def map_client(self, client: ClientComponent, state: Client) -> Known:
        """Return what a client's state determines in the specification."""
        known = Known()
        known.set(spec.working, (client.lease,), state.works)
        for position in range(client.keepalives):
            a = client.compute_context(position)
            is_sent = position < len(state.keepalives)
            known.set(spec.asked, (a,), is_sent)
            if not is_sent:
                set_false(known, self.list_unconfirmed_tuples(a))
        return known

    def _convert_to_ticks(self, seconds: int) -> int:
        return seconds * 1000 // self.tick_ms


def _find_first_terms(state: Log) -> dict[tuple[type, int], int]:
    """Return the terms in which each lease was first granted and first revoked. Repeated requests have no effect."""
    first: dict[tuple[type, int], int] = {}
    for term, request in state.entries:
        if isinstance(request, LeaseGrantRequest | LeaseRevokeRequest):
            first.setdefault((type(request), request.id), term)
    return first


def set_false(known: Known, tuples: Iterable[Fact]) -> None:
    """Set tuples to false."""
    for relation, at in tuples:
        known.set(relation, at, False)


# ---- facts


def derive_knowledge(state: Member) -> Facts:
    """Return the facts that a member relies on: its entries and its pending requests."""
    return frozenset(
        [
            *((spec.granted, (x,)) for x in find_granted(state.entries)),
            *((spec.revoked, (x,)) for x in find_revoked(state.entries)),
            *((spec.asked, (a,)) for a, _ in state.leases.waiting),
        ]
    )


def derive_facts(to: int, body: object) -> Iterator[Fact]:
    """Yield the facts that a message conveys to the component `to`."""
    match body:
        case Elected(t):
            yield spec.leader, (to, t)
        case Appended(Entry(_, LeaseGrantRequest(_, x))):
            yield spec.granted, (x,)
        case Appended(Entry(_, LeaseRevokeRequest(x))):
            yield spec.revoked, (x,)
        case Confirmation():
            yield from ((spec.granted, (x,)) for x in body.granted)
            yield from ((spec.revoked, (x,)) for x in body.revoked)
        case Ask(a):
            yield spec.asked, (a,)
        case Locked(lease):
            yield spec.working, (lease,)
        case Proposal(m, t, _, found):
            yield spec.leader, (m, t if found is None else found.term)


def derive_primary_facts(body: object) -> Iterator[Fact]:
    """Yield the additional facts of a proposal that depends on the remaining time of leases."""
    if isinstance(body, Proposal) and (timed := _list_timed_leases(body.request, body.found)):
        yield spec.primary, (body.member, body.term if body.found is None else body.found.term)
        yield from ((spec.known, (body.member, x)) for x in timed)


def _list_timed_leases(request: Request, found: Found | None) -> list[int]:
    if isinstance(request, LeaseCheckpointRequest):
        return [x for x, left in request.checkpoints if left]
    return [request.id] if isinstance(request, LeaseRevokeRequest) and found is not None else []


def derive_append_facts(state: Log, proposal: Proposal) -> Facts:
    """Return the facts of a proposal that is appended. A forwarded one is appended by the leader."""
    leader = [(spec.leader, (state.leader, state.term))] if proposal.term == NO_TERM else []
    return frozenset([*derive_facts(0, proposal), *derive_primary_facts(proposal), *leader])
