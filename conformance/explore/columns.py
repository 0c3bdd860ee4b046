"""Calls pure Python functions on whole columns of values, and runs each only once for each distinct row of arguments.

A *column* is an array of integers, each of which stands for a Python value. `Columns.apply(function, xs, ys)` is the column of
`function(x, y)`, as with `map` and `functools.cache`. But all rows are looked up together (rows.py), in nanoseconds for each.
The search in column_expansion.py uses this to take the moves of thousands of states at once.

A *table* is a named tuple of equally long columns, like a relation in a database.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from functools import partial
from itertools import accumulate, chain
from typing import Any

import numpy as np
from numpy.typing import NDArray

from kubeproof.conformance.explore.growing import GrowingArray
from kubeproof.conformance.explore.rows import Column, Rows, Singles, take
from kubeproof.conformance.run.limits import Limits

Mask = NDArray[np.bool_]
Pure = Callable[..., Any]
"""A function whose result depends only on its arguments. It is also the key of its memo, so it must not be made for each call."""
NONE = 0
"""The integer that stands for None."""
CHECK_EVERY = 256


class _Integers(dict[Hashable, int]):
    """The integers of the values of one type. A value that is looked up for the first time is appended to all `values`."""

    def __init__(self, values: list[Any]) -> None:
        super().__init__()
        self._values = values

    def __missing__(self, value: Hashable) -> int:
        integer = self[value] = len(self._values)
        self._values.append(value)
        return integer


class Columns:
    """The values that integers stand for, and the memos of all functions. Equal values of one type have the same integer."""

    def __init__(self) -> None:
        self.limits = Limits()
        """Those of the current search."""
        self.values: list[Any] = []
        self._integers = defaultdict[type, _Integers](partial(_Integers, self.values))
        self._memos: dict[Hashable, tuple[Rows | Singles, list[GrowingArray]]] = {}
        self._elements = GrowingArray(dtype=np.int64)
        self._intern([None])

    def encode(self, values: Iterable[Hashable]) -> Column:
        """Return the column of these values."""
        return np.array(self._intern(values), np.int64)

    def decode(self, *columns: Column) -> Iterator[tuple[Any, ...]]:
        """Yield the values of each row. Raises LimitReached, since all slow work is done for such rows."""
        get_value = self.values.__getitem__

        def decode_part(start: int) -> Iterator[tuple[Any, ...]]:
            self.limits.check()
            return zip(*[map(get_value, column[start : start + CHECK_EVERY].tolist()) for column in columns], strict=True)

        return chain.from_iterable(map(decode_part, range(0, len(columns[0]), CHECK_EVERY)))

    def apply(self, function: Pure, *columns: Column) -> Column:
        """Return the result of a function for each row."""
        return self._look_up(function, columns, self._encode_values, 1)[0]

    def unpack(self, function: Pure, *columns: Column, width: int) -> list[Column]:
        """Return a column for each of the `width` results of a function."""
        return self._look_up(function, columns, self._encode_tuples, width)

    def test(self, function: Pure, *columns: Column) -> Mask:
        """Return for each row whether the result of a function is true."""
        return self._look_up(function, columns, _encode_truth, 1)[0].astype(np.bool_)

    def expand(self, function: Pure, *columns: Column) -> tuple[Column, Column]:
        """Join the sequences that a function returns. Return for each element the position of its row, and the elements."""
        starts, lengths = self._look_up(function, columns, self._encode_sequences, 2)
        rows = np.repeat(np.arange(len(starts), dtype=np.int64), lengths)
        shifts = starts - (np.cumsum(lengths) - lengths)
        return rows, self._elements.array[np.arange(len(rows)) + shifts[rows]]

    def _look_up(
        self, function: Pure, columns: Sequence[Column], encode: Callable[[list[Any]], list[list[int]]], width: int
    ) -> list[Column]:
        # The memo is put back only at the end: after an exception it has rows without results.
        memo = self._memos.pop((function, encode, width), None)
        rows, results = memo or (
            Rows(len(columns)) if columns[1:] else Singles(),
            [GrowingArray(dtype=np.int64) for _ in range(width)],
        )
        numbers, firsts = rows.number(columns)
        if len(firsts):
            arguments = self.decode(*[column[firsts] for column in columns])
            for known, new in zip(results, encode([function(*row) for row in arguments]), strict=True):
                known.extend(new)
        self._memos[function, encode, width] = rows, results
        return [take(known.array, numbers) for known in results]

    def _encode_values(self, results: Iterable[Hashable]) -> list[list[int]]:
        return [self._intern(results)]

    def _encode_tuples(self, results: Iterable[Sequence[Hashable]]) -> list[list[int]]:
        return [*map(self._intern, zip(*results, strict=True))]

    def _encode_sequences(self, results: Sequence[Sequence[Hashable]]) -> list[list[int]]:
        lengths = [*map(len, results)]
        starts = [*accumulate(lengths[:-1], initial=len(self._elements))]
        self._elements.extend(self._intern(chain.from_iterable(results)))
        return [starts, lengths]

    def _intern(self, values: Iterable[Hashable]) -> list[int]:
        integers = self._integers
        return [integers[type(value)][value] for value in values]


def _encode_truth(results: Iterable[object]) -> list[list[int]]:
    return [[*map(bool, results)]]


def select[Table: tuple[Column, ...]](table: Table, rows: Column | Mask) -> Table:
    """Return the rows of a table that are at these positions, or for which a mask is true."""
    return type(table)(*[column[rows] for column in table])


def insert_after[Table: tuple[Column, ...]](table: Table, positions: Column, rows: Table) -> Table:
    """Return a table in which each of some rows follows the one at its position. The positions must be sorted."""
    if not len(positions):
        return table
    count = len(table[0])
    order = np.insert(np.arange(count), positions + 1, np.arange(count, count + len(positions)))
    return type(table)(*[take(np.concatenate(pair), order) for pair in zip(table, rows, strict=True)])


def merge[Table: tuple[Column, ...]](*tables: Table) -> Table:
    """Merge tables that are sorted by their first columns. Rows with the same key stay in the order of the arguments."""
    filled = [table for table in tables if len(table[0])] or [tables[0]]
    if len(filled) == 1:
        return filled[0]
    joined = type(tables[0])(*map(np.concatenate, zip(*filled, strict=True)))
    return select(joined, np.argsort(joined[0], kind="stable"))
