"""The decisions of kube-apiserver's leader election controller (KEP-4355), as pure steps.

The source is reconcileElectionStep in pkg/controlplane/controller/leaderelection. It has no memory, and is split where it waits
for the API server: `plan` reads the caches, and `assign` decides about the Lease that a get has returned. Only differences of
times matter. A duration has passed at its last tick, since a real timer fires a little later than it is due.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from kubeproof.impl.election.candidacy import OLDEST_EMULATION_VERSION, LeaseCandidate
from kubeproof.impl.election.record import NO_IDENTITY, LeaderElectionRecord


class Plan(NamedTuple):
    """What a reconcile does after it has read the caches. It either pings, or elects, or does nothing."""

    pings: tuple[str, ...] = ()
    """The candidates whose `pingTime` it sets to the present time."""
    grant: LeaderElectionRecord | None = None
    """The Lease that it creates. If there is one, it gets it and writes what `Coordinator.assign` returns."""
    requeues: bool = True
    """Whether it runs again after the requeue interval. An earlier timer stays, and is the only one."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Coordinator:
    """The code of the controller. Durations count in ticks; with ticks of a second the defaults are kube-apiserver's.

    It reconciles at each change of the Lease, and of a LeaseCandidate that is not `is_pinged`. Its defects, with their fixes:

    - It rewrites an expired Lease only for another holder, although the holder does not renew an expired Lease: `regrant`.
    - After an error of the election, or a failed request for the Lease, it sets no timer: `requeue_after_error`.
    """

    grant_duration: int = 5
    election_duration: int = 5
    requeue_interval: int = 5
    candidate_duration: int = 1800
    regrant: bool = False
    requeue_after_error: bool = False

    def scale(self, factor: int) -> Coordinator:
        """Return the same controller for a clock that ticks so many times as often."""
        return replace(
            self,
            grant_duration=factor * self.grant_duration,
            election_duration=factor * self.election_duration,
            requeue_interval=factor * self.requeue_interval,
            candidate_duration=factor * self.candidate_duration,
        )

    def plan(self, lease: LeaderElectionRecord | None, candidates: Sequence[LeaseCandidate], now: int) -> Plan:
        """Decide from the cached Lease and its cached candidates. Of equally good candidates, the first one wins."""
        candidates = [each for each in candidates if not self.is_abandoned(each, now)]
        if not candidates:
            return Plan(requeues=False)
        if not self._needs_election(lease, candidates, now):
            return Plan()
        pings = tuple(each.name for each in candidates if self._needs_ping(each, now))
        if pings or any(each.is_pinged and self._is_recent(each.ping_time, now) for each in candidates):
            return Plan(pings)
        acknowledged = [each for each in candidates if self._is_recent(each.renew_time, now)]
        strategy = _pick_strategy(acknowledged)
        if strategy is None:
            return Plan(requeues=self.requeue_after_error)
        holder = _pick_holder(acknowledged) if strategy == OLDEST_EMULATION_VERSION else NO_IDENTITY
        return Plan(grant=LeaderElectionRecord(holder, self.grant_duration, renew_time=now, strategy=strategy))

    def assign(self, lease: LeaderElectionRecord, grant: LeaderElectionRecord, now: int) -> LeaderElectionRecord:
        """Return the Lease after an election. It is written if it differs. A new holder does not count as a transition."""
        lease = lease._replace(strategy=grant.strategy)
        if grant.holder_identity == NO_IDENTITY:
            return lease
        is_other = grant.holder_identity != lease.holder_identity
        if lease.holder_identity == NO_IDENTITY or (has_expired(lease, now) and (is_other or self.regrant)):
            return grant._replace(renew_time=now, leader_transitions=lease.leader_transitions)
        return lease._replace(preferred_holder=grant.holder_identity) if is_other else lease

    def is_abandoned(self, candidate: LeaseCandidate, now: int) -> bool:
        """Return whether a LeaseCandidate has expired, so that elections ignore it and the garbage collector deletes it."""
        return now - candidate.renew_time >= self.candidate_duration

    def _needs_election(self, lease: LeaderElectionRecord | None, candidates: Sequence[LeaseCandidate], now: int) -> bool:
        if lease is None or lease.holder_identity == NO_IDENTITY or has_expired(lease, now):
            return True
        if any(2 * (now - each.renew_time) >= self.candidate_duration for each in candidates):
            return True
        # The LeaseCandidate of a process that has exited counts too, so elections repeat for as long as it is the best.
        return _pick_strategy(candidates) == OLDEST_EMULATION_VERSION and _pick_holder(candidates) != lease.holder_identity

    def _needs_ping(self, candidate: LeaseCandidate, now: int) -> bool:
        return not candidate.is_pinged and not self._is_recent(candidate.renew_time, now)

    def _is_recent(self, time: int | None, now: int) -> bool:
        return time is not None and now - time < self.election_duration


def has_expired(lease: LeaderElectionRecord, now: int) -> bool:
    """Return whether the controller takes a Lease for expired. It compares the holder's clock with its own."""
    return lease.renew_time is None or now - lease.renew_time >= lease.lease_duration


def _pick_strategy(candidates: Sequence[LeaseCandidate]) -> str | None:
    """Return the strategy of the latest binaries; None if they disagree, or if there is no candidate."""
    latest = max((each.binary_version for each in candidates), default=())
    strategies = {each.strategy for each in candidates if each.binary_version == latest}
    return strategies.pop() if len(strategies) == 1 else None


def _pick_holder(candidates: Sequence[LeaseCandidate]) -> str:
    """Return the oldest candidate. One that has no emulation version, as other strategies allow, comes last."""
    return min(
        candidates, key=lambda each: (not each.emulation_version, each.emulation_version, each.binary_version, each.creation_time)
    ).name
