"""Presents the results of `kubeproof manifests`. text.py has their wording, and causes.py what several of them share."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from kubeproof.conformance.commands.manifests.causes import Cause, Obstacle, Symptom, find_causes, find_obstacles, find_warnings
from kubeproof.conformance.commands.manifests.text import (
    choose_heading,
    explain_missing_hazards,
    format_closing_notes,
    format_events,
    format_manifests_result,
    format_patches,
    format_title,
    list_other_workloads,
)
from kubeproof.conformance.report.annotations import Annotation, annotate_violation
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import AnyPresenter, Presenter
from kubeproof.conformance.run.details.manifests import ManifestsDetails, ManifestViolation, Place
from kubeproof.conformance.run.verdict import Details, Verdict


@dataclass
class ManifestsPresenter(Presenter[Details]):
    """One event of an application, the comparison with a base, or an input that cannot be read."""

    is_named: bool = False
    """Whether the heading names the application."""
    causes: Sequence[Cause] | None = None
    """These and the obstacles are those of all results that are printed together with this one."""
    obstacles: Sequence[Obstacle] = ()

    template = "commands/manifests/section.html"
    shares_causes = True

    @property
    def event(self) -> ManifestsDetails | None:
        """The details, if an event was explored."""
        return self.details if isinstance(self.details, ManifestsDetails) else None

    @property
    def heading(self) -> Heading:
        return choose_heading(self.result)

    @property
    def title(self) -> str:
        return format_title(self.result)

    @property
    def page_title(self) -> str:
        return self.event.event if self.event and self.result.subject == "." else self.title

    @property
    def violations(self) -> Sequence[ManifestViolation]:
        return self.event.violations if self.event else ()

    @property
    def counterexample(self) -> str | None:
        if self.event is None:
            return None
        return self.event.counterexample or None

    def format_text(self) -> list[str]:
        return format_manifests_result(self.result, is_named=self.is_named, causes=self.causes, obstacles=self.obstacles)

    def format_alone(self) -> list[str]:
        return [*format_manifests_result(self.result), *format_closing_notes([self.result]), *format_patches([self.result])]

    def list_explanations(self) -> Sequence[str]:
        return explain_missing_hazards(self.event) if self.event else ()

    def list_annotations(self) -> list[Annotation]:
        violations = self.violations
        if self.result.verdict is Verdict.VIOLATED and violations and all(violation.file for violation in violations):
            return [_annotate(Symptom(self.result, violation)) for violation in violations]
        return super().list_annotations()

    @classmethod
    def merge_annotations(cls, failed: Sequence[AnyPresenter]) -> list[Annotation]:
        """Return one annotation for each cause."""
        results = [presenter.result for presenter in failed]
        merged = []
        for cause in find_causes(results):
            annotation = _annotate(cause.first)
            story = [*[f"{other.property}: {other.message}" for other in cause.violations[1:]], *annotation.story]
            story += [*format_events(cause), *[f"the same happens to: {other}" for other in list_other_workloads(cause)]]
            merged.append(annotation._replace(story=story, events=cause.events))
        return merged + [Annotation(cls(obstacle.summary), events=obstacle.events) for obstacle in find_obstacles(results)]

    def list_warnings(self) -> Sequence[Place]:
        return [*find_warnings([self.result])]

    def locate(self, place: Place | None = None) -> tuple[str, int]:
        from kubeproof.conformance.commands.manifests.places import locate_result

        return locate_result(self.result, place)


def _annotate(symptom: Symptom) -> Annotation:
    violation = symptom.violation
    presenter = ManifestsPresenter(symptom.result)
    story = [item.what for item in violation.evidence if item.line is None]
    story += [f"fix: {suggestion.what}" for suggestion in violation.suggestions or ()]
    story += [f"fix: {violation.advice}"] if violation.advice else []
    return annotate_violation(presenter, violation.property, violation.message, story, symptom.place)
