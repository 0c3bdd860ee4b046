"""Checks the invariants of a model during the search, once for each combination of local states.

A property is a Python function of the states of one, two or all components. "At most one leader per term", for example, looks
at pairs of nodes, and the same pair occurs in very many global states. So compiled code filters out the combinations that were
already checked (`Combinations`), and the property is called only for new ones (`InvariantChecker`).

Deadlocks are detected in the same way, and so are *witnesses*: states which prove that a `sometimes` or `observable` situation
is reachable.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from itertools import combinations
from threading import Lock
from typing import NamedTuple

import numpy as np

from kubeproof.conformance.explore.compiled.judging import add_new, find_unchecked
from kubeproof.conformance.explore.compiled.tables import CHANGED_MANY, CombinationLayout, Ints, Words
from kubeproof.conformance.explore.growing import HashSet
from kubeproof.conformance.explore.numbering import Numbering
from kubeproof.conformance.explore.predicates import get_arity, has_result, is_always
from kubeproof.conformance.explore.system import DEADLOCK, Eventually, Model, Property, Recoverable

COMBINATIONS_PER_BATCH = 1 << 14


class Broken(Exception):
    """A property does not hold in a state; `state` is its number, if states are numbered."""

    def __init__(self, broken: Property | Recoverable | Eventually, depth: int, state: int) -> None:
        super().__init__(broken.id)
        self.property = broken
        self.depth = depth
        self.state = state


class CombinationBatch(NamedTuple):
    """New combinations of local states to check, as rows of ids. They occur in the global states `numbers`, at this depth.

    If `are_ends` is true, these states have no successor, and are checked for deadlock.
    """

    locals: Ints
    numbers: Ints
    depth: int
    are_ends: bool


class Combinations:
    """Finds the combinations of local states that occur for the first time, and collects them as `questions`.

    Several threads may look at states. Each is given the combinations that it is the first to find.
    """

    def __init__(self, components: int, *, asks_ends: bool) -> None:
        self.questions: list[CombinationBatch] = []
        self._components = components
        self._asks_ends = asks_ends
        self._judged = HashSet()
        self._ended = HashSet()
        self._lock = Lock()
        self._everyone = _build_layout(components, [components])
        self.select_sizes([])

    def select_sizes(self, sizes: Iterable[int]) -> None:
        """Find only combinations of these sizes from now on."""
        self._asked = _build_layout(self._components, sizes)

    def scan_states(self, rows: Ints, changed: Ints, first: int, depth: int) -> None:
        """Scan new states, which are numbered from `first` on. `changed` tells which component of each has changed."""
        for locals_, indices in self._find_new_combinations(self._asked, self._judged, rows, changed):
            self.note(CombinationBatch(locals_, first + indices, depth, are_ends=False))

    def scan_terminal_states(self, rows: Ints, numbers: Ints, depth: int) -> None:
        """Scan states without any successor, which have these numbers."""
        if self._asks_ends and len(rows):
            changed = np.full(len(rows), CHANGED_MANY, np.int32)
            for locals_, indices in self._find_new_combinations(self._everyone, self._ended, rows, changed):
                self.note(CombinationBatch(locals_, numbers[indices], depth, are_ends=True))

    def note(self, question: CombinationBatch) -> None:
        """Queue a batch of new combinations to be checked later."""
        self.questions.append(question)

    def _find_new_combinations(
        self, layout: CombinationLayout, checked: HashSet, rows: Ints, changed: Ints
    ) -> list[tuple[Ints, Ints]]:
        """Return the new combinations, grouped by size, with the indices of their rows, and mark them as checked."""
        capacity = max(COMBINATIONS_PER_BATCH, len(layout.columns))
        found: Ints = np.empty((capacity, 2), np.int32)
        words: Words = np.empty(capacity, np.uint64)
        new: list[tuple[Ints, Ints]] = []
        stopped = 0
        while stopped < len(rows):
            count, stopped = find_unchecked(rows, changed, stopped, layout, checked.keys, found, words)
            if count:
                with self._lock:
                    checked.reserve_more(count)
                    count = add_new(checked.keys, found, words, count)
                    checked.count += count
                new += _gather_local_states(layout, rows, *found[:count].T)
        return new


def _gather_local_states(layout: CombinationLayout, rows: Ints, indices: Ints, combination: Ints) -> Iterator[tuple[Ints, Ints]]:
    """Yield the local states of the given combination in each given row, grouped by size, with the indices of the rows."""
    sizes = layout.sizes[combination]
    for size in {*layout.sizes.tolist()}:
        [selected] = np.nonzero(sizes == size)
        if len(selected):
            yield rows[indices[selected, None], layout.columns[combination[selected], :size]], indices[selected]


class InvariantChecker(Combinations):
    """Checks the properties of a model once on each combination, in the worker that has found it first.

    `ids` has the local states by number. `broken` is the violation with the least depth and state number so far, and
    `witnessed` the depth at which each witness was found. `sizes` are those of the combinations for which there is something to
    check.
    """

    def __init__(self, model: Model, ids: Numbering) -> None:
        super().__init__(len(model.component_names), asks_ends=model.may_end is not None)
        self.broken: Broken | None = None
        self.witnessed: dict[str, int] = {}
        self.sizes: list[int] = []
        self._ids = ids
        self._properties = _group_by_arity(model.always, self._components)
        self._witnesses = _group_by_arity((*model.sometimes, *model.observable), self._components)
        self._observable = {situation.id for situation in model.observable}
        self._deadlock = None if model.may_end is None else replace(DEADLOCK, holds=model.may_end, components=None)
        self._update_sizes()

    def restore(self, witnessed: Mapping[str, int]) -> None:
        """Restore the witnesses that a saved search had found, and stop looking for them."""
        self.witnessed = dict(witnessed)
        self._update_sizes()

    def note(self, question: CombinationBatch) -> None:
        """Check combinations of local states."""
        known = self._ids.states
        columns = [[known[local] for local in column] for column in question.locals.T.tolist()]

        def find(wanted: Property, result: bool) -> list[bool]:
            if is_always(wanted, not result, columns):
                return []
            return has_result(wanted, result, [*zip(*columns, strict=True)])

        if question.are_ends:
            assert self._deadlock is not None
            self._record_violation(DEADLOCK, find(self._deadlock, False), question)
            return
        size = question.locals.shape[1]
        for invariant in self._properties[size]:
            self._record_violation(invariant, find(invariant, False), question)
        witnessed = {}
        for situation in self._witnesses[size]:
            # The function of an `observable` returns False where the situation occurs, and that of a `sometimes` True.
            result_if_present = situation.id not in self._observable
            if any(find(situation, result_if_present)):
                witnessed[situation.id] = question.depth
        if witnessed:
            with self._lock:
                self.witnessed = witnessed | self.witnessed
                self._update_sizes()

    def _record_violation(self, invariant: Property, is_violated: list[bool], batch: CombinationBatch) -> None:
        """Keep the first of several violations: the one with the least depth, then with the lowest state number."""
        if not any(is_violated):
            return
        first = batch.depth, int(batch.numbers[is_violated].min())
        with self._lock:
            if self.broken is None or first < (self.broken.depth, self.broken.state):
                self.broken = Broken(invariant, *first)

    def _update_sizes(self) -> None:
        """Drop the situations that have a witness, and select the sizes of combinations that still matter."""
        for size, witnesses in self._witnesses.items():
            self._witnesses[size] = [situation for situation in witnesses if situation.id not in self.witnessed]
        self.sizes = [size for size in range(self._components + 1) if self._properties[size] or self._witnesses[size]]
        self.select_sizes(self.sizes)


def _group_by_arity(properties: Iterable[Property], components: int) -> dict[int, list[Property]]:
    """Group properties by the number of local states that they are called with."""
    by_size: dict[int, list[Property]] = defaultdict(list)
    for property_ in properties:
        by_size[get_arity(property_, components)].append(property_)
    return by_size


def _build_layout(components: int, sizes: Iterable[int]) -> CombinationLayout:
    """List all combinations of components of these sizes, as arrays for compiled/judging.py."""
    chosen = [combination for size in sizes for combination in combinations(range(components), size)]
    columns = np.zeros((len(chosen), max(map(len, chosen), default=0)), np.int32)
    for number, combination in enumerate(chosen):
        columns[number, : len(combination)] = combination
    by_component = [
        [number for number, combination in enumerate(chosen) if component in combination] for component in range(components)
    ]
    by_component.append(list(range(len(chosen))))
    first = np.cumsum([0, *map(len, by_component)])
    concerned = np.array([number for numbers in by_component for number in numbers], np.int32)
    return CombinationLayout(
        columns, np.array([len(combination) for combination in chosen], np.int32), concerned, first.astype(np.int32)
    )
