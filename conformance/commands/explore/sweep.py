"""Presents the result of a sweep: which faults were tried, what has come of them, and the story of each finding."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from math import ceil
from typing import TYPE_CHECKING

from kubeproof.conformance.commands.explore.hazards import list_reachable_hazards
from kubeproof.conformance.report.diagnosis import Note, Problem, Table, make_table
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.opening import point_to_help
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails, ExploredHazard, SweepOutcome, SweepSummary
from kubeproof.conformance.run.results.place import Place
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import list_checked
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.sweep.faults import IN_SEARCH, KINDS, OF_PROCESSES
from kubeproof.conformance.sweep.hazards import PREVENTIONS
from kubeproof.conformance.sweep.moments import ALL, MOMENTS
from kubeproof.impl.control_plane.cluster import API_SERVER

if TYPE_CHECKING:
    from kubeproof.conformance.report.pictures import Picture

HEADS = ("branches", "outcome")
NOTHING = "the fault changes nothing, so it does not count as survived"
THEOREM = "end_to_end"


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
                fixes=make_fixes(f"what prevents it: {PREVENTIONS[hazard.id]}"),
                replay=hazard.replay or "",
            )

    def describe_violations(self) -> Iterator[Problem]:
        violation = self.details.violation
        assert violation
        fix = self.next_step or point_to_help(self.result)
        if self.sweep.forbidden_hazard:
            fix = f"what prevents it: {PREVENTIONS[self.sweep.forbidden_hazard]}"
        elif self.result.property in self.sweep.invariants:
            fix = "change the workload, or let the invariant allow this state; `-v` lists all steps"
        yield Problem(
            self.heading,
            self.result.message,
            ids=(self.result.property or "",),
            places=(Place("the branch, for `kubeproof replay`", self.counterexample, None),) if self.counterexample else (),
            why=() if violation.summary.faults else ("this happens even without a fault",),
            steps=tuple(violation.summary.key_steps[:-1]),  # The last one repeats the message.
            all_steps=tuple(violation.sentences or ()),
            fixes=make_fixes(fix),
            replay=self.replay or "",
        )

    def advise_on_gaps(self) -> str:
        if self.details.complete:
            return ""
        fewer = "workload=NAME/rollout" if self.sweep.has_files else "moments=writes"
        return (
            f"try fewer faults, as with `--set fault=crash {fewer}`" if self.sweep.faults else f"narrow it with `--set {fewer}`"
        )

    def list_tables(self) -> Iterator[Table]:
        """Yield what has happened in how many branches, for each workload and story."""
        if self.result.verdict is Verdict.VIOLATED:
            return
        sweep = self.sweep
        for workload, usual_ms in sweep.schedules.items():
            own = [outcome for outcome in sweep.outcomes if outcome.workload == workload]
            for story in dict.fromkeys(outcome.story for outcome in own):
                outcomes = [outcome for outcome in own if outcome.story == story]
                rows = [(f"{count:,}", text) for text, count in _count_facts(outcomes, usual_ms, has_files=sweep.has_files)]
                what = "one fault" if story is None else f'"{story}"'
                title = f"{what} during {workload}, in {_count_branches(sum(map(_count, outcomes)))}" if sweep.has_files else ""
                yield make_table([HEADS, *rows], title, right=(0,))

    def list_passed(self) -> Iterator[str]:
        if self.result.verdict is not Verdict.HOLDS:
            return
        exception = " other than by a hazard" if self.hazards else ""
        survived = _count_branches(sum(_count(outcome) for outcome in self.sweep.outcomes if not outcome.is_unchanged))
        rests = " comes to rest, and" if all(outcome.is_finished for outcome in self.sweep.outcomes) else ""
        yield f"in {survived} whose fault has an effect, the cluster{rests} violates no checked property{exception}"
        if THEOREM in list_checked(self.result):
            yield f"each branch is a run of the proven specification {THEOREM}"

    def list_scope(self) -> Iterator[str]:
        sweep = self.sweep
        yield from super().list_scope()
        if self.details.violation and not self.details.complete:
            yield f"the sweep has stopped at its first violation, after {sweep.tried:,} of {_count_branches(sweep.branches)}"
        if not sweep.tried:
            return
        cluster = f"{format_count(sweep.masters, 'master')}, {sweep.topology} etcd and {format_count(sweep.nodes, 'node')}"
        untried = [kind for kind in KINDS if kind not in sweep.faults]
        if sweep.has_files:
            yield f"a sweep tries the moments of one schedule (seed {sweep.seed}), and not every interleaving, with {cluster}"
            leaders = join_with_and(f"{component} on {machine}" for component, machine in sweep.leaders.items())
            yield f"the leaders are {leaders}; `--seed` moves them"
            yield "its times are those of simulated runs, and no bounds; a container serves, or succeeds after 1 s"
            yield from sweep.assumptions
        else:
            subject = "this sweep" if self.details.complete and sweep.selection == ALL and not untried else "a full sweep"
            yield f"{subject} tries every single fault at every moment of one schedule, and not every interleaving"
            yield f"this is the schedule of seed {sweep.seed} for the workload {sweep.workload}, with {cluster}"
        if not sweep.faults:
            yield "it has tried only your stories; `--faults all` adds every single fault"
        elif untried:
            yield f"its faults are {join_with_and(sweep.faults)}, but not {join_with_and(untried)}; `--set fault=all` adds these"
        if sweep.selection != ALL:
            yield f"faults happen only at {MOMENTS[sweep.selection]}"
            yield f"a process that has no part in these is spared then; `--set moments={ALL}` adds the other moments"
        if wider := [kind for kind in sweep.faults if kind in OF_PROCESSES]:
            others = join_with_and(dict.fromkeys(name for kind in wider for name in IN_SEARCH[kind] if name not in wider))
            yield f"a search has the hazards of {join_with_and(wider)} only together with {others}, as its own hit only leaders"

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


def _list_facts(outcome: SweepOutcome) -> Iterator[tuple[int, str]]:
    """Yield what has happened, each with the position of its topic."""
    yield from ((0, f"hazard {id_}") for id_ in outcome.hazards)
    yield from ((1, error) for error in outcome.errors)
    if outcome.has_unacknowledged_write:
        yield 1, "a write takes effect without an acknowledgement"
    yield from ((2, f"informers of {name} list again") for name in outcome.relists)
    yield from ((2, f"informers of {name} resume their watches without a list") for name in outcome.resumed_watches)
    yield from ((3, f"{name} gets a new leader") for name in outcome.elections)
    for name in outcome.exits:
        yield (
            3,
            f"{name} is restarted for lack of etcd" if name == API_SERVER else f"the leader of {name} loses its Lease and exits",
        )
    yield 4, format_count(outcome.created_pods, "new pod")
    yield from ((4, remark) for remark in outcome.remarks)
    if not outcome.is_finished:
        yield 5, "the work is not finished"
    if outcome.is_unchanged:
        yield 6, NOTHING


def _count_facts(outcomes: Sequence[SweepOutcome], usual_ms: int, *, has_files: bool) -> list[tuple[str, int]]:
    """Return each fact with its number of branches. What users ask about their own cluster is also told if it never happens."""
    counts: Counter[tuple[int, str]] = Counter()
    for outcome in outcomes:
        counts.update(dict.fromkeys(_list_facts(outcome), _count(outcome)))
    total = sum(map(_count, outcomes))
    absences = {
        (1, "no client gets an error"): [outcome.errors for outcome in outcomes],
        (2, "no informer lists again, except in a process that starts or becomes leader"): [each.relists for each in outcomes],
        (3, "no leader exits for the loss of its Lease"): [outcome.exits for outcome in outcomes],
    }
    counts.update({fact: total for fact, found in absences.items() if has_files and not any(found)})
    if finished := [outcome for outcome in outcomes if outcome.is_finished]:
        least, most = min(each.work_ms[0] for each in finished), max(each.work_ms[1] for each in finished)
        times = " to ".join(dict.fromkeys(map(_format_seconds, (least, most))))
        counts[5, f"the work is finished after {times} s ({_format_seconds(usual_ms)} s without a fault)"] = sum(
            map(_count, finished)
        )
    if waiting := [outcome for outcome in outcomes if outcome.wait_ms and outcome.is_finished]:
        longest = _format_seconds(max(outcome.wait_ms for outcome in waiting))
        counts[1, f"with its retries, a client's write takes up to {longest} s"] = sum(map(_count, waiting))
    return [(text, count) for (_, text), count in sorted(counts.items(), key=lambda item: (item[0][0], -item[1], item[0][1]))]


def _format_seconds(time_ms: int) -> str:
    return f"{ceil(time_ms / 100) / 10:.1f}"


def _describe_outcome(outcome: SweepOutcome) -> str:
    return "; ".join(text for _, text in _list_facts(outcome))
