"""Operations on cache lines, as the interpreter does them. Machine code has those of intrinsics.py."""

from __future__ import annotations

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
    """Read a cache line once: bits 0-15 are not 0 if one of its slots holds a word, and the next ones count those taken."""
    there = words[line : int(line) + LINE].tolist()
    return np.uint64((int(word) in there) | (LINE - there.count(0)) << 16)


@primitive
def look_at_short_line(lines: Any, line: Any, low: Any, high: Any) -> Any:
    """Do the same for a line of shortened fingerprints."""
    lows, highs, _ = _split(lines, line)
    is_there = (int(low) & 0xFFFFFFFF, int(high)) in zip(lows.tolist(), highs.tolist(), strict=True)
    return np.uint64(is_there | np.count_nonzero(highs) << 16)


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
