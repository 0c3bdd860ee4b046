"""The one place where verdicts are derived, for every command.

An engine keeps an Account of what it has checked, found and missed, and `decide` turns that into the verdict of each property and
of the whole. So no engine can forget that a limit is no pass, that `holds` needs a comparison that could have failed, or that
it needs work on everything that the user has named, and on each subject of the claim.
tests/test_verdict_rule.py forbids all other code to produce a verdict, except `invalid`.
"""

from dataclasses import dataclass, field, replace
from typing import NamedTuple

from kubeproof.conformance.run.results.demands import Demand, count_subjects, make_gaps
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import shortened


@dataclass(slots=True)
class Account:
    """What an engine reports about one input."""

    checked: list[str] = field(default_factory=list)
    """The properties with work that has succeeded: at least one comparison that could have failed."""
    findings: list[AnyFinding] = field(default_factory=list)
    """The findings, also those with an excuse, the main one first."""
    gaps: list[Gap] = field(default_factory=list)
    outside: dict[str, str] = field(default_factory=dict)
    """The properties that lie outside the claim for this input, each with the reason. They never hold, and fail nothing."""
    unfollowed: list[str] = field(default_factory=list)
    """Those in `outside` because of a step that could not be followed. They do not hold for a set of runs with this one."""
    demands: list[Demand] = field(default_factory=list)
    """What the user has named for this input, and the subjects of the claim."""
    used: set[Demand] = field(default_factory=set)
    """The demands that some work has checked or used. They may belong to several inputs, and then need not be in `demands`."""
    excused: set[Demand] = field(default_factory=set)
    """The subjects that have an excuse of their own, such as a case with an accepted difference."""

    def extend(self, other: Account) -> None:
        """Add the account of further work on the same input."""
        self.checked += other.checked
        self.findings += other.findings
        self.gaps += other.gaps
        self.outside |= other.outside
        self.unfollowed += other.unfollowed
        self.demands += other.demands
        self.used |= other.used
        self.excused |= other.excused


class Decision(NamedTuple):
    """The verdicts that follow from an account. `violations` are its findings without an excuse."""

    verdict: Verdict
    properties: dict[str, Verdict]
    not_judged: dict[str, str]
    violations: list[AnyFinding]
    gaps: tuple[Gap, ...]
    unmet: tuple[Demand, ...]
    used: frozenset[Demand]
    excused: frozenset[Demand]

    def explain(self) -> str:
        """Return why the input does not hold, or "" if it does."""
        if self.violations:
            return self.violations[0].message
        causes = [gap for gap in self.gaps if gap.kind is not GapKind.STOPPED] or self.gaps
        return "; ".join(dict.fromkeys(gap.reason for gap in causes))

    def make_result(
        self, subject: str, kind: str, details: Details | None = None, *, message: str | None = None, seconds: float = 0.0
    ) -> Result:
        """Return the result, with the verdict of each property in its details. The default message is that of `explain`."""
        result = self.make_summary(subject, kind, details, message=message, seconds=seconds)
        return replace(result, details=result.details | Details(properties=self.properties, not_judged=self.not_judged))

    def make_summary(
        self, subject: str, kind: str, details: Details | None = None, *, message: str | None = None, seconds: float = 0.0
    ) -> Result:
        """Return a result of a kind that lists no properties."""
        violated = self.violations[0].property if self.violations else None
        if message is None:
            message = self.explain()
        if details is None:
            details = Details()
        if subjects := count_subjects(self.unmet, self.used, self.excused):
            details |= Details(subjects=subjects)
        result = Result(subject, kind, self.verdict, violated, message, seconds, details, self.gaps)
        return replace(result, unmet=self.unmet, used=self.used, excused=self.excused)


def decide(account: Account) -> Decision:
    """Derive all verdicts. Each paragraph overrides those before it, so a property holds only if nothing else applies."""
    properties = dict.fromkeys(account.checked, Verdict.HOLDS)

    # A property that the release is known to violate is not guaranteed. One whose findings the user accepts is unaffected.
    reasons = dict(account.outside)
    for finding in account.findings:
        if finding.excuse and finding.excuse.cause:
            reasons.setdefault(finding.property, f"the release does not guarantee it: {finding.excuse.effect}")
    for name in reasons:
        properties.pop(name, None)

    checked = tuple(properties)
    for gap in reversed(account.gaps):
        for name in checked if gap.properties is None else gap.properties:
            reasons[name] = gap.reason
            if gap.kind in (GapKind.STOPPED, GapKind.UNCHECKED):
                properties.pop(name, None)
            else:
                properties[name] = Verdict.UNKNOWN

    violations = [finding for finding in account.findings if finding.excuse is None]
    for finding in violations:
        properties[finding.property] = Verdict.VIOLATED
        reasons.pop(finding.property, None)

    # Work that has stopped early may not have come to a demand. So a demand is named only if nothing else prevents a pass.
    excused = frozenset(demand for demand in account.excused if demand.kind.is_subject)
    met = account.used | excused
    unmet = tuple(demand for demand in dict.fromkeys(account.demands) if demand not in met)
    gaps = tuple(account.gaps)
    if not violations and not gaps:
        gaps = tuple(make_gaps(unmet))

    if violations:
        verdict = Verdict.VIOLATED
    elif gaps:
        verdict = Verdict.UNKNOWN
    elif properties:
        verdict = Verdict.HOLDS
    else:
        verdict = Verdict.UNKNOWN
        lacking = "; ".join(dict.fromkeys(reasons.values())) or "there is nothing that a property is about"
        gaps = (Gap(GapKind.UNCHECKED, shortened(f"no property was checked: {lacking}")),)
    return Decision(verdict, properties, reasons, violations, gaps, unmet, frozenset(account.used), excused)


def report_gap(subject: str, kind: str, gap: Gap, details: Details | None = None, *, seconds: float = 0.0) -> Result:
    """Return the result of an input of which nothing could be checked."""
    return decide(Account(gaps=[gap])).make_summary(subject, kind, details, seconds=seconds)
