"""Revises the results for the properties and goals that a design declares as hazards.

A counterexample is no reason to pass, since another one may need another fault, or none. So the property must be proven for the
design without the faults that its hazard names (models/typed_store/promptness.py). A counterexample of that design fails.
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
from kubeproof.models.typed_store.decisions import FaultClass, Property
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.promptness import remove_faults
from kubeproof.models.typed_store.proof.queries import Query
from kubeproof.models.typed_store.replay import History
from kubeproof.models.typed_store.simplification import simplify
from kubeproof.models.typed_store.verification import QUICK, Verification


class HazardResults:
    """The work on one design without the faults that its hazards name."""

    def __init__(self, file: DesignFile, outline: Outline, forbidden: Collection[str], on_proof: Callable[[Query], None]) -> None:
        self._hazards = file.design.hazards
        self._claims = file.design.properties | file.design.goals
        self._outline = outline
        self._remaining = {hazard.when: remove_faults(outline, hazard.when) for hazard in self._hazards.values()}
        self._forbidden = forbidden
        self._on_proof = on_proof
        self._proven: list[Property] = []
        self._runs: dict[Property, History] = {}
        self._stalls: dict[Property, Stall] = {}

    def run(self, violated: Sequence[Property], helpers: Sequence[Property]) -> None:
        """Decide those of the violated properties and goals that are hazards. The `helpers` are proven even with faults."""
        # What is proven without fewer faults also holds without more, so those come first.
        for when in sorted(self._remaining, key=len):
            hazards = [claim for claim in violated if claim.name in self._hazards and self._hazards[claim.name].when == when]
            if properties := [claim for claim in hazards if claim in self._outline.properties]:
                self._decide_properties(self._remaining[when], properties, helpers)
            if goals := [claim for claim in hazards if claim in self._outline.goals]:
                self._decide_goals(self._remaining[when], goals, [*helpers, *self._list_proven(when)])

    def _list_proven(self, when: frozenset[FaultClass]) -> list[Property]:
        """Return the properties among the hazards that are known to hold without these faults."""
        return [claim for claim in self._proven if claim in self._outline.properties and self._hazards[claim.name].when <= when]

    def _decide_properties(self, remaining: Outline, claims: Sequence[Property], helpers: Sequence[Property]) -> None:
        outline = Outline(remaining.kinds, remaining.decisions, [*helpers, *claims])
        work = Verification(outline, (), self._on_proof)
        work.prove_properties(QUICK)
        if not all(map(work.is_proven, claims)):
            work.run()
        self._proven += filter(work.is_proven, claims)
        self._runs |= {claim: simplify(outline, claim, work.runs[claim]) for claim in claims if claim in work.runs}

    def _decide_goals(self, remaining: Outline, goals: Sequence[Property], helpers: Sequence[Property]) -> None:
        outline = Outline(remaining.kinds, remaining.decisions, remaining.properties, goals, remaining.watches)
        work = Convergence(outline, self._on_proof)
        work.run(proven=helpers)
        self._proven += work.never_stalling
        self._stalls |= {goal: stall for goal, stall in work.stalls.items() if not _has_crash(remaining, stall)}

    def revise(self, attempt: Attempt, stopped_by: Gap | None) -> None:
        """Change the result of a hazard by what is known about the design without its faults."""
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
            attempt.add_open(
                "a fault violates this hazard, but it is not proven that this takes one that `when` names", stopped_by
            )
            attempt.details.advice = "`kubeproof explore` decides that within its bounds, for a controller of the reference"

    def _replace_counterexample(self, attempt: Attempt, claim: Property) -> None:
        attempt.account.findings.clear()
        attempt.details.remedy = UNSET  # It was tested against another run.
        remaining = self._remaining[self._hazards[claim.name].when]
        if stall := self._stalls.get(claim):
            add_run(attempt.details, remaining, stall.run, claim)
            add_ending(attempt, explain_stall(remaining, claim, stall))
        else:
            add_violation(attempt, remaining, self._runs[claim], claim)
        add_evidence(attempt)


def _has_crash(outline: Outline, stall: Stall) -> bool:
    """Whether a reconcile is cut short, or the event of a removal is missed. `remove_faults` excludes neither."""
    end = Moment(outline, stall.run)
    has_missed_event = any(end.can_take(each) for each in list_active(outline) if list_removals(each))
    return has_missed_event or any(list_crashes(outline, stall.run, is_final=True))
