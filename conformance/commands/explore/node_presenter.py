"""Presents the result of `kubeproof explore --node` without a scenario, and that of its long runs with `--walks`."""

from collections.abc import Iterator, Sequence

from msgspec import structs

from kubeproof.conformance.nodes.long_runs.properties import SENTENCES
from kubeproof.conformance.report.diagnosis import Note, Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.node import NodeDetails, NodeProblem
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_count

FIX = "find the step in which a member reacts wrongly; if the problem is known, list it in the file of --accepted"
FIX_WITHOUT_CAUSE = "find the step in which a member reacts wrongly; --accepted cannot list this problem, as its cause is unknown"


class NodePresenter(Presenter[NodeDetails]):
    """The searches and long runs of one implementation."""

    @property
    def hazard_ids(self) -> Sequence[str]:
        return [*dict.fromkeys(problem.hazard for problem in self.details.causes if problem.hazard and not problem.fails)]

    @property
    def has_only_forbidden_hazards(self) -> bool:
        failing = [problem for problem in self.details.causes if problem.fails]
        return bool(failing) and all(problem.hazard for problem in failing)

    @property
    def counterexample(self) -> str | None:
        return self.details.counterexample

    @property
    def replay(self) -> str | None:
        return self.details.replay or None

    def list_problems(self) -> Iterator[Problem]:
        if self.result.verdict is Verdict.UNKNOWN:
            yield from super().list_problems()
        # A search names no cause, and one bug often violates a property in many scenarios. A hazard has several effects.
        told = set()
        for problem in sorted(self.details.causes, key=lambda problem: (not problem.fails, bool(problem.scenario))):
            id_ = problem.hazard or problem.property
            yield structs.replace(_describe(problem), is_similar=bool(problem.scenario or problem.hazard) and id_ in told)
            told.add(id_)

    def advise_on_gaps(self) -> str:
        if self.given_limits or any(gap.doubts for gap in self.result.gaps):  # An unchecked phase has its own advice.
            return ""
        if self.details.omitted:
            return "name a scenario to search it alone, with bounds that suit the node (--set)"
        return "search a small size exhaustively, since random steps can only find violations"

    def list_passed(self) -> Iterator[str]:
        details = self.details
        if self.result.verdict is not Verdict.HOLDS:
            return
        has_accepted = bool(details.accepted_differences and details.accepted_differences.accepted)
        if details.searched:
            exception = ", except for accepted problems" if has_accepted else ""
            scenarios = format_count(len(details.searched), "small scenario")
            yield f"{details.library} is safe in every state of {scenarios}{exception}"
        if details.long_runs:
            exception = ", except for known problems" if details.causes or has_accepted else ""
            if ended := details.long_runs - details.whole_runs:
                exception += f", which have ended {ended:,} more"
            yield f"{details.library} is safe and recovers in {format_count(details.whole_runs, 'long run')}{exception}"

    def list_scope(self) -> Iterator[str]:
        yield from super().list_scope()
        omitted = {**self.details.omitted}
        if self.details.long_runs:
            yield "long runs are random, so more of them (--walks) or another --seed may find more"
        if reason := omitted.pop("long runs", None):
            yield f"no long runs were taken, so progress and reads are not checked: {reason}"
        if omitted:
            yield f"not searched, or not to the end: {format_count(len(omitted), 'scenario')}"

    def list_notes(self) -> Iterator[Note]:
        details = self.details
        yield Note("scenarios", tuple(f"{name}: {format_count(count, 'state')}" for name, count in details.searched.items()))
        yield Note("omitted scenarios", tuple(f"{name}: {reason}" for name, reason in details.omitted.items()))
        yield from super().list_notes()

    def list_work(self, *, has_statistics: bool) -> Iterator[str]:  # noqa: ARG002 (there are none)
        details = self.details
        if details.searched:
            yield format_count(sum(details.searched.values()), "state")
        if details.long_runs:
            yield from (format_count(details.long_runs, "long run"), format_count(details.walked, "step"))


def _describe(problem: NodeProblem) -> Problem:
    cause = problem.key.partition(": ")[2]
    sentence = SENTENCES.get(problem.property, problem.property).removesuffix(".")
    steps = tuple(problem.steps)
    if problem.hazard:
        heading = Heading.FAILING_HAZARD if problem.fails else Heading.HAZARD
        return Problem(
            heading,
            f"a known bug of the library: {cause}",
            ids=(problem.hazard,),
            why=(f"{problem.message}, in {problem.where}",),
            all_steps=steps,
            fixes=make_fixes(f"see `kubeproof help {problem.see}`"),
            replay=problem.replay,
        )
    return Problem(
        Heading.VIOLATED,
        f'"{sentence}" is false' + (f": {cause}" if cause else ""),
        ids=(problem.property,),
        why=(problem.message, *problem.why, f"it occurs in {problem.where}"),
        steps=steps,
        fixes=make_fixes(FIX if cause else FIX_WITHOUT_CAUSE),
        replay=problem.replay,
    )
