"""Checks properties on the combinations of local states that occur for the first time, and notes what was seen."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from itertools import combinations
from threading import Lock
from typing import NamedTuple

import numpy as np

from kubeproof.conformance.explore.compiled.judging import add_new, unjudged
from kubeproof.conformance.explore.compiled.tables import CHANGED_MANY, Asked, Ints, Words
from kubeproof.conformance.explore.growing import Keys
from kubeproof.conformance.explore.numbering import Numbering
from kubeproof.conformance.explore.predicates import has_result, is_always, size_of
from kubeproof.conformance.explore.system import Eventually, Model, Property, Recoverable

AT_ONCE = 1 << 14

DEADLOCK = Property("deadlock", "A state without any enabled step is a valid final state.", lambda: False)


class Broken(Exception):
    """A property does not hold in a state; `state` is its number, if states are numbered."""

    def __init__(self, broken: Property | Recoverable | Eventually, depth: int, state: int) -> None:
        super().__init__(broken.id)
        self.property = broken
        self.depth = depth
        self.state = state


class Question(NamedTuple):
    """Combinations of local states that occur for the first time, by number, in the global states `numbers` at this depth.

    `are_ends`: these have no successor.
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
        self.questions: list[Question] = []
        self._components = components
        self._asks_ends = asks_ends
        self._judged = Keys()
        self._ended = Keys()
        self._lock = Lock()
        self._everyone = _asked(components, [components])
        self.ask_about([])

    def ask_about(self, sizes: Iterable[int]) -> None:
        """Find only combinations of these sizes from now on."""
        self._asked = _asked(self._components, sizes)

    def look_at(self, rows: Ints, changed: Ints, first: int, depth: int) -> None:
        """Take new states, which are numbered from `first` on; `changed` says which component of each has changed."""
        for locals_, at in self._unjudged(self._asked, self._judged, rows, changed):
            self.note(Question(locals_, first + at, depth, are_ends=False))

    def look_at_ends(self, rows: Ints, numbers: Ints, depth: int) -> None:
        """Take states without any successor, which have these numbers."""
        if self._asks_ends and len(rows):
            changed = np.full(len(rows), CHANGED_MANY, np.int32)
            for locals_, at in self._unjudged(self._everyone, self._ended, rows, changed):
                self.note(Question(locals_, numbers[at], depth, are_ends=True))

    def note(self, question: Question) -> None:
        """Take a question."""
        self.questions.append(question)

    def _unjudged(self, asked: Asked, judged: Keys, rows: Ints, changed: Ints) -> list[tuple[Ints, Ints]]:
        """The combinations, by size, with the indices of their rows."""
        most = max(AT_ONCE, len(asked.columns))
        found: Ints = np.empty((most, 2), np.int32)
        words: Words = np.empty(most, np.uint64)
        new: list[tuple[Ints, Ints]] = []
        stopped = 0
        while stopped < len(rows):
            count, stopped = unjudged(rows, changed, stopped, asked, judged.keys, found, words)
            if count:
                with self._lock:
                    judged.make_room(count)
                    count = add_new(judged.keys, found, words, count)
                    judged.count += count
                new += _by_columns(asked, rows, *found[:count].T)
        return new


def _by_columns(asked: Asked, rows: Ints, at: Ints, combination: Ints) -> Iterator[tuple[Ints, Ints]]:
    """The combinations with these numbers in the rows `at`, by size, with the indices of their rows."""
    sizes = asked.sizes[combination]
    for size in {*asked.sizes.tolist()}:
        [which] = np.nonzero(sizes == size)
        if len(which):
            yield rows[at[which, None], asked.columns[combination[which], :size]], at[which]


class Judge(Combinations):
    """Checks the properties of a model on each combination once, whichever worker has met it first.

    `ids` has the local states by number. `broken` is the violation with the least depth and state number so far, `witnessed` the
    depth at which each witness was seen. `sizes` are those of the combinations for which there is something to check.
    """

    def __init__(self, model: Model, ids: Numbering) -> None:
        super().__init__(len(model.component_names), asks_ends=model.may_end is not None)
        self.broken: Broken | None = None
        self.witnessed: dict[str, int] = {}
        self.sizes: list[int] = []
        self._ids = ids
        self._properties = _by_size(model.always, self._components)
        self._witnesses = _by_size((*model.sometimes, *model.observable), self._components)
        self._observable = {each.id for each in model.observable}
        self._deadlock = None if model.may_end is None else replace(DEADLOCK, holds=model.may_end, components=None)
        self._choose()

    def restore(self, witnessed: Mapping[str, int]) -> None:
        """Look no more for these witnesses."""
        self.witnessed = dict(witnessed)
        self._choose()

    def note(self, question: Question) -> None:
        """Check combinations of local states."""
        known = self._ids.states
        columns = [[known[local] for local in column] for column in question.locals.T.tolist()]

        def find(wanted: Property, result: bool) -> list[bool]:
            if is_always(wanted, not result, columns):
                return []
            return has_result(wanted, result, [*zip(*columns, strict=True)])

        if question.are_ends:
            assert self._deadlock is not None
            self._check(DEADLOCK, find(self._deadlock, False), question)
            return
        size = question.locals.shape[1]
        for each in self._properties[size]:
            self._check(each, find(each, False), question)
        seen = {each.id: question.depth for each in self._witnesses[size] if any(find(each, each.id not in self._observable))}
        if seen:
            with self._lock:
                self.witnessed = seen | self.witnessed
                self._choose()

    def _check(self, each: Property, is_violated: list[bool], question: Question) -> None:
        """Keep the first of several violations: the one with the least depth, then with the lowest state number."""
        if not any(is_violated):
            return
        first = question.depth, int(question.numbers[is_violated].min())
        with self._lock:
            if self.broken is None or first < (self.broken.depth, self.broken.state):
                self.broken = Broken(each, *first)

    def _choose(self) -> None:
        for size, witnesses in self._witnesses.items():
            self._witnesses[size] = [each for each in witnesses if each.id not in self.witnessed]
        self.sizes = [size for size in range(self._components + 1) if self._properties[size] or self._witnesses[size]]
        self.ask_about(self.sizes)


def _by_size(properties: Iterable[Property], components: int) -> dict[int, list[Property]]:
    """Properties by the number of local states that they are called with."""
    by_size: dict[int, list[Property]] = defaultdict(list)
    for each in properties:
        by_size[size_of(each, components)].append(each)
    return by_size


def _asked(components: int, sizes: Iterable[int]) -> Asked:
    chosen = [each for size in sizes for each in combinations(range(components), size)]
    columns = np.zeros((len(chosen), max(map(len, chosen), default=0)), np.int32)
    for number, each in enumerate(chosen):
        columns[number, : len(each)] = each
    lists = [[number for number, each in enumerate(chosen) if component in each] for component in range(components)]
    lists.append(list(range(len(chosen))))
    first = np.cumsum([0, *map(len, lists)])
    concerned = np.array([number for numbers in lists for number in numbers], np.int32)
    return Asked(columns, np.array([len(each) for each in chosen], np.int32), concerned, first.astype(np.int32))
