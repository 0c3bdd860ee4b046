"""Runs cases on the component under test, and repeats those that differ from the reference.

A real program has races, so a single run that differs proves nothing. A case that has not passed runs twice more, each time on
another control plane. It passes if any run does, and fails if none does and two differ in the same place (excuses.py).

A case that crashes the program takes its whole batch with it. Those cases are repeated apart from each other, so that only the
culprit stays without a verdict.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from kubeproof.conformance.conform.corpus.recorder import Loss, Throttled, Unrecorded
from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Recording
from kubeproof.conformance.systems.kubernetes.corpus.comparing import WORK, Difference, compare, compare_with_reference
from kubeproof.conformance.systems.kubernetes.corpus.families import FAMILIES
from kubeproof.conformance.systems.kubernetes.corpus.reference import WRITES_MAX, ReferenceRun, play
from kubeproof.impl.client.process import Unrest
from kubeproof.impl.release import Release

REPETITIONS = 2
FEW_WRITES = WRITES_MAX // 3
"""If the reference needs no more in a step, a correct program stays below the limit, even with further updates of statuses."""


class Record(Protocol):
    """`record_cases` for one program."""

    def __call__(self, cases: Sequence[Case], /, *, isolates: bool) -> Iterable[Recording | Unrecorded]:
        """Run cases. One that is given twice runs twice."""


class Deviation:
    """A run with all its differences from the reference. Unless it `is_complete`, it may have others."""

    def __init__(self, recording: Recording, differences: list[Difference], *, is_complete: bool) -> None:
        self.recording = recording
        self.differences = differences
        self.is_complete = is_complete
        self.fingerprints = {(difference.step, difference.target): difference.fingerprint for difference in differences}


@dataclass
class Runs:
    """What one program has done in all runs of a case."""

    case: Case
    agreements: int = 0
    deviations: list[Deviation] = field(default_factory=list)
    problems: list[Unrecorded] = field(default_factory=list)

    @property
    def agrees(self) -> bool:
        """Whether some run agrees with the reference."""
        return self.agreements > 0

    @property
    def is_recorded(self) -> bool:
        """Whether some run was compared."""
        return self.agrees or bool(self.deviations)

    @property
    def has_lost_batch(self) -> bool:
        """Whether the program has exited, or has not come to rest, in some run."""
        return any(problem.loss is Loss.BATCH for problem in self.problems)

    @property
    def is_complete(self) -> bool:
        """Whether some run was compared to its end."""
        return self.agrees or any(run.is_complete for run in self.deviations)

    def list_fingerprints(self, difference: Difference) -> list[str]:
        """Return how the runs have differed in the step, the object and the field of a difference."""
        where = difference.step, difference.target
        return [run.fingerprints[where] for run in self.deviations if where in run.fingerprints]

    def varies(self, difference: Difference) -> bool:
        """Whether each of several runs has had another value there, such as a random one."""
        values = {*self.list_fingerprints(difference)}
        return difference.has_value and len(values) == self.agreements + len(self.deviations) > 1


class Trial:
    """The `runs` of each case on a program so far. Its methods raise LimitReached and WorkerLost."""

    def __init__(self, record: Record, release: Release) -> None:
        self.runs: dict[tuple[str, str], Runs] = {}
        self._record = record
        self._release = release

    def __iter__(self) -> Iterator[Runs]:
        return (self.runs[key] for key in sorted(self.runs))

    def find(self, case: Case) -> Runs:
        """Return the runs of a case, which may be none."""
        return self.runs.get((case.family, case.name)) or Runs(case)

    def run(self, cases: Sequence[Case], *, isolates: bool = False) -> None:
        """Run each case once more."""
        for result in self._record(cases, isolates=isolates) if cases else ():
            case = result.case if isinstance(result, Unrecorded) else Case(result.name, result.family, result.steps)
            runs = self.runs.setdefault((case.family, case.name), Runs(case))
            if isinstance(result, Unrecorded):
                runs.problems.append(result)
            else:
                self._compare(result, runs)

    def repeat(self, pending: Sequence[Runs]) -> None:
        """Run some cases again, unless the program has never started."""
        if all(not runs.is_recorded and runs.problems[-1].loss is Loss.NO_START for runs in self):
            return
        suspects = [runs.case for runs in pending if runs.has_lost_batch]
        self.run([runs.case for runs in pending if not runs.has_lost_batch] * REPETITIONS)
        self.run(suspects * REPETITIONS, isolates=True)

    def _compare(self, recording: Recording, runs: Runs) -> None:
        try:
            differences = compare_with_reference(recording, self._release)
        except LimitReached as reached:  # It concerns only this case.
            runs.problems.append(Unrecorded(runs.case, str(reached), Loss.TOO_MANY_WRITES))
            return
        problem = ""
        if differences and differences[-1].subject == WORK:
            problem = f"the reference does not come to rest in step {differences[-1].step}"
            differences = differences[:-1]
        # The refusals may have stopped a program that spins at the right state, or kept a correct one from its work.
        if isinstance(recording, Throttled):
            problem = f"its objects were written more than {WRITES_MAX} times in one step"
            if differences and not _has_few_writes(runs.case, self._release):
                differences = []
        if problem:
            runs.problems.append(Unrecorded(runs.case, problem, Loss.TOO_MANY_WRITES))
        if differences:
            runs.deviations.append(Deviation(recording, differences, is_complete=not problem))
        elif not problem:
            runs.agreements += 1


def has_acted(runs: Runs, release: Release) -> bool:
    """Whether a program has done anything in a case: a run differs from that of a cluster without it."""
    case = runs.case
    family = FAMILIES[case.family]
    without = family._replace(components=family.controllers if family.has_scheduler else ())
    try:
        if runs.agrees:
            return any(compare(case, ReferenceRun(without, release).play(case), play(case, release)))
        recording = runs.deviations[0].recording
        idle = ReferenceRun(without, release, clock=recording.clock, namespace=recording.namespace)
        return any(compare(case, idle.play(case), recording.observations))
    except Unrest:  # A run may have agreed with another order of ties than this one.
        return True


def _has_few_writes(case: Case, release: Release) -> bool:
    run = ReferenceRun(FAMILIES[case.family], release)
    try:
        return all(len(observation.answers) + len(run.writes) <= FEW_WRITES for observation in run.play(case))
    except Unrest:
        return False
