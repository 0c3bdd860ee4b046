"""The data layout of the compiled search: the arrays that it reads and writes, and the meaning of their columns.

Compiled code cannot use the system's Python objects, so everything is an integer id in an array, and related arrays are grouped
in named tuples. The terms are:

- *row*: a global state, as the ids of all local states, of the remaining budgets, and of the messages in flight
- *step*: the cached reaction of one component to an event or a message
- *word*: the 64-bit hash value of one id; the *fingerprint* of a state is computed from the sum of its words
- *image*: a state with its interchangeable components permuted, for symmetry reduction
- *cost*: what a step takes from the budgets of faults (explore/budgets.py)
- *via*: the label of an edge, which tells the action that it stands for
"""

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

Ints = NDArray[np.int32]
Numbers = NDArray[np.int64]
Words = NDArray[np.uint64]
Marks = NDArray[np.uint16]

MISSING = -1
OVERHANG = 1 << 12
"""Additional slots at the end of the table of fingerprints, so that no search needs to wrap around."""
LINE = 8
"""The number of words in a cache line."""
SHORT_LINE = 12
"""The number of shortened fingerprints in a cache line."""
BATCH = 1 << 12
"""The number of successors that are looked up together. It is large, as lookups evict the tables of steps from the caches."""
# Limits for one local state and for one step. Batches have room for a row in which all components reach them.
EVENTS_MAX = 64
SENDS_MAX = 64
NOT_ENABLED = 0


class SearchParameters(NamedTuple):
    """The parameters that are the same for all rows. Costs are columns of `StepTable.after_cost`, -1 for what never happens.

    Each row of `joint` is a joint event: the part of each component (-1: none), and the cost. An action has at most `chain_max`
    local steps. The costs from 1 to `bounds` are those of steps beyond a bound.
    """

    components: int
    images: int
    kept: bool
    fifo: bool
    drop_cost: int
    duplicate_cost: int
    joint: Ints
    numbered: bool
    exact: bool
    link_max: int
    chain_max: int
    bounds: int


MESSAGES_COST, LINK_COST = 1, 2
"""The costs of steps beyond the network's bounds."""
GENERATED, OUTSIDE, WITHOUT_SUCCESSOR = range(3)
"""The first totals of a search. The steps that were dropped for a cost follow at `WITHOUT_SUCCESSOR + cost`."""


class StepTable(NamedTuple):
    """The known local steps, by number. Step 0 stands for a disabled one.

    - By local state: `events` has the start of its own steps in `event_steps` (or MISSING) and their number, `part_steps` the
      step for each part of a joint event.
    - By message: `destination`, whether it is `synchronous`, and its `link`.
    - By local state and message: the step, in the hash table `keys`, `values`.
    - By step: `steps` (see the columns). Its messages are in `sends`.

    Words have a column for each renamed image, the identity first. The word of a step is the sum of the word of the new state
    and, unless messages are kept, those of the messages sent. `after_cost[budget, cost]` is the remaining budget or, negated, the
    cost that cannot be paid; cost 0 is free.
    """

    events: Ints
    event_steps: Ints
    part_steps: Ints
    destination: Ints
    synchronous: Ints
    link: Ints
    keys: Words
    values: Ints
    steps: Ints
    sends: Ints
    local_words: Words
    message_words: Words
    budget_words: Words
    step_words: Words
    after_cost: Ints


# Columns of `StepTable.steps`. SIMPLE: it sends no synchronous message, and there are no FIFO links. CUTS is a bit set.
STATE, FIRST_SENT, SENT_COUNT, COST, COMPONENT, SIMPLE, CUTS = STEP_COLUMNS = range(7)
CUTS_MAX = 31


class Fingerprints(NamedTuple):
    """The fingerprints of the visited states: `words` has them in 8 bytes each, 0 for an empty slot.

    A large table also has `lines`: cache lines with SHORT_LINE fingerprints of 5 bytes, which together with the line's number are
    the whole fingerprint. `words` then has only those whose line is full. Bytes 0-47 of a line are the low halves of the
    fingerprints, 48-59 what is left of the high halves (0: empty), and 60-63 the number of places that are taken.
    """

    words: Words
    lines: Words


class Batch(NamedTuple):
    """Successors whose fingerprints are about to be looked up.

    They are reached from `row` by `step` (0: the network drops or duplicates a message); `place` is the index of the message that
    is consumed, dropped or duplicated, -1 for none. Successors with further changes have their row in `built` already
    (`is_built`), and `chain` has all of their local steps. `via` describes the edge.

    The other fields are work space for the current row: `moves` are the candidates (step, place, remaining budget, via), `sums`
    the sums of its images, `queue` messages to be delivered, `dropped` the cost of each step that a bound or budget has dropped,
    and `tally` the numbers of successors and of dropped steps.
    """

    row: Numbers
    step: Ints
    place: Ints
    budget: Ints
    is_built: Ints
    built: Ints
    chain: Ints
    chain_length: Ints
    via: Ints
    word: Words
    moves: Ints
    sums: Words
    queue: Ints
    dropped: Ints
    tally: Numbers


class Moves(NamedTuple):
    """The local steps, packed for simple.py. A row has the word `info`, then for each image the step's difference to the sum.

    `events` has the moves of `StepTable.event_steps`. `received` is a direct-mapped cache of those for messages: the slot
    depends on the local state and the message, and a later move replaces an earlier one.

    Bits of `info`: 0-23 the step, 24-31 the number of messages sent, 32-39 the cost, 40-63 the local state + 1.
    """

    events: Words
    received: Words


SENT_SHIFT = np.uint64(24)
COST_SHIFT = np.uint64(32)
LOCAL_SHIFT = np.uint64(40)

# How a state was reached (`Found.reached`), 0 if that does not matter. Bits 0-5: the component that took the last step, + 1.
# Bit 6: whether the step consumed a message and sent none, so that there was less room before it. Bits 7-15: which of the first
# NEW_MAX messages in flight it sent.
REACHED_BY = 63
ROOM_SHIFT = 6
NEW_SHIFT = 7
NEW_MAX = 9


class Successors(NamedTuple):
    """The batch of simple.py: `word` has the fingerprints to look up, and `origin` what their rows are built from.

    Columns of `origin`: the parent, the local step, the position of its message (-1: none), and the remaining budget. `unseen`
    lists the entries that the first probe has not found. The other fields are work space for the current row: the `sums` of its
    images, the steps to `known` successors, which need no lookup, the costs of `dropped` steps, and the numbers of both
    (`tally`).
    """

    word: Words
    origin: Ints
    unseen: Ints
    sums: Words
    known: Ints
    dropped: Ints
    tally: Numbers


ROW, STEP, PLACE, LEFT = ORIGIN_COLUMNS = range(4)
KNOWN, OUT = range(2)
DROPPED, DOUBLED = 0, -1
"""Instead of a step: the network drops or duplicates the message."""

UNCHANGED, CHANGED_MANY = -2, -3
"""Values for `component` if no local state has changed, or if several may have."""


class StepRequests(NamedTuple):
    """Requests for missing local steps: `pairs` of a local state and a message (MISSING: its events), each once, by `keys`.

    `rows` wait for them, `ends` are rows without any successor. `counts`: see the columns. ENDLESS is the first step of an
    action that has more than `chain_max`, 0 if there is none.
    """

    pairs: Ints
    keys: Words
    rows: Ints
    ends: Ints
    counts: Numbers


PAIRS, ROWS, ENDS, ENDLESS = range(4)


class CombinationLayout(NamedTuple):
    """The combinations of components that properties are called with: `columns`, padded, and their `sizes`.

    `concerned` lists the combinations of each component by number, and finally all of them; the list of a component starts at
    `first[component]`. Ids differ between components, so the keys of different combinations differ, too.
    """

    columns: Ints
    sizes: Ints
    concerned: Ints
    first: Ints


class Found(NamedTuple):
    """New states: their rows, how they were `reached`, the numbers of their parents, and the component that has changed."""

    rows: Ints
    reached: Marks
    parents: Ints
    changed: Ints


class Edges(NamedTuple):
    """All edges between numbered states, including duplicates. `via` is a step, a message or a joint event (see below).

    `counts` has their number.
    """

    source: Ints
    target: Ints
    via: Ints
    counts: Numbers


# `via`: a step's number, -1 minus the number of a delivered message, VIA_JOINT plus that of a joint event, or one of these.
VIA_JOINT = 1 << 30
VIA_DROP = VIA_JOINT - 2
VIA_DUPLICATE = VIA_JOINT - 1
