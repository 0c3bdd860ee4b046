"""The inner loop of the search in whole.py: takes all moves of some states, and records the new states and the edges.

States are numbered in the order in which they are found.
"""

from array import array
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from functools import partial
from operator import ge
from typing import Any, Protocol, runtime_checkable

import numpy as np
from numpy.typing import NDArray

from kubeproof.conformance.explore.predicates import evaluate_predicate
from kubeproof.conformance.explore.system import Costs, Local

SOURCE_SHIFT = 32
"""An edge is one integer, with the number of its source in the upper bits and that of its target in the lower ones."""


class Move(Protocol):
    """An event with its step."""

    @property
    def name(self) -> str:
        """The name of the event."""

    @property
    def costs(self) -> Costs:
        """What the event costs."""

    @property
    def after(self) -> Local:
        """The state that the step leads to."""

    @property
    def beyond(self) -> str | None:
        """The bound that keeps the step from being taken."""


ListMoves = Callable[[Any], Sequence[Move]]


class Whole(Protocol):
    """The extra method that the system of such a model needs. The methods of a `System` would take several calls per step."""

    def list_moves(self, state: Any) -> Sequence[Move]:
        """Return all events of a state with their steps."""


@runtime_checkable
class Reducible(Protocol):
    """A system that tells a search what it can omit."""

    def list_needed_moves(self, state: Any) -> Sequence[Move]:
        """Return some moves of a state. The others must lead to no situation or violation that these cannot lead to."""

    def split_budgets(self, state: Any) -> tuple[Hashable, Sequence[int]]:
        """Return a state without its budgets, and what is left of each. More must only allow more, and no property read them."""


class Covers:
    """A state-space reduction: finds an earlier state that *covers* a new one, as it differs only by having more budgets left.

    The new state need not be expanded. Whatever follows it also follows the earlier one, and after no more steps. Such states
    are common, since most faults leave no trace once the system has recovered. Recovery is checked without using budgets, so
    it is possible from both states or from neither.
    """

    def __init__(self, system: Reducible) -> None:
        self._system = system
        self._known: dict[Hashable, list[tuple[Sequence[int], int]]] = {}

    def find_or_add(self, state: Local, number: int) -> int:
        """Return the number of a state that covers this one. If there is none, remember this one by `number`, and return that."""
        rest, budgets = self._system.split_budgets(state)
        known = self._known.setdefault(rest, [])
        for others, other in known:
            if all(map(ge, others, budgets)):
                return other
        known.append((budgets, number))
        return number


class Expansion:
    """What expanding states has found.

    `states` are in the order of their numbers, and `parents` has the number of the first predecessor of each.
    `edges` are grouped by the name of their event and by what it costs. `dropped` counts the steps beyond each bound, and `ends`
    the states without any move.
    """

    def __init__(self, covers: Covers | None = None) -> None:
        self.covers = covers
        self.states: list[Local] = []
        self.parents = array("i")
        self.edges = defaultdict[tuple[str, Costs], "array[int]"](partial(array, "q"))
        self.dropped = defaultdict[str, int](int)
        self.ends = 0

    def add(self, state: Local, parent: int) -> int:
        """Add a new state, and return its number, or that of a state which covers it."""
        number = len(self.states)
        if self.covers is not None and (cover := self.covers.find_or_add(state, number)) != number:
            return cover
        self.states.append(state)
        self.parents.append(parent)
        return number

    def evaluate(self, id_: str, function: Callable[..., bool], start: int = 0) -> NDArray[np.bool_]:
        """Return the result of a property's function for each state from this position on."""
        return np.array(evaluate_predicate(id_, function, zip(self.states[start:])), np.bool_)

    def expand(self, list_moves: ListMoves, numbers: dict[Local, int], sources: Iterable[tuple[int, Local]]) -> None:
        """Take all moves of these numbered states. `numbers` has all known states, and gets the new ones."""
        edges = self.edges
        dropped = self.dropped
        for source, state in sources:
            moves = list_moves(state)
            if not moves:
                self.ends += 1
            shifted = source << SOURCE_SHIFT
            for move in moves:
                if move.beyond is not None:
                    dropped[move.beyond] += 1
                    continue
                target = numbers.get(move.after)
                if target is None:
                    target = numbers[move.after] = self.add(move.after, source)
                edges[move.name, move.costs].append(shifted + target)
