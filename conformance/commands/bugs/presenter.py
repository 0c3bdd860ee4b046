"""Presents the result of `kubeproof bugs`: whether a documented bug was found, and how."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from kubeproof.conformance.report.annotations import Annotation
from kubeproof.conformance.report.lines import detail, indent, keep_whole, make_printable
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.results import format_verdict
from kubeproof.conformance.run.details.evidence import Evidence
from kubeproof.conformance.run.details.exploration import BugDetails
from kubeproof.conformance.run.verdict import Verdict


@dataclass
class BugPresenter(Presenter[BugDetails]):
    """One documented bug. If the user has named it, its effect is printed by default."""

    is_named: bool = True

    hidden_figures = ("violation",)

    @property
    def counterexample(self) -> str | None:
        return self.details.counterexample or None

    @property
    def replay(self) -> str | None:
        return self.details.replay or None

    def format_text(self) -> list[str]:
        result = self.result
        details = self.details
        outcome = result.message
        if result.verdict is Verdict.HOLDS:
            outcome = f"found when injected ({result.property}), and nothing without it"
        figures = f"{details.reference}, {details.states:,} states, {result.seconds:.1f} s"
        row = make_printable(f"{result.subject}  ({figures})  {outcome}")
        steps = []
        if self.replay:
            steps = [f"with the bug: {details.violation}", *detail(details.story, "step"), keep_whole(f"replay: {self.replay}")]
        if not self.is_named:
            steps = detail(steps, "counterexample", 1)
        return [f"{format_verdict(result.verdict)}  {row}", *indent(steps)]

    def list_annotations(self) -> list[Annotation]:
        return [Annotation(self, story=self.details.story)]

    def list_opening_sentences(self) -> list[str]:
        details = self.details
        sentences = super().list_opening_sentences()
        if not details.story:
            return sentences
        if self.result.verdict is Verdict.HOLDS:
            sentences = [f"The documented bug is found: it violates {self.result.property}. Without it, nothing is found."]
        return [*sentences, f"With the bug: {details.violation}", f"cause: {details.fault}; source: {details.reference}"]

    def list_steps(self) -> Sequence[Evidence]:
        from kubeproof.conformance.report.pictures import cite_steps

        return cite_steps(self.details.story)
