"""Formats the result of `kubeproof failover --lease`, for the terminal and the HTML page.

The table has a row for each way in which a leader can fail, such as a crash or a partition. It says how long there is no leader
afterwards, and whether two can be active at the same time. systems/election/failover_time.py computes these times.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from kubeproof.conformance.report.diagnosis import Fix, Note, Problem, Table, make_table
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.results.details.timing import (
    CLAUSES,
    ONE_LEADER,
    UNAVOIDABLE,
    FailoverTimes,
    TimingDetails,
    list_unsafe,
    state_condition,
)
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import join_with_and

LONGER_FAILOVER = "a failover then takes that much longer"
DEFAULT_TIMERS = "these timers are the defaults of Kubernetes, which do not rule this out"
DESPITE_FIX = "a long enough pause of the leader causes this with any timers, so the fix does not cover pauses"


@dataclass
class TimingPresenter(Presenter[TimingDetails]):
    """The timers of a leader election."""

    has_default_timers: bool = False

    template = "commands/election_timers/section.html"
    hidden_figures = ("outage_survived",)
    unavoidable = UNAVOIDABLE
    clauses = CLAUSES

    @property
    def heading(self) -> Heading:
        may_stay_leaderless = any(times.may_be_permanent for times in self.details.failures.values())
        return Heading.HAZARD if self.result.verdict is Verdict.HOLDS and may_stay_leaderless else super().heading

    def list_counts(self) -> Iterator[str]:
        yield self.page_title

    def list_problems(self) -> Iterator[Problem]:
        yield from super().list_problems()
        if not self.details.outage_survived:
            sentence = "even the shortest outage of the API server can cost the leader its Lease"
            yield Problem(Heading.WARNING, sentence, fixes=(Fix("raise the renew deadline, or shorten the retry period"),))
        if permanent := [name for name, times in self.details.failures.items() if times.may_be_permanent]:
            prevention = "shorten the renew deadline and the retry period, as with --renew 4s --retry 1s"
            yield Problem(
                Heading.HAZARD,
                f"the time without a leader may never end {state_condition(permanent)}",
                why=("the successor that the API server has chosen does not retry in time, and no lease duration changes that",),
                fixes=(Fix(prevention), Fix("end such an outage by restarting the process that the Lease names")),
            )

    def describe_violations(self) -> Iterator[Problem]:
        """Each further second of the lease delays the next leader by one. No lease helps against a pause."""
        components = self.details.components
        unsafe = {component: names for component, failures in components.items() if (names := list_unsafe(failures))}
        overlap = max(components[component][name].together or 0 for component, names in unsafe.items() for name in names)
        causes = [
            f"{state_condition(names)}, {component} keeps working after its Lease has expired and its successor has started"
            for component, names in unsafe.items()
        ]
        yield Problem(
            Heading.VIOLATED,
            f"{join_with_and(unsafe)} can have two active leaders",
            ids=(ONE_LEADER,),
            why=(*causes, DEFAULT_TIMERS, DESPITE_FIX) if self.has_default_timers else (*causes, DESPITE_FIX),
            fixes=(Fix(f"raise --leader-elect-lease-duration by {int(overlap) + 1} s", drawback=LONGER_FAILOVER),),
        )

    def list_tables(self) -> Iterator[Table]:
        for component, failures in self.details.components.items():
            rows = [(CLAUSES[name], *self.format_times(times)) for name, times in failures.items()]
            yield make_table([(component, "time without a leader", "two active leaders"), *rows])

    def list_passed(self) -> Iterator[str]:
        if safe := [component for component, failures in self.details.components.items() if not list_unsafe(failures)]:
            yield f"{join_with_and(safe)} can have two active leaders only if one of them is paused"
        if survived := self.details.outage_survived:
            yield f"the leader keeps its Lease if the API server is down for less than {survived:g} s"

    def list_scope(self) -> Iterator[str]:
        unavoidable = state_condition(name for name in UNAVOIDABLE if name in self.details.failures)
        yield f"{unavoidable}, no timers can prevent two leaders, so the check does not fail for that"

    def list_notes(self) -> Iterator[Note]:
        margins = self.details.fencing_margins
        yield Note("late writes of a former leader", tuple(_describe_fencing(name, margin) for name, margin in margins.items()))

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


def _describe_fencing(component: str, margin: float) -> str:
    """Say what a Lease does against the late writes of a former leader."""
    if margin > 0:
        return (
            f"a request of {component} that takes less than {margin:g} s is applied before a successor takes over, "
            "unless the leader is paused or releases its Lease"
        )
    late = f"a write can be sent {abs(margin):g} s after the takeover, and is applied later still"
    return f"the Lease does not fence {component}: even without a pause, {late}"
