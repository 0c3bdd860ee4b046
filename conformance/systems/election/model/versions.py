"""Makes the state space of the leader election model finite, by abstracting resource versions and other growing counters.

Every renewal increases the Lease's resourceVersion, so no state would ever repeat. But versions are only compared for equality,
and always with the one that the Lease has now, or had when it responded. So the Lease always has the version CURRENT, and a
write turns every copy of it that a candidate remembers, or has in flight, into STALE.

Fencing tokens are compared by size. A model with these keeps the real versions instead, and bounds them.
"""

from collections.abc import Iterable, Mapping

from kubeproof.impl.election import Answer, ElectorState, LeaderElectionRecord, Request, Verb
from kubeproof.impl.election.record import NO_VERSION

STALE = 1
OTHER_STALE = 2
"""The version in a response in flight that is older than the Lease, but differs from what the candidate has observed."""
CURRENT = 3


def canonicalize(state: ElectorState) -> ElectorState:
    """Return the state without the counters that grow forever and decide nothing.

    A response is delivered only while it is awaited, so requests need no ids. For `leader_transitions` it matters only by how
    much a write changes it, so it is counted relative to the stored record.
    """
    request = state.request
    if request is not None:
        request = request._replace(request_id=0, record=_make_transitions_relative(state.observed_record, request.record))
    return state._replace(
        request_id=0,
        request=request,
        observed_record=reset_transitions(state.observed_record),
        draft=None if state.draft is None else reset_transitions(state.draft),
    )


def _make_transitions_relative(old: LeaderElectionRecord, record: LeaderElectionRecord | None) -> LeaderElectionRecord | None:
    if record is None:
        return None
    return record._replace(leader_transitions=record.leader_transitions - old.leader_transitions)


def reset_transitions(record: LeaderElectionRecord) -> LeaderElectionRecord:
    """Return the record with its transitions counted relative to itself, which is 0."""
    return record._replace(leader_transitions=0)


def merge_stale_versions(state: ElectorState) -> ElectorState:
    """Make all stale versions equal, which is possible once a response has been handled."""
    return _replace_versions(state, {OTHER_STALE: STALE})


def age_state(state: ElectorState) -> ElectorState:
    """Turn the current version into a stale one, after the Lease was written."""
    return _replace_versions(state, {CURRENT: STALE})


def _replace_versions(state: ElectorState, renames: Mapping[int, int]) -> ElectorState:
    request = state.request
    if request is not None:
        request = request._replace(resource_version=renames.get(request.resource_version, request.resource_version))
    return state._replace(
        request=request,
        observed_version=renames.get(state.observed_version, state.observed_version),
        resource_version=renames.get(state.resource_version, state.resource_version),
    )


def age_response(answer: Answer, observed_version: int) -> Answer:
    """Turn the current version into a stale one in a response that is in flight to a candidate with this observed version."""
    if answer.resource_version != CURRENT:
        return answer
    return answer._replace(resource_version=STALE if observed_version == CURRENT else OTHER_STALE)


def select_unconditional(requests: Iterable[Request]) -> frozenset[Request]:
    """Return the abandoned requests that can succeed even after another write: updates without a version, which are a bug."""
    return frozenset(request for request in requests if request.verb is Verb.UPDATE and request.resource_version == NO_VERSION)
