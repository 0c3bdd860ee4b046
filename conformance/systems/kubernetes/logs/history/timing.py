"""Works out which states may justify a write, given that requests take time.

The history gives each write one moment, and assumes that caches have it after the informer lag. That suffices for nearly all
writes. But before tallies.py believes that one breaks a rule, it asks here what the durations of requests leave open:

- A controller reads its cache once for a whole sync, and a slow webhook stretches that sync far beyond the lag.
- The pods of a node are evicted or collected in one sweep, which the rate limit stretches in the same way.
- A slow write may be stored only at its end, so caches get it later.
- A write without a resourceVersion is added at its start. While it is in flight, it may not have happened yet.

Apart from sweeps, only the requests for objects that the rule has read count, so nothing that happens elsewhere in the cluster
hides a violation.
"""

from collections.abc import Callable, Iterable
from math import inf

from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Request
from kubeproof.conformance.systems.kubernetes.objects.fields import controller, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import OF, Version, iter_version_chain
from kubeproof.conformance.systems.kubernetes.objects.sweeps import Sweeps
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, WORKLOADS, Write

SKEW_S = 0.1
"""Clocks that differ by more do not tell the order of writes without versions."""


class _Timed(Struct, gc=False):
    """The moment of a write in the history, the latest revision up to it, and its request."""

    time: float
    revision: int
    request: Request | None


class Timing:
    """Adds writes to a history, remembers their requests, and moves the window of the states that caches may have."""

    def __init__(self, history: History, spare_writes: int, name_process: Callable[[int], str] | None) -> None:
        self._name_process = name_process
        self._spare_writes = spare_writes
        self._history = history
        self._timed = {0: _Timed(-inf, 0, None)}
        """By the number of each state that the history has, the write that has led to it."""
        self._oldest = 0
        self._sweeps = Sweeps()
        self._decided = inf
        """When the sender of the latest request may have decided on it."""

    def add(self, write: Write, request: Request | None = None) -> Version:
        """Append a write to the history."""
        if request and self._name_process:
            write = write._replace(process=self._name_process(request.actor))
        version = self._history.add(write)
        revision = write.revision or self._timed[version.number - 1].revision
        self._timed[version.number] = _Timed(write.time, revision, request)
        if request:
            self._decided = self._sweeps.date_write(write.actor, write.kind, request.began, request.ended)
        return version

    def get_revision(self, number: int) -> int:
        """Return the latest revision in a state."""
        return self._timed[number].revision

    def get_request(self) -> Request | None:
        """Return the request of the latest write."""
        return self._timed[self._history.count].request

    def observe_until(self, time: float, lagging_max: float = inf) -> None:
        """Assume that all caches have the writes up to a time, and lack at most `lagging_max` writes."""
        history = self._history
        observed = history.observed
        while observed + 1 < history.count and (self._timed[observed + 1].time <= time or history.count - observed > lagging_max):
            observed += 1
        history.forget_until(-inf, history.count - observed + self._spare_writes)
        while self._oldest < history.observed:
            del self._timed[self._oldest]
            self._oldest += 1
        history.observed = history.read = observed
        history.has_lag = observed > 0

    def find_sync_start(self, write: Write, pause_s: float) -> float:
        """Return when the sync that has sent the latest write may have started.

        The requests of one sync follow each other within `pause_s`, and it ends with a write of the workload's status.
        """
        start = min(self._decided, write.time) if self.get_request() else write.time
        kind = WORKLOADS.get(write.actor)
        if kind is None:
            return start
        store = self._history.store
        owner = uid(write.value) if write.kind == kind else controller(write.value)
        workload = [store.latest[kind][key]] if (key := store.keys.get((kind, owner))) else []
        previous_end = max((own.began for own in self._list_requests(workload, write.actor) if own.began < start), default=-inf)
        if self._history.is_from_slow_sync(write):
            return previous_end
        pods = [store.latest["pods"][key] for key in store.index.get(("pods", OF, owner), ())]
        for own in sorted(self._list_requests(pods, write.actor), key=lambda own: -own.ended):
            if own.began > previous_end and own.ended > start - pause_s:
                start = min(start, own.began)
        return start

    def find_observed(self, objects: Iterable[Version], time: float) -> tuple[int, bool]:
        """Return the latest state up to which all writes of some objects had ended by a time, and whether it is still kept."""
        observed = self._history.observed
        for latest in objects:
            for version in iter_version_chain(latest):
                timed = self._timed.get(version.number)
                if timed and (timed.request.ended if timed.request else timed.time) > time:
                    observed = min(observed, version.number - 1)
        return max(observed, self._oldest), observed >= self._oldest and self._timed[self._oldest].time <= time

    def list_older_states(self) -> range:
        """Return the numbers of the kept states that all caches are assumed to have left behind, the latest first."""
        return range(self._history.observed - 1, self._oldest - 1, -1)

    def has_forgotten(self, objects: Iterable[Version]) -> bool:
        """Whether the state before a logged write of some objects has been discarded."""
        return any(each.number <= self._oldest and each.write.time for latest in objects for each in iter_version_chain(latest))

    def get_end(self, number: int) -> float:
        """Return when the write that has ended a state was made, or minus infinity if that was before the logs."""
        return self._timed[number + 1].time or -inf

    def find_in_flight(self, objects: Iterable[Version]) -> list[Version]:
        """Return the inferred writes of some objects that may have taken effect only after the latest write.

        Bindings are not among them, since the scheduler counts its own from their start.
        """
        history = self._history
        found = []
        for latest in objects:
            for version in iter_version_chain(latest):
                if version.write.revision or not self._oldest < version.number < history.count:
                    continue
                request = self._timed[version.number].request
                if request and request.ended > history.now and version.write.change != BINDS:
                    found.append(version)
        return found

    def collect_writers(self, objects: Iterable[Version], observed: int) -> set[int]:
        """Return the actors that have written some objects after a state."""
        numbers = [version.number for latest in objects for version in iter_version_chain(latest) if version.number > observed]
        return {timed.request.actor for number in numbers if (timed := self._timed.get(number)) and timed.request}

    def _list_requests(self, objects: Iterable[Version], actor: str) -> list[Request]:
        versions = [version for latest in objects for version in iter_version_chain(latest) if version.write.actor == actor]
        return [timed.request for version in versions if (timed := self._timed.get(version.number)) and timed.request]
