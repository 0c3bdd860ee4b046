"""One worker of the distributed search, with its share of the state space.

A state belongs to the worker that its fingerprint (a 64-bit hash) selects. That worker alone decides whether the state is new
(`receive`), and computes its successors, which it returns in one batch per owner (`expand`).

A worker needs no code of the system, only the tables of cached local steps, which are the same everywhere. It reports missing
steps, and the local states whose invariants must be checked, to the coordinator, which calls these methods by name.
"""

from collections import deque
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, NamedTuple, cast

import numpy as np
from numpy.typing import NDArray

from kubeproof.conformance.explore.compiled.ownership import assign_owners, note_new
from kubeproof.conformance.explore.compiled.tables import Ints, Numbers, SearchParameters, StepTable, Words
from kubeproof.conformance.explore.frontier import PIECE, Chunks
from kubeproof.conformance.explore.judge import CombinationBatch, Combinations
from kubeproof.conformance.explore.moves import KnownMoves, KnownSteps
from kubeproof.conformance.explore.seen import VisitedStates
from kubeproof.conformance.explore.system import JointEvent, Model, System
from kubeproof.conformance.explore.worker import FOUND_MAX, Task, Worker
from kubeproof.conformance.run.limits import Limits

TASKS_PER_ROUND = 4
"""The number of pieces of the level that are expanded before missing steps are reported."""
SENT_MAX = 1 << 22
"""The number of sent successors that a worker remembers, to avoid sending them again."""


class Expanded(NamedTuple):
    """The report of an expansion. `is_done`: all rows of the level are expanded."""

    is_done: bool
    missing: list[tuple[int, int]]
    endless: int
    questions: list[CombinationBatch]


class Batch(NamedTuple):
    """States for one owner, with their fingerprints."""

    rows: Ints
    words: Words


def strip_model(model: Model) -> Model:
    """Return the model without its system and properties, which cannot always be pickled, and which workers do not use."""
    return replace(
        model,
        system=cast(System, None),
        joint_events=tuple([JointEvent("", ())] * len(model.joint_events)),
        symmetry=None,
        always=(),
        sometimes=(),
        observable=(),
        may_end=None if model.may_end is None else bool,
        recoverable=(),
        eventually=(),
        describe=str,
        record=None,
        validate=None,
    )


class Partition:
    """The worker with this `number` among `workers`. Its `model` comes from `strip_model`."""

    def __init__(self, number: int, workers: int, model: Model, world: SearchParameters, limits: Limits) -> None:
        width = len(model.component_names) + 1 + model.messages_max
        self._number = number
        self._workers = workers
        # Arrays that arrive from elsewhere are read-only, for which nothing is compiled: this one and others are copied.
        self._world = world._replace(joint=np.array(world.joint))
        self._limits = limits
        self._combinations = Combinations(len(model.component_names), asks_ends=model.may_end is not None)
        self._worker = Worker(0, model, self._world, self._combinations)
        self._moves = KnownMoves(world.images)
        self._depth = -1
        self._sizes: list[int] = []
        self._steps: KnownSteps | None = None
        self._version = 0
        self._seen = VisitedStates()
        self._count = 0
        self._sent = VisitedStates()
        self._sent_count = 0
        self._level = Chunks(width, 1)
        self._made = Chunks(width, 1)
        self._tasks: deque[Task] = deque()

    def turn(self) -> tuple[None]:
        """Start the next level, which consists of the states that were received."""
        self._level.advance_level()
        self._depth += 1
        every_row = np.arange(PIECE, dtype=np.int32)
        self._tasks.extend(Task(piece, every_row[: len(piece.contents)]) for piece in self._level.split_level())
        return (None,)

    def expand(self, version: int, steps: StepTable, sizes: Sequence[int]) -> tuple[Any, ...]:
        """Expand some rows. Returns a report, and a batch for each worker.

        `version` changes with the table of steps, `sizes` are those of `Combinations.select_sizes`.
        """
        self._limits.check()
        known = self._refresh_steps(version, steps)
        if sizes != self._sizes:
            self._sizes = [*sizes]
            self._combinations.select_sizes(sizes)
        result = Expanded(True, [], 0, [])
        later: list[Task] = []
        for _ in range(min(TASKS_PER_ROUND, len(self._tasks))):
            self._sent.reserve(self._sent_count + FOUND_MAX)
            report = self._worker.expand(self._tasks.popleft(), known, self._sent, self._made, self._depth)
            self._sent_count += report.found
            later += report.left
            result.missing.extend(report.missing)
            result = result._replace(endless=result.endless or report.endless)
        self._tasks.extendleft(later)
        result.questions.extend(self._combinations.questions)
        self._combinations.questions.clear()
        batches = self._take_batches(known.table)
        if self._sent_count > SENT_MAX:
            self._sent = VisitedStates()
            self._sent_count = 0
        return result._replace(is_done=not self._tasks), *batches

    def receive(self, *batches: Batch) -> tuple[int]:
        """Keep the new states among those that this worker owns. Returns their number."""
        found = 0
        for rows, words in batches:
            if not len(words):
                continue
            self._seen.reserve(self._count + len(words))
            new = np.empty(len(words), np.bool_)
            note_new(self._seen.table, np.array(words), new)
            fresh = rows[new]
            for start in range(0, len(fresh), PIECE):
                piece = fresh[start : start + PIECE]
                buffers = self._level.reserve(0, len(piece))
                buffers.rows[: len(piece)] = piece
                buffers.reached[: len(piece)] = 0
                self._level.keep(0, len(piece))
            self._count += len(fresh)
            found += len(fresh)
        return (found,)

    def adopt(self, version: int, steps: StepTable, row: Ints) -> tuple[int]:
        """Keep a state if this worker owns it."""
        [batch] = self._split_by_owner(self._refresh_steps(version, steps).table, np.array(row))[self._number : self._number + 1]
        return self.receive(batch)

    def counts(self) -> tuple[Numbers, Numbers]:
        """Return the totals, and how often each local step was taken."""
        return self._worker.totals, self._worker.taken

    def _refresh_steps(self, version: int, steps: StepTable) -> KnownSteps:
        """Return this worker's copy of the steps, which is renewed when the version changes."""
        if self._steps is None or version != self._version:
            table = StepTable(*map(np.array, steps))
            self._version = version
            last = max(int(numbers.max()) for numbers in (steps.values, steps.event_steps, steps.part_steps))
            self._steps = self._moves.learn(table, last + 1, len(steps.events))
        return self._steps

    def _take_batches(self, table: StepTable) -> list[Batch]:
        """Return the states that were found since the last call, by owner."""
        self._made.advance_level()
        parts = [self._split_by_owner(table, piece.unpack_rows()) for piece in self._made.split_level()]
        empty = Batch(np.empty((0, 0), np.int32), np.empty(0, np.uint64))
        if not parts:
            return [empty] * self._workers
        return [Batch(*map(np.concatenate, zip(*owner_parts, strict=True))) for owner_parts in zip(*parts, strict=True)]

    def _split_by_owner(self, table: StepTable, rows: Ints) -> list[Batch]:
        words: Words = np.empty(len(rows), np.uint64)
        owners: NDArray[np.int32] = np.empty(len(rows), np.int32)
        assign_owners(self._world, table, rows, np.int64(self._workers), words, owners)
        return [Batch(rows[owners == worker], words[owners == worker]) for worker in range(self._workers)]
