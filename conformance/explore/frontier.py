"""The queue of the breadth-first search: the states of the current level (depth), and those found for the next one.

Each state is a *row* of integer ids (compiled/kernel.py). Workers read the current level in pieces, and write new rows directly
into buffers that the frontier hands out.

`Chunks` saves memory: it packs rows into 16 bits per id and frees them once they are expanded. `Store` keeps every row with its
parent, which counterexamples and liveness checks need.
"""

from collections import deque
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple, Protocol

import numpy as np
from numpy.typing import NDArray

from kubeproof.conformance.explore.compiled.tables import Ints, Marks

CHUNK = 1 << 17
PIECE = 1 << 15
"""The maximum number of rows in one task. A task of any size costs as much time in Python as expanding a thousand rows."""
PACKED_MAX = (1 << 16) - 2


class Piece(NamedTuple):
    """Some rows of a level; `origin` is the number of the first. `contents` are the rows, which may be packed.

    `reached` says how each was reached (compiled/tables.py).
    """

    origin: int
    contents: NDArray[Any]
    reached: Marks

    def unpack_rows(self, buffer: Ints | None = None) -> Ints:
        """Return the unpacked rows. Passing a `buffer` for them saves the time for clearing new memory."""
        if self.contents.dtype == np.int32:
            return self.contents
        unpacked = np.empty(self.contents.shape, np.int32) if buffer is None else buffer[: len(self.contents)]
        np.subtract(self.contents, 1, out=unpacked, dtype=np.int32)
        return unpacked


class RowBuffers(NamedTuple):
    """Output buffers for new states: their rows, how they were reached, their parents, and the component that has changed.

    `number` is that of the first new state, or 0 if states are not numbered.
    """

    number: int
    rows: Ints
    reached: Marks
    parents: Ints
    changed: Ints


class Frontier(Protocol):
    """The level that is being expanded, and the next one, which several workers fill."""

    def split_level(self, size: int = PIECE) -> Iterator[Piece]:
        """Yield the rows of the current level in pieces of at most `size`."""

    def reserve(self, worker: int, least: int) -> RowBuffers:
        """Return buffers with capacity for at least `least` new rows."""

    def keep(self, worker: int, count: int) -> None:
        """Add the first `count` rows of the worker's buffers to the next level."""

    def advance_level(self) -> None:
        """Make the next level, which is complete, the current one."""

    def get_all_rows(self) -> Ints:
        """Return the rows of all levels, or an empty array if they are not kept."""

    def export(self) -> dict[str, Ints]:
        """Return the contents for a checkpoint. Call this right after `advance_level`."""

    def restore(self, saved: Mapping[str, Ints]) -> None:
        """Load exported contents. The following `advance_level` makes the exported level the current one."""


class Chunks:
    """A frontier that holds only two levels, in packed chunks that are freed as soon as they are expanded."""

    def __init__(self, width: int, workers: int) -> None:
        self._width = width
        self._level: deque[Piece] = deque()
        self._next: list[Piece] = []
        self._open: list[tuple[Ints, int]] = [(np.empty((0, width), np.int32), 0)] * workers
        self._reached = [np.empty(0, np.uint16)] * workers
        self._parents = [np.empty(CHUNK, np.int32) for _ in range(workers)]
        self._changed = [np.empty(CHUNK, np.int32) for _ in range(workers)]

    def split_level(self, size: int = PIECE) -> Iterator[Piece]:
        while self._level:
            _, rows, reached = self._level.popleft()
            for start in range(0, len(rows), size):
                yield Piece(0, rows[start : start + size], reached[start : start + size])

    def reserve(self, worker: int, least: int) -> RowBuffers:
        chunk, filled = self._open[worker]
        if len(chunk) - filled < least:
            if filled:
                self._next.append(_pack_rows(chunk[:filled], self._reached[worker]))
            if len(chunk) < least:
                chunk = np.empty((max(CHUNK, least), self._width), np.int32)
                self._reached[worker] = np.empty(len(chunk), np.uint16)
            filled = 0
            self._open[worker] = chunk, filled
        capacity = len(chunk) - filled
        if capacity > len(self._parents[worker]):
            self._parents[worker] = np.empty(capacity, np.int32)
            self._changed[worker] = np.empty(capacity, np.int32)
        return RowBuffers(0, chunk[filled:], self._reached[worker][filled:], self._parents[worker], self._changed[worker])

    def keep(self, worker: int, count: int) -> None:
        chunk, filled = self._open[worker]
        self._open[worker] = chunk, filled + count

    def advance_level(self) -> None:
        for worker, (chunk, filled) in enumerate(self._open):
            if filled:
                self._next.append(_pack_rows(chunk[:filled], self._reached[worker]))
                self._open[worker] = chunk, 0
        self._level = deque(self._next)
        self._next = []

    def get_all_rows(self) -> Ints:
        return np.empty((0, self._width), np.int32)

    def export(self) -> dict[str, Ints]:
        return {"rows": np.concatenate([piece.unpack_rows() for piece in self._level])}

    def restore(self, saved: Mapping[str, Ints]) -> None:
        rows = saved["rows"]
        reached = np.zeros(CHUNK, np.uint16)
        self._next += [_pack_rows(np.array(rows[at : at + CHUNK]), reached) for at in range(0, len(rows), CHUNK)]


def _pack_rows(rows: Ints, reached: Marks) -> Piece:
    """Copy rows into a piece, with 16 bits per id if all fit. Packed ids are stored plus 1, since the padding is -1."""
    reached = reached[: len(rows)].copy()
    if rows.max() > PACKED_MAX:
        return Piece(0, rows.copy(), reached)
    packed = np.empty(rows.shape, np.uint16)
    np.add(rows, 1, out=packed, casting="unsafe")
    return Piece(0, packed, reached)


class Store:
    """A frontier for one worker that keeps all levels. `parents` has the number of each state's parent, -1 for the first."""

    def __init__(self, width: int) -> None:
        self._rows = np.empty((CHUNK, width), np.int32)
        self._parents = np.empty(CHUNK, np.int32)
        self._reached: Marks = np.empty(CHUNK, np.uint16)
        self._changed = np.empty(CHUNK, np.int32)
        self._level = (0, 0)
        self.count = 0

    @property
    def rows(self) -> Ints:
        return self._rows[: self.count]

    @property
    def parents(self) -> Ints:
        return self._parents[: self.count]

    def split_level(self, size: int = PIECE) -> Iterator[Piece]:
        start, stop = self._level
        for at in range(start, stop, size):
            yield Piece(at, self._rows[at : min(at + size, stop)], self._reached)

    def reserve(self, _worker: int, least: int) -> RowBuffers:
        if len(self._rows) - self.count < least:
            size = 2 * len(self._rows) + least
            self._rows = _enlarge(self._rows, (size, self._rows.shape[1]), self.count)
            self._parents = _enlarge(self._parents, (size,), self.count)
        if len(self._changed) < len(self._rows) - self.count:
            self._reached = np.empty(len(self._rows) - self.count, np.uint16)
            self._changed = np.empty(len(self._rows) - self.count, np.int32)
        return RowBuffers(self.count, self._rows[self.count :], self._reached, self._parents[self.count :], self._changed)

    def keep(self, _worker: int, count: int) -> None:
        self.count += count

    def advance_level(self) -> None:
        self._level = (self._level[1], self.count)

    def get_all_rows(self) -> Ints:
        return self._rows

    def export(self) -> dict[str, Ints]:
        return {"rows": self.rows, "parents": self.parents, "level": np.array(self._level, np.int32)}

    def restore(self, saved: Mapping[str, Ints]) -> None:
        self._rows = np.array(saved["rows"])
        self._parents = np.array(saved["parents"])
        self.count = len(self._rows)
        self._level = 0, int(saved["level"][0])


def _enlarge(array: Ints, shape: tuple[int, ...], count: int) -> Ints:
    larger = np.empty(shape, np.int32)
    larger[:count] = array[:count]
    return larger
