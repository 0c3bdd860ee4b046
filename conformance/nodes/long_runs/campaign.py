"""Takes many long runs, on several processors, and keeps one example of each cause of failure.

Runs are counted in the order of their seeds, and the budget is one of steps. So the outcome is the same on every machine.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import closing
from dataclasses import dataclass, field
from functools import partial
from itertools import count
from typing import NamedTuple

from kubeproof.conformance.nodes.long_runs.features import draw_features
from kubeproof.conformance.nodes.long_runs.libraries import open_library
from kubeproof.conformance.nodes.long_runs.properties import Failure
from kubeproof.conformance.nodes.long_runs.run import Case, draw_run
from kubeproof.conformance.nodes.long_runs.shrinking import cut_case
from kubeproof.conformance.nodes.protocol import Option
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.process.collector import throttle_collector
from kubeproof.conformance.run.text.progress import show_progress
from kubeproof.conformance.workers.processes import map_in_order

RUNS_PER_TASK = 50
STEPS_MAX = 1_600_000
"""The budget if the user names no number of runs."""


class Plan(NamedTuple):
    """Which runs to take. Run i has the seed `seed + i`. The options that are `given`, and any `members`, are not drawn."""

    node: str
    given: Mapping[str, Option]
    seed: int
    runs: int | None = None
    members: int | None = None


class Example(NamedTuple):
    """A failure, and the run that has it."""

    failure: Failure
    case: Case


@dataclass(slots=True)
class Tally:
    """The outcome of some runs. `failed` counts the runs with each key, and `examples` has the one with the shortest storm."""

    runs: int = 0
    steps: int = 0
    checked: Counter[str] = field(default_factory=Counter)
    failed: Counter[str] = field(default_factory=Counter)
    examples: dict[str, Example] = field(default_factory=dict)
    stop: LimitReached | None = None
    """The limit at which a worker has stopped. Another process need not have reached it."""

    def add(self, other: Tally) -> None:
        """Add the outcome of later runs."""
        self.runs += other.runs
        self.steps += other.steps
        self.checked += other.checked
        self.failed += other.failed
        for key, example in other.examples.items():
            if key not in self.examples or len(example.case.script) < len(self.examples[key].case.script):
                self.examples[key] = example


def take_runs(plan: Plan, tally: Tally, processors: int, limits: Limits) -> None:
    """Add the runs of a plan to a tally. Raises InvalidInput, LimitReached and WorkerLost."""
    work = partial(_take_some, plan, limits)
    with closing(map_in_order(work, _split_seeds(plan), processors, limits.check)) as results:
        for _, part in results:
            tally.add(part)
            if part.stop:
                raise part.stop
            share = tally.runs / plan.runs if plan.runs else tally.steps / STEPS_MAX
            show_progress(f"{tally.runs:,} long runs, {min(share, 1):.0%} done, {len(tally.failed)} causes of failure")
            if share >= 1:
                return


def _split_seeds(plan: Plan) -> Iterator[range]:
    for first in count(plan.seed, RUNS_PER_TASK):
        end = first + RUNS_PER_TASK
        if plan.runs is not None and end >= plan.seed + plan.runs:
            yield range(first, plan.seed + plan.runs)
            return
        yield range(first, end)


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
            examples = {key: Example(failure, cut_case(run, key)) for key, (failure, _) in run.failures.items()}
            tally.add(Tally(1, len(run.cluster.history), run.cluster.checked, Counter(examples.keys()), examples))
    return tally
