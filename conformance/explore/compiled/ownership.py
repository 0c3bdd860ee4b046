"""Hash partitioning of states for the distributed search (explore/distributed/).

Each state is owned by one worker, chosen by its fingerprint (a 64-bit hash), and only the owner records whether it was visited.
A sender uses `assign_owners` to route its successors, and the owner uses `note_new` to deduplicate them.
"""

from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.compiling import compiled, loop
from kubeproof.conformance.explore.compiled.rows import compute_fingerprint
from kubeproof.conformance.explore.compiled.seen import add
from kubeproof.conformance.explore.compiled.tables import Fingerprints, SearchParameters, StepTable


@loop(over="rows")
@compiled
def assign_owners(world: SearchParameters, steps: StepTable, rows: Any, workers: int, words: Any, owners: Any) -> None:
    """Write the fingerprint and the owner of each row. The low bits decide, since the owner's table uses the high ones."""
    for number in range(rows.shape[0]):
        words[number] = compute_fingerprint(world, steps, rows[number])
        owners[number] = words[number] % np.uint64(workers)


@loop(over="words")
@compiled
def note_new(seen: Fingerprints, words: Any, new: Any) -> None:
    """Record fingerprints, and write which of them are new. The table must have capacity for all."""
    for number in range(words.shape[0]):
        new[number] = add(seen, words[number])
