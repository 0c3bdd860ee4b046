"""Says which actions of the specification models/lease.py each step of the model of etcd's leases should correspond to.

This is one half of the refinement mapping (see `lease`); `views` maps the states. For example, a member that applies a grant
takes `apply_grant`. The actions are only proposed here, and the refinement checker verifies their guards and effects.

The letters are the specification's parameters: `m` is a member, `t` a term, `x` a lease, `a` a keepalive, and `p` a passage of
time.
"""

from collections.abc import Iterator, Sequence
from typing import Any

from kubeproof.conformance.explore.system import Event, Step
from kubeproof.conformance.systems.lease.model.client import KEEP_ALIVE, STOP, TICK, Answered, Client, ClientComponent, Result
from kubeproof.conformance.systems.lease.model.log import (
    Appended,
    Campaign,
    Confirmation,
    Deposed,
    Entry,
    Log,
    Proposal,
    compute_log_history,
    find_granted,
    find_revoked,
    get_lock_lease,
)
from kubeproof.conformance.systems.lease.model.member import CLOCK, CRASH, REPLAY, Member
from kubeproof.conformance.systems.lease.refinement.views import MemberView
from kubeproof.impl.etcd.leases import EXPIRY, NO_TERM
from kubeproof.impl.store.requests import LeaseCheckpointRequest, LeaseGrantRequest, LeaseRevokeRequest, TxnRequest

ProposedAction = tuple[str, dict[str, Any]]
"""An action with its arguments."""
Passage = tuple[int, ...]
"""The advance of each member's clock."""


def parse_advance(name: str) -> int:
    """Return the clock's advance from the name of an event, such as "clock 2"."""
    return int(name.split()[-1])


# ---- members


def derive_member_actions(
    m: int, before: Member, cause: object, step: Step, views: tuple[MemberView, MemberView], passages: Sequence[Passage]
) -> Iterator[ProposedAction]:
    """Yield the actions of a member's step. `views` has the views of the member before and after it."""
    after = step.state
    t = before.leases.term
    (was, now) = views
    assert isinstance(after, Member)
    match cause:
        case Deposed():
            yield "demote", {"m": m, "t": t}
        case Appended(entry):
            yield from _map_applied_entry(m, was, entry)
        case Confirmation(context) if context == EXPIRY:
            yield from (("propose_expired", {"m": m, "t": t, "x": x}) for x, left in was.remaining if left <= 0)
        case Confirmation(context):
            yield "ensure_leadership", {"m": m, "t": t, "a": context}
        case Event(REPLAY.name):
            yield from _map_applied_entry(m, was, before.entries[before.applied])
        case Event(CRASH.name):
            yield from _map_restart(m, was, now)
        case Event(name) if name.startswith(CLOCK):
            yield "time_passes", {"m": m, "p": next(p for p in passages if p[m] == parse_advance(name))}
    if after.server.is_primary and not before.server.is_primary and not after.is_late:
        yield "promote", {"m": m, "t": t}
    yield from _map_responses(m, before, step)


def _map_applied_entry(m: int, was: MemberView, entry: Entry) -> Iterator[ProposedAction]:
    match entry.request:
        case LeaseGrantRequest(_, x) if x not in was.known:
            yield "apply_grant", {"m": m, "x": x}
        case LeaseRevokeRequest(x) if x in was.known - was.gone:
            yield "apply_revoke", {"m": m, "x": x}


def _map_restart(m: int, was: MemberView, now: MemberView) -> Iterator[ProposedAction]:
    if was.term != NO_TERM:
        yield "demote", {"m": m, "t": was.term}
    for x in was.known:
        if x not in now.known or x in was.gone - now.gone:
            yield "forget", {"m": m, "x": x}
            if x in now.known:
                yield "apply_grant", {"m": m, "x": x}


def _map_responses(m: int, before: Member, step: Step) -> Iterator[ProposedAction]:
    """Yield the actions for responses to keepalives. One that had no confirmation needs it within this step."""
    for body in (message.body for message in step.sends):
        if isinstance(body, Answered) and body.result is not Result.NOT_PRIMARY:
            arguments = {"m": m, "t": before.leases.term, "a": body.context}
            if all(confirmation.context != body.context for confirmation in before.confirmations):
                yield "ensure_leadership", arguments
            yield "renew" if body.result is Result.RENEWED else "answer_not_found", arguments


# ---- the log


def is_lost(state: Log, proposal: Proposal) -> bool:
    """Return whether the log drops a proposal because it comes from a deposed leader."""
    return proposal.term not in (NO_TERM, state.term)


def derive_log_actions(before: Log, cause: object) -> Iterator[ProposedAction]:
    """Yield the actions of the log's step. Only campaigns and proposals change the log."""
    if isinstance(cause, Campaign):
        yield "become_leader", {"m": cause.member, "t": before.term + 1}
    if isinstance(cause, Proposal) and not is_lost(before, cause):
        yield from _map_append(before, cause)


def _map_append(before: Log, proposal: Proposal) -> Iterator[ProposedAction]:
    """Yield the actions for an appended entry. Granting a lease twice, or changing a revoked one, has no effect."""
    arguments = {"m": before.leader if proposal.term == NO_TERM else proposal.member, "t": before.term}
    granted = find_granted(before.entries)
    revoked = find_revoked(before.entries)
    match proposal.request:
        case LeaseGrantRequest(_, x) if x not in granted:
            yield "grant", {**arguments, "x": x}
        case LeaseRevokeRequest(x) if x in granted - revoked:
            yield from _map_revocation(before, proposal, {**arguments, "x": x})
        case LeaseCheckpointRequest(checkpoints):
            for x, left in checkpoints:
                if x not in revoked:
                    yield "checkpoint" if left else "clear_checkpoint", {**arguments, "x": x}
        case TxnRequest() as lock:
            yield "take_lock", {"x": get_lock_lease(lock)}


def _map_revocation(before: Log, proposal: Proposal, arguments: dict[str, Any]) -> Iterator[ProposedAction]:
    """Yield the actions for a revocation, which also clears the lease's checkpoint.

    An expired lease was proposed when its leader was confirmed. If that member is still leader, it proposes it again.
    """
    found = proposal.found
    if any(id_ == arguments["x"] and left for id_, _, left in compute_log_history(before.entries).leases):
        yield "clear_checkpoint", arguments
    if found is None:
        yield "revoke", arguments
        return
    if proposal.term != NO_TERM or not found.is_confirmed:
        yield "propose_expired", {"m": proposal.member, "t": found.term, "x": arguments["x"]}
    yield "revoke_expired", arguments


# ---- clients


def derive_client_actions(
    client: ClientComponent, before: Client, cause: object, passages: Sequence[Passage]
) -> Iterator[ProposedAction]:
    """Yield the actions of a client's event. The first client's tick stands for real time."""
    if not isinstance(cause, Event):
        return
    if cause.name == KEEP_ALIVE:
        yield "ask", {"a": client.compute_context(len(before.keepalives))}
    elif cause.name == STOP.name:
        yield "stop_work", {"x": client.lease}
    elif cause.name == TICK.name and client.number == 0:
        yield "real_time_passes", {"p": passages[0]}
