"""The inner loops of the breadth-first search: they compute the successors of many states, and keep the new ones.

A global state is a *row* of integers: the id of each component's local state, the id of the remaining budgets, and the ids of
the messages in flight, padded with -1. Messages are in ascending order, on FIFO links by link and age.

Its *fingerprint* is computed from the sum (modulo 2**64) of one hash value for each of these ids. Under symmetry reduction, the
least sum of all permutations of the state is used.

explore/worker.py calls one of two loops. `expand` handles any model. `expand_simple` finds the same states several times as
fast where every action is one local step. Neither calls the system: a local step that is not in the tables yet is requested,
and its row is expanded again later.
"""

from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.compiling import compiled, inlined, loop
from kubeproof.conformance.explore.compiled.keeping import keep_new
from kubeproof.conformance.explore.compiled.simple import collect as collect_simple
from kubeproof.conformance.explore.compiled.simple import keep_new as keep_new_simple
from kubeproof.conformance.explore.compiled.successors import collect
from kubeproof.conformance.explore.compiled.tables import (
    BATCH,
    ENDS,
    GENERATED,
    KNOWN,
    OUT,
    OUTSIDE,
    PAIRS,
    ROWS,
    WITHOUT_SUCCESSOR,
    Batch,
    Edges,
    Fingerprints,
    Found,
    Moves,
    SearchParameters,
    StepRequests,
    StepTable,
    Successors,
)


@loop(over="todo", is_kernel=True)
@compiled
def expand(
    world: SearchParameters,
    rows: Any,
    todo: Any,
    origin: int,
    steps: StepTable,
    requests: StepRequests,
    batch: Batch,
    seen: Fingerprints,
    numbers: Any,
    store: Any,
    found: Found,
    first_number: int,
    edges: Edges,
    totals: Any,
    taken: Any,
) -> tuple[int, int]:
    """Visit the successors of the rows in `todo`.

    Returns the number of new states, and the index in `todo` at which it stopped: early if `found`, `edges` or `requests` is
    nearly full. Rows are numbered from `origin`, new ones from `first_number`; `store` has all rows if whole rows are compared.
    `totals` counts successors within the bounds, those outside, rows without any successor, and the steps that each bound and
    budget has dropped; `taken` counts how often each local step was taken.
    """
    batch_capacity = batch.word.shape[0]
    count = pending = at = 0
    stop = False
    while not stop:
        stop = at == todo.shape[0]
        if not stop:
            number = todo[at]
            at += 1
            reached = collect(world, rows[number], number, steps, requests, batch, pending)
            if reached >= 0:
                note_complete(number, batch.tally[0], batch.dropped, batch.tally[OUT], world.bounds, requests, totals)
                pending = reached
            else:
                stop = note_incomplete(number, requests)
        if pending >= BATCH or stop:
            count = keep_new(
                world,
                rows,
                origin,
                steps,
                batch,
                np.int64(pending),
                seen,
                numbers,
                store,
                found,
                first_number,
                edges,
                taken,
                np.int64(count),
            )
            pending = 0
            full = count + batch_capacity > found.rows.shape[0] or (
                world.numbered and edges.counts[0] + batch_capacity > edges.source.shape[0]
            )
            stop = stop or full
    return count, at


@loop(over="todo", is_kernel=True)
@compiled
def expand_simple(
    world: SearchParameters,
    rows: Any,
    reached: Any,
    todo: Any,
    steps: StepTable,
    moves: Moves,
    requests: StepRequests,
    batch: Successors,
    seen: Fingerprints,
    found: Found,
    totals: Any,
    taken: Any,
) -> tuple[int, int]:
    """Do the same as `expand` where every action is one local step, and states are not numbered."""
    batch_capacity = batch.word.shape[0]
    count = pending = at = 0
    stop = False
    while not stop:
        stop = at == todo.shape[0]
        if not stop:
            number = todo[at]
            at += 1
            end = collect_simple(world, rows[number], reached[number], number, steps, moves, requests, batch, pending)
            if end >= 0:
                known = batch.tally[KNOWN]
                for index in range(known):
                    taken[batch.known[index]] += 1
                note_complete(number, end - pending + known, batch.dropped, batch.tally[OUT], world.bounds, requests, totals)
                pending = end
            else:
                stop = note_incomplete(number, requests)
        if pending >= BATCH or stop:
            count = keep_new_simple(
                world.components,
                world.kept,
                rows,
                steps.steps,
                steps.sends,
                batch.word,
                batch.origin,
                batch.unseen,
                np.int64(pending),
                seen,
                found.rows,
                found.reached,
                found.changed,
                taken,
                np.int64(count),
            )
            pending = 0
            stop = stop or count + batch_capacity > found.rows.shape[0]
    return count, at


@inlined
def note_complete(number: Any, inside: Any, dropped: Any, count: Any, bounds: Any, requests: StepRequests, totals: Any) -> None:
    """Record a row whose successors are all in the batch. A step that a budget drops is no successor, not even outside."""
    outside = 0
    for at in range(count):
        totals[WITHOUT_SUCCESSOR + dropped[at]] += 1
        if dropped[at] <= bounds:
            outside += 1
    totals[GENERATED] += inside
    totals[OUTSIDE] += outside
    if inside + outside == 0:
        totals[WITHOUT_SUCCESSOR] += 1
        requests.ends[requests.counts[ENDS]] = number
        requests.counts[ENDS] += 1


@inlined
def note_incomplete(number: Any, requests: StepRequests) -> Any:
    """Record a row that must wait for local steps. Returns whether the buffer of requests is full."""
    requests.rows[requests.counts[ROWS]] = number
    requests.counts[ROWS] += 1
    return requests.counts[PAIRS] == requests.pairs.shape[0]
