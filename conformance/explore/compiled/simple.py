"""The fast path for computing successors, where every action is one step of one component.

kernel.py uses it for models with unordered links, and without joint events or synchronous calls. It yields the same
fingerprints as successors.py, and saves time in two ways.

Incremental hashing: the fingerprint of a state is computed from the sum (modulo 2**64) of one hash value for each id in its
row. The sum after a step is the old one plus a difference that depends on the step alone (explore/moves.py), so only the rows
of new states are built. The sum of a row is computed anew when it is expanded: at 7 to 27 ns a row that is 2 to 3 % of a
search, and storing it would make rows longer by 8 bytes.

Skipped lookups: successors that are certain to be visited anyway are counted, but not looked up. These are:

- the state itself, if a step changes nothing
- successors by a step that commutes with the previous one: it could have been taken before it, by a component with a lower
  number or by the network. No state is missed: let T be first found at some level. Of all steps to T from the level before,
  take one of the component with the highest number. If it were skipped, the last two steps could be swapped, and a component
  with a higher number would take the last step to T. (Under symmetry, components have no fixed numbers, so this does not
  apply.)
"""

from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.compiling import compiled, inlined
from kubeproof.conformance.explore.compiled.hashing import look_up, make_pair_key
from kubeproof.conformance.explore.compiled.rows import ask, contains, finalize_fingerprint, note_dropped
from kubeproof.conformance.explore.compiled.seen import add as add_to_seen
from kubeproof.conformance.explore.compiled.seen import list_unvisited
from kubeproof.conformance.explore.compiled.tables import (
    COMPONENT,
    COST_SHIFT,
    DOUBLED,
    DROPPED,
    FIRST_SENT,
    KNOWN,
    LEFT,
    LOCAL_SHIFT,
    MESSAGES_COST,
    MISSING,
    NEW_MAX,
    NEW_SHIFT,
    PLACE,
    REACHED_BY,
    ROOM_SHIFT,
    ROW,
    SENT_COUNT,
    SENT_SHIFT,
    STATE,
    STEP,
    UNCHANGED,
    Fingerprints,
    Moves,
    SearchParameters,
    StepRequests,
    StepTable,
    Successors,
)

_STEP = np.uint64(0xFFFFFF)
_BYTE = np.uint64(0xFF)
_SPREAD = np.uint64(0x9E3779B1)
_PLUS = np.uint64(1)
_MINUS = np.uint64(0xFFFFFFFFFFFFFFFF)


@inlined
def collect(
    world: SearchParameters,
    row: Any,
    reached: Any,
    number: Any,
    steps: StepTable,
    moves: Moves,
    requests: StepRequests,
    batch: Successors,
    pending: Any,
) -> int:
    """Add the successors of one row to the batch. Returns its new length, -1 if a local step is missing."""
    components = world.components
    reached = np.int64(reached) if world.images == 1 else np.int64(0)
    last_component = (reached & REACHED_BY) - 1
    capacity_before = row.shape[0] - (reached >> ROOM_SHIFT & 1)
    budget = row[components]
    total = np.uint64(0)
    for component in range(components):
        total += steps.local_words[row[component], 0]
    end = components + 1
    while end < row.shape[0] and row[end] >= 0:
        total += steps.message_words[row[end], 0]
        end += 1
    if world.images > 1:
        add_images(row, components, steps.local_words, steps.message_words, batch.sums)
    complete = True
    batch.tally[:] = 0
    for component in range(components):
        local = row[component]
        first = steps.events[local, 0]
        if first == MISSING:
            ask(requests, local, MISSING)
            complete = False
            continue
        for event in range(first, first + steps.events[local, 1]):
            budget_after = steps.after_cost[budget, np.uint32((moves.events[event, 0] >> COST_SHIFT) & _BYTE)]
            if budget_after >= 0:
                skip_up_to = capacity_before if component < last_component else 0
                pending = add_step(
                    world, row, end, skip_up_to, number, steps, moves.events, event, -1, budget_after, total, batch, pending
                )
            else:
                note_dropped(batch, -budget_after)
    for position in range(components + 1, end):
        message = row[position]
        if position > components + 1 and row[position - 1] == message:
            continue
        local = row[steps.destination[message]]
        slot = (np.uint64(local) * _SPREAD + np.uint64(message)) & np.uint64(moves.received.shape[0] - 1)
        is_known = moves.received[slot, 0] >> LOCAL_SHIFT == np.uint64(local + 1)
        if not is_known and not cache_delivery(world.kept, steps, moves.received, slot, local, message):
            ask(requests, local, message)
            complete = False
            continue
        # `reached` has a bit for each of the first NEW_MAX messages, which is set if the last step has sent it.
        was_sent_before = position <= components + NEW_MAX and reached >> (NEW_SHIFT + position - components - 1) & 1 == 0
        if moves.received[slot, 0] & _STEP != 0:
            skip_up_to = capacity_before if was_sent_before and steps.destination[message] < last_component else 0
            pending = add_step(
                world, row, end, skip_up_to, number, steps, moves.received, slot, position, budget, total, batch, pending
            )
        # The network may drop the message (0) or duplicate it (1).
        for added_copies in range(2):
            cost = world.duplicate_cost if added_copies else world.drop_cost
            if cost < 0:
                continue
            budget_after = steps.after_cost[budget, cost]
            if budget_after < 0:
                note_dropped(batch, -budget_after)
                continue
            if added_copies and end == row.shape[0]:
                note_dropped(batch, MESSAGES_COST)
                continue
            # The network could have done this before the last step, so the successor is also reached in that order.
            if last_component >= 0 and was_sent_before and not world.kept and end + added_copies <= capacity_before:
                note_known(batch, DROPPED)
                continue
            sign = _PLUS if added_copies else _MINUS
            least = total + sign * steps.message_words[message, 0]
            if world.images > 1:
                least = find_least_sum(least, batch.sums, steps.message_words, message, 0, sign)
            pending = add(steps, number, DOUBLED if added_copies else DROPPED, position, budget_after, least, batch, pending)
    return pending if complete else -1


@inlined
def note_known(batch: Successors, step: Any) -> None:
    """Record a step to a state that is visited anyway."""
    batch.known[batch.tally[KNOWN]] = step
    batch.tally[KNOWN] += 1


@compiled
def add_images(row: Any, components: int, local_words: Any, message_words: Any, sums: Any) -> None:
    """Write the sums of all renamed images of a row."""
    sums[:] = 0
    for component in range(components):
        for image in range(sums.shape[0]):
            sums[image] += local_words[row[component], image]
    for place in range(components + 1, row.shape[0]):
        if row[place] >= 0:
            for image in range(sums.shape[0]):
                sums[image] += message_words[row[place], image]


@compiled
def find_least_sum(least: Any, sums: Any, changes: Any, at: Any, first: int, sign: Any) -> Any:
    """Return the least sum of all images after a change, which is a row of `changes` from the column `first` on."""
    for image in range(1, sums.shape[0]):
        least = min(least, sums[image] + sign * changes[at, first + image])
    return least


@compiled
def cache_delivery(kept: bool, steps: StepTable, received: Any, slot: Any, local: Any, message: Any) -> bool:
    """Write the move for a message to its slot of the cache, replacing another. Returns whether the step is known."""
    step = look_up(steps.keys, steps.values, make_pair_key(local, message))
    if step == MISSING:
        return False
    sent = np.uint64(steps.steps[step, SENT_COUNT])
    received[slot, 0] = np.uint64(local + 1) << LOCAL_SHIFT | sent << SENT_SHIFT | np.uint64(step)
    for image in range(received.shape[1] - 1):
        received[slot, 1 + image] = steps.step_words[step, image] - steps.local_words[local, image]
        if not kept:
            received[slot, 1 + image] -= steps.message_words[message, image]
    return True


@compiled
def sum_new_messages(row: Any, first: int, end: int, step: Any, sends: Any, message_words: Any) -> tuple[int, Any]:
    """Return the number of a step's messages that are not in flight yet, and the sum of their words."""
    count = 0
    word = np.uint64(0)
    for at in range(step[FIRST_SENT], step[FIRST_SENT] + step[SENT_COUNT]):
        if not contains(row, first, end, sends[at]):
            count += 1
            word += message_words[sends[at], 0]
    return count, word


@inlined
def add_step(
    world: SearchParameters,
    row: Any,
    end: Any,
    skip_up_to: Any,
    number: Any,
    steps: StepTable,
    moves: Any,
    move: Any,
    position: Any,
    budget_after: Any,
    total: Any,
    batch: Successors,
    pending: Any,
) -> Any:
    """Add the successor after a local step for the message at `position`, which is -1 for an event of the component.

    The lookup is skipped if the successor's messages end within `skip_up_to`. That is 0 unless the step commutes with the
    previous one.
    """
    info = moves[move, 0]
    step = np.int64(info & _STEP)
    added_messages = np.int64((info >> SENT_SHIFT) & _BYTE)
    least = total + moves[move, 1]
    if world.kept:
        added_messages, sent = sum_new_messages(
            row, world.components + 1, end, steps.steps[step], steps.sends, steps.message_words
        )
        least += sent
    elif position >= 0:
        added_messages -= 1
    if end + added_messages > row.shape[0]:
        note_dropped(batch, MESSAGES_COST)
        return pending
    if end + added_messages <= skip_up_to or (least == total and budget_after == row[world.components]):
        note_known(batch, step)
        return pending
    if world.images > 1:
        least = find_least_sum(least, batch.sums, moves, move, 1, _PLUS)
    return add(steps, number, step, position, budget_after, least, batch, pending)


@inlined
def add(
    steps: StepTable,
    number: Any,
    step: Any,
    position: Any,
    budget_after: Any,
    least: Any,
    batch: Successors,
    pending: Any,
) -> Any:
    """Add a successor to the batch."""
    batch.word[pending] = finalize_fingerprint(least + steps.budget_words[budget_after])
    batch.origin[pending, ROW] = number
    batch.origin[pending, STEP] = step
    batch.origin[pending, PLACE] = position
    batch.origin[pending, LEFT] = budget_after
    return pending + 1


@compiled
def keep_new(
    components: int,
    kept: bool,
    rows: Any,
    steps: Any,
    sends: Any,
    fingerprints: Any,
    origin: Any,
    unseen: Any,
    pending: int,
    seen: Fingerprints,
    new_rows: Any,
    reached: Any,
    changed: Any,
    taken: Any,
    count: int,
) -> int:
    """Record the fingerprints of a batch, and build the rows of new states. Returns the number of new states so far."""
    for entry in range(pending):
        taken[max(origin[entry, STEP], 0)] += 1
    for first in range(0, pending, unseen.shape[0]):
        for at in range(list_unvisited(seen, fingerprints[:pending], first, unseen)):
            entry = unseen[at]
            if add_to_seen(seen, fingerprints[entry]):
                row = rows[origin[entry, ROW]]
                new = new_rows[count]
                new[components] = origin[entry, LEFT]
                step = origin[entry, STEP]
                position = origin[entry, PLACE]
                changed[count], reached[count] = build(components, kept, row, steps, sends, step, position, new)
                count += 1
    return count


@inlined
def build(components: Any, kept: Any, row: Any, steps: Any, sends: Any, step: Any, message_position: Any, new: Any) -> Any:
    """Write local states and messages of a successor. Returns the component whose state has changed, and how it was reached."""
    for component in range(components):
        new[component] = row[component]
    end = components + 1
    for position in range(components + 1, row.shape[0]):
        message = row[position]
        if message < 0:
            break
        if position != message_position or step == DOUBLED or (kept and step != DROPPED):
            new[end] = message
            end += 1
        if position == message_position and step == DOUBLED:
            new[end] = message
            end += 1
    component = UNCHANGED
    reached = sent_bits = np.int64(0)
    if step > 0:
        component = steps[step, COMPONENT]
        if component < REACHED_BY:
            # tables.py describes these bits.
            reached = (
                component + 1 + (np.int64(message_position >= 0 and not kept and steps[step, SENT_COUNT] == 0) << ROOM_SHIFT)
            )
        new[component] = steps[step, STATE]
        if new[component] == row[component]:
            component = UNCHANGED
        for at in range(steps[step, FIRST_SENT], steps[step, FIRST_SENT] + steps[step, SENT_COUNT]):
            message = sends[at]
            if kept and contains(new, components + 1, end, message):
                continue
            position = end
            while position > components + 1 and new[position - 1] > message:
                new[position] = new[position - 1]
                position -= 1
            new[position] = message
            end += 1
            if position <= components + NEW_MAX:
                bit = np.int64(1) << (position - components - 1)
                # Insert a set bit for this message, and shift those of the later messages as the messages were shifted.
                sent_bits = (sent_bits & (bit - 1)) | bit | (sent_bits & -bit) << 1
    for position in range(end, row.shape[0]):
        new[position] = -1
    return component, (reached | sent_bits << NEW_SHIFT) & 0xFFFF
