"""The Lease object as a compare-and-swap register, and a resource protected by fencing tokens."""

from enum import Enum
from typing import NamedTuple

from kubeproof.impl.election.bugs import NO_BUGS, Bugs
from kubeproof.impl.election.record import NO_VERSION, Answer, LeaderElectionRecord, Outcome, Request, Verb


class LeaseState(NamedTuple):
    """The stored record, None if there is no Lease, and the version of the last write, which survives a deletion.

    The version increases by one with every write, so a bound on writes bounds the state space. Versions are compared only for
    equality.
    """

    record: LeaderElectionRecord | None = None
    resource_version: int = NO_VERSION


NO_LEASE = LeaseState()


class LeaseEvent(Enum):
    """The events of a Lease that no elector causes."""

    DELETE = "lease_delete"


def step(state: LeaseState, event: Request | LeaseEvent, bugs: Bugs = NO_BUGS) -> tuple[LeaseState, tuple[Answer, ...]] | None:
    """Serve one request atomically; None if the event is not enabled. Every accepted write creates a new version.

    The API server creates none for a write that changes nothing, but a renewal always changes the renew time.
    """
    if isinstance(event, LeaseEvent):
        return None if state.record is None else (LeaseState(None, state.resource_version), ())
    if event.verb is Verb.GET:
        outcome = Outcome.NOT_FOUND if state.record is None else Outcome.OK
    elif event.verb is Verb.CREATE:
        outcome = Outcome.OK if state.record is None else Outcome.ALREADY_EXISTS
    else:
        outcome = _judge_update(state, event.resource_version, bugs)
    if outcome is not Outcome.OK:
        return state, (Answer(event.identity, event.request_id, outcome),)
    if event.verb is not Verb.GET:
        state = LeaseState(event.record, state.resource_version + 1)
    return state, (Answer(event.identity, event.request_id, outcome, state.record, state.resource_version),)


def _judge_update(state: LeaseState, resource_version: int, bugs: Bugs) -> Outcome:
    if state.record is None:
        return Outcome.NOT_FOUND
    if resource_version == NO_VERSION:
        # the API server rejects an unconditional update of a Lease: metadata.resourceVersion must be specified
        return Outcome.OK if bugs.update_without_resource_version else Outcome.INVALID
    return Outcome.OK if resource_version == state.resource_version else Outcome.CONFLICT


class FenceState(NamedTuple):
    """A resource that stores the highest fencing token with which it was written."""

    highest_token: int = NO_VERSION


def fenced_write(state: FenceState, fencing_token: int) -> FenceState | None:
    """Accept a write with a leader's token, or reject it (None) because a later leader has already written.

    The token is the version of the write that acquired the lease, so a later leader has a higher one. Kubernetes has no such
    check: its API server accepts the writes of a former leader.
    """
    return None if fencing_token < state.highest_token else FenceState(fencing_token)
