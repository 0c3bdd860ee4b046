"""Presents the result of `kubeproof check`.

timeline.py and time_axis.py load the readers of logs, so only incidents import them.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING

from msgspec import UNSET, structs

from kubeproof.conformance.commands.check import coverage, findings, operations, writes
from kubeproof.conformance.commands.check.advice import advise_on_trace
from kubeproof.conformance.commands.check.hazards import is_hazard
from kubeproof.conformance.commands.check.quotes import quote_lines
from kubeproof.conformance.report import problems
from kubeproof.conformance.report.diagnosis import Diagnosis, Note, Problem, Table
from kubeproof.conformance.report.features import tabulate_if_partial, tabulate_themes
from kubeproof.conformance.report.fields import get_line
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import CheckDetails, TimelineLane
from kubeproof.conformance.run.results.details.evidence import Evidence, FailedGuard, Place, PropertyViolation
from kubeproof.conformance.run.results.details.manifests import ManifestViolation
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.run import peek_header
from kubeproof.conformance.run.settings.names import JOINED, join_names
from kubeproof.conformance.run.settings.properties import list_checked, list_violated

if TYPE_CHECKING:
    from kubeproof.conformance.report.pictures import Picture


@dataclass
class CheckPresenter(Presenter[CheckDetails]):
    """One checked trace, or the logs of one control plane with their incident."""

    all_violations: bool = False
    has_custom_spec: bool = False
    """A user's specification may have the names of one that ships, but other guards."""
    invariants: Sequence[str] = ()
    """The names of the user's invariants."""
    limits: Limits = field(default_factory=Limits)
    """Those of the check. The input is read again only in the time that it has left."""

    template = "commands/check/section.html"
    opening_template = "commands/check/time_axis.html"
    hidden_figures = ("contents",)

    @property
    def violations(self) -> Sequence[PropertyViolation]:
        return self.details.violations or ()

    @property
    def replay(self) -> str | None:
        return self.details.replay or None

    @property
    def heading(self) -> Heading:
        violated = list_violated(self.result)
        if violated and all(is_hazard(self.result, name) for name in violated):
            return Heading.FAILING_HAZARD
        incident = self.details.incident
        if self.result.verdict is Verdict.UNKNOWN and incident and any(outage.is_open for outage in incident.outages):
            return Heading.OUTAGE
        if self.result.verdict is Verdict.HOLDS and (self.details.former_leaders or self.details.excused):
            return Heading.HAZARD
        return super().heading

    # ---- the diagnosis

    def diagnose(self) -> Diagnosis:
        return self._diagnosis

    @cached_property
    def _diagnosis(self) -> Diagnosis:
        """The timeline and the quotes read the input again, so all front ends share them."""
        diagnosis = super().diagnose()
        if self.details.incident and not self._has_gap(GapKind.LIMIT):
            from kubeproof.conformance.commands.check.timeline import add_incident

            incident = self._completed.get_details(CheckDetails).incident
            assert incident
            diagnosis = add_incident(diagnosis, incident, self.result)
        # A Run of manifests may name any file as its source.
        if not self.details.format or any(isinstance(violation, ManifestViolation) for violation in self.violations):
            return diagnosis
        # What is confidential in a line can only be told if the line can be read.
        unread = {(item.file, item.line) for item in self.details.unread_lines or ()}
        unread |= {(item.file, item.line) for doubt in self.details.unconfirmed or () if unread for item in doubt.evidence}
        places = [place for problem in diagnosis.problems for place in problem.places if (place.file, place.line) not in unread]
        quotes = quote_lines(places, self.details.format, self._resume_limits())

        def quote(place: Place) -> Place:
            text = quotes.get((place.file, place.line))
            if not text:
                return place
            # The whole message of an ordinary log needs no description.
            is_sentence = self.details.incident and not text.endswith(("}", "..."))
            return structs.replace(place, what="" if is_sentence else place.what, quote=text)

        quoted = [structs.replace(problem, places=tuple(map(quote, problem.places))) for problem in diagnosis.problems]
        return structs.replace(diagnosis, problems=tuple(quoted))

    @cached_property
    def _completed(self) -> Result:
        from kubeproof.conformance.commands.check.time_axis import complete_incident

        return complete_incident(self.result, self._resume_limits())

    def _resume_limits(self) -> Limits:
        return self.limits.resume(self.result.seconds)

    def _has_gap(self, kind: GapKind) -> bool:
        return any(gap.kind is kind for gap in self.result.gaps)

    def list_problems(self) -> Iterator[Problem]:
        result = self.result
        gaps = []
        # A key that was not read is both a gap and a warning. A write that seems wrong matters more.
        deferred = {warning.what for warning in self.details.warnings or ()} if self._has_suspect_write() else set()
        if result.verdict is Verdict.UNKNOWN and result.gaps:
            gaps = [gap for gap in findings.list_untold_gaps(result) if gap.kind is not GapKind.STOPPED]
            yield from (findings.describe_gap(gap, result, self.list_gap_fixes()) for gap in gaps if gap.reason not in deferred)
        elif not self.violations:
            yield from super().list_problems()
        hazards = [*(self.details.former_leaders or ()), *(self.details.excused or ())]
        found = [
            *map(self._describe_violation, self.violations),
            *findings.describe_doubts(result),
            *findings.describe_unexplained(result),
            *[findings.describe_finding(Heading.HAZARD, hazard, result) for hazard in hazards],
        ]
        yield from findings.fold_repetitions(findings.join_by_line(found), shows_all=self.all_violations)
        yield from (findings.describe_gap(gap, result, self.list_gap_fixes()) for gap in gaps if gap.reason in deferred)
        for warning in self.details.warnings or ():
            if all(gap.reason != warning.what for gap in gaps):
                yield Problem(Heading.WARNING, warning.what, places=(Place("", warning.file or result.subject, warning.line),))

    def _has_suspect_write(self) -> bool:
        return any(findings.describe_doubts(self.result)) or any(findings.describe_unexplained(self.result))

    def _describe_violation(self, violation: PropertyViolation) -> Problem:
        is_allowed = violation.is_hazard or is_hazard(self.result, violation.property)
        problem = findings.describe_finding(Heading.FAILING_HAZARD if is_allowed else Heading.VIOLATED, violation, self.result)
        fixes = problems.make_fixes(self.next_step) or problem.fixes
        if not fixes or self.details.format == "raft-facts":  # The advice on facts names only a harmless cause.
            fixes = (*problems.make_fixes(advise_on_trace(self.result)), *fixes)
        problem = structs.replace(problem, fixes=fixes)
        if self.replay and violation is self.violations[0]:
            problem = structs.replace(problem, replay=self.replay)
        return self._add_guard(problem, violation.guard) if violation.guard else problem

    def _add_guard(self, problem: Problem, guard: FailedGuard) -> Problem:
        if self.details.incident:  # Logs are checked by rules, and Kubernetes may well allow what the guard forbids.
            hint = f"`kubeproof help {guard.spec}.{guard.action}.{guard.guard}` explains the related rule of Kubernetes"
            return structs.replace(problem, notes=(Note("rule", (hint,)),))
        if not self.details.spec:
            return structs.replace(problem, why=(*problem.why, problems.state_guard(guard)))
        if not self.has_custom_spec and (sentence := problems.explain_guard(guard)):
            return structs.replace(problem, why=(*problem.why, f"the guard {guard.guard} requires: {sentence}"))
        return problem

    def list_tables(self) -> Iterator[Table]:
        if self.details.themes:
            return iter([tabulate_themes(self.details.themes)])
        return tabulate_if_partial(self.details.features or ())

    def list_passed(self) -> Iterator[str]:
        if self.details.claims:
            yield from self.details.claims
        elif self.details.remarks is UNSET and self.result.message:  # It sums up several traces.
            yield from super().list_passed()
        elif self.result.verdict is Verdict.HOLDS:
            yield from coverage.state_passed(self.result, self.invariants)

    def list_scope(self) -> Iterator[str]:
        details = self.details
        if self.result.verdict is Verdict.VIOLATED:
            warned = {warning.what for warning in details.warnings or ()}
            gaps = findings.list_untold_gaps(self.result)
            yield from (coverage.state_gap(gap, self.result) for gap in gaps if gap.reason not in warned)
        if self.result.verdict is Verdict.HOLDS:
            yield from coverage.state_unchecked(self.result)
        yield from details.remarks or ()
        if details.skipped_files:
            yield f"skipped, not recognised: {join_names(details.skipped_files)}"
        if self.result.verdict is not Verdict.VIOLATED:
            yield from self._advise_on_coverage()

    def _advise_on_coverage(self) -> Iterator[str]:
        if self.details.snapshot_command:
            yield writes.ADD_SNAPSHOT
        is_in_fix = self._has_gap(GapKind.UNCHECKED) and writes.needs_policy(self.details)
        if not is_in_fix and (advice := writes.advise_on_policy(self.details)):
            yield advice

    def list_notes(self) -> Iterator[Note]:
        details = self.details
        if isinstance(lag_s := details.cache_lag_s, int | float):
            yield Note("assumptions", (f"caches lag by at most {lag_s:g} s, or longer after a disturbance (--cache-lag)",))
        if details.partly_screened:
            inputs = join_names(details.partly_screened)
            yield Note("assumptions", (f"only the start of {inputs} was searched for misspelt keys",))
        yield writes.note_writes(details)
        yield from super().list_notes()
        if self.result.verdict is Verdict.VIOLATED:
            yield Note("unchecked properties", tuple(self._advise_on_coverage()))
        yield writes.note_audit_rules(details)
        yield Note("statistics", tuple(self._list_statistics()))

    def _list_statistics(self) -> Iterator[str]:
        details = self.details
        if len(checked := list_checked(self.result)) > 1:
            yield f"checked: {', '.join(checked)}; `kubeproof help ID` explains each"
        if details.actions and details.format != "specification":  # Those who write steps have this in the scope.
            from kubeproof.conformance.validation.checking import list_actions

            yield list_actions(details.actions)
        if details.skipped_files and len(details.skipped_files) > JOINED:
            yield f"all skipped files: {', '.join(details.skipped_files)}"

    def list_work(self, *, has_statistics: bool) -> Iterator[str]:
        # The assumptions about a control plane have lines of their own, and are not counted.
        yield from super().list_work(has_statistics=has_statistics and not self.details.incident)
        yield from writes.count_checked_writes(self.details)

    # ---- the page

    def complete(self) -> CheckPresenter:
        return replace(self, result=self._completed) if self.details.incident else self

    def draw(self, steps: Sequence[Evidence]) -> Picture:
        from kubeproof.conformance.report.history import FACTS
        from kubeproof.conformance.report.pictures import Picture, draw_facts, draw_run, is_drawable

        path = self.result.subject
        if self.draw_elector():  # Its timeline says more than a dot for each request.
            return Picture()
        if self.details.format == "run" and is_drawable(path):
            return draw_run(path, steps, get_line(self.result), rules=self.details.rules or None)
        if self.details.format == FACTS and is_drawable(path):
            return draw_facts(path, steps, get_line(self.result))
        return super().draw(steps)

    def draw_elector(self) -> list[TimelineLane]:
        """Return the timeline, if the trace is a test of an elector."""
        from kubeproof.conformance.report.pictures import is_drawable

        path = self.result.subject
        header = peek_header(path) if self.details.format == "run" and is_drawable(path) else None
        if header is None or header.system != "elector":
            return []
        from kubeproof.conformance.systems.election.trace.lanes import read_lanes

        return read_lanes(path)

    def lay_out_operations(self) -> tuple[list[str], list[operations.Bar], int]:
        """Return the bars of a client history."""
        return operations.lay_out_operations(self.details)

    def build_time_axis(self) -> Mapping[str, object] | None:
        """Return the data of the incident's picture, if there is one."""
        if not self.details.incident:
            return None
        from kubeproof.conformance.commands.check.time_axis import build_time_axis

        return build_time_axis(self.result, self._resume_limits())

    def format_legend(self) -> str:
        """Explain that picture."""
        from kubeproof.conformance.commands.check.time_axis import format_legend

        return format_legend(self.result)
