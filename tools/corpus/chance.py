"""Runs a case again under other circumstances, and finds the first step that they change.

Real programs choose other names, take time, start at another moment, and have races (races.py). A step that depends on any of
that has no single right answer. A reversed condition, on the other hand, should change a step.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.corpus.case import COLD_STEPS, Case, Moments, Observation
from kubeproof.conformance.systems.kubernetes.corpus.comparing import compare
from kubeproof.conformance.systems.kubernetes.corpus.families import FAMILIES
from kubeproof.conformance.systems.kubernetes.corpus.normal_form import OWN
from kubeproof.conformance.systems.kubernetes.corpus.reference import USUAL_CHANCE, USUAL_CLOCK, Chance, ReferenceRun
from tools.corpus.branches import Branches
from tools.corpus.crashes import Crash, catch_crashes
from tools.corpus.experiment import Trial
from tools.corpus.material import RELEASE
from tools.corpus.races import ContraryRun, OvertakenRun

REVERSALS_MAX = 5000
"""A controller that looks at all nodes each second takes one branch hundreds of times."""


class Circumstances(NamedTuple):
    """What differs between runs. The namespace is part of some templates, and so it changes their hashes."""

    chance: Chance = USUAL_CHANCE
    clock: Sequence[Moments] = USUAL_CLOCK
    namespace: str = OWN
    run: type[ReferenceRun] = ReferenceRun


def _shift_clock(shift_s: float, startup_s: float, shortening_s: float) -> list[Moments]:
    clock = []
    for step, moments in enumerate(USUAL_CLOCK):
        start = moments.start + shift_s
        clock.append(Moments(start, moments.end + shift_s - shortening_s, start + startup_s if step in COLD_STEPS else None))
    return clock


USUAL = Circumstances()
HOSTILE = Circumstances(Chance(1, is_slow=True), _shift_clock(61 * 60 + 0.9, startup_s=3, shortening_s=1), "other1", ContraryRun)
"""It changes everything at once, and so reveals most of what depends on chance."""
FURTHER = tuple(
    Circumstances(Chance(seed, is_slow=seed == 3), _shift_clock(seed * 3600, (seed + 1) % 3, 0), f"other{seed}", run)
    for seed, run in enumerate((ContraryRun, ReferenceRun, OvertakenRun, ReferenceRun), 2)
)
"""Each further run halves the chance that a tie of two stays hidden. The first is only contrary and the second only slow, since
components that react to each action by itself have fewer races. The first has no delay at the start, since that would hide a
write that comes too early. In the third, the components react to each action just after the next one."""


def count_steady_steps(trial: Trial, others: Sequence[Circumstances]) -> int:
    """Return how many of the first steps are the same under all of these circumstances."""
    for circumstances in others:
        step = find_changed_step(trial.case, trial.observations, circumstances)
        if step == 0:
            return 0
        if step is not None:
            trial = trial.cut(step)
    return len(trial.case.steps)


def find_reversed_step(trial: Trial, branches: Branches, *reversed_branches: int) -> int | None:
    """Return the first step that changes if the reference never takes some branches, or None."""
    with branches.record(*reversed_branches, reversals_max=REVERSALS_MAX):
        return find_changed_step(trial.case, trial.observations, USUAL)


def find_changed_step(case: Case, expected: Sequence[Observation], circumstances: Circumstances) -> int | None:
    """Return the first step in which the reference does something else or crashes, or None."""
    seen: list[Observation] = []

    def observe() -> Iterator[Observation]:
        chance, clock, namespace, make_run = circumstances
        run = make_run(FAMILIES[case.family], RELEASE, chance, clock, namespace)
        for actions in case.steps:
            run.begin()
            for action in actions:
                run.perform(action)
            seen.append(run.finish())
            yield seen[-1]

    try:
        with catch_crashes():
            difference = next(compare(case, expected, observe()), None)
    except Crash:
        return len(seen)
    return difference.step if difference else None
