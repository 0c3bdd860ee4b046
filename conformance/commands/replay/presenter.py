"""Presents the result of `kubeproof replay`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from kubeproof.conformance.report.fields import get_evidence, get_line
from kubeproof.conformance.report.lines import detail
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.details.evidence import Evidence, PropertyViolation
from kubeproof.conformance.run.details.replay import ReplayDetails
from kubeproof.conformance.run.verdict import Verdict

if TYPE_CHECKING:
    from kubeproof.conformance.report.pictures import Picture


class ReplayPresenter(Presenter[ReplayDetails]):
    """The reproduction of a Run."""

    @property
    def violations(self) -> Sequence[PropertyViolation]:
        return self.details.violations or ()

    def state_claim(self) -> str:
        """For a counterexample, `holds` alone could be read as "the bug is fixed"."""
        if violation := self.details.reproduced or next(iter(self.violations), None):
            return f"every event is as recorded, and the violation occurs again: {violation.property}: {violation.message}"
        return "every event is as recorded"

    def advise(self) -> str:
        if self.details.reproduced and self.result.verdict is not Verdict.UNKNOWN:
            return self.details.reproduced.advice or ""
        return super().advise()

    def format_evidence(self) -> Iterator[str]:
        if self.result.verdict is Verdict.HOLDS:
            yield from detail([item.what for item in get_evidence(self.result)], "step", self.details.steps or None)
        else:
            yield from super().format_evidence()

    def draw(self, steps: Sequence[Evidence]) -> Picture:
        from kubeproof.conformance.report.pictures import draw_run, is_drawable

        if is_drawable(self.result.subject):
            return draw_run(self.result.subject, steps, get_line(self.result))
        return super().draw(steps)
