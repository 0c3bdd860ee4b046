"""Plain Python versions of the low-level operations on the hash table of visited states (seen.py).

The table is read one cache line of fingerprints at a time, and written by compare-and-swap. These versions define what the
operations mean, and run while a small search is still interpreted. They need not be atomic, since interpreted loops hold a
lock. When the loops are compiled, the functions of the same names in intrinsics.py replace them.
"""

from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.compiling import primitive
from kubeproof.conformance.explore.compiled.tables import LINE, SHORT_LINE


@primitive
def prefetch(_array: Any, _index: Any) -> None:
    """Fetch the cache line of an element, without waiting for it."""


@primitive
def compare_and_swap(array: Any, index: Any, expected: Any, new: Any) -> Any:
    """Replace an element of an array by `new` if it equals `expected`. Returns the previous value."""
    previous = array[index]
    if previous == expected:
        array[index] = new
    return previous


@primitive
def look_at_line(words: Any, line: Any, word: Any) -> Any:
    """Search a cache line for a word. Bits 0-15 of the result are not 0 if it is there, and the rest counts occupied slots."""
    slots = words[line : int(line) + LINE].tolist()
    found_bit = 1 if int(word) in slots else 0
    occupied = LINE - slots.count(0)
    return np.uint64(found_bit | occupied << 16)


@primitive
def look_at_short_line(lines: Any, line: Any, low: Any, high: Any) -> Any:
    """Do the same for a line of shortened fingerprints."""
    lows, highs, _ = _split(lines, line)
    is_there = (int(low) & 0xFFFFFFFF, int(high)) in zip(lows.tolist(), highs.tolist(), strict=True)
    found_bit = 1 if is_there else 0
    return np.uint64(found_bit | np.count_nonzero(highs) << 16)


@primitive
def add_to_short_line(lines: Any, line: Any, taken: Any, low: Any, high: Any) -> Any:
    """Write a shortened fingerprint to the slot after those that are taken. Returns 0 if another thread has that slot."""
    lows, highs, count = _split(lines, line)
    lows[taken] = int(low) & 0xFFFFFFFF
    highs[taken] = high
    count += 1
    return np.uint64(1)


def _split(lines: Any, line: Any) -> tuple[Any, Any, Any]:
    """Return views of the three parts of a line of shortened fingerprints (`Fingerprints`)."""
    halves = lines[line : int(line) + LINE].view(np.uint32)
    return halves[:SHORT_LINE], halves[SHORT_LINE:-1].view(np.uint8), halves[-1:]
