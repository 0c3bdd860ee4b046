"""Takes many long runs, on several processors, and keeps one example of each cause of failure.

Runs are counted in the order of their seeds, and the budget is one of steps. So the outcome is the same on every machine.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from functools import partial
from itertools import count
from typing import NamedTuple

from kubeproof.conformance.nodes.long_runs.features import draw_features
from kubeproof.conformance.nodes.long_runs.hazards import Hazard, find_hazard
from kubeproof.conformance.nodes.long_runs.libraries import open_library
from kubeproof.conformance.nodes.long_runs.members import SNAPSHOT
from kubeproof.conformance.nodes.long_runs.properties import Failure
from kubeproof.conformance.nodes.long_runs.run import Case, Run, draw_run
from kubeproof.conformance.nodes.long_runs.shrinking import cut_case
from kubeproof.conformance.nodes.protocol import Option
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.process.collector import throttle_collector
from kubeproof.conformance.run.text.progress import show_progress
from kubeproof.conformance.workers.processes import map_in_order

RUNS_PER_TASK = 50
STEPS_MAX = 1_600_000
"""The budget if the user names no number of runs. At least half of either budget must go into whole runs."""
RUNS_FACTOR_MAX = 5
STEPS_FACTOR_MAX = 2
"""How far a budget is exceeded to replace the runs that excused failures have ended."""
COVERING_RUNS_MAX = 60
"""How many further runs may look for the features and trials that only ended runs have had."""
_STEP = "the step"


class Plan(NamedTuple):
    """Which runs to take. Run i has the seed `seed + i`. The options that are `given`, and any `members`, are not drawn."""

    node: str
    given: Mapping[str, Option]
    seed: int
    runs: int | None = None
    members: int | None = None
    hazards: Sequence[Hazard] = ()
    """The known bugs that this version of the library has."""


class Example(NamedTuple):
    """A failure, the run that has it, and the known bug that explains it there."""

    failure: Failure
    case: Case
    hazard: Hazard | None

    def rank(self) -> tuple[bool, int]:
        """Return what is lowest for the best example. A run that a hazard explains must not stand for one that it does not."""
        return self.hazard is not None, len(self.case.script)


@dataclass(slots=True)
class Tally:
    """The outcome of some runs. `failed` counts the runs with each key, and `examples` has the best one."""

    runs: int = 0
    steps: int = 0
    whole_runs: int = 0
    whole_steps: int = 0
    checked: set[str] = field(default_factory=set)
    """The properties that could have failed in a whole run."""
    judged: set[str] = field(default_factory=set)
    interrupted: set[str] = field(default_factory=set)
    """Trials, as in a Record."""
    of_whole: set[str] = field(default_factory=set)
    of_ended: set[str] = field(default_factory=set)
    """The settings and the kinds of step that the whole runs have had, and the others."""
    failed: Counter[str] = field(default_factory=Counter)
    examples: dict[str, Example] = field(default_factory=dict)
    stop: LimitReached | None = None
    """The limit at which a worker has stopped. Another process need not have reached it."""

    def add(self, other: Tally) -> None:
        """Add the outcome of later runs."""
        self.runs += other.runs
        self.steps += other.steps
        self.whole_runs += other.whole_runs
        self.whole_steps += other.whole_steps
        self.checked |= other.checked
        self.judged |= other.judged
        self.interrupted |= other.interrupted
        self.of_whole |= other.of_whole
        self.of_ended |= other.of_ended
        self.failed += other.failed
        for key, example in other.examples.items():
            if key not in self.examples or example.rank() < self.examples[key].rank():
                self.examples[key] = example

    def measure_share(self, plan: Plan) -> float:
        """Return how much of the budget is used."""
        return self.runs / plan.runs if plan.runs else self.steps / STEPS_MAX

    def has_enough_whole_runs(self, plan: Plan) -> bool:
        return 2 * self.whole_runs >= plan.runs if plan.runs else 2 * self.whole_steps >= STEPS_MAX


def take_runs(plan: Plan, tally: Tally, processors: int, limits: Limits) -> None:
    """Add the runs of a plan to a tally. Raises InvalidInput, LimitReached and WorkerLost."""
    seeds = _split_seeds(plan.seed, RUNS_PER_TASK, plan.runs)
    _take_until(lambda: tally.measure_share(plan) >= 1, seeds, plan, tally, processors, limits)


def replace_ended_runs(plan: Plan, tally: Tally, processors: int, limits: Limits) -> None:
    """Take further runs in place of those that failures have ended, since some may avoid the cause. Raises as `take_runs`."""
    share_max = RUNS_FACTOR_MAX if plan.runs else STEPS_FACTOR_MAX

    def is_done() -> bool:
        return tally.has_enough_whole_runs(plan) or tally.measure_share(plan) >= share_max

    if is_done():
        return
    size = RUNS_PER_TASK
    runs_left = None
    if plan.runs:
        size = min(size, 1 + max(0, plan.runs // 2 - tally.whole_runs) // 4)  # So the last task takes few needless runs.
        runs_left = share_max * plan.runs - tally.runs
    _take_until(is_done, _split_seeds(plan.seed + tally.runs, size, runs_left), plan, tally, processors, limits)


def cover_features(plan: Plan, tally: Tally, limits: Limits) -> None:
    """Take further runs until each feature and trial of an ended run is checked. Raises InvalidInput and LimitReached."""
    runs_max = tally.runs + COVERING_RUNS_MAX

    def is_done() -> bool:
        return (tally.of_ended <= tally.of_whole and tally.interrupted <= tally.judged) or tally.runs >= runs_max

    if is_done() or not tally.has_enough_whole_runs(plan):
        return
    with open_library(plan.node) as library, throttle_collector():
        for seed in count(plan.seed + tally.runs):
            if is_done():
                return
            limits.check()
            features = draw_features(seed, library.options, plan.given, plan.members)
            lacking = (tally.of_ended - tally.of_whole) | (tally.interrupted - tally.judged)
            # Some settings are rare, so only the seeds that draw one are taken. Which steps a run has shows only afterwards.
            if lacking & {*features.name_settings(), *features.trials} or any(name.startswith(_STEP) for name in lacking):
                tally.add(_count_run(draw_run(library, features), plan.hazards))


def _take_until(
    is_done: Callable[[], bool], seeds: Iterator[range], plan: Plan, tally: Tally, processors: int, limits: Limits
) -> None:
    with closing(map_in_order(partial(_take_some, plan, limits), seeds, processors, limits.check)) as results:
        for _, part in results:
            tally.add(part)
            if part.stop:
                raise part.stop
            share = min(tally.measure_share(plan), 1)
            show_progress(f"{tally.runs:,} long runs, {share:.0%} done, {len(tally.failed)} causes of failure")
            if is_done():
                return


def _split_seeds(start: int, size: int, total: int | None = None) -> Iterator[range]:
    for first in count(start, size):
        if total is not None and first + size >= start + total:
            yield range(first, start + total)
            return
        yield range(first, first + size)


def _take_some(plan: Plan, limits: Limits, seeds: range) -> Tally:
    tally = Tally()
    with open_library(plan.node) as library, throttle_collector():
        for seed in seeds:
            try:
                limits.check()
            except LimitReached as stop:
                tally.stop = stop
                break
            run = draw_run(library, draw_features(seed, library.options, plan.given, plan.members))
            tally.add(_count_run(run, plan.hazards))
    return tally


def _count_run(run: Run, hazards: Sequence[Hazard]) -> Tally:
    record = run.cluster.record
    tally = Tally(1, len(run.cluster.history), judged=record.judged, interrupted=record.interrupted)
    features = run.cluster.features.name_settings()
    features |= {f"{_STEP} `{step.name}`" for step in run.cluster.history if step.event or step.name == SNAPSHOT}
    if run.is_whole:
        tally.of_whole = features
        tally.whole_runs = 1
        tally.whole_steps = tally.steps
        tally.checked = {*record.checked}
    else:
        tally.of_ended = features
    for key, (failure, _) in run.failures.items():
        tally.failed[key] = 1
        tally.examples[key] = Example(failure, cut_case(run, key), find_hazard(hazards, failure, run.list_steps(key)))
    return tally
