"""Presents the result of `kubeproof bugs`: whether a documented bug was found, and how."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from kubeproof.conformance.commands.bugs.references import spell_out
from kubeproof.conformance.report.annotations import Annotation
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import detail, indent, keep_whole, make_printable
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.results import format_verdict
from kubeproof.conformance.run.details.evidence import Evidence
from kubeproof.conformance.run.details.exploration import BugDetails
from kubeproof.conformance.run.verdict import Verdict, format_step_count


@dataclass
class BugPresenter(Presenter[BugDetails]):
    """One documented bug. If the user has named it, its cause and its replay are printed by default."""

    is_named: bool = True

    hidden_figures = ("violation", "effect", "description")

    @property
    def counterexample(self) -> str | None:
        return self.details.counterexample or None

    @property
    def replay(self) -> str | None:
        return self.details.replay or None

    @property
    def heading(self) -> Heading:
        if self.result.verdict is Verdict.HOLDS:
            return Heading.FOUND
        return super().heading

    def state_outcome(self) -> str:
        details = self.details
        if self.result.verdict is not Verdict.HOLDS:
            return self.result.message
        effect = details.effect or f"{self.result.property} is violated"
        if details.steps is None:
            return f"with the bug, {effect}"
        return f"with the bug, {effect} after {format_step_count(details.steps)}"

    def advise_on_violation(self) -> str:
        return "next: tell kubeproof's maintainers, since its self-test has failed; that says nothing about your cluster"

    def format_text(self) -> list[str]:
        result = self.result
        details = self.details
        figures = f"{spell_out(details.reference)}, {details.states:,} states, {result.seconds:.1f} s"
        row = make_printable(f"{result.subject}  ({figures})  {self.state_outcome()}")
        lines = [*self._explain()]
        if self.replay:
            lines += [*detail(details.story, "step"), keep_whole(f"replay: {self.replay}")]
        if not self.is_named:
            lines = detail(lines, "counterexample", 1)
        return [f"{format_verdict(self.heading)}  {row}", *indent([*lines, *filter(None, [self.advise()])])]

    def _explain(self) -> Iterator[str]:
        details = self.details
        if details.description:
            yield f"the injected bug: {details.description}"
        elif details.fault:
            yield f"the bug occurs with {details.fault}"
        if self.result.verdict is Verdict.HOLDS:
            yield f"kubeproof detects it as a violation of {self.result.property}, and finds no violation without it"

    def list_annotations(self) -> list[Annotation]:
        return [Annotation(self, story=self.details.story)]

    def list_explanations(self) -> list[str]:
        return [*self._explain(), f"source: {spell_out(self.details.reference)}"]

    def list_steps(self) -> Sequence[Evidence]:
        from kubeproof.conformance.report.pictures import cite_steps

        return cite_steps(self.details.story)
