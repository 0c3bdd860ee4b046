"""Estimates where audit logs have every request, from the objects that change without one.

Nothing in an audit log says that lines are missing. But an update may have read a version that no logged request has made.
writes.py reports such gaps here, and logs/rules/controllers.py asks at the end whether a verdict may rest on the logs.

A lost line or two put only their namespaces in doubt. Gaps in more objects suggest that the log of an API server is missing,
and then any object may lack writes.
"""

from collections.abc import Iterable, Set
from dataclasses import dataclass, field
from math import inf

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Clocks
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Exchange
from kubeproof.conformance.systems.kubernetes.logs.facts.owners import find_vanished_owners
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import Processes
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Audited
from kubeproof.conformance.systems.kubernetes.objects.edges import Edges
from kubeproof.conformance.systems.kubernetes.objects.filters import Filter
from kubeproof.conformance.systems.kubernetes.objects.states import Key

FEW_OBJECTS = 2
"""Gaps in up to this many objects count as single lost lines."""


def name_scope(key: Key) -> str:
    """Return the part of the cluster that a gap in an object puts in doubt: its namespace, or itself if it has none."""
    return key[0] or f"/{key[1]}"


def find_edges(audited: Audited, clocks: Clocks) -> Edges:
    """Return where audit logs were cut, once all are read.

    Logs without any routine traffic are an excerpt, whose author has ended it after all that belongs to its last write.
    """
    start, end = clocks.find_common_time()
    if audited.is_test or audited.is_simulated or not end:
        return Edges()
    if audited.has_routine:
        return Edges(start, end)
    return Edges(start, excerpt_end=end)


def find_filter(audited: Audited, processes: Processes, exchanges: Iterable[Exchange]) -> Filter:
    """Return what audit logs may omit, once all are read. The author of an excerpt has kept all that belongs to its writes."""
    if audited.is_test or audited.is_simulated or not audited.has_routine:
        return Filter()
    return Filter(
        status_only=() if audited.has_all_kinds else sorted(audited.reported - audited.requested),
        lacks_clients=not any(actor.is_client for actor in processes.list_senders()),
        lacks_kubelets="pods" not in audited.reported,
        vanished=find_vanished_owners(exchanges, audited.listed_at),
        unchanged=audited.unchanged,
        unlogged_updates=audited.unlogged_updates,
    )


@dataclass(slots=True)
class Completeness:
    """Audit logs are taken to have every request from the revision `first` to `last`, except around the objects with `gaps`.

    The logs of several API servers start and end at different times. A gap outside their `common_time` only narrows the range.
    """

    common_time: tuple[float, float]
    first: float = 0
    last: float = inf
    gaps: set[Key] = field(default_factory=set)
    doubted: set[str] = field(default_factory=set)
    """The scopes of these gaps, and of objects that a failed request has created."""
    _last_common: int = 0

    def pass_version(self, revision: int, now: float) -> bool:
        """Advance to the next version, which was written at the time `now`. Return whether the complete range starts anew."""
        begin, end = self.common_time
        if now < end:
            self._last_common = revision
        starts_anew = self.first == inf and now > begin
        if starts_anew:
            self.first = revision
        return starts_anew

    def note_gap(self, key: Key, now: float) -> None:
        """Record that an object has changed without a logged request."""
        begin, end = self.common_time
        if now <= begin:
            self.first = inf
        elif now >= end:
            self.last = min(self.last, self._last_common)
        elif len(self.gaps) <= FEW_OBJECTS:
            self.gaps.add(key)
            self.doubted.add(name_scope(key))

    def covers(self, first: int, last: int, scopes: Set[str] | None) -> bool:
        """Whether the logs have all requests between two revisions: in some `scopes`, or with None in the whole cluster."""
        if first < self.first or last > self.last or len(self.gaps) > FEW_OBJECTS:
            return False
        if scopes is None:
            return not self.doubted
        return scopes.isdisjoint(self.doubted)
