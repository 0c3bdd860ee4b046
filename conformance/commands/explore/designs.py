"""Presents the exploration of a design: each violation with whether it needs a fault, and what to write for an empty pass."""

from collections.abc import Iterator

from msgspec import structs

from kubeproof.conformance.commands.explore import coverage
from kubeproof.conformance.commands.explore.presenter import ExplorationPresenter
from kubeproof.conformance.report.diagnosis import Note, Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.exploration import DesignViolation, ExploredDesign, RefusedStep
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.kubernetes.in_process.driver import QUIESCENT
from kubeproof.conformance.validation.explanation.rejection import FOLLOWS

DESCRIBE_WRITE = "describe this write in the design, and prove that again; a proof that omits it says nothing about Kubernetes"
DECLARE_HAZARD = (
    "if Kubernetes is known not to guarantee this, declare it with `@design.hazard(when=[...], cause=..., advice=...)`, and name"
    ' the fault of these steps: "stale-cache" for a lagging watch or a held write, "restart" or "error"'
)
WITHOUT_FAULT = (
    "if no real client takes one of these steps, replace that `users=` with a `@design.user`; if Kubernetes promises less,"
    " weaken the property; otherwise confirm the steps on a cluster"
)
AFTER_LIMIT = "lower the bounds, as with --set waits=1, or give samples `x-fixed: true`"


class DesignPresenter(ExplorationPresenter):
    """The search of the reference's controller that a design names."""

    @property
    def design(self) -> ExploredDesign:
        """The details that only a design has."""
        assert self.details.design
        return self.details.design

    @property
    def has_only_forbidden_hazards(self) -> bool:
        failing = [each for each in self.design.violations if each.fails]
        return bool(failing) and all(each.is_hazard for each in failing)

    def list_problems(self) -> Iterator[Problem]:
        if self.result.verdict is Verdict.UNKNOWN:
            yield from self._describe_gaps()
        told: dict[tuple[str, ...], str] = {}
        for violation in self.design.violations:
            problem = self._describe_violation(violation)
            first = told.setdefault(problem.steps, violation.property)
            if first != violation.property:
                why = (*problem.why, f"the steps are those of {first}")
                problem = structs.replace(problem, why=why, steps=(), all_steps=problem.steps)
            yield problem
        if self.result.verdict is not Verdict.VIOLATED:
            yield from map(_describe_refusal, self._list_unmentioned_refusals())

    def _describe_gaps(self) -> Iterator[Problem]:
        """Yield one problem for all that the same change would put to the test. A gap has that change after a colon."""
        by_fix: dict[str, list[Gap]] = {}
        for gap in self.result.gaps:
            if gap.depends_on_runner or gap.kind is GapKind.UNSETTLED:
                yield Problem(Heading.UNKNOWN, gap.reason, fixes=self.list_gap_fixes() if gap.depends_on_runner else ())
            else:
                sentence, _, fix = gap.reason.partition(": ")
                by_fix.setdefault(fix, []).append(gap._replace(reason=sentence))
        # A counterexample is out of reach as long as its decision is never taken.
        for fix, gaps in sorted(by_fix.items(), key=lambda group: group[1][0].kind is GapKind.LIMIT):
            places = dict.fromkeys(Place("", *gap.place) for gap in gaps if gap.place)
            others = tuple(f"also, {gap.reason}" for gap in gaps[1:])
            yield Problem(Heading.UNKNOWN, gaps[0].reason, places=tuple(places), why=others, fixes=make_fixes(fix))

    def _describe_violation(self, violation: DesignViolation) -> Problem:
        claim = violation.sentence.removesuffix(".")
        occasion = "after a fault" if violation.needs_fault else "without any fault"
        sentence = f'"{claim}" is false {occasion}'
        heading = Heading.VIOLATED
        fixes = [violation.advice]
        if violation.is_hazard and violation.fails:
            heading = Heading.FAILING_HAZARD
            sentence += "; this is forbidden, and fails the check"
        elif violation.is_hazard:
            heading = Heading.HAZARD
        elif violation.property == FOLLOWS:
            sentence = f"the design does not allow a write that the controller sends {occasion}"
            fixes = [DESCRIBE_WRITE]
        elif violation.property != QUIESCENT:
            fixes = [DECLARE_HAZARD if violation.needs_fault else WITHOUT_FAULT]
        return Problem(
            heading,
            sentence,
            ids=(violation.property,),
            places=(violation.place,),
            why=tuple(text for text in (violation.effect, violation.cause) if text and claim not in text),
            steps=tuple(violation.sentences),
            fixes=make_fixes(self.next_step) or make_fixes(*fixes),
            replay=violation.replay,
        )

    def _list_unmentioned_refusals(self) -> list[RefusedStep]:
        return [each for each in self.design.refused if all(each.message not in gap.reason for gap in self.result.gaps)]

    def advise_on_gaps(self) -> str:
        return AFTER_LIMIT if any(gap.kind is GapKind.LIMIT for gap in self.result.gaps) else ""

    def list_passed(self) -> Iterator[str]:
        return coverage.state_claims(self.details)

    def list_scope(self) -> Iterator[str]:
        yield from Presenter.list_scope(self)
        sizes = self.details.sizes or {}
        yield (
            f"each run has at most steps={sizes['steps']} of users and faults together, faults={sizes['faults']} among them,"
            f" and waits={sizes['waits']} for timers; --set changes these bounds"
        )
        yield "users vary only the design's fields and those that a hint such as `x-values` names; the samples give the rest"
        yield from self.design.remarks

    def list_notes(self) -> Iterator[Note]:
        design = self.design
        yield Note("details", (f"the controller: {design.sender}", f"the samples: {design.samples or 'none'}"))
        yield Note("decisions", tuple(f"{name} explains {format_count(count, 'write')}" for name, count in design.taken.items()))
        if self.result.verdict is Verdict.VIOLATED:
            yield Note("refused steps", tuple(f"{each.intent}: {each.message}; {each.advice}" for each in design.refused))
        yield from Presenter.list_notes(self)


def _describe_refusal(refused: RefusedStep) -> Problem:
    sentence = f"no user could {refused.intent}, so no run has that step"
    return Problem(Heading.WARNING, sentence, why=(refused.message,), fixes=make_fixes(refused.advice))
