"""Runs the reference's controllers as a component of the model checker.

`Manager` stands for any process that consists of informers and work queues: kube-controller-manager, cloud-controller-manager
or a kubelet. Its steps are to start and list, to observe one watch event, to sync one key, to lose a watch, and to crash. Each
step restores the `Workers` of `impl/client` from an immutable state, runs them, and exports their state again.
"""

from collections import Counter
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
    decode_watch_event,
    enqueue_event,
    generate_deliveries,
    open_watch,
    replace_pending,
)
from kubeproof.conformance.systems.kubernetes.model.normalization import age_versions
from kubeproof.conformance.systems.kubernetes.model.programs import API, CLOCK, Call, Done, Program, Work
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.bugs import NO_BUGS, Bugs
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.informer import News, after_a_break, at_the_start
from kubeproof.impl.client.process import Requests, Unrest
from kubeproof.impl.client.requests import Resource
from kubeproof.impl.client.workers import Workers, WorkersState
from kubeproof.impl.release import DEFAULT_RELEASE, Release

SHORT_S = 1
"""A requeue delay below this many seconds may expire at any moment, even in a model without a clock."""


class Managing(NamedTuple):
    """The state of a manager: its workers (None while it is stopped), its pending watch events, and its machine or cloud."""

    workers: WorkersState | None
    pending: Pending = ()
    outside: Hashable = None


class Outside:
    """The adapter for external state, such as a machine or a cloud, which survives a crash. This base class has no state."""

    def initial(self) -> Hashable:
        """Return the initial state."""
        return None

    def restore(self, state: Any) -> Any:
        """Build the mutable object that the controllers act on."""
        return state

    def export(self, thing: Any) -> Hashable:
        """Return the immutable state of that object after a step."""
        return thing  # type: ignore[no-any-return]


NOTHING = Outside()


@dataclass(frozen=True)
class Manager(Program):
    """A process with controllers.

    - `servers` are the API servers to which it may connect, and `lag` bounds the pending events of each watch.
    - `crashes` and `breaks` enable crashes and broken watches, each within its budget.
    - With `has_clock`, a requeued key waits for its time. Otherwise that time may come whenever no other key is due.
    - For `is_normalized`, see `normalization`.
    - `outside` is part of its own state, unless `kept_by` names a component that holds it for several managers.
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
    release: Release = DEFAULT_RELEASE

    def initial(self) -> Managing:
        return Managing(None, outside=self.outside.initial())

    @property
    def paths(self) -> tuple[str, ...]:
        return tuple(self.watched)

    @property
    def controller_names(self) -> list[str]:
        """The names of its controllers."""
        return [controller.name for controller in self._build_controllers(self.initial())]

    @cached_property
    def watched(self) -> dict[str, Resource]:
        """The paths that it watches, with their collections."""
        watches = [watch for controller in self._build_controllers(self.initial()) for watch in controller.watches]
        return {watch.resource.everywhere + (f"?{watch.selector}" if watch.selector else ""): watch.resource for watch in watches}

    def events(self, state: Managing) -> Iterator[Event]:
        if state.workers is None:
            yield from (Event(START, server) for server in self.servers)
            return
        yield from generate_deliveries(state.pending)
        for index, worker in enumerate(state.workers.workers):
            waiting = [key for key, wait_s in worker.queue.waiting if self.has_clock or wait_s < SHORT_S or not worker.queue.due]
            for key in dict.fromkeys((*worker.queue.due, *sorted(waiting, key=repr))):
                yield Event("sync", (index, key))
        if self.crashes:
            yield Event("crash", costs="crashes")
        if self.breaks:
            yield from (Event(BREAK, (index, server), "breaks") for index in range(len(state.pending)) for server in self.servers)

    def do(self, state: Managing, event: Event) -> Work:
        if event.name == "crash":
            return Done(Managing(None, outside=state.outside))
        now = api.START
        if self.has_clock:
            now += yield Call(CLOCK, None)
        argument: Any = event.argument
        if event.name == START:
            return (yield from self._start(state, argument, now))
        if event.name == SEE:
            first, *rest = state.pending[argument]
            if first.type == "ERROR":
                return (yield from self._relist(state, argument, 0, now))
            version = FIRST_VERSION - len(rest) if self.is_normalized else first.version
            return self._deliver(state, argument, News([decode_watch_event(first)], version=version), tuple(rest))
        if event.name == BREAK:
            watch, server = argument
            return (yield from self._relist(state, watch, server, now))
        worker, key = argument
        return (yield from self._sync(state, worker, key, now))

    def observe(self, state: Managing, change: Seen, *, can_wait: bool = True) -> Hashable | None:
        if state.workers is None:
            return state
        if self.is_normalized:
            state = state._replace(workers=age_versions(state.workers, self.watched[change.path]))
        return enqueue_event(state, self.paths, change, self.lag if can_wait else None, is_normalized=self.is_normalized)

    def _get_watch_version(self, new: Opened) -> int:
        """Return the version up to which a new watch has delivered everything."""
        return FIRST_VERSION - len(new.later) if self.is_normalized else new.version

    def _build_controllers(self, state: Managing) -> Sequence[Controller]:
        return self.controllers(self.outside.restore(state.outside))

    def _start(self, state: Managing, server: int, now: float) -> Work:
        workers = Workers(self._build_controllers(state), self.bugs, release=self.release)
        pending = []
        for path, resource in self.watched.items():
            new = yield from open_watch(path, at_the_start(self.bugs), server, now)
            workers.observe(resource, News([*map(decode_watch_event, new.first)], True, self._get_watch_version(new)), now)
            pending.append(new.later)
        return Done(state._replace(workers=self._export_workers(workers), pending=tuple(pending)))

    def _relist(self, state: Managing, watch: int, server: int, now: float) -> Work:
        """Reopen a broken watch, and replace the cache with what it lists."""
        new = yield from open_watch(self.paths[watch], after_a_break(self.bugs), server, now)
        return self._deliver(
            state, watch, News([*map(decode_watch_event, new.first)], True, self._get_watch_version(new)), new.later
        )

    def _deliver(self, state: Managing, watch: int, news: News, later: tuple[Seen, ...]) -> Done:
        """Pass events to the informer of one watch. The `later` ones remain pending."""
        workers = self._restore_workers(state, self._build_controllers(state))
        workers.observe([*self.watched.values()][watch], news, api.START)
        return Done(state._replace(workers=self._export_workers(workers), pending=replace_pending(state.pending, watch, later)))

    def _sync(self, state: Managing, number: int, key: Hashable, now: float) -> Work:
        outside = self.outside.restore((yield Call(self.kept_by, None)) if self.kept_by else state.outside)
        workers = self._restore_workers(state, self.controllers(outside))
        due_at = next(due_at for worker, queued_key, due_at in workers.tasks() if (worker, queued_key) == (number, key))
        if due_at is not None and due_at > now:
            if self.has_clock and due_at > now + SHORT_S:
                return None
            now = now if due_at < now + SHORT_S else due_at
        yield from forward_requests(workers.work_on(number, key, now, self.agent), now)
        after = self.outside.export(outside)
        if self.kept_by:
            yield Call(self.kept_by, after)
            after = state.outside
        return Done(state._replace(workers=self._export_workers(workers), outside=after))

    def _restore_workers(self, state: Managing, controllers: Sequence[Controller]) -> Workers:
        assert state.workers is not None
        workers = Workers(controllers, self.bugs, release=self.release)
        workers.restore(state.workers, api.START)
        return workers

    def _export_workers(self, workers: Workers) -> WorkersState:
        """Return the workers' canonical state. It omits the order of due keys, failure counts, and writes already observed."""
        state = workers.export(api.START)
        canonical = []
        for worker in state.workers:
            short = [key for key, wait_s in worker.queue.waiting if wait_s < SHORT_S]
            due = tuple(sorted({*worker.queue.due, *short}, key=repr))
            waiting = frozenset([(key, wait_s) for key, wait_s in worker.queue.waiting if key not in due])
            awaited = [
                (key, tuple([write for write in writes if not workers.has_seen(write, api.START)]))
                for key, writes in worker.written
            ]
            written = frozenset([(key, writes) for key, writes in awaited if writes])
            queue = worker.queue._replace(due=due, waiting=waiting, failures=frozenset())
            canonical.append(worker._replace(queue=queue, written=written))
        return state._replace(workers=tuple(canonical))


REPETITIONS_MAX = 30
"""A step spins if it sends the same request more often. These clusters are tiny, and the explorer rejects a long step."""


def forward_requests(work: Requests, now: float) -> Work:
    """Forward each request of a component to the API server, and pass the response back. Raises Unrest."""
    response: Response | None = None
    repetitions = Counter[Sent]()
    while True:
        try:
            request = next(work) if response is None else work.send(response)
        except StopIteration:
            return None
        repetitions[sent := Sent.from_request(request, now=now)] += 1
        if repetitions[sent] > REPETITIONS_MAX:
            raise Unrest(f"a controller sends {request.method} {request.path} again and again in one sync")
        got: Got = yield Call(API, sent, is_write=request.method != "GET")
        response = Response(got.code, got.body)
