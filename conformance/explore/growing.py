"""Resizable containers on top of numpy arrays: a dynamic array, a hash map and a hash set.

The compiled search can use only plain arrays, and does not allocate. These classes own the arrays, and enlarge them between its
calls as more local states and steps become known. The operations of the hash tables are in compiled/hashing.py.
"""

from collections.abc import Iterable
from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.hashing import copy_keys, copy_table
from kubeproof.conformance.explore.compiled.tables import Ints, Words


class GrowingArray:
    """A dynamic array of numbers, or of rows if it has a `width`. `array` includes spare capacity, and `filled` does not.

    Appended values are buffered in a list until the array is read.
    """

    __slots__ = ("_array", "_fill", "_length", "_waiting")

    def __init__(self, fill: int = 0, dtype: Any = np.int32, width: int | None = None) -> None:
        self._array: Any = np.full(1 << 10 if width is None else (1 << 10, width), fill, dtype)
        self._fill = fill
        self._length = 0
        self._waiting: list[Any] = []

    def __len__(self) -> int:
        return self._length + len(self._waiting)

    @property
    def array(self) -> Any:
        """The array, in which all contents may be changed."""
        if self._waiting:
            start = self._length
            waiting = self._waiting
            self._waiting = []
            self.reserve(start + len(waiting) - 1)
            self._array[start : self._length] = waiting
        return self._array

    @property
    def filled(self) -> Any:
        """The contents."""
        return self.array[: self._length]

    def restore(self, filled: Any) -> None:
        """Replace the contents. Raises ValueError if the new ones differ in type or width."""
        if filled.dtype != self._array.dtype or filled.shape[1:] != self._array.shape[1:]:
            raise ValueError(f"expected {self._array.dtype}, {self._array.shape[1:]}; got {filled.dtype}, {filled.shape[1:]}")
        self._length = 0
        self._waiting = []
        if len(filled):
            self.reserve(len(filled) - 1)
            self._array[: len(filled)] = filled

    def reserve(self, index: int) -> None:
        """Make sure that `index` exists."""
        if index < len(self):
            return
        array = self.array
        if index >= len(array):
            self._array = np.full((2 * max(index, len(array)), *array.shape[1:]), self._fill, array.dtype)
            self._array[: len(array)] = array
        self._length = index + 1

    def append(self, value: Any) -> None:
        """Add a number or a row at the end."""
        self._waiting.append(value)

    def extend(self, values: Iterable[Any]) -> None:
        """Add numbers or rows at the end."""
        self._waiting += values


class HashTable:
    """A hash map with open addressing, which compiled code fills. The key 0 marks an empty slot."""

    def __init__(self) -> None:
        self.keys: Words = np.zeros(1 << 12, np.uint64)
        self.values: Ints = np.zeros(1 << 12, np.int32)

    def reserve(self, entries: int) -> None:
        """Grow until this many entries fill at most half of the table."""
        while 2 * entries > len(self.keys):
            keys = np.zeros(2 * len(self.keys), np.uint64)
            values = np.zeros(2 * len(self.keys), np.int32)
            copy_table(self.keys, self.values, keys, values)
            self.keys = keys
            self.values = values


class HashSet:
    """A hash set with open addressing, which compiled code fills. The key 0 marks an empty slot."""

    def __init__(self) -> None:
        self.keys: Words = np.zeros(1 << 13, np.uint64)
        self.count = 0

    def reserve_more(self, more: int) -> None:
        """Grow until this many further keys fill at most half of the table."""
        while 2 * (self.count + more) > len(self.keys):
            keys = np.zeros(2 * len(self.keys), np.uint64)
            copy_keys(self.keys, keys)
            self.keys = keys
