"""Presents the result of `kubeproof replay`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from shlex import quote
from typing import TYPE_CHECKING

from msgspec import UNSET

from kubeproof.conformance.commands.check.hazards import are_hazards
from kubeproof.conformance.report.fields import get_evidence, get_line
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import detail
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.details.evidence import Evidence, PropertyViolation
from kubeproof.conformance.run.details.replay import ReplayDetails
from kubeproof.conformance.run.gaps import GapKind
from kubeproof.conformance.run.properties import list_violated
from kubeproof.conformance.run.verdict import Verdict

if TYPE_CHECKING:
    from kubeproof.conformance.report.pictures import Picture

AFTER_REPRODUCTION = "next: after a fix, repeat the command that has saved this file, since a replay uses the saved inputs"
AFTER_MISMATCH = (
    "next: the replay gives another event than the file expects, so the code or the file has changed since it was saved; "
    "if you have fixed the bug, search again for others"
)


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
    def heading(self) -> Heading:
        if self.result.verdict is Verdict.HOLDS and self.reproduced:
            return Heading.REPRODUCED
        if self.result.verdict is Verdict.VIOLATED and are_hazards(self.result.subject, list_violated(self.result)):
            return Heading.FAILING_HAZARD
        return super().heading

    def state_claim(self) -> str:
        if found := self.reproduced:
            noun = "hazard" if are_hazards(self.result.subject, [found.property]) else "violation"
            return f"every event is as recorded, and the {noun} occurs again: {found.property}: {found.message}"
        return "every event is as recorded"

    def _advise_on_real_replay(self) -> str:
        if self.result.verdict is Verdict.VIOLATED:
            return "next: the real components behave as the search has predicted, so protect your workloads against this"
        if self.result.verdict is Verdict.HOLDS:
            return "next: real Kubernetes does not behave as the file says; unless you have edited it, report that to kubeproof"
        if any(gap.kind is GapKind.LIMIT for gap in self.result.gaps):
            return "next: raise that limit"
        if self.details.attempts:
            return "next: a real replay depends on timing, so repeat it, on an idle machine if you can"
        return "next: without --real, `kubeproof replay` repeats the steps on kubeproof's model"

    def advise(self) -> str:
        if self.details.attempts is not UNSET:
            return self._advise_on_real_replay()
        if self.result.verdict is Verdict.HOLDS and self.reproduced:
            return self.reproduced.advice or AFTER_REPRODUCTION
        if self.result.verdict is Verdict.VIOLATED and self.result.property == self.result.kind:
            return AFTER_MISMATCH
        if self.result.verdict is Verdict.VIOLATED and not self.violations:  # It is a recording, and was only checked.
            return f"next: `kubeproof check {quote(self.result.subject)}` also says what to do"
        return super().advise()

    def format_evidence(self) -> Iterator[str]:
        if self.result.verdict is Verdict.HOLDS:
            yield from detail([item.what for item in get_evidence(self.result)], "step", self.details.steps or None)
        else:
            yield from super().format_evidence()

    def state_opening(self) -> str:
        if self.heading is Heading.REPRODUCED and (found := self.reproduced):
            noun = "hazard" if are_hazards(self.result.subject, [found.property]) else "violation"
            return f"Every event is as recorded, and the {noun} occurs again: {found.property}"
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
