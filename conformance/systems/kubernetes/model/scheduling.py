"""Runs the reference's kube-scheduler as a component of the model checker.

The real scheduler binds asynchronously, and many of its races lie between choosing a node and learning the result. So observing
a watch event, choosing a node, and sending one queued request are separate steps, between which other components act. A
response can be lost, a watch can break, and the process can crash. Each step restores a `Scheduler` from an immutable state and
exports it again.
"""

from collections.abc import Hashable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.kubernetes.model import api
from kubeproof.conformance.systems.kubernetes.model.api import Got, Seen, Sent
from kubeproof.conformance.systems.kubernetes.model.informers import (
    BREAK,
    START,
    Pending,
    decode_watch_event,
    enqueue_event,
    generate_deliveries,
    open_watch,
    replace_pending,
)
from kubeproof.conformance.systems.kubernetes.model.programs import API, Call, Done, Program, Work
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.informer import NEWEST_STATE
from kubeproof.impl.client.requests import NODES
from kubeproof.impl.scheduler.bugs import NO_BUGS, Bugs
from kubeproof.impl.scheduler.configuration import DEFAULT, Configuration
from kubeproof.impl.scheduler.process import PODS
from kubeproof.impl.scheduler.queue import QueuedPod
from kubeproof.impl.scheduler.scheduler import Call as SchedulerCall
from kubeproof.impl.scheduler.scheduler import Scheduler, SchedulerState

STOPPED = "stopped"
TICK_S = 31
"""The seconds that a tick lets pass: enough for all backoffs to expire, and for bugs that forget something after a timeout."""
WATCHED = {"pods": PODS, "nodes": NODES.everywhere}


class Scheduling(NamedTuple):
    """The state of a running scheduler, with its unsent requests and its pending watch events."""

    scheduler: SchedulerState
    calls: tuple[tuple[int, Sent], ...]
    pending: Pending


@dataclass(frozen=True)
class SchedulerProgram(Program):
    """The scheduler component. `choices` is how many of several equally good nodes are explored.

    With `waits`, other components act between its requests. Otherwise it gets all responses within the same step. For
    `is_normalized`, see `normalization`.
    """

    bugs: Bugs = NO_BUGS
    configuration: Configuration = DEFAULT
    watched: Mapping[str, str] = field(default_factory=lambda: WATCHED)
    lag: int = 8
    choices: int = 1
    crashes: bool = False
    breaks: bool = False
    lost_answers: bool = False
    ticks: bool = True
    is_normalized: bool = False
    waits: bool = True

    @property
    def paths(self) -> tuple[str, ...]:
        return tuple(self.watched.values())

    def initial(self) -> Hashable:
        return STOPPED

    def events(self, state: Scheduling | str) -> Iterator[Event]:
        if not isinstance(state, Scheduling):
            yield Event(START)
            return
        yield from generate_deliveries(state.pending)
        if state.scheduler.queue.active or state.scheduler.queue.backoff:
            yield from (Event("schedule", choice) for choice in range(self.choices))
        if state.calls:
            yield Event("request")
            if self.lost_answers:
                yield Event("request without an answer", costs="lost answers")
        if self.ticks:
            yield Event("tick")
        if self.crashes:
            yield Event("crash", costs="crashes")
        if self.breaks:
            yield from (Event(BREAK, watch, "breaks") for watch in range(len(state.pending)))

    def do(self, state: Scheduling | str, event: Event) -> Work:
        if event.name == "crash":
            return Done(STOPPED)
        if event.name == START:
            return (yield from self._start())
        assert isinstance(state, Scheduling)
        scheduler = Scheduler.restore(state.scheduler, api.START, self.configuration, self.bugs)
        calls = state.calls
        pending = state.pending
        argument = event.argument
        now = api.START
        match event.name:
            case "see":
                assert isinstance(argument, int)
                first, *rest = pending[argument]
                kind, value = decode_watch_event(first)
                new_calls = scheduler.observe([*self.watched][argument], value, now, is_deleted=kind == "DELETED")
                pending = replace_pending(pending, argument, tuple(rest))
            case "watch breaks":
                assert isinstance(argument, int)
                watch = yield from open_watch(self.paths[argument], NEWEST_STATE, 0, now)
                new_calls = scheduler.replace(
                    [*self.watched][argument], [decode_watch_event(listed).object for listed in watch.first], now
                )
                pending = replace_pending(pending, argument, watch.later)
            case "schedule":
                cycle_calls = scheduler.schedule(now, lambda best: sorted(best)[min(int(str(argument)), len(best) - 1)])
                if cycle_calls is None:
                    return None
                new_calls = cycle_calls
            case "tick":
                now += TICK_S
                new_calls = scheduler.tick(now)
            case _:
                (number, sent), *others = calls
                got: Got = yield Call(API, sent, is_write=sent.method != "GET")
                response = Response(got.code, got.body) if event.name == "request" else None
                calls = tuple(others)
                new_calls = scheduler.receive(number, response, now)
        while new_calls and not self.waits:
            number, request = new_calls.pop(0)
            got = yield Call(API, Sent.from_request(request), is_write=request.method != "GET")
            new_calls += scheduler.receive(number, Response(got.code, got.body), now)
        after = Scheduling(_canonicalize(scheduler.export(now)), (*calls, *_freeze_calls(new_calls)), pending)
        return None if after == state else Done(after)

    def observe(self, state: Scheduling | str, change: Seen, *, can_wait: bool = True) -> Hashable | None:
        if not isinstance(state, Scheduling):
            return state
        return enqueue_event(state, self.paths, change, self.lag if can_wait else None, is_normalized=self.is_normalized)

    def _start(self) -> Work:
        scheduler = Scheduler(self.configuration, self.bugs)
        pending = []
        calls: list[SchedulerCall] = []
        for kind, path in self.watched.items():
            watch = yield from open_watch(path, NEWEST_STATE, 0, api.START)
            calls += scheduler.replace(kind, [decode_watch_event(listed).object for listed in watch.first], api.START)
            pending.append(watch.later)
        return Done(Scheduling(_canonicalize(scheduler.export(api.START)), tuple(_freeze_calls(calls)), tuple(pending)))


def _freeze_calls(calls: list[SchedulerCall]) -> Iterator[tuple[int, Sent]]:
    return ((number, Sent.from_request(request)) for number, request in calls)


def _canonicalize(state: SchedulerState) -> SchedulerState:
    """Drop from a state how long and how often pods have waited, which cannot matter in a model without a clock."""

    def reset_history(queued: QueuedPod) -> QueuedPod:
        return queued._replace(since=0, rejections=min(queued.rejections, 1), errors=min(queued.errors, 1))

    queues = [tuple([reset_history(pod) for pod in queue]) for queue in state.queue]
    return state._replace(queue=type(state.queue)(*queues))
