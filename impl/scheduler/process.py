"""The scheduler beside an API server."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.watch import Event
from kubeproof.impl.client.events import EventRecorder, Notice
from kubeproof.impl.client.informer import Informer
from kubeproof.impl.client.process import Handle, Requests, Unrest, answered, named, sender
from kubeproof.impl.client.requests import Object
from kubeproof.impl.scheduler.bugs import AS_RELEASED, Bugs
from kubeproof.impl.scheduler.configuration import DEFAULT, Configuration
from kubeproof.impl.scheduler.framework.plugin import Choose
from kubeproof.impl.scheduler.scheduler import Call, Scheduler

WATCHED = {
    "/api/v1": ("nodes", "namespaces", "services", "replicationcontrollers", "persistentvolumes", "persistentvolumeclaims"),
    "/apis/apps/v1": ("replicasets", "statefulsets"),
    "/apis/policy/v1": ("poddisruptionbudgets",),
    "/apis/storage.k8s.io/v1": ("storageclasses", "csinodes", "csidrivers", "csistoragecapacities", "volumeattachments"),
}
"""What plugins read, besides pods."""
PODS = "/api/v1/pods?fieldSelector=status.phase!=Succeeded,status.phase!=Failed"
SILENT_ATTEMPTS_MAX = 100
"""A scheduler spins if it makes so many attempts for each of its pods in a row, and none of them leads to a request."""
FAILED_EVICTIONS_MAX = 5
"""The release repeats a failed preemption without a pause, as fast as its requests are answered. Here, requests may take no time.
So after this many errors in one turn, further ones are received in the next turn, and other pods are scheduled meanwhile."""


class SchedulerProcess:
    """Takes the events of all watches before it schedules, and waits for each response."""

    user_agent = "kube-scheduler"

    def __init__(
        self,
        choose: Choose,
        handle: Handle,
        notify: Callable[[], None],
        configuration: Configuration = DEFAULT,
        bugs: Bugs = AS_RELEASED,
    ) -> None:
        self.scheduler, self._choose = Scheduler(configuration, bugs, self._record), choose
        self._events, self._reports = EventRecorder("default-scheduler", "default-scheduler-kubeproof"), deque[Request]()
        self._handle, self._is_concurrent = handle, configuration.is_concurrent
        paths = {name: f"{group}/{name}" for group, names in WATCHED.items() for name in names} | {"pods": PODS}
        self._informers = {resource: Informer(path, sender(handle, self.user_agent), notify) for resource, path in paths.items()}
        self._calls: deque[Call] = deque()
        self._delayed: list[tuple[int, Response]] = []

    def update(self, now: float) -> bool:
        """Take the events of all watches. Returns whether there were any."""
        has_changed = False
        for resource, informer in self._informers.items():
            events, is_new_beginning, _ = informer.take()
            has_changed |= is_new_beginning or bool(events)
            if is_new_beginning:
                self._calls += self.scheduler.replace(resource, _remaining(events), now)
            else:
                for event in events:
                    is_deleted = event.type == "DELETED"
                    self._calls += self.scheduler.observe(resource, event.object, now, is_deleted=is_deleted)
        return has_changed

    def work(self, now: float) -> Requests:
        """Schedule pods until none is due. Raises Unrest."""
        if not all(each.has_begun for each in self._informers.values()):
            return
        self._reports += self._events.finish(now)
        while self._delayed:
            self._calls += self.scheduler.receive(*self._delayed.pop(0), now)
        calls: list[Call] | None = self.scheduler.tick(now)
        silent = 0
        failed_evictions = 0
        while calls is not None:
            self._calls += calls
            silent = 0 if self._calls else silent + 1
            if silent > SILENT_ATTEMPTS_MAX * (self.scheduler.count_pods() + 1):
                raise Unrest(f"{self.user_agent} attempts to schedule the same pods again and again, without a pause")
            while self._calls:
                number, request = self._calls.popleft()
                response = yield named(request, self.user_agent)
                if self._is_concurrent:
                    self.update(now)
                if response and response.code >= 400 and self.scheduler.is_evicting(number):
                    failed_evictions += 1
                    if failed_evictions > FAILED_EVICTIONS_MAX:
                        self._delayed.append((number, response))
                        continue
                self._calls += self.scheduler.receive(number, response, now)
            while self._reports:
                yield named(self._reports.popleft(), self.user_agent)
            calls = self.scheduler.schedule(now, self._choose)

    def sync(self, now: float) -> Iterator[None]:
        """Schedule pods until none is due, with an API server that answers at once. Yields after each request."""
        return answered(self.work(now), self._handle)

    def next_time(self) -> float | None:
        """The scheduler looks at the time by itself, each second."""
        return None

    def _record(self, notice: Notice, note: str, now: float) -> None:
        if request := self._events.record(notice, note, now):
            self._reports.append(request)


def _remaining(events: Iterable[Event]) -> Iterable[Object]:
    """The objects that are there after all events."""
    objects: dict[tuple[str, str], Object] = {}
    for event in events:
        metadata = event.object["metadata"]
        key = metadata.get("namespace", ""), metadata["name"]
        objects.pop(key, None)
        if event.type != "DELETED":
            objects[key] = event.object
    return objects.values()
