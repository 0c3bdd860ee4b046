"""The two passive components of the leader election model: the Lease in the API server, and a resource that leaders write.

The Lease serves the candidates' get, create and update requests with optimistic concurrency. The resource stands for whatever
the election protects, and may check fencing tokens. Both set a flag in their state when a write is wrong, for example when a
candidate releases another one's Lease. The invariants in `properties` test these flags.
"""

from dataclasses import dataclass
from typing import NamedTuple

from kubeproof.conformance.explore.system import Message, Step
from kubeproof.conformance.systems.election.model.candidate import Call, Write, Written
from kubeproof.conformance.systems.election.model.labels import FENCED_OFF, WRITTEN, label_lease_step
from kubeproof.conformance.systems.election.model.versions import CURRENT, reset_transitions
from kubeproof.impl.election import (
    NO_LEASE,
    Bugs,
    FenceState,
    LeaderElectionRecord,
    LeaseState,
    Outcome,
    Request,
    Verb,
    fenced_write,
    lease_step,
)
from kubeproof.impl.election.record import EMPTY_RECORD, NO_IDENTITY, NO_VERSION


class Lease(NamedTuple):
    """The stored Lease, and whether a write has violated a property."""

    stored: LeaseState = NO_LEASE
    taken_over: bool = False
    """The last write has taken it from another holder."""
    robbed: bool = False
    """A candidate has released the Lease while another one held it."""
    miscounted: bool = False
    """A write has counted a transition that was none, or none where there was one."""


@dataclass(frozen=True, slots=True)
class LeaseComponent:
    """The API server with the Lease. It accepts at most `writes` writes, or any number if that is 0."""

    candidates: int
    writes: int
    bugs: Bugs

    def receive(self, state: Lease, call: Call, caller: int) -> Step | None:
        """Serve a request, and notify all candidates of a new version."""
        request = call.request
        before = state.stored
        served = lease_step(before, request, self.bugs)
        assert served is not None
        stored, (response,) = served
        sends: tuple[Message, ...] = ()
        if request.verb is not Verb.GET and response.outcome is Outcome.OK:
            if 0 < self.writes < stored.resource_version:
                return Step(state, beyond="writes")
            stored = self._canonicalize(stored)
            response = response._replace(record=stored.record, resource_version=stored.resource_version)
            if not self.writes:
                sends = tuple(Message(candidate, Written(), synchronous=True) for candidate in range(self.candidates))
            old = before.record or EMPTY_RECORD
            robbed = state.robbed or _is_foreign_release(old, request)
            miscounted = state.miscounted or _is_miscounted(old, request)
            state = Lease(stored, _is_takeover(old, request), robbed, miscounted)
        if call.awaited:
            sends += (Message(caller, response, synchronous=True),)
        return Step(state, sends, (label_lease_step(before.record, request, response.outcome),))

    def _canonicalize(self, stored: LeaseState) -> LeaseState:
        assert stored.record is not None
        return LeaseState(reset_transitions(stored.record), stored.resource_version if self.writes else CURRENT)


def _is_takeover(old: LeaderElectionRecord, request: Request) -> bool:
    assert request.record is not None
    holder = request.record.holder_identity
    return NO_IDENTITY not in (old.holder_identity, holder) and old.holder_identity != holder


def _is_foreign_release(old: LeaderElectionRecord, request: Request) -> bool:
    assert request.record is not None
    return request.record.holder_identity == NO_IDENTITY and old.holder_identity not in (NO_IDENTITY, request.identity)


def _is_miscounted(old: LeaderElectionRecord, request: Request) -> bool:
    """Return whether a write changes `leader_transitions` wrongly. A creation, a renewal and a release are no transitions.

    An update without a version is exempt, since its sender cannot know which record it replaces.
    """
    assert request.record is not None
    if request.verb is Verb.UPDATE and request.resource_version == NO_VERSION:
        return False
    holder = request.record.holder_identity
    is_transition = request.verb is Verb.UPDATE and holder not in (NO_IDENTITY, old.holder_identity)
    expected = 1 if is_transition else 0  # The count is relative to the stored record (versions.py).
    return request.record.leader_transitions != expected


class Resource(NamedTuple):
    """The resource that the guarded work writes."""

    fence: FenceState = FenceState()
    disordered: bool = False
    """It was written by a former leader after a later one."""


@dataclass(frozen=True, slots=True)
class ResourceComponent:
    """Accepts every write or, with `fencing`, only those whose token is at least the highest one so far."""

    fencing: bool

    def receive(self, state: Resource, write: Write) -> Step:
        """Accept or reject a write."""
        fence = fenced_write(state.fence, write.token)
        if fence is not None:
            return Step(state._replace(fence=fence), labels=(WRITTEN,))
        if self.fencing:
            return Step(state, labels=(FENCED_OFF,))
        return Step(state._replace(disordered=True), labels=(WRITTEN,))
