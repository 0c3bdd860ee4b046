"""The fields of a result of `kubeproof conform elector`, which tests an implementation of leader election."""

from msgspec import Struct

from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.check import TimelineLane, TimelineMark
from kubeproof.conformance.run.results.details.evidence import FailedGuard


class ElectorFinding(Struct):
    """One cause or hazard, with the test that shows it best."""

    id: str
    """The id of the cause, or that of the hazard, which `--forbid` takes."""
    title: str
    """What is wrong in general."""
    properties: list[str]
    """The guarantees that it violates."""
    guard: FailedGuard | None
    """The guard of the specification that forbids the example; null if that has no leader, or follows a deletion."""
    tests: list[str]
    """All tests in which it has occurred, the example first."""
    message: str
    """What is wrong in the example."""
    timeline: list[str]
    """The events of the example, each with its time."""
    two_leaders_s: float
    """For how long the example has two leaders within its timeline."""
    no_leader_s: float
    """For how long it has none, if it violates `a_candidate_leads`."""
    fix: str
    """What to change in the elector; empty for a hazard."""
    replay: str
    """The command that runs the example alone."""
    run: str | None
    """The path of the example's Run, if Runs were saved."""
    report: str
    """A text in Markdown for the maintainers of the elector."""
    report_file: str | None
    """The path of that text, if it was saved."""
    lanes: list[TimelineLane] = []
    """The example on a time axis: who acts as leader, who holds the lock, and the faults."""
    line: int | None = None
    """The line of the example's Run at which it goes wrong."""

    def describe_effect(self) -> str:
        """Return for how long the example has two leaders or none, or "" if it has neither."""
        if round(self.two_leaders_s, 1):
            return f"two leaders for {self.two_leaders_s:.1f} s"
        if self.no_leader_s:
            return f"no leader for {self.no_leader_s:.1f} s"
        return ""


class ElectorTest(Struct):
    """One test of an elector."""

    name: str
    """The name that `--only` matches."""
    verdict: str
    """`holds`, `violated`, `unknown`, or `hazard` if it has only hazards."""
    message: str
    """Why it does not hold, or the ids of its hazards."""
    run: str | None
    """The path of its Run, if Runs were saved."""


class ElectorExample(Struct):
    """One test, which shows how the elector behaves."""

    test: str
    """Its name."""
    lanes: list[TimelineLane]
    """The test on a time axis: who acts as leader, who holds the lock, and the faults."""

    def list_changes(self) -> list[TimelineMark]:
        """Return the faults and the changes of leader in their order. Of a fault that repeats, only the first is kept."""
        marks = [mark for lane in self.lanes for mark in lane.marks if mark.kind in ("fault", "leader")]
        changes: list[TimelineMark] = []
        for mark in sorted(marks, key=lambda mark: (mark.time, mark.line)):
            if mark.kind == "leader" or all(mark.what != earlier.what for earlier in changes):
                changes.append(mark)
        return changes


class ElectorDetails(Details):
    """The result of `kubeproof conform elector`."""

    tests: int
    """How many tests have run."""
    lock: str | None
    """The kind of the lock; null if the driver has acquired none."""
    timers: dict[str, int]
    """The seconds of `lease`, `renew` and `retry`."""
    violations: list[ElectorFinding]
    """One for each cause, and for each forbidden hazard."""
    hazards: list[ElectorFinding]
    """One for each other hazard that has occurred."""
    results: list[ElectorTest]
    """The tests, by name."""
    processor_s: float
    """The processor time of kubeproof's own process."""
    example: ElectorExample | None = None
    """The test that the page draws if no finding has a timeline."""
