"""The base class of the rules on logs, with the list of hooks that judge.py calls while it replays the history.

To add a rule, subclass `Rule`, define the hooks that it needs, and list it in __init__.py and its property in
facts/properties.py. A rule calls `self.checked(id)` whenever it makes a comparison that could fail, and `self.violated(id,
object, reason, *lines)` when one does. A property that was never `checked` is not reported as holding.
"""

from collections.abc import Callable, Hashable
from heapq import heappop, heappush
from itertools import count
from typing import ClassVar, NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import ETCD, LIST, WATCH, Exchange, Request, Sighting
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import Findings
from kubeproof.conformance.systems.kubernetes.logs.facts.order import ExternalSorter
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import Processes
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Audited
from kubeproof.conformance.systems.kubernetes.logs.facts.tenures import Tenure, Unfenced
from kubeproof.conformance.systems.kubernetes.logs.history.history import History


class Agenda:
    """A queue of deferred checks, each due when the replay has passed the end of a request. `next` is the earliest such time."""

    def __init__(self) -> None:
        self.next = float("inf")
        self._waiting: list[tuple[float, int, Callable[[], None]]] = []
        self._numbers = count()

    def run_after(self, request: Request, check: Callable[[], None]) -> None:
        """Schedule a check for when the replay has passed the end of a request."""
        heappush(self._waiting, (request.ended, next(self._numbers), check))
        self.next = self._waiting[0][0]

    def run_until(self, time: float) -> None:
        """Run the checks of the requests that ended before a time."""
        while self._waiting and self._waiting[0][0] < time:
            _, _, check = heappop(self._waiting)
            check()
        self.next = self._waiting[0][0] if self._waiting else float("inf")


class Shared(NamedTuple):
    """The state that all rules share."""

    history: History
    findings: Findings
    processes: Processes
    agenda: Agenda
    tenures: list[Tenure]
    unfenced: dict[Hashable, Unfenced]
    audited: Audited
    exchanges: ExternalSorter[Exchange]


class Rule:
    """A check of the history. It defines any of these hooks, which judge.py finds by name.

    - `streamed(stream, type, event)`: each event of a watch, in the order of that watch.
    - `renewed(renewals)`: the updates of Leases by electors, before all hooks below.
    - `sighted_again(version, sighting)`: a further line with a known version.
    - `shared(version, sighting)`: a line that gives another object the same revision.
    - `compared(sighting, request)`: a response that was compared with its request, or that is a Scale.
    - `overtaken(request, later)`: a response with a version that is not below that of a write which started after it.
    - `changed(version, known)`: each version, in ascending order, with the last one of that object that has content.
    - `retired(life)`: an object that may be deleted.
    - `listed(listing)`: a list, when the history is at its revision.
    - `responded(outcome, window)`: a response without a version, when the history has passed it.
    - `end()`: after all facts.

    If `resources` is not empty, `changed` and `responded` get only these resources.
    """

    resources: ClassVar[tuple[str, ...]] = ()
    on_heartbeat: ClassVar[str] = "changed"
    """The name of the method for the versions that heartbeats.py takes. It is empty if `changed` would find nothing in them."""

    def __init__(self, shared: Shared) -> None:
        self.history, self.findings, self.processes, self.agenda, self.tenures, self.unfenced, self.audited, _ = shared
        self.clocks = self.history.clocks
        self.checked = self.findings.count
        self.violated = self.findings.report_violation

    @property
    def applies(self) -> bool:
        """Whether the logs, once they are read, have anything that this rule needs."""
        return True


def choose_violated_property(*sightings: Sighting) -> str:
    """Return the property that is violated if sightings of one version disagree. A list or a watch is blamed before the store."""
    sources = {sighting.source for sighting in sightings}
    if LIST in sources:
        return "list_consistent"
    if sources & {WATCH, ETCD}:
        return "watch_reliable"
    return "revision_unique"
