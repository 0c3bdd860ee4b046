"""Presents the results of `kubeproof manifests`. problems.py tells what is wrong, and text.py what has passed, and how far."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Self

from kubeproof.conformance.commands.manifests import problems, text
from kubeproof.conformance.commands.manifests.causes import find_causes, find_obstacles, find_warnings, list_repairs
from kubeproof.conformance.commands.manifests.patches import format_best_patches, note_other_patches
from kubeproof.conformance.manifests.model.events import name_event
from kubeproof.conformance.report.diagnosis import Diagnosis, Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.manifests import BaseDetails, Failure, ManifestsDetails, ManifestViolation
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.properties import list_violated


@dataclass
class ManifestsPresenter(Presenter[Details]):
    """One event of an application, the comparison with a base, or an input that cannot be read."""

    @property
    def event(self) -> ManifestsDetails | None:
        """The details, if an event was explored."""
        return self.details if isinstance(self.details, ManifestsDetails) else None

    @property
    def hazard_ids(self) -> Sequence[str]:
        return [*(self.event.hazards or ())] if self.event else ()

    @property
    def has_only_forbidden_hazards(self) -> bool:
        return problems.are_hazards(list_violated(self.result))

    @property
    def title(self) -> str:
        """JUnit and SARIF identify a result by this, so it keeps the id of the event."""
        return ": ".join(filter(None, (self.result.subject, self.event.event if self.event else "")))

    @property
    def page_title(self) -> str:
        if self.event is None:
            return self.title
        event = name_event(self.event.event)
        return event if self.result.subject in (".", "") else f"{self.result.subject}: {event}"

    @property
    def violations(self) -> Sequence[ManifestViolation]:
        return self.event.violations if self.event else ()

    @property
    def counterexample(self) -> str | None:
        if self.event is None:
            return None
        return self.event.counterexample or None

    def diagnose(self) -> Diagnosis:
        return self.diagnose_together([self], is_named=False)

    @classmethod
    def diagnose_together(cls, presenters: Sequence[Self], *, is_named: bool) -> Diagnosis:
        results = [presenter.result for presenter in presenters]
        causes = find_causes(results)
        repairs = list_repairs(results)
        found = [
            *[
                problems.add_repairs(problems.describe_cause(cause, is_named=is_named), cause.failures, repairs)
                for cause in causes
            ],
            *presenters[0].describe_obstacles(results, is_named=is_named),
            *problems.describe_hazards(results),
        ]
        found = problems.add_warnings(found, find_warnings(results))
        comparison = tuple(text.state_comparison(results))
        bases = [result.details for result in results if isinstance(result.details, BaseDetails)]
        is_only_compared = not found and len(bases) == len(results)
        is_partial = any(base.applications_checked < base.applications_changed for base in bases)
        # Without a changed application, a changed invariant of a whole cluster may still have results.
        is_skipped = (is_partial or len(bases) == len(results)) and not any(base.applications_checked for base in bases)
        return Diagnosis(
            problems=tuple(found),
            passed=comparison if is_only_compared else tuple(text.list_passed(results, is_named=is_named, is_brief=bool(found))),
            scope=(*(() if is_only_compared else comparison), *text.list_scope(results, is_brief=bool(causes))),
            notes=(note_other_patches(causes), *text.list_notes(results)),
            counts=tuple(text.list_counts(results)),
            patch=format_best_patches(causes),
            heading=Heading.SKIPPED if is_skipped else Heading.HOLDS,
            opening=(*comparison, *text.state_unchecked_changes(results)) if is_partial or is_skipped else (),
        )

    def describe_obstacles(self, results: Sequence[Result], *, is_named: bool) -> list[Problem]:
        """Return a problem for each reason why something is undecided in the results of this presenter's command."""
        found: list[Problem] = []
        for obstacle in find_obstacles(results):
            [problem] = Presenter[Details](obstacle.summary, given_limits=self.given_limits).list_problems()
            if obstacle.doubt:
                problem = problems.describe_doubt(obstacle.doubt, problem.fixes, is_similar=len(found) >= problems.DOUBTS_MAX)
            failures = [Failure(result.subject) for result in obstacle.results]
            problem = problems.add_repairs(problem, failures, list_repairs(results))
            found.append(problems.add_extent(problem, obstacle, is_named=is_named))
        return found
