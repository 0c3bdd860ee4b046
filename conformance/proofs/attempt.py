"""Defines the Attempt: what is known about one property or control, before its verdict is derived.

Each gets a result of its own. The prover starts an attempt, and the work on a user's file adds runs that refute it, or gaps.
"""

from copy import copy
from dataclasses import dataclass, field, replace

from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.proof import ProofDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict


@dataclass(slots=True)
class Attempt:
    """The work on the property or control `name`."""

    name: str
    details: ProofDetails
    seconds: float = 0.0
    account: Account = field(default_factory=Account)
    remark: str = ""
    """The message if it holds."""
    failed: str | None = None
    """The property whose obligation has failed, which may be one that the proof assumes."""
    failed_in: str | None = None
    """The specification or link of that obligation."""
    lacks_facts: bool = False
    """Whether the solver has refuted that obligation although no small state does, so that more time will not prove it."""

    @property
    def holds(self) -> bool:
        return decide(self.account).verdict is Verdict.HOLDS

    def add_success(self) -> None:
        """Record that all of its obligations are met."""
        self.account.checked.append(self.name)

    def add_finding(self, message: str) -> None:
        """Record a counterexample."""
        self.account.findings.append(Finding(self.name, message))

    def add_gap(self, kind: GapKind, reason: str) -> None:
        """Record why it is not settled."""
        self.account.gaps.append(Gap(kind, reason, (self.name,)))

    def add_stop(self, stop: Gap) -> None:
        """Record the limit or the lost worker that has ended the work on it."""
        self.account.gaps.append(stop._replace(properties=(self.name,)))

    def add_open(self, reason: str, stop: Gap | None) -> None:
        """Record why it is not settled. If the work was stopped, the gap is of that kind."""
        if stop:
            self.add_stop(stop._replace(reason=reason))
        else:
            self.add_gap(GapKind.UNSETTLED, reason)

    def add_vacuity(self, reason: str, *, is_certain: bool, stop: Gap | None = None) -> None:
        """Record why a proven property could not have failed, or why that is not ruled out."""
        self.details.vacuity = "certain" if is_certain else "possible"
        self.add_open(f"the proof {'is' if is_certain else 'may be'} vacuous: {reason}", stop)

    def doubt_findings(self) -> Attempt:
        """Return a copy in which the findings are gaps, for counterexamples that need not be reachable."""
        account = Account(checked=[*self.account.checked], gaps=[*self.account.gaps])
        doubted = Attempt(self.name, copy(self.details), self.seconds, account, self.remark)
        for finding in self.account.findings:
            doubted.add_gap(GapKind.UNSETTLED, finding.message)
        return doubted

    def explain(self) -> str:
        """Return the message of its result."""
        return decide(self.account).explain() or self.remark

    def conclude(self, spec: str) -> Result:
        """Return the result, given the name of the specification as the user wrote it."""
        subject = f"{spec} {self.name}"
        result = decide(self.account).make_result(subject, "proof", self.details, message=self.explain(), seconds=self.seconds)
        return replace(result, property=self.failed or result.property)
