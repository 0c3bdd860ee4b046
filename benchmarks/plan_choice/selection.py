"""Takes the plans that cover most for their cost, by the greedy method for budgeted maximum coverage."""

import re
from collections.abc import Iterator, Sequence, Set
from typing import NamedTuple

from benchmarks.plan_choice.coverage import ASSERTION, BRANCH, CHANGE, CLAUSE, FEATURE, FIELD, SITUATION, Candidate, Goal

WEIGHTS = {BRANCH: 1.0, FIELD: 1.0, CHANGE: 0.5, CLAUSE: 0.3, ASSERTION: 3.0, SITUATION: 30.0, FEATURE: 1000.0}
"""A clause counts although nothing may depend on it. A situation pays for a short plan. Each feature must have a plan."""
FACTORS = {"kube-scheduler": 1.5}
"""The scheduler has a quarter of the goals, but is one of the two programs that are tested."""
SETTING = re.compile(r"\w+ spec\.")
"""How the text of a goal starts if its field is in the spec of an object."""


class Offer(NamedTuple):
    """To take a candidate up to a `length`, with what that adds for each unit of its further `cost`."""

    rate: float
    cost: float
    length: int


def select(candidates: Sequence[Candidate], budget: float) -> list[Candidate]:
    """Return the plans in the order in which they are taken. A generated one is cut where its further steps pay too little."""
    lengths: dict[int, int] = {}
    covered: set[Goal] = set()
    while True:
        offers = [
            (offer, number)
            for number, candidate in enumerate(candidates)
            for offer in _list_offers(candidate, lengths.get(number, 0), covered)
            if offer.cost <= budget
        ]
        if not offers:
            return [candidates[number].cut(length) for number, length in lengths.items()]
        best, number = max(offers)
        lengths[number] = best.length
        covered |= candidates[number].cut(best.length).goals
        budget -= best.cost


def keep_settings(chosen: Sequence[Candidate], candidates: Sequence[Candidate]) -> list[Candidate]:
    """Return the chosen plans, and each written one that shows the effect of a setting which they do not.

    A setting, such as the partition of a StatefulSet, has too few goals to pay for a plan. But users rely on it.
    """
    kept = [*chosen]
    covered = {goal for plan in chosen for goal in plan.goals}
    for plan in candidates:
        if not plan.document and any(map(_is_setting, plan.goals - covered)):
            kept.append(plan)
            covered |= plan.goals
    return kept


def _is_setting(goal: Goal) -> bool:
    """Whether a goal is a field of a spec, or a branch of the scheduler, such as that which counts a sidecar."""
    if goal.sort == FIELD:
        return bool(SETTING.match(goal.text))
    return (goal.sort, goal.component) == (BRANCH, "kube-scheduler")


def _list_offers(candidate: Candidate, taken: int, covered: Set[Goal]) -> Iterator[Offer]:
    """Yield the ways to continue a plan of which so many periods are taken. A written one is taken whole."""
    gain = 0.0
    cost = 0.0
    for length, period in enumerate(candidate.periods[taken:], taken + 1):
        gain += sum(WEIGHTS[goal.sort] * FACTORS.get(goal.component, 1) for goal in period.goals if goal not in covered)
        cost += period.cost
        if gain and (candidate.document or length == len(candidate.periods)):
            yield Offer(gain / cost, cost, length)
