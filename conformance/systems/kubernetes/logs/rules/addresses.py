"""No two Services have the same cluster IP."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Service
from kubeproof.conformance.systems.kubernetes.logs.history.history import Life, Version
from kubeproof.conformance.systems.kubernetes.logs.rules.ledger import Ledger
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared

ID = "unique_cluster_ip"


class Addresses(Rule):
    """Each address is a resource of which there is one."""

    resources = ("services",)

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._ledger = Ledger()

    def changed(self, version: Version, _known: Version | None) -> None:
        if not isinstance(version.object, Service):
            return
        spec = version.object.spec
        ledger = self._ledger
        addresses = {each: 1 for each in (spec.cluster_ip, *(spec.cluster_ips or ())) if each not in ("", "None")}
        claim = ledger.claims.get(version.life)
        if claim is not None and claim.amounts == addresses:
            claim.version = version
        elif version.change != facts.DELETED:
            ledger.add(version, addresses)
            if addresses and len(ledger.claims) > 1:
                self.checked(ID)
            for address in ledger.exceeded(addresses, addresses):
                self._suspect(version, address)

    def retired(self, life: Life) -> None:
        self._ledger.remove(life)

    def _suspect(self, version: Version, address: str) -> None:
        names = [life.name for life, claim in self._ledger.claims.items() if address in claim.amounts]
        proven = self._ledger.proven(self.history, address, version.at)
        self.findings.suspected(
            ID,
            f"Services {names[-2]} and {names[-1]} both have the cluster IP {address}",
            *self._ledger.evidence(address, lambda claim: f"{claim.version.life.name} has {address}"),
            is_proven=lambda: proven() > 1,
            lacks="recorded watch of services",
        )
