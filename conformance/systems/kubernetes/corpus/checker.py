"""Checks recordings of cases against the reference, for `kubeproof check` and the main job."""

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.reading.format import Conclusion
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Recording
from kubeproof.conformance.systems.kubernetes.corpus.comparing import Difference, compare_with_reference
from kubeproof.conformance.systems.kubernetes.corpus.wording import describe_case
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import MISSING, Described
from kubeproof.conformance.systems.kubernetes.recorded_responses.comparing import Agreement, ComparingChecker, Mismatch
from kubeproof.impl.release import Release

SAME_OUTCOMES = Agreement("same_outcomes", "After each step of a case, the objects and Events are those of the reference.")


class CaseMismatch(Mismatch):
    """A difference of a case, with the steps that lead to it."""

    def __init__(self, line: int, case: Case, difference: Difference) -> None:
        step, subject, field, *values = difference.conceal()
        if "/" in subject and not field:
            expected, seen = (MISSING if value is None else Described("this object") for value in values)
        else:
            expected, seen = (MISSING if value is None else value for value in values)
        place = CheckDetails(case=case.name, step=step, field=difference.place)
        super().__init__(SAME_OUTCOMES, line, (f"case {case.name}", f"step {step}", difference.target), place, expected, seen)
        self._case = Case(case.name, case.family, case.steps[: step + 1])

    def details(self, path: str) -> CheckDetails:
        """Return the details for the result."""
        details = super().details(path)
        details.evidence = [*(details.evidence or ()), *(Evidence(None, None, line) for line in describe_case(self._case))]
        return details


class CorpusChecker(ComparingChecker):
    """Runs each case on a new reference. `events` counts the cases that agree."""

    def __init__(self, release: Release, limits: Limits) -> None:
        super().__init__(SAME_OUTCOMES, "the trace has no case with an object")
        self.release = release
        self._limits = limits
        self._gaps: list[Gap] = []

    def take(self, line: int, recording: Recording) -> None:
        """Check one case. Raises Mismatch and LimitReached."""
        self._limits.check()  # A case takes as long as thousands of lines of other traces.
        try:
            differences = compare_with_reference(recording, self.release)
        except LimitReached as reached:  # It concerns only this case, and a later one may still differ.
            self._gaps.append(Gap(GapKind.LIMIT, f"line {line}: case {recording.name}: {reached}", limit=reached.limit))
            return
        if differences:
            raise CaseMismatch(line, recording, differences[0])
        self.has_compared |= any(observation.changes for observation in recording.observations)
        self.events += 1

    def conclude(self) -> Conclusion:
        """Return the gaps of the cases that were too large."""
        return Conclusion((), [], self._gaps, ())
