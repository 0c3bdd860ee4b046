"""The scheduling queue: pods that wait for a node (kubernetes, pkg/scheduler/backend/queue).

A pod is in one of four places:

- `active`: it is the next one, or others of a higher priority are.
- `backoff`: it was rejected and is worth another attempt, after a pause that doubles each time. If nothing is active, the pause
  is cut short.
- `failed`: the same after an error. This pause is never cut short.
- `rejected`: nothing has happened that could help, or a PreEnqueue plugin holds the pod back.
"""

from collections.abc import Callable, Iterable
from math import floor
from typing import Any, NamedTuple

from kubeproof.impl.scheduler.framework import Change, PodInfo
from kubeproof.impl.scheduler.framework.infos import Key
from kubeproof.impl.scheduler.heap import Heap

REJECTED_MAX_S = 300
"""After this time a rejected pod is retried in any case, which covers the changes that hints miss."""


class QueuedPod(NamedTuple):
    """A pod with the history of its attempts."""

    pod: PodInfo
    since: float
    """When it was put into the queue, in seconds."""
    number: int
    """Its position in the order in which pods were queued, which breaks ties between equal priorities."""
    rejections: int = 0
    errors: int = 0
    """The number of errors since the last rejection."""
    rejected_by: frozenset[str] = frozenset()
    """The plugins that have rejected it, or hold it back."""


class Hooks(NamedTuple):
    """The decisions that plugins make for the queue."""

    order: Callable[[QueuedPod], Any]
    """Returns a pod's sort key; the lowest is scheduled first."""
    gate: Callable[[PodInfo], str]
    """Returns the name of the plugin that holds a pod back, or ""."""
    hint: Callable[[QueuedPod, Change], bool]
    """Returns whether a change may help a rejected pod."""


class QueueState(NamedTuple):
    """The pods of each place. Times are relative to the export, and numbers begin at 0."""

    active: tuple[QueuedPod, ...] = ()
    backoff: tuple[QueuedPod, ...] = ()
    failed: tuple[QueuedPod, ...] = ()
    rejected: tuple[QueuedPod, ...] = ()


class SchedulingQueue:
    """Keeps each waiting pod in exactly one of the four places. All times are in seconds."""

    def __init__(self, hooks: Hooks, initial_backoff_s: float = 1, max_backoff_s: float = 10) -> None:
        self._hooks, self._initial_backoff_s, self._max_backoff_s = hooks, initial_backoff_s, max_backoff_s
        self._active: Heap[Key, QueuedPod] = Heap(hooks.order)
        self._backoff: Heap[Key, QueuedPod] = Heap(lambda each: (self._backoff_end(each), hooks.order(each)))
        self._failed: Heap[Key, QueuedPod] = Heap(lambda each: (self._backoff_end(each), each.number))
        self._rejected: dict[Key, QueuedPod] = {}
        self._count = 0

    def add(self, pod: PodInfo, now: float) -> None:
        """Add a new pod."""
        self._activate(QueuedPod(pod, now, self._next_number()))

    def update(self, old: PodInfo, new: PodInfo, now: float) -> None:
        """Replace a pod by its new state, which may make it worth another attempt."""
        for heap in (self._active, self._backoff, self._failed):
            if queued := heap.get(new.key):
                heap.put(new.key, queued._replace(pod=new))
                return
        if queued := self._rejected.get(new.key):
            self._rejected[new.key] = queued._replace(pod=new)
            self._retry_if_helped([self._rejected[new.key]], Change("pods", old, new), now)
        else:
            self.add(new, now)

    def delete(self, pod: PodInfo) -> None:
        """Remove a pod, if it is there."""
        for heap in (self._active, self._backoff, self._failed):
            heap.take(pod.key)
        self._rejected.pop(pod.key, None)

    def pop(self) -> QueuedPod | None:
        """Remove and return the next pod, or None. Its time and number are cleared, since they no longer matter."""
        for heap in (self._active, self._backoff):
            if queued := heap.head():
                heap.take(queued.pod.key)
                return queued._replace(since=0, number=0)
        return None

    def put_back(self, queued: QueuedPod, rejected_by: Iterable[str], changes: Iterable[Change], now: float) -> None:
        """Return a pod that was taken and got no node. Without a plugin that has rejected it, there was an error.

        `changes` have happened since it was taken, and may help it.
        """
        plugins = frozenset(rejected_by)
        rejections, errors = (queued.rejections + 1, 0) if plugins else (queued.rejections, queued.errors + 1)
        queued = QueuedPod(queued.pod, now, self._next_number(), rejections, errors, plugins)
        if not plugins or any(self._hooks.hint(queued, change) for change in changes):
            self._retry(queued, now)
        else:
            self._rejected[queued.pod.key] = queued

    def retry_after(self, change: Change, now: float, priority_max: int | None = None) -> None:
        """Retry the rejected pods that a change may help, or only those up to a priority."""
        pods = [each for each in self._rejected.values() if priority_max is None or each.pod.priority <= priority_max]
        self._retry_if_helped(pods, change, now)

    def activate(self, pod: PodInfo) -> None:
        """Let a pod be tried without a pause."""
        queued = self._rejected.get(pod.key) or self._backoff.take(pod.key) or self._failed.take(pod.key)
        if queued:
            self._activate(queued)

    def flush(self, now: float) -> None:
        """Activate the pods whose pause has ended, and retry those that were rejected long ago."""
        for heap in (self._backoff, self._failed):
            while (queued := heap.head()) and not self._is_backing_off(queued, now):
                heap.take(queued.pod.key)
                self._active.put(queued.pod.key, queued)
        for queued in [each for each in self._rejected.values() if now - each.since > REJECTED_MAX_S]:
            self._retry(queued, now)

    def export(self, now: float) -> QueueState:
        """Return the whole state. Numbers become ranks and long waits are capped, which keeps the state space finite."""
        places = (self._active, self._backoff, self._failed, self._rejected.values())
        numbers = {number: rank for rank, number in enumerate(sorted([each.number for place in places for each in place]))}

        def shown(queued: QueuedPod) -> QueuedPod:
            return queued._replace(since=max(queued.since - now, -REJECTED_MAX_S - 1), number=numbers[queued.number])

        return QueueState(*[tuple(sorted(map(shown, place), key=lambda each: each.number)) for place in places])

    def restore(self, state: QueueState, now: float) -> None:
        """Fill an empty queue."""
        places = (self._active.put, self._backoff.put, self._failed.put, self._rejected.__setitem__)
        for put, pods in zip(places, state, strict=True):
            for queued in pods:
                put(queued.pod.key, queued._replace(since=queued.since + now))
                self._count += 1

    def _retry_if_helped(self, pods: Iterable[QueuedPod], change: Change, now: float) -> None:
        for queued in [each for each in pods if self._hooks.hint(each, change)]:
            self._retry(queued, now)

    def _retry(self, queued: QueuedPod, now: float) -> None:
        """Let a pod be tried when its pause has ended."""
        if not self._is_backing_off(queued, now):
            self._activate(queued)
        elif self._passes(queued):
            (self._backoff if queued.rejected_by else self._failed).put(queued.pod.key, queued)

    def _activate(self, queued: QueuedPod) -> None:
        if self._passes(queued):
            self._active.put(queued.pod.key, queued)

    def _passes(self, queued: QueuedPod) -> bool:
        """Return whether no PreEnqueue plugin holds a pod back. If one does, it is put in its place."""
        key, plugin = queued.pod.key, self._hooks.gate(queued.pod)
        if plugin:
            self._rejected[key] = queued._replace(rejected_by=queued.rejected_by | {plugin})
        else:
            self._rejected.pop(key, None)
        return not plugin

    def _is_backing_off(self, queued: QueuedPod, now: float) -> bool:
        """Return whether a pod's backoff continues. Backoffs expire together, at the next full second."""
        return (queued.rejections or queued.errors) > 0 and self._backoff_end(queued) >= floor(now)

    def _backoff_end(self, queued: QueuedPod) -> int:
        doublings = min((queued.errors or queued.rejections) - 1, 32)
        return floor(queued.since + min(self._initial_backoff_s * float(2**doublings), self._max_backoff_s))

    def _next_number(self) -> int:
        self._count += 1
        return self._count
