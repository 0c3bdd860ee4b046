"""Excuses the early expiries that a known bug of all releases of etcd explains (findings/etcd-deposed-leader-revokes.md).

Renewals do not go through the log, so a paused leader misses those that its successor serves. When it resumes, it may propose
to revoke a lease that has run out by its own clock, and the successor commits that. An early expiry is excused only if the Run
shows each part of this for its lease.
"""

from collections import defaultdict
from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.run.results.findings import ALL_RELEASES, AnyFinding, Excuse
from kubeproof.conformance.systems.etcd.histories.faults import Pause
from kubeproof.conformance.systems.etcd.histories.leases import compute_end_ms
from kubeproof.conformance.systems.etcd.histories.operations import NEVER
from kubeproof.conformance.systems.etcd.histories.recording import UNNAMED, Recording
from kubeproof.conformance.systems.etcd.histories.subjects import LEASE_KEPT
from kubeproof.conformance.systems.etcd.histories.watches import Absence
from kubeproof.conformance.systems.store.recorded_responses import recorded

PAGE = "findings/etcd-deposed-leader-revokes.md"
ELECTION_MIN_MS = 200
"""No leader is replaced so soon. The election timeout is 1 s by default, and 500 ms in `record etcd`."""
REVOCATION_MAX_MS = 2_000
"""A leader looks for expired leases every 500 ms (lessor.go, runLoop). The rest is for the commit, and for a client to notice."""


class _Renewal(NamedTuple):
    """A grant or a renewal that a member has acknowledged. The lease then lives at least `until_ms`."""

    member: str
    sent_ms: int
    answered_ms: int
    until_ms: int
    is_grant: bool


def list_excuses(recording: Recording, absences: Sequence[Absence]) -> list[Excuse[Absence]]:
    """Return an excuse for each pause of a member that can have been the leader. `absences` are all that came too early."""
    if not absences:
        return []
    leases = _Leases(recording, absences)
    return [
        Excuse(
            "deposed_leader_revokes",
            f"{pause.member} has just resumed from its pause on line {pause.line}, and a paused leader can revoke a lease that "
            f"its successor has renewed. This is a known bug of etcd (etcd#15247): see `kubeproof help {PAGE}`",
            (LEASE_KEPT,),
            ALL_RELEASES,
            partial(leases.is_explained, pause),
            PAGE,
        )
        for pause in recording.pauses
        if _can_have_led(recording, pause)
    ]


def _can_have_led(recording: Recording, pause: Pause) -> bool:
    """A member was not the leader if the others have reached consensus without it before they could have held an election."""
    return not any(
        pause.line < operation.call and recording.times[operation.end] < pause.begin_ms + ELECTION_MIN_MS
        for operation in recording.operations
        if operation.end != NEVER
    )


class _Leases:
    """The renewals of each lease, and the times at which clients have missed it."""

    def __init__(self, recording: Recording, absences: Sequence[Absence]) -> None:
        self._renewals: defaultdict[int, list[_Renewal]] = defaultdict(list)
        for exchange, call, end, _ in recording.exchanges:
            if isinstance(exchange.resp, recorded.LeaseGrantResponse) and exchange.resp.ttl > 0:
                sent_ms = recording.times[call]
                until_ms = compute_end_ms(sent_ms, exchange.resp.ttl)
                is_grant = isinstance(exchange, recorded.LeaseGrant)
                renewal = _Renewal(recording.members[call], sent_ms, recording.times[end], until_ms, is_grant)
                self._renewals[exchange.resp.id].append(renewal)
        self._missed: defaultdict[int, list[int]] = defaultdict(list)
        for absence in absences:
            for lease in absence.leases:
                self._missed[lease].append(absence.time_ms)

    def is_explained(self, pause: Pause, _: AnyFinding, absence: Absence) -> bool:
        """Return whether the member of a pause can have revoked the lease that a client has missed."""
        return any(self._can_have_revoked(pause, lease, absence.time_ms) for lease in absence.leases)

    def _can_have_revoked(self, pause: Pause, lease: int, missed_ms: int) -> bool:
        renewals = [renewal for renewal in self._renewals[lease] if renewal.sent_ms < missed_ms]
        # Each later response about the same expiry is a finding, too. The first one tells when it was.
        alive_ms = max((renewal.sent_ms for renewal in renewals), default=0)
        expired_ms = min((time_ms for time_ms in self._missed[lease] if time_ms > alive_ms), default=missed_ms)
        # A member that learns of a grant only after its pause starts the TTL then.
        is_new = any(renewal.is_grant and renewal.sent_ms > pause.begin_ms for renewal in renewals)
        if is_new or not pause.end_ms <= expired_ms <= pause.end_ms + REVOCATION_MAX_MS:
            return False
        seen = [renewal for renewal in renewals if renewal.is_grant or renewal.answered_ms <= pause.begin_ms]
        of_successor = [renewal for renewal in renewals if renewal.member not in (pause.member, UNNAMED)]
        has_run_out = all(renewal.until_ms <= expired_ms for renewal in seen)
        return has_run_out and any(renewal.until_ms > expired_ms for renewal in of_successor)
