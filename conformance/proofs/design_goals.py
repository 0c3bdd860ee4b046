"""Makes the results for the goals of a design, and for whether it stops writing. models/typed_store/convergence does the work.

A goal holds only if the design also stops writing, since the proof is about the stores in which it has stopped.
"""

from collections.abc import Callable, Sequence

from kubeproof.conformance.proofs.attempt import Attempt
from kubeproof.conformance.proofs.custom_file import DesignFile
from kubeproof.conformance.proofs.design_results import (
    IDLE_ADVICE,
    SOURCE,
    add_evidence,
    add_run,
    name_hypotheses,
    start_attempt,
    start_claim,
)
from kubeproof.conformance.run.results.details.proof import STOPS_WRITING, DesignRemedy
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.models.logic.formulas import Not
from kubeproof.models.logic.specification import Strength
from kubeproof.models.typed_store.assumptions import list_assumptions
from kubeproof.models.typed_store.convergence.assumptions import list_fairness
from kubeproof.models.typed_store.convergence.calm import Continuation
from kubeproof.models.typed_store.convergence.favours import ConvergenceFavours
from kubeproof.models.typed_store.convergence.remedies import find_watch
from kubeproof.models.typed_store.convergence.story import Explanation, explain_loop, explain_stall, name_decision
from kubeproof.models.typed_store.convergence.verification import SCOPE, Convergence
from kubeproof.models.typed_store.decisions import Property, Watch
from kubeproof.models.typed_store.favours import Favour
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.proof.queries import Query
from kubeproof.models.typed_store.replay import History, find_violation
from kubeproof.models.typed_store.terms import describe
from kubeproof.models.typed_store.vacuity import explain_idle_part, explain_lasting_kind, explain_vacuity, list_denials
from kubeproof.models.typed_store.verification import Verification

STOPS_WRITING_SENTENCE = "The design stops writing once users and faults stop."


class GoalResults:
    """The work on the convergence of one design, and its results."""

    def __init__(self, file: DesignFile, outline: Outline, on_proof: Callable[[Query], None]) -> None:
        self._file = file
        self._outline = outline
        self._on_proof = on_proof
        self.work = Convergence(outline, on_proof)
        self._watches: dict[Property, Watch | None] = {}
        self._vacuity: dict[Property, str] = {}
        """For each goal that is proven, why a part of it could not have failed, or else ""."""
        self._favours: ConvergenceFavours | None = None

    def run(
        self, runs: Sequence[History], proven: Sequence[Property], unfavoured: Sequence[Property], survivors: Sequence[Property]
    ) -> None:
        """Do the work, given some runs, the proven properties, those that need no default, and those that survive overtaking."""
        work = self.work
        work.run(runs, proven)
        for goal, stall in work.stalls.items():
            self._watches[goal] = find_watch(self._outline, stall, [goal, *work.never_stalling], proven)
        if not work.stops_writing or work.proof is None:
            return
        self._vacuity = {goal: self._explain_vacuity(goal, runs) for goal in work.never_stalling}
        favours = ConvergenceFavours(self._outline, [goal for goal, why in self._vacuity.items() if not why], self._on_proof)
        favours.run(work.proof, unfavoured, survivors)
        self._favours = favours

    def get_favours(self) -> dict[str, list[Favour]]:
        """Return the defaults that each proof needs, by the name of its result."""
        needed = self._favours.needed if self._favours else {}
        return {goal.name if goal else STOPS_WRITING: favours for goal, favours in needed.items()}

    def _explain_vacuity(self, goal: Property, runs: Sequence[History]) -> str:
        """A goal must be false at some time, or else say something as an invariant. Each of its premises must be true once."""
        if idle := explain_idle_part(self._outline, goal):
            return idle
        prefixes = [Continuation(run, length) for run in runs for length in range(len(run.moves) + 1)]

        def is_violated(claim: Property) -> bool:
            return any(find_violation(claim, prefix) is not None for prefix in prefixes)

        if is_violated(goal) and all(map(is_violated, list_denials(goal))):
            return ""
        outline = Outline(self._outline.kinds, self._outline.decisions, [goal])
        if not is_violated(goal):
            work = Verification(outline, ())
            if reason := explain_vacuity(outline, work.prover, goal):
                return reason
            work.run()
            if goal not in work.runs and work.premises[goal] not in work.runs:
                return "no run was found in which the goal is ever false"
            if goal not in work.runs and (reason := explain_lasting_kind(outline, goal)):
                return reason
        denials = [each for each in list_denials(goal) if not is_violated(each)]
        work = Verification(Outline(outline.kinds, outline.decisions, denials), ())
        work.run()
        unseen = [each for each in denials if each not in work.runs]
        return f"no run was found in which `{describe(Not(unseen[0].condition))}`" if unseen else ""

    def assess(self, wanted: str | None, stopped_by: Gap | None) -> list[Attempt]:
        """Return the results that are `wanted`. `stopped_by` is the limit that has interrupted the work, if any."""
        attempts = [self._assess_goal(goal, stopped_by) for goal in self._outline.goals if wanted in (None, goal.name)]
        writing = self._assess_writing(stopped_by)
        if wanted in (None, STOPS_WRITING) or (attempts and not writing.holds):
            attempts.append(writing)
        for attempt in attempts:
            attempt.details.liveness = True
            add_evidence(attempt)
        return attempts

    def _assess_goal(self, goal: Property, stopped_by: Gap | None) -> Attempt:
        attempt = start_claim(self._file, goal)
        work = self.work
        if stall := work.stalls.get(goal):
            add_run(attempt.details, self._outline, stall.run, goal)
            add_ending(attempt, explain_stall(self._outline, goal, stall))
            if watch := self._watches.get(goal):
                advice = f"watch all changes of {watch.kind.label} objects, with design.watch({watch.kind.label})"
                attempt.details.remedy = DesignRemedy(f"{advice}; then the goal is proven", self._file.cite(watch.origin))
        elif self._favours and goal in self._favours.needed:
            self._add_proof(attempt, survives_overtaking=goal in self._favours.survivors)
        elif stopped_by:
            attempt.add_stop(stopped_by)
        elif goal not in work.never_stalling:
            attempt.add_gap(GapKind.UNSETTLED, self._explain_open_goal())
            attempt.details.advice = (
                "add an invariant that says why the design cannot get stuck, or weaken a decision's condition"
            )
        elif not work.stops_writing:
            attempt.add_gap(GapKind.UNSETTLED, f"it is true if the design stops writing, so it depends on {STOPS_WRITING}")
        else:
            attempt.add_vacuity(self._vacuity[goal], is_certain=False)
            attempt.details.advice = IDLE_ADVICE
        return attempt

    def _explain_open_goal(self) -> str:
        reasons = [
            f"{decision.name} may have work that no watch reports, after {name_decision(step.decision)}"
            f" {step.write.verb}s a {step.write.kind.label}"
            for decision, step in self.work.unnoticed.items()
        ]
        searched = f"up to {self.work.searched} writes, with up to {SCOPE.size} objects of a kind"
        return "; ".join([f"the design may stop before this goal, although no such run was found of {searched}", *reasons])

    def _assess_writing(self, stopped_by: Gap | None) -> Attempt:
        attempt = start_attempt(self._file, STOPS_WRITING, STOPS_WRITING_SENTENCE)
        details = attempt.details
        details.source = SOURCE
        work = self.work
        if loop := work.loop:
            add_run(details, self._outline, loop.run, None)
            repeated = loop.run.moves[loop.start :]
            details.loop = len(repeated)
            origins = dict.fromkeys(move.step.write.origin for move in repeated if move.step.decision.name.isidentifier())
            details.places = [*map(self._file.cite, origins)]
            add_ending(attempt, explain_loop(loop))
        elif self._favours:
            self._add_proof(attempt, survives_overtaking=None in self._favours.survivors)
        elif stopped_by:
            attempt.add_stop(stopped_by)
        else:
            pairs = dict.fromkeys(
                f"{name_decision(first)} may enable {'itself' if first is second else name_decision(second)}"
                for first, second in work.cycles
            )
            details.places = [*map(self._file.cite, dict.fromkeys(first.origin for first, _ in work.cycles))]
            details.advice = "add the condition that ends this cycle in your code, or an invariant that says why it cannot repeat"
            attempt.add_gap(GapKind.UNSETTLED, f"no loop was found, but {', '.join(pairs)}")
        return attempt

    def _add_proof(self, attempt: Attempt, *, survives_overtaking: bool) -> None:
        attempt.add_success()
        details = attempt.details
        details.strength = Strength.EVENTUAL.value
        details.obligations = details.proved = self.work.proved
        assumptions = list_assumptions(self._outline, survives_overtaking=survives_overtaking)
        details.hypotheses = name_hypotheses([*list_fairness(self._outline), *assumptions, *self._file.assumptions])


def add_ending(attempt: Attempt, explanation: Explanation) -> None:
    """Record that a run does not converge, and why."""
    attempt.details.ending = explanation.reasons
    attempt.details.advice = explanation.advice
    attempt.add_finding(f"{attempt.details.sentence} Violated, because {explanation.reasons[0]}.".strip())
