"""Checks `one_active_leader` in audit logs: a component writes only while it holds its Lease.

Kubernetes has no fencing, so a leader that was paused can resume and write after another has taken over. For each write of a
candidate (facts/processes.py identifies these), the rule looks up who held the Lease at that revision. A write without a
resourceVersion is a violation only if others held the Lease throughout its request.

This needs the bodies of the Lease's updates. renewals.py covers audit logs without them.
"""

import re
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S, Window
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome, Request, Sighting
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import Citation, hide_generated, make_finding
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import LeaseSpec, describe_named_object
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import Role
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import ONE_LEADER
from kubeproof.conformance.systems.kubernetes.logs.facts.tenures import Unfenced, phrase_write
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.rules.elections import get_election_spec
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared

UNGUARDED = frozenset({"leases", "leasecandidates"})
"""Standbys may write these, too. The same goes for Events and reviews, which the readers skip."""
_UUID = re.compile(r"_?[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
"""Components call themselves HOST_UUID, with a new UUID after each start."""


class _Write(NamedTuple):
    request: Request
    what: str


class Candidates(Rule):
    """The base of the rules about candidates' writes.

    For a process with several Leases, holding any of them suffices: no log tells which one guards a write.
    """

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._claims: dict[tuple[str, str], int] = {}
        """By Lease and process, the place of its first update that has failed."""

    def note_claim(self, outcome: Outcome) -> None:
        """Record a failed update of a Lease. A former leader sends one when it resumes, even if the logs lack its tenure."""
        if (
            outcome.resource == "leases"
            and outcome.result in (facts.CONFLICT, facts.UNKNOWN)
            and outcome.request.verb == "update"
        ):
            self._claims.setdefault((outcome.name, self.processes.actors[outcome.request.actor].process), outcome.request.place)

    def cite_former_tenure(self, write: Request, lease: str) -> list[Citation]:
        """Return a line which shows that the sender of a write is a former leader, and not one that ignores the election."""
        process = self.processes.actors[write.actor].process
        role = self.processes.find_role(write.actor, lease)
        names = {process, *(role.identities if role else ())}
        for tenure in reversed(self.tenures):
            if tenure.lease == lease and tenure.holder in names and tenure.first.time <= write.ended:
                return [(tenure.last.place, f"{tenure.holder} is still leader")]
        if place := self._claims.get((lease, process)):
            return [(place, f"{process} fails to update the Lease")]
        return []

    def name_rivals(self, write: Request, lease: str, holder: str) -> str:
        """Return the machines of a former leader and of the holder, for a key. In a test, the replicas are interchangeable."""
        role = self.processes.find_role(write.actor, lease)
        former = min(role.identities if role else (), default=self.processes.actors[write.actor].process)
        return "" if self.audited.is_test else " beside ".join(hide_generated(_UUID.sub("", name)) for name in (former, holder))

    def note_holder(self, role: Role) -> None:
        """Record that a process has written while it held its Lease. That counts as a check only if it has a rival."""
        if role.is_ambiguous:
            self.note_indistinguishable(role.lease)
        elif role.has_rivals:
            self.checked(ONE_LEADER)

    def note_indistinguishable(self, lease: str) -> None:
        """Leave the properties unchecked, because two candidates look like one process."""
        why = f"the candidates for Lease {lease} cannot be told apart: give each its own user, certificate or address"
        self.findings.obstacles.setdefault(ONE_LEADER, why)
        self.findings.obstacles.setdefault("release_only_own", why)

    def note_overlap(self, write: Request, lease: str, holder: str) -> None:
        """Leave the property unchecked: a write without a version overlaps a takeover, and either may have come first."""
        actor = self.processes.actors[write.actor]
        why = f"a write of {actor} ends after {holder} has taken Lease {lease}, and may have preceded that"
        self.findings.obstacles.setdefault(ONE_LEADER, why)

    def note_unfenced(self, write: Request, what: str, lease: str, holder: str, tenure: int | None) -> None:
        """Record a write that a process has made while another held its Lease. `tenure` tells that holder's tenures apart."""
        key = (self.processes.actors[write.actor].process, lease, holder)
        role = self.processes.find_role(write.actor, lease)
        identity = min(role.identities, default="") if role else ""
        self.unfenced.setdefault((key, tenure), Unfenced(*key, identity)).add(write, what)


class Leaders(Candidates):
    """Compares each write of a candidate with the versions of its Lease."""

    on_heartbeat = ""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._reported: set[tuple[str, str, int | None]] = set()
        """The actors and tenures of which a violation is certain."""
        self._last_holders: dict[str, str] = {}

    @property
    def applies(self) -> bool:
        return bool(self.processes.holders)

    def changed(self, version: Version, known: Version | None) -> None:
        if version.write is not None and self.processes.roles(version.write.actor):
            if version.life.resource not in UNGUARDED:
                self._take(version.write, version.what)
            elif known is not None:
                self._check_handover(version, known)

    def sighted_again(self, version: Version, sighting: Sighting) -> None:
        request = sighting.request
        if sighting.source == facts.WRITE and request and sighting.resource not in UNGUARDED:
            # Only one of the writes that return a version stays its `write`, and that may be the request of a user.
            for write in filter(None, (version.write, request)):
                if self.processes.roles(write.actor):
                    self._take(write, version.what)

    def responded(self, outcome: Outcome, _window: Window) -> None:
        request = outcome.request
        self.note_claim(outcome)
        if outcome.result in facts.SUCCESSES and outcome.resource not in UNGUARDED and self.processes.roles(request.actor):
            what = describe_named_object(outcome.resource, outcome.name)
            self._check(_Write(request, f"binds pod {outcome.name}" if outcome.node else phrase_write(request.verb, what)))

    def _take(self, request: Request, what: str) -> None:
        """Accept a write of the current holder immediately, and defer any other until the history has passed its end."""
        if request.is_new:
            for role in self.processes.roles(request.actor):
                lease = self.history.latest["leases"].get(role.lease)
                if lease is not None and (spec := get_election_spec(lease)) and spec.holder_identity in role.identities:
                    self.note_holder(role)
                    return
        self.agenda.run_after(request, partial(self._check, _Write(request, phrase_write(request.verb, what))))

    def _check_handover(self, version: Version, known: Version) -> None:
        """Detect a handover between two holders that look like one process.

        Unless that is a restart, writes cannot be attributed.
        """
        old = get_election_spec(known)
        new = get_election_spec(version)
        role = self.processes.find_role(version.write.actor, version.life.name) if version.write else None
        if role is not None and old is not None and new is not None:
            last = old.holder_identity or self._last_holders.get(role.lease)
            if new.strategy:  # The previous version may be the API server's, which names the new holder already.
                last = self._last_holders.get(role.lease)
            if last and new.holder_identity and new.holder_identity != last and last in role.identities:
                # Components call themselves HOST_UUID.
                is_restart = role.has_rivals and last.partition("_")[0] == new.holder_identity.partition("_")[0]
                if not is_restart:
                    self.note_indistinguishable(role.lease)
            self._last_holders[role.lease] = new.holder_identity or last or ""

    def _check(self, write: _Write) -> None:
        """Report a write if, at all revisions at which it may have taken effect, its sender held none of its Leases."""
        request = write.request
        # If a log is of several servers after all, a write within the difference of their clocks is part of the same incident.
        window = self.clocks.find_window(request, is_trusting=True)
        first = max(window.first, request.at)
        last = window.last
        has_own_version = request.is_new and request.at > 0  # The policy may omit the response of a creation or an update.
        if has_own_version or (window.first < request.at and request.verb == "delete"):
            window = Window(request, None, None)
            first = request.at
            last = request.at
        held = [self._find_foreign_tenure(role, request, first, last) for role in self.processes.roles(request.actor)]
        if held and all(held) and (lease := held[0]) and (spec := get_election_spec(lease)):
            actor = self.processes.actors[request.actor]
            holder = spec.holder_identity or "nobody"
            if self.clocks.confirms(window):
                self.note_unfenced(request, write.what, lease.life.name, holder, spec.lease_transitions)
            if (key := (actor.address or actor.user, lease.life.name, spec.lease_transitions)) not in self._reported:
                # A violation that rests on times may be withdrawn when clocks turn out to differ, so it must hide no other.
                if has_own_version:
                    self._reported.add(key)
                finding = make_finding(
                    ONE_LEADER,
                    lease.life,
                    f"{actor} {write.what} while {holder} holds Lease {lease.life.name}",
                    (lease.place, f"{holder} holds Lease {lease.life.name} at resourceVersion {lease.at}"),
                    (request.place, f"{actor} {write.what} after that"),
                )
                rivals = self.name_rivals(request, lease.life.name, holder)
                name = actor.user.removeprefix("system:").removeprefix("serviceaccount:kube-system:")
                self.findings.add(
                    finding._replace(sentence=f"{name} {write.what} without the Lease", variant=rivals),
                    is_certain=partial(self.clocks.confirms, window),
                    cite_hazard=partial(self.cite_former_tenure, request, lease.life.name),
                )

    def _find_foreign_tenure(self, role: Role, request: Request, first: int, last: int | None) -> Version | None:
        """Return the Lease's version at the revision `first`, if the actor certainly did not hold it from there to `last`."""
        versions = self.history.list_versions_since("leases", role.lease, first)
        if not versions or versions[0].at > first:
            return None
        holders = self.processes.holders[role.lease]
        for version, following in zip(versions, [*versions[1:], None], strict=True):
            spec = get_election_spec(version)
            if spec is None or not version.exists:
                return None
            if spec.holder_identity not in holders and (spec.holder_identity or not self._is_long_free(version, role, request)):
                return None
            if spec.holder_identity in role.identities:
                self.note_holder(role)
                if not request.at and version is versions[0]:
                    self._doubt_if_replaced(role, request, spec, versions)
                return None
            # The actor may have held the Lease in versions that no log has.
            later = following and get_election_spec(following)
            is_same_tenure = later and not later.strategy and later.lease_transitions == spec.lease_transitions is not None
            if following and not following.is_direct and not is_same_tenure:
                return None
            if following is None or (last is not None and following.at > last):
                break
        return versions[0]

    def _doubt_if_replaced(self, role: Role, request: Request, held: LeaseSpec, versions: list[Version]) -> None:
        """Note an overlap if another process held the Lease by the end of a request, when its write may have taken effect."""
        latest = get_election_spec(versions[-1])
        if latest is None or (latest.holder_identity, latest.lease_transitions) == (held.holder_identity, held.lease_transitions):
            return
        earlier = [version for version in versions if version.write is not None and version.write.ended < request.ended]
        spec = get_election_spec(earlier[-1]) if earlier else None
        if spec and spec.holder_identity and spec.holder_identity not in role.identities:
            self.note_overlap(request, role.lease, spec.holder_identity)

    def _is_long_free(self, release: Version, role: Role, request: Request) -> bool:
        """Whether a write is wrong although the Lease is only released, not taken.

        Workers may finish a moment after a release. And a holder cannot know that another process has released its Lease.
        """
        write = release.write
        held = release.before and get_election_spec(release.before)
        if write is None or not held or request.began - write.ended <= CLOCKS_DIFFER_S + self.clocks.shown_s:
            return False
        releaser = self.processes.find_role(write.actor, role.lease)
        return held.holder_identity not in role.identities or (
            releaser is not None and held.holder_identity in releaser.identities
        )
