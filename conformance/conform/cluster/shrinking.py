"""Reduces a plan to the few steps that a difference needs, by running parts of it on the cluster."""

import time
from collections.abc import Callable

from kubeproof.conformance.conform.cluster.generating import make_case
from kubeproof.conformance.conform.cluster.isolation import find_obstacle
from kubeproof.conformance.conform.cluster.plans import Case
from kubeproof.conformance.conform.cluster.player import INVARIANTS, Played
from kubeproof.conformance.conform.generated.shrinking import shrink_plan
from kubeproof.conformance.operators.properties import CONVERGES, STEPS_ACCEPTED

BUDGET_S = 45
UNSHRINKABLE = (INVARIANTS, STEPS_ACCEPTED, CONVERGES)
"""A right cluster violates the first two if steps are missing, and each attempt at the third takes minutes."""


def shrink_case(played: Played, key: str, run: Callable[[Case], Played]) -> Case | None:
    """Return a smaller plan that has had the difference with a key, if one is found in time."""
    finding = played.differences[key]
    if finding.property in UNSHRINKABLE or played.outage:
        return None
    deadline = time.monotonic() + BUDGET_S
    best = None

    def fails(candidate: Case) -> bool:
        nonlocal best
        if time.monotonic() < deadline and not any(map(find_obstacle, candidate.steps)) and key in run(candidate).differences:
            best = candidate
        return best is candidate

    count, _ = played.count_before(finding)
    case = played.case
    if case.generated:
        shrink_plan(case.generated.cut_after(count), lambda generated: fails(make_case(generated)))
        return best
    steps = case.plan.steps[:count]
    for index in reversed(range(count - 1)):
        fewer = (*steps[:index], *steps[index + 1 :])
        if fails(case._replace(plan=case.plan._replace(steps=fewer, invariants=()))):
            steps = fewer
    return best
