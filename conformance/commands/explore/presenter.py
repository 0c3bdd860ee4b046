"""Presents the result of `kubeproof explore`.

A search is exhaustive only within its bounds, so `holds` alone would say too much. The diagnosis names these bounds, and the
hazards: harmful situations that the system allows, each with the steps that reach it.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Self

from msgspec import UNSET, structs

from kubeproof.conformance.commands.explore import coverage, violations
from kubeproof.conformance.commands.explore.advice import AFTER_LIMIT, AFTER_MISS
from kubeproof.conformance.commands.explore.causes import describe_hazards, note_hazard
from kubeproof.conformance.commands.explore.failover_bounds import (
    advise_on_limit,
    format_bounds,
    format_untried,
    has_second_delay,
    is_failover,
    list_settings,
    state_budgets,
    summarize_bounds,
    summarize_limits,
)
from kubeproof.conformance.commands.explore.failover_claims import state_guarantees
from kubeproof.conformance.commands.explore.hazards import (
    is_built_in,
    list_findings,
    list_forbidden_hazards,
    list_reachable_hazards,
    locate_hazards,
)
from kubeproof.conformance.commands.explore.places import locate_expectation
from kubeproof.conformance.commands.explore.searches import note_searches, state_scope
from kubeproof.conformance.commands.explore.sizes import format_sizes
from kubeproof.conformance.commands.requirements import decide_expectation
from kubeproof.conformance.report.diagnosis import Diagnosis, Note, Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.opening import AFTER_RANDOM_WALKS
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.details.exploration import (
    ExplorationDetails,
    ExploredHazard,
)
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import list_checked
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.kubernetes.hazard_impact.wording import state_causes

if TYPE_CHECKING:
    from kubeproof.conformance.report.pictures import Picture


CLAIMS_SHOWN = 3
AS_USUAL = frozenset({"resumed", "local_step_seconds", "expected", "expected_property", "as_expected"})
"""These details matter only to programs, if the verdict is the expected one."""


class ExplorationPresenter(Presenter[ExplorationDetails]):
    """The search of one scenario or model."""

    template = "commands/explore/section.html"
    hidden_figures = ("prevention",)

    @property
    def ci_verdict(self) -> Verdict:
        is_unexpected = self.details.expected is not Verdict.HOLDS and self.details.as_expected is False
        if is_unexpected and self.result.verdict is Verdict.HOLDS:
            return decide_expectation(self.result, is_met=False)
        return self.result.verdict

    @property
    def hazards(self) -> Sequence[ExploredHazard]:
        return list_reachable_hazards(self.result)

    @property
    def hazard_ids(self) -> Sequence[str]:
        return [hazard.id for hazard in list_findings(self.result)]

    @property
    def has_only_forbidden_hazards(self) -> bool:
        return bool(list_forbidden_hazards(self.result))

    @property
    def counterexample(self) -> str | None:
        return self.details.counterexample or None

    @property
    def replay(self) -> str | None:
        return self.details.replay or None

    @property
    def heading(self) -> Heading:
        if self.result.verdict is Verdict.HOLDS and not self.has_passed:
            return Heading.MISSED
        return super().heading

    @classmethod
    def diagnose_together(cls, presenters: Sequence[Self], *, is_named: bool) -> Diagnosis:
        if all(presenter.details.workload for presenter in presenters):
            from kubeproof.conformance.commands.explore.overview import diagnose_cells  # It loads the model of failovers.

            return diagnose_cells(presenters)
        return super().diagnose_together(presenters, is_named=is_named)

    def list_problems(self) -> Iterator[Problem]:
        yield from super().list_problems()
        if self.heading is Heading.MISSED:
            outcome = "found none" if self.details.expected is Verdict.VIOLATED else "but all properties hold"
            sentence = f"expected {self._name_expectation()}, {outcome}"
            yield Problem(Heading.MISSED, sentence, places=locate_expectation(self.result), fixes=make_fixes(AFTER_MISS))
        if self.details.other_count:
            yield Problem(Heading.WARNING, self.details.other_count)
        yield from describe_hazards(locate_hazards(self.result), has_files=bool(self.details.searches))

    def describe_violations(self) -> Iterator[Problem]:
        for problem in violations.describe_violations(self.result):
            yield structs.replace(problem, fixes=make_fixes(self.next_step) or problem.fixes)

    def advise_on_gaps(self) -> str:
        details = self.details
        is_stopped = not details.complete and any(gap.kind is GapKind.LIMIT for gap in self.result.gaps)
        if is_stopped and (advice := advise_on_limit(details)):
            return advice
        if details.control_plane and not details.searches:
            return "give the manifests of a Deployment, StatefulSet, DaemonSet, Job or CronJob that can be searched"
        if details.walked:
            return AFTER_RANDOM_WALKS
        return AFTER_LIMIT if is_stopped and details.sizes is not UNSET else ""

    def list_passed(self) -> Iterator[str]:
        details = self.details
        yield from coverage.state_refinements(details)
        if self.result.verdict is not Verdict.HOLDS or self.heading is Heading.MISSED:
            return
        if is_failover(details):
            held = [id_ for id_ in list_checked(self.result) if id_ not in (details.refines or ())]
            settings = list_settings(details)
            deepened = dict.fromkeys(details.second_delay or (), state_budgets(settings, has_second_delay=True))
            yield from state_guarantees(held, details.observable or (), state_budgets(settings), deepened)
        elif details.scenario:
            claims = [*coverage.state_claims(details)]
            yield from claims[:CLAIMS_SHOWN]
            if others := claims[CLAIMS_SHOWN:]:
                yield f"and {format_count(len(others), 'more property')}"
        else:
            yield from super().list_passed()

    def list_scope(self) -> Iterator[str]:
        details = self.details
        yield from super().list_scope()
        yield from state_scope(details)
        if details.resumed:
            yield "the search has continued from the checkpoint of an interrupted run"
        if not self.hazard_ids and not details.counterexample:
            yield from self._state_restated()
        if details.observable and not details.complete:
            yield "the search has stopped early, and may have more hazards"
        if self.result.verdict is Verdict.VIOLATED and details.as_expected is False and is_built_in(details):
            yield f"the scenario expects {self._name_expectation()}, so this result is unexpected"
        if not details.counterexample:
            if bounds := summarize_bounds(list_settings(details), has_sizes=not details.searches):
                yield f"otherwise, {bounds}" if any(map(has_second_delay, details.searches or ())) else bounds
            yield from summarize_limits(details, [id_ for id_ in list_checked(self.result) if id_ not in (details.refines or ())])
            if details.observable and not self.hazard_ids:  # Other faults may well reach them.
                yield from format_untried(details)
            yield from format_sizes(details)
            return
        if details.needs_all_steps and details.bounds:
            yield "the violation is shown within the bounds; a step beyond them might still lead to the goal"
        if details.scenario and details.scenario.description:
            yield details.scenario.description.removesuffix(".")

    def _state_restated(self) -> Iterator[str]:
        for hazard in self.hazards:
            if hazard.answer and hazard.answer.restates_fault:
                yield f"no setting prevents the hazard {hazard.id} if {state_causes(hazard.answer.causes)}"

    def _name_expectation(self) -> str:
        expected = self.details.expected
        if expected is Verdict.VIOLATED:
            return f"a violation of {self.details.expected_property or 'a property'}"
        return "no violation" if expected is Verdict.HOLDS else f"the verdict {expected}"

    def list_notes(self) -> Iterator[Note]:
        details = self.details
        yield Note("details", tuple(self._state_restated()))
        yield from (note_hazard(hazard, has_steps=True) for hazard in self.hazards if hazard.id not in self.hazard_ids)
        yield from note_searches(details)
        if details.scenario and details.scenario.description and not details.counterexample:
            yield Note("scenario", (details.scenario.description.removesuffix("."),))
        if self.heading is Heading.MISSED:  # That they hold is the bad news, so they do not count as passed.
            yield Note("checked properties", tuple(coverage.state_claims(details)))
        elif self.result.verdict is Verdict.HOLDS:
            yield Note("more properties", tuple(coverage.state_claims(details))[CLAIMS_SHOWN:])
        yield Note("bounds", (*format_bounds(details), *coverage.state_pruned(details), *coverage.state_unreached(details)))
        yield Note("assumptions", tuple(details.assumed or ()))
        yield from super().list_notes()
        yield Note("statistics", tuple(coverage.state_statistics(details)))

    def select_figures(self) -> dict[str, object]:
        figures = super().select_figures()
        if self.details.as_expected:
            return {name: value for name, value in figures.items() if name not in AS_USUAL}
        return figures

    def draw(self, steps: Sequence[Evidence]) -> Picture:
        from kubeproof.conformance.report.pictures import draw_run

        violation = self.details.violation
        if self.run and violation and violation.names:
            return draw_run(self.run, steps, is_fresh=True, names=violation.names)
        return super().draw(steps)

    def draw_hazards(self) -> Iterator[tuple[ExploredHazard, Picture, list[Evidence]]]:
        """Yield each reachable hazard with its picture and its steps."""
        from kubeproof.conformance.report.pictures import Picture, cite_steps, draw_run

        for hazard in list_findings(self.result):
            steps = cite_steps(hazard.steps or ())
            picture = draw_run(hazard.run, steps, is_fresh=True, names=hazard.names or {}) if hazard.run else Picture()
            yield hazard, picture, steps

    def scale_levels(self) -> list[tuple[int, float]]:
        """Return the number of new states in each level of the search, also as a percentage of the largest level."""
        counts = self.details.levels or []
        most = max(counts, default=0) or 1
        return [(count, 100 * count / most) for count in counts]
