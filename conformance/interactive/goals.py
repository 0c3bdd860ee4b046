"""What one can reach in a model, or search for: its hazards, the violations of its properties, and its witnesses.

A search cannot look for the violation of an `Eventually`, because that is a loop and not a state.
"""

from collections.abc import Callable
from functools import partial
from itertools import combinations

from kubeproof.conformance.explore import plain
from kubeproof.conformance.explore.plain import GlobalState
from kubeproof.conformance.explore.predicates import get_arity, has_result
from kubeproof.conformance.explore.system import DEADLOCK, Model, Property, Recoverable
from kubeproof.conformance.interactive.screen import Goal
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_value


class Goals:
    """The goals of a model by their ids. `tests` has those that a single state decides, and `recoveries` the others.

    A deadlock is one of the scenario's own, `bounded` model, which lacks the events that are switched off.
    """

    def __init__(self, model: Model, bounded: Model) -> None:
        self._bounded = bounded
        self.all: dict[str, Goal] = {}
        self.tests: dict[str, Callable[[GlobalState], bool]] = {}
        self.recoveries = {wanted.id: wanted for wanted in model.recoverable}
        for wanted in model.observable:
            prevention = model.preventions.get(wanted.id, "")
            self._add(Goal(id=wanted.id, kind="hazard", sentence=wanted.sentence, prevention=prevention), wanted, False)
        for wanted in model.always:
            self._add(Goal(id=wanted.id, kind="invariant", sentence=wanted.sentence), wanted, False)
        for wanted in model.sometimes:
            self._add(Goal(id=wanted.id, kind="witness", sentence=wanted.sentence), wanted, True)
        if bounded.may_end is not None:
            self.all[DEADLOCK.id] = Goal(id=DEADLOCK.id, kind="deadlock", sentence=DEADLOCK.sentence)
            self.tests[DEADLOCK.id] = self._is_deadlock
        for recovery in model.recoverable:
            self.all.setdefault(recovery.id, Goal(id=recovery.id, kind="recovery", sentence=recovery.sentence))

    def list_reached(self, state: GlobalState) -> list[Goal]:
        """Return the goals that a state has reached."""
        return [self.all[id_] for id_, is_reached in self.tests.items() if is_reached(state)]

    def get_target(self, id_: str) -> Callable[[GlobalState], bool] | Recoverable:
        """Return what a search for a goal looks for. Raises InvalidInput."""
        if id_ not in self.all:
            raise InvalidInput("goal", None, explain_unknown_value(id_, self.all))
        return self.tests.get(id_) or self.recoveries[id_]

    def _add(self, goal: Goal, wanted: Property, result: bool) -> None:
        """Add a goal. Several properties can have one id, such as a rule for single components and one for pairs."""
        test = partial(_has_result, wanted, result)
        earlier = self.tests.get(goal.id)
        self.all.setdefault(goal.id, goal)
        self.tests[goal.id] = test if earlier is None else lambda state: earlier(state) or test(state)

    def _is_deadlock(self, state: GlobalState) -> bool:
        model = self._bounded
        state = state._replace(budgets=tuple(model.budgets.values()))
        assert model.may_end is not None
        moves = plain.generate_moves(model, state)
        return all(plain.attempt(model, state, move) is None for move in moves) and not model.may_end(*state.locals)


def _has_result(wanted: Property, result: bool, state: GlobalState) -> bool:
    return any(has_result(wanted, result, [*combinations(state.locals, get_arity(wanted, len(state.locals)))]))
