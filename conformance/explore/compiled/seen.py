"""Lookup and insertion in the set of visited states, a hash table of 64-bit fingerprints that threads share without a lock.

The table is far larger than the processor's caches, so the cost of a lookup is that of a memory access. Each bucket is
therefore one cache *line*, which is prefetched and then compared as a whole. A very large table stores *shortened*
fingerprints, without the bits that the number of their line implies.

`Fingerprints` in tables.py describes the layout, and explore/seen.py allocates and resizes the table.
"""

from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.compiling import compiled, inlined, loop
from kubeproof.conformance.explore.compiled.primitives import (
    add_to_short_line,
    compare_and_swap,
    look_at_line,
    look_at_short_line,
    prefetch,
)
from kubeproof.conformance.explore.compiled.tables import LINE, OVERHANG, SHORT_LINE, Fingerprints

_FOUND = np.uint64(0xFFFF)
_LOW = np.uint64(0xFFFFFFFF)
PREFETCH_DISTANCE = 24
"""This many lookups take longer than a cache line needs to arrive from memory."""


@compiled
def find_first_slot(words: Any, word: Any) -> Any:
    """Return the slot at which the search for a fingerprint starts, which is the first of a cache line."""
    return (((word >> np.uint64(32)) * np.uint64(words.shape[0] - OVERHANG)) >> np.uint64(32)) & ~np.uint64(LINE - 1)


@compiled
def shorten_fingerprint(lines: Any, word: Any) -> Any:
    """Return the first index of a fingerprint's line, and the part of its high half that the line does not imply (1 to 255).

    That part distinguishes all high halves in one line, because there are at least 2**32 / 255 lines.
    """
    scaled = (word >> np.uint64(32)) * np.uint64(lines.shape[0] // LINE)
    return (scaled >> np.uint64(32)) * np.uint64(LINE), (((scaled & _LOW) * np.uint64(255)) >> np.uint64(32)) + np.uint64(1)


@compiled
def fetch(seen: Fingerprints, word: Any) -> None:
    """Fetch the cache line of a fingerprint, without waiting for it."""
    if seen.lines.shape[0] > 0:
        prefetch(seen.lines, shorten_fingerprint(seen.lines, word)[0])
    else:
        prefetch(seen.words, find_first_slot(seen.words, word))


@compiled
def list_unvisited(seen: Fingerprints, words: Any, first: int, unseen: Any) -> int:
    """Probe up to `len(unseen)` fingerprints from `first` on, and list those that are not in their first line in `unseen`.

    Returns their number. The loop is short and adds a bool instead of branching on the contents of a line, so that the
    processor's lookups of their pages overlap.
    """
    count = 0
    for at in range(first, min(first + unseen.shape[0], words.shape[0])):
        fetch(seen, words[min(at + PREFETCH_DISTANCE, words.shape[0] - 1)])
        unseen[count] = at
        count += not is_in_line(seen, words[at])
    if seen.lines.shape[0] > 0:
        for at in range(count):
            prefetch(seen.words, find_first_slot(seen.words, words[unseen[at]]))
    return count


@compiled
def is_in_line(seen: Fingerprints, word: Any) -> Any:
    """Return whether a fingerprint is in its first line."""
    if seen.lines.shape[0] > 0:
        line, high = shorten_fingerprint(seen.lines, word)
        return look_at_short_line(seen.lines, line, word, high) & _FOUND != 0
    return look_at_line(seen.words, find_first_slot(seen.words, word), word) & _FOUND != 0


@compiled
def add(seen: Fingerprints, word: Any) -> bool:
    """Add a fingerprint, and return whether it is new.

    Several threads may call this concurrently. Lines fill from the front, so if the slot after those that were read is still
    empty, no other thread has added anything to the line.
    """
    if seen.lines.shape[0] > 0:
        line, high = shorten_fingerprint(seen.lines, word)
        taken = np.uint64(0)
        while taken < np.uint64(SHORT_LINE):
            found = look_at_short_line(seen.lines, line, word, high)
            if found & _FOUND != 0:
                return False
            taken = found >> np.uint64(16)
            if taken < np.uint64(SHORT_LINE) and add_to_short_line(seen.lines, line, taken, word, high) != 0:
                return True
    words = seen.words
    line = find_first_slot(words, word)
    while True:
        found = look_at_line(words, line, word)
        if found & _FOUND != 0:
            return False
        taken = found >> np.uint64(16)
        if taken == np.uint64(LINE):
            line += np.uint64(LINE)
        elif compare_and_swap(words, line + taken, np.uint64(0), word) == 0:
            return True


@inlined
def find_or_add(words: Any, word: Any) -> Any:
    """Add a fingerprint if it is new, and return its slot and whether it was. This is not thread-safe."""
    slot = find_first_slot(words, word)
    while words[slot] != 0:
        if words[slot] == word:
            return slot, False
        slot += np.uint64(1)
    words[slot] = word
    return slot, True


@loop(over="words")
@compiled
def copy_words(words: Any, larger: Fingerprints) -> None:
    """Put fingerprints into a larger table."""
    for word in words:
        if word != 0:
            add(larger, word)


@loop(over="words")
@compiled
def copy_numbered(words: Any, numbers: Any, larger: Any, larger_numbers: Any) -> None:
    """Put different states, which may share a fingerprint, into a larger table with their numbers."""
    for old in range(words.shape[0]):
        if words[old] != 0:
            slot = find_first_slot(larger, words[old])
            while larger[slot] != 0:
                slot += np.uint64(1)
            larger[slot] = words[old]
            larger_numbers[slot] = numbers[old]


@loop(over="lines")
@compiled
def copy_lines(lines: Any, first: int, count: int, larger: Fingerprints) -> None:
    """Put the fingerprints of some lines into a larger table. These are the lines from `first` on of a table with `count`."""
    for line in range(lines.shape[0] // LINE):
        for slot in range(SHORT_LINE):
            low = (lines[line * LINE + slot // 2] >> np.uint64(slot % 2 * 32)) & _LOW
            high = (lines[line * LINE + 6 + slot // 8] >> np.uint64(slot % 8 * 8)) & np.uint64(255)
            if high == 0:
                break
            # The least high half that lies in this line, and in it at this place: see `shorten_fingerprint`.
            least = (np.uint64(first + line) << np.uint64(32)) + (
                ((high - np.uint64(1)) << np.uint64(32)) + np.uint64(254)
            ) // np.uint64(255)
            add(larger, (((least + np.uint64(count - 1)) // np.uint64(count)) << np.uint64(32)) | low)
