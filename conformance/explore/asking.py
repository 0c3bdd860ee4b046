"""Computes local steps, in worker processes when they take long.

Steps are pure, so any process may compute them. Children are forked, because a system need not be picklable; only local states,
messages and steps are (`Channel`). Children exit when their pipe is closed, even if this process is killed.
"""

from __future__ import annotations

import gc
import multiprocessing
import sys
import time
import warnings
from collections import deque
from collections.abc import Callable, Hashable, Sequence
from itertools import islice
from typing import Any, NamedTuple

from kubeproof.conformance.explore.channel import Channel
from kubeproof.conformance.explore.interning import Interned
from kubeproof.conformance.explore.system import Event, Local, Message, Model, Step
from kubeproof.conformance.run.children import exit_with_parent
from kubeproof.conformance.run.internal_errors import keep_traceback

AT_ONCE = 32
"""The maximum number of queries that a process is given at once."""
GIVEN_S = 0.001
"""About the time that these take: long enough to be worth sending, short enough for all to finish together."""
GIVEN = 2
"""So many times that many are given to a process, which need not wait then for the next ones."""
SHARED_S = 0.005
"""Queries that take less time are answered here."""
FORKED_S = 0.03
"""Processes are started when such queries have taken this long, six times what it costs to start one."""
RECENT = 1 << 14
"""The number of objects that a process recognizes by identity. They are kept in memory meanwhile."""
TRIED, GAIN_MIN = 2000, 1.1
"""Processes are ended if they have not saved time after so many queries: a small step takes longer to send than to compute."""


class Query(NamedTuple):
    """A request for the step of a component in this state for a message or, if it is None, for the steps of its own events."""

    component: int
    state: Local
    message: Message | None


class Answer(NamedTuple):
    """For a message, the step `taken`. Otherwise the steps of the component's own events, and of its parts of joint events."""

    taken: Step | None = None
    own: tuple[tuple[Event, Step | None], ...] = ()
    parts: tuple[Step | None, ...] = ()


Parts = Sequence[tuple[int, Event]]
"""Components with their events in joint events."""


class Askers:
    """This process and its children. A context manager that ends the children."""

    def __init__(self, model: Model, parts: Parts, processes: int) -> None:
        self._system = model.system
        self._names = model.component_names
        self._parts = parts
        self._wanted = processes - 1 if sys.platform != "win32" else 0
        self._children: list[Channel] = []
        self._answered = 0
        self._spent_s = 0.0
        self._long_s = 0.0  # the time for queries that could have been shared
        self._shared = 0
        self._shared_s = 0.0

    def __enter__(self) -> Askers:
        return self

    def __exit__(self, *_: object) -> None:
        for child in self._children:
            child.close()
        self._children = []

    def ask(self, queries: Sequence[Query]) -> list[Answer]:
        """The answers, in the order of the queries. Exceptions of the system are raised here."""
        answers: list[Answer] = []
        while left := queries[len(answers) :]:
            expected_s = len(left) * self._spent_s / max(1, self._answered)
            if self._wanted and len(left) > 1 and expected_s >= SHARED_S:
                if self._children or self._long_s + expected_s >= FORKED_S:
                    return answers + self._by_all(left)
                self._long_s += expected_s * min(1.0, AT_ONCE / len(left))
            answers += self._here(left[:AT_ONCE])
        return answers

    def _here(self, queries: Sequence[Query]) -> list[Answer]:
        """Answer queries in this process alone, and measure the time."""
        begun = time.perf_counter()
        answers = [self._answer(query) for query in queries]
        self._spent_s += time.perf_counter() - begun
        self._answered += len(queries)
        return answers

    def _by_all(self, queries: Sequence[Query]) -> list[Answer]:
        if not self._children:
            self._fork()
        at_once = int(GIVEN_S * self._answered / self._spent_s) if self._spent_s else AT_ONCE
        try:
            begun = time.perf_counter()
            answers = self._share(queries, max(1, min(at_once, AT_ONCE)))
            self._shared_s += time.perf_counter() - begun
            self._shared += len(queries)
            if self._shared >= TRIED and self._shared_s * GAIN_MIN > self._shared * self._spent_s / self._answered:
                self._end()
            return answers
        except (EOFError, ConnectionError):  # a child was killed, for example by the kernel for lack of memory
            self._end()
            return [self._answer(query) for query in queries]
        except BaseException:
            self.__exit__()  # unread answers may be in the pipes
            raise

    def _end(self) -> None:
        """Answer all further queries here."""
        self.__exit__()
        self._wanted = 0

    def _share(self, queries: Sequence[Query], at_once: int) -> list[Answer]:
        """Give each process the next few queries as soon as it needs them, as another one may be waiting for a processor."""
        answers: list[Answer] = [Answer()] * len(queries)
        starts = iter(range(0, len(queries), at_once))
        given: dict[Channel, deque[int]] = {child: deque() for child in self._children}

        def give(child: Channel) -> None:
            for start in islice(starts, GIVEN - len(given[child])):
                child.send([_query_with(query, child.name) for query in queries[start : start + at_once]])
                given[child].append(start)

        def take(child: Channel) -> None:
            start = given[child].popleft()
            answers[start : start + at_once] = _received(child)

        for child in self._children:
            give(child)
        for start in starts:
            answers[start : start + at_once] = map(self._answer, queries[start : start + at_once])
            for child in self._children:
                while given[child] and child.poll():
                    take(child)
                give(child)
        for child in self._children:
            while given[child]:
                take(child)
        return answers

    def _answer(self, query: Query) -> Answer:
        """Call the system. A note on its exceptions names the component and the event."""
        (component, state, message) = query
        system = self._system
        cause: object = message or "its events"
        try:
            if message is not None:
                return Answer(taken=system.receive(component, state, message))
            own = []
            for event in system.events(component, state):
                cause = event
                own.append((event, system.step(component, state, event)))
            parts = []
            for concerned, event in self._parts:
                if concerned == component:
                    cause = event
                    parts.append(system.step(component, state, event))
            return Answer(own=tuple(own), parts=tuple(parts))
        except Exception as error:
            error.add_note(f"{self._names[component]}: {cause}")
            raise

    def _fork(self) -> None:
        fork = multiprocessing.get_context("fork")
        for _ in range(self._wanted):
            ours, theirs = fork.Pipe()
            child = fork.Process(target=self._serve, args=(Channel(theirs), [*self._children, Channel(ours)]), daemon=True)
            with warnings.catch_warnings():
                # The other threads of this process wait during the fork, and hold no lock that a child needs.
                warnings.simplefilter("ignore", DeprecationWarning)
                child.start()
            theirs.close()
            self._children.append(Channel(ours))

    def _serve(self, parent: Channel, others: Sequence[Channel]) -> None:
        """The main loop of a child. It closes inherited pipe ends, so that every pipe is closed when the parent exits."""
        exit_with_parent()
        for other in others:
            other.close()
        gc.freeze()  # collections would copy the memory that this process shares with its parent
        known = Interned[Hashable]()
        recent: dict[int, tuple[Hashable, int]] = {}  # by identity, which is much faster to compare than a large state

        def name(value: Hashable) -> int:
            """The name of the first object with this value, so that it is sent once, or not at all if the parent has sent it."""
            if id(value) not in recent:
                if len(recent) == RECENT:
                    recent.clear()
                recent[id(value)] = value, parent.name(known.values[known.number(value)])
            return recent[id(value)][1]

        def known_value(given: int) -> Any:
            """The object that the parent has named, which is from now on the first one with its value if there was none."""
            value = parent.value(given)
            name(value)
            return value

        while True:
            try:
                queries = [_query_with(query, known_value) for query in parent.receive()]
            except (EOFError, KeyboardInterrupt):
                return
            try:
                answers: object = [_answer_with(answer, name) for answer in map(self._answer, queries)]
            except Exception as error:
                answers = keep_traceback(error)
            try:
                parent.send(answers)
            except BrokenPipeError:
                return


def _received(child: Channel) -> list[Answer]:
    answers = child.receive()
    if isinstance(answers, Exception):
        raise answers
    return [_answer_with(answer, child.value) for answer in answers]


def _query_with(query: Query, each: Callable[[Any], Any]) -> Query:
    """A query with something else for its local state and its message."""
    component, state, message = query
    return Query(component, each(state), None if message is None else each(message))


def _answer_with(answer: Answer, each: Callable[[Any], Any]) -> Answer:
    """An answer with something else for each local state and each message."""

    def of(step: Step | None) -> Step | None:
        if not isinstance(step, Step):
            return step
        return Step(each(step.state), tuple([each(message) for message in step.sends]), step.labels, step.cuts, step.beyond)

    return Answer(of(answer.taken), tuple([(event, of(step)) for event, step in answer.own]), tuple(map(of, answer.parts)))
