"""Presents the result of `kubeproof bugs`: whether a documented bug was found, and how."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Self

from msgspec import structs

from kubeproof.conformance.commands.bugs.references import spell_out
from kubeproof.conformance.report.diagnosis import Diagnosis, Note, Problem, make_table, merge
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import Presenter, count_passed
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.evidence import Evidence, Place
from kubeproof.conformance.run.results.details.exploration import BugDetails
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_count, format_step_count

AFTER_FAILURE = "tell kubeproof's maintainers, since its self-test has failed; that says nothing about your cluster"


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

    @classmethod
    def diagnose_together(cls, presenters: Sequence[Self], *, is_named: bool) -> Diagnosis:
        """The bugs that were found, and that the user has not named, are the rows of one table."""
        listed = [each for each in presenters if each.heading is Heading.FOUND and not each.is_named]
        others = [each for each in presenters if each.heading is not Heading.FOUND or each.is_named]
        if not listed:
            return super().diagnose_together(presenters, is_named=is_named)
        rows = [(each.result.subject, spell_out(each.details.reference), each._state_effect()) for each in listed]
        found = Diagnosis(
            tables=(make_table([("bug", "source", "what happens"), *rows]),),
            passed=(f"{format_count(len(listed), 'documented bug')}: a property is violated with each, and none without it",),
            notes=tuple(each._note_counterexample() for each in listed),
            heading=Heading.FOUND,
        )
        whole = merge([found, *[each.diagnose() for each in others]])
        return structs.replace(whole, counts=(count_passed(presenters),))

    def list_problems(self) -> Iterator[Problem]:
        result = self.result
        if result.verdict not in (Verdict.HOLDS, Verdict.VIOLATED):
            yield from super().list_problems()
            return
        is_found = result.verdict is Verdict.HOLDS
        yield Problem(
            self.heading,
            f"{result.subject}: {self._state_effect() if is_found else result.message}",
            ids=(result.property,) if result.property else (),
            places=() if is_found else (Place("", self.counterexample or result.subject, None),),
            why=(self._explain(),),
            all_steps=tuple(self.details.sentences or self.details.story),
            fixes=() if is_found else make_fixes(AFTER_FAILURE),
            replay=self.replay or "",
        )

    def list_passed(self) -> Iterator[str]:
        if self.result.verdict is Verdict.HOLDS:
            yield "the same search finds no violation without the bug"

    def _state_effect(self) -> str:
        effect = self.details.effect or f"{self.result.property} is violated"
        if self.details.steps is None:
            return effect
        return f"{effect} after {format_step_count(self.details.steps)}"

    def _explain(self) -> str:
        details = self.details
        source = spell_out(details.reference)
        if details.description:
            return f"the injected bug: {details.description.removesuffix('.')} ({source})"
        if details.fault:
            return f"the bug occurs with {details.fault} ({source})"
        return f"the bug is documented in {source}"

    def _note_counterexample(self) -> Note:
        lines = f"{self.result.subject} violates {self.result.property}", self._explain(), *self.details.story
        return Note("counterexample", lines, code=(self.replay,) if self.replay else ())

    def list_steps(self) -> Sequence[Evidence]:
        from kubeproof.conformance.report.pictures import cite_steps

        return cite_steps(self.details.story)
