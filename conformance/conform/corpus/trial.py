"""Runs cases on the component under test, and repeats those that differ from the reference.

A real program has races, so a single run that differs proves nothing. A case that has not agreed runs twice more, each time on
another control plane. It agrees if any run does, and fails if none does and two differ in the same place.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from kubeproof.conformance.conform.corpus.recorder import Unrecorded
from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Recording
from kubeproof.conformance.systems.kubernetes.corpus.comparing import Difference, compare_with_reference
from kubeproof.impl.release import Release

REPETITIONS = 2
Record = Callable[[Sequence[Case]], Iterable[Recording | Unrecorded]]
"""Runs cases on one program. A case that is given twice runs twice."""


class Deviation(NamedTuple):
    """A run with its first difference from the reference."""

    recording: Recording
    difference: Difference


@dataclass
class Runs:
    """What one program has done in all runs of a case."""

    case: Case
    agrees: bool = False
    deviations: list[Deviation] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)
    """Why runs were not recorded."""

    @property
    def is_recorded(self) -> bool:
        """Whether some run was compared."""
        return self.agrees or bool(self.deviations)

    @property
    def failure(self) -> Deviation | None:
        """The difference that has recurred, if no run agrees."""
        places = Counter(deviation.difference.place for deviation in self.deviations)
        recurring = (deviation for deviation in self.deviations if places[deviation.difference.place] > 1)
        return None if self.agrees else next(recurring, None)

    def explains(self, difference: Difference) -> bool:
        """Whether a run has this difference, too, or has left the reference before it, so that it says nothing about it."""
        return any(own.place == difference.place or own.step < difference.step for _recording, own in self.deviations)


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

    def run(self, cases: Sequence[Case]) -> None:
        """Run each case once more."""
        for result in self._record(cases) if cases else ():
            case = result.case if isinstance(result, Unrecorded) else Case(result.name, result.family, result.steps)
            runs = self.runs.setdefault((case.family, case.name), Runs(case))
            if isinstance(result, Unrecorded):
                runs.problems.append(result.reason)
            elif difference := compare_with_reference(result, self._release):
                runs.deviations.append(Deviation(result, difference))
            else:
                runs.agrees = True

    def repeat(self) -> None:
        """Run the cases again that have not agreed."""
        self.run([runs.case for runs in self if not runs.agrees] * REPETITIONS)
