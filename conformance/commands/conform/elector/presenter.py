"""Formats the result of `kubeproof conform elector`, for the terminal and the HTML page.

A table has the verdict of each guarantee. Each cause follows once, with its timeline. A hazard gets only a sentence in the
terminal, since every elector has some.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from kubeproof.conformance.report.hazards import tabulate_hazards
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import abridge, detail, indent, keep_whole
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.results import format_guard, format_heading
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.details.elector import ElectorDetails, ElectorFinding
from kubeproof.conformance.run.verdict import SEVERITY, Verdict

TESTS_SHOWN = 4
SENTENCES = {
    "one_guarded_leader": "At most one candidate acts as leader, apart from known hazards such as a paused leader.",
    "guarded_leader_holds": "A candidate acts as leader only while its lock is valid, apart from known hazards.",
    "release_only_own": "Only the holder of a lock releases it.",
    "who_works_has_not_released": "A leader releases the lock only after its work has ended.",
    "a_candidate_leads": "After the last fault, a candidate becomes leader in time.",
    "one_working_leader": "At most one candidate acts as leader, without any exception.",
}


class GuaranteeRow(NamedTuple):
    """A row of the page's table. The `remark` has the causes of a violation, or why there is no verdict."""

    verdict: str
    id: str
    sentence: str
    remark: str


class ElectorPresenter(Presenter[ElectorDetails]):
    """The tests of an elector."""

    template = "commands/conform/elector/section.html"

    @property
    def hazard_ids(self) -> list[str]:
        return [hazard.id for hazard in self.details.hazards]

    @property
    def has_only_forbidden_hazards(self) -> bool:
        violations = self.details.violations
        return bool(violations) and not any(violation.fix for violation in violations)

    def format_text(self) -> list[str]:
        if not self.details.tests:
            return super().format_text()
        opening = filter(None, (self.state_outcome(), self.advise()))
        return [*format_heading(self, self.name_hazards()), *indent(opening), *format_elector_findings(self.details)]

    def state_outcome(self) -> str:
        sentence = super().state_outcome()
        return f"{sentence}, but the hazards below have occurred" if self.heading is Heading.HAZARD else sentence

    def state_opening(self) -> str:
        sentence = super().state_opening()
        return f"The elector breaks a guarantee: {sentence}" if self.heading is Heading.VIOLATED else sentence

    def list_guarantees(self) -> Iterator[GuaranteeRow]:
        """Yield the rows of the page's table, the worst first."""
        verdicts = self.details.properties or {}
        reasons = self.details.not_judged or {}
        for name in sorted(verdicts, key=lambda name: -SEVERITY[verdicts[name]]):
            causes = [f"Cause: {finding.title}." for finding in self.details.violations if name in finding.properties]
            yield GuaranteeRow(verdicts[name].value, name, SENTENCES.get(name, ""), " ".join(causes) or reasons.get(name, ""))
        for name, reason in reasons.items():
            if name not in verdicts:
                yield GuaranteeRow("not checked", name, SENTENCES.get(name, ""), reason)

    def advise_on_violation(self) -> str:
        if self.has_only_forbidden_hazards:
            return "next: client-go allows this, too; make the leader's work safe against it, or omit --forbid"
        return "next: apply each fix below to the election library or to your use of it, or report it to its maintainers"

    def advise_on_gaps(self) -> str:
        if any(test.verdict == Verdict.UNKNOWN for test in self.details.results):
            return "next: -v lists the undecided tests; repeat them with --only, and with a lower --jobs on a busy machine"
        return ""


def format_elector_findings(details: ElectorDetails) -> list[str]:
    """Return the guarantees, the findings, the hazards and the tests."""
    lines = ["", *tabulate([("verdict", "guarantee", ""), *_list_guarantees(details)])]
    for violation in details.violations:
        word = "VIOLATED" if violation.fix else "HAZARD"
        lines += ["", f"{word:10}{violation.id}: {violation.title}", *indent(_format_finding(violation))]
    hazards = []
    for hazard in details.hazards:
        hazards += ["", f"hazard    {hazard.id}: {hazard.title}", *indent(_format_finding(hazard))]
    lines += abridge(hazards, ["", *tabulate_hazards((hazard.id, f"{hazard.title}.") for hazard in details.hazards)])
    rows = [(test.verdict, test.name, test.message) for test in details.results]
    timers = ", ".join(f"{name} {seconds} s" for name, seconds in details.timers.items())
    lines += detail(["", *tabulate([("verdict", "test", ""), *rows]), f"lock: {details.lock}; {timers}"], "test", len(rows))
    return indent(lines, "")


def _list_guarantees(details: ElectorDetails) -> list[tuple[str, str, str]]:
    reasons = details.not_judged or {}
    rows = []
    for name, verdict in sorted((details.properties or {}).items()):
        if verdict is Verdict.VIOLATED:
            causes = [finding.id for finding in details.violations if name in finding.properties]
            rows.append((verdict.upper(), name, f"{SENTENCES.get(name, '')} Broken by: {', '.join(causes)}".lstrip()))
        else:
            rows.append((verdict.value, name, reasons.get(name) or SENTENCES.get(name, "")))
    rows += [("-", name, f"not checked: {reason}") for name, reason in reasons.items() if name not in (details.properties or {})]
    return rows


def _format_finding(finding: ElectorFinding) -> Iterator[str]:
    yield "; ".join(filter(None, (finding.message, finding.describe_effect())))
    if finding.guard and finding.fix:  # The guard's sentence may except the very hazard.
        yield format_guard(finding.guard)
    yield from finding.timeline
    more = len(finding.tests) - TESTS_SHOWN
    yield f"tests: {', '.join(finding.tests[:TESTS_SHOWN])}" + (f" and {more} more" if more > 0 else "")
    if finding.fix:
        yield f"fix: {finding.fix}"
    yield keep_whole(f"replay: {finding.replay}")
    if finding.run:
        yield keep_whole(f"recording: {finding.run}")
    if finding.report_file:
        yield keep_whole(f"to file upstream: {finding.report_file}")
