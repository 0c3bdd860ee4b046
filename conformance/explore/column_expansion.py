"""Continues a large search of whole states (whole.py) on integers, for a system that can take its moves in columns (columns.py).

A state is a row with an integer for each of its fields. States get the numbers and parents that they get in expansion.py, so all
results are the same. Paths are decoded, and replayed by the system's ordinary moves.
"""

from array import array
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from types import SimpleNamespace
from typing import Any, NamedTuple, Protocol, runtime_checkable

import numpy as np

from kubeproof.conformance.explore.columns import NONE, Columns, Mask
from kubeproof.conformance.explore.derived import Derived
from kubeproof.conformance.explore.expansion import SOURCE_SHIFT, Expansion
from kubeproof.conformance.explore.growing import GrowingArray
from kubeproof.conformance.explore.predicates import evaluate_predicate
from kubeproof.conformance.explore.rows import Column, Rows
from kubeproof.conformance.explore.system import Local
from kubeproof.conformance.run.limits import Limits

BATCH = 8192
"""The number of states that are expanded at a time. Fewer cost more calls of numpy, and more cost memory."""


class Dropped(NamedTuple):
    """Moves that are not taken: the position of the state, and the bound that the move would exceed."""

    source: Column
    bound: Column


class Stepper(Protocol):
    """Takes the moves of a system with the integers and memos of `columns`, which other searches may have used before."""

    columns: Columns

    def take_moves(self, *states: Any, **keywords: Any) -> tuple[Sequence[Column], Dropped]:
        """Get a column for each field of some states. Return their moves in the order of `Whole.list_moves`, and dropped ones.

        The columns of the moves are the position of the state, the pair of `name` and `costs`, `beyond`, and each field of
        `after`.
        """


@runtime_checkable
class Columnar(Protocol):
    """A system whose states are Structs of msgspec."""

    def make_column_steps(self, *, is_reduced: bool) -> Stepper | None:
        """Return what takes moves in columns, or None if that is impossible with these settings."""


class _UnreadField(BaseException):
    """A property reads a field that it has not been given."""


class _PartialState(SimpleNamespace):
    def __getattr__(self, name: str) -> Any:
        raise _UnreadField(name)


@dataclass(frozen=True)
class _Predicate:
    """The function of a property, which gets only these fields of a state. So its result cannot depend on any other.

    If it reads one more, the name of that field is returned instead.
    """

    id: str
    function: Callable[..., bool]
    fields: tuple[str, ...] = ()

    def __call__(self, *values: Any) -> bool | str:
        state: Any = _PartialState(**dict(zip(self.fields, values, strict=False)))
        try:
            return bool(evaluate_predicate(self.id, self.function, [(state,)])[0])
        except _UnreadField as unread:
            return str(unread)


class _States:
    """A list of states that keeps a column for each field."""

    def __init__(self, columns: Columns, kind: Any) -> None:
        self._columns = columns
        self.kind = kind
        self.derived = {name: each for name, each in vars(kind).items() if isinstance(each, Derived)}
        self._fields = {name: array("i") for name in kind.__struct_fields__}

    def __len__(self) -> int:
        return min(map(len, self._fields.values()))

    def __getitem__(self, number: int) -> Local:
        return self.kind(*[self._columns.values[field[number]] for field in self._fields.values()])  # type: ignore[no-any-return]

    def __iter__(self) -> Iterator[Local]:
        return map(self.__getitem__, range(len(self)))

    def encode(self, states: Sequence[Local]) -> list[Column]:
        return [self._columns.encode([getattr(state, name) for state in states]) for name in self._fields]

    def read(self, start: int, stop: int) -> dict[str, Column]:
        return {name: np.array(field[start:stop], np.int64) for name, field in self._fields.items()}

    def extend(self, states: Sequence[Column]) -> None:
        for field, column in zip(self._fields.values(), states, strict=True):
            field.frombytes(column.astype(np.intc).tobytes())


class ColumnExpansion:
    """Takes over from an `Expansion` that has `found` some states with these `numbers`, and has the same attributes."""

    def __init__(self, stepper: Stepper, found: Expansion, numbers: Mapping[Local, int], limits: Limits) -> None:
        self._columns = columns = stepper.columns
        columns.limits = limits
        self._take_moves = stepper.take_moves
        self._covers = found.covers
        self.states = _States(columns, type(found.states[0]))
        self.states.extend(self.states.encode(found.states))
        self.parents = found.parents
        self.edges = found.edges
        self.dropped = found.dropped
        self.ends = found.ends
        self._rows = Rows(len(self.states.kind.__struct_fields__))
        # Covered states have rows, but no numbers of their own.
        self._numbers = GrowingArray()
        _, new = self._rows.number(self.states.encode([*numbers]))
        self._numbers.extend(np.array([*numbers.values()])[new].tolist())

    def expand(self, sources: range) -> Iterator[int]:
        """Expand the states with these numbers. After each batch, yield the number of the first state that is left."""
        for start in sources[::BATCH]:
            stop = min(start + BATCH, sources.stop)
            self._expand_batch(start, stop)
            yield stop

    def evaluate(self, id_: str, function: Callable[..., bool], start: int = 0) -> Mask:
        """Return the result of a property's function for each state from this number on."""
        results = [np.empty(0, np.bool_)]
        for first in range(start, len(self.states), BATCH):
            results.append(self._evaluate_batch(_Predicate(id_, function), self.states.read(first, first + BATCH)))
        return np.concatenate(results)

    def _evaluate_batch(self, predicate: _Predicate, states: dict[str, Column]) -> Mask:
        """Call a predicate once for each distinct combination of its fields. Where it needs one more, repeat that with it."""
        columns = self._columns
        arguments = [self._read(states, name) for name in predicate.fields] or [np.full_like(next(iter(states.values())), NONE)]
        outcomes = columns.apply(predicate, *arguments)
        results = np.empty(len(outcomes), np.bool_)
        is_open = np.ones(len(outcomes), np.bool_)
        while is_open.any():
            integer = outcomes[is_open.argmax()]
            rows = outcomes == integer
            is_open &= ~rows
            outcome = columns.values[integer]
            if isinstance(outcome, bool):
                results[rows] = outcome
                continue
            if outcome not in states and outcome not in self.states.derived:
                raise AttributeError(f"{predicate.id}: a state has no field {outcome}")
            wider = replace(predicate, fields=(*predicate.fields, outcome))
            results[rows] = self._evaluate_batch(wider, {name: column[rows] for name, column in states.items()})
        return results

    def _read(self, states: dict[str, Column], name: str) -> Column:
        if derived := self.states.derived.get(name):
            return self._columns.apply(derived.function, states[derived.field])
        return states[name]

    def _expand_batch(self, start: int, stop: int) -> None:
        values = self._columns.values
        (source, event, beyond, *after), dropped = self._take_moves(*self.states.read(start, stop).values())
        has_move = np.zeros(stop - start, np.bool_)
        has_move[source] = True
        has_move[dropped.source] = True
        self.ends += int(np.count_nonzero(~has_move))
        is_taken = beyond == NONE
        bounds, counts = np.unique(np.concatenate([dropped.bound, beyond[~is_taken]]), return_counts=True)
        for bound, count in zip(bounds.tolist(), counts.tolist(), strict=True):
            self.dropped[values[bound]] += count
        if not is_taken.all():
            source, event, *after = [column[is_taken] for column in (source, event, *after)]
        source = source + start
        edges = (source << SOURCE_SHIFT) + self._number(after, source)
        for each in np.flatnonzero(np.bincount(event)).tolist():
            self.edges[values[each]].frombytes(edges.compress(event == each).tobytes())

    def _number(self, states: list[Column], parents: Column) -> Any:
        """Return the number of each state, and add those that are new and not covered."""
        rows, new = self._rows.number(states)
        count = len(self.states)
        if self._covers is None:
            self._numbers.extend(range(count, count + len(new)))
        else:
            is_kept = []
            for fields in self._columns.decode(*[field[new] for field in states]):
                number = self._covers.find_or_add(self.states.kind(*fields), count)
                self._numbers.append(number)
                is_kept.append(number == count)
                count += number == count
            new = new[np.array(is_kept, np.bool_)]
        self.parents.frombytes(parents[new].astype(np.intc).tobytes())
        self.states.extend([field[new] for field in states])
        return self._numbers.array[rows]
