"""Presents the result of `kubeproof replay`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from shlex import quote
from typing import TYPE_CHECKING

from msgspec import UNSET, structs

from kubeproof.conformance.commands.check.hazards import is_hazard
from kubeproof.conformance.report.diagnosis import Note, Problem
from kubeproof.conformance.report.fields import get_evidence, get_line
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.replay.difference import WHOLE_EVENT
from kubeproof.conformance.run.results.details.evidence import Evidence, Place, PropertyViolation
from kubeproof.conformance.run.results.details.replay import ReplayDetails
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import list_violated
from kubeproof.conformance.run.text.english import format_step_count

if TYPE_CHECKING:
    from kubeproof.conformance.report.pictures import Picture

AFTER_REPRODUCTION = "to test a fix, run the check itself again, since a replay always uses the inputs saved in its file"
AFTER_MISMATCH = "the file, your model or kubeproof has changed since the run was saved; save it anew with the same command"
AFTER_DISAPPEARANCE = "if you have fixed the bug, search again, since other steps may still lead to a violation"


class ReplayPresenter(Presenter[ReplayDetails]):
    """The reproduction of a Run."""

    @property
    def violations(self) -> Sequence[PropertyViolation]:
        return self.details.violations or ()

    @property
    def reproduced(self) -> PropertyViolation | None:
        """The violation or the hazard that has occurred again."""
        return self.details.reproduced or next(iter(self.violations), None)

    @property
    def differs(self) -> bool:
        """Whether the replay has departed from the file."""
        return self.result.verdict is Verdict.VIOLATED and self.details.field is not UNSET

    @property
    def heading(self) -> Heading:
        if self.differs:
            return Heading.DIFFERS
        if self.result.verdict is Verdict.HOLDS and self.reproduced:
            return Heading.REPRODUCED
        if self.result.verdict is Verdict.VIOLATED and all(is_hazard(self.result, id_) for id_ in list_violated(self.result)):
            return Heading.FAILING_HAZARD
        return super().heading

    def list_work(self, *, has_statistics: bool) -> Iterator[str]:
        if self.details.steps in (None, UNSET) or self.details.attempts is not UNSET:
            yield from super().list_work(has_statistics=has_statistics)
        elif self.details.steps:  # The events of a path only restate its steps.
            yield format_step_count(self.details.steps)

    def list_problems(self) -> Iterator[Problem]:
        if self.differs:
            yield self._describe_difference()
        elif self.heading is Heading.REPRODUCED and (found := self.reproduced):
            yield from map(self._describe_recurrence, [found, *(self.details.also_reproduced or ())])
        else:
            yield from super().list_problems()

    def describe_violations(self) -> Iterator[Problem]:
        for problem in super().describe_violations():
            steps = tuple(self.details.sentences or problem.steps)
            yield structs.replace(problem, places=problem.places or self._locate(), steps=steps)

    def _describe_difference(self) -> Problem:
        details = self.details
        if details.field == "property":
            sentence = "the saved violation no longer occurs"
            why = f"the replay gets to line {details.line} of the file without it"
            fix = AFTER_DISAPPEARANCE
        else:
            field = "" if details.field == WHOLE_EVENT else f", in the field `{details.field}`"
            sentence = f"the replay departs from the file at line {details.line}{field}"
            why = f"the file expects {details.expected}, but the replay gives {details.seen}"
            fix = AFTER_MISMATCH
        ids = (self.result.property,) if self.result.property else ()
        steps = self._list_sentences()
        reasons = (why, details.reason) if details.reason else (why,)
        return Problem(Heading.DIFFERS, sentence, ids, self._locate(), reasons, all_steps=steps, fixes=make_fixes(fix))

    def _describe_recurrence(self, found: PropertyViolation) -> Problem:
        noun = "hazard" if is_hazard(self.result, found.property) else "violation"
        why = (self.result.message or found.message).removesuffix("."), found.cause
        return Problem(
            Heading.REPRODUCED,
            f"the saved run was repeated, and its {noun} occurs again",
            ids=(found.property,),
            places=self._locate(),
            why=tuple(text for text in why if text),
            all_steps=self._list_sentences(),
            fixes=make_fixes(found.advice or ""),
        )

    def _list_sentences(self) -> tuple[str, ...]:
        if self.details.violations:  # A Run of `manifests` may have no step.
            return tuple(step.sentence for step in self.details.violations[0].steps)
        return tuple(self.details.sentences or [item.what for item in get_evidence(self.result)])

    def _locate(self) -> tuple[Place, ...]:
        return (Place("", self.result.subject, get_line(self.result)),)

    def list_passed(self) -> Iterator[str]:
        if self.heading is Heading.HOLDS:
            yield self.result.message or "the replay gives exactly the events in the file, and reproduces no violation"

    def list_scope(self) -> Iterator[str]:
        yield from super().list_scope()
        if self.heading is Heading.REPRODUCED:
            yield AFTER_REPRODUCTION
        elif self.heading is Heading.HOLDS and self.details.attempts is not UNSET:
            yield "real Kubernetes does not behave as the file says; if it is unedited, tell kubeproof's maintainers"

    def list_notes(self) -> Iterator[Note]:
        if self.heading is Heading.HOLDS or self.result.verdict is Verdict.UNKNOWN:
            yield Note("steps", tuple(item.what for item in get_evidence(self.result)))
        for found in self.details.violations or ():
            objects = ", ".join(place.what for place in found.places)
            yield Note("cluster", tuple(filter(None, [objects, found.start.sentence, *found.ending])))
        yield from super().list_notes()

    def advise_on_gaps(self) -> str:
        if self.details.attempts is UNSET:
            return ""
        if any(gap.kind is GapKind.LIMIT for gap in self.result.gaps):
            return "raise that limit"
        if self.details.attempts:
            return "a real replay depends on timing, so repeat it, on an idle machine if you can"
        return "without --real, `kubeproof replay` repeats the steps on kubeproof's model"

    def advise_on_violation(self) -> str:
        if self.details.attempts is not UNSET:
            return "the real components behave as the search has predicted, so protect your workloads against this"
        if self.violations:
            return super().advise_on_violation()
        command = f"kubeproof check {quote(self.result.subject)}"
        return f"`{command}` says what to do; a recording of live clients can only be checked, not replayed"

    def draw(self, steps: Sequence[Evidence]) -> Picture:
        from kubeproof.conformance.report.pictures import draw_run, is_drawable

        if is_drawable(self.result.subject):
            return draw_run(self.result.subject, steps, get_line(self.result))
        return super().draw(steps)
