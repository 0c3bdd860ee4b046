"""The inner loop of the search in whole.py: takes all moves of some states, and records the new states and the edges.

States are numbered in the order in which they are found. Worker processes run the same loop (whole_workers.py).
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import partial
from typing import Any, Protocol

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


class Whole(Protocol):
    """The extra method that the system of such a model needs. The methods of a `System` would take several calls per step."""

    def list_moves(self, state: Any) -> Sequence[Move]:
        """Return all events of a state with their steps."""


class Expansion:
    """What expanding states has found.

    `states` are the new ones, and `parents` has the number of the first predecessor of each. `edges` are grouped by the name of
    their event and by what it costs. `dropped` counts the steps beyond each bound, and `ends` the states without any move.
    """

    def __init__(self) -> None:
        self.states: list[Local] = []
        self.parents = array("i")
        self.edges = defaultdict[tuple[str, Costs], "array[int]"](partial(array, "q"))
        self.dropped = defaultdict[str, int](int)
        self.ends = 0

    def expand(self, system: Whole, numbers: dict[Local, int], sources: Iterable[tuple[int, Local]]) -> None:
        """Take all moves of these numbered states. `numbers` has all known states, and gets the new ones."""
        edges = self.edges
        dropped = self.dropped
        new = len(numbers)
        for source, state in sources:
            moves = system.list_moves(state)
            if not moves:
                self.ends += 1
            shifted = source << SOURCE_SHIFT
            for move in moves:
                if move.beyond is not None:
                    dropped[move.beyond] += 1
                    continue
                target = numbers.setdefault(move.after, new)
                if target == new:
                    self.states.append(move.after)
                    self.parents.append(source)
                    new += 1
                edges[move.name, move.costs].append(shifted + target)
