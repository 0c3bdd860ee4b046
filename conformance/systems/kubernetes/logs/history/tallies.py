"""Runs the shared rules about controllers (kubernetes/rules/) on the writes reconstructed from logs, and tallies the results.

For each rule it records which writes were checked, why others were skipped, and which seem to violate it. These are only
suspects: logs/rules/controllers.py decides at the end whether the logs were complete enough to prove them.

The rules accept whatever a stale cache justifies, but logs do not show caches. So this module assumes an informer lag
(`--cache-lag`), and extends it while a leader is paused or after an API server restarts. Its input is only notices
(notices.py), so it can run in a worker process.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from functools import cache
from math import inf
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S, Clocks
from kubeproof.conformance.systems.kubernetes.logs.facts.coverage import Coverage
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import describe_named_object, guess_resource
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import MAX_SUSPECTED
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Audited
from kubeproof.conformance.systems.kubernetes.logs.history.gaps import RecordedStore
from kubeproof.conformance.systems.kubernetes.logs.history.history import REMEMBERED
from kubeproof.conformance.systems.kubernetes.logs.history.notices import Changed, Listed, Notice, Renewed, Responded, Vanished
from kubeproof.conformance.systems.kubernetes.logs.history.writes import WriteReconstructor
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, name, namespace, owners
from kubeproof.conformance.systems.kubernetes.objects.history import Flags, History
from kubeproof.conformance.systems.kubernetes.objects.states import Unrecorded
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, WORKLOADS, Write
from kubeproof.conformance.systems.kubernetes.rules.checker import MALFORMED_OBJECT_ERRORS, Checker, describe, is_violated
from kubeproof.conformance.systems.kubernetes.rules.rule import Rule

LAG_S = 5.0
"""The informer lag that is usually assumed."""
LONGEST_LAG_S = 60.0
"""The lag that is assumed after a disturbance. A reflector backs off for up to 60 s (client-go, reflector.go)."""
RENEWAL_S = 4.0
"""A leader renews its Lease every 2 s. One that has not for this long is paused or cut off, and so are its informers."""
SKEW_S = 0.1
"""Clocks that differ by more do not tell the order of writes without versions."""
SIMULATED = Flags(scheduler_names=("default-scheduler", "second-scheduler"))
"""The scheduler of a simulated cluster may have these profiles."""


def _find_possible_actors(rule: Rule, write: Write) -> list[str]:
    """Return the actors of a rule that may have made a write. A workload's controller creates only what that workload owns."""
    if not write.creates:
        return [*rule.actors]
    kinds = {guess_resource(owner.get("kind", ""), "") for owner in owners(write.new)}
    return [actor for actor in rule.actors if actor not in WORKLOADS or WORKLOADS[actor] in kinds]


@cache
def _describe_missing(kind: str) -> str:
    return f"the logs lack {kind} that were created earlier, or bodies of writes: add `kubeproof record kubernetes --all-fields`"


class Settings(NamedTuple):
    """The rules to check, and what logs do not tell: the lag of caches, and the further profiles of kube-scheduler."""

    rules: Sequence[Rule]
    lag_s: float | None = None
    profiles: Sequence[str] = ()


class Suspect(NamedTuple):
    """A write that breaks a rule, unless the logs lack other writes. The rule has read the revisions `first` to `last`."""

    sentence: str
    place: int
    actor: str
    time: float
    first: int
    last: int
    lag_s: float
    about: list[tuple[int, str]]
    """The line of the object whose specification the write breaks."""


@dataclass(slots=True)
class Tally:
    """The results of one rule: the revisions of the `first` and `last` checked write, and why others were `skipped`."""

    kinds: set[str] = field(default_factory=set)
    first: int = 0
    last: int = 0
    skipped: Counter[str] = field(default_factory=Counter)
    suspects: list[Suspect] = field(default_factory=list)


class Summary(NamedTuple):
    """The tallies by the ids of their rules, and the revisions between which the audit logs are `complete`."""

    tallies: dict[str, Tally]
    complete: tuple[float, float]


class Tallies:
    """Checks the writes that notices describe.

    From its arguments it reads only what no longer changes once the logs are read, so a worker's copy of them suffices.
    """

    def __init__(self, settings: Settings, audited: Audited, clocks: Clocks, coverage: Coverage) -> None:
        self._settings = settings
        self._audited = audited
        self._clocks = clocks
        self._coverage = coverage
        self._checker = Checker(settings.rules)
        self._store = RecordedStore(audited)
        flags = Flags(scheduler_names=("default-scheduler", *settings.profiles))
        self._cluster = History(flags=flags, skew_s=CLOCKS_DIFFER_S, store=self._store)
        self._writes = WriteReconstructor(clocks, self._cluster, self._check, self._skip)
        self._tallies = {rule.id: Tally() for rule in settings.rules}
        self._renewed: dict[str, float] = {}
        self._disturbed_until = self._horizon = self._passed = 0.0
        self._revision = 0

    @property
    def lag_s(self) -> float:
        """The assumed lag of caches. The faults of a simulation delay watches."""
        usual_s = LONGEST_LAG_S if self._audited.is_simulated else LAG_S
        return usual_s if self._settings.lag_s is None else self._settings.lag_s

    def take(self, notice: Notice) -> None:
        """Take the next notice."""
        match notice:
            case Changed():
                self._writes.take_version(notice)
            case Responded():
                self._writes.take_outcome(notice.outcome, notice.time)
            case Vanished():
                self._writes.take_absence(notice)
            case Listed():
                self._store.listed.add(notice.resource)
            case Renewed():
                self._renewed[notice.lease] = notice.time

    def finish(self) -> Summary:
        """Return what the rules have found."""
        return Summary(self._tallies, self._writes.completeness.span)

    def _check(self, write: Write, place: int) -> None:
        self._revision = write.revision or self._revision
        if not 0 < write.time < self._passed + SKEW_S:
            self._pass_time(write.time)
        for rule in self._checker.about(write.kind, write.actor or None, write.change):
            if write.actor or not rule.actors:
                self._check_rule(rule, write, place, write.actor)
                continue
            # A write with an unknown actor is right if it would be, whichever of the rule's actors had made it.
            for actor in _find_possible_actors(rule, write):
                self._check_rule(rule, write._replace(actor=actor), place, write.actor)

    def _check_rule(self, rule: Rule, write: Write, place: int, known_actor: str) -> None:
        """Run one rule on a write. A failure becomes a suspect, unless something that the logs lack may explain it."""
        tally = self._tallies[rule.id]
        self._store.consulted = tally.kinds
        try:
            finding = rule.holds(write, self._cluster)
            is_slow = is_violated(finding) and self._cluster.is_from_slow_sync(write)
        except Unrecorded as missing:
            tally.skipped[_describe_missing(str(missing))] += 1
            return
        except MALFORMED_OBJECT_ERRORS:
            tally.skipped["objects lack fields that an API server would have filled in, or have invalid ones"] += 1
            return
        if finding is None:
            return
        tally.kinds.add(write.kind)
        tally.first = tally.first or self._revision
        tally.last = self._revision
        if finding:
            return
        if (rule.actors and not known_actor) or not (write.time or write.change == BINDS):
            tally.skipped["no audit log tells who has written, and when"] += 1
        elif write.time < self._writes.deleting_until and not self._are_watched(tally.kinds):
            tally.skipped["a deletion was in flight, and only a recorded watch tells when it took effect"] += 1
        elif is_slow:
            tally.skipped["a workload's observedGeneration was behind for longer than the lag; raise --cache-lag"] += 1
        elif len(tally.suspects) < MAX_SUSPECTED:
            first = self._store.revision or tally.first
            sentence = describe(finding, write)
            about = self._find_line(finding.about)
            tally.suspects.append(
                Suspect(sentence, place, write.actor, write.time, first, self._revision, self._compute_current_lag_s(), about)
            )

    def _are_watched(self, kinds: Iterable[str]) -> bool:
        return all(self._coverage.covers(kind, "", self._revision - 1, self._revision) for kind in kinds)

    def _find_line(self, value: Object | None) -> list[tuple[int, str]]:
        if not value or (line := self._store.find_line(value)) is None:
            return []
        place, kind = line
        what = describe_named_object(kind, f"{namespace(value)}/{name(value)}")
        return [(place, f"{what} at resourceVersion {value['metadata'].get('resourceVersion')}")]

    def _skip(self, kind: str, actor: str, changes: Sequence[str]) -> None:
        for id_ in {rule.id for change in changes for rule in self._checker.about(kind, actor or None, change)}:
            self._tallies[id_].skipped[_describe_missing(kind)] += 1

    def _compute_current_lag_s(self) -> float:
        return max(self.lag_s, self._cluster.now - self._horizon) if self._cluster.now < self._disturbed_until else self.lag_s

    def _pass_time(self, now: float) -> None:
        """Forget what all caches have. They may fall far behind while a leader is paused, or after an API server restarts."""
        self._passed = now
        if self._audited.is_simulated:
            self._cluster.flags = SIMULATED
        if any(now - time > RENEWAL_S for time in self._renewed.values()):
            self._disturbed_until = max(self._disturbed_until, now + self.lag_s)
        if any(0 <= now - time < LONGEST_LAG_S for clock in self._clocks.all for time in clock.restarts if time):
            self._disturbed_until = max(self._disturbed_until, now + self.lag_s)
        lag_s = max(self.lag_s, LONGEST_LAG_S) if now < self._disturbed_until else self.lag_s
        self._horizon = max(self._horizon, now - lag_s)
        if now:
            self._cluster.forget_until(self._horizon)
        else:  # watches have no times of writes
            self._cluster.forget_until(-inf, REMEMBERED)
