"""Generates the successors of one state: the first half of the general search loop in kernel.py.

It lists all enabled events, deliveries, losses and duplications from the tables of cached local steps, and appends the
fingerprint (a 64-bit hash) of each successor to a batch. Where possible, the fingerprint is updated incrementally, without
building the successor's row of ids; rows.py builds the others. keeping.py then discards the successors that were already
visited.
"""

from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.compiling import compiled, inlined
from kubeproof.conformance.explore.compiled.hashing import look_up, make_pair_key
from kubeproof.conformance.explore.compiled.rows import (
    INCOMPLETE,
    REACHED,
    WORD_MAX,
    ask,
    build,
    compute_fingerprint,
    contains,
    finalize_fingerprint,
    find_messages_end,
    note_dropped,
    sum_words,
)
from kubeproof.conformance.explore.compiled.tables import (
    COMPONENT,
    COST,
    FIRST_SENT,
    MESSAGES_COST,
    MISSING,
    NOT_ENABLED,
    SENT_COUNT,
    SIMPLE,
    VIA_DROP,
    VIA_DUPLICATE,
    VIA_JOINT,
    Batch,
    SearchParameters,
    StepRequests,
    StepTable,
)


@inlined
def collect(
    world: SearchParameters, row: Any, number: Any, steps: StepTable, requests: StepRequests, batch: Batch, pending: Any
) -> int:
    """Add the successors of one row to the batch. Returns its new length, -1 if a local step is missing."""
    batch.tally[0] = 0
    batch.tally[1] = 0
    moves = collect_moves(world, row, steps, requests, batch)
    complete = moves >= 0
    end = find_messages_end(world, row)
    for image in range(world.images):
        batch.sums[image] = sum_words(world, steps, row, image)
    for move in range(moves):
        step = batch.moves[move, 0]
        position = batch.moves[move, 1]
        budget_after = batch.moves[move, 2]
        via = batch.moves[move, 3]
        if step != NOT_ENABLED and steps.steps[step, SIMPLE]:
            outside, least = sum_after_step(world, row, end, steps, step, position, batch)
        elif VIA_DROP <= via < VIA_JOINT and not world.fifo:
            outside, least = sum_after_network_fault(world, row, end, steps, position, via == VIA_DUPLICATE, batch)
        else:
            # With arguments of one type the function is compiled once.
            status = build(
                world,
                row,
                np.int64(position),
                np.int64(budget_after),
                np.int64(step),
                np.int64(via),
                steps,
                requests,
                batch,
                np.int64(pending),
            )
            complete = complete and status != INCOMPLETE
            pending = add_built(world, np.int64(number), steps, np.int64(status), np.int64(via), batch, np.int64(pending))
            continue
        if outside:
            note_dropped(batch, MESSAGES_COST)
            continue
        batch.tally[0] += 1
        batch.row[pending] = number
        batch.step[pending] = step
        batch.place[pending] = position
        batch.budget[pending] = budget_after
        batch.is_built[pending] = 0
        batch.via[pending] = via
        batch.word[pending] = finalize_fingerprint(least + steps.budget_words[budget_after])
        pending += 1
    return pending if complete else -1


@inlined
def collect_moves(world: SearchParameters, row: Any, steps: StepTable, requests: StepRequests, batch: Batch) -> int:
    """Write all candidates for the next action to `moves`. Returns their number, -1 if a local step is missing."""
    components = world.components
    budget = row[components]
    complete = True
    count = 0
    for component in range(components):
        first = steps.events[row[component], 0]
        if first == MISSING:
            ask(requests, row[component], MISSING)
            complete = False
            continue
        for at in range(first, first + steps.events[row[component], 1]):
            step = steps.event_steps[at]
            count = note_move(steps, budget, steps.steps[step, COST], step, -1, step, batch, count)
    for event in range(world.joint.shape[0]):
        count = note_move(steps, budget, world.joint[event, components], NOT_ENABLED, -1, VIA_JOINT + event, batch, count)
    for position in range(components + 1, row.shape[0]):
        message = row[position]
        if message < 0:
            break
        if position > components + 1:
            previous = row[position - 1]
            # A second copy of a message has the same successors, and a FIFO link delivers only its oldest message.
            if previous == message or (world.fifo and steps.link[previous] == steps.link[message]):
                continue
        local = row[steps.destination[message]]
        step = look_up(steps.keys, steps.values, make_pair_key(local, message))
        if step == MISSING:
            ask(requests, local, message)
            complete = False
        elif step != NOT_ENABLED:
            count = note_move(steps, budget, 0, step, -1 if world.kept else position, -1 - message, batch, count)
        for via in range(VIA_DROP, VIA_DUPLICATE + 1):
            cost = world.drop_cost if via == VIA_DROP else world.duplicate_cost
            if cost >= 0:
                count = note_move(steps, budget, cost, NOT_ENABLED, position, via, batch, count)
    return count if complete else -1


@inlined
def note_move(steps: StepTable, budget: Any, cost: Any, step: Any, position: Any, via: Any, batch: Batch, count: Any) -> Any:
    """Add a candidate to `moves` if the budget covers its cost. Returns the number of candidates.

    A joint event is added in any case: it counts as dropped only if its parts are enabled.
    """
    budget_after = steps.after_cost[budget, cost]
    if budget_after < 0 and via < VIA_JOINT:
        note_dropped(batch, -budget_after)
        return count
    batch.moves[count, 0] = step
    batch.moves[count, 1] = position
    batch.moves[count, 2] = budget_after
    batch.moves[count, 3] = via
    return count + 1


@inlined
def sum_after_step(world: SearchParameters, row: Any, end: Any, steps: StepTable, step: Any, position: Any, batch: Batch) -> Any:
    """Return whether a simple step for the message at `position` (-1: none) exceeds the bounds, and the least sum after it."""
    first = steps.steps[step, FIRST_SENT]
    sent = steps.steps[step, SENT_COUNT]
    fresh = 0
    for at in range(first, first + sent):
        if not (world.kept and contains(row, world.components + 1, end, steps.sends[at])):
            batch.queue[fresh] = steps.sends[at]
            fresh += 1
    least = WORD_MAX
    for image in range(world.images):
        word = batch.sums[image] + steps.step_words[step, image]
        word -= steps.local_words[row[steps.steps[step, COMPONENT]], image]
        if position >= 0:
            word -= steps.message_words[row[position], image]
        if world.kept:
            for at in range(fresh):
                word += steps.message_words[batch.queue[at], image]
        least = min(least, word)
    return end + fresh - (1 if position >= 0 else 0) > row.shape[0], least


@inlined
def sum_after_network_fault(
    world: SearchParameters, row: Any, end: Any, steps: StepTable, position: Any, is_duplicated: Any, batch: Batch
) -> Any:
    """Return the same as `sum_after_step` if the network drops or duplicates the message at `position`."""
    least = WORD_MAX
    for image in range(world.images):
        word = steps.message_words[row[position], image]
        least = min(least, batch.sums[image] + word if is_duplicated else batch.sums[image] - word)
    return is_duplicated and end == row.shape[0], least


@compiled
def add_built(world: SearchParameters, number: Any, steps: StepTable, status: Any, via: Any, batch: Batch, pending: Any) -> Any:
    """Add a successor whose row is already built, if `status` is REACHED."""
    if status < 0:
        note_dropped(batch, -status)
    if status != REACHED:
        return pending
    batch.tally[0] += 1
    batch.row[pending] = number
    batch.is_built[pending] = 1
    batch.via[pending] = via
    batch.word[pending] = compute_fingerprint(world, steps, batch.built[pending])
    return pending + 1
