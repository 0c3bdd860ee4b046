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
from kubeproof.conformance.run.details.timing import CLAUSES, UNAVOIDABLE, FailoverTimes, TimingDetails, state_condition
from kubeproof.conformance.run.verdict import Verdict


class TimingPresenter(Presenter[TimingDetails]):
    """The timers of a leader election."""

    template = "commands/failover_time/section.html"
    hidden_figures = ("outage_survived",)
    unavoidable = UNAVOIDABLE
    clauses = CLAUSES

    @property
    def heading(self) -> Heading:
        may_stay_leaderless = any(times.may_be_permanent for times in self.details.failures.values())
        return Heading.HAZARD if self.result.verdict is Verdict.HOLDS and may_stay_leaderless else super().heading

    def list_work(self, *, has_statistics: bool) -> Iterator[str]:
        yield "timers of a leader election"
        yield from super().list_work(has_statistics=has_statistics)

    def state_outcome(self) -> str:
        """The only property needs no id."""
        return self.result.message

    def advise_on_violation(self) -> str:
        """Each further second of the lease delays the next leader by one. No lease helps against a pause."""
        components = self.details.components.values()
        overlap = max(
            times.together or 0 for failures in components for name, times in failures.items() if name not in UNAVOIDABLE
        )
        return (
            f"next: raise --leader-elect-lease-duration by {int(overlap) + 1} s, so that the old leader stops before a new one "
            "starts; a failover then takes that much longer"
        )

    def format_text(self) -> list[str]:
        rows = []
        for component, failures in self.details.components.items():
            rows.append((component, "time without a leader", "two active leaders"))
            rows += [(f"  {CLAUSES[name]}", *self.format_times(times)) for name, times in failures.items()]
        return [*super().format_text(), *indent([*tabulate(rows), *self.list_remarks()])]

    @staticmethod
    def format_times(times: FailoverTimes) -> tuple[str, str]:
        """Return for how long there is no leader, and for how long there are two."""
        alone = "possibly permanent" if times.may_be_permanent else f"{times.first:g} to {times.last:g} s"
        if times.together is None:
            return alone, "no"
        return alone, f"for up to {times.together:g} s" if times.together else "for an instant"

    def find_longest(self) -> float:
        """Return the seconds that fill a bar on the page."""
        return max((times.last for failures in self.details.components.values() for times in failures.values()), default=0) or 1

    def list_remarks(self) -> list[str]:
        """Return the sentences below the table."""
        lines = []
        if self.result.verdict is Verdict.VIOLATED:  # Otherwise the message says so.
            unavoidable = state_condition(name for name in UNAVOIDABLE if name in self.details.failures)
            lines.append(f"{unavoidable}, two leaders are possible with any timers, so that is not counted as a violation")
        lines += [_describe_fencing(component, margin) for component, margin in self.details.fencing_margins.items()]
        if survived := self.details.outage_survived:
            lines.append(f"the leader keeps its Lease if the API server is down for less than {survived:g} s")
        else:
            lines.append("even the shortest outage of the API server can cost the leader its Lease")
        if any(times.may_be_permanent for times in self.details.failures.values()):
            lines.append(
                "to end a permanent outage, restart the process that the Lease names; with a shorter renew deadline and retry "
                "period, such as --renew 4s --retry 1s, a successor retries one lost update in time, whatever the lease duration"
            )
        return lines


def _describe_fencing(component: str, margin: float) -> str:
    """Say what a Lease does against the late writes of a former leader."""
    if margin > 0:
        return f"the Lease fences the requests of {component} that take less than {margin:g} s, except after a pause or a release"
    late = f"a write can be sent {abs(margin):g} s after the takeover, and is applied later still"
    return f"the Lease does not fence {component}: even without a pause, {late}"
