"""The main loop of the model checker: a parallel breadth-first search that checks the properties in every state of a model.

A *level* is the set of states at one depth, each stored as a *row* of integer ids. A level is expanded in rounds. In a round,
worker threads compute successors in compiled code from the local steps that are cached so far, and set aside the rows that need
an unknown one. Between rounds, the system's Python code computes the missing steps (learner.py), and the tables grow.

Normally only a 64-bit hash of each visited state is kept, its *fingerprint*. Counterexamples and liveness need the whole graph,
which a *numbered* search records. `kubeproof explore` starts the search in scenarios/explore.py.
"""

from collections import Counter, deque
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass, field
from itertools import islice
from typing import Any

import numpy as np

from kubeproof.conformance.explore import liveness
from kubeproof.conformance.explore.budgets import BudgetTable
from kubeproof.conformance.explore.compiled.rows import note_first
from kubeproof.conformance.explore.compiled.tables import CHANGED_MANY, Fingerprints, Ints, Numbers
from kubeproof.conformance.explore.frontier import PIECE, Chunks, Frontier, Store
from kubeproof.conformance.explore.judge import Broken, InvariantChecker
from kubeproof.conformance.explore.learner import Learner
from kubeproof.conformance.explore.local_steps import LocalSteps
from kubeproof.conformance.explore.saving import Saved
from kubeproof.conformance.explore.seen import VisitedStates
from kubeproof.conformance.explore.system import DEADLOCK, Model, Transition
from kubeproof.conformance.explore.worker import FOUND_MAX, Report, Task, Worker
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.process.collector import spare_existing

TASKS_MIN = 4
TASKS_MAX = 32
"""The number of tasks per worker in one round doubles up to this while no step is missing. Tables may grow between rounds."""
PIECES_EACH = 8
"""A level is split into this many pieces per worker, so that all workers finish at about the same time."""
PIECE_MIN = 1 << 11
"""The smallest size, in rows, of the pieces into which a level is split."""


@dataclass(slots=True)
class Statistics:
    """The counters of a search: states, successors and levels.

    `generated` counts successors within the bounds, `outside` those beyond them, and `ends` the states without any successor.
    `dropped` has the number of steps that each bound and budget has cut off.
    """

    distinct: int = 0
    generated: int = 0
    outside: int = 0
    ends: int = 0
    depth: int = 0
    levels: list[int] = field(default_factory=list)
    dropped: dict[str, int] = field(default_factory=dict)


class Exploration:
    """A breadth-first search by `threads` workers.

    If it is `numbered`, a single worker keeps all rows in the order in which they were found, with the parent of each
    (`stored`) and every edge (`edges`). Models with `recoverable` or `eventually` need this.

    If it is `exact`, whole rows are compared. Otherwise two states with the same fingerprint count as one.

    When all properties of recovery and liveness hold, `applies` tells for each whether its `when` is true in any state.
    """

    def __init__(
        self,
        model: Model,
        limits: Limits,
        *,
        threads: int = 1,
        numbered: bool = False,
        exact: bool = False,
        progress: Callable[[Exploration], object] | None = None,
    ) -> None:
        numbered = numbered or exact or bool(model.recoverable or model.eventually)
        if exact and model.symmetry is not None:
            raise ValueError("whole states are kept of all states, not only of one in each orbit")
        self.model = model
        self.steps = LocalSteps(model)
        self.statistics = Statistics()
        self.stored: Store | None = None
        self.applies: dict[str, bool] = {}
        self._limits = limits
        self._progress = progress
        self._components = len(model.component_names)
        width = self._components + 1 + model.messages_max
        world = self.steps.make_parameters(numbered=numbered, exact=exact)
        self._world = world
        self._properties = InvariantChecker(model, self.steps.ids)
        self._workers = [Worker(number, model, world, self._properties) for number in range(1 if numbered else threads)]
        self._learner = Learner(model, self.steps, threads)
        self._seen = VisitedStates(numbered=numbered, states=2 * len(self._workers) * FOUND_MAX)
        self._frontier: Frontier
        if numbered:
            self._frontier = self.stored = Store(width)
        else:
            self._frontier = Chunks(width, len(self._workers))

    @property
    def learning_s(self) -> float:
        """The time spent on computing local steps, in seconds. Other threads may have explored meanwhile."""
        return self._learner.seconds

    @property
    def witnessed(self) -> dict[str, int]:
        """The depth at which each `sometimes` or `observable` situation first occurred."""
        return self._properties.witnessed

    @property
    def edges(self) -> tuple[Ints, Ints, Ints]:
        """The edges between numbered states, as arrays of sources, targets and `via` (tables.py)."""
        edges = self._workers[0].edges
        count = int(edges.counts[0])
        return edges.source[:count], edges.target[:count], edges.via[:count]

    @property
    def ended(self) -> list[int]:
        """The numbers of the states without any successor, if states are numbered."""
        return self._workers[0].ended

    def coverage(self) -> tuple[Counter[str], Counter[str]]:
        """Count how often each kind of event, and each label of a step, was taken."""
        return self.steps.count_coverage(self._sum_step_counts())

    def taken_steps(self) -> Iterator[Transition]:
        """Yield each local step that was taken at least once."""
        return self.steps.decode_taken_steps(self._sum_step_counts())

    def _sum_step_counts(self) -> Numbers:
        taken = np.zeros(max(len(worker.taken) for worker in self._workers), np.int64)
        for worker in self._workers:
            taken[: len(worker.taken)] += worker.taken
        return taken

    def _sum_totals(self) -> Numbers:
        totals: Numbers = np.sum([worker.totals for worker in self._workers], axis=0)
        return totals

    def _note_totals(self, totals: Numbers) -> None:
        statistics = self.statistics
        statistics.generated, statistics.outside, statistics.ends, *counts = totals.tolist()
        statistics.dropped = {}
        for name, count in zip(self.steps.budgets.names, counts, strict=True):
            if count:
                statistics.dropped[name] = statistics.dropped.get(name, 0) + count

    def collision_probability(self) -> float:
        """Return an upper bound for the probability that two states share a fingerprint, or 0 if whole rows are compared."""
        return 0.0 if self._world.exact else self.statistics.distinct**2 / 2**65

    def run(self) -> None:
        """Explore all states and check all properties. Raises Broken for the first that does not hold, or LimitReached."""
        self.search()
        self.applies = liveness.check_liveness(self, self._limits)

    def search(self) -> None:
        """Visit every state, and check `always`, `sometimes` and `may_end`, but neither `recoverable` nor `eventually`.

        Raises Broken after the first level in which a property does not hold, or LimitReached.
        """
        if not self.statistics.distinct:
            self._add_initial_state()
        with ThreadPoolExecutor(len(self._workers)) as executor, self._learner, spare_existing():
            self._advance_level()
            while self._expand_level(executor):
                self._advance_level()
        self._raise_broken()

    def export(self) -> Saved:
        """Return the whole state of the search. Call this between two levels."""
        steps = self.steps.export()
        arrays = {f"steps{name}": array for name, array in steps.arrays.items()}
        arrays |= {
            **self._seen.table._asdict(),
            "numbers": self._seen.numbers,
            "taken": self._sum_step_counts(),
            "totals": self._sum_totals(),
        }
        arrays |= self._workers[0].export() | self._frontier.export()
        return Saved(arrays, {"steps": dict(steps.values), "statistics": asdict(self.statistics), "witnessed": self.witnessed})

    def restore(self, saved: Saved) -> None:
        """Load the exported state of a search of the same model with the same options. Continue with `run`."""
        arrays, values = saved
        steps = {name.removeprefix("steps"): array for name, array in arrays.items() if name.startswith("steps")}
        self.steps.restore(Saved(steps, values["steps"]))
        self.statistics = Statistics(**values["statistics"])
        self._seen.restore(Fingerprints(arrays["words"], arrays["lines"]), arrays["numbers"])
        self._frontier.restore(arrays)
        self._workers[0].restore(arrays)
        self._properties.restore(values["witnessed"])

    def _add_initial_state(self) -> None:
        buffers = self._frontier.reserve(0, 1)
        row = buffers.rows[:1]
        row[:] = -1
        for component, state in enumerate(self.model.system.initial()):
            row[0, component] = self.steps.intern_local(component, state)
        row[0, self._components] = BudgetTable.FIRST
        buffers.parents[0] = -1
        buffers.reached[0] = 0
        note_first(self._world, self.steps.get_table(), row[0], self._seen.table, self._seen.numbers)
        self._frontier.keep(0, 1)
        self.statistics.distinct = 1
        self.statistics.levels.append(1)
        self._properties.scan_states(row, np.full(1, CHANGED_MANY, np.int32), 0, 0)

    def _advance_level(self) -> None:
        """Advance to the next level. Its states were checked when they were found."""
        self._raise_broken()
        self._frontier.advance_level()
        if self._progress is not None:
            self._progress(self)

    def _raise_broken(self) -> None:
        if (broken := self._properties.broken) is not None:
            # The stored exception would get a traceback that leads back here, and that cycle would keep all tables in memory.
            raise Broken(broken.property, broken.depth, broken.state)

    def _expand_level(self, executor: ThreadPoolExecutor) -> bool:
        """Expand all rows of the level. Returns whether new states were found."""
        workers = len(self._workers)
        size = PIECE if workers == 1 else min(PIECE, max(PIECE_MIN, self.statistics.levels[-1] // (PIECES_EACH * workers)))
        pieces = iter(self._frontier.split_level(size))
        every_row = np.arange(size, dtype=np.int32)
        waiting: deque[Task] = deque()
        tasks_per_worker = TASKS_MIN
        self.statistics.levels.append(0)
        while True:
            more = islice(pieces, max(0, tasks_per_worker * workers - len(waiting)))
            waiting.extend(Task(piece, every_row[: len(piece.contents)]) for piece in more)
            if not waiting:
                break
            is_complete = self._run_round(executor, waiting)
            tasks_per_worker = min(2 * tasks_per_worker, TASKS_MAX) if is_complete else TASKS_MIN
        if not self.statistics.levels[-1]:
            self.statistics.levels.pop()
            return False
        self.statistics.depth += 1
        return True

    def _run_round(self, executor: ThreadPoolExecutor, waiting: deque[Task]) -> bool:
        """Let all workers expand tasks, then compute the missing steps. Returns whether none was missing.

        Unfinished tasks return to the front of the queue.
        """
        self._limits.check()
        map_in_threads: Callable[..., Iterator[Any]] = map if len(self._workers) == 1 else executor.map
        known = self.statistics.distinct
        workers = len(self._workers)
        self._seen.reserve(known + 2 * workers * FOUND_MAX, map_in_threads)
        # Each worker gets an equal part of the free capacity, less what its last task may add beyond that.
        quota = (self._seen.capacity - known) // workers - FOUND_MAX
        reports_by_worker = map_in_threads(lambda worker: self._work(worker, waiting, quota), self._workers)
        reports = [report for worker_reports in reports_by_worker for report in worker_reports]
        for report in reports:
            if report.endless:
                raise self.steps.make_chain_error(report.endless)
            self.statistics.distinct += report.found
            self.statistics.levels[-1] += report.found
        self._note_totals(self._sum_totals())
        waiting.extendleft(task for report in reversed(reports) for task in reversed(report.left))
        missing = [pair for report in reports for pair in report.missing]
        if missing:
            self._learner.learn(missing)
        return not missing

    def _work(self, worker: Worker, waiting: deque[Task], quota: int) -> list[Report]:
        """Expand tasks until there are none, or the worker has found more than its `quota` of new states."""
        reports = []
        found = 0
        while waiting and found <= quota:
            try:
                task = waiting.popleft()
            except IndexError:  # another worker has taken the last one
                break
            reports.append(worker.expand(task, self._learner.known, self._seen, self._frontier, self.statistics.depth))
            found += reports[-1].found
        return reports


__all__ = ["DEADLOCK", "Broken", "Exploration", "LimitReached", "Statistics"]
