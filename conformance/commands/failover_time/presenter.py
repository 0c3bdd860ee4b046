"""Formats the result of `kubeproof failover-time`, for the terminal and the HTML page.

The table has a row for each way in which a leader can fail, such as a crash or a partition. It says how long there is no leader
afterwards, and whether two can be active at the same time. systems/election/failover_time.py computes these times.
"""

from __future__ import annotations

from collections.abc import Iterator

from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import indent
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.details.timing import UNAVOIDABLE, TimingDetails
from kubeproof.conformance.run.verdict import Verdict


class TimingPresenter(Presenter[TimingDetails]):
    """The timers of a leader election."""

    hidden_figures = ("outage_survived",)

    @property
    def heading(self) -> Heading:
        may_stay_leaderless = any(times.may_be_permanent for times in self.details.failures.values())
        return Heading.HAZARD if self.result.verdict is Verdict.HOLDS and may_stay_leaderless else super().heading

    def list_work(self, *, has_statistics: bool) -> Iterator[str]:
        yield "lease duration/renew deadline/retry period"
        yield from super().list_work(has_statistics=has_statistics)

    def advise_on_violation(self) -> str:
        """Each further second of the lease delays the next leader by one. No lease helps against a pause."""
        components = self.details.components.values()
        overlap = max(
            times.together or 0 for failures in components for name, times in failures.items() if name not in UNAVOIDABLE
        )
        return f"next: raise --leader-elect-lease-duration by {int(overlap) + 1} s, which makes a failover that much slower"

    def format_text(self) -> list[str]:
        return [*super().format_text(), *indent(self.format_block())]

    def format_block(self) -> list[str]:
        rows = []
        for component, failures in self.details.components.items():
            rows.append((component, "without a leader", "two leaders"))
            for name, times in failures.items():
                together = "no" if times.together is None else f"for up to {times.together:g} s"
                alone = "permanent" if times.may_be_permanent else f"{times.first:g} to {times.last:g} s"
                rows.append((f"  {name}", alone, together))
        outage = f"the leader survives an outage of the API server that is shorter than {self.details.outage_survived:g} s"
        lines = [*tabulate(rows), outage]
        if any(times.may_be_permanent for times in self.details.failures.values()):
            lines.append(
                "restarting the Lease's holder ends a permanent outage; with --renew 4s --retry 1s, it survives one lost write"
            )
        return lines
