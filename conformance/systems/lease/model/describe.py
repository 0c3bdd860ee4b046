"""Formats the states and messages of the model of etcd's leases, for the counterexamples that `kubeproof explore` prints.

For example, a member becomes "primary of term 1, 2 of 2 applied, lease 1 for 2 s".
"""

from collections.abc import Iterator

from kubeproof.conformance.systems.election.model.candidate import Write
from kubeproof.conformance.systems.election.model.lease import Resource
from kubeproof.conformance.systems.lease.model.client import Answered, Ask, Client, End, Ensured, Want
from kubeproof.conformance.systems.lease.model.log import (
    Appended,
    Campaign,
    Confirm,
    Confirmation,
    Deposed,
    Elected,
    Entry,
    Fetch,
    Granted,
    Hear,
    Locked,
    Log,
    Proposal,
    Revoked,
)
from kubeproof.conformance.systems.lease.model.member import Member, is_leader
from kubeproof.impl.etcd.leases import EXPIRY
from kubeproof.impl.store.requests import (
    LeaseCheckpointRequest,
    LeaseGrantRequest,
    LeaseRevokeRequest,
    Request,
)


def describe(value: object) -> str:
    """Describe a local state or a message in one line."""
    match value:
        case Member():
            return ", ".join(_describe_member(value))
        case Log(entries):
            return ", ".join(map(_describe_entry, entries)) or "nothing"
        case Client():
            return ", ".join(_describe_client(value))
        case Resource(fence):
            return f"written with token {fence.highest_token}" + (", then written by a former owner" if value.disordered else "")
        case Proposal(_, term, request):
            return f"{_describe_request(request)}, to be appended in {f'term {term}' if term else 'any term'}"
        case Appended(entry):
            return _describe_entry(entry)
        case Confirm(_, term, context):
            return f"confirm the leader of term {term} ({_describe_context(context)})"
        case Confirmation(context, read_index):
            return f"leader confirmed, read index {read_index} ({_describe_context(context)})"
        case Ask(context):
            return f"keep alive ({_describe_context(context)})"
        case Want(request):
            return _describe_request(request)
        case Ensured(context):
            return f"the leader is confirmed ({_describe_context(context)})"
        case Answered(context, result):
            return f"{result.value} ({_describe_context(context)})"
        case Elected(term):
            return f"elected in term {term}"
        case Revoked(as_expired):
            return "revoked as expired" if as_expired else "revoked"
        case Locked(_, token) | Write(token):
            return f"token {token}"
        case Campaign() | Hear() | Fetch() | Deposed() | Granted():
            return type(value).__name__.lower()
    raise TypeError(f"expected a local state or a message, got {value!r}")


def _describe_member(state: Member) -> Iterator[str]:
    if not is_leader(state):
        yield "follower"
    else:
        yield f"{'primary' if state.server.is_primary else 'leader'} of term {state.leases.term}"
    yield f"{state.applied} of {len(state.entries)} applied"
    for lease in state.server.leases:
        left = "" if lease.expires_in_ms is None else f" for {lease.expires_in_ms // 1000} s"
        yield f"lease {lease.id}{left}" + (f", checkpoint {lease.remaining_ttl} s" if lease.remaining_ttl else "")
    for context, waiting in state.leases.waiting:
        yield f"{_describe_context(context)} waits ({waiting.stage.value})"
    for confirmation in state.confirmations:
        yield f"confirmed for {_describe_context(confirmation.context)}"


def _describe_client(state: Client) -> Iterator[str]:
    if state.since_granted is None:
        yield "no lease"
    else:
        yield f"lease granted {_count_ticks(state.since_granted)} ago" + (
            "" if state.end is End.LIVES else f", {state.end.value}"
        )
    for keepalive in state.keepalives:
        since = "" if keepalive.since_ensured is None else f", leader confirmed {_count_ticks(keepalive.since_ensured)} ago"
        yield f"keepalive {keepalive.result.value}{since}"
    if state.token:
        yield f"{'works' if state.works else 'has stopped'} with token {state.token}"


def _count_ticks(ticks: int) -> str:
    return "1 tick" if ticks == 1 else f"{ticks} ticks"


def _describe_entry(entry: Entry) -> str:
    return f"{'an empty entry' if entry.request is None else _describe_request(entry.request)} in term {entry.term}"


def _describe_request(request: Request) -> str:
    match request:
        case LeaseGrantRequest(_, id_):
            return f"grant of lease {id_}"
        case LeaseRevokeRequest(id_):
            return f"revocation of lease {id_}"
        case LeaseCheckpointRequest(checkpoints):
            return ", ".join(f"checkpoint {left} s of {id_}" for id_, left in checkpoints)
    return "lock"


def _describe_context(context: int) -> str:
    return "expiry" if context == EXPIRY else f"keepalive {context}"
