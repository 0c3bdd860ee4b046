"""One attempt to acquire or renew the lease: client-go's tryAcquireOrRenew, split where it waits for the API server.

With Options.coordinated it is tryCoordinatedRenew, which has no fast path.

Whether the lease has expired is decided for the start of the attempt, however long the responses take.
"""

from enum import Enum

from kubeproof.impl.election.options import Options
from kubeproof.impl.election.record import EMPTY_RECORD, NO_VERSION, Answer, LeaderElectionRecord, Outcome, Request, Verb
from kubeproof.impl.election.state import ElectorState, Phase, is_leader


class Verdict(Enum):
    """The state of an attempt: it waits for the response to `ElectorState.request`, or it has ended."""

    PENDING = "pending"
    SUCCEEDED = "succeeded"
    FAILED = "failed"
    LOST = "lost"
    """With Options.recovery: the lease to be renewed has another holder or none, or was deleted."""


def send(
    identity: str,
    options: Options,
    state: ElectorState,
    verb: Verb,
    record: LeaderElectionRecord | None = None,
    resource_version: int = NO_VERSION,
) -> ElectorState:
    """Send a request: it becomes the request in flight."""
    request = Request(identity, state.request_id, verb, record, resource_version)
    return state._replace(request=request, request_left=options.request_timeout)


def end_request(state: ElectorState, *, answered: bool) -> ElectorState:
    """Clear the request in flight.

    The next request gets a new id only if this one is unanswered, because its response may still arrive.
    """
    request_id = state.request_id if answered else state.request_id + 1
    return state._replace(request=None, request_id=request_id, request_left=0, fast_path=False, draft=None, expired=False)


def give_up(options: Options, state: ElectorState) -> ElectorState:
    """Abandon the request in flight, if there is one. An update counts as failed."""
    if state.request is None:
        return state
    if options.bugs.failed_update_forgets_lease and state.request.verb is Verb.UPDATE:
        state = state._replace(resource_version=NO_VERSION)
    return end_request(state, answered=False)


def begin(identity: str, options: Options, state: ElectorState) -> ElectorState:
    """Send the first request of an attempt: an update if the elector holds a valid lease (the fast path), else a get."""
    draft = LeaderElectionRecord(identity, options.lease_duration, state.wall_time, state.wall_time)
    expired = _has_expired(options, state)
    if options.fast_path and not options.coordinated and is_leader(state, identity) and not expired:
        observed = state.observed_record
        draft = draft._replace(acquire_time=observed.acquire_time, leader_transitions=observed.leader_transitions)
        # without a remembered Lease the update fails before it is sent
        if state.resource_version != NO_VERSION:
            return _send_update(identity, options, state, draft)._replace(fast_path=True)
    return _send_get(identity, options, state, draft, expired)


def go_on(identity: str, options: Options, state: ElectorState, answer: Answer | None) -> tuple[ElectorState, Verdict]:
    """Continue the attempt with the response to the request in flight; None means that there was no response."""
    request, fast_path, draft, expired = state.request, state.fast_path, state.draft, state.expired
    assert request is not None
    state = end_request(state, answered=answer is not None)
    if request.verb is Verb.GET:
        assert draft is not None
        return _decide(identity, options, state, answer, draft, expired)
    assert request.record is not None
    if answer is not None and answer.outcome is Outcome.OK:
        return _hold(identity, options, state, request.record, answer.resource_version), Verdict.SUCCEEDED
    if request.verb is Verb.CREATE:
        # the failed call replaces the remembered Lease by an empty one
        return state._replace(resource_version=NO_VERSION), Verdict.FAILED
    bugs = options.bugs
    if bugs.unknown_outcome_taken_as_renewed and answer is None and state.guarded:
        return _hold(identity, options, state, request.record, state.resource_version), Verdict.SUCCEEDED
    if bugs.failed_update_forgets_lease:
        state = state._replace(resource_version=NO_VERSION)
    if not fast_path or bugs.fast_path_without_fallback or _context_has_ended(state):
        return state, Verdict.FAILED
    # The record keeps the fields that the fast path has set, even if the lease turns out to have another holder: a leader that
    # re-acquires it keeps the old acquire time. The lease was valid when the attempt began, or there would have been no fast
    # path.
    return _send_get(identity, options, state, request.record, expired=False), Verdict.PENDING


def _decide(
    identity: str, options: Options, state: ElectorState, answer: Answer | None, draft: LeaderElectionRecord, expired: bool
) -> tuple[ElectorState, Verdict]:
    """Create the Lease, leave it to its holder, or take it, depending on the response to the get."""
    if answer is None or answer.outcome not in (Outcome.OK, Outcome.NOT_FOUND):
        return state, Verdict.FAILED
    renews_only = options.recovery and state.phase is not Phase.ACQUIRE
    if answer.outcome is Outcome.NOT_FOUND:
        if renews_only:
            return state, Verdict.LOST
        if options.coordinated or _context_has_ended(state):
            return state, Verdict.FAILED
        return send(identity, options, state, Verb.CREATE, draft), Verdict.PENDING
    record = answer.record
    assert record is not None
    state, expired = _observe(options, state, record, answer.resource_version, draft.renew_time, expired)
    if renews_only and not is_leader(state, identity):
        return state, Verdict.LOST
    if not may_write(identity, options, record, expired=expired) or _context_has_ended(state):
        return state, Verdict.FAILED
    if options.coordinated:
        draft = draft._replace(strategy=record.strategy)
    if is_leader(state, identity):
        draft = draft._replace(acquire_time=record.acquire_time, leader_transitions=record.leader_transitions)
    else:
        draft = draft._replace(leader_transitions=record.leader_transitions + 1)
    return _send_update(identity, options, state, draft), Verdict.PENDING


def may_write(identity: str, options: Options, record: LeaderElectionRecord, *, expired: bool) -> bool:
    """Return whether an elector updates the record that it has read. `expired`: it has known it for the record's duration."""
    is_holder = record.holder_identity == identity
    if options.coordinated:
        return is_holder and not expired and not record.preferred_holder
    return is_holder or expired or not record.holder_identity


def _observe(
    options: Options, state: ElectorState, record: LeaderElectionRecord, version: int, began: int | None, expired: bool
) -> tuple[ElectorState, bool]:
    """Store the record that a get returned. If it is new, its age starts at zero and it has not expired."""
    bugs = options.bugs
    first = state.observed_record == EMPTY_RECORD
    changed = version != state.observed_version
    if bugs.renewals_not_observed and not first:
        changed = record.holder_identity != state.observed_record.holder_identity
    if changed:
        age = _age_by_renew_time(record, began) if first and bugs.first_observation_by_renew_time else 0
        state, expired = state._replace(observed_age=age), age >= record.lease_duration
    if bugs.expiry_by_renew_time:
        expired = _age_by_renew_time(record, began) >= record.lease_duration
    return state._replace(observed_record=record, observed_version=version, resource_version=version), expired


def _hold(identity: str, options: Options, state: ElectorState, record: LeaderElectionRecord, version: int) -> ElectorState:
    """Store the record that was written: the elector now holds the lease."""
    token = state.fencing_token
    if options.fencing and not (state.guarded and is_leader(state, identity)):
        token = version
    return state._replace(observed_record=record, observed_age=0, resource_version=version, fencing_token=token)


def _has_expired(options: Options, state: ElectorState) -> bool:
    """Whether the observed record has expired."""
    bugs = options.bugs
    duration = options.lease_duration if bugs.own_lease_duration_used else state.observed_record.lease_duration
    if bugs.expiry_by_renew_time:
        return _age_by_renew_time(state.observed_record, state.wall_time) >= duration
    return state.observed_age >= duration


def _age_by_renew_time(record: LeaderElectionRecord, now: int | None) -> int:
    """Return the age of the record by its renew time, which another clock wrote; at most the lease duration."""
    return 0 if record.renew_time is None or now is None else min(max(0, now - record.renew_time), record.lease_duration)


def _context_has_ended(state: ElectorState) -> bool:
    """Whether the renew deadline has passed, so that a request would fail before it is sent."""
    return state.phase in (Phase.RENEW, Phase.RECOVER) and state.deadline_left == 0


def _send_get(identity: str, options: Options, state: ElectorState, draft: LeaderElectionRecord, expired: bool) -> ElectorState:
    return send(identity, options, state, Verb.GET)._replace(draft=draft, expired=expired)


def _send_update(identity: str, options: Options, state: ElectorState, record: LeaderElectionRecord) -> ElectorState:
    version = NO_VERSION if options.bugs.update_without_resource_version else state.resource_version
    return send(identity, options, state, Verb.UPDATE, record, version)
