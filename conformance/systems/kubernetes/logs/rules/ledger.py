"""Accounting of a limited resource among live objects, for the rules about node capacity, quotas and cluster IPs.

A `Ledger` sums what each object uses. But logs may lack an object's deletion, so that total can be too high. It only raises a
suspicion (`find_exceeded`). A violation needs the `make_proven_sum` sum, which counts just the objects that are known to have
still existed.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from kubeproof.conformance.systems.kubernetes.logs.history.history import History, Life, Version
from kubeproof.conformance.systems.kubernetes.objects.amounts import Amounts

MAX_CITED_OBJECTS = 5
"""At most this many of the objects are named in a violation."""


@dataclass(slots=True)
class Claim:
    """What an object uses at least, in all its versions from `since` up to `version`."""

    since: Version
    version: Version
    amounts: Amounts


class Ledger:
    """The usage of each object that may still exist, and the totals by resource."""

    def __init__(self) -> None:
        self.claims: dict[Life, Claim] = {}
        self.totals: Amounts = {}

    def add(self, version: Version, amounts: Amounts) -> None:
        """Set what an object uses from this version on."""
        if version.life in self.claims:
            self.remove(version.life)
        self.claims[version.life] = Claim(version, version, amounts)
        totals = self.totals
        for resource, amount in amounts.items():
            totals[resource] = totals.get(resource, 0) + amount

    def remove(self, life: Life) -> None:
        """Stop counting an object."""
        if claim := self.claims.pop(life, None):
            totals = self.totals
            for resource, amount in claim.amounts.items():
                totals[resource] -= amount

    def find_exceeded(self, amounts: Amounts, limits: Amounts) -> list[str]:
        """Return those resources of `amounts` whose total is above its limit."""
        return [name for name, amount in amounts.items() if amount and name in limits and self.totals[name] > limits[name]]

    def cite_users(self, resource: str, text: Callable[[Claim], str]) -> list[tuple[int, str]]:
        """Return the lines of the objects that have most recently started to use a resource."""
        claims = [claim for claim in self.claims.values() if claim.amounts.get(resource)]
        return [(claim.version.place, text(claim)) for claim in claims[-MAX_CITED_OBJECTS:]]

    def make_proven_sum(self, history: History, resource: str, at: int) -> Callable[[], int]:
        """Return a function that sums what the current objects have certainly used at a revision.

        Later lines may raise that sum.
        """
        claims = list(self.claims.values())
        return lambda: sum(claim.amounts.get(resource, 0) for claim in claims if history.has_outlasted(claim.version, at))
