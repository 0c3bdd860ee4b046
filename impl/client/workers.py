"""Controllers as a step machine: what they have seen and what they have to do. It has no watches of its own (manager.py).

The whole state can be exported as one hashable value, and restored.
"""

from collections.abc import Collection, Hashable, Iterable, Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.batches import Batches, BatchesState
from kubeproof.impl.client.bugs import NO_BUGS, Bugs
from kubeproof.impl.client.controller import Change, Controller, Enqueue, Failed, Keys, Next, Remember
from kubeproof.impl.client.informer import News
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.process import Requests, Unrest, named
from kubeproof.impl.client.reports import Recorder
from kubeproof.impl.client.requests import Object, Resource, collection_of
from kubeproof.impl.client.times import relative
from kubeproof.impl.client.view import Key, View, ViewState, key_of
from kubeproof.impl.client.work_queue import DELAY_MAX_S, QueueState, WorkQueue
from kubeproof.impl.release import DEFAULT_RELEASE, Release

REPETITIONS_MAX = 600
"""A step spins if it sends the same request more often. The longest burst of equal requests creates 500 pods."""


class Patience(NamedTuple):
    """How long controllers wait at most, in seconds."""

    own_writes_s: int = 300
    """For their own writes, with a bug."""
    retry_s: float = DELAY_MAX_S
    """Before they try again what has failed many times."""


PATIENCE = Patience()


class Written(NamedTuple):
    """A write that the view must show before the next step for the same key. `uid` is that of an object that is gone."""

    resource: Resource
    version: int
    key: Key
    time: float
    uid: str = ""
    is_counted: bool = False
    """Whether it is a creation for which that of another object can stand in."""


class WorkerState(NamedTuple):
    """What a controller has to do, and for each key its memory and the writes that it has not seen."""

    queue: QueueState
    memory: frozenset[tuple[Hashable, Hashable]]
    written: frozenset[tuple[Hashable, tuple[Written, ...]]]
    batches: BatchesState = ()


class WorkersState(NamedTuple):
    """The whole state. Times are relative to the export."""

    view: ViewState
    versions: tuple[tuple[Resource, int], ...]
    workers: tuple[WorkerState, ...]


class Workers:
    """Each controller works on its keys one after the other, with the view as it was at the last observation."""

    def __init__(
        self,
        controllers: Iterable[Controller],
        bugs: Bugs = NO_BUGS,
        patience: Patience = PATIENCE,
        release: Release = DEFAULT_RELEASE,
    ) -> None:
        self.view, self._bugs, self.patience = View(release), bugs, patience
        self._workers = [_Worker(each, self) for each in controllers]
        self._first = {worker.controller.name: worker for worker in reversed(self._workers)}
        self._working: _Worker | None = None
        self._versions: dict[Resource, int] = {}
        """Of the newest change that was seen of each collection."""
        self._listeners: dict[Resource, list[tuple[_Worker, Keys]]] = {}
        self._selected: set[Resource] = set()
        """Collections of which only a part is seen."""
        self._custom: Collection[Resource] = ()
        for worker in self._workers:
            for resource, keys, selector in worker.controller.watches:
                self._listeners.setdefault(resource, []).append((worker, keys))
                self._versions[resource] = 0
                if selector:
                    self._selected.add(resource)

    # ---- steps

    def observe(self, resource: Resource, news: News, now: float) -> None:
        """Take the news of a watch."""
        is_initial = not self.has_observed(resource)
        self._versions[resource] = max(self._versions[resource], news.version)
        for change in [*self._changes(resource, news, is_initial=is_initial)]:
            self._notify(change, now)

    def follow_definitions(self, now: float) -> Collection[Resource]:
        """Listen to the kinds that users have defined now, and return them. The objects of former ones count as deleted."""
        listeners: dict[Resource, list[tuple[_Worker, Keys]]] = {}
        for worker in self._workers:
            for resource, keys, _ in worker.controller.custom(self.view):
                if resource in self._custom or resource not in self._listeners:
                    listeners.setdefault(resource, []).append((worker, keys))
        for resource in self._custom:
            if resource not in listeners:
                self.observe(resource, News([], is_new_beginning=True), now)
                del self._listeners[resource], self._versions[resource]
        self._listeners |= listeners
        self._versions = dict.fromkeys(listeners, 0) | self._versions
        self._custom = listeners.keys()
        return self._custom

    def resync(self, now: float) -> None:
        """Work on all objects again, as if each had changed."""
        for resource in self._listeners:
            for value in self.view.all(resource):
                self._notify(Change(resource, value, value), now)

    def work(self, now: float, user_agent: str) -> Requests:
        """Run the step of each key that is due. Each request names the program and the controller that sends it."""
        for worker in self._workers:
            self._working = worker
            yield from worker.work(now, f"{user_agent}/{worker.controller.name}")

    @contextmanager
    def block(self) -> Iterator[None]:
        """Let only the others work while the present worker waits in the middle of a step. Its queue still gets keys."""
        workers, blocked = self._workers, self._working
        self._workers = [worker for worker in workers if worker is not blocked]
        try:
            yield
        finally:
            self._workers, self._working = workers, blocked

    def tasks(self) -> Iterator[tuple[int, Hashable, float | None]]:
        """The number of each controller that has something to do, the key, and the time unless it is due."""
        for number, worker in enumerate(self._workers):
            yield from [(number, *each) for each in worker.queue.times()]

    def work_on(self, number: int, key: Hashable, now: float, user_agent: str) -> Requests:
        """Run the step of a single controller for one of its keys, whatever else is due."""
        worker = self._workers[number]
        worker.queue.remove(key)
        return worker.work_on(key, now, f"{user_agent}/{worker.controller.name}")

    def has_due(self, now: float) -> bool:
        """Whether there is something to do."""
        return any(each.queue.has_due(now) or each.batches.remaining for each in self._workers)

    def next_time(self) -> float | None:
        """When there is something to do although nothing changes, or None."""
        return min((time for each in self._workers if (time := each.queue.next_time()) is not None), default=None)

    def timers(self) -> Iterator[tuple[str, float]]:
        """The name of each controller that has something to do although nothing changes, and when."""
        return ((each.controller.name, time) for each in self._workers if (time := each.queue.next_time()) is not None)

    # ---- state

    def export(self, now: float) -> WorkersState:
        """The whole state, between two steps."""
        versions = tuple(sorted(self._versions.items()))
        return WorkersState(self.view.export(), versions, tuple([each.export(now) for each in self._workers]))

    def states(self, now: float) -> Iterator[tuple[Controller, WorkerState]]:
        """Yield each controller with its part of the state, which omits the view."""
        return ((each.controller, each.export(now)) for each in self._workers)

    def restore(self, state: WorkersState, now: float) -> None:
        """Go on with a state of the same controllers."""
        self.view.restore(state.view)
        self._versions = dict(state.versions)
        for worker, each in zip(self._workers, state.workers, strict=True):
            worker.restore(each, now)

    # ---- for each controller

    def has_seen(self, written: Written, now: float) -> bool:
        """Whether the view has a write, so that the controller may go on."""
        if self._bugs.own_writes_not_awaited or (
            self._bugs.own_writes_awaited_briefly and now > written.time + self.patience.own_writes_s
        ):
            return True
        if written.uid:
            found = self.view.get(written.resource, written.key)
            return found is None or found["metadata"]["uid"] != written.uid
        return self._versions.get(written.resource, written.version) >= written.version

    def enqueue(self, name: str, key: Hashable) -> None:
        """Add a key to the queue of a controller's first worker."""
        self._first[name].queue.add(key)

    def sees_all(self, resource: Resource) -> bool:
        """Whether all objects of a collection are seen."""
        return resource in self._listeners and resource not in self._selected

    def has_observed(self, resource: Resource) -> bool:
        """Whether the view has got the first list of a collection."""
        return self._versions[resource] > 0

    def _notify(self, change: Change, now: float) -> None:
        for worker, keys in self._listeners[change.resource]:
            for key in keys(self.view, change):
                if worker.ignores(change, key):
                    continue
                if change.old is None:
                    worker.observe_creation(key, change)
                if delay_s := worker.controller.batching_s(change, key, now):
                    worker.queue.add_at(key, now + delay_s)
                else:
                    worker.queue.add(key)

    def _changes(self, resource: Resource, news: News, *, is_initial: bool) -> Iterator[Change]:
        """Bring the view up to date. An object that is missing after a new beginning was deleted in between."""
        if news.is_new_beginning:
            present = {key_of(each.object) for each in news.events if each.type != "DELETED"}
            for value in self.view.all(resource):
                if key_of(value) not in present:
                    yield Change(resource, self.view.put(resource, key_of(value), None), None)
        for event in news.events:
            new = None if event.type == "DELETED" else _trimmed(event.object)
            old = self.view.put(resource, key_of(event.object), new)
            yield Change(resource, event.object if new is None else old, new, is_initial)


class _Worker:
    """Runs the steps of one controller."""

    def __init__(self, controller: Controller, workers: Workers) -> None:
        self.controller, self.queue, self._workers = controller, WorkQueue(workers.patience.retry_s), workers
        self.batches = Batches()
        self._shares_reads = controller.shares_reads(workers.view.release)
        self._memory: dict[Hashable, Hashable] = {}
        self._written: dict[Hashable, list[Written]] = {}
        self._recorder = Recorder(controller.name)
        """It is no part of the exported state: no step depends on it."""
        for key in controller.starts:
            self.queue.add(key)

    def work(self, now: float, user_agent: str) -> Requests:
        """Run a step for each key that is due."""
        keys = self.queue.take(now)
        if self._shares_reads:
            yield from self.batches.work(keys, lambda key: self.work_on(key, now, user_agent))
            return
        for position, key in enumerate(keys):
            if position and self.controller.is_serial:
                self.queue.add(key)  # It stays ahead of the keys that the next events add.
                self.queue.add_at(key, now)  # If no event comes, a caller waits for the next timer.
            else:
                yield from self.work_on(key, now, user_agent)

    def work_on(self, key: Hashable, now: float, user_agent: str) -> Requests:
        """Run the step for a key, unless what the last one has written was not seen yet."""
        if all(self._workers.has_seen(each, now) for each in self._written.get(key, ())):
            self._written.pop(key, None)
            yield from self._step(key, now, user_agent)
        else:
            self.queue.add_failed(key, now)

    def ignores(self, change: Change, key: Hashable) -> bool:
        """Return whether a change does not queue a key to which it maps."""
        return self.controller.ignores(change, self._memory.get(key))

    def observe_creation(self, key: Hashable, change: Change) -> None:
        """Wait for one creation less if the key has a new pod that its last step has not created (CreationObserved)."""
        counted = [each for each in self._written.get(key, ()) if each.is_counted and each.resource == change.resource]
        if not counted or not controller_of(change.value) or change.value["metadata"].get("deletionTimestamp"):
            return
        if all(each.key != key_of(change.value) for each in counted):
            self._written[key].remove(counted[-1])

    def export(self, now: float) -> WorkerState:
        written = [
            (key, tuple([each._replace(time=relative(each.time, now)) for each in some])) for key, some in self._written.items()
        ]
        return WorkerState(self.queue.export(now), frozenset(self._memory.items()), frozenset(written), self.batches.export())

    def restore(self, state: WorkerState, now: float) -> None:
        self.queue, self._memory = WorkQueue.restore(state.queue, now), dict(state.memory)
        self.batches = Batches(state.batches)
        self._written = {key: [each._replace(time=each.time + now) for each in some] for key, some in state.written}

    def _step(self, key: Hashable, now: float, user_agent: str) -> Requests:
        work = self.controller.reconcile(self._workers.view, self._memory.get(key), key, now)
        response: Any = None
        repetitions: dict[Hashable, int] = {}
        try:
            while True:
                request = work.send(response)
                if isinstance(request, Request):
                    self._count(request, repetitions)
                    response = yield named(request, user_agent)
                    self._note(key, request, response, now)
                elif isinstance(request, Remember):
                    self._workers.view.put(*request)
                elif isinstance(request, Enqueue):
                    self._workers.enqueue(self.controller.name, request.key)
                else:
                    yield from self._recorder.record(request, now, user_agent)
        except StopIteration as end:
            self._end(key, end.value or Next(), now)
        except Failed:
            self.queue.add_failed(key, now, self.controller.retries)

    def _count(self, request: Request, repetitions: dict[Hashable, int]) -> None:
        """Count a request among the equal ones of its step. Raises Unrest if that step spins."""
        equal = request.method, request.url, request.body
        repetitions[equal] = repetitions.get(equal, 0) + 1
        if repetitions[equal] > REPETITIONS_MAX:
            raise Unrest(f"{self.controller.name} sends {request.method} {request.path} again and again in one sync")

    def _end(self, key: Hashable, after: Next, now: float) -> None:
        if after.memory is None:
            self._memory.pop(key, None)
        else:
            self._memory[key] = after.memory
        if after.has_failed:
            self.queue.add_failed(key, now, self.controller.retries)
        else:
            self.queue.forget_failures(key)
        if after.after_s is not None:
            self.queue.add_at(key, now + after.after_s)

    def _note(self, key: Hashable, request: Request, response: Response, now: float) -> None:
        """Note a successful write of an object that is watched."""
        if request.method == "GET" or response.code >= 300:
            return
        resource, namespace = collection_of(request.path)
        expects = self.controller.find_awaited(self._workers.view.release)
        if not self._workers.sees_all(resource) or (expects is not None and resource not in expects):
            return
        metadata = response.body.get("metadata") or {}
        if response.body["kind"] == "Status":
            details = response.body.get("details") or {}
            written = Written(resource, 0, Key(namespace, details.get("name", "")), now, details.get("uid", ""))
        elif "name" in metadata and "resourceVersion" in metadata:
            is_counted = request.method == "POST" and self.controller.counts_creations(self._workers.view.release)
            written = Written(resource, int(metadata["resourceVersion"]), key_of(response.body), now, is_counted=is_counted)
        else:
            return
        self._written.setdefault(key, []).append(written)
        if _removes_pod(request, response):
            self._written[key].append(written._replace(uid=metadata["uid"]))


def _removes_pod(request: Request, response: Response) -> bool:
    """Whether a patch has removed a pod with its last finalizer. The response then has the version before that patch."""
    if request.method != "PATCH" or response.body["kind"] != "Pod":
        return False
    metadata = response.body["metadata"]
    return metadata.get("deletionGracePeriodSeconds") == 0 and not metadata.get("finalizers")


def _trimmed(value: Object) -> Object:
    """An object without managedFields, which no controller reads. A server keeps them when they are not sent."""
    return value | {"metadata": {name: each for name, each in value["metadata"].items() if name != "managedFields"}}
