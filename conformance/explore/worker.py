"""One thread of the search, which expands rows."""

from __future__ import annotations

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
    Asks,
    Batch,
    Edges,
    Found,
    Ints,
    Moves,
    Numbers,
    StepTable,
    Successors,
    Words,
    World,
)
from kubeproof.conformance.explore.frontier import PIECE, Frontier, Piece
from kubeproof.conformance.explore.judge import Combinations
from kubeproof.conformance.explore.moves import KnownSteps
from kubeproof.conformance.explore.seen import Seen
from kubeproof.conformance.explore.system import Model

MISSING_AT_ONCE = 1 << 11
FOUND_MAX = 1 << 16
"""No task has more new states: a worker stops before that, so that tables may grow."""
LINES_AT_ONCE = 64
"""So many cache lines of fingerprints stay in the nearest cache between the first look and the second."""

APART = 16
"""Numbers of 64 bits in two cache lines, which processors fetch together."""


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

    def __init__(self, number: int, model: Model, world: World, combinations: Combinations) -> None:
        self._number = number
        self._world = world
        self._combinations = combinations
        self.taken: Numbers = np.zeros(1 << 10, np.int64)
        self.totals: Numbers = _apart(WITHOUT_SUCCESSOR + 1 + world.bounds + len(model.budgets), np.int64)
        self.edges = Edges(np.empty(0, np.int32), np.empty(0, np.int32), np.empty(0, np.int32), np.zeros(1, np.int64))
        self.ended: list[int] = []
        self._is_simple = not (world.numbered or world.fifo or len(world.joint) or (world.kept and world.images > 1))
        self._batch = _batch(model, world)
        self._successors = _successors(model, world)
        self._received: Words = np.empty((0, 1 + world.images), np.uint64)
        self._rows: Ints = np.empty((PIECE, world.components + 1 + model.messages_max), np.int32)
        self._asks = Asks(
            np.empty((MISSING_AT_ONCE, 2), np.int32),
            np.zeros(2 * MISSING_AT_ONCE, np.uint64),
            np.empty(PIECE, np.int32),
            np.empty(PIECE, np.int32),
            _apart(4, np.int64),
        )

    def export(self) -> dict[str, NDArray[Any]]:
        """The recorded edges and states without successors, if states are numbered."""
        edges = {name: array[: self.edges.counts[0]] for name, array in zip(Edges._fields, self.edges[:3], strict=False)}
        return {"ended": np.array(self.ended, np.int64), **edges}

    def restore(self, saved: Mapping[str, NDArray[Any]]) -> None:
        """Continue from the exported records and counts."""
        self.taken, self.totals[:] = np.array(saved["taken"]), saved["totals"]
        self.ended = saved["ended"].tolist()
        source, target, via = (np.array(saved[name]) for name in Edges._fields[:3])
        self.edges = Edges(source, target, via, np.array([len(source)]))

    def expand(self, task: Task, known: KnownSteps, seen: Seen, frontier: Frontier, depth: int) -> Report:
        """Visit successors of the task's rows, which are at this depth, until it is done, or until tables must grow."""
        asks = self._asks
        steps = known.table
        piece = task.piece
        rows = task.piece.rows(self._rows)
        asks.counts[:] = 0
        most = max(FOUND_MAX, len(self._batch.word))
        room = frontier.room(self._number, most)
        found = Found(room.rows[:most], room.reached, room.parents, room.changed)
        if len(self.taken) < len(steps.steps):
            self.taken = np.concatenate([self.taken, np.zeros(len(steps.steps) - len(self.taken), np.int64)])
        if self._world.numbered:
            self._make_room_for_edges(most)
        if known.events is not None and self._is_simple:
            count, stopped = expand_simple(
                self._world,
                rows,
                piece.reached,
                task.todo,
                steps,
                Moves(known.events, self._room_for_moves(steps)),
                asks,
                self._successors,
                seen.table,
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
                asks,
                self._batch,
                seen.table,
                seen.numbers,
                frontier.store(),
                found,
                room.number,
                self.edges,
                self.totals,
                self.taken,
            )
        frontier.keep(self._number, count)
        if self._world.numbered:
            self.ended += (asks.ends[: asks.counts[ENDS]] + piece.origin).tolist()
        self._combinations.look_at(found.rows[:count], found.changed[:count], room.number, depth + 1)
        ends = asks.ends[: asks.counts[ENDS]]
        self._combinations.look_at_ends(rows[ends], piece.origin + ends, depth)
        return Report(count, self._left(task, stopped), self._missing(), int(asks.counts[ENDLESS]))

    def _room_for_moves(self, steps: StepTable) -> Words:
        """Room for the moves for at least as many messages as there are, which share a place only if local states differ."""
        size = max(len(steps.keys), 2 * len(steps.destination))
        if len(self._received) < size:
            self._received = np.zeros((1 << (size - 1).bit_length(), 1 + self._world.images), np.uint64)
        return self._received

    def _left(self, task: Task, stopped: int) -> list[Task]:
        waiting = self._asks.rows[: self._asks.counts[ROWS]].copy()
        return [Task(task.piece, rows) for rows in (waiting, task.todo[stopped:]) if len(rows)]

    def _missing(self) -> list[tuple[int, int]]:
        count = int(self._asks.counts[PAIRS])
        if count:
            self._asks.keys[:] = 0
        return [(local, message) for local, message in self._asks.pairs[:count].tolist()]

    def _make_room_for_edges(self, more: int) -> None:
        needed = int(self.edges.counts[0]) + more
        if needed > len(self.edges.source):
            size = 2 * needed
            source, target, via = (_longer(array, size) for array in self.edges[:3])
            self.edges = Edges(source, target, via, self.edges.counts)


def _longer(array: Ints, size: int) -> Ints:
    longer = np.empty(size, np.int32)
    longer[: len(array)] = array
    return longer


def _apart(length: int, kind: type[np.generic]) -> Any:
    """Zeros that no other thread has in the same cache line, where each change would slow down both."""
    return np.zeros(length + 2 * APART, kind)[APART : APART + length]


def _most(model: Model) -> int:
    """Room for a batch and the successors of one more row: events, and delivery, loss and duplication of each message."""
    return BATCH + EVENTS_MAX * len(model.component_names) + len(model.joint_events) + 3 * model.messages_max


def _batch(model: Model, world: World) -> Batch:
    most = _most(model)
    step, place, budget, is_built, chain_length, via = (np.empty(most, np.int32) for _ in range(6))
    return Batch(
        row=np.empty(most, np.int64),
        step=step,
        place=place,
        budget=budget,
        is_built=is_built,
        built=np.empty((most, world.components + 1 + model.messages_max), np.int32),
        chain=np.empty((most, max(world.chain_max, world.components)), np.int32),
        chain_length=chain_length,
        via=via,
        word=np.empty(most, np.uint64),
        moves=np.empty((most, 4), np.int32),
        sums=_apart(world.images, np.uint64),
        queue=np.empty(SENDS_MAX * max(world.chain_max, world.components), np.int32),
        dropped=np.empty(most, np.int32),
        tally=_apart(2, np.int64),
    )


def _successors(model: Model, world: World) -> Successors:
    most = _most(model)
    return Successors(
        word=np.empty(most, np.uint64),
        origin=np.empty((most, len(ORIGIN_COLUMNS)), np.int32),
        unseen=np.empty(LINES_AT_ONCE, np.int32),
        sums=_apart(world.images, np.uint64),
        known=np.empty(most, np.int32),
        dropped=np.empty(most, np.int32),
        tally=_apart(2, np.int64),
    )
