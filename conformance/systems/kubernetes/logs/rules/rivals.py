"""Finds the lines that show a second scheduler, without which an overcommitted node is no hazard, but a scheduler's mistake.

An audit log names the sender of each binding. A watch shows only that pods name different schedulers, or that a pod was pending
while the Lease of the schedulers changed hands.
"""

from typing import NamedTuple

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts.findings import Citation, CiteHazard
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import IN_NODE_LEASES
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import Processes
from kubeproof.conformance.systems.kubernetes.logs.history.history import Life, Version
from kubeproof.conformance.systems.kubernetes.logs.history.tallies import LONGEST_LAG_S
from kubeproof.conformance.systems.kubernetes.logs.rules.ledger import Ledger
from kubeproof.conformance.systems.kubernetes.rules.placement import get_scheduler_name
from kubeproof.conformance.systems.kubernetes.rules.pools import Shortage


class Placement(NamedTuple):
    """A version of a pod on a node, and the last `takeover` of a scheduler's Lease while that pod was pending."""

    version: Version
    takeover: Citation | None


class Rivals:
    """Follows the Leases of schedulers, and the pods that are pending when one changes hands."""

    def __init__(self, processes: Processes) -> None:
        self._processes = processes
        self._holders: dict[str, str] = {}
        """By the Lease of a scheduler, its last holder."""
        self._pending: set[Life] = set()
        self._takeovers: dict[Life, Citation] = {}
        """By pod, the last change of such a holder while it was pending."""

    def take_pod(self, life: Life, *, is_pending: bool) -> None:
        """Take the next version of a pod."""
        if is_pending:
            self._pending.add(life)
        else:
            self._pending.discard(life)

    def take_lease(self, version: Version, holder: str) -> None:
        """Take the next version of any Lease."""
        lease = version.life.name
        if "scheduler" not in lease or lease.startswith(IN_NODE_LEASES):
            return
        former = self._holders.get(lease, holder)
        self._holders[lease] = holder
        if former != holder:
            self._takeovers |= dict.fromkeys(self._pending, (version.place, f"{holder} takes Lease {lease} from {former}"))

    def forget(self, life: Life) -> None:
        """Forget an object that has ended or may be deleted."""
        self._pending.discard(life)
        self._takeovers.pop(life, None)

    def make_citer(self, binding: Version, ledger: Ledger, shortage: Shortage) -> CiteHazard:
        """Return a function that cites a second scheduler, if a pod would fit without what that one has placed."""
        own = Placement(binding, self._takeovers.get(binding.life))
        others = [
            (Placement(claim.since, self._takeovers.get(life)), amount)
            for life, claim in ledger.claims.items()
            if life is not binding.life and (amount := claim.amounts.get(shortage.resource))
        ]

        def cite() -> list[Citation]:
            lines = []
            total = shortage.total
            for other, amount in reversed(others):
                if cited := _cite_rival(own, other, self._processes):
                    lines += cited
                    total -= amount
                if total <= shortage.limit:
                    return lines
            return []

        return cite


def _cite_rival(own: Placement, other: Placement, processes: Processes) -> list[Citation]:
    """Return the lines which show that a second scheduler may have placed the `other` pod unobserved, or none."""
    takeover = own.takeover or other.takeover
    of_lease = [takeover] if takeover else []
    ours = own.version.life.binding
    theirs = other.version.life.binding
    if ours is None or theirs is None:
        return of_lease or _cite_names(other.version, own.version)
    actors = theirs.request.actor, ours.request.actor
    candidates = [processes.name_candidate(actor) for actor in actors]
    first, second = candidates if all(candidates) else [processes.actors[actor].process for actor in actors]
    if first == second:
        return [] if all(candidates) else of_lease  # Replicas may share their user and their address.
    is_recent = ours.request.began - theirs.ended <= LONGEST_LAG_S
    if not is_recent and own.takeover is None:
        return []
    return [(theirs.request.place, f"{first} binds {theirs.name}"), (ours.request.place, f"{second} binds {ours.name}")]


def _cite_names(*pods: Version) -> list[Citation]:
    by_name = {get_scheduler_name(msgspec.json.decode(pod.fullest.content)): pod for pod in pods}
    if len(by_name) == 1:
        return []
    return [(pod.place, f"{pod.life.name} is bound by {name}") for name, pod in by_name.items()]
