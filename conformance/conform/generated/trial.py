"""The worker side of a generated campaign: runs a plan, and decides what its violations mean.

A violation that is no known hazard is tried on the baseline, and then replayed. All of that happens in one task, so the campaign
gets a `Trial` that needs no further run. Only shrinking is a task of its own, since the campaign wants it once for each bug.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from kubeproof.conformance.conform.campaign import HAZARDS
from kubeproof.conformance.conform.generated.faults import Opportunity, list_opportunities
from kubeproof.conformance.conform.generated.known_bugs import find_known_bug
from kubeproof.conformance.conform.generated.plan import GeneratedPlan
from kubeproof.conformance.conform.generated.runner import Run, Runner
from kubeproof.conformance.conform.generated.shrinking import shrink_plan
from kubeproof.conformance.operators.campaign import REPLAY_PATIENCE
from kubeproof.conformance.operators.effects import Effect
from kubeproof.conformance.operators.harness.inputs import Fault
from kubeproof.conformance.operators.hazards import Hazard
from kubeproof.conformance.operators.oracles import list_triggered_faults
from kubeproof.conformance.operators.plan import read_hazards

REPLAYS = 4
"""A failure may need a tie that the component breaks at random."""


class Suspicion(NamedTuple):
    """A violation in a run. It has a `hazard` if it is a known one that the user has forbidden."""

    run: Run
    finding: Effect
    hazard: Hazard | None
    is_confirmed: bool = False


@dataclass
class Trial:
    """What a campaign keeps of a plan. `hazards` and `shared` have the properties that it has violated without failing."""

    plan: GeneratedPlan
    is_reached: bool = True
    """Whether its fault has happened, if it has one."""
    suspicion: Suspicion | None = None
    is_shrunk: bool = False
    hazards: dict[str, Hazard] = field(default_factory=dict)
    shared: list[str] = field(default_factory=list)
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
        self._hazards = read_hazards(str(HAZARDS))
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
        run = self._run(self._runner, plan)
        record = run.record
        trial = Trial(
            run.plan,
            is_reached=list_triggered_faults(record) == plan.faults,
            checked=record.checked_rules,
            unchecked=record.unchecked_rules,
            differences=run.differences,
            writes=sum(write.point is not None for write in record.writes),
        )
        if not trial.is_reached and plan.faults[0].kind == "upgrade":
            return trial  # Only the older version has run.
        if run.findings and record.unserved:
            trial.unserved = record.unserved
            return trial
        if not run.findings and not plan.faults:
            trial.opportunities = list_opportunities(run.operator, record)
        for finding in run.findings:
            hazard = self._find_hazard(run, finding)
            if hazard and finding.property not in self._runner.subject.forbidden:
                trial.hazards[finding.property] = hazard
                continue
            cut = run.plan._replace(faults=list_triggered_faults(record)).cut_after(finding.step or 0)
            suspicion = Suspicion(run._replace(plan=cut), finding, hazard)
            if self._is_shared(suspicion):
                trial.shared.append(finding.property)
                continue
            trial.suspicion = self._confirm(suspicion) or suspicion
            if trial.suspicion.is_confirmed:
                break
        return trial

    def _find_hazard(self, run: Run, finding: Effect) -> Hazard | None:
        hazard = self._hazards.get(finding.property)
        faults = [*list_triggered_faults(run.record)]
        step = finding.step or 0
        if run.plan.find_first_joined(step) < step:
            faults.append(Fault("next-step", step))  # A step without a rest before it races with the component in the same way.
        if hazard and hazard.is_expected(faults):
            return hazard
        return find_known_bug(run, finding)

    def _find_again(self, suspicion: Suspicion, run: Run) -> Suspicion | None:
        """Return the same violation in another run. A known bug that violates the same property is another violation."""
        if list_triggered_faults(run.record) != run.plan.faults or run.record.ending.reason == "step-rejected":
            return None
        for finding in run.findings:
            if finding.property == suspicion.finding.property and self._find_hazard(run, finding) == suspicion.hazard:
                return Suspicion(run, finding, suspicion.hazard, is_confirmed=True)
        return None

    def _confirm(self, suspicion: Suspicion) -> Suspicion | None:
        """Return a violation as it recurs in a replay, or None."""
        for _ in range(REPLAYS):
            run = self._run(self._runner, suspicion.run.plan)
            if confirmed := self._find_again(suspicion, run):
                return confirmed
        return None

    def _is_shared(self, suspicion: Suspicion) -> bool:
        """Whether the baseline has the same violation."""
        plan = suspicion.run.plan
        if not (self._baseline and self._baseline.supports(plan)):
            return False
        return any(self._find_again(suspicion, self._run(self._baseline, plan)) for _ in range(REPLAYS))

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


def measure_processor_s() -> float:
    """Return the processor time of this process, and of its children that have exited."""
    return sum(os.times()[:4])
