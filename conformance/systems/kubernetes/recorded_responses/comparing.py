"""Base classes for the checkers that compare a recording of a real Kubernetes component with the reference.

The checkers of the API server, the scheduler and the controllers each have one property: that both sides agree. `Mismatch`
reports a difference with its line, its place, and the value of each side. `ComparingChecker` lets the property hold only if
something was actually compared, so that an empty recording cannot pass.
"""

from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.conformance.run.reading.format import Named, Rejected, TraceFinding
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import format_compared_value

MODEL = "kubeproof's model of Kubernetes"
"""What messages call the reference."""


class Agreement(NamedTuple):
    """The property that a recording agrees with the reference."""

    id: str
    sentence: str


class Mismatch(Rejected):
    """A recorded value that differs from the reference's. `where` locates it in the message, and `place` in the JSON result."""

    def __init__(
        self, same: Agreement, line: int, where: Iterable[str], place: CheckDetails, expected: object, seen: object
    ) -> None:
        self._line = line
        ours, theirs = (shortened(format_compared_value(value)) for value in (expected, seen))
        self._facts = place | CheckDetails(line=line, expected=ours, seen=theirs)
        self._where = ": ".join(filter(None, where))
        self._contrast = self.contrast(ours, theirs)
        self._what = f"{self._where}: {self._contrast}"
        super().__init__(same.id, self._what)

    def contrast(self, expected: str, seen: str) -> str:
        """Say which side has which value."""
        return f"the recording has {seen}, but {MODEL} has {expected}"

    @property
    def message(self) -> str:
        """The violation in one sentence."""
        return f"line {self._line}: {self._what}"

    def make_finding(self) -> TraceFinding:
        """Return the violation, with both values as its cause."""
        return TraceFinding(self.property, self.message, sentence=f"{self._where} differs from the model", cause=self._contrast)

    def details(self, path: str) -> CheckDetails:
        """Return the details for the result."""
        return self._facts | CheckDetails(evidence=[Evidence(path, self._line, self._what)])


class ComparingChecker:
    """A checker with one property, which is checked only if at least one case of the recording was compared."""

    assumptions = 0

    def __init__(self, same: Agreement, lacking: str) -> None:
        self.events = 0
        self.has_compared = False
        self._same = same
        self._lacking = lacking

    def judged(self) -> tuple[Named, ...]:
        """Return the property, if it was checked."""
        return (self._same,) if self.has_compared else ()

    def not_judged(self) -> dict[str, str]:
        """Return what the recording lacks, if the property was not checked."""
        return {} if self.has_compared else {self._same.id: self._lacking}
