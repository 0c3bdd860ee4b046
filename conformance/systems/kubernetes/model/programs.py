"""Programs that send requests and wait for the responses, as components of an exploration.

A program's step is a function that calls others. As it is pure, a half-done one can be kept as a value: the state before, the
event, and the answers so far. With the next answer it is run again from its start.
"""

from __future__ import annotations

from collections.abc import Generator, Hashable, Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event, Message, Step, budgets_of

API = "api"
CLOCK = "clock"
"""Names of components."""
LATE = "late"
"""The budget of writes that take time, while everything else goes on."""
LAG = "lag"
"""The bound of the events that a program has yet to see."""


class Call(NamedTuple):
    """A request to the component of a name. `is_write` is whether it may come late."""

    to: str
    request: Hashable
    is_write: bool = False


class Done(NamedTuple):
    """The end of a step. `notifications` are handed over to components that are not waited for."""

    state: Hashable
    answer: Hashable = None
    notifications: tuple[tuple[str, Hashable], ...] = ()


Work = Generator[Call, Any, Done | None]
"""A step. None: there is nothing to do."""


class Program:
    """A component. It either calls others or serves them, so that no two of them wait for each other."""

    @property
    def paths(self) -> tuple[str, ...]:
        """The collections that it watches."""
        return ()

    def initial(self) -> Hashable:
        """The first state."""
        raise NotImplementedError

    def acting(self, event: Event | None = None) -> Program:  # noqa: ARG002
        """The program whose step it is to take part in an event, or to observe a change. Equal ones take equal steps."""
        return self

    def events(self, state: Any) -> Iterable[Event]:
        """What it may do by itself."""
        raise NotImplementedError

    def prepared(self, state: Any, event: Event) -> tuple[Any, Event]:
        """The state in which the step begins, and the event for it."""
        return state, event

    def do(self, state: Any, event: Event) -> Work:
        """One of these events."""
        raise NotImplementedError

    def serve(self, state: Any, request: Any) -> Done:
        """Answer a request."""
        raise NotImplementedError

    def observe(self, state: Any, change: Any, *, can_wait: bool = True) -> Hashable | None:
        """The state that has noted the change. None if it has no room for more: the step that makes it does not happen yet.

        That step cannot wait for a program whose write is late, as it makes no room before.
        """
        raise NotImplementedError

    def after_delivery(self, state: Any, change: Any) -> Hashable | None:  # noqa: ARG002
        """The state that has made room for the change. None if it does that by an event of its own."""
        return None


class Component(int):
    """The number of a component, as a type of its own, so that a symmetry finds it."""


class Asked(NamedTuple):
    caller: Component
    request: Hashable


class Answered(NamedTuple):
    """An answer, and whether the request has changed anything."""

    answer: Hashable
    has_changed: bool


class Notification(NamedTuple):
    change: Hashable
    kind: str = "news"


class Suspended(NamedTuple):
    """A program in the middle of a step. If `is_late`, its next write has not reached its receiver."""

    before: Hashable
    event: Event
    answers: tuple[Answered, ...] = ()
    is_late: bool = False


GO_ON = Event("go on")
LATELY = ", late"


class Programs:
    """The system. With a budget LATE, an event may stop before each of its writes until it goes on, or until a crash."""

    def __init__(self, programs: Mapping[str, Program], *, has_late_writes: bool = False) -> None:
        self.names = tuple(programs)
        self.programs = tuple(programs.values())
        self._has_late_writes = has_late_writes
        self._observed: dict[tuple[int, Hashable, Hashable, bool, bool], tuple[Hashable | None, bool]] = {}
        self._done: dict[tuple[int, Suspended], tuple[Call | Done | None, bool]] = {}
        """Steps that programs have taken: the next call or the end, and whether anything was written."""

    def initial(self) -> tuple[Hashable, ...]:
        """The first state of each program."""
        return tuple([each.initial() for each in self.programs])

    def events(self, component: int, state: Any) -> Iterator[Event]:
        """The events of a program. One in the middle of a step can only go on or crash."""
        if isinstance(state, Suspended):
            yield GO_ON
            yield from (each for each in self.programs[component].events(state.before) if each.name == "crash")
            return
        for event in self.programs[component].events(state):
            yield event
            if self._has_late_writes:
                yield event._replace(name=event.name + LATELY, costs=(*budgets_of(event.costs), LATE))

    def step(self, component: int, state: Any, event: Event) -> Step | None:
        """Begin a step, or go on with a late one."""
        if event == GO_ON:
            return self._go_on(component, state, may_write=True)
        before = state.before if isinstance(state, Suspended) else state
        is_late = event.name.endswith(LATELY)
        event = event._replace(name=event.name.removesuffix(LATELY), costs=None)
        return self._go_on(component, Suspended(*self.programs[component].prepared(before, event), is_late=is_late))

    def receive(self, component: int, state: Any, message: Message) -> Step | None:
        """Serve a request, go on with an answer, or note a change."""
        body: Any = message.body
        if isinstance(body, Answered):
            return self._go_on(component, state._replace(answers=(*state.answers, body)))
        program = self.programs[component]
        if isinstance(body, Asked):
            done = program.serve(state, body.request)
            answer = Message(int(body.caller), Answered(done.answer, done.state != state), synchronous=True)
            return Step(done.state, (*self._notifications(done), answer))
        before = state.before if isinstance(state, Suspended) else state
        can_wait = not (isinstance(state, Suspended) and state.is_late)
        key = id(program.acting()), before, body.change, can_wait, isinstance(state, Suspended)
        if key not in self._observed:
            noted = program.observe(before, body.change, can_wait=can_wait)
            is_full = noted is None
            if is_full and not isinstance(state, Suspended) and (delivered := program.after_delivery(before, body.change)):
                noted = program.observe(delivered, body.change)
            self._observed[key] = noted, is_full
        noted, is_full = self._observed[key]
        if noted is None:
            return Step(state, beyond=LAG)
        return Step(state._replace(before=noted) if isinstance(state, Suspended) else noted, labels=(LAG,) if is_full else ())

    def _go_on(self, component: int, busy: Suspended, *, may_write: bool = False) -> Step | None:
        key = id(self.programs[component].acting(busy.event)), busy
        if key not in self._done:
            self._done[key] = _run(self.programs[component].do(busy.before, busy.event), busy)
        done, has_written = self._done[key]
        if isinstance(done, Call):
            if done.is_write and busy.is_late and not may_write:
                return Step(busy)
            asked = Message(self.names.index(done.to), Asked(Component(component), done.request), synchronous=True)
            return Step(busy, (asked,))
        if done is None:
            if not has_written:
                return None
            done = Done(busy.before)  # a step that does not happen would take back what was written
        return Step(done.state, self._notifications(done))

    def _notifications(self, done: Done) -> tuple[Message, ...]:
        return tuple([Message(self.names.index(to), Notification(change), synchronous=True) for to, change in done.notifications])


def _run(work: Work, busy: Suspended) -> tuple[Call | Done | None, bool]:
    """Run a step with the answers that there are. Returns its next call or its end, and whether it has changed something.

    A late one counts as such, too, since others have seen it begin.
    """
    has_written = False
    try:
        call = next(work)
        for answer in busy.answers:
            has_written |= answer.has_changed or (call.is_write and busy.is_late)
            call = work.send(answer.answer)
    except StopIteration as end:
        done: Done | None = end.value
        return done, has_written
    return call, has_written
