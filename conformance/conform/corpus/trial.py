"""Runs cases on the component under test, and repeats those that differ from the reference.

A real program has races, so a single run that differs proves nothing. A case that has not agreed runs twice more, each time on
another control plane. It agrees if any run does, and fails if none does and two differ in the same place.

A case that crashes the program takes its whole batch with it. Those cases are repeated apart from each other, so that only the
culprit stays without a verdict.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, Protocol

from kubeproof.conformance.conform.corpus.recorder import Loss, Throttled, Unrecorded
from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Recording
from kubeproof.conformance.systems.kubernetes.corpus.comparing import Difference, compare, compare_with_reference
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


class Deviation(NamedTuple):
    """A run with its first difference from the reference."""

    recording: Recording
    difference: Difference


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
    def failure(self) -> Deviation | None:
        """The difference that has recurred, if no run agrees."""
        places = Counter(deviation.difference.place for deviation in self.deviations)
        recurring = (deviation for deviation in self.deviations if places[deviation.difference.place] > 1)
        return None if self.agrees else next(recurring, None)

    def list_variants(self, difference: Difference) -> list[str]:
        """Return how the runs have differed in the place of a difference, in its step or before."""
        own = (deviation.difference for deviation in self.deviations)
        return sorted({first.variant for first in own if first.place == difference.place and first.step <= difference.step})

    def explains(self, difference: Difference, variants: Sequence[str]) -> bool:
        """Whether a run has one of these variants of a difference, or all have left the reference before it.

        If both programs have other values in each run, such as random ones, the place is enough.
        """
        shared = self.list_variants(difference)
        if not {*shared}.isdisjoint(variants) or (len(shared) > 1 and len(variants) > 1):
            return True
        own = [deviation.difference for deviation in self.deviations]
        return bool(own) and not self.agrees and all(first.step < difference.step for first in own)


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
            difference = compare_with_reference(recording, self._release)
        except LimitReached as reached:  # It concerns only this case.
            runs.problems.append(Unrecorded(runs.case, str(reached), Loss.TOO_MANY_WRITES))
            return
        # The refusals may have stopped a program that spins at the right state, or kept a correct one from its work.
        if isinstance(recording, Throttled) and not (difference and _has_few_writes(runs.case, self._release)):
            reason = f"its objects were written more than {WRITES_MAX} times in one step"
            runs.problems.append(Unrecorded(runs.case, reason, Loss.TOO_MANY_WRITES))
        elif difference:
            runs.deviations.append(Deviation(recording, difference))
        else:
            runs.agreements += 1


def needs_program(case: Case, release: Release) -> bool:
    """Whether a program that does nothing would differ from the reference in a case."""
    family = FAMILIES[case.family]
    idle = ReferenceRun(family._replace(components=family.controllers if family.has_scheduler else ()), release)
    try:
        return compare(case, play(case, release), idle.play(case)) is not None
    except Unrest:  # A run may have agreed with another order of ties than this one.
        return True


def _has_few_writes(case: Case, release: Release) -> bool:
    run = ReferenceRun(FAMILIES[case.family], release)
    try:
        return all(len(observation.answers) + len(run.writes) <= FEW_WRITES for observation in run.play(case))
    except Unrest:
        return False
