"""A fast path through the log checker for node heartbeats, which are most of the writes in a cluster.

readers/heartbeats.py marks the routine renewals of nodes' Leases. If such a renewal directly follows the version that it names,
and no other line is involved, five of the rules could find nothing in it. judge.py then has `Heartbeats.take` append it to the
history directly, and call only the rules that need heartbeats (`Rule.on_heartbeat`).
"""

from collections.abc import Callable

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import DELETED, MODIFIED, Request, Sighting
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.rules.effects import EFFECT
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared


class Heartbeats(Rule):
    """Reports no violation itself. A renewal with anything unusual goes to all rules, like any other version."""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self.on_taken: list[Callable[[Version, Version], None]] = []
        """The methods of the rules that need even heartbeats."""
        self.on_overtaken: list[Callable[[Request, Request], None]] = []
        self._leases = self.history.latest["leases"]
        self._count = 0

    def take(self, sighting: Sighting) -> bool:
        """Add the only sighting of a revision to the history, if it is an ordinary heartbeat. Return whether it is."""
        lease = sighting.heartbeat
        write = sighting.request
        if lease is None or write is None:
            return False
        before = self._leases.get(sighting.name)
        if before is None or before.object is None or before.object.metadata != lease.metadata:
            return False
        at = sighting.at
        life = before.life
        if before.at != write.expected or before.change & DELETED or life.uid != sighting.uid:
            return False
        if before.read or before.until >= at or life.until >= at:  # A read or a list may have missed this version.
            return False
        if life.is_retired or life.deleting or life.absence:
            return False
        if later := self.clocks.take(write):
            for report in self.on_overtaken:
                report(write, later)
        version = Version(at, life, sighting, sighting, MODIFIED, sighting, at, write)
        version.object = lease
        self.history.append_heartbeat(version, before)
        for method in self.on_taken:
            method(version, before)
        self._count += 1
        return True

    def end(self) -> None:
        if self._count:
            for id_ in ("cas_no_lost_update", "metadata_never_goes_back", EFFECT):
                self.checked(id_, self._count)
