"""Presents the result of a sweep: which faults were tried, what has come of them, and the story of each finding."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from kubeproof.conformance.commands.explore.hazards import list_reachable_hazards
from kubeproof.conformance.report.diagnosis import Note, Problem, Table, make_table
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.opening import point_to_help
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.details.evidence import Evidence
from kubeproof.conformance.run.details.exploration import ExplorationDetails, ExploredHazard, SweepOutcome, SweepSummary
from kubeproof.conformance.run.english import format_count, join_with_and
from kubeproof.conformance.run.place import Place
from kubeproof.conformance.run.properties import list_checked
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.sweep.faults import KINDS
from kubeproof.conformance.systems.kubernetes.sweep.moments import ALL, MOMENTS

if TYPE_CHECKING:
    from kubeproof.conformance.report.pictures import Picture

HEADS = ("branches", "outcome")
OUTCOMES_SHOWN = 6
THEOREM = "end_to_end"
SHORT_NAMES = {"kube-controller-manager": "the controller manager", "kube-scheduler": "the scheduler"}


class SweepPresenter(Presenter[ExplorationDetails]):
    """The branches of one schedule."""

    template = "commands/explore/sweep.html"

    @property
    def sweep(self) -> SweepSummary:
        """What only a sweep has."""
        assert self.details.sweep
        return self.details.sweep

    @property
    def hazards(self) -> Sequence[ExploredHazard]:
        return list_reachable_hazards(self.result)

    @property
    def has_only_forbidden_hazards(self) -> bool:
        return bool(self.sweep.forbidden_hazard)

    @property
    def counterexample(self) -> str | None:
        return self.details.counterexample or None

    @property
    def replay(self) -> str | None:
        return self.details.replay or None

    def list_work(self, *, has_statistics: bool) -> Iterator[str]:
        yield _count_branches(self.sweep.tried)
        if self.details.complete:
            yield format_count(self.sweep.moments, "moment")
        yield from super().list_work(has_statistics=has_statistics)

    def list_problems(self) -> Iterator[Problem]:
        yield from super().list_problems()
        for hazard in self.hazards:
            faults = _sum_faults([outcome for outcome in self.sweep.outcomes if hazard.id in outcome.hazards])
            yield Problem(
                Heading.HAZARD,
                hazard.sentence,
                ids=(hazard.id,),
                places=(Place("the shortest branch, for `kubeproof replay`", hazard.run, None),) if hazard.run else (),
                why=(f"it occurs in {_count_branches(sum(faults.values()))}: {_format_faults(faults)}",) if faults else (),
                steps=tuple(hazard.summary.key_steps if hazard.summary else ()),
                all_steps=tuple(hazard.sentences or ()),
                fixes=make_fixes(f"`kubeproof help {hazard.id}` says what can be done about it"),
                replay=hazard.replay or "",
            )

    def describe_violations(self) -> Iterator[Problem]:
        violation = self.details.violation
        assert violation
        yield Problem(
            self.heading,
            self.result.message,
            ids=(self.result.property or "",),
            places=(Place("the branch, for `kubeproof replay`", self.counterexample, None),) if self.counterexample else (),
            steps=tuple(violation.summary.key_steps[:-1]),  # The last one repeats the message.
            all_steps=tuple(violation.sentences or ()),
            fixes=make_fixes(self.next_step or point_to_help(self.result)),
            replay=self.replay or "",
        )

    def advise_on_gaps(self) -> str:
        return "" if self.details.complete else "try fewer faults, as with `--set fault=crash moments=writes`"

    def list_tables(self) -> Iterator[Table]:
        """Yield the most frequent outcomes, and all that have a hazard."""
        if self.result.verdict is Verdict.VIOLATED:
            return
        outcomes = self.sweep.outcomes
        shown = [outcome for rank, outcome in enumerate(outcomes) if rank < OUTCOMES_SHOWN or outcome.hazards]
        rows = [(f"{_count(outcome):,}", _describe_outcome(outcome)) for outcome in shown]
        if others := [outcome for outcome in outcomes if outcome not in shown]:
            rows.append((f"{sum(map(_count, others)):,}", f"{format_count(len(others), 'other outcome')}, which -v lists"))
        if rows:
            yield make_table([HEADS, *rows], right=(0,))

    def list_passed(self) -> Iterator[str]:
        if self.result.verdict is not Verdict.HOLDS:
            return
        exception = " other than by a hazard" if self.hazards else ""
        yield f"after each fault the cluster comes to rest, and violates no checked property{exception}"
        if THEOREM in list_checked(self.result):
            yield f"each branch is a run of the proven specification {THEOREM}"

    def list_scope(self) -> Iterator[str]:
        sweep = self.sweep
        yield from super().list_scope()
        if self.details.violation and not self.details.complete:
            yield f"the sweep has stopped at its first violation, after {sweep.tried:,} of {_count_branches(sweep.branches)}"
        untried = [kind for kind in KINDS if kind not in sweep.faults]
        subject = "this sweep" if self.details.complete and sweep.selection == ALL and not untried else "a full sweep"
        yield f"{subject} tries every single fault at every moment of one schedule, and not every interleaving"
        yield (
            f"this is the schedule of seed {sweep.seed} for the workload {sweep.workload}, with "
            f"{format_count(sweep.masters, 'master')}, {sweep.topology} etcd and {format_count(sweep.nodes, 'node')}"
        )
        if untried:
            yield f"its faults are {join_with_and(sweep.faults)}, but not {join_with_and(untried)}; `--set fault=all` adds these"
        if sweep.selection != ALL:
            yield f"faults happen only at {MOMENTS[sweep.selection]}"
            yield f"a process that has no part in these is spared then; `--set moments={ALL}` adds the other moments"

    def list_notes(self) -> Iterator[Note]:
        rows = [(f"{_count(each):,}", _describe_outcome(each), _format_faults(each.faults)) for each in self.sweep.outcomes]
        if rows:
            yield Note("outcomes", table=make_table([(*HEADS, "faults"), *rows], right=(0,)))
        yield from super().list_notes()

    def select_figures(self) -> dict[str, object]:
        return {}

    def draw_hazards(self) -> Iterator[tuple[ExploredHazard, Picture, list[Evidence]]]:
        """Yield each hazard with the picture and the steps of its shortest branch."""
        from kubeproof.conformance.report.pictures import cite_steps, draw_run

        for hazard in self.hazards:
            steps = cite_steps(hazard.steps or ())
            yield hazard, draw_run(hazard.run or "", steps, hazard.line or None, is_fresh=True), steps


def _count(outcome: SweepOutcome) -> int:
    return sum(outcome.faults.values())


def _count_branches(count: int) -> str:
    return f"{count:,} {'branch' if count == 1 else 'branches'}"


def _sum_faults(outcomes: Sequence[SweepOutcome]) -> dict[str, int]:
    kinds = dict.fromkeys(kind for outcome in outcomes for kind in outcome.faults)
    return {kind: sum(outcome.faults.get(kind, 0) for outcome in outcomes) for kind in kinds}


def _format_faults(counts: dict[str, int]) -> str:
    return ", ".join(f"{count:,} with {kind}" for kind, count in counts.items())


def _describe_outcome(outcome: SweepOutcome) -> str:
    elected = join_with_and(SHORT_NAMES.get(name, name) for name in outcome.elections)
    parts = [f"election of {elected}" if outcome.elections else "no election"]
    if outcome.has_unacknowledged_write:
        parts.append("an unacknowledged write")
    parts.append(format_count(outcome.created_pods, "new pod"))
    return ", ".join([*parts, *(f"hazard {id_}" for id_ in outcome.hazards)])
