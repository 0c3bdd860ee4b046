"""Checks `one_active_leader` in audit logs that record the updates of Leases without their bodies, as EKS and GKE do.

leaders.py cannot read the holder there. But a process whose update of a Lease is accepted either holds it or releases it. So a
write of one candidate between two updates by another one was made without the Lease. The rule groups consecutive updates by
process, and looks up each write of a candidate among these periods.
"""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import partial
from statistics import median_low

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Window, format_timestamp
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome, Request
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import ObjectName, always
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import describe_named_object
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import Role
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import ONE_LEADER
from kubeproof.conformance.systems.kubernetes.logs.facts.tenures import Line, Tenure, phrase_write
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.rules.leaders import UNGUARDED, Candidates
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Shared

LONGEST_PAUSE_S = 60.0
"""Between two updates that are further apart, another process may have held the Lease through a server whose log is missing."""
RETRY_PERIOD_S = 2.0
"""The default time between two renewals (--leader-elect-retry-period)."""
PAUSE_PERIODS = 3
"""Renewals that are more than this many of their usual periods apart have a pause between them."""


@dataclass(slots=True)
class _Updates:
    """Consecutive updates of a Lease by one process. `since` is the version that the first one has made, or 0 if unknown."""

    identity: str
    first: Request
    last: Request
    since: int = 0
    count: int = 1
    distant: list[tuple[Line, Line]] = field(default_factory=list)
    """The successive updates that have a pause between them if the period is the default."""

    def extend(self, request: Request) -> None:
        """Add the next update."""
        if self.last is self.first and request.expected > self.first.expected:
            self.since = request.expected
        if request.ended - self.last.ended > PAUSE_PERIODS * RETRY_PERIOD_S:
            self.distant.append((_locate(self.last), _locate(request)))
        self.last = request
        self.count += 1

    def list_pauses(self) -> list[tuple[Line, Line]]:
        """Return the updates around each pause. The period may be longer than the default, such as 26 s on OpenShift."""
        lengths = [after.time - before.time for before, after in self.distant]
        period_s = median_low(lengths + [RETRY_PERIOD_S] * (self.count - len(lengths)))
        return [(before, after) for before, after in self.distant if after.time - before.time > PAUSE_PERIODS * period_s]


def _locate(request: Request) -> Line:
    return Line(request.ended, request.place)


class Renewals(Candidates):
    """Compares each write of a candidate with the periods in which other processes have renewed its Lease."""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._updates: dict[str, list[_Updates]] = defaultdict(list)
        self._reported: set[tuple[str, int]] = set()

    @property
    def applies(self) -> bool:
        return bool(self.processes.without_bodies)

    def renewed(self, renewals: Iterable[Outcome]) -> None:
        """Take the accepted updates of all Leases, in the order of their ends."""
        for renewal in renewals:
            if renewal.name not in self.processes.without_bodies:
                continue
            request = renewal.request
            updates = self._updates[renewal.name]
            identity = self.processes.make_identity(request.actor)
            if updates and updates[-1].identity == identity and request.ended - updates[-1].last.ended < LONGEST_PAUSE_S:
                updates[-1].extend(request)
            else:
                updates.append(_Updates(identity, request, request))
        for lease, updates in self._updates.items():
            for period in updates:
                lines = _locate(period.first), _locate(period.last)
                self.tenures.append(
                    Tenure(lease, self._name_process(period), *lines, is_anonymous=True, pauses=period.list_pauses())
                )

    def changed(self, version: Version, _known: Version | None) -> None:
        if version.write is not None and version.life.resource not in UNGUARDED:
            self._check(version.write, version.life.resource, version.life.name)

    def responded(self, outcome: Outcome, _window: Window) -> None:
        self.note_claim(outcome)
        if outcome.result in facts.SUCCESSES and outcome.resource not in UNGUARDED:
            self._check(outcome.request, outcome.resource, outcome.name, outcome.subresource)

    def _check(self, write: Request, resource: str, name: str, subresource: str = "") -> None:
        roles = self.processes.roles(write.actor)
        held = [self._find_foreign_updates(role, write) for role in roles]
        if not held or not all(held) or (updates := held[0]) is None:
            return
        lease = roles[0].lease
        holder = self._name_process(updates)
        actor = self.processes.actors[write.actor]
        what = (
            f"binds pod {name}" if subresource == "binding" else phrase_write(write.verb, describe_named_object(resource, name))
        )
        self.note_unfenced(write, what, lease, holder, updates.first.place)
        is_ordered = _is_among(write, updates)
        if (key := (actor.process, updates.first.place)) in self._reported:
            return
        # A violation that rests on times may be withdrawn when clocks turn out to differ, so it must hide no other.
        if is_ordered:
            self._reported.add(key)
        self.violated(
            ONE_LEADER,
            ObjectName("leases", lease),
            f"{actor} {what} while {holder} renews Lease {lease}",
            (updates.first.place, f"{holder} updates the Lease at {format_timestamp(updates.first.ended)}"),
            (updates.last.place, f"only {holder} updates it up to {format_timestamp(updates.last.ended)}"),
            (write.place, f"{actor} {what} at {format_timestamp(write.ended)}"),
            is_certain=always if is_ordered else partial(self.clocks.precedes, updates.first, write, is_trusting=True),
            cite_hazard=partial(self.cite_former_tenure, write, lease),
            variant=self.name_rivals(write, lease, holder),
        )

    def _find_foreign_updates(self, role: Role, write: Request) -> _Updates | None:
        """Return the updates of another process between which a write was certainly made, if there are such."""
        periods = self._updates.get(role.lease, [])
        index = bisect_right(periods, write.ended, key=lambda period: period.first.ended) - 1
        if index < 0:
            return None
        updates = periods[index]
        if updates.identity in role.identities:
            self.note_holder(role)
            return None
        if _is_among(write, updates):
            return updates
        # By the clock of another server, the process may already have taken the Lease back.
        may_have_reacquired = any(
            period.identity in role.identities and not self.clocks.precedes(write, period.first, is_trusting=True)
            for period in periods[index + 1 : index + 2]
        )
        if may_have_reacquired:
            return None
        if not self.clocks.precedes(updates.first, write, is_trusting=True):
            self.note_overlap(write, role.lease, self._name_process(updates))
            return None
        if write.ended <= updates.last.ended:
            return updates
        why = f"{self.processes.actors[write.actor]} writes after the last logged update of Lease {role.lease} by another process"
        self.findings.obstacles.setdefault(ONE_LEADER, why)
        return None

    def _name_process(self, updates: _Updates) -> str:
        return self.processes.actors[updates.first.actor].process


def _is_among(write: Request, updates: _Updates) -> bool:
    """Whether the versions, which need no clock, put a write between the first and the last of some updates."""
    return write.is_new and 0 < updates.since < write.at < updates.last.expected
