"""The steps that someone can take by hand in a scenario, and the text form of a path of such steps.

The bounds of a search must hide no step. So `UnboundedModel` has the scenario's model a second time, without budgets, without a
limit on messages, and with its other bounds raised. A path is a list of numbers, each the index of a move in the order of
explore/plain.py: `0.3.12`. A counterexample may have a step that only the search's own model has, such as a shortcut that does
two things at once. Its number is that of this model, and has the prefix `s`.
"""

import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple, cast

from msgspec import structs

from kubeproof.conformance.explore import plain
from kubeproof.conformance.explore.plain import GlobalState, Reached
from kubeproof.conformance.explore.system import DROP, DUPLICATE, Model, System
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.coordinated_election.steps import Election
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.unbounded import KINDS, Moves, UnboundedCluster, get_move
from kubeproof.conformance.systems.kubernetes.failover_model.wording import narration
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import Names

STEPS_MAX = 1000
"""The greatest length of a path. A bound that is raised to this is therefore never reached."""
_NUMBER = re.compile(r"(s?)(0|[1-9][0-9]{0,5})")
PREVENTS_OUTAGE = (
    "2n + 1 members, with which etcd survives the loss of n machines; no size helps if a majority fails for a common cause"
)
"""A search words this for its own kinds and number of faults. By hand, any of them can have caused an outage."""


class MoveNumber(NamedTuple):
    """The number of a move. If it `is_of_search`, it is a move of the scenario's own model."""

    value: int
    is_of_search: bool = False

    def __str__(self) -> str:
        return f"s{self.value}" if self.is_of_search else str(self.value)


def parse_path(text: str) -> list[MoveNumber]:
    """Read the text form of a path. Raises InvalidInput."""
    words = text.split(".") if text else []
    if len(words) > STEPS_MAX:
        raise InvalidInput("path", None, f"expected at most {STEPS_MAX} steps, got {len(words)}")
    numbers: list[MoveNumber] = []
    for word in words:
        found = _NUMBER.fullmatch(word)
        if found is None:
            raise InvalidInput("path", None, f"step {len(numbers) + 1}: expected a number, got {word[:20]!r}")
        numbers.append(MoveNumber(int(found[2]), bool(found[1])))
    return numbers


class UnboundedModel:
    """A scenario's model as a search has it (`bounded`), and as one steps through it by hand (`model`).

    For the failover model, `cluster` knows the budgets of each move. `fixed` names the bounds
    that this scenario does not allow to be raised, and `enabled` has the sizes that were raised for the sake of a budget.
    """

    def __init__(self, scenario: Scenario) -> None:
        self.scenario = structs.replace(scenario, forbid=[])
        self.bounded = self.scenario.model()
        self.cluster: UnboundedCluster | None = None
        self.fixed: list[str] = []
        self.enabled: dict[str, int] = {}
        if isinstance(self.bounded.system, Cluster):
            raised, of_search = self._lift_cluster(self.bounded.system)
        else:
            raised = self._raise_bounds()
            of_search = self.bounded
        budgets = dict.fromkeys({**raised.budgets, **self.bounded.budgets})
        self._of_search: Model = replace(of_search, budgets=budgets, messages_max=sys.maxsize, link_max=None)
        self.model = replace(_add_properties(raised, self.bounded), budgets=budgets, messages_max=sys.maxsize, link_max=None)

    def generate_steps(
        self, state: GlobalState, is_of_search: bool = False
    ) -> Iterator[tuple[MoveNumber, plain.Move, Reached | str]]:
        """Yield the enabled moves of a state, each with what it leads to, or with a bound that could not be lifted."""
        model = self._of_search if is_of_search else self.model
        for number, move in enumerate([*plain.generate_moves(model, state)]):
            if (reached := plain.attempt(model, state, move)) is not None:
                yield MoveNumber(number, is_of_search), move, reached

    def take(self, state: GlobalState, number: MoveNumber) -> tuple[plain.Move, Reached] | None:
        """Return the move with this number and what it leads to, or None if the state has no such step."""
        model = self._of_search if number.is_of_search else self.model
        moves = [*plain.generate_moves(model, state)]
        reached = plain.take(model, state, moves[number.value]) if number.value < len(moves) else None
        return None if reached is None else (moves[number.value], reached)

    def take_all(self, numbers: Sequence[MoveNumber], limits: Limits) -> list[Reached]:
        """Take a path from the first state. Raises InvalidInput."""
        way: list[Reached] = []
        state = plain.make_initial_state(self.model)
        for number in numbers:
            limits.check()
            taken = self.take(state, number)
            if taken is None:
                raise make_missing_step_error(len(way), number)
            way.append(taken[1])
            state = way[-1][1]
        return way

    def _lift_cluster(self, bounded: Cluster) -> tuple[Model, Model]:
        """Return the failover model with all moves, and that with the moves of the search. Their paths can be mixed."""
        scenario = self.scenario
        size = scenario.size | {"faults": 1, "delays": 1, "deletions": 1, "outages": 1, "lag": STEPS_MAX}
        everything = structs.replace(scenario, size=size, options=scenario.options | {KINDS: ",".join(faults.NAMES)})
        full = _build(everything, {"scalings": 1})
        if full is None:
            full = everything.model()
            self.fixed = ["scalings"] if bounded.settings.workload.size_field else []
        assert isinstance(full.system, Cluster)
        names = Names(bounded.settings.workload.name, size["masters"], str(scenario.options.get("etcd", faults.STACKED)))
        self.cluster = UnboundedCluster(bounded, full.system, names)
        (first,) = bounded.initial()
        preventions = {**full.preventions, "outage": PREVENTS_OUTAGE}
        model = replace(full, narrate=partial(narration.narrate, get_move, names), preventions=preventions)
        return (
            replace(model, system=cast(System, Moves(first, self.cluster.list_moves))),
            replace(model, system=cast(System, Moves(first, bounded.list_moves))),
        )

    def _raise_bounds(self) -> Model:
        """Return the model with greater sizes where a size is a bound, or a budget of 0 that switches an event off.

        A size that also changes the first state stays as it is, since the result would be another system.
        """
        model = self.bounded
        if model.is_whole and not isinstance(model.system, Election):  # Its bounds select a sample of executions.
            return model
        size = self.scenario.size
        budgets = [model.set_by.get(name, name) for name in (*model.budgets, *model.faults, DROP, DUPLICATE)]
        bounds = {model.set_by.get(name, name): value for name, value in model.bounds.items()}
        wanted = {name: 1 for name in sorted(budgets) if size.get(name) == 0}
        wanted |= {name: STEPS_MAX for name, value in bounds.items() if name in size and (value or name in wanted)}
        accepted: dict[str, int] = {}
        for name, value in wanted.items():
            if (raised := self._build_alike(accepted | {name: value})) is not None:
                accepted[name] = value
                model = raised
            else:
                self.fixed.append(name)
        self.enabled = {name: value for name, value in accepted.items() if name in budgets}
        return model

    def _build_alike(self, size: Mapping[str, int]) -> Model | None:
        model = _build(self.scenario, size)
        if model is None or tuple(model.system.initial()) != tuple(self.bounded.system.initial()):
            return None
        return model


def make_missing_step_error(taken: int, number: MoveNumber) -> InvalidInput:
    """Return the error for a path that names no step after so many have been taken."""
    problem = f"step {taken + 1}: expected the number of a possible step, got {number}"
    return InvalidInput("path", None, f"{problem}; the path was edited or is of another version, so take its steps anew")


def _build(scenario: Scenario, size: Mapping[str, int]) -> Model | None:
    """Return the model with these sizes, or None if it does not accept them."""
    try:
        return structs.replace(scenario, size={**scenario.size, **size}).model()
    except InvalidInput:
        return None


def _add_properties(raised: Model, bounded: Model) -> Model:
    """Return the model with those properties of the search that it lacks. A guarantee may be absent once a fault can break it."""
    known = {wanted.id for wanted in (*raised.always, *raised.observable, *raised.sometimes)}
    return replace(
        raised,
        always=(*raised.always, *[wanted for wanted in bounded.always if wanted.id not in known]),
        observable=(*raised.observable, *[wanted for wanted in bounded.observable if wanted.id not in known]),
        sometimes=(*raised.sometimes, *[wanted for wanted in bounded.sometimes if wanted.id not in known]),
        preventions={**bounded.preventions, **raised.preventions},
    )
