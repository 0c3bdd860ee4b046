"""Lets the model checker run components that make blocking calls, such as a controller that waits for the API server.

The explorer knows only immutable states and messages. A `Program` instead writes a step as a generator, which yields a `Call`
and is resumed with the response. `Programs` is the adapter between the two.

A running generator cannot be hashed or copied. But a step is deterministic, so an unfinished one is stored as its inputs
(`Suspended`): the state before it, the event, and the responses so far. When the next response arrives, the step is replayed
from its start. This also lets a write be delayed while other components run.
"""

from collections.abc import Generator, Hashable, Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event, Message, Step, list_budget_names
from kubeproof.impl.controllers.fixes import NO_FIXES, Fixes

API = "api"
CLOCK = "clock"
"""Names of components."""
LATE = "late"
"""The budget of steps whose writes are delayed while other components run."""
LAG = "lag"
"""The name of the bound on informer lag: the number of watch events that a component has yet to observe."""


class Call(NamedTuple):
    """A request to the component with the name `to`. Only a write can be delayed."""

    to: str
    request: Hashable
    is_write: bool = False


class Done(NamedTuple):
    """The result of a step: the new state, the response if it has served a request, and one-way `notifications` to others."""

    state: Hashable
    answer: Hashable = None
    notifications: tuple[tuple[str, Hashable], ...] = ()


Work = Generator[Call, Any, Done | None]
"""A running step. It returns None if there is nothing to do."""


class Program:
    """A component of the model. It is either a client or a server, so no two components can wait for each other."""

    @property
    def paths(self) -> tuple[str, ...]:
        """The collections that it watches."""
        return ()

    def initial(self) -> Hashable:
        """Return the initial state."""
        raise NotImplementedError

    def get_actor(self, event: Event | None = None) -> Program:  # noqa: ARG002
        """Return the component that handles an event, or a change. Replicas that return the same one share memoized steps."""
        return self

    def events(self, state: Any) -> Iterable[Event]:
        """Return the steps that the component can start by itself."""
        raise NotImplementedError

    def prepare(self, state: Any, event: Event) -> tuple[Any, Event]:
        """Return the state and the event to pass to `do`."""
        return state, event

    def do(self, state: Any, event: Event) -> Work:
        """Run the step for one of the `events`."""
        raise NotImplementedError

    def serve(self, state: Any, request: Any) -> Done:
        """Serve the request of another component."""
        raise NotImplementedError

    def observe(self, state: Any, change: Any, *, can_wait: bool = True) -> Hashable | None:
        """Return the state with a change queued, or None if the queue is full. The writer's step is then disabled for now.

        `can_wait` is false while this component has a delayed write. It cannot drain its queue then, so the bound is waived.
        """
        raise NotImplementedError

    def deliver_oldest(self, state: Any, change: Any) -> Hashable | None:  # noqa: ARG002
        """Return the state with a free slot for the change in its queue, or None if only a separate event frees one."""
        return None


class Component(int):
    """The index of a component. It has its own type, so that symmetry reduction can find and permute it."""


class Asked(NamedTuple):
    """The message that carries a request."""

    caller: Component
    request: Hashable


class Answered(NamedTuple):
    """The message that carries a response, and says whether the request has changed the server's state."""

    answer: Hashable
    has_changed: bool


class Notification(NamedTuple):
    """A one-way message, such as a watch event."""

    change: Hashable
    kind: str = "news"


class Suspended(NamedTuple):
    """The state of a component in the middle of a step. With `is_late`, its next write is still in flight."""

    before: Hashable
    event: Event
    answers: tuple[Answered, ...] = ()
    is_late: bool = False


RESUME = Event("go on")
DELAYED_SUFFIX = ", late"
"""Ends the name of the variant of an event whose writes are delayed."""


class Programs:
    """The explorer's system for a set of components.

    With `has_late_writes`, each event has a variant that pauses before each write, until it is resumed or its component
    crashes.
    """

    def __init__(self, programs: Mapping[str, Program], *, has_late_writes: bool = False, fixes: Fixes = NO_FIXES) -> None:
        self.fixes = fixes
        """Those that its controllers have. They decide which hypotheses of a specification it meets."""
        self.names = tuple(programs)
        self.programs = tuple(programs.values())
        self._has_late_writes = has_late_writes
        self._observed: dict[tuple[int, Hashable, Hashable, bool, bool], tuple[Hashable | None, bool]] = {}
        self._done: dict[tuple[int, Suspended], tuple[Call | Done | None, bool]] = {}
        """Memoized steps: the next call or the result, and whether anything was written."""

    def initial(self) -> tuple[Hashable, ...]:
        """Return the initial state of each component."""
        return tuple([program.initial() for program in self.programs])

    def events(self, component: int, state: Any) -> Iterator[Event]:
        """Yield the events of a component. In the middle of a step, it can only resume or crash."""
        if isinstance(state, Suspended):
            yield RESUME
            yield from (event for event in self.programs[component].events(state.before) if event.name == "crash")
            return
        for event in self.programs[component].events(state):
            yield event
            if self._has_late_writes:
                yield event._replace(name=event.name + DELAYED_SUFFIX, costs=(*list_budget_names(event.costs), LATE))

    def step(self, component: int, state: Any, event: Event) -> Step | None:
        """Start a step, or resume a delayed one."""
        if event == RESUME:
            return self._resume(component, state, may_write=True)
        before = state.before if isinstance(state, Suspended) else state
        is_late = event.name.endswith(DELAYED_SUFFIX)
        event = event._replace(name=event.name.removesuffix(DELAYED_SUFFIX), costs=None)
        return self._resume(component, Suspended(*self.programs[component].prepare(before, event), is_late=is_late))

    def receive(self, component: int, state: Any, message: Message) -> Step | None:
        """Serve a request, resume a step with a response, or queue a notification."""
        body: Any = message.body
        if isinstance(body, Answered):
            return self._resume(component, state._replace(answers=(*state.answers, body)))
        program = self.programs[component]
        if isinstance(body, Asked):
            done = program.serve(state, body.request)
            response = Message(int(body.caller), Answered(done.answer, done.state != state), synchronous=True)
            return Step(done.state, (*self._address_notifications(done), response))
        before = state.before if isinstance(state, Suspended) else state
        can_wait = not (isinstance(state, Suspended) and state.is_late)
        key = id(program.get_actor()), before, body.change, can_wait, isinstance(state, Suspended)
        if key not in self._observed:
            queued = program.observe(before, body.change, can_wait=can_wait)
            is_full = queued is None
            if is_full and not isinstance(state, Suspended) and (delivered := program.deliver_oldest(before, body.change)):
                queued = program.observe(delivered, body.change)
            self._observed[key] = queued, is_full
        queued, is_full = self._observed[key]
        if queued is None:
            return Step(state, beyond=LAG)
        return Step(state._replace(before=queued) if isinstance(state, Suspended) else queued, labels=(LAG,) if is_full else ())

    def _resume(self, component: int, suspended: Suspended, *, may_write: bool = False) -> Step | None:
        """Run a step up to its next call or its end. A delayed write is sent only with `may_write`."""
        key = id(self.programs[component].get_actor(suspended.event)), suspended
        if key not in self._done:
            self._done[key] = _replay(self.programs[component].do(suspended.before, suspended.event), suspended)
        done, has_written = self._done[key]
        if isinstance(done, Call):
            if done.is_write and suspended.is_late and not may_write:
                return Step(suspended)
            asked = Message(self.names.index(done.to), Asked(Component(component), done.request), synchronous=True)
            return Step(suspended, (asked,))
        if done is None:
            if not has_written:
                return None
            done = Done(suspended.before)  # Disabling the step now would undo what it has written.
        return Step(done.state, self._address_notifications(done))

    def _address_notifications(self, done: Done) -> tuple[Message, ...]:
        return tuple([Message(self.names.index(to), Notification(change), synchronous=True) for to, change in done.notifications])


def _replay(work: Work, suspended: Suspended) -> tuple[Call | Done | None, bool]:
    """Replay a step with the recorded responses. Return its next call or its result, and whether it has changed anything.

    A delayed write always counts as a change, since other components have run after the step started.
    """
    has_written = False
    try:
        call = next(work)
        for response in suspended.answers:
            has_written |= response.has_changed or (call.is_write and suspended.is_late)
            call = work.send(response.answer)
    except StopIteration as end:
        done: Done | None = end.value
        return done, has_written
    return call, has_written
