"""Checks `unique_cluster_ip` in logs: no two Services have the same cluster IP at the same time.

A ledger (ledger.py) counts the Services that hold each address. A second holder is at first only a suspicion, because the logs
may lack the deletion of the first. It becomes a violation once they prove that both have existed together.
"""

from __future__ import annotations

from ipaddress import ip_address

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Service
from kubeproof.conformance.systems.kubernetes.logs.history.history import Life, Version
from kubeproof.conformance.systems.kubernetes.logs.rules.ledger import Ledger
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared

ID = "unique_cluster_ip"


class Addresses(Rule):
    """Treats each address as a resource with a limit of 1."""

    resources = ("services",)

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._ledger = Ledger()

    def changed(self, version: Version, _known: Version | None) -> None:
        if not isinstance(version.object, Service):
            return
        spec = version.object.spec
        ledger = self._ledger
        addresses = {ip: 1 for ip in (spec.cluster_ip, *(spec.cluster_ips or ())) if is_address(ip)}
        claim = ledger.claims.get(version.life)
        if claim is not None and claim.amounts == addresses:
            claim.version = version
        elif version.change != facts.DELETED:
            ledger.add(version, addresses)
            if addresses and len(ledger.claims) > 1:
                self.checked(ID)
            for address in ledger.find_exceeded(addresses, addresses):
                self._suspect(version, address)

    def retired(self, life: Life) -> None:
        self._ledger.remove(life)

    def _suspect(self, version: Version, address: str) -> None:
        names = [life.name for life, claim in self._ledger.claims.items() if address in claim.amounts]
        proven = self._ledger.make_proven_sum(self.history, address, version.at)
        self.findings.report_suspicion(
            ID,
            version.life,
            f"Services {names[-2]} and {names[-1]} both have the cluster IP {address}",
            *self._ledger.cite_users(address, lambda claim: f"{claim.version.life.name} has {address}"),
            is_proven=lambda: proven() > 1,
            lacks="recorded watch of services",
        )


def is_address(text: str) -> bool:
    """Return whether a text is an IP address. A headless Service has "None", and a support bundle has "***HIDDEN***"."""
    try:
        ip_address(text)
    except ValueError:
        return False
    return True
