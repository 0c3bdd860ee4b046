"""Decides which differences of a case the user's file of `--accepted` or a baseline excuses, and what is left.

An excuse covers one value in one field of one object, after one step of one case. So it hides nothing else in that case, and
nothing in a case that agreed when the excuse was made. Only a value that is another in each run, such as a random one, is
excused whatever it is. So is a confidential one by a key, which must not tell what it is.
"""

import re
from collections.abc import Collection, Iterable, Iterator
from typing import NamedTuple

from kubeproof.conformance.conform.corpus.trial import Deviation, Runs
from kubeproof.conformance.run.settings.acceptance import note_tested
from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Recording
from kubeproof.conformance.systems.kubernetes.corpus.checker import SAME_OUTCOMES
from kubeproof.conformance.systems.kubernetes.corpus.comparing import Difference

ANY_VALUE = "any value"
_UP_TO_STEP = re.compile(r".*? step \d+ ")


class Failure(NamedTuple):
    """A run with its first difference that has no excuse and has recurred."""

    recording: Recording
    difference: Difference


class Examination(NamedTuple):
    """The `runs` of a case on the program and on the `baseline`, with the keys that the user has `accepted`."""

    runs: Runs
    baseline: Runs
    accepted: Collection[str]

    def find_excused_run(self) -> Deviation | None:
        """Return a run that was compared to its end, and has only excused differences."""
        return next((run for run in self.runs.deviations if run.is_complete and not self.list_unexcused(run)), None)

    def has_passed(self) -> bool:
        """Whether some run agrees with the reference, at least apart from excused differences."""
        return self.runs.agrees or self.find_excused_run() is not None

    def find_failure(self) -> Failure | None:
        """Return the first difference without an excuse whose place differs in two runs, unless the case has passed."""
        if self.has_passed():
            return None
        unexcused = [*map(self.list_unexcused, self.runs.deviations)]
        places = [{difference.place for difference in differences} for differences in unexcused]
        for run, differences in zip(self.runs.deviations, unexcused, strict=True):
            for difference in differences:
                if sum(difference.place in of_run for of_run in places) > 1:
                    return Failure(run.recording, difference)
        return None

    def list_unexcused(self, run: Deviation) -> list[Difference]:
        """Return the differences of a run that neither the file nor the baseline has."""
        return [each for each in run.differences if not (self.is_accepted(each) or self.is_shared(each))]

    def is_accepted(self, difference: Difference) -> bool:
        """Whether the user's file has a difference."""
        return any(key in self.accepted for key in self._list_keys(difference))

    def is_shared(self, difference: Difference) -> bool:
        """Whether the baseline has the same difference, or both programs have another value there in each run."""
        if difference.fingerprint in self.baseline.list_fingerprints(difference):
            return True
        return self.baseline.varies(difference) and self.runs.varies(difference)

    def choose_key(self, difference: Difference) -> str:
        """Return the key that accepts a difference. A new one has its values, unless these vary."""
        keys = [*self._list_keys(difference)]
        new = keys[-1] if self.runs.varies(difference) else keys[0]
        return next((key for key in keys if key in self.accepted), new)

    def _list_keys(self, difference: Difference) -> Iterator[str]:
        start = _begin_key(self.runs.case, difference)
        yield start + difference.conceal().fingerprint
        if difference.has_value:
            yield start + ANY_VALUE


def list_wide_keys(case: Case, difference: Difference) -> tuple[str, str]:
    """Return the keys for a difference in older files. They name no case, and so would accept it in the whole family."""
    start = f"{SAME_OUTCOMES.id}: {case.family} {difference.place}"
    return start, f"{start} {difference.variant}"


def note_tested_keys(decided: Iterable[Examination]) -> None:
    """Note the keys of the steps that these cases have. The file of a failed case may lack the later steps.

    A case with excused differences runs only once. So it cannot show the other values that a race leaves in the same fields.
    """
    untested: dict[str, tuple[str, ...]] = {}
    for examination in decided:
        case = examination.runs.case
        excused = examination.find_excused_run()
        fields = tuple(_begin_key(case, difference) for difference in excused.differences) if excused else ()
        untested |= {_name_step(case, step): fields for step in range(len(case.steps))}

    def is_tested(key: str) -> bool:
        step = _UP_TO_STEP.match(key)
        return step is not None and step[0] in untested and not key.startswith(untested[step[0]])

    note_tested(is_tested)


def name_case(case: Case) -> str:
    """Return what tells a case from all others of its corpus or file."""
    return f"{case.family}/{case.name}"


def _name_step(case: Case, step: int) -> str:
    return f"{SAME_OUTCOMES.id}: case {name_case(case)} step {step} "


def _begin_key(case: Case, difference: Difference) -> str:
    return f"{_name_step(case, difference.step)}{difference.target} "
