"""Presents the result of `kubeproof replay`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from shlex import quote
from typing import TYPE_CHECKING

from msgspec import UNSET

from kubeproof.conformance.commands.check.hazards import are_hazards
from kubeproof.conformance.report.fields import get_evidence, get_line
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import detail, say_once
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.details.evidence import Evidence, PropertyViolation
from kubeproof.conformance.run.details.replay import ReplayDetails
from kubeproof.conformance.run.difference import WHOLE_EVENT
from kubeproof.conformance.run.gaps import GapKind
from kubeproof.conformance.run.properties import list_violated
from kubeproof.conformance.run.verdict import Verdict, format_step_count

if TYPE_CHECKING:
    from kubeproof.conformance.report.pictures import Picture

AFTER_REPRODUCTION = "next: to test a fix, run the check itself again, since a replay always uses the inputs saved in its file"
AFTER_MISMATCH = "next: the file, your model or kubeproof has changed since the run was saved; save it anew with the same command"
AFTER_DISAPPEARANCE = "next: if you have fixed the bug, search again, since other steps may still lead to a violation"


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
        if self.result.verdict is Verdict.VIOLATED and are_hazards(self.result.subject, list_violated(self.result)):
            return Heading.FAILING_HAZARD
        return super().heading

    def list_work(self, *, has_statistics: bool) -> Iterator[str]:
        if self.details.steps in (None, UNSET) or self.details.attempts is not UNSET:
            yield from super().list_work(has_statistics=has_statistics)
        elif self.details.steps:  # The events of a path only restate its steps.
            yield format_step_count(self.details.steps)

    def state_outcome(self) -> str:
        details = self.details
        if not self.differs:
            return super().state_outcome()
        if details.field == "property":
            return f"the saved violation no longer occurs: the replay gets to line {details.line} of the file without it"
        sides = f"the file expects {details.expected}, but the replay gives {details.seen}"
        field = "" if details.field == WHOLE_EVENT else f", in the field `{details.field}`"
        return f"the replay departs from the file at line {details.line}{field}: {sides}"

    def state_claim(self) -> str:
        if found := self.reproduced:
            return f"{self._state_recurrence(found)}: {found.property}: {found.message}"
        return "the saved run was repeated: it gives exactly the events in the file, and reproduces no violation"

    def _state_recurrence(self, found: PropertyViolation) -> str:
        noun = "hazard" if are_hazards(self.result.subject, [found.property]) else "violation"
        return f"the saved run was repeated, and its {noun} occurs again"

    def format_findings(self) -> list[str]:
        lines = super().format_findings()
        if self.heading is Heading.REPRODUCED and (found := self.reproduced) and not self.result.message:
            # On one line, the sentence of the property would read as if that were what occurs.
            lines[:1] = [say_once(self._state_recurrence(found)), f"{found.property}: {found.message}"]
        return lines

    def _advise_on_real_replay(self) -> str:
        if self.result.verdict is Verdict.VIOLATED:
            return "next: the real components behave as the search has predicted, so protect your workloads against this"
        if self.result.verdict is Verdict.HOLDS:
            return "next: real Kubernetes does not behave as the file says; if it is unedited, tell kubeproof's maintainers"
        if any(gap.kind is GapKind.LIMIT for gap in self.result.gaps):
            return "next: raise that limit"
        if self.details.attempts:
            return "next: a real replay depends on timing, so repeat it, on an idle machine if you can"
        return "next: without --real, `kubeproof replay` repeats the steps on kubeproof's model"

    def advise(self) -> str:
        if self.details.attempts is not UNSET:
            return self._advise_on_real_replay()
        if self.result.verdict is Verdict.HOLDS and self.reproduced:
            return self.reproduced.advice or say_once(AFTER_REPRODUCTION)
        if self.differs:
            return AFTER_DISAPPEARANCE if self.details.field == "property" else AFTER_MISMATCH
        if self.result.verdict is Verdict.VIOLATED and not self.violations:  # It is a recording, and was only checked.
            command = f"kubeproof check {quote(self.result.subject)}"
            return f"next: `{command}` says what to do; a recording of live clients can only be checked, not replayed"
        return super().advise()

    def format_evidence(self) -> Iterator[str]:
        if self.result.verdict is Verdict.HOLDS:
            evidence = self.violations[0].evidence if self.violations else get_evidence(self.result)
            yield from detail([item.what for item in evidence], "step", self.details.steps or None)
        else:
            yield from super().format_evidence()

    def state_opening(self) -> str:
        if self.heading is Heading.REPRODUCED and (found := self.reproduced):
            return f"{self._state_recurrence(found)}: {found.property}"
        return super().state_opening()

    def state_outcome_without_id(self) -> str:
        if self.heading is Heading.REPRODUCED and (found := self.reproduced):
            return found.message
        return super().state_outcome_without_id()

    def draw(self, steps: Sequence[Evidence]) -> Picture:
        from kubeproof.conformance.report.pictures import draw_run, is_drawable

        if is_drawable(self.result.subject):
            return draw_run(self.result.subject, steps, get_line(self.result))
        return super().draw(steps)
