"""The set of visited states of the search: a hash table of their 64-bit fingerprints.

The table has an entry for every state, so once it is large it trades speed for memory: it gets a high load factor, grows in
smaller steps, and finally stores *shortened* fingerprints of 5 bytes, whose position implies the rest. This module allocates
and resizes the table; lookup and insertion are in compiled/seen.py.

A fingerprint is in the cache line whose position is proportional to its value or, if that line is full, in a later one. Lines
are therefore in ascending order except for such collisions. Resizing uses that: the new table is filled from front to back,
while the old one is freed piece by piece.
"""

import mmap
import sys
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.seen import copy_lines, copy_numbered, copy_words
from kubeproof.conformance.explore.compiled.tables import LINE, OVERHANG, SHORT_LINE, Fingerprints, Ints, Words

SLOTS_MIN = 1 << 20
LARGE = 1 << 24
"""The number of slots (128 MiB) from which on saving memory has priority."""
LOAD_MAX = 0.5
LOAD_MAX_LARGE = 0.9
GROWTH = 4.0
GROWTH_LARGE = 1.5
GROWTH_SHORT = 1.25
SHORT_FROM = 5 << 25
"""The number of slots (1.25 GiB) from which on fingerprints are shortened. That needs at least LINES_MIN lines."""
LINES_MIN = -(-(1 << 32) // 255)
OVERFLOW_SLOTS_PER_LINE = 1.55
"""The slots reserved for fingerprints whose line is full. A table at full capacity needs 1.37 per line on average."""
WORDS_PER_COPY = 1 << 20
HUGE_PAGE = 1 << 21


def choose_next_size(slots: int) -> int:
    """Return the next size of a table. Large steps save time for copying, and small ones save memory."""
    if slots < LARGE:
        return int(slots * GROWTH)
    if slots < SHORT_FROM:
        return int(slots * GROWTH_LARGE)
    return int(slots * GROWTH_SHORT)


class VisitedStates:
    """`table` holds the fingerprints; if states are `numbered`, `numbers` has the number of each.

    A table with shortened fingerprints takes 6.4 bytes a state when it is full, and 8 when it has just grown.
    """

    def __init__(self, *, numbered: bool = False, states: int = 0) -> None:
        """Start with an empty table that has capacity for this many states."""
        self._is_numbered = numbered
        slots = SLOTS_MIN
        while slots * LOAD_MAX <= states:
            slots = choose_next_size(slots)
        self._allocate(slots)

    def _allocate(self, slots: int) -> None:
        """Allocate an empty table that takes the memory of this many slots."""
        lines = 0
        if slots >= SHORT_FROM and not self._is_numbered:
            lines = max(int(slots / (LINE + OVERFLOW_SLOTS_PER_LINE)), LINES_MIN)
            slots = int(lines * OVERFLOW_SLOTS_PER_LINE)
        self._memory = _Memory(slots + OVERHANG), _Memory(lines * LINE)
        self.table = Fingerprints(*(memory.words for memory in self._memory))
        self.numbers: Ints = np.empty(slots + OVERHANG if self._is_numbered else 0, np.int32)

    def restore(self, table: Fingerprints, numbers: Ints) -> None:
        """Load a saved `table` and `numbers`."""
        self._memory = _Memory(len(table.words)), _Memory(len(table.lines))
        self.table = Fingerprints(*(memory.words for memory in self._memory))
        for words, saved in zip(self.table, table, strict=True):
            words[:] = saved
        self.numbers = np.array(numbers)

    @property
    def capacity(self) -> int:
        """The number of states that fit into the table."""
        if len(self.table.lines):
            return len(self.table.lines) // LINE * SHORT_LINE
        slots = len(self.table.words) - OVERHANG
        return int(slots * (LOAD_MAX if slots < LARGE else LOAD_MAX_LARGE))

    def reserve(self, states: int, map_in_threads: Callable[..., Iterable[Any]] = map) -> None:
        """Grow until this many states fit.

        `map_in_threads` works like `map`, and may use several threads if states have no numbers.
        """
        while states > self.capacity:
            slots = sum(map(len, self.table)) - OVERHANG
            self._grow(choose_next_size(slots), map_in_threads)

    def _grow(self, slots: int, map_in_threads: Callable[..., Iterable[Any]]) -> None:
        (words, lines) = self._memory
        numbers = self.numbers
        self._allocate(slots)

        def move_lines(start: int, piece: Words) -> None:
            copy_lines(piece, start // LINE, len(lines.words) // LINE, self.table)

        def move_words(start: int, piece: Words) -> None:
            if self._is_numbered:
                copy_numbered(piece, numbers[start:], self.table.words, self.numbers)
            else:
                copy_words(piece, self.table)

        for memory, copy in ((lines, move_lines), (words, move_words)):
            deque(map_in_threads(partial(memory.release, copy), memory.starts), maxlen=0)


class _Memory:
    """Zeroed `words`, which take no physical memory before they are used; in huge pages where the system provides them."""

    def __init__(self, length: int) -> None:
        size = max(1, -(-length * 8 // HUGE_PAGE)) * HUGE_PAGE
        if sys.platform == "win32":
            self._mapped = mmap.mmap(-1, size)
        else:  # shared memory would not get huge pages
            self._mapped = mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS)
        self._advise("MADV_HUGEPAGE", 0, size)
        self.words: Words = np.frombuffer(self._mapped, np.uint64)[:length]

    @property
    def starts(self) -> Sequence[int]:
        """The indices of the first words of all pieces."""
        return range(0, len(self.words), WORDS_PER_COPY)

    def release(self, copy: Callable[[int, Words], object], start: int) -> None:
        """Copy a piece, given with the index of its first word, and release its memory."""
        copy(start, self.words[start : start + WORDS_PER_COPY])
        if start + WORDS_PER_COPY < len(self.words):
            self._advise("MADV_DONTNEED", start * 8, WORDS_PER_COPY * 8)

    def _advise(self, advice: str, start: int, length: int) -> None:
        """Advise the kernel. Some advice is unsupported, for example by kernels built without huge pages."""
        with suppress(OSError):
            if hasattr(mmap, advice):
                self._mapped.madvise(getattr(mmap, advice), start, length)
