"""Deduplicates successors: the second half of the general search loop in kernel.py.

successors.py has collected a batch of successors with their fingerprints (64-bit hashes). Here these are inserted into the set
of visited states. Only a state that turns out to be new is written to the next level, as a row of ids. If states are numbered,
every edge is recorded, too.
"""

from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.compiling import compiled, inlined
from kubeproof.conformance.explore.compiled.primitives import prefetch
from kubeproof.conformance.explore.compiled.rows import contains, copy_without, insert, pad
from kubeproof.conformance.explore.compiled.seen import PREFETCH_DISTANCE, add, fetch, find_first_slot, find_or_add
from kubeproof.conformance.explore.compiled.tables import (
    CHANGED_MANY,
    COMPONENT,
    FIRST_SENT,
    NOT_ENABLED,
    SENT_COUNT,
    STATE,
    UNCHANGED,
    VIA_DUPLICATE,
    Batch,
    Edges,
    Fingerprints,
    Found,
    SearchParameters,
    StepTable,
)


@compiled
def keep_new(
    world: SearchParameters,
    rows: Any,
    origin: Any,
    steps: StepTable,
    batch: Batch,
    pending: Any,
    seen: Fingerprints,
    numbers: Any,
    store: Any,
    found: Found,
    first_number: Any,
    edges: Edges,
    taken: Any,
    count: Any,
) -> Any:
    """Record the fingerprints of a batch, and build the rows of new states. Returns the number of new states so far."""
    for entry in range(pending):
        if batch.is_built[entry]:
            for number in range(batch.chain_length[entry]):
                taken[batch.chain[entry, number]] += 1
        else:
            taken[batch.step[entry]] += 1
    for entry in range(pending):
        later = batch.word[min(entry + PREFETCH_DISTANCE, pending - 1)]
        fetch(seen, later)
        if world.numbered:
            prefetch(numbers, find_first_slot(seen.words, later))
        word = batch.word[entry]
        row = rows[batch.row[entry]]
        if world.exact:
            build_row(world, row, steps, batch, entry, found.rows[count])
            slot, new = find_or_add_exactly(seen.words, word, numbers, store, found.rows[count])
        else:
            slot, new = find_or_add(seen.words, word) if world.numbered else (np.uint64(0), add(seen, word))
            if new:
                build_row(world, row, steps, batch, entry, found.rows[count])
        if world.numbered:
            if new:
                numbers[slot] = first_number + count
            edge = edges.counts[0]
            edges.source[edge] = origin + batch.row[entry]
            edges.target[edge] = numbers[slot]
            edges.via[edge] = batch.via[entry]
            edges.counts[0] = edge + 1
        if new:
            found.parents[count] = origin + batch.row[entry]
            found.reached[count] = 0
            found.changed[count] = find_changed_component(world, row, found.rows[count])
            count += 1
    return count


@compiled
def find_or_add_exactly(words: Any, word: Any, numbers: Any, store: Any, row: Any) -> Any:
    """Return the slot of a row, and whether the row is new. Rows that share a fingerprint are distinguished."""
    slot = find_first_slot(words, word)
    while words[slot] != 0:
        if words[slot] == word:
            same = True
            for column in range(row.shape[0]):
                same = same and store[numbers[slot], column] == row[column]
            if same:
                return slot, False
        slot += np.uint64(1)
    words[slot] = word
    return slot, True


@inlined
def find_changed_component(world: SearchParameters, row: Any, new: Any) -> Any:
    """Return the only component whose local state has changed, or UNCHANGED, or CHANGED_MANY."""
    only = UNCHANGED
    for component in range(world.components):
        if row[component] != new[component]:
            only = component if only == UNCHANGED else CHANGED_MANY
    return only


@inlined
def build_row(world: SearchParameters, row: Any, steps: StepTable, batch: Batch, entry: Any, new: Any) -> None:
    """Write a successor's row."""
    if batch.is_built[entry]:
        for at in range(new.shape[0]):
            new[at] = batch.built[entry, at]
        return
    step = batch.step[entry]
    position = batch.place[entry]
    via = batch.via[entry]
    end = copy_without(world, row, -1 if via == VIA_DUPLICATE else position, new)
    new[world.components] = batch.budget[entry]
    if via == VIA_DUPLICATE:
        end = insert(world, steps.link, new, end, row[position])
    if step != NOT_ENABLED:
        new[steps.steps[step, COMPONENT]] = steps.steps[step, STATE]
        for at in range(steps.steps[step, FIRST_SENT], steps.steps[step, FIRST_SENT] + steps.steps[step, SENT_COUNT]):
            if not (world.kept and contains(new, world.components + 1, end, steps.sends[at])):
                end = insert(world, steps.link, new, end, steps.sends[at])
    pad(new, end)
