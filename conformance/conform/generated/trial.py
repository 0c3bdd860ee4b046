"""The worker side of a generated campaign: runs a plan, and decides what its violations mean.

A violation that is no known hazard is tried on the baseline, and then replayed. All of that happens in one task, so the campaign
gets a `Trial` that needs no further run. Only shrinking is a task of its own, since the campaign wants it once for each bug.
"""

import os
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from random import Random
from typing import NamedTuple

from kubeproof.conformance.conform.explanations import EXPLAINED
from kubeproof.conformance.conform.flags import explain_by_flags
from kubeproof.conformance.conform.generated.faults import Opportunity, list_opportunities
from kubeproof.conformance.conform.generated.plan import GeneratedPlan
from kubeproof.conformance.conform.generated.runner import Run, Runner
from kubeproof.conformance.conform.generated.shrinking import shrink_plan
from kubeproof.conformance.conform.keys import Keys, name_object, name_without_numbers
from kubeproof.conformance.operators.campaign import REPLAY_PATIENCE
from kubeproof.conformance.operators.effects import Effect
from kubeproof.conformance.operators.harness.inputs import FaultKind
from kubeproof.conformance.operators.harness.record import FaultLimit
from kubeproof.conformance.operators.oracles import list_triggered_faults
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.settings.acceptance import get_accepted_keys, is_accepting, make_key

REPLAYS = 4
"""A failure may need a tie that the component breaks at random."""
TIE_REPLAYS = 16
"""If the baseline has the same failure on other objects, it gets so many runs to break its ties as the component has."""
DRAWS = 10
"""A plan that ends at a finding with an excuse has not tested what follows, so it is drawn anew, up to so many times in all."""


class Suspicion(NamedTuple):
    """A violation in a run. Its finding has an excuse only if the user has forbidden that."""

    run: Run
    finding: Effect
    is_confirmed: bool = False

    @property
    def violation(self) -> Effect:
        """The finding as it counts."""
        return self.finding._replace(excuse=None)

    def covers(self, other: Suspicion) -> bool:
        """Whether the same violation in another run has hit no other objects. Those with generated names are counted."""
        return name_object(self.finding) == name_object(other.finding) and self._count_objects() >= other._count_objects()

    def _count_objects(self) -> int:
        own = _locate(self.finding)
        return len({finding.objects[:1] for finding in self.run.findings if _locate(finding) == own})


@dataclass
class Trial:
    """What a campaign keeps of a plan."""

    plan: GeneratedPlan
    is_reached: bool = True
    """Whether its fault has happened, if it has one."""
    is_cut_short: bool = False
    """Whether a finding has ended its last run early."""
    has_standby: bool = False
    limits: Sequence[tuple[FaultLimit, FaultKind]] = ()
    suspicion: Suspicion | None = None
    is_shrunk: bool = False
    excused: list[Effect] = field(default_factory=list)
    shared: set[str] = field(default_factory=set)
    """The properties that the baseline violates in the same way."""
    suspected: set[str] = field(default_factory=set)
    """The properties of all other findings, of which only one is pursued."""
    keyed: list[tuple[str | None, Effect]] = field(default_factory=list)
    """Those findings and the accepted ones, each after its key for `--accepted`."""
    gaps: Sequence[Gap] = ()
    checked: frozenset[str] = frozenset()
    unchecked: Mapping[str, str] = field(default_factory=dict)
    unserved: Sequence[str] = ()
    """What the component has asked for in vain, in a plan that has failed. That is a gap of the cluster."""
    differences: Sequence[str] = ()
    opportunities: Sequence[Opportunity] = ()
    writes: int = 0
    runs: int = 0
    processor_s: float = 0.0


class Investigator:
    """Runs the tasks of a campaign: a plan is tested, and a suspicion is shrunk."""

    def __init__(self, runner: Runner, baseline: Runner | None, patience_s: float) -> None:
        self._runner = runner
        self._baseline = baseline
        self._patience_s = patience_s
        self._accepted = get_accepted_keys()
        self._is_accepting = is_accepting()
        self._runs = 0

    def __call__(self, task: GeneratedPlan | Suspicion) -> Trial:
        self._runs = 0
        started_s = measure_processor_s()
        if isinstance(task, Suspicion):
            trial = Trial(task.run.plan, suspicion=self._shrink(task), is_shrunk=True)
        else:
            trial = self._test(task)
        trial.runs = self._runs
        trial.processor_s = measure_processor_s() - started_s
        return trial

    def _run(self, runner: Runner, plan: GeneratedPlan, *, is_patient: bool = True) -> Run:
        """Patience is spent only while a rule is unmet, so all runs but those of shrinking can afford that of a replay."""
        self._runs += 1
        return runner.run(plan, self._patience_s * (REPLAY_PATIENCE if is_patient else 1))

    def _test(self, plan: GeneratedPlan) -> Trial:
        trial = Trial(plan)
        for _ in range(DRAWS):
            self._add_run(self._run(self._runner, plan), trial)
            # With `--accepted`, the keys of the later draws must be found now, since the next run will come to them.
            is_decided = bool(trial.unserved) or (trial.suspicion is not None and not self._is_accepting)
            if plan.moves or is_decided or not trial.is_cut_short:
                break
            plan = plan._replace(seed=Random(plan.seed).getrandbits(48))
        return trial

    def _add_run(self, run: Run, trial: Trial) -> None:
        """Add to a trial what a run of its plan has shown."""
        record = run.record
        faults = run.plan.faults
        trial.plan = run.plan
        trial.is_reached = list_triggered_faults(record) == faults
        if not trial.is_reached and faults[0].kind == "upgrade":
            return  # Only the older version has run.
        trial.is_cut_short = run.is_cut_short
        trial.has_standby = record.has_standby
        trial.limits = record.limits
        trial.gaps = [*trial.gaps, *record.gaps]
        trial.checked |= record.checked_rules
        trial.unchecked = {**trial.unchecked, **record.unchecked_rules}
        trial.differences = [*dict.fromkeys((*trial.differences, *run.differences))]
        trial.writes += sum(write.point is not None for write in record.writes)
        if run.findings and record.unserved:
            trial.unserved = record.unserved
            return
        if not run.findings and not faults:
            trial.opportunities = list_opportunities(run.operator, record)
        distinct: dict[object, Effect] = {}
        for finding in run.findings:
            distinct.setdefault(_locate(finding), finding)
        for finding in distinct.values():
            self._investigate(finding, run, trial)

    def _investigate(self, finding: Effect, run: Run, trial: Trial) -> None:
        """Add to a trial what one of its findings means."""
        if finding.excuse and finding.property not in self._runner.subject.forbidden:
            trial.excused.append(finding._replace(evidence=()))
            return
        key = self._name(finding, run)
        violation = finding._replace(evidence=(), excuse=None)
        if key in self._accepted:
            trial.keyed.append((key, violation))
            return
        reason = explain_by_flags(self._runner.subject.command, run.operator.replaces, finding.property)
        if reason and not (run.plan.faults or self._baseline):
            trial.gaps = [*trial.gaps, Gap(GapKind.UNREAD, reason, (finding.property,))]
            return
        if not (trial.suspicion and trial.suspicion.is_confirmed):
            cut = run.plan._replace(faults=list_triggered_faults(run.record)).cut_after(finding.step or 0)
            suspicion = Suspicion(run._replace(plan=cut), finding)
            if self._is_shared(suspicion):
                trial.shared.add(finding.property)
                return
            trial.suspicion = self._confirm(suspicion) or suspicion
        trial.suspected.add(finding.property)
        trial.keyed.append((key, violation))

    def _name(self, finding: Effect, run: Run) -> str | None:
        """Return the key of a finding. The move that has provoked it is its cause, unless it names the fields of a write."""
        earlier = _count_earlier_namesakes(finding, run)
        moment = f" and {earlier} more" if earlier else ""
        if finding.step and finding.property != EXPLAINED:
            moment += f" after {run.plan.moves[finding.step - 1].name}"
        return Keys(self._accepted, run.plan.family).name(finding, list_triggered_faults(run.record), moment)

    def _find_again(self, suspicion: Suspicion, run: Run, since: int = 0) -> Suspicion | None:
        """Return the same violation in another run, from the step `since` on. If possible, it has the same object."""
        if list_triggered_faults(run.record) != run.plan.faults or run.record.ending.reason == "step-rejected":
            return None
        found = [each for each in run.findings if _classify(each) == _classify(suspicion.finding) and (each.step or 0) >= since]
        same = [each for each in found if name_object(each) == name_object(suspicion.finding)]
        if candidates := same or [each for each in found if self._name(each, run) not in self._accepted]:
            return Suspicion(run, candidates[0], is_confirmed=True)
        return None

    def _confirm(self, suspicion: Suspicion) -> Suspicion | None:
        """Return a violation as it recurs in a replay, or None. That of the baseline on other objects does not confirm it."""
        for _ in range(REPLAYS):
            run = self._run(self._runner, suspicion.run.plan)
            confirmed = self._find_again(suspicion, run)
            if confirmed and (confirmed.covers(suspicion) or not self._is_shared(confirmed)):
                return confirmed
        return None

    def _is_shared(self, suspicion: Suspicion) -> bool:
        """Whether the baseline has the same violation. One in an earlier step does not count, or it would hide this one."""
        plan = suspicion.run.plan
        if not (self._baseline and self._baseline.supports(plan)):
            return False
        step = suspicion.finding.step or 0
        has_symptom = False
        for replays in range(TIE_REPLAYS):
            if replays == REPLAYS and not has_symptom:
                break
            if found := self._find_again(suspicion, self._run(self._baseline, plan), step):
                if found.covers(suspicion):
                    return True
                has_symptom = True
        return False

    def _shrink(self, suspicion: Suspicion) -> Suspicion:
        """Return the smallest form of a violation that passes the same checks as the original."""
        found: list[Suspicion] = []

        def fails(plan: GeneratedPlan) -> bool:
            again = self._find_again(suspicion, self._run(self._runner, plan, is_patient=False))
            if again:
                found.append(again)
            return again is not None

        plan = suspicion.run.plan
        if plan.faults and fails(plan._replace(faults=())):
            plan = plan._replace(faults=())
        shrink_plan(plan, fails)
        for smaller in reversed(found):
            confirmed = self._confirm(smaller)
            if confirmed and not self._is_shared(smaller):
                return confirmed
        return suspicion


def _classify(finding: Effect) -> tuple[str, str | None]:
    """Return what a finding keeps in another run, where a tie or a generated name may give it another object."""
    return make_key(finding), finding.excuse.id if finding.excuse else None


def _locate(finding: Effect) -> Hashable:
    """Return what tells a finding from the others of its run, apart from the generated parts of names."""
    return _classify(finding), name_object(finding), finding.step


def _count_earlier_namesakes(finding: Effect, run: Run) -> int:
    """Return how many objects that differ only in their numbers have had the same finding before, in the same step."""
    own = _classify(finding), name_without_numbers(finding), finding.step
    alike = [other for other in run.findings if (_classify(other), name_without_numbers(other), other.step) == own]
    return [*dict.fromkeys(map(name_object, alike))].index(name_object(finding))


def measure_processor_s() -> float:
    """Return the processor time of this process, and of its children that have exited."""
    return sum(os.times()[:4])
