"""Formats the states and messages of the leader election model, for the counterexamples that `kubeproof explore` prints.

For example, a candidate becomes "is leader, renews (deadline in 2), update in flight, remembers lease of a, age 1".
"""

from dataclasses import dataclass

from kubeproof.conformance.systems.election.model.candidate import Call, Candidate, Write
from kubeproof.conformance.systems.election.model.lease import Lease, Resource
from kubeproof.conformance.systems.election.model.versions import CURRENT
from kubeproof.impl.election import Answer, ElectorState, LeaderElectionRecord, Phase, Request

_PHASES = {
    Phase.IDLE: "not started",
    Phase.ACQUIRE: "requests the lease",
    Phase.ACQUIRE_WAIT: "waits for the lease",
    Phase.RENEW: "renews",
    Phase.RENEW_RETRY: "waits to retry its renewal",
    Phase.RENEW_WAIT: "has renewed",
    Phase.RECOVER: "recovers the lease",
    Phase.RECOVER_WAIT: "waits to recover the lease",
    Phase.DRAIN: "drains",
    Phase.RELEASE: "gives back the lease",
    Phase.STOPPED: "stopped",
}


@dataclass(frozen=True, slots=True)
class Describe:
    """Describes a local state or a message in a short line. With `relative`, versions are those of versions.py."""

    relative: bool = True

    def __call__(self, value: object) -> str:
        if isinstance(value, Candidate):
            return self._describe_candidate(value)
        if isinstance(value, Lease):
            stored = value.stored
            robbed = ", taken from its holder" if value.robbed else ""
            return "no lease" if stored.record is None else self._describe_lease(stored.resource_version, stored.record) + robbed
        if isinstance(value, Resource):
            late = ", then by a former leader" if value.disordered else ""
            return f"written with token {value.fence.highest_token}{late}"
        if isinstance(value, Call):
            return _describe_request(value.request) + ("" if value.awaited else ", abandoned")
        if isinstance(value, Answer):
            return f"{value.outcome.value} to {value.identity}"
        if isinstance(value, Write):
            return f"write with token {value.token}"
        return "the lease was written"

    def _describe_candidate(self, state: Candidate) -> str:
        elector = state.elector
        parts = [_PHASES[elector.phase] + _describe_timer(elector)]
        if elector.gated:
            parts.insert(0, "is active, but its writes are held back")
        elif elector.guarded:
            parts.insert(0, "is leader")
        elif elector.working:
            parts.insert(0, f"is still active (for {state.drained})")
        if state.paused:
            parts.insert(0, "paused")
        if elector.request is not None:
            parts.append(f"{elector.request.verb.value} {'in flight' if state.answer is None else 'processed'}")
        if elector.observed_record.lease_duration:
            lease = self._describe_lease(elector.resource_version, elector.observed_record)
            parts.append(f"remembers {lease}, age {elector.observed_age}")
        parts += [f"abandoned: {request}" for request in sorted(map(_describe_request, state.late))]
        return ", ".join(parts)

    def _describe_lease(self, version: int, record: LeaderElectionRecord) -> str:
        holder = record.holder_identity or "nobody"
        if self.relative:
            return f"{'' if version == CURRENT else 'old '}lease of {holder}"
        return f"lease v{version} of {holder}"


def _describe_timer(elector: ElectorState) -> str:
    if elector.phase in (Phase.ACQUIRE_WAIT, Phase.RENEW_WAIT, Phase.RECOVER_WAIT):
        return f" (has waited {elector.waited})"
    if elector.phase in (Phase.RENEW, Phase.RENEW_RETRY, Phase.RECOVER, Phase.RELEASE):
        return f" (deadline in {elector.deadline_left})"
    return ""


def _describe_request(request: Request) -> str:
    record = "" if request.record is None else f" to {request.record.holder_identity or 'nobody'}"
    return f"{request.verb.value}{record} by {request.identity}"
