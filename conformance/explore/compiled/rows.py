"""Operations on the integer encoding of a global state, for the compiled search.

A *row* is `[local state of each component..., remaining budgets, messages in flight..., -1...]`, all as ids (kernel.py). The
first half of this module edits the sorted messages of a row, and computes its fingerprint.

The second half (`build`) constructs the successor after an action that successors.py cannot handle by updating the hash alone:
a joint event, a *chain* of steps connected by synchronous messages, or anything on FIFO links. It must agree with
explore/plain.py.
"""

from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.compiling import compiled, inlined, loop
from kubeproof.conformance.explore.compiled.hashing import add_key, hash_queued_message, look_up, make_pair_key, mix
from kubeproof.conformance.explore.compiled.seen import add, find_or_add
from kubeproof.conformance.explore.compiled.tables import (
    COMPONENT,
    COST,
    CUTS,
    ENDLESS,
    FIRST_SENT,
    LINK_COST,
    MESSAGES_COST,
    MISSING,
    NOT_ENABLED,
    OUT,
    PAIRS,
    SENT_COUNT,
    STATE,
    VIA_DROP,
    VIA_DUPLICATE,
    VIA_JOINT,
    Batch,
    Fingerprints,
    SearchParameters,
    StepRequests,
    StepTable,
)

REACHED, BLOCKED, INCOMPLETE = range(3)
"""The outcomes of building a row. A negative one is the cost of the bound or budget that drops the step."""

WORD_MAX = np.uint64(0xFFFFFFFFFFFFFFFF)


@inlined
def note_dropped(batch: Any, cost: Any) -> None:
    """Record a step of the current row that the bound or budget of this cost drops."""
    batch.dropped[batch.tally[OUT]] = cost
    batch.tally[OUT] += 1


@inlined
def find_messages_end(world: SearchParameters, row: Any) -> int:
    """Return the index after the last message."""
    end = world.components + 1
    while end < row.shape[0] and row[end] >= 0:
        end += 1
    return end


@inlined
def copy_without(world: SearchParameters, row: Any, position: Any, new: Any) -> int:
    """Copy a row without the message at `position` (-1: none). Returns the end of the messages; the rest is not written."""
    for at in range(world.components + 1):
        new[at] = row[at]
    end = world.components + 1
    for at in range(world.components + 1, row.shape[0]):
        if row[at] < 0:
            break
        if at != position:
            new[end] = row[at]
            end += 1
    return end


@inlined
def pad(row: Any, end: Any) -> None:
    """Clear the slots after the last message."""
    for position in range(end, row.shape[0]):
        row[position] = -1


@compiled
def contains(row: Any, first: int, end: int, message: Any) -> bool:
    """Return whether a message is among those in flight."""
    position = first
    while position < end and row[position] != message:
        position += 1
    return position < end


@compiled
def insert(world: SearchParameters, link: Any, row: Any, end: int, message: Any) -> int:
    """Insert a message in order: on FIFO links after all others of its link. Returns the new end."""
    position = end
    first = world.components + 1
    if world.fifo:
        while position > first and link[row[position - 1]] > link[message]:
            position -= 1
    else:
        while position > first and row[position - 1] > message:
            position -= 1
    for other in range(end, position, -1):
        row[other] = row[other - 1]
    row[position] = message
    return end + 1


@compiled
def is_full(world: SearchParameters, link: Any, row: Any, end: int, message: Any) -> bool:
    """Return whether the FIFO link of a message is full."""
    count = 0
    for position in range(world.components + 1, end):
        if link[row[position]] == link[message]:
            count += 1
    return count >= world.link_max


@compiled
def cut(world: SearchParameters, link: Any, row: Any, end: int, component: Any, others: Any) -> int:
    """Remove the messages in flight between a component and `others`, a bit set. Returns the new end."""
    kept = world.components + 1
    for position in range(world.components + 1, end):
        sender = link[row[position]] // world.components - 1
        receiver = link[row[position]] % world.components
        lost = (sender == component and others >> receiver & 1) or (receiver == component and others >> sender & 1)
        if not lost:
            row[kept] = row[position]
            kept += 1
    return kept


@inlined
def sum_words(world: SearchParameters, steps: StepTable, row: Any, image: int) -> Any:
    """Return the sum of the hash values of one permutation of a row, without that of the budgets."""
    word = np.uint64(0)
    for component in range(world.components):
        word += steps.local_words[row[component], image]
    position = 0
    for column in range(world.components + 1, row.shape[0]):
        message = row[column]
        if message < 0:
            break
        if not world.fifo:
            word += steps.message_words[message, image]
            continue
        is_same_link = column > world.components + 1 and steps.link[row[column - 1]] == steps.link[message]
        position = position + 1 if is_same_link else 0
        word += hash_queued_message(steps.message_words[message, image], position)
    return word


@compiled
def finalize_fingerprint(word: Any) -> Any:
    """Turn a sum of hash values into a fingerprint, which is never 0."""
    word = mix(word)
    return word if word != 0 else np.uint64(1)


@compiled
def compute_fingerprint(world: SearchParameters, steps: StepTable, row: Any) -> Any:
    """Return the fingerprint of a whole row."""
    least = WORD_MAX
    for image in range(world.images):
        least = min(least, sum_words(world, steps, row, image))
    return finalize_fingerprint(least + steps.budget_words[row[world.components]])


@loop()
@compiled
def note_first(world: SearchParameters, steps: StepTable, row: Any, seen: Fingerprints, numbers: Any) -> None:
    """Record the first state as visited, with the number 0."""
    word = compute_fingerprint(world, steps, row)
    if world.numbered:
        numbers[find_or_add(seen.words, word)[0]] = 0
    else:
        add(seen, word)


@compiled
def ask(asks: StepRequests, local: Any, message: Any) -> None:
    """Request a missing step, unless the buffer of requests is full."""
    count = asks.counts[PAIRS]
    if count < asks.pairs.shape[0] and add_key(asks.keys, make_pair_key(local, message)):
        asks.pairs[count, 0] = local
        asks.pairs[count, 1] = message
        asks.counts[PAIRS] = count + 1


@compiled
def build(
    world: SearchParameters,
    row: Any,
    position: int,
    budget_after: int,
    step: int,
    via: int,
    steps: StepTable,
    requests: StepRequests,
    batch: Batch,
    entry: int,
) -> Any:
    """Build the row after anything but a simple step: a joint event, a synchronous call, or an action on a FIFO link.

    Returns REACHED, or the reason why the row is not a successor.
    """
    new = batch.built[entry]
    if step != NOT_ENABLED:
        batch.chain[entry, 0] = step
        return take_chain(world, row, position, budget_after, steps, requests, batch, entry, np.int64(1))
    if via >= VIA_JOINT:
        length = collect_joint_steps(world, row, via - VIA_JOINT, steps, batch, entry)
        if length < 0:
            return BLOCKED
        return take_chain(world, row, position, budget_after, steps, requests, batch, entry, np.int64(length))
    end = copy_without(world, row, position if via == VIA_DROP else -1, new)
    if via == VIA_DUPLICATE:
        if end == new.shape[0]:
            return -MESSAGES_COST
        if world.fifo and is_full(world, steps.link, new, end, row[position]):
            return -LINK_COST
        for at in range(end, position, -1):
            new[at] = new[at - 1]
        end += 1
    pad(new, end)
    new[world.components] = budget_after
    batch.chain_length[entry] = 0
    return REACHED


@inlined
def collect_joint_steps(world: SearchParameters, row: Any, event: Any, steps: StepTable, batch: Batch, entry: Any) -> int:
    """Write the parts of a joint event to the chain of steps. Returns their number, -1 if one is disabled."""
    length = 0
    for component in range(world.components):
        part = world.joint[event, component]
        if part >= 0:
            step = steps.part_steps[row[component], part]
            if step == NOT_ENABLED:
                return -1
            batch.chain[entry, length] = step
            length += 1
    return length


@compiled
def take_chain(
    world: SearchParameters,
    row: Any,
    position: int,
    budget_after: int,
    steps: StepTable,
    requests: StepRequests,
    batch: Batch,
    entry: int,
    length: int,
) -> Any:
    """Take the first steps of `batch.chain[entry]` together, then those for the synchronous messages that are sent.

    The message at `position` is consumed (-1: none). Builds the row, and returns REACHED if it is a successor.
    """
    for number in range(length):
        cost = steps.steps[batch.chain[entry, number], COST]
        if 0 < cost <= world.bounds:
            return -cost
    if budget_after < 0:
        return budget_after
    new = batch.built[entry]
    end = copy_without(world, row, position, new)
    new[world.components] = budget_after
    head = tail = 0
    for number in range(length):
        tail = take(steps, batch, new, batch.chain[entry, number], tail)
        end = cut_by(world, steps, new, end, batch.chain[entry, number])
    excess = 0
    while head < tail:
        message = batch.queue[head]
        head += 1
        if not steps.synchronous[message]:
            if world.kept and contains(new, world.components + 1, end, message):
                continue
            if end < new.shape[0] and not (world.fifo and is_full(world, steps.link, new, end, message)):
                end = insert(world, steps.link, new, end, message)
            else:
                excess += 1
            continue
        local = new[steps.destination[message]]
        step = look_up(steps.keys, steps.values, make_pair_key(local, message))
        if step == MISSING:
            ask(requests, local, message)
            return INCOMPLETE
        if step == NOT_ENABLED:
            return BLOCKED
        if steps.steps[step, COST]:  # receiving is free, unless it is beyond a bound
            return -steps.steps[step, COST]
        if length >= world.chain_max:
            requests.counts[ENDLESS] = batch.chain[entry, 0]
            return INCOMPLETE
        batch.chain[entry, length] = step
        length += 1
        tail = take(steps, batch, new, step, tail)
        end = cut_by(world, steps, new, end, step)
    if not has_all_words(world, steps, new, requests):
        return INCOMPLETE
    pad(new, end)
    batch.chain_length[entry] = length
    if excess:
        return -MESSAGES_COST if end + excess > new.shape[0] else -LINK_COST
    return REACHED


@inlined
def has_all_words(world: SearchParameters, steps: StepTable, row: Any, requests: StepRequests) -> Any:
    """Return whether all local states of a row have hash values. Requesting the events of the others provides theirs."""
    is_complete = True
    for component in range(world.components):
        if steps.local_words[row[component], 0] == 0:
            ask(requests, row[component], MISSING)
            is_complete = False
    return is_complete


@inlined
def cut_by(world: SearchParameters, steps: StepTable, new: Any, end: Any, step: Any) -> Any:
    """Remove the messages in flight on the connections that a step breaks. Returns the end of the messages."""
    if steps.steps[step, CUTS]:
        end = cut(world, steps.link, new, end, steps.steps[step, COMPONENT], steps.steps[step, CUTS])
    return end


@inlined
def take(steps: StepTable, batch: Batch, new: Any, step: Any, tail: Any) -> Any:
    """Apply one local step: set the new state, and queue its messages. Returns the end of the queue."""
    new[steps.steps[step, COMPONENT]] = steps.steps[step, STATE]
    for at in range(steps.steps[step, FIRST_SENT], steps.steps[step, FIRST_SENT] + steps.steps[step, SENT_COUNT]):
        batch.queue[tail] = steps.sends[at]
        tail += 1
    return tail
