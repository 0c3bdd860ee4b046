"""Finds shortest runs, by asking for one more write at a time."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import z3

from kubeproof.models.logic import z3_terms
from kubeproof.models.logic.counterexamples import ReadersDisagree
from kubeproof.models.logic.deadline import check_time, solve_in_time
from kubeproof.models.logic.formulas import Formula, Not
from kubeproof.models.logic.z3_terms import Made, implication, is_true, negation
from kubeproof.models.typed_store.decisions import Property, Step
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.replay import History, Impossible, find_violation
from kubeproof.models.typed_store.search.bits import Codes, Register, Scope
from kubeproof.models.typed_store.search.frames import Frame, find_among, list_versions
from kubeproof.models.typed_store.search.one_process import OneProcess
from kubeproof.models.typed_store.search.reductions import Reductions
from kubeproof.models.typed_store.terms import Exists, Variable, Version
from kubeproof.models.typed_store.translation import all_of, any_of, differ, translate

Goal = Property | Step
"""A property to violate, or a step to take."""


def deny_premise(claim: Property) -> Property:
    """Return the property that is violated where this one has something to say."""
    return replace(claim, condition=Not(claim.premise))


class Search:
    """The runs of a design within a scope. With `keeps_order`, it tries each order of writes to different objects."""

    def __init__(self, outline: Outline, scope: Scope, *, has_one_process: bool = False, keeps_order: bool = False) -> None:
        self._outline = outline
        self._codes = Codes(outline, scope)
        self._solver = z3.SolverFor("QF_FD")
        self._solver.set(rlimit=scope.work)
        self._frames: list[Frame] = []
        self._reductions = Reductions(outline, self._codes, has_one_process=has_one_process, keeps_order=keeps_order)
        self._process = OneProcess() if has_one_process else None
        self.length = -1
        """The number of writes that was tried last."""
        self.settled = -1
        """No run of up to so many writes reaches a goal that each call has asked for in vain."""

    def deepen(self, goals: Sequence[Goal]) -> dict[Goal, History]:
        """Try the runs with one more write, and return those that reach goals. Each has been repeated on concrete objects.

        To find a run is often easier than to show that there is none, so it is worth going on after a length is not settled.
        """
        check_time()
        self.length += 1
        if self.length:
            self._add_frame()
        found: dict[Goal, History] = {}
        flags = {goal: z3.FreshBool() for goal in goals}
        z3_terms.add(self._solver, *(implication(flag, self._encode_goal(goal)) for goal, flag in flags.items()))
        while (outcome := self._solve([flag for goal, flag in flags.items() if goal not in found])) == z3.sat:
            model = self._solver.model()
            found |= {goal: self._replay(model, goal) for goal in goals if goal not in found and is_true(model, flags[goal])}
        if outcome == z3.unsat and self.settled == self.length - 1:
            self.settled = self.length
        return found

    def _solve(self, alternatives: Sequence[Made]) -> Any:
        some = z3.FreshBool()
        z3_terms.add(self._solver, implication(some, any_of(alternatives)))
        return solve_in_time(self._solver, [some])

    def _replay(self, model: Any, goal: Goal) -> History:
        history = History()
        try:
            for frame in self._frames:
                history.apply(frame.decode(model))
        except Impossible as reason:
            raise ReadersDisagree(f"the search has found a run whose step {len(history.moves) + 1} fails: {reason}") from None
        if isinstance(goal, Property) and find_violation(goal, history) is None:
            raise ReadersDisagree(f"the search has found a run that does not violate {goal.name}")
        return history

    def _add_frame(self) -> None:
        frame = Frame(self._outline, self._codes, self._frames)
        self._frames.append(frame)
        z3_terms.add(self._solver, *frame.list_constraints(), *self._reductions.add_frame(frame))
        if self._process is not None:
            z3_terms.add(self._solver, *self._process.add_frame(frame))

    def _encode_goal(self, goal: Goal) -> Made:
        if isinstance(goal, Property) and goal.trigger is None:
            return self._violate(goal, {}, self._frames)
        cases = []
        for frame in self._frames[-1:]:
            for step, attempt in frame.attempts.items():
                if step is goal:
                    cases.append(all_of([frame.taken[step], *self._reductions.require_use(self._frames, ())]))
                elif isinstance(goal, Property) and goal.trigger is not None and goal.trigger.matches(step):
                    written = goal.trigger.bind(step.write, attempt.bindings)
                    cases.append(all_of([frame.taken[step], self._violate(goal, written, frame.earlier)]))
        return any_of(cases)

    def _violate(self, claim: Property, bindings: dict[Version | Variable, Any], frames: Sequence[Frame]) -> Made:
        """Return the formula that the condition of a property is false in the state after these frames."""
        parts = []
        for parameter in claim.parameters:
            if isinstance(parameter, Variable):
                absent, *values = self._codes.list_constants(parameter.type)
                value = bindings[parameter] = z3.FreshConst(absent.sort())
                parts += [differ(value, absent), z3.ULE(value, values[-1])]
                continue
            version = bindings[parameter] = Register(parameter.kind, self._codes)
            parts.append(find_among(frames, version, is_latest=parameter not in claim.past))
            if parameter not in claim.past:
                parts.append(negation(version.is_removed))
        versions = [bindings[parameter] for parameter in claim.parameters if isinstance(parameter, Version)]
        parts += self._reductions.require_use(self._frames, versions)
        return all_of([*parts, negation(self._translate(claim.condition, bindings, frames))])

    def _translate(self, formula: Formula, bindings: Any, frames: Sequence[Frame]) -> Made:
        def encode_exists(exists: Exists, outer: Any, _is_positive: bool) -> Made:
            cases = []
            for flag, version in list_versions(frames, exists.version.kind, is_latest=not exists.is_past):
                counts = flag if exists.is_past else all_of([flag, negation(version.is_removed)])
                cases.append(all_of([counts, self._translate(exists.condition, {**outer, exists.version: version}, frames)]))
            return any_of(cases)

        return translate(formula, bindings, self._codes.encode, encode_exists)
