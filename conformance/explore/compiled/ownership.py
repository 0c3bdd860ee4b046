"""Which worker of a distributed search owns a state, and which states an owner has not seen yet."""

from __future__ import annotations

from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.compiling import compiled, loop
from kubeproof.conformance.explore.compiled.rows import fingerprint_of
from kubeproof.conformance.explore.compiled.seen import add
from kubeproof.conformance.explore.compiled.tables import Fingerprints, StepTable, World


@loop(over="rows")
@compiled
def own(world: World, steps: StepTable, rows: Any, workers: int, words: Any, owners: Any) -> None:
    """Write the fingerprint and the owner of each row. Owners use the high bits of a fingerprint, so the low ones decide."""
    for number in range(rows.shape[0]):
        words[number] = fingerprint_of(world, steps, rows[number])
        owners[number] = words[number] % np.uint64(workers)


@loop(over="words")
@compiled
def note_new(seen: Fingerprints, words: Any, new: Any) -> None:
    """Record fingerprints, and write which of them are new. The table must have room."""
    for number in range(words.shape[0]):
        new[number] = add(seen, words[number])
