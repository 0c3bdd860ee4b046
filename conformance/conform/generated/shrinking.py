"""Reduces a plan with a violation to a few simple steps, with the shrinker of Hypothesis.

It first shrinks the set of steps, then each remaining step within the grammar of its move. Hypothesis expects that a test takes
milliseconds, and here it takes seconds. So a candidate is run only if it is a simplification of the best plan so far, and if it
is no part of one that has passed.
"""

from collections.abc import Callable
from typing import Any

from hypothesis import strategies as st

from kubeproof.conformance.conform.generated.drawing import make_entropy, shrink
from kubeproof.conformance.conform.generated.grammar import build_strategy, load_families
from kubeproof.conformance.conform.generated.moves import Move
from kubeproof.conformance.conform.generated.plan import GeneratedPlan
from kubeproof.impl.apiserver.strategy import Object

RUNS_MAX = 60


def shrink_plan(plan: GeneratedPlan, fails: Callable[[GeneratedPlan], bool]) -> GeneratedPlan:
    """Return a simpler plan that still fails."""
    shrinker = _Shrinker(plan, fails)
    shrinker.shrink_steps()
    for nodes in range(1, plan.nodes):
        if shrinker.consider(shrinker.best._replace(nodes=nodes)):
            break
    for index in range(len(shrinker.best.moves)):
        shrinker.shrink_move(index)
    shrinker.shrink_steps()
    return shrinker.best


class _Shrinker:
    def __init__(self, plan: GeneratedPlan, fails: Callable[[GeneratedPlan], bool]) -> None:
        self.best = plan
        self._fails = fails
        self._tried: list[GeneratedPlan] = []

    def consider(self, plan: GeneratedPlan) -> bool:
        """Keep a plan as the best one if it fails, and return whether it does."""
        if not plan.moves or plan in self._tried or len(self._tried) >= RUNS_MAX:
            return False
        self._tried.append(plan)
        if self._fails(plan):
            self.best = plan
        return self.best is plan

    def shrink_steps(self) -> None:
        """Drop steps, the last first, since later steps need earlier ones."""
        plan = self.best
        count = len(plan.moves)
        kept = {*range(1, count + 1)}

        def accept(flags: tuple[bool, ...]) -> bool:
            steps = {count - index for index, is_kept in enumerate(flags) if is_kept}
            candidate = plan.keep_steps(sorted(steps))
            if steps < kept and candidate and self.consider(candidate):
                kept.intersection_update(steps)
            return steps == kept

        shrink(st.tuples(*[st.booleans()] * count), b"\xff" * count, accept)

    def shrink_move(self, index: int) -> None:
        """Drop the optional fields of one step, and give the others simpler values."""
        if not self.best.moves[index].rests:
            self._consider_move(index, self.best.moves[index]._replace(rests=True))
        move = self.best.moves[index]
        passed: list[Object] = []

        def accept(value: Object) -> bool:
            moves = self.best.moves
            if not _is_part(value, moves[index].value, exactly=False) or any(_is_part(value, other) for other in passed):
                return False
            if self._consider_move(index, move._replace(value=value)):
                return True
            passed.append(value)
            return False

        shrink(build_strategy(load_families()[self.best.family], move.name), make_entropy(move.seed), accept)

    def _consider_move(self, index: int, move: Move) -> bool:
        moves = self.best.moves
        return self.consider(self.best._replace(moves=(*moves[:index], move, *moves[index + 1 :])))


def _is_part(part: Any, whole: Any, *, exactly: bool = True) -> bool:
    """Whether a value has only fields and items of another. Unless it must be so `exactly`, their values may differ."""
    if isinstance(part, dict) and isinstance(whole, dict):
        return all(key in whole and _is_part(child, whole[key], exactly=exactly) for key, child in part.items())
    if isinstance(part, list) and isinstance(whole, list):
        remaining = iter(whole)
        return all(any(_is_part(item, other, exactly=exactly) for other in remaining) for item in part)
    return not exactly or part == whole
