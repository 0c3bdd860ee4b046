"""What all rules have in common."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from heapq import heappop, heappush
from itertools import count
from typing import ClassVar, NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import ETCD, LIST, WATCH, Request, Sighting
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import Processes
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import Findings
from kubeproof.conformance.systems.kubernetes.logs.facts.tenures import Tenure, Unfenced
from kubeproof.conformance.systems.kubernetes.logs.history.history import History


class Agenda:
    """Checks that wait until the history has passed the end of a request. `next` is the earliest such time."""

    def __init__(self) -> None:
        self.next = float("inf")
        self._waiting: list[tuple[float, int, Callable[[], None]]] = []
        self._numbers = count()

    def after(self, request: Request, check: Callable[[], None]) -> None:
        """Put a check on the agenda."""
        heappush(self._waiting, (request.ended, next(self._numbers), check))
        self.next = self._waiting[0][0]

    def run_until(self, time: float) -> None:
        """Run the checks of the requests that ended before a time."""
        while self._waiting and self._waiting[0][0] < time:
            heappop(self._waiting)[2]()
        self.next = self._waiting[0][0] if self._waiting else float("inf")


class Shared(NamedTuple):
    """What rules read and add to."""

    history: History
    findings: Findings
    processes: Processes
    agenda: Agenda
    tenures: list[Tenure]
    unfenced: dict[Hashable, Unfenced]


class Rule:
    """A rule gets what it has methods for, about its `resources` or about all.

    - `streamed(stream, type, event)`: each event of a watch, in the order of that watch.
    - `renewed(renewals)`: the updates of Leases by electors, before all that follows.
    - `sighted_again(version, sighting)`: a further line with a version. `shared(version, sighting)`: one of another object.
    - `compared(sighting, request)`: a response that was compared with its request, or that is a Scale.
    - `overtaken(request, later)`: a response with a version that is not below that of a write which began after it.
    - `changed(version, known)`: each version, in ascending order, with the last one of that object that has content.
    - `retired(life)`: an object that may be gone.
    - `listed(listing)`: a list, when the history is at its revision.
    - `responded(outcome, window)`: a response without a version, when the history has passed it.
    - `end()`: after all facts.
    """

    resources: ClassVar[tuple[str, ...]] = ()
    on_heartbeat: ClassVar[str] = "changed"
    """The name of the method for the versions that heartbeats.py takes. It is empty if `changed` would find nothing in them."""

    def __init__(self, shared: Shared) -> None:
        self.history, self.findings, self.processes, self.agenda, self.tenures, self.unfenced = shared
        self.clocks = self.history.clocks
        self.checked, self.violated = self.findings.checked.add, self.findings.violated

    @property
    def applies(self) -> bool:
        """Whether the logs, once they are read, have anything that this rule needs."""
        return True


def property_of(*sightings: Sighting) -> str:
    """The property that is violated if sightings of one version disagree: that of the source which only repeats the store."""
    sources = {each.source for each in sightings}
    return "list_consistent" if LIST in sources else "watch_reliable" if sources & {WATCH, ETCD} else "revision_unique"
