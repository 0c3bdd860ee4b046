"""A program with controllers: kube-controller-manager, a kubelet, or the cloud's controllers. One step is one key's."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.kubernetes.model import api
from kubeproof.conformance.systems.kubernetes.model.api import FIRST_VERSION, Got, Opened, Seen, Sent
from kubeproof.conformance.systems.kubernetes.model.informers import (
    BREAK,
    SEE,
    START,
    Pending,
    announced,
    opened,
    put,
    to_see,
    watch_event,
)
from kubeproof.conformance.systems.kubernetes.model.normalization import aged
from kubeproof.conformance.systems.kubernetes.model.programs import API, CLOCK, Call, Done, Program, Work
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.bugs import NO_BUGS, Bugs
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.informer import News, after_a_break, at_the_start
from kubeproof.impl.client.process import Requests
from kubeproof.impl.client.requests import Resource
from kubeproof.impl.client.workers import Workers, WorkersState

SHORT_S = 1
"""Shorter waits may be over at any time, also where no time passes."""


class Managing(NamedTuple):
    """The state of the controllers, None if the program does not run; what it has not seen yet, and what is outside."""

    workers: WorkersState | None
    pending: Pending = ()
    outside: Hashable = None


class Outside:
    """A machine or a cloud, which goes on without the program that looks after it. Here there is nothing."""

    def initial(self) -> Hashable:
        """The first state."""
        return None

    def restore(self, state: Any) -> Any:
        """What the controllers work on."""
        return state

    def export(self, thing: Any) -> Hashable:
        """Its state after their step."""
        return thing  # type: ignore[no-any-return]


NOTHING = Outside()


@dataclass(frozen=True)
class Manager(Program):
    """`servers` are the API servers at which it may start. It may crash, and its watches may break, for a budget each.

    If it `has_clock`, a key waits for its time; else its time may come whenever nothing is due.
    For `is_normalized`, see normalization.py.
    `outside` belongs to it alone, unless another component keeps it, which `kept_by` names.
    """

    controllers: Callable[[Any], Sequence[Controller]]
    bugs: Bugs = NO_BUGS
    servers: tuple[int, ...] = (0,)
    lag: int = 8
    crashes: bool = False
    breaks: bool = False
    has_clock: bool = False
    is_normalized: bool = False
    agent: str = "kube-controller-manager"
    outside: Outside = NOTHING
    kept_by: str = ""

    def initial(self) -> Managing:
        return Managing(None, outside=self.outside.initial())

    @property
    def paths(self) -> tuple[str, ...]:
        return tuple(self.watched)

    @property
    def controller_names(self) -> list[str]:
        """The names of its controllers."""
        return [controller.name for controller in self._controllers(self.initial())]

    @cached_property
    def watched(self) -> dict[str, Resource]:
        """The paths that it watches, with their collections."""
        watches = [each for controller in self._controllers(self.initial()) for each in controller.watches]
        return {each.resource.everywhere + (f"?{each.selector}" if each.selector else ""): each.resource for each in watches}

    def events(self, state: Managing) -> Iterator[Event]:
        if state.workers is None:
            yield from (Event(START, server) for server in self.servers)
            return
        yield from to_see(state.pending)
        for at, worker in enumerate(state.workers.workers):
            waiting = [key for key, wait_s in worker.queue.waiting if self.has_clock or wait_s < SHORT_S or not worker.queue.due]
            for key in dict.fromkeys((*worker.queue.due, *sorted(waiting, key=repr))):
                yield Event("sync", (at, key))
        if self.crashes:
            yield Event("crash", costs="crashes")
        if self.breaks:
            yield from (Event(BREAK, (at, server), "breaks") for at in range(len(state.pending)) for server in self.servers)

    def do(self, state: Managing, event: Event) -> Work:
        if event.name == "crash":
            return Done(Managing(None, outside=state.outside))
        now: float = api.START + ((yield Call(CLOCK, None)) if self.has_clock else 0)
        argument: Any = event.argument
        if event.name == START:
            return (yield from self._start(state, argument, now))
        if event.name == SEE:
            first, *rest = state.pending[argument]
            if first.type == "ERROR":
                return (yield from self._begun(state, argument, 0, now))
            version = FIRST_VERSION - len(rest) if self.is_normalized else first.version
            return self._seen(state, argument, News([watch_event(first)], version=version), tuple(rest))
        if event.name == BREAK:
            at, server = argument
            return (yield from self._begun(state, at, server, now))
        number, key = argument
        return (yield from self._sync(state, number, key, now))

    def observe(self, state: Managing, change: Seen, *, can_wait: bool = True) -> Hashable | None:
        if state.workers is None:
            return state
        if self.is_normalized:
            state = state._replace(workers=aged(state.workers, self.watched[change.path]))
        return announced(state, self.paths, change, self.lag if can_wait else None, is_normalized=self.is_normalized)

    def _version(self, new: Opened) -> int:
        """The version up to which a new watch has shown everything."""
        return FIRST_VERSION - len(new.later) if self.is_normalized else new.version

    def _controllers(self, state: Managing) -> Sequence[Controller]:
        return self.controllers(self.outside.restore(state.outside))

    def _start(self, state: Managing, server: int, now: float) -> Work:
        workers = Workers(self._controllers(state), self.bugs)
        pending = []
        for path, resource in self.watched.items():
            new = yield from opened(path, at_the_start(self.bugs), server, now)
            workers.observe(resource, News([*map(watch_event, new.first)], True, self._version(new)), now)
            pending.append(new.later)
        return Done(state._replace(workers=self._exported(workers), pending=tuple(pending)))

    def _begun(self, state: Managing, at: int, server: int, now: float) -> Work:
        """Begin a watch again."""
        new = yield from opened(self.paths[at], after_a_break(self.bugs), server, now)
        return self._seen(state, at, News([*map(watch_event, new.first)], True, self._version(new)), new.later)

    def _seen(self, state: Managing, at: int, news: News, later: tuple[Seen, ...]) -> Done:
        workers = self._restored(state, self._controllers(state))
        workers.observe([*self.watched.values()][at], news, api.START)
        return Done(state._replace(workers=self._exported(workers), pending=put(state.pending, at, later)))

    def _sync(self, state: Managing, number: int, key: Hashable, now: float) -> Work:
        outside = self.outside.restore((yield Call(self.kept_by, None)) if self.kept_by else state.outside)
        workers = self._restored(state, self.controllers(outside))
        time = next(time for at, each, time in workers.tasks() if (at, each) == (number, key))
        if time is not None and time > now:
            if self.has_clock and time > now + SHORT_S:
                return None
            now = now if time < now + SHORT_S else time
        yield from answered(workers.work_on(number, key, now, self.agent), now)
        after = self.outside.export(outside)
        if self.kept_by:
            yield Call(self.kept_by, after)
            after = state.outside
        return Done(state._replace(workers=self._exported(workers), outside=after))

    def _restored(self, state: Managing, controllers: Sequence[Controller]) -> Workers:
        assert state.workers is not None
        workers = Workers(controllers, self.bugs)
        workers.restore(state.workers, api.START)
        return workers

    def _exported(self, workers: Workers) -> WorkersState:
        """The state without what makes no difference: the order of keys that are due, and how often one has failed."""
        state = workers.export(api.START)
        simple = []
        for each in state.workers:
            short = [key for key, wait_s in each.queue.waiting if wait_s < SHORT_S]
            due = tuple(sorted({*each.queue.due, *short}, key=repr))
            waiting = frozenset([(key, wait_s) for key, wait_s in each.queue.waiting if key not in due])
            left = [(key, tuple([one for one in some if not workers.has_seen(one, api.START)])) for key, some in each.written]
            written = frozenset([(key, some) for key, some in left if some])
            queue = each.queue._replace(due=due, waiting=waiting, failures=frozenset())
            simple.append(each._replace(queue=queue, written=written))
        return state._replace(workers=tuple(simple))


def answered(work: Requests, now: float) -> Work:
    """Send the requests of a program to the API server."""
    response: Response | None = None
    while True:
        try:
            request = next(work) if response is None else work.send(response)
        except StopIteration:
            return None
        got: Got = yield Call(API, Sent.of(request, now=now), is_write=request.method != "GET")
        response = Response(got.code, got.body)
