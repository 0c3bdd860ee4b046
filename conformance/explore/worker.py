"""One thread of the breadth-first search: the Python side of the compiled loops that compute successors.

explorer.py hands a worker a `Task`, which is a slice of the current level with one row of ids per state. The worker calls a
loop of compiled/kernel.py, adds the new states to the frontier, has their invariants checked, and reports which rows must wait
for local steps that are not cached yet. The compiled loops do not allocate, so all their buffers are created here.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from kubeproof.conformance.explore.compiled.kernel import expand, expand_simple
from kubeproof.conformance.explore.compiled.tables import (
    BATCH,
    ENDLESS,
    ENDS,
    EVENTS_MAX,
    ORIGIN_COLUMNS,
    PAIRS,
    ROWS,
    SENDS_MAX,
    WITHOUT_SUCCESSOR,
    Batch,
    Edges,
    Found,
    Ints,
    Moves,
    Numbers,
    SearchParameters,
    StepRequests,
    StepTable,
    Successors,
    Words,
)
from kubeproof.conformance.explore.frontier import PIECE, Frontier, Piece
from kubeproof.conformance.explore.judge import Combinations
from kubeproof.conformance.explore.moves import KnownSteps
from kubeproof.conformance.explore.seen import VisitedStates
from kubeproof.conformance.explore.system import Model

MISSING_STEPS_MAX = 1 << 11
FOUND_MAX = 1 << 16
"""The maximum number of new states per task. A worker stops before that, so that the tables can grow."""
LINES_PER_PROBE = 64
"""The number of cache lines of fingerprints that stay in the L1 cache between their lookup and the insertion."""

PADDING = 16
"""The number of 64-bit words in two cache lines, which processors fetch together."""


class Task(NamedTuple):
    """Rows to expand: `todo` holds their indices in the piece."""

    piece: Piece
    todo: Ints


class Report(NamedTuple):
    """The result of a task: the number of new states, the unfinished rest, and missing local steps.

    `endless` is the first step of an action that has too many, 0 if there is none.
    """

    found: int
    left: list[Task]
    missing: list[tuple[int, int]]
    endless: int = 0


class Worker:
    """Expands rows. The buffers are its own; tables, fingerprints and the frontier are shared."""

    def __init__(self, number: int, model: Model, world: SearchParameters, combinations: Combinations) -> None:
        self._number = number
        self._world = world
        self._combinations = combinations
        self.taken: Numbers = np.zeros(1 << 10, np.int64)
        self.totals: Numbers = _allocate_padded(WITHOUT_SUCCESSOR + 1 + world.bounds + len(model.budgets), np.int64)
        self.edges = Edges(np.empty(0, np.int32), np.empty(0, np.int32), np.empty(0, np.int32), np.zeros(1, np.int64))
        self.ended: list[int] = []
        self._is_simple = not (world.numbered or world.fifo or len(world.joint) or (world.kept and world.images > 1))
        self._batch = _allocate_batch(model, world)
        self._successors = _allocate_successors(model, world)
        self._received: Words = np.empty((0, 1 + world.images), np.uint64)
        self._rows: Ints = np.empty((PIECE, world.components + 1 + model.messages_max), np.int32)
        self._asks = StepRequests(
            np.empty((MISSING_STEPS_MAX, 2), np.int32),
            np.zeros(2 * MISSING_STEPS_MAX, np.uint64),
            np.empty(PIECE, np.int32),
            np.empty(PIECE, np.int32),
            _allocate_padded(4, np.int64),
        )

    def export(self) -> dict[str, NDArray[Any]]:
        """Return the recorded edges and the states without successors, if states are numbered."""
        edges = {name: array[: self.edges.counts[0]] for name, array in zip(Edges._fields, self.edges[:3], strict=False)}
        return {"ended": np.array(self.ended, np.int64), **edges}

    def restore(self, saved: Mapping[str, NDArray[Any]]) -> None:
        """Continue from the exported records and counts."""
        self.taken = np.array(saved["taken"])
        self.totals[:] = saved["totals"]
        self.ended = saved["ended"].tolist()
        source, target, via = (np.array(saved[name]) for name in Edges._fields[:3])
        self.edges = Edges(source, target, via, np.array([len(source)]))

    def expand(self, task: Task, known: KnownSteps, visited: VisitedStates, frontier: Frontier, depth: int) -> Report:
        """Visit successors of the task's rows, which are at this depth, until it is done, or until tables must grow."""
        requests = self._asks
        steps = known.table
        piece = task.piece
        rows = task.piece.unpack_rows(self._rows)
        requests.counts[:] = 0
        capacity = max(FOUND_MAX, len(self._batch.word))
        buffers = frontier.reserve(self._number, capacity)
        found = Found(buffers.rows[:capacity], buffers.reached, buffers.parents, buffers.changed)
        if len(self.taken) < len(steps.steps):
            self.taken = np.concatenate([self.taken, np.zeros(len(steps.steps) - len(self.taken), np.int64)])
        if self._world.numbered:
            self._reserve_edges(capacity)
        if known.events is not None and self._is_simple:
            count, stopped = expand_simple(
                self._world,
                rows,
                piece.reached,
                task.todo,
                steps,
                Moves(known.events, self._reserve_delivery_cache(steps)),
                requests,
                self._successors,
                visited.table,
                found,
                self.totals,
                self.taken,
            )
        else:
            count, stopped = expand(
                self._world,
                rows,
                task.todo,
                piece.origin,
                steps,
                requests,
                self._batch,
                visited.table,
                visited.numbers,
                frontier.get_all_rows(),
                found,
                buffers.number,
                self.edges,
                self.totals,
                self.taken,
            )
        frontier.keep(self._number, count)
        if self._world.numbered:
            self.ended += (requests.ends[: requests.counts[ENDS]] + piece.origin).tolist()
        self._combinations.scan_states(found.rows[:count], found.changed[:count], buffers.number, depth + 1)
        ends = requests.ends[: requests.counts[ENDS]]
        self._combinations.scan_terminal_states(rows[ends], piece.origin + ends, depth)
        return Report(count, self._list_remaining_tasks(task, stopped), self._take_missing_steps(), int(requests.counts[ENDLESS]))

    def _reserve_delivery_cache(self, steps: StepTable) -> Words:
        """Return the cache `Moves.received`, large enough that two messages for the same local state never share a slot."""
        size = max(len(steps.keys), 2 * len(steps.destination))
        if len(self._received) < size:
            self._received = np.zeros((1 << (size - 1).bit_length(), 1 + self._world.images), np.uint64)
        return self._received

    def _list_remaining_tasks(self, task: Task, stopped: int) -> list[Task]:
        waiting = self._asks.rows[: self._asks.counts[ROWS]].copy()
        return [Task(task.piece, rows) for rows in (waiting, task.todo[stopped:]) if len(rows)]

    def _take_missing_steps(self) -> list[tuple[int, int]]:
        count = int(self._asks.counts[PAIRS])
        if count:
            self._asks.keys[:] = 0
        return [(local, message) for local, message in self._asks.pairs[:count].tolist()]

    def _reserve_edges(self, more: int) -> None:
        needed = int(self.edges.counts[0]) + more
        if needed > len(self.edges.source):
            size = 2 * needed
            source, target, via = (_enlarge(array, size) for array in self.edges[:3])
            self.edges = Edges(source, target, via, self.edges.counts)


def _enlarge(array: Ints, size: int) -> Ints:
    longer = np.empty(size, np.int32)
    longer[: len(array)] = array
    return longer


def _allocate_padded(length: int, kind: type[np.generic]) -> Any:
    """Allocate zeros in cache lines of their own, to avoid false sharing between threads."""
    return np.zeros(length + 2 * PADDING, kind)[PADDING : PADDING + length]


def _compute_batch_capacity(model: Model) -> int:
    """Return the size of a batch plus the successors of one more row: events, and delivery, loss and duplication of messages."""
    return BATCH + EVENTS_MAX * len(model.component_names) + len(model.joint_events) + 3 * model.messages_max


def _allocate_batch(model: Model, world: SearchParameters) -> Batch:
    capacity = _compute_batch_capacity(model)
    step, place, budget, is_built, chain_length, via = (np.empty(capacity, np.int32) for _ in range(6))
    return Batch(
        row=np.empty(capacity, np.int64),
        step=step,
        place=place,
        budget=budget,
        is_built=is_built,
        built=np.empty((capacity, world.components + 1 + model.messages_max), np.int32),
        chain=np.empty((capacity, max(world.chain_max, world.components)), np.int32),
        chain_length=chain_length,
        via=via,
        word=np.empty(capacity, np.uint64),
        moves=np.empty((capacity, 4), np.int32),
        sums=_allocate_padded(world.images, np.uint64),
        queue=np.empty(SENDS_MAX * max(world.chain_max, world.components), np.int32),
        dropped=np.empty(capacity, np.int32),
        tally=_allocate_padded(2, np.int64),
    )


def _allocate_successors(model: Model, world: SearchParameters) -> Successors:
    capacity = _compute_batch_capacity(model)
    return Successors(
        word=np.empty(capacity, np.uint64),
        origin=np.empty((capacity, len(ORIGIN_COLUMNS)), np.int32),
        unseen=np.empty(LINES_PER_PROBE, np.int32),
        sums=_allocate_padded(world.images, np.uint64),
        known=np.empty(capacity, np.int32),
        dropped=np.empty(capacity, np.int32),
        tally=_allocate_padded(2, np.int64),
    )
