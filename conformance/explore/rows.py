"""A hash table for rows of integers, which looks up thousands of rows at a time with a few operations of numpy.

It is the memo of each function in columns.py, and the set of visited states in column_expansion.py. A loop compiled with numba
is faster, but numba takes a second and 100 MB to load, which most searches would not repay.

The table uses open addressing with linear probing. All rows probe their first slot together, then those that have met another
row probe their second one, and so on.
"""

from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from kubeproof.conformance.explore.growing import GrowingArray

Column = NDArray[np.int64]
_EMPTY = -1
_SLOTS_PER_ROW = 8
"""With so many, few rows need a second probe."""
_PAGE_BITS = 6
_PAGE = 1 << _PAGE_BITS
_GOLDEN_RATIO = np.int64(0x9E3779B97F4A7C15 - (1 << 64))


class Rows:
    """Numbers the distinct rows of `width` columns from 0. Their integers must fit into 32 bits.

    New rows are numbered in the order in which they appear, except that one with the hash of another new row comes later.
    """

    def __init__(self, width: int) -> None:
        self._count = 0
        self._slots = np.full(1 << 13, _EMPTY, np.int32)
        self._rows = np.empty((width, len(self._slots) // _SLOTS_PER_ROW), np.int32)

    def number(self, columns: Sequence[Column]) -> tuple[Column, Column]:
        """Return the number of each row, and the positions of the new ones in the order of their numbers."""
        hashes = _hash(columns)
        numbers = self._find(hashes, columns)
        missing = (numbers == _EMPTY).nonzero()[0]
        new = missing[:0]
        while len(missing):  # It runs again only if two new rows have the same hash of 64 bits.
            added = missing[_find_firsts(hashes[missing])]
            self._add([column[added] for column in columns])
            new = np.concatenate([new, added])
            numbers[missing] = self._find(hashes[missing], [column[missing] for column in columns])
            missing = missing[numbers[missing] == _EMPTY]
        return numbers, new

    def _find(self, hashes: Column, columns: Sequence[Column]) -> Column:
        slots = self._choose_slots(hashes)
        numbers = take(self._slots, slots).astype(np.int64)
        rows = self._list_collisions(numbers, columns)
        slots = slots[rows]
        while len(rows):
            slots += 1
            numbers[rows] = found = take(self._slots, slots).astype(np.int64)
            again = self._list_collisions(found, [take(column, rows) for column in columns])
            rows = rows[again]
            slots = slots[again]
        return numbers

    def _list_collisions(self, numbers: Column, columns: Sequence[Column]) -> Column:
        """Return the positions of the rows whose slot has the number of another row."""
        differs = take(self._rows[0], numbers) != columns[0]
        for at in range(1, len(columns)):
            differs |= take(self._rows[at], numbers) != columns[at]
        differs &= numbers != _EMPTY
        return differs.nonzero()[0]  # type: ignore[no-any-return]

    def _add(self, columns: Sequence[Column]) -> None:
        """Give the next numbers to some rows that are new and distinct."""
        start = self._count
        self._count += len(columns[0])
        if self._count > self._rows.shape[1]:
            self._grow(start)
        self._rows[:, start : self._count] = columns
        self._occupy_slots(start, self._count)

    def _grow(self, known: int) -> None:
        capacity = 1 << self._count.bit_length()
        rows = np.empty((len(self._rows), capacity), np.int32)
        rows[:, :known] = self._rows[:, :known]
        self._rows = rows
        self._slots = np.full(_SLOTS_PER_ROW * capacity, _EMPTY, np.int32)
        self._occupy_slots(0, known)

    def _occupy_slots(self, start: int, stop: int) -> None:
        numbers = np.arange(start, stop, dtype=np.int32)
        slots = self._choose_slots(_hash([*self._rows[:, start:stop]]))
        while len(numbers):
            is_free = self._slots[slots] == _EMPTY
            self._slots[slots[is_free]] = numbers[is_free]  # Of several rows that want one slot, any one gets it.
            is_left = self._slots[slots] != numbers
            numbers = numbers[is_left]
            slots = (slots[is_left] + 1) % len(self._slots)

    def _choose_slots(self, hashes: Column) -> Column:
        """Return the highest bits of each hash, which depend on all bits of the row."""
        bits = len(self._slots).bit_length() - 1
        return (hashes.view(np.uint64) >> np.uint64(64 - bits)).view(np.int64)


class Singles:
    """Does the same as `Rows` for a single column, whose integers are small enough to be the indexes of an array.

    The integers of one column are sparse, but come in runs. So the array is divided into pages, and only those in use exist.
    """

    def __init__(self) -> None:
        self._count = 0
        # The first page stays empty, and stands for all that do not exist.
        self._numbers = GrowingArray(_EMPTY)
        self._numbers.reserve(_PAGE - 1)
        self._page_starts = GrowingArray()

    def number(self, columns: Sequence[Column]) -> tuple[Column, Column]:
        """Return the number of each row, and the positions of the new ones in the order of their numbers."""
        (column,) = columns
        self._page_starts.reserve(int(column.max(initial=0)) >> _PAGE_BITS)
        numbers = take(self._numbers.array, self._locate(column)).astype(np.int64)
        new = missing = (numbers == _EMPTY).nonzero()[0]
        if len(missing):
            new = missing[_find_firsts(column[missing])]
            self._add(column[new])
            numbers[missing] = self._numbers.array[self._locate(column[missing])]
        return numbers, new

    def _locate(self, column: Column) -> Column:
        positions: Column = column & (_PAGE - 1)
        positions += take(self._page_starts.array, column >> _PAGE_BITS)
        return positions

    def _add(self, column: Column) -> None:
        """Give the next numbers to some integers that are new and distinct."""
        starts = self._page_starts.array
        pages = column >> _PAGE_BITS
        pages = np.unique(pages[starts[pages] == 0])
        starts[pages] = len(self._numbers) + _PAGE * np.arange(len(pages))
        self._numbers.reserve(len(self._numbers) + _PAGE * len(pages) - 1)
        self._numbers.array[self._locate(column)] = np.arange(self._count, self._count + len(column))
        self._count += len(column)


def take(array: NDArray[Any], indexes: Column) -> NDArray[Any]:
    """Return the elements at these indexes, which wrap around. That is numpy's fastest way of indexing."""
    return array.take(indexes, mode="wrap")


def _find_firsts(values: Column) -> Column:
    """Return the position of the first occurrence of each value, in order. np.unique would use a slower, stable sort."""
    order = values.argsort()
    ordered = values[order]
    starts = np.concatenate([[True], ordered[1:] != ordered[:-1]]).nonzero()[0]
    return np.sort(np.minimum.reduceat(order, starts))


def _hash(columns: Sequence[NDArray[np.signedinteger]]) -> Column:
    """Apply Knuth's multiplicative hashing (TAOCP 6.4) to one column after the other, modulo 2**64."""
    hashes: Column = np.multiply(columns[0], _GOLDEN_RATIO, dtype=np.int64)
    for column in columns[1:]:
        hashes += column
        hashes *= _GOLDEN_RATIO
    return hashes
