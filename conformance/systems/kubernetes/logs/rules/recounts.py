"""Finds how much of an exceeded quota a known race explains (findings/quota-recount.md).

Admission adds each new object to status.used, and the controller replaces that with a count from its cache. An excess is excused
up to the amount that this count has missed of new objects.
"""

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Quota
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.history.tallies import LAG_S
from kubeproof.conformance.systems.kubernetes.logs.rules.ledger import Ledger
from kubeproof.conformance.systems.kubernetes.objects.amounts import parse_amounts

CONTROLLER = "resourcequota-controller"
ADMISSION_LAG_S = 1.0
"""Admission reads quotas from a cache in the API server, so it may ignore a new limit for so long."""


def is_recount(quota: Version) -> bool:
    """Whether the controller has written a version of a quota."""
    return quota.write is not None and quota.write.sender == CONTROLLER


def sum_missed(counted: Version, ledger: Ledger, resource: str, *, is_first: bool) -> int:
    """Return how much of a resource a count lacks, as far as the controller need not have observed its users.

    The count `is_first` if no earlier version of the quota has had its limits.
    """
    if not isinstance(counted.object, Quota):
        return 0
    total = 0
    recent = 0
    for claim in ledger.claims.values():
        if _is_admitted_after(claim.since, counted, ADMISSION_LAG_S if is_first else 0):
            continue
        total += claim.amounts.get(resource, 0)
        if not _is_observed_by(claim.since, counted):
            recent += claim.amounts.get(resource, 0)
    return min(recent, total - parse_amounts(counted.object.status.used).get(resource, 0))


def _is_admitted_after(version: Version, quota: Version, lag_s: float) -> bool:
    """Whether admission must have added a new object to the usage in a version of a quota."""
    if version.change != facts.ADDED:
        return False
    if version.write and quota.write:
        return version.write.began > quota.write.ended + lag_s
    return version.at > quota.at


def _is_observed_by(version: Version, quota: Version) -> bool:
    """Whether a recount must have had an object in its cache."""
    if version.write is None or quota.write is None:
        return False
    return is_recount(quota) and version.write.ended < quota.write.began - LAG_S
