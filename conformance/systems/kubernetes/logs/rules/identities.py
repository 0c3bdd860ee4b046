"""Checks in logs that no two objects have the same uid (objects/uids.py says what follows if they do)."""

from kubeproof.conformance.systems.kubernetes.logs.facts.findings import STORE, make_finding
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import KINDS, describe_named_object
from kubeproof.conformance.systems.kubernetes.logs.history.history import History
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule
from kubeproof.conformance.systems.kubernetes.objects import uids
from kubeproof.conformance.systems.kubernetes.objects.masks import is_masked

_BUILT_IN = frozenset({*KINDS, "configmaps", "secrets", "leases"})
"""An aggregated API may serve an object as several resources, so only these are compared."""


def find_shared_uids(history: History) -> dict[str, list[uids.Holder]]:
    """Return the objects of built-in kinds that share each uid."""
    shared = {}
    for uid, places in history.sharers.items():
        holders = [uids.Holder(kind, describe_named_object(kind, name)) for kind, name in places if kind in _BUILT_IN]
        if len(holders) > 1:
            shared[uid] = holders
    return shared


class Identities(Rule):
    """Reports all shared uids as one violation. A placeholder of a log shipper is none."""

    def end(self) -> None:
        shared = {uid: holders for uid, holders in find_shared_uids(self.history).items() if not is_masked(uid)}
        for uid, holders in [*shared.items()][:1]:
            places = [place for (kind, _), place in self.history.sharers[uid].items() if kind in _BUILT_IN]
            lines = [(place, f"{holder.what} has it") for place, holder in zip(places[:2], holders, strict=False)]
            finding = make_finding(uids.UNIQUE, STORE, uids.describe_sharing(uid, holders, len(shared)), *lines)
            self.findings.add(finding)
