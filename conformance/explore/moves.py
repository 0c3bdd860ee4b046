"""Repacks the cached local steps for the fast path of the search (compiled/simple.py).

The fast path applies while every action is a single step of one component. It computes the hash of a successor by adding a
precomputed difference to that of its parent. A *move* is one row with all that this needs: the step's number, cost and count of
sent messages in one 64-bit word, followed by the difference (one for each permutation, under symmetry).

As soon as a step is not simple or does not fit into the word, no moves are offered any more, and workers use the general loop.
"""

from typing import NamedTuple

import numpy as np

from kubeproof.conformance.explore.compiled.tables import COST, COST_SHIFT, SENT_COUNT, SENT_SHIFT, SIMPLE, StepTable, Words
from kubeproof.conformance.explore.growing import GrowingArray

# The limits of the bit fields in the first word of a move (`Moves` in compiled/tables.py).
STEPS_MAX = 1 << 24
LOCALS_MAX = (1 << 24) - 1
COSTS_MAX = 1 << 8


class KnownSteps(NamedTuple):
    """The tables of known steps, and the moves of the components' own events if every action is one local step."""

    table: StepTable
    events: Words | None


class KnownMoves:
    """Builds the moves of the components' own events incrementally."""

    def __init__(self, images: int) -> None:
        self._events = GrowingArray(dtype=np.uint64, width=1 + images)
        self._steps = 1
        self._are_simple = False

    def learn(self, steps: StepTable, step_count: int, local_count: int) -> KnownSteps:
        """Add the steps that are new since the last call."""
        new = steps.steps[self._steps : step_count]
        fits = step_count <= STEPS_MAX and local_count <= LOCALS_MAX and steps.after_cost.shape[1] <= COSTS_MAX
        were_simple = self._are_simple or self._steps <= 1  # Step 0 is only a placeholder.
        self._are_simple = were_simple and fits and bool(new[:, SIMPLE].all())
        self._steps = step_count
        if self._are_simple and len(new):
            self._add_events(steps, local_count)
        return KnownSteps(steps, self._events.array if self._are_simple else None)

    def _add_events(self, steps: StepTable, local_count: int) -> None:
        first, count = steps.events[:local_count].T
        [new] = np.nonzero((first >= len(self._events)) & (count > 0))
        new = new[np.argsort(first[new])]
        start = len(self._events)
        locals_ = np.repeat(new, count[new])
        if len(locals_):
            numbers = steps.event_steps[start : start + len(locals_)]
            columns = steps.steps[numbers].astype(np.uint64)
            info = numbers.astype(np.uint64) | columns[:, SENT_COUNT] << SENT_SHIFT | columns[:, COST] << COST_SHIFT
            self._events.reserve(start + len(locals_) - 1)
            differences = steps.step_words[numbers] - steps.local_words[locals_]
            self._events.array[start : start + len(locals_)] = np.column_stack([info, differences])
