"""Revises the results for the properties and goals that a design declares as hazards.

A counterexample is no reason to pass, since another one may need no fault. So the property must be proven for the design without
its faults (models/typed_store/promptness.py), and a counterexample of that design fails the result.
"""

from collections.abc import Callable, Collection, Sequence

from msgspec import UNSET

from kubeproof.conformance.proofs.attempt import Attempt
from kubeproof.conformance.proofs.custom_file import DesignFile
from kubeproof.conformance.proofs.design_goals import add_ending
from kubeproof.conformance.proofs.design_results import add_evidence, add_run, add_violation
from kubeproof.conformance.run.results.details.proof import DesignHazard
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.models.typed_store.convergence.calm import Moment
from kubeproof.models.typed_store.convergence.roles import list_active, list_removals
from kubeproof.models.typed_store.convergence.stalls import Stall
from kubeproof.models.typed_store.convergence.story import explain_stall, list_crashes
from kubeproof.models.typed_store.convergence.verification import Convergence
from kubeproof.models.typed_store.decisions import Property
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.promptness import remove_faults
from kubeproof.models.typed_store.proof.queries import Query
from kubeproof.models.typed_store.replay import History
from kubeproof.models.typed_store.simplification import simplify
from kubeproof.models.typed_store.verification import QUICK, Verification


class HazardResults:
    """The work on one design without its faults."""

    def __init__(self, file: DesignFile, outline: Outline, forbidden: Collection[str], on_proof: Callable[[Query], None]) -> None:
        self._hazards = file.design.hazards
        self._claims = file.design.properties | file.design.goals
        self._prompt = remove_faults(outline)
        self._forbidden = forbidden
        self._on_proof = on_proof
        self._proven: list[Property] = []
        self._runs: dict[Property, History] = {}
        self._stalls: dict[Property, Stall] = {}

    def run(self, violated: Sequence[Property], helpers: Sequence[Property]) -> None:
        """Decide those of the violated properties and goals that are hazards. The `helpers` are proven even with faults."""
        hazards = [claim for claim in violated if claim.name in self._hazards]
        if properties := [claim for claim in hazards if claim in self._prompt.properties]:
            self._decide_properties(properties, helpers)
        if goals := [claim for claim in hazards if claim in self._prompt.goals]:
            self._decide_goals(goals, [*helpers, *self._proven])

    def _decide_properties(self, claims: Sequence[Property], helpers: Sequence[Property]) -> None:
        outline = Outline(self._prompt.kinds, self._prompt.decisions, [*helpers, *claims])
        work = Verification(outline, (), self._on_proof)
        work.prove_properties(QUICK)
        if not all(map(work.is_proven, claims)):
            work.run()
        self._proven += filter(work.is_proven, claims)
        self._runs |= {claim: simplify(outline, claim, work.runs[claim]) for claim in claims if claim in work.runs}

    def _decide_goals(self, goals: Sequence[Property], helpers: Sequence[Property]) -> None:
        prompt = self._prompt
        work = Convergence(Outline(prompt.kinds, prompt.decisions, prompt.properties, goals, prompt.watches), self._on_proof)
        work.run(proven=helpers)
        self._proven += work.never_stalling
        self._stalls |= {goal: stall for goal, stall in work.stalls.items() if not self._has_crash(stall)}

    def _has_crash(self, stall: Stall) -> bool:
        """Whether a reconcile is cut short, or the event of a removal is missed. Prompt decisions exclude neither."""
        end = Moment(self._prompt, stall.run)
        has_missed_event = any(end.can_take(each) for each in list_active(self._prompt) if list_removals(each))
        return has_missed_event or any(list_crashes(self._prompt, stall.run, is_final=True))

    def revise(self, attempt: Attempt, stopped_by: Gap | None) -> None:
        """Change the result of a hazard by what is known about the design without faults."""
        hazard = self._hazards.get(attempt.name)
        if hazard is None:
            return
        claim = self._claims[attempt.name]
        findings = attempt.account.findings
        declared = attempt.details.hazard = DesignHazard(hazard.cause, hazard.advice, "unsettled")
        if not findings:
            declared.outcome = "impossible" if attempt.holds else "unsettled"
        elif claim in self._runs or claim in self._stalls:
            declared.outcome = "without_fault"
            self._replace_counterexample(attempt, claim)
        elif claim in self._proven:
            declared.outcome = "needs_fault"
            if claim.name not in self._forbidden:
                attempt.remark = f"only a fault violates it: {hazard.cause}"
                findings.clear()
                attempt.account.checked.append(f"{claim.name}_without_faults")
                attempt.account.outside[claim.name] = "the design declares it as a hazard"
        elif claim.name not in self._forbidden:
            findings.clear()
            attempt.add_open("a fault violates this hazard, but it is not proven that no run without a fault does", stopped_by)
            attempt.details.advice = "`kubeproof explore` decides that within its bounds, for a controller of the reference"

    def _replace_counterexample(self, attempt: Attempt, claim: Property) -> None:
        attempt.account.findings.clear()
        attempt.details.remedy = UNSET  # It was tested against another run.
        if stall := self._stalls.get(claim):
            add_run(attempt.details, self._prompt, stall.run, claim)
            add_ending(attempt, explain_stall(self._prompt, claim, stall))
        else:
            add_violation(attempt, self._prompt, self._runs[claim], claim)
        add_evidence(attempt)
