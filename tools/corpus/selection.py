"""Chooses few of the kept cases, and reduces each to the goals that no other chosen one has.

Reducing a case costs dozens of runs, so it comes after the choice. A case for a single goal is then very short, and the few that
cover much remain long enough to show how the features of a component work together.
"""

import heapq
from collections import Counter
from collections.abc import Collection, Sequence
from contextlib import suppress
from hashlib import sha256

from msgspec import structs

from kubeproof.conformance.systems.kubernetes.corpus.case import STEPS_MAX, Case
from kubeproof.conformance.systems.kubernetes.corpus.normal_form import encode
from tools.corpus.branches import Branches
from tools.corpus.chance import FURTHER, HOSTILE, Circumstances, count_steady_steps, find_changed_step, find_reversed_step
from tools.corpus.crashes import Crash
from tools.corpus.experiment import Trial, repeat
from tools.corpus.goals import OUTCOME, REVERSAL, Goal, weigh
from tools.corpus.reduction import reduce_case

BASE_COST = 10
"""A case costs as much as so many steps or actions, besides its own."""
HEIRS_MAX = 2
"""So many reduced cases are tried for a reversal that another case would otherwise be kept for."""


def choose(trials: Sequence[Trial], count: int, staying: Sequence[Trial]) -> list[Trial]:
    """Return at most so many trials that add the most goals for their size. It is the greedy solution of a set cover."""
    pool = [*trials]
    chosen: list[Trial] = []
    covered = {goal for trial in staying for goal in trial.goals}

    def rank(index: int) -> tuple[float, int]:
        return -weigh(pool[index].goals.keys() - covered) / _count_cost(pool[index].case), index

    heap = sorted(map(rank, range(len(pool))))
    checked = set()
    while heap and len(chosen) < count:
        former = heapq.heappop(heap)
        gain, index = present = rank(former[1])
        if not gain:
            continue
        if present != former:  # A gain only falls, so it is renewed when it comes up.
            heapq.heappush(heap, present)
        elif index in checked:
            chosen.append(pool[index])
            covered.update(pool[index].goals)
        elif length := count_steady_steps(pool[index], FURTHER[:3]):
            checked.add(index)
            pool[index] = pool[index].cut(length)
            heapq.heappush(heap, rank(index))
    return chosen


def reduce_all(trials: Sequence[Trial], branches: Branches, staying: Sequence[Trial]) -> list[Trial]:
    """Return the trials in their reduced forms and with their names, without those whose goals the others have."""
    holders = Counter(goal for trial in (*staying, *trials) for goal in trial.goals)
    done: list[Trial] = []
    for trial in reversed(trials):
        holders.subtract(trial.goals.keys())
        for goal in sorted(goal for goal in trial.goals if goal[0] == REVERSAL and not holders[goal]):
            holders[goal] += _hand_over(goal[1], [*staying, *done], branches)
        if own := {goal for goal in trial.goals if not holders[goal]}:
            reduced = _await_timer(reduce_trial(trial, own, branches), branches)
            holders.update(reduced.goals.keys())
            done.append(reduced._replace(case=name_case(reduced.case)))
    return [*{trial.case.name: trial for trial in reversed(done)}.values()]  # Two may have been reduced to the same case.


def reduce_trial(trial: Trial, goals: Collection[Goal], branches: Branches) -> Trial:
    """Return a smaller trial that still has these goals, and does not depend on chance."""
    reversals = sorted(goal[1] for goal in goals if goal[0] == REVERSAL)
    needed = {(OUTCOME, goal[1]) if goal[0] == REVERSAL else goal for goal in goals}
    accepted = [trial.cut(max(trial.goals[goal] for goal in goals) + 1)]

    def check(case: Case) -> Case | None:
        smaller = try_case(case, branches)
        if smaller is None or not needed <= smaller.goals.keys():
            return None
        if smaller.observations == accepted[-1].observations:  # It has only omitted what the API server fills in.
            accepted.append(smaller._replace(goals=accepted[-1].goals))
            return smaller.case
        for branch in [*reversals]:
            step = find_reversed_step(smaller, branches, branch)
            if step is None:
                reversals.sort(key=lambda other: other != branch)  # It will probably be the one that is lost next, too.
                return None
            smaller.goals[REVERSAL, branch] = step
        accepted.append(smaller)
        return smaller.case

    reduce_case(accepted[0].case, check)
    return next((smaller for smaller in reversed(accepted[1:]) if _is_steady(smaller, (HOSTILE, *FURTHER))), accepted[0])


def reduce_crash(case: Case, text: str, branches: Branches) -> Case:
    """Return a smaller case that has the same crash."""

    def check(smaller: Case) -> Case | None:
        try:
            repeat(smaller, branches)
        except Crash as crash:
            return smaller if str(crash) == text else None
        return None

    return name_case(reduce_case(case, check))


def name_case(case: Case) -> Case:
    """Return a case with a name that follows from its steps."""
    return structs.replace(case, name=f"{case.family}-{sha256(encode(case.steps).encode()).hexdigest()[:6]}")


def try_case(case: Case, branches: Branches) -> Trial | None:
    """Run a case. Return None if it has an invalid object, or if the reference crashes."""
    with suppress(Crash):
        return repeat(case, branches)
    return None


def _hand_over(branch: int, done: Sequence[Trial], branches: Branches) -> bool:
    """Return whether a reduced trial shows a reversal, too. The search credits only the first that does, but mostly many do."""
    heirs = sorted((trial for trial in done if (OUTCOME, branch) in trial.goals), key=lambda trial: _count_cost(trial.case))
    for heir in heirs[:HEIRS_MAX]:
        step = find_reversed_step(heir, branches, branch)
        if step is not None:
            heir.goals[REVERSAL, branch] = step
            return True
    return False


def _await_timer(trial: Trial, branches: Branches) -> Trial:
    """Add a step without actions if the components write in it. That shows the timers that the last action has started."""
    if len(trial.case.steps) < STEPS_MAX:
        longer = try_case(structs.replace(trial.case, steps=[*trial.case.steps, []]), branches)
        if longer and longer.observations[-1].changes and _is_steady(longer, (HOSTILE, FURTHER[0])):
            return longer._replace(goals=longer.goals | trial.goals)
    return trial


def _is_steady(trial: Trial, others: Sequence[Circumstances]) -> bool:
    return all(find_changed_step(trial.case, trial.observations, circumstances) is None for circumstances in others)


def _count_cost(case: Case) -> int:
    return BASE_COST + len(case.steps) + sum(map(len, case.steps))
