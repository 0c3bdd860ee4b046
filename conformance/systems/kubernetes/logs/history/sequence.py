"""Merges object versions and responses without a resourceVersion into one sequence of timed writes.

The rules about controllers need every write in order, with its sender. But the response to a binding, an eviction or a deletion
may have no resourceVersion. If a watch has delivered the resulting version, the response only supplies the sender. Otherwise
its timestamp decides where it goes among the versions. A request can wait long after its start, as for a webhook. So a removal
always goes after the creation of its own object, and before that of the next one of the name.

judge.py passes such responses on some seconds after the versions of the same time, so `Sequencer` buffers versions until then.
"""

from collections import deque
from collections.abc import Callable, Sequence
from heapq import heappop, heappush
from itertools import count
from math import inf, nextafter

from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import ADDED, REMOVED, Outcome, Request
from kubeproof.conformance.systems.kubernetes.logs.history.history import REMEMBERED, History, Version, is_first_step_of_deletion

RESPONSE_S = 10.0
"""The longest expected duration of a request, even of a deletecollection. The version from a slower one gets no sender."""


class _Waiting(Struct, gc=False):
    """A version with the request that has made it. The `calls` follow it."""

    version: Version
    request: Request | None
    time: float
    calls: list[Callable[[], object]] | None = None


class Sequencer:
    """Calls `add` with each version and its request, and `infer` with each response whose version no watch has.

    `now` is the time of the latest of these, or 0 if no log has times of writes.
    """

    def __init__(self, logs: History, add: Callable[[Version, Request | None], None], infer: Callable[[Outcome], None]) -> None:
        self.now = 0.0
        self._logs = logs
        self._add = add
        self._infer = infer
        self._waiting: deque[_Waiting] = deque()
        self.untimed: list[_Waiting] = []
        """The versions since the last one that a request has certainly made."""
        self._outcomes: list[tuple[float, int, Outcome]] = []
        """A heap, by the time at which each is next looked at."""
        self._numbers = count()
        self._by_name: dict[tuple[str, str], list[Outcome]] = {}
        self._uncreated: dict[str, list[Outcome]] = {}
        """By the UID of each object whose creation is still buffered, the responses about it that wait for that."""
        self._responded = 0.0
        """The time until which all responses were taken."""
        self._previous = self._revision = 0
        """The revisions of the two versions between which responses are being placed."""

    def pass_write(self, request: Request) -> None:
        """Advance the time by a request that has certainly made the next version, and release old enough versions."""
        # A patch that changes nothing returns an old version, and a watch has no times. This request bounds both.
        while self.untimed:
            waiting = self.untimed.pop()
            if waiting.time > request.ended:
                waiting.time = request.began
        until = self._responded - RESPONSE_S
        clocks = self._logs.clocks
        self._responded = clocks.now - CLOCKS_DIFFER_S - clocks.shown_s
        while self._waiting and self._waiting[0].time <= until:
            self._add_next()

    def take_version(self, version: Version) -> None:
        """Take the next version."""
        request = version.write
        before = version.before
        if request is not None and not request.sender:
            request = None
        if request is not None and request.verb == "delete" and before is not None and is_first_step_of_deletion(before):
            self._note_first_step(before, request)
        if request is not None:
            for earlier in reversed(self._waiting):
                if earlier.time <= request.ended:
                    break
                earlier.time = request.began  # It has taken effect before this one.
        self._waiting.append(_Waiting(version, request, request.began if request else inf))
        if version.change == ADDED and request is not None and version.life.uid:
            self._uncreated.setdefault(version.life.uid, [])
        if request is None or not request.is_new:
            self.untimed.append(self._waiting[-1])
        if len(self._waiting) > REMEMBERED:
            self._add_next()
            if len(self.untimed) > 2 * REMEMBERED:
                del self.untimed[:REMEMBERED]

    def take_outcome(self, outcome: Outcome) -> None:
        """Take the next response. Others may react to a write before that is logged, so it counts from its request's start."""
        heappush(self._outcomes, (outcome.request.began, next(self._numbers), outcome))
        self._by_name.setdefault((outcome.resource, outcome.name), []).append(outcome)

    def defer(self, call: Callable[[], object]) -> None:
        """Call a function when the versions that were taken so far are added."""
        if not self._waiting:
            call()
        elif self._waiting[-1].calls is None:
            self._waiting[-1].calls = [call]
        else:
            self._waiting[-1].calls.append(call)

    def finish(self) -> None:
        """Release everything that is still buffered."""
        while self._waiting:
            self._add_next()
        self._infer_until(inf)

    def find_outcomes(self, resource: str, name: str) -> Sequence[Outcome]:
        """Return the responses about an object whose versions may still come."""
        return self._by_name.get((resource, name), ())

    def _note_first_step(self, version: Version, request: Request) -> None:
        """Attribute a buffered version to the deletion whose first step it is."""
        for waiting in reversed(self._waiting):
            if waiting.version is version:
                waiting.request = request
            if waiting.version.at <= version.at:
                return

    def _add_next(self) -> None:
        waiting = self._waiting.popleft()
        version = waiting.version
        time = waiting.time
        self._previous = self._revision or version.at
        self._revision = version.at
        if waiting.request is None:
            outcomes = self.find_outcomes(version.life.resource, version.life.name)
            time = min([time, *[outcome.request.began for outcome in outcomes if outcome.ended >= self.now]])
        elif version.change == ADDED and (removal := self._find_former_removal(version)):
            time = max(time, nextafter(removal.request.began, inf))
        if time < inf:
            if self._outcomes and self._outcomes[0][0] < time:
                self._infer_until(time)
            if time > self.now:
                self.now = time
        self._add(version, waiting.request)
        for call in waiting.calls or ():
            call()
        for outcome in self._uncreated.pop(version.life.uid, ()):
            heappush(self._outcomes, (outcome.request.began, next(self._numbers), outcome))

    def _find_former_removal(self, created: Version) -> Outcome | None:
        """Return the waiting response to the removal of the previous object of a name."""
        if created.before is None:
            return None
        outcomes = self.find_outcomes(created.life.resource, created.life.name)
        return next((each for each in outcomes if each.result == REMOVED and each.uid == created.before.life.uid), None)

    def _infer_until(self, time: float) -> None:
        while self._outcomes and self._outcomes[0][0] < time:
            due, number, outcome = heappop(self._outcomes)
            if outcome.uid in self._uncreated:
                self._uncreated[outcome.uid].append(outcome)
                continue
            if due == outcome.request.began:
                if self._logs.coverage.covers(outcome.resource, outcome.name, self._previous - 1, self._revision + 1):
                    heappush(self._outcomes, (outcome.ended + CLOCKS_DIFFER_S, number, outcome))  # its version comes until then
                    continue
                self.now = max(self.now, due)
                self._infer(outcome)
            of_object = self._by_name[outcome.resource, outcome.name]
            of_object.remove(outcome)
            if not of_object:
                del self._by_name[outcome.resource, outcome.name]
