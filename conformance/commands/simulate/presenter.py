"""Presents the result of `kubeproof simulate`."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from dataclasses import dataclass

from kubeproof.conformance.report.lines import keep_whole
from kubeproof.conformance.report.opening import point_to_help
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.details.simulation import SimulationDetails
from kubeproof.conformance.run.verdict import Verdict

MISSED = "          this run did not expose the injected bug; other seeds or faults may: try --seeds 100, and --faults"


@dataclass
class SimulationPresenter(Presenter[SimulationDetails]):
    """The run of one seed."""

    hunts_bug: bool = False
    """Whether this is the only run with which the user tries to expose an injected bug."""

    @property
    def run(self) -> str | None:
        return self.details.run or None

    def list_work(self, *, has_statistics: bool) -> Iterator[str]:
        if self.details.bugs:
            yield f"injected bug {' and '.join(self.details.bugs)}"
        if self.details.faults:
            yield f"faults {','.join(self.details.faults)}"
        yield from super().list_work(has_statistics=has_statistics)

    def advise_on_violation(self) -> str:
        if self.details.spec:
            step = "strengthen a guard of the specification, or correct the property"
            return f"next: {step}; `kubeproof prove` finds the shortest run"
        step = "with --bug or an unsafe setting this is expected, otherwise report the seed to kubeproof"
        return f"next: {step}; {point_to_help(self.result)}"

    def format_evidence(self) -> Iterator[str]:
        yield from super().format_evidence()
        if not self.run or self.result.verdict is not Verdict.VIOLATED:
            return
        words = ["replay", self.run]
        if self.details.spec:
            words = ["check", self.run, "--spec", self.details.spec]
        yield keep_whole(f"replay: kubeproof {shlex.join(words)}")

    def format_text(self) -> list[str]:
        lines = super().format_text()
        if self.hunts_bug and self.result.verdict is Verdict.HOLDS:
            lines.append(MISSED)
        return lines
