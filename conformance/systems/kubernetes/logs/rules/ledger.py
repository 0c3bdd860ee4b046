"""What live objects together use of something limited: a node, a quota, an address."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from kubeproof.conformance.systems.kubernetes.logs.history.history import History, Life, Version
from kubeproof.conformance.systems.kubernetes.objects.amounts import Amounts

EVIDENCE = 5
"""So many of the objects are named in a violation."""


@dataclass(slots=True)
class Claim:
    """What an object uses at least, in all its versions up to this one."""

    version: Version
    amounts: Amounts


class Ledger:
    """An object whose deletion is in no log stays here, so a sum proves something only of those known to have lasted."""

    def __init__(self) -> None:
        self.claims: dict[Life, Claim] = {}
        self.totals: Amounts = {}

    def add(self, version: Version, amounts: Amounts) -> None:
        """An object begins to use something, or uses other amounts from now on."""
        if version.life in self.claims:
            self.remove(version.life)
        self.claims[version.life] = Claim(version, amounts)
        totals = self.totals
        for resource, amount in amounts.items():
            totals[resource] = totals.get(resource, 0) + amount

    def remove(self, life: Life) -> None:
        """An object may use nothing from now on."""
        if claim := self.claims.pop(life, None):
            totals = self.totals
            for resource, amount in claim.amounts.items():
                totals[resource] -= amount

    def exceeded(self, amounts: Amounts, limits: Amounts) -> list[str]:
        """The resources among some amounts of which all objects use more than the limit."""
        return [each for each, amount in amounts.items() if amount and each in limits and self.totals[each] > limits[each]]

    def evidence(self, resource: str, text: Callable[[Claim], str]) -> list[tuple[int, str]]:
        """The lines of the last objects that began to use a resource."""
        claims = [each for each in self.claims.values() if each.amounts.get(resource)]
        return [(each.version.place, text(each)) for each in claims[-EVIDENCE:]]

    def proven(self, history: History, resource: str, at: int) -> Callable[[], int]:
        """A function that sums what the present objects are known to have used at a revision. Later lines may add to that."""
        claims = list(self.claims.values())
        return lambda: sum(each.amounts.get(resource, 0) for each in claims if history.outlasted(each.version, at))
