"""The compiled filter that keeps invariants from being evaluated twice on the same arguments.

An invariant is a Python function of a *combination* of local states, such as those of two nodes, and most new global states
contain only combinations that have occurred before. These loops hash the combinations in each new state, and return those that
are not yet in the set of checked ones. explore/judge.py then calls the invariants on them.
"""

from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.compiling import compiled, inlined, loop
from kubeproof.conformance.explore.compiled.hashing import add_key, has_key, mix, spread
from kubeproof.conformance.explore.compiled.primitives import prefetch
from kubeproof.conformance.explore.compiled.tables import CHANGED_MANY, UNCHANGED, CombinationLayout

ROWS_PER_PREFETCH = 64
"""The number of rows whose keys are prefetched together, as the table is larger than the processor's fast caches."""


@loop(over="rows")
@compiled
def find_unchecked(
    rows: Any, changed: Any, start: int, layout: CombinationLayout, keys: Any, found: Any, words: Any
) -> tuple[int, int]:
    """Find combinations of local states whose keys are not in the table.

    Writes the row and the number of each combination to `found`, and its key to `words`; some come several times. Looks at the
    rows from `start` on, and only at combinations in which a local state has just changed. Returns how many were found, and the
    row at which it stopped.
    """
    count = 0
    row = start
    mask = np.uint64(keys.shape[0] - 1)
    last = found.shape[0] - layout.columns.shape[0]
    while row < rows.shape[0] and count <= last:
        end = count
        stop = min(rows.shape[0], row + ROWS_PER_PREFETCH)
        while row < stop and end <= last:
            component = changed[row]
            if component == CHANGED_MANY:
                component = layout.first.shape[0] - 2
            if component != UNCHANGED:
                for at in range(layout.first[component], layout.first[component + 1]):
                    found[end, 0] = row
                    found[end, 1] = layout.concerned[at]
                    words[end] = hash_combination(rows[row], layout, layout.concerned[at])
                    prefetch(keys, spread(words[end]) & mask)
                    end += 1
            row += 1
        for at in range(count, end):
            if not has_key(keys, words[at]):
                found[count, 0] = found[at, 0]
                found[count, 1] = found[at, 1]
                words[count] = words[at]
                count += 1
    return count, row


@loop()
@compiled
def add_new(keys: Any, found: Any, words: Any, length: int) -> int:
    """Add keys to the table. Moves those combinations to the front whose keys are new, and returns their number."""
    count = 0
    for at in range(length):
        if add_key(keys, words[at]):
            found[count, 0] = found[at, 0]
            found[count, 1] = found[at, 1]
            count += 1
    return count


@inlined
def hash_combination(row: Any, layout: CombinationLayout, number: Any) -> Any:
    """Return the key of a combination in a row. The keys of pairs cannot collide."""
    key = np.uint64(row[layout.columns[number, 0]] + 1)
    for position in range(1, layout.sizes[number]):
        key = mix(key) if position > 1 else key << np.uint64(32)
        key += np.uint64(row[layout.columns[number, position]] + 1)
    return key
