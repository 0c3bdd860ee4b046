"""Gives the writes that are reconstructed from logs to the oracles, in the place of the rules about controllers.

Each oracle runs as such a rule. So all that the logs may lack, and all that Kubernetes is known to allow, applies to it, too:
history/tallies.py examines a rejected write, and rules/controllers.py decides at the end whether the logs prove it.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cache, partial

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import DELETED
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import ObjectName
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import MAX_SUSPECTED
from kubeproof.conformance.systems.kubernetes.logs.history.gaps import Reading
from kubeproof.conformance.systems.kubernetes.logs.history.history import REMEMBERED
from kubeproof.conformance.systems.kubernetes.logs.history.notices import Changed, Notice
from kubeproof.conformance.systems.kubernetes.logs.history.tallies import (
    NO_SENDER,
    Settings,
    Suspect,
    Tallies,
    Tally,
)
from kubeproof.conformance.systems.kubernetes.logs.rules.controllers import LOST_WRITES, Controllers
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Shared
from kubeproof.conformance.systems.kubernetes.logs.specifications.caches import SET_LAG
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import WriteOracle
from kubeproof.conformance.systems.kubernetes.logs.specifications.score import Rejection, Score, describe_refusal
from kubeproof.conformance.systems.kubernetes.objects.fields import uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.sentences import compose_sentence, describe_object_change
from kubeproof.conformance.systems.kubernetes.objects.states import Unrecorded
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decision, make_step_checker
from kubeproof.conformance.systems.kubernetes.rules.checker import Checker
from kubeproof.conformance.systems.kubernetes.rules.rule import WRITE, Check, Mismatch, Rule
from kubeproof.models.environment.processes import is_on_environment

OVERTAKEN = "another request has changed the object during its deletion"
UNFENCED = "its sender had not observed a write of another leader; the properties that assume fencing do not apply"
CACHED_DECISIONS = 5000
"""A checker of steps keeps each state that it has seen, so it is replaced after so many."""


@dataclass(slots=True)
class _Tally(Tally):
    """The writes that a specification has `accepted`, with their actions, and those that it does not describe."""

    accepted: int = 0
    actions: Counter[str] = field(default_factory=Counter)
    caveats: Counter[str] = field(default_factory=Counter)
    excluded: dict[int, str] = field(default_factory=dict)
    """By their places, the suspects that break a hypothesis."""
    stalest: tuple[float, int] = (0.0, 0)
    """The greatest lag of a cache that an accepted write needs, and the place of that write."""
    unfenced: int | None = None
    """The place of the first accepted write whose sender has overlooked a write of another leader."""

    def list_latest(self, place: int) -> list[Suspect]:
        """Return the suspects that were just added for a line. There are none if too many are kept already."""
        latest = [*self.suspects[-1:], *self.doubtful[-1:], *self.mutated[-1:]]
        return [suspect for suspect in latest if suspect.place == place]


class _Tallies(Tallies):
    """Without a lag in the settings, an oracle may use every state that is remembered."""

    spare_writes = REMEMBERED

    def __init__(self, oracles: Sequence[WriteOracle], scores: Mapping[str, Score], lag_s: float | None, shared: Shared) -> None:
        self._get_step_checker = cache(lambda name: make_step_checker(scores[name].specification))
        self._decisions = 0
        rules = [*map(self._make_rule, oracles)]
        super().__init__(Settings(rules, lag_s), shared.audited, shared.history.clocks, shared.processes.name_candidate)
        self._exhaustive = Checker([rule for rule, oracle in zip(rules, oracles, strict=True) if not oracle.is_selective])
        self._own = {rule.id: _Tally() for rule in rules}
        self._tallies = {**self._own}
        self._decision = Decision()
        """The latest decision of an oracle."""
        self._removals: defaultdict[str, list[tuple[_Tally, Suspect]]] = defaultdict(list)
        """By UID, the suspects that are removals without a version. Each has counted from the start of its request."""

    def take(self, notice: Notice) -> None:
        if self._removals and type(notice) is Changed and notice.change != DELETED:
            for tally, suspect in self._removals.pop(notice.uid, ()):
                self._withdraw(tally, suspect)
        super().take(notice)

    def _withdraw(self, tally: _Tally, suspect: Suspect) -> None:
        for suspects in (tally.suspects, tally.doubtful, tally.mutated):
            if suspect in suspects:
                suspects.remove(suspect)
                tally.skipped[OVERTAKEN] += 1

    def _add_suspect(self, rule: Rule, violation: Mismatch, write: Write, place: int, doubt: str) -> None:
        super()._add_suspect(rule, violation, write, place, doubt)
        if write.new is None and not write.revision:
            tally = self._own[rule.id]
            self._removals[uid(write.value)] += [(tally, suspect) for suspect in tally.list_latest(place)]

    def _make_rule(self, oracle: WriteOracle) -> Rule:
        holds = partial(self._decide, oracle)
        return Rule(
            holds,
            oracle.name,
            "",
            "",
            "",
            tuple(oracle.kinds) or (WRITE,),
            oracle.actors,
            oracle.changes,
            monotone=oracle.monotone,
        )

    def _decide(self, oracle: WriteOracle, write: Write, history: History) -> Check:
        self._decisions += 1
        if self._decisions % CACHED_DECISIONS == 0:
            self._get_step_checker.cache_clear()
        with self._widen_window():
            decision = oracle.decide(self._get_step_checker(oracle.name), write, history)
        self._decision = decision or Decision()
        if decision is None:
            return None
        if decision.rejection is None:
            return True
        return Mismatch("", describe_refusal(decision.rejection), decision.about, code=decision.rejection.reason)

    @contextmanager
    def _widen_window(self) -> Iterator[None]:
        cluster = self._cluster
        usual = cluster.observed
        if self._settings.lag_s is None:
            cluster.observed = 0
        try:
            yield
        finally:
            cluster.observed = usual

    def _run_rule(self, rule: Rule, write: Write, place: int, known_actor: str) -> None:
        tally = self._own[rule.id]
        self._store.reading = reading = Reading(self._cluster.observed, rule.monotone)
        try:
            if write.old is not None:
                self._store.require_previous(write, self._cluster.count)
            check = rule.holds(write, self._cluster)
        except Unrecorded as error:
            tally.skipped[self._describe_missing(str(error))] += 1
            return
        decision = self._decision
        if check is None:
            return
        if not decision.could_fail and check is True:
            tally.actions.update(decision.actions)
        elif rule.actors and not known_actor:
            tally.skipped[NO_SENDER] += 1
        elif decision.caveat:
            tally.caveats[decision.caveat] += 1
        elif isinstance(check, Mismatch) and (doubt := self._reconsider(rule, write)) is not None:
            self._add_suspect(rule, check, write, place, doubt or decision.doubt)
            if decision.hypothesis and tally.list_latest(place):
                tally.excluded[place] = decision.hypothesis
        elif lacking := reading.doubt[0] if reading.doubt else reading.partial or reading.stand_in:
            tally.skipped[self._describe_missing(lacking)] += 1
        else:
            tally.accepted += 1
            tally.actions.update(self._decision.actions)
            tally.stalest = max(tally.stalest, (self._decision.lag_s, place))
            if self._decision.is_unfenced and tally.unfenced is None:
                tally.unfenced = place

    def _reconsider(self, rule: Rule, write: Write) -> str | None:
        if self._settings.lag_s is not None:
            return super()._reconsider(rule, write)
        try:
            doubt = self._try_orders(rule, write)
        except Unrecorded as missing:
            return self._describe_missing(str(missing))
        return self._describe_doubt() if doubt == "" else doubt

    def _is_about_ports(self, rule: Rule, violation: Mismatch) -> bool:
        return (rule.id, violation.code) == ("filters", "assume.node_ports")

    def _describe_violation(self, violation: Mismatch, write: Write) -> tuple[str, str]:
        what = compose_sentence(write.actor or "a client", [describe_object_change(write.old, write.new)])
        return what, str(violation.got)


class Writers(Controllers):
    """Has the oracles decide about the writes, and adds the outcome to the `scores` of their specifications."""

    def __init__(self, oracles: Sequence[WriteOracle], scores: Mapping[str, Score], lag_s: float | None, shared: Shared) -> None:
        super().__init__(shared, _Tallies(oracles, scores, lag_s, shared))
        self._scores = scores
        self._has_any_lag = lag_s is None

    def _allows_for_rivals(self, score: Score, suspect: Suspect) -> bool:
        """Whether a rejection has taken all into account that another leader can cause, so that none excuses it."""
        is_told_apart = bool(self.processes.name_candidate(suspect.sender))
        return is_on_environment(score.specification) and self._has_any_lag and is_told_apart

    def _conclude(self) -> None:
        for name, tally in self._summary.tallies.items():
            assert isinstance(tally, _Tally)
            score = self._scores[name]
            if not self.history.has_lost_nothing():
                score.skip(LOST_WRITES, tally.accepted + len(tally.suspects))
                continue
            score.accept(tally.actions.elements(), tally.accepted)
            lag_s, place = tally.stalest
            if lag_s > self.lag_s:
                score.warnings.append(
                    (place, f"{name} allows this write only from a cache that is {lag_s:,.0f} s old; {SET_LAG}")
                )
            if tally.unfenced is not None:
                score.warnings.append((tally.unfenced, f"{name} allows this write only because {UNFENCED}"))
            for lack, count in tally.skipped.items():
                score.skip(lack, count)
            for caveat, count in tally.caveats.items():
                score.omit(caveat, count)
            if invalid := self.invalid.get(name):
                score.invalid.append(invalid)
            if len(tally.suspects) >= MAX_SUSPECTED:
                score.invalid.append(
                    (tally.suspects[-1].place, f"from here on, too many writes seem to break {name} to examine all")
                )
            for suspect in tally.suspects + tally.doubtful + tally.mutated:
                about = ObjectName(suspect.resource, suspect.name)
                rejection = Rejection(suspect.place, about, suspect.act, suspect.contrast, suspect.code, suspect.about)
                former_leaders = {} if self._allows_for_rivals(score, suspect) else self._list_former_leaders(suspect)
                excuse = self._find_excuse(name, suspect, former_leaders).excuse
                score.reject(
                    rejection,
                    doubt=self._find_doubt(suspect, former_leaders),
                    excuse=excuse,
                    hypothesis=tally.excluded.get(suspect.place, ""),
                )
