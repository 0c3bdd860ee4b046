"""Chooses the checks of `kubeproof verify --quick` by the mistakes that they notice in a second, and writes quick.tsv.

A sample of mutants is tried, together with those of unsafe.tsv. That is too few for each statement to have one, so a check gets
two credits. One is for the tried mutants that it has noticed. The other is for the untried ones in the statements that it
executes, at the rate that the trials have measured for its family. A family that has executed a statement n times has only
1/(n + 1) of that rate left for it, since similar checks miss similar mistakes.

The checks that the table of parts and missed.tsv need come first. Then the one with the most new credit for its time is added,
until the time is used up: the greedy method for budgeted maximum coverage. refinements.py then revises the explorations of
the elector, the scheduler and the controllers.
"""

from __future__ import annotations

import argparse
import heapq
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from math import inf
from pathlib import Path
from typing import Protocol

import msgspec

from benchmarks.mutants import coverage
from benchmarks.mutants.coverage import IMPORTS, Covered
from benchmarks.mutants.mutations import PACKAGES, Mutation, count_mutations, get_package, listed, sample
from benchmarks.mutants.statements import all_statements
from benchmarks.mutants.trial import NOTICED, Effort, Outcome, get_family, trial
from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.commands.verify.parts import PARTS, PAUSED_LEADERS
from kubeproof.conformance.commands.verify.shipped import QUICK
from kubeproof.conformance.commands.verify.simulations import FAILOVERS
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.scenarios.scenario import list_shipped, load, load_in_default_release
from kubeproof.models.catalogue import NAMES

TRIALS = coverage.FILE.with_name("trials.json")
UNSAFE = Path(__file__).with_name("unsafe.tsv")
MISSED = Path(__file__).with_name("missed.tsv")
"""Mistakes that `--quick` has once missed, and must notice from then on."""
STATES_MAX = 3000
"""A larger search needs machine code, and compiling that takes a fresh clone longer than all the small ones."""
Statement = tuple[str, int]
"""The path of a file, and a line."""


class Ranking(Protocol):
    """What each check would add to a selection."""

    def compute(self, name: str) -> float:
        """Return the credit of a check."""

    def take(self, name: str) -> None:
        """Add a check to the selection."""


class Credits:
    """The share of all mistakes that each check would be the first to notice, after those that were taken."""

    def __init__(self, measured: Mapping[str, Covered], outcomes: Sequence[Outcome], shares: Mapping[Statement, float]) -> None:
        self._measured = measured
        self._rates = estimate_rates(outcomes)
        self._tried = len(outcomes)
        self._unnoticed = defaultdict(float, shares)
        self._executions = Counter[tuple[str, Statement]]()
        self.noticed = Counter(outcome.check for outcome in outcomes if outcome.fate in NOTICED)

    def compute(self, name: str) -> float:
        """Return the credit of a check."""
        return self.noticed[name] / self._tried + sum(self._expect(name).values())

    def take(self, name: str) -> None:
        """Add a check to the selection."""
        for statement, share in self._expect(name).items():
            self._unnoticed[statement] -= share
            self._executions[get_family(name), statement] += 1

    def _expect(self, name: str) -> dict[Statement, float]:
        family = get_family(name)
        rate = self._rates[family]
        executed = [(path, line) for path, lines in self._measured[name].lines.items() for line in lines]
        return {at: self._unnoticed[at] * rate / (1 + self._executions[family, at]) for at in executed}


def estimate_rates(outcomes: Iterable[Outcome]) -> Mapping[str, float]:
    """Return for each family how often its first check notices a mistake that it executes, by Laplace's rule of succession."""
    noticed = Counter[str]()
    chances = defaultdict[str, float](float)
    for outcome in outcomes:
        families = Counter(map(get_family, outcome.passed))
        if outcome.fate in NOTICED:
            noticed[get_family(outcome.check)] += 1
            families[get_family(outcome.check)] += 1
        for family, count in families.items():
            chances[family] += sum(1 / number for number in range(1, count + 1))
    return defaultdict(lambda: 1 / 2, {family: (noticed[family] + 1) / (total + 2) for family, total in chances.items()})


def select(credit: Ranking, seconds: Mapping[str, float], required: Iterable[str], budget_s: float) -> list[str]:
    """Return the required checks, and then the best ones that fit."""
    chosen = [*dict.fromkeys(required)]
    for name in chosen:
        credit.take(name)
    left_s = budget_s - sum(seconds[name] for name in chosen)

    def rank(name: str) -> tuple[float, str]:
        return -credit.compute(name) / seconds[name], name

    # Credits only fall, so a check that still leads after its own update is the best.
    waiting = sorted(rank(name) for name in seconds if name not in chosen)
    while waiting:
        _, name = heapq.heappop(waiting)
        if seconds[name] > left_s or not credit.compute(name):
            continue
        if waiting and rank(name) > waiting[0]:
            heapq.heappush(waiting, rank(name))
            continue
        credit.take(name)
        chosen.append(name)
        left_s -= seconds[name]
    return chosen


def list_required(seconds: Mapping[str, float]) -> list[str]:
    """Return the failovers, and for each specification a real trace and the cheapest scenario that refines it."""
    scenarios = {path.stem: load(path.stem) for path in list_shipped()}
    holding = {name: scenario.refines for name, scenario in scenarios.items() if scenario.expected is Verdict.HOLDS}
    choices = [
        [f"simulate/cluster/{FAILOVERS}"],
        *[[*checks.list_explorations([part.scenario])] for part in PARTS],
        *[[*checks.list_explorations(name for name in holding if spec in holding[name])] for spec in NAMES],
    ]
    required = [*checks.list_validations(is_quick=True), *checks.list_explorations(PAUSED_LEADERS)]
    for names in choices:
        if not any(name in required for name in names):
            required.append(min(seconds.keys() & names, key=seconds.__getitem__))
    return required


def is_large(check: str) -> bool:
    """Return whether a check is an exploration of too many states."""
    if not check.startswith(coverage.EXPLORE):
        return False
    scenario = load_in_default_release(check.rpartition("/")[2]).shrink_to_smallest()
    return (scenario.get_pinned_count() or 0) > STATES_MAX


def weigh_statements(paths: Iterable[str]) -> dict[Statement, float]:
    """Return the share of each statement in all mutants."""
    counts = {(path, line): count for path in paths for line, count in count_mutations(path).items()}
    total = sum(counts.values())
    return {at: count / total for at, count in counts.items()}


def try_mutants(mutations: Iterable[Mutation], measured: Mapping[str, Covered], seconds: float) -> list[Outcome]:
    """Return the outcomes of hasty trials."""
    loaded = coverage.preload_checks()
    outcomes = []
    for mutation in mutations:
        outcomes.append(trial(mutation, lambda: loaded, measured, Effort(seconds, is_hasty=True)))
        print(f"{outcomes[-1]}: {mutation}", flush=True)
    return outcomes


def main() -> None:
    """Try the mutants, and write the selection."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.mutants.selection", description=__doc__)
    parser.add_argument("--count", type=int, default=8, help="mutants of each package")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=4, help="processor time for each mutant")
    parser.add_argument("--budget", type=float, default=82, help="processor time of the selected checks")
    parser.add_argument("--reuse", action="store_true", help="take the trials of the last run")
    options = parser.parse_args()
    paths = [path for path in all_statements() if get_package(path) in PACKAGES]
    measured = coverage.read()
    if not options.reuse:
        drawn = [mutation for package in PACKAGES for mutation in sample(package, paths, options.count, options.seed)]
        TRIALS.write_bytes(msgspec.json.encode(try_mutants([*listed(UNSAFE), *drawn], measured, options.seconds)))
    missed = try_mutants(listed(MISSED), measured, inf)
    if any(outcome.fate not in NOTICED for outcome in missed):
        raise SystemExit(f"no check notices one of {MISSED.name}: write a scenario for it")
    outcomes = msgspec.json.decode(TRIALS.read_bytes(), type=list[Outcome])
    credit = Credits(measured, outcomes, weigh_statements(paths))
    seconds = {name: covered.seconds for name, covered in measured.items() if name != IMPORTS and not is_large(name)}
    chosen = select(credit, seconds, [*list_required(seconds), *[outcome.check for outcome in missed]], options.budget)
    rows = [f"{name}\t{seconds[name]:.2f}\t{credit.noticed[name]}\n" for name in sorted(chosen)]
    QUICK.write_text("".join(["check\tprocessor seconds\ttried mutants that it was the first to notice\n", *rows]))
    noticed = sum(credit.noticed[name] for name in chosen)
    print(f"{len(chosen)} of {len(seconds)} checks were the first to notice {noticed} of {credit.noticed.total()} mutants")


if __name__ == "__main__":
    main()
