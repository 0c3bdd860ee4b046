"""Finds combinations of local states that have not been checked yet."""

from __future__ import annotations

from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.compiling import compiled, inlined, loop
from kubeproof.conformance.explore.compiled.hashing import add_key, has_key, mix, spread
from kubeproof.conformance.explore.compiled.primitives import prefetch
from kubeproof.conformance.explore.compiled.tables import CHANGED_MANY, UNCHANGED, Asked

AT_ONCE = 64
"""Rows whose combinations are fetched together, as the table of keys is larger than the nearest caches."""


@loop(over="rows")
@compiled
def unjudged(rows: Any, changed: Any, start: int, asked: Asked, keys: Any, found: Any, words: Any) -> tuple[int, int]:
    """Find combinations of local states whose keys are not in the table.

    Writes the row and the number of each combination to `found`, and its key to `words`; some come several times. Looks at the
    rows from `start` on, and only at combinations in which a local state has just changed. Returns how many were found, and the
    row at which it stopped.
    """
    count = 0
    row = start
    mask = np.uint64(keys.shape[0] - 1)
    last = found.shape[0] - asked.columns.shape[0]
    while row < rows.shape[0] and count <= last:
        end = count
        behind = min(rows.shape[0], row + AT_ONCE)
        while row < behind and end <= last:
            component = changed[row]
            if component == CHANGED_MANY:
                component = asked.first.shape[0] - 2
            if component != UNCHANGED:
                for at in range(asked.first[component], asked.first[component + 1]):
                    found[end, 0], found[end, 1] = row, asked.concerned[at]
                    words[end] = key_of(rows[row], asked, asked.concerned[at])
                    prefetch(keys, spread(words[end]) & mask)
                    end += 1
            row += 1
        for at in range(count, end):
            if not has_key(keys, words[at]):
                found[count, 0], found[count, 1], words[count] = found[at, 0], found[at, 1], words[at]
                count += 1
    return count, row


@loop()
@compiled
def add_new(keys: Any, found: Any, words: Any, most: int) -> int:
    """Add keys to the table. Moves those combinations to the front whose keys are new, and returns their number."""
    count = 0
    for at in range(most):
        if add_key(keys, words[at]):
            found[count, 0], found[count, 1] = found[at, 0], found[at, 1]
            count += 1
    return count


@inlined
def key_of(row: Any, asked: Asked, number: Any) -> Any:
    """The key of a combination in a row; exact for a pair."""
    key = np.uint64(row[asked.columns[number, 0]] + 1)
    for place in range(1, asked.sizes[number]):
        key = mix(key) if place > 1 else key << np.uint64(32)
        key += np.uint64(row[asked.columns[number, place]] + 1)
    return key
