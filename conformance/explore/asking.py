"""A process pool that calls the explored system to compute local steps.

The search needs the reaction of a component to each event or message only once (local_steps.py), but running the system's
Python code for that can dominate its time. `StepPool` measures these calls. It forks child processes when they are slow, and
stops the children again if that has saved no time.

Steps are pure, so any process may compute them. Children are forked, because a system need not be picklable; only local states,
messages and steps must be (`Channel`). Children exit when their pipe is closed, even if this process is killed.
"""

import gc
import multiprocessing
import sys
import time
from collections import deque
from collections.abc import Callable, Hashable, Sequence
from itertools import islice
from typing import Any, NamedTuple

from kubeproof.conformance.explore.channel import Channel
from kubeproof.conformance.explore.interning import Interned
from kubeproof.conformance.explore.system import Event, Local, Message, Model, Step
from kubeproof.conformance.run.process.children import allow_fork, exit_with_parent
from kubeproof.conformance.run.process.internal_errors import keep_traceback
from kubeproof.conformance.run.results.machine import fit_workers

BATCH_SIZE_MAX = 32
"""The maximum number of queries in one batch."""
BATCH_TARGET_S = 0.001
"""The time that a batch should take: long enough to be worth sending, short enough for all processes to finish together."""
BATCHES_IN_FLIGHT = 2
"""The number of batches queued at each child, so that it does not idle while the next one is sent."""
PARALLEL_FROM_S = 0.005
"""Queries that take less time than this in total are computed in this process."""
FORK_AFTER_S = 0.03
"""Children are forked when work that could be shared has taken this long, six times the cost of starting one."""
IDENTITY_CACHE_SIZE = 1 << 14
"""The number of objects that a process recognizes by identity. They are kept in memory meanwhile."""
TRIAL_QUERIES = 2000
SPEEDUP_MIN = 1.1
"""Children are stopped if they gain less after `TRIAL_QUERIES` queries: a small step takes longer to send than to compute."""


class Query(NamedTuple):
    """A request for the step of a component in this state for a message or, if it is None, for the steps of its own events."""

    component: int
    state: Local
    message: Message | None


class QueryResult(NamedTuple):
    """The result of a query.

    For a message it has the step `taken`. Otherwise it has the steps of the component's `own` events, and of its `parts` of
    joint events.
    """

    taken: Step | None = None
    own: tuple[tuple[Event, Step | None], ...] = ()
    parts: tuple[Step | None, ...] = ()


Parts = Sequence[tuple[int, Event]]
"""The parts of all joint events, as pairs of a component and its event."""


class StepPool:
    """The pool, which consists of this process and its children. As a context manager it stops the children on exit."""

    def __init__(self, model: Model, parts: Parts, processes: int) -> None:
        self._system = model.system
        self._names = model.component_names
        self._parts = parts
        self._wanted = fit_workers(processes) - 1 if sys.platform != "win32" else 0
        self._children: list[Channel] = []
        self._answered = 0
        self._spent_s = 0.0
        self._long_s = 0.0  # the time for queries that could have been shared
        self._shared = 0
        self._shared_s = 0.0

    def __enter__(self) -> StepPool:
        return self

    def __exit__(self, *_: object) -> None:
        for child in self._children:
            child.close()
        self._children = []

    def compute_steps(self, queries: Sequence[Query]) -> list[QueryResult]:
        """Return the results in the order of the queries. Exceptions of the system are raised in this process."""
        results: list[QueryResult] = []
        while remaining := queries[len(results) :]:
            expected_s = len(remaining) * self._spent_s / max(1, self._answered)
            if self._wanted and len(remaining) > 1 and expected_s >= PARALLEL_FROM_S:
                if self._children or self._long_s + expected_s >= FORK_AFTER_S:
                    return results + self._compute_in_parallel(remaining)
                self._long_s += expected_s * min(1.0, BATCH_SIZE_MAX / len(remaining))
            results += self._compute_serially(remaining[:BATCH_SIZE_MAX])
        return results

    def _compute_serially(self, queries: Sequence[Query]) -> list[QueryResult]:
        """Compute results in this process alone, and measure the time."""
        started = time.perf_counter()
        results = [self._call_system(query) for query in queries]
        self._spent_s += time.perf_counter() - started
        self._answered += len(queries)
        return results

    def _compute_in_parallel(self, queries: Sequence[Query]) -> list[QueryResult]:
        """Compute results in all processes, and stop the children if they turn out to be no gain."""
        if not self._children:
            self._fork()
        batch_size = int(BATCH_TARGET_S * self._answered / self._spent_s) if self._spent_s else BATCH_SIZE_MAX
        try:
            started = time.perf_counter()
            results = self._distribute(queries, max(1, min(batch_size, BATCH_SIZE_MAX)))
            self._shared_s += time.perf_counter() - started
            self._shared += len(queries)
            if self._shared >= TRIAL_QUERIES:
                estimated_serial_s = self._shared * self._spent_s / self._answered
                if self._shared_s * SPEEDUP_MIN > estimated_serial_s:
                    self._stop_children()
            return results
        except EOFError, OSError:  # A child was killed, perhaps in the middle of a message.
            self._stop_children()
            return [self._call_system(query) for query in queries]
        except BaseException:
            self.__exit__()  # Unread results may be in the pipes.
            raise

    def _stop_children(self) -> None:
        """Stop the children, and compute all further results in this process."""
        self.__exit__()
        self._wanted = 0

    def _distribute(self, queries: Sequence[Query], batch_size: int) -> list[QueryResult]:
        """Hand out batches on demand, not in equal shares, since one of the processes may be waiting for a processor."""
        results: list[QueryResult] = [QueryResult()] * len(queries)
        starts = iter(range(0, len(queries), batch_size))
        in_flight: dict[Channel, deque[int]] = {child: deque() for child in self._children}

        def give(child: Channel) -> None:
            for start in islice(starts, BATCHES_IN_FLIGHT - len(in_flight[child])):
                child.send([_convert_query(query, child.make_handle) for query in queries[start : start + batch_size]])
                in_flight[child].append(start)

        def take(child: Channel) -> None:
            start = in_flight[child].popleft()
            results[start : start + batch_size] = _receive_results(child)

        for child in self._children:
            give(child)
        for start in starts:
            results[start : start + batch_size] = map(self._call_system, queries[start : start + batch_size])
            for child in self._children:
                while in_flight[child] and child.poll():
                    take(child)
                give(child)
        for child in self._children:
            while in_flight[child]:
                take(child)
        return results

    def _call_system(self, query: Query) -> QueryResult:
        """Call the system. A note on its exceptions names the component and the event."""
        (component, state, message) = query
        system = self._system
        cause: object = message or "its events"
        try:
            if message is not None:
                return QueryResult(taken=system.receive(component, state, message))
            own = []
            for event in system.events(component, state):
                cause = event
                own.append((event, system.step(component, state, event)))
            parts = []
            for participant, event in self._parts:
                if participant == component:
                    cause = event
                    parts.append(system.step(component, state, event))
            return QueryResult(own=tuple(own), parts=tuple(parts))
        except Exception as error:
            error.add_note(f"{self._names[component]}: {cause}")
            raise

    def _fork(self) -> None:
        fork = multiprocessing.get_context("fork")
        for _ in range(self._wanted):
            ours, theirs = fork.Pipe()
            child = fork.Process(target=self._serve, args=(Channel(theirs), [*self._children, Channel(ours)]), daemon=True)
            with allow_fork():
                child.start()
            theirs.close()
            self._children.append(Channel(ours))

    def _serve(self, parent: Channel, others: Sequence[Channel]) -> None:
        """Run the main loop of a child. It closes inherited pipe ends, so that every pipe is closed when the parent exits."""
        exit_with_parent()
        for other in others:
            other.close()
        gc.freeze()  # collections would copy the memory that this process shares with its parent
        known = Interned[Hashable]()
        recent: dict[int, tuple[Hashable, int]] = {}  # by identity, which is much faster to compare than a large state

        def name(value: Hashable) -> int:
            """Return the handle of the first equal object, so that a value is sent once, or never if it came from the parent."""
            if id(value) not in recent:
                if len(recent) == IDENTITY_CACHE_SIZE:
                    recent.clear()
                recent[id(value)] = value, parent.make_handle(known.values[known.number(value)])
            return recent[id(value)][1]

        def resolve_handle(handle: int) -> Any:
            """Return the object for a handle of the parent's, and intern it."""
            value = parent.resolve_handle(handle)
            name(value)
            return value

        while True:
            try:
                queries = [_convert_query(query, resolve_handle) for query in parent.receive()]
            except EOFError, KeyboardInterrupt:
                return
            try:
                results: object = [_convert_result(result, name) for result in map(self._call_system, queries)]
            except Exception as error:
                results = keep_traceback(error)
            try:
                parent.send(results)
            except BrokenPipeError:
                return


def _receive_results(child: Channel) -> list[QueryResult]:
    results = child.receive()
    if isinstance(results, Exception):
        raise results
    return [_convert_result(result, child.resolve_handle) for result in results]


def _convert_query(query: Query, convert: Callable[[Any], Any]) -> Query:
    """Apply `convert` to the local state and the message of a query, to turn objects into handles or back."""
    component, state, message = query
    return Query(component, convert(state), None if message is None else convert(message))


def _convert_result(result: QueryResult, convert: Callable[[Any], Any]) -> QueryResult:
    """Apply `convert` to every local state and message of a result."""

    def convert_step(step: Step | None) -> Step | None:
        if not isinstance(step, Step):
            return step
        return Step(convert(step.state), tuple([convert(message) for message in step.sends]), step.labels, step.cuts, step.beyond)

    return QueryResult(
        convert_step(result.taken),
        tuple([(event, convert_step(step)) for event, step in result.own]),
        tuple(map(convert_step, result.parts)),
    )
