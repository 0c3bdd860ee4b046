"""The turns of a controller manager as immutable values, so that a search can interrupt one at any request.

In a *turn*, a process takes the events that have arrived, and reconciles each key that is due. A running generator cannot be
copied. But it is deterministic, so a `Turn` is its start and the responses so far. The turns form a tree, whose edges are
responses. The code runs again from the start only for a response that a turn has not had before.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

import msgspec

from kubeproof.conformance.designs.exploration.server import Exchange, Memo, Server
from kubeproof.conformance.designs.exploration.store import Change, Store, Version
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.watch import Event
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.informer import News
from kubeproof.impl.client.process import Requests
from kubeproof.impl.client.requests import Object, collection_of
from kubeproof.impl.client.view import View, ViewState, key_of
from kubeproof.impl.client.work_queue import QueueState
from kubeproof.impl.client.workers import Workers, WorkersState, WorkerState, Written
from kubeproof.impl.release import Release

USER_AGENT = "kube-controller-manager"
NO_EVENTS = Response(403, {"kind": "Status", "code": 403, "message": "Events are not stored"})
LISTED = 1
"""The version of each cache, which is below that of any object. So a write is awaited until `_forget_observed` removes it."""
SOON_S = 1.0
"""A retry or a batch that is due within this time belongs to the work that a step causes, and does not move the clock."""


@dataclass(eq=False)
class Process:
    """The whole memory of the controllers between two turns: caches, queues, timers and expectations. Times are absolute."""

    state: WorkersState

    @cached_property
    def timers(self) -> list[float]:
        """When each timer is due."""
        return [time for worker in self.state.workers for _, time in worker.queue.waiting]

    @cached_property
    def next_time(self) -> float | None:
        """When the earliest timer is due."""
        return min(self.timers, default=None)

    @cached_property
    def has_work(self) -> bool:
        """Whether a key is queued."""
        return any(worker.queue.due or worker.batches for worker in self.state.workers)


class Listing(NamedTuple):
    """A list of all objects of a kind, with which an informer starts, or starts again."""

    folder: str
    versions: tuple[Version, ...]


class Start(NamedTuple):
    """All that a turn depends on, except responses. A new leader has no `process` yet."""

    process: Process | None
    now: float
    arrived: tuple[Change | Listing, ...] = ()
    delayed: tuple[Change, ...] = ()
    """The writes that a lagging watch has not delivered."""
    hurries: bool = False
    """Whether the keys that are due soon are reconciled now."""


class _SharingView(View):
    """A cache that decodes and encodes each object only once, however often it is restored and exported."""

    def __init__(self, release: Release, objects: dict[str, Object]) -> None:
        super().__init__(release)
        self._shared = objects
        self._texts: dict[int, str] = {}

    def restore(self, state: ViewState) -> None:
        """Take the objects of a state."""
        for resource, entries in state:
            for key, text in entries:
                value = self._shared.get(text) or self._shared.setdefault(text, json.loads(text))
                self._texts[id(value)] = text
                self._objects.setdefault(resource, {})[key] = value

    def export(self) -> ViewState:
        """Return all objects as one hashable value."""
        return tuple(
            [
                (resource, tuple([(key, self._texts.get(id(objects[key])) or _encode(objects[key])) for key in sorted(objects)]))
                for resource, objects in sorted(self._objects.items())
                if objects
            ]
        )


def _encode(value: Object) -> str:
    return msgspec.json.encode(value, order="sorted").decode()


@dataclass(eq=False)
class Turn:
    """A turn that is about to send a request, or has ended with a process."""

    start: Start
    responses: tuple[Response, ...]
    next: Memo | Process
    running: tuple[Workers, Requests] | None
    """The generator that waits here, until the first response takes it along."""
    successors: dict[Exchange, Turn] = field(default_factory=dict)


class Turns:
    """Runs the turns of some controllers, each only once."""

    def __init__(self, controllers: Sequence[Controller], server: Server, release: Release) -> None:
        self._controllers = controllers
        self._server = server
        self._release = release
        self.watched = {each.resource.plural: each.resource for controller in controllers for each in controller.watches}
        """The collections, by their folders."""
        self._first: dict[Start, Turn] = {}
        self._processes: dict[WorkersState, Process] = {}
        self._objects: dict[str, Object] = {}

    @property
    def count(self) -> int:
        """The number of different turns that have started."""
        return len(self._first)

    def list_watched(self, store: Store) -> tuple[Listing, ...]:
        """Return what a new leader reads first."""
        return tuple([Listing(folder, (*store.list_versions(folder),)) for folder in self.watched])

    def begin(self, start: Start) -> Turn:
        """Return a turn before its first request."""
        turn = self._first.get(start)
        if turn is None:
            turn = self._first[start] = self._advance(start, (), self._launch(start))
        return turn

    def respond(self, turn: Turn, exchange: Exchange) -> Turn:
        """Return a turn after the response to its request."""
        after = turn.successors.get(exchange)
        if after is None:
            running = turn.running or self._repeat(turn)
            turn.running = None
            after = turn.successors[exchange] = self._advance(turn.start, (*turn.responses, exchange.response), running)
        return after

    def _advance(self, start: Start, responses: tuple[Response, ...], running: tuple[Workers, Requests]) -> Turn:
        workers, work = running
        if request := _resume(work, responses[-1] if responses else None):
            return Turn(start, responses, self._server.find_memo(request), running)
        state = workers.export(0)
        return Turn(start, responses, self._processes.setdefault(state, Process(state)), None)

    def _repeat(self, turn: Turn) -> tuple[Workers, Requests]:
        workers, work = self._launch(turn.start)
        for response in (None, *turn.responses):
            _resume(work, response)
        return workers, work

    def _launch(self, start: Start) -> tuple[Workers, Requests]:
        workers = Workers(self._controllers, release=self._release)
        workers.view = _SharingView(self._release, self._objects)
        if start.process:
            state = start.process.state
            workers.restore(state._replace(workers=tuple([_prepare(each, start) for each in state.workers])), 0)
        for arrival in start.arrived:
            if isinstance(arrival, Listing):
                events = [Event("ADDED", each.value) for each in arrival.versions if each.value]
                workers.observe(self.watched[arrival.folder], News(events, is_new_beginning=True, version=LISTED), start.now)
            else:
                workers.observe(self.watched[arrival.new.folder], News([_make_event(arrival)], version=LISTED), start.now)
        return workers, workers.work(start.now, USER_AGENT)


def _resume(work: Requests, response: Response | None) -> Request | None:
    """Return the next request of a turn, or None at its end. No step depends on its Events, so they are not stored."""
    try:
        request = next(work) if response is None else work.send(response)
        while request.method in ("POST", "PATCH") and collection_of(request.path)[0].plural == "events":
            request = work.send(NO_EVENTS)
    except StopIteration:
        return None
    return request


def _make_event(change: Change) -> Event:
    before = change.before
    if change.new.value:
        return Event("MODIFIED" if before else "ADDED", change.new.value)
    assert before is not None
    return Event("DELETED", before | {"metadata": before["metadata"] | {"resourceVersion": str(change.new.revision)}})


def _prepare(worker: WorkerState, start: Start) -> WorkerState:
    if worker.written:
        worker = _forget_observed(worker, start.delayed)
    if start.hurries:
        worker = worker._replace(queue=_hurry(worker.queue, start.now + SOON_S))
    return worker


def _forget_observed(worker: WorkerState, delayed: Sequence[Change]) -> WorkerState:
    """Keep only the expectations whose writes are delayed.

    A controller compares their versions with that of its whole cache. It cannot here, as each name has its own count.
    """

    def is_delayed(written: Written) -> bool:
        return any(
            change.new.folder == written.resource.plural
            and key_of(change.new.value or change.before or {}) == written.key
            and (written.uid or change.new.revision <= written.version)
            for change in delayed
        )

    awaited = [(key, tuple(filter(is_delayed, writes))) for key, writes in worker.written]
    return worker._replace(written=frozenset([(key, writes) for key, writes in awaited if writes]))


def _hurry(queue: QueueState, until: float) -> QueueState:
    soon = sorted([each for each in queue.waiting if each[1] <= until], key=lambda each: (each[1], repr(each[0])))
    return queue._replace(due=(*queue.due, *[key for key, _ in soon]), waiting=queue.waiting.difference(soon))
