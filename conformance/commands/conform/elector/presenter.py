"""Presents the result of `kubeproof conform elector`.

Each cause is one problem, with the timeline of its best example. A hazard is brief, since every elector has some.
"""

from collections.abc import Iterator

from kubeproof.conformance.commands.conform.quotes import quote_run
from kubeproof.conformance.report.diagnosis import Fix, Note, Problem, make_table
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.problems import make_fixes, state_guard
from kubeproof.conformance.run.results.details.elector import ElectorDetails, ElectorFinding
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.verdict import Verdict

SENTENCES = {
    "one_guarded_leader": "At most one candidate acts as leader, apart from known hazards such as a paused leader.",
    "guarded_leader_holds": "A candidate acts as leader only while its lock is valid, apart from known hazards.",
    "release_only_own": "Only the holder of a lock releases it.",
    "who_works_has_not_released": "A leader releases the lock only after its work has ended.",
    "a_candidate_leads": "After the last fault, a candidate becomes leader in time.",
    "one_working_leader": "At most one candidate acts as leader, without any exception.",
}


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

    def list_problems(self) -> Iterator[Problem]:
        yield from super().list_problems()
        yield from map(_describe_hazard, self.details.hazards)

    def describe_violations(self) -> Iterator[Problem]:
        return map(_describe_cause, self.details.violations)

    def quote(self, place: Place) -> Place:
        if self.result.verdict is Verdict.INVALID:  # Its place is in the user's file.
            return place
        return quote_run(place)

    def advise_on_gaps(self) -> str:
        if any(test.verdict == Verdict.UNKNOWN for test in self.details.results):
            return "repeat the undecided tests, which -v lists, with --only, and with a lower --jobs on a busy machine"
        return ""

    def list_passed(self) -> Iterator[str]:
        kept = ", ".join(name for name, verdict in (self.details.properties or {}).items() if verdict is Verdict.HOLDS)
        if self.result.verdict is Verdict.HOLDS:
            yield f"{self.result.message}: {kept}"
        elif kept:
            yield f"the elector keeps {kept}"

    def list_scope(self) -> Iterator[str]:
        details = self.details
        yield from super().list_scope()
        if details.lock:
            timers = ", ".join(f"{name} {seconds} s" for name, seconds in details.timers.items())
            yield f"tested on one {details.lock}, with the timers {timers}"
        for name, reason in (details.not_judged or {}).items():
            if name not in (details.properties or {}):
                yield f"{name} is not checked: {reason}"

    def list_notes(self) -> Iterator[Note]:
        details = self.details
        reasons = details.not_judged or {}
        verdicts = sorted((details.properties or {}).items())
        if rows := [(verdict.value, name, reasons.get(name) or SENTENCES.get(name, "")) for name, verdict in verdicts]:
            yield Note("guarantees", table=make_table(rows, heads=0))
        if tests := [(test.verdict, test.name, test.message) for test in details.results]:
            yield Note("tests", table=make_table(tests, heads=0))


def _describe_cause(finding: ElectorFinding) -> Problem:
    why = [_state_example(finding)]
    if finding.guard and finding.fix:  # The guard's sentence may except the very hazard.
        why.append(state_guard(finding.guard))
    if others := finding.properties[1:]:
        why.append(f"the same cause violates {', '.join(others)}")
    return Problem(
        Heading.VIOLATED if finding.fix else Heading.FAILING_HAZARD,
        finding.title,
        ids=(*finding.properties[:1], finding.id),
        places=_locate_example(finding),
        why=(*why, *finding.timeline),  # As steps, a long timeline would lose its fault.
        fixes=_list_fixes(finding),
        replay=finding.replay,
        notes=(Note("tests", (", ".join(finding.tests),)),),
    )


def _list_fixes(finding: ElectorFinding) -> tuple[Fix, ...]:
    text = f", with the text of {finding.report_file}" if finding.report_file else ""
    report = f"report it to the maintainers of the election library{text}"
    if finding.fix:
        return make_fixes(finding.fix.removesuffix("."), report)
    return make_fixes("make the leader's work safe against it", "omit --forbid, since client-go allows this, too", report)


def _describe_hazard(finding: ElectorFinding) -> Problem:
    return Problem(
        Heading.HAZARD,
        finding.title,
        ids=(finding.id,),
        places=_locate_example(finding),
        why=(_state_example(finding),),
        all_steps=tuple(finding.timeline),
        notes=(Note("tests", (", ".join(finding.tests),), code=(finding.replay,)),),
    )


def _locate_example(finding: ElectorFinding) -> tuple[Place, ...]:
    return (Place("", finding.run, finding.line),) if finding.run else ()


def _state_example(finding: ElectorFinding) -> str:
    return "; ".join(filter(None, (f"in the test {finding.tests[0]}, {finding.message}", finding.describe_effect())))
