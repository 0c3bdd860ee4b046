"""Checks the rules of rules/ on the writes in logs: those about controllers, the scheduler and admission."""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from functools import cache, partial
from math import inf
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.clocks import CLOCKS_DIFFER_S, Window
from kubeproof.conformance.systems.kubernetes.logs.facts import CONFLICT, Listing, Outcome
from kubeproof.conformance.systems.kubernetes.logs.gaps import RecordedStore
from kubeproof.conformance.systems.kubernetes.logs.history import REMEMBERED, TOO_FEW_VERSIONS, Life, Version
from kubeproof.conformance.systems.kubernetes.logs.objects import resource_of, version_of
from kubeproof.conformance.systems.kubernetes.logs.properties import PROPERTIES, SUSPECTED
from kubeproof.conformance.systems.kubernetes.logs.reading import Audited
from kubeproof.conformance.systems.kubernetes.logs.rules import rule as of_logs
from kubeproof.conformance.systems.kubernetes.logs.rules.leaders import ID as ONE_LEADER
from kubeproof.conformance.systems.kubernetes.logs.writes import Writes
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, owners, uid
from kubeproof.conformance.systems.kubernetes.objects.history import Flags, History
from kubeproof.conformance.systems.kubernetes.objects.states import Unrecorded
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, MANAGERS, SCHEDULER, WORKLOADS, Write
from kubeproof.conformance.systems.kubernetes.rules.checker import UNREADABLE, Checker, describe, is_violated, rules_with
from kubeproof.conformance.systems.kubernetes.rules.guarantees import find_ids
from kubeproof.conformance.systems.kubernetes.rules.placement import only_own_pods_are_bound
from kubeproof.conformance.systems.kubernetes.rules.rule import CONVERGED, FORBIDDEN, RESPONSE, Rule

LAG_S, LONGEST_LAG_S = 5.0, 60.0
"""The assumed lag of caches: usually, and after a disturbance. A reflector backs off for up to 60 s (client-go, reflector.go)."""
RENEWAL_S = 4.0
"""A leader renews its Lease every 2 s. One that has not for so long is paused or cut off, and so are its informers."""
RENEW_DEADLINE_S = 10.0
"""A leader remains active for so long after its renewal has failed (--leader-elect-renew-deadline)."""
SKEW_S = 0.1
"""Clocks that differ by more do not tell the order of writes without versions."""
COMPONENT_LEASES = frozenset(f"kube-system/{component}" for component in (*MANAGERS, SCHEDULER))
SIMULATED = Flags(scheduler_names=("default-scheduler", "second-scheduler"))
"""The scheduler of a simulated cluster may have these profiles."""


def rules_for_logs() -> list[Rule]:
    """Return the rules that need nothing but writes, except for guarantees that this folder checks even in logs with gaps."""
    own = {id_ for each in PROPERTIES for id_ in find_ids(each.id)}
    on_writes = [rule for rule in rules_with() if {*rule.kinds} - {CONVERGED, RESPONSE, FORBIDDEN}]
    return [rule for rule in on_writes if rule.id not in own]


def _find_possible_actors(rule: Rule, write: Write) -> list[str]:
    """The controller of a workload creates only objects that such a workload owns."""
    if not write.creates:
        return [*rule.actors]
    kinds = {resource_of(owner.get("kind", ""), "") for owner in owners(write.new)}
    return [actor for actor in rule.actors if actor not in WORKLOADS or WORKLOADS[actor] in kinds]


@cache
def _lack_of(kind: str) -> str:
    return f"the logs lack {kind} that were created earlier, or bodies of writes: add `kubeproof record kubernetes --all-fields`"


class Settings(NamedTuple):
    """The rules to check, and what logs do not tell: the lag of caches, and the further profiles of kube-scheduler."""

    rules: Sequence[Rule]
    lag_s: float | None = None
    profiles: Sequence[str] = ()


class _Suspect(NamedTuple):
    """A write that breaks a rule, unless the logs lack other writes. The rule has read the revisions from `first` on."""

    sentence: str
    place: int
    write: Write
    first: int
    lag_s: float
    about: list[tuple[int, str]]
    """The line of the object whose specification the write breaks."""


@dataclass(slots=True)
class _Tally:
    """The writes of a rule: the revisions of the `first` and `last` that it has checked, and why it has `skipped` others."""

    kinds: set[str] = field(default_factory=set)
    first: int = 0
    last: int = 0
    skipped: Counter[str] = field(default_factory=Counter)
    suspects: list[_Suspect] = field(default_factory=list)


class Controllers(of_logs.Rule):
    """A rule holds only if it has checked each write that it is about. `unchecked` says what the logs lack for the others.

    `hazards` are the writes that break a rule while a former leader is still active, which Kubernetes allows.
    """

    def __init__(self, shared: of_logs.Shared, audited: Audited, settings: Settings) -> None:
        super().__init__(shared)
        rules, lag_s, profiles = settings
        self.rules, self.unchecked = rules, dict[str, str]()
        self.hazards: list[tuple[str, str, int]] = []
        self._audited, self._lag_s, self._checker = audited, lag_s, Checker(rules)
        self._store = RecordedStore(audited)
        self._cluster = History(
            flags=Flags(scheduler_names=("default-scheduler", *profiles)), skew_s=CLOCKS_DIFFER_S, store=self._store
        )
        self._writes = Writes(self.history, self._cluster, self._check, self._skip)
        self._tallies = {rule.id: _Tally() for rule in rules}
        self._renewed: dict[str, float] = {}
        self._rejected: deque[Outcome] = deque(maxlen=SUSPECTED)
        """A former leader that resumes tries to renew its Lease. That shows it even if the logs begin after its tenure."""
        self._disturbed_until = self._horizon = self._passed = 0.0
        self._revision = 0

    @property
    def applies(self) -> bool:
        return bool(self.rules)

    @property
    def lag_s(self) -> float:
        """The assumed lag of caches. The faults of a simulation delay watches."""
        usual_s = LONGEST_LAG_S if self._audited.is_simulated else LAG_S
        return usual_s if self._lag_s is None else self._lag_s

    def changed(self, version: Version, _known: Version | None) -> None:
        if version.life.name in COMPONENT_LEASES and version.write is not None:
            self._writes.sequencer.later(partial(self._renewed.__setitem__, version.life.name, version.write.began))
        self._writes.take_version(version)

    def responded(self, outcome: Outcome, _window: Window) -> None:
        if outcome.result == CONFLICT and outcome.name in COMPONENT_LEASES:
            self._rejected.append(outcome)
        self._writes.take_outcome(outcome)

    def listed(self, listing: Listing) -> None:
        if self.history.knows_all(listing.resource, listing.at, listing.at):
            self._writes.sequencer.later(partial(self._store.listed.add, listing.resource))

    def retired(self, life: Life) -> None:
        self._writes.take_absence(life)

    def end(self) -> None:
        self._writes.sequencer.end()
        for rule in self.rules:
            tally = self._tallies[rule.id]
            for suspect in tally.suspects:
                self._report(rule, tally, suspect)
            if why := self._find_lack(tally):
                self.unchecked[rule.id] = why
            else:
                self.checked(rule.id)

    def has_skipped(self, rule: Rule) -> bool:
        """Whether the logs have a write that a rule is about, but lack what it needs."""
        return bool(self._tallies[rule.id].skipped)

    # ---- writes

    def _check(self, write: Write, place: int) -> None:
        self._revision = write.revision or self._revision
        if not 0 < write.time < self._passed + SKEW_S:
            self._pass_time(write.time)
        for rule in self._checker.about(write.kind, write.actor or None, write.change):
            # A write without an actor is right if it would be, whichever of the rule's actors had made it.
            for actor in (write.actor,) if write.actor or not rule.actors else _find_possible_actors(rule, write):
                self._check_rule(rule, write if actor == write.actor else write._replace(actor=actor), place, write.actor)

    def _check_rule(self, rule: Rule, write: Write, place: int, known_actor: str) -> None:
        tally = self._tallies[rule.id]
        self._store.consulted = tally.kinds
        try:
            finding = rule.holds(write, self._cluster)
            is_slow = is_violated(finding) and self._cluster.is_of_slow_pass(write)
        except Unrecorded as missing:
            tally.skipped[_lack_of(str(missing))] += 1
            return
        except UNREADABLE:
            tally.skipped["objects lack fields that an API server would have filled in, or have invalid ones"] += 1
            return
        if finding is None:
            return
        tally.kinds.add(write.kind)
        tally.first, tally.last = tally.first or self._revision, self._revision
        if finding:
            return
        if (rule.actors and not known_actor) or not (write.time or write.change == BINDS):
            tally.skipped["no audit log tells who has written, and when"] += 1
        elif write.time < self._writes.deleting_until and not self._are_watched(tally.kinds, self._revision, self._revision):
            tally.skipped["a deletion was in flight, and only a recorded watch tells when it took effect"] += 1
        elif is_slow:
            tally.skipped["a workload's observedGeneration was behind for longer than the lag; raise --cache-lag"] += 1
        elif len(tally.suspects) < SUSPECTED:
            first = self._store.revision or tally.first
            at_revision, about = write._replace(revision=self._revision), self._find_line(finding.about)
            tally.suspects.append(_Suspect(describe(finding, write), place, at_revision, first, self._age_s(), about))

    def _find_line(self, value: Object | None) -> list[tuple[int, str]]:
        life = self.history.lives.get(uid(value)) if value else None
        if value is None or life is None:
            return []
        version = self.history.versions(life.resource, life.name, version_of(value["metadata"].get("resourceVersion", "")))[0]
        return [(version.place, f"{version.what} at resourceVersion {version.at}")]

    def _skip(self, kind: str, actor: str, changes: Sequence[str]) -> None:
        for id_ in {rule.id for change in changes for rule in self._checker.about(kind, actor or None, change)}:
            self._tallies[id_].skipped[_lack_of(kind)] += 1

    def _age_s(self) -> float:
        return max(self.lag_s, self._cluster.now - self._horizon) if self._cluster.now < self._disturbed_until else self.lag_s

    def _pass_time(self, now: float) -> None:
        """Forget what all caches have. They may fall far behind while a leader is paused, or after an API server restarts."""
        self._passed = now
        if self._audited.is_simulated:
            self._cluster.flags = SIMULATED
        if any(now - time > RENEWAL_S for time in self._renewed.values()):
            self._disturbed_until = max(self._disturbed_until, now + self.lag_s)
        if any(0 <= now - time < LONGEST_LAG_S for clock in self.clocks.all for time in clock.restarts if time):
            self._disturbed_until = max(self._disturbed_until, now + self.lag_s)
        lag_s = max(self.lag_s, LONGEST_LAG_S) if now < self._disturbed_until else self.lag_s
        self._horizon = max(self._horizon, now - lag_s)
        if now:
            self._cluster.forget_until(self._horizon)
        else:  # watches have no times of writes
            self._cluster.forget_until(-inf, REMEMBERED)

    # ---- verdicts

    def _report(self, rule: Rule, tally: _Tally, suspect: _Suspect) -> None:
        if not self.history.has_lost_nothing():
            return
        if self._has_former_leader(suspect):
            self.hazards.append((rule.id, suspect.sentence, suspect.place))
            tally.skipped["a former leader was still active, and Kubernetes has no fencing"] += 1
        elif lacking := self._find_incomplete(tally, suspect.first, suspect.write.revision):
            self.findings.obstacles.setdefault(rule.id, f"the logs lack writes of {lacking} to tell whether {suspect.sentence}")
        else:
            justifies = f"no state of the {suspect.lag_s:.0f} s before justifies this write; --cache-lag sets that time"
            if rule is only_own_pods_are_bound:
                justifies = "if kube-scheduler has a profile of that name, say so with --scheduler-profile"
            self.violated(rule.id, suspect.sentence, *suspect.about, (suspect.place, justifies))

    def _has_former_leader(self, suspect: _Suspect) -> bool:
        """Whether a former leader has made a write, or has confused its successor."""
        time, margin = suspect.write.time, suspect.lag_s + CLOCKS_DIFFER_S
        component = SCHEDULER if suspect.write.actor == SCHEDULER else "controller-manager"
        if any(each.name.endswith(component) and abs(time - each.ended) <= margin + RENEW_DEADLINE_S for each in self._rejected):
            return True
        if ONE_LEADER in self.findings.obstacles:  # the candidates cannot be told apart
            tenures = [tenure for tenure in self.tenures if tenure.lease.endswith(component)]
            return any(0 <= time - tenure.first.time <= LONGEST_LAG_S for tenure in tenures[1:])
        former = [each for each in self.unfenced.values() if each.lease.endswith(component)]
        return any(min(each.writes).time - margin <= time <= each.latest + margin for each in former)

    def _are_watched(self, kinds: Iterable[str], first: int, last: int) -> bool:
        return all(self.history.coverage.covers(kind, "", first - 1, last) for kind in kinds)

    def _find_incomplete(self, tally: _Tally, first: int, last: int) -> str:
        """Return the kinds of which neither watches nor audit logs have all writes between two revisions."""
        are_all = self._writes.completeness.spans(first, last) and self.clocks.shown_s < SKEW_S
        audited = self._audited.with_bodies - self._audited.without_bodies if are_all else set()
        return ", ".join(kind for kind in sorted(tally.kinds - audited) if not self._are_watched([kind], first, last))

    def _find_lack(self, tally: _Tally) -> str:
        if not self.history.has_lost_nothing():
            return "the store has lost writes"
        if tally.skipped:
            why, count = tally.skipped.most_common(1)[0][0], tally.skipped.total()
            return f"{count:,} {'write' if count == 1 else 'writes'} could not be checked: {why}"
        if self.history.count < 2:
            return TOO_FEW_VERSIONS
        if not tally.last:
            return "no writes that it is about"
        if lacking := self._find_incomplete(tally, tally.first, tally.last):
            return f"the logs lack writes of {lacking}: add the audit logs of all API servers, or a recorded watch"
        return ""
