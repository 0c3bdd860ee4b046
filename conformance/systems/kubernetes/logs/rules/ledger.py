"""The running sums of what the live objects in logs use of a pool, for pools.py.

A `Ledger` sums what each object uses. But logs may lack an object's deletion, so that total can be too high, and a shortage in it
is only a suspicion. Its proof counts just the objects that are known to have still existed.
"""

from collections.abc import Callable
from dataclasses import dataclass

from kubeproof.conformance.systems.kubernetes.logs.history.history import History, Life, Version
from kubeproof.conformance.systems.kubernetes.objects.amounts import Amounts
from kubeproof.conformance.systems.kubernetes.rules.pools import Shortage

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

    def add(self, version: Version, amounts: Amounts) -> Amounts:
        """Set what an object uses from this version on, and return what it has used before."""
        former = self.claims.get(version.life)
        self.remove(version.life)
        self.claims[version.life] = Claim(version, version, amounts)
        totals = self.totals
        for resource, amount in amounts.items():
            totals[resource] = totals.get(resource, 0) + amount
        return former.amounts if former else {}

    def remove(self, life: Life) -> None:
        """Stop counting an object."""
        if claim := self.claims.pop(life, None):
            totals = self.totals
            for resource, amount in claim.amounts.items():
                totals[resource] -= amount

    def list_users(self, resource: str) -> list[Claim]:
        """Return the objects that have most recently started to use a resource, the latest last."""
        return [claim for claim in self.claims.values() if claim.amounts.get(resource)][-MAX_CITED_OBJECTS:]

    def cite_users(self, resource: str, text: Callable[[Claim], str]) -> list[tuple[int, str]]:
        """Return the lines of these objects."""
        return [(claim.version.place, text(claim)) for claim in self.list_users(resource)]

    def make_proof(self, history: History, shortage: Shortage, at: int) -> Callable[[], bool]:
        """Return a function that tells whether the current objects have certainly caused a shortage at a revision.

        Later lines may make it true.
        """
        resource, _, limit = shortage
        claims = [claim for claim in self.claims.values() if resource in claim.amounts]
        return lambda: sum(claim.amounts[resource] for claim in claims if history.has_outlasted(claim.version, at)) > limit
