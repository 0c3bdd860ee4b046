"""Checks `quota_never_exceeded` in logs: usage does not grow beyond a ResourceQuota's limits (Kubernetes, "Resource Quotas").

It checks both the quota's own status.used, and a recount of the namespace's objects in a ledger (ledger.py). The logs may lack
a deletion, so an excess in the recount is a violation only once they prove that the objects and the limit have existed
together.

Admission adds each new object to status.used, and the controller replaces that with a count from its cache. An excess is excused
up to the amount that this count has missed of new objects (docs/findings/quota-recount.md).
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from functools import lru_cache

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import make_finding
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import (
    TERMINAL,
    Object,
    Pod,
    PodSpec,
    Quota,
    ScopeRequirement,
    Service,
    VolumeClaim,
    qualify_resource,
)
from kubeproof.conformance.systems.kubernetes.logs.history.history import Life, Version
from kubeproof.conformance.systems.kubernetes.logs.history.tallies import LAG_S
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import RECOUNTED, Excess, match_hazards
from kubeproof.conformance.systems.kubernetes.logs.rules.ledger import Ledger
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared
from kubeproof.conformance.systems.kubernetes.objects.amounts import ONE, Amounts, add_amounts, format_amount, parse_amounts
from kubeproof.conformance.systems.kubernetes.objects.fields import at

ID = "quota_never_exceeded"
CONTROLLER = "resourcequota-controller"
ADMISSION_LAG_S = 1.0
"""Admission reads quotas from a cache in the API server, so it may ignore a new limit for so long."""
COUNTED = frozenset({"configmaps", "persistentvolumeclaims", "replicationcontrollers", "resourcequotas", "secrets", "services"})
"""A quota may limit the number of these under their plain name, without `count/`."""


@dataclass(slots=True)
class Account:
    """A quota: its `limits`, the first and the `latest` version with them, and its objects."""

    since: Version
    latest: Version
    limits: Amounts
    scopes: tuple[ScopeRequirement, ...]
    ledger: Ledger = field(default_factory=Ledger)
    counted: Version | None = None
    """The last recount. If that may precede the logs, their first version of the quota stands in for it."""


class Quotas(Rule):
    """A limit that is new or was lowered may be below what is in use already, so only growth is checked."""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._accounts: dict[str, dict[Life, Account]] = defaultdict(dict)
        """By namespace."""

    def changed(self, version: Version, known: Version | None) -> None:
        if self._accounts:
            for account in self._accounts.get(_get_namespace(version.life), {}).values():
                self._count(account, version)
        if type(version.object) is Quota:
            self._take_quota(version, version.object, known)

    def retired(self, life: Life) -> None:
        if self._accounts and (accounts := self._accounts.get(namespace := _get_namespace(life))):
            accounts.pop(life, None)
            for account in accounts.values():
                account.ledger.remove(life)
            if not accounts:
                del self._accounts[namespace]

    def _take_quota(self, version: Version, quota: Quota, known: Version | None) -> None:
        limits = parse_amounts(quota.status.hard)  # Admission reads the limits in the status.
        namespace = _get_namespace(version.life)
        account = self._accounts[namespace].get(version.life)
        if account is not None and account.limits == limits:
            account.latest = version
            if _is_recount(version):
                # It only reports an excess, which is checked where it arises.
                account.counted = version
            elif known is not None and isinstance(known.object, Quota):
                self.check_status(
                    version, parse_amounts(quota.status.used), known, parse_amounts(known.object.status.used), limits
                )
            return
        selector = quota.spec.scope_selector
        scopes = (*map(ScopeRequirement, quota.spec.scopes or ()), *((selector and selector.match_expressions) or ()))
        account = self._accounts[namespace][version.life] = Account(version, version, limits, scopes)
        if _is_recount(version) or (known is None and version.change != facts.ADDED):
            account.counted = version
        for resource in list(self.history.latest):
            for existing in self.history.iter_live(resource, namespace):
                if used := _compute_usage(existing, account):
                    account.ledger.add(existing, used)

    def check_status(self, version: Version, used: Amounts, known: Version, before: Amounts, limits: Amounts) -> None:
        """Check a version of a quota whose usage admission has written."""
        self.checked(ID)
        for resource, limit in limits.items():
            if resource in before and used.get(resource, 0) > max(limit, before[resource]):
                self.violated(
                    ID,
                    version.life,
                    f"quota {version.life.name} has a limit of {format_amount(limit)} {resource}, "
                    f"but {format_amount(used[resource])} are used",
                    (known.place, f"{format_amount(before[resource])} are used"),
                    (version.place, f"{format_amount(used[resource])} are used"),
                )

    def _count(self, account: Account, version: Version) -> None:
        ledger = account.ledger
        life = version.life
        claim = ledger.claims.get(life)
        used = _compute_usage(version, account)
        if claim is not None and (used == claim.amounts or version.object is None):
            if used == claim.amounts:
                claim.version = version
        elif not used or version.change == facts.DELETED:
            ledger.remove(life)
        else:
            ledger.add(version, used)
            if (version.change == facts.ADDED or claim is not None) and not _is_admitted_before(version, account.since):
                grown = {name: amount for name, amount in used.items() if claim is None or amount > claim.amounts.get(name, 0)}
                self.check_usage(account, version, grown)

    def check_usage(self, account: Account, version: Version, added: Amounts) -> None:
        """Check a version that has added to the usage."""
        self.checked(ID)
        for resource in account.ledger.find_exceeded(added, account.limits):
            self._report(account, version, resource)

    def _report(self, account: Account, version: Version, resource: str) -> None:
        quota = account.since
        limit = account.limits[resource]
        total = account.ledger.totals[resource]
        usage = f"{format_amount(total)} {resource} are used of {format_amount(limit)}"
        reason = f"{version.what} exceeds quota {quota.life.name}: {usage}"
        evidence = [
            (quota.place, f"the limit is {format_amount(limit)} {resource}"),
            *account.ledger.cite_users(resource, lambda claim: f"{claim.version.what} counts"),
        ]
        excess = Excess(total - limit, sum_missed(account, resource))
        finding = match_hazards(make_finding(ID, version.life, reason, *evidence), excess, RECOUNTED)
        if not finding.excuse:
            proven = account.ledger.make_proven_sum(self.history, resource, version.at)
            self.findings.report_suspicion(
                ID,
                version.life,
                reason,
                *evidence,
                is_proven=lambda: proven() > limit and self.history.has_outlasted(account.latest, version.at),
                lacks=f"recorded watch of {version.life.resource} and resourcequotas",
            )
        elif account.counted and not _is_recount(account.counted):
            self.findings.obstacles.setdefault(ID, f"the logs lack the last recount, which may explain that {reason}")
        else:
            self.findings.add(finding)


def _is_recount(quota: Version) -> bool:
    return quota.write is not None and quota.write.sender == CONTROLLER


def sum_missed(account: Account, resource: str) -> int:
    """Return how much of a resource the last count lacks, as far as the controller need not have observed its users."""
    counted = account.counted
    if counted is None or not isinstance(counted.object, Quota):
        return 0
    total = 0
    recent = 0
    for claim in account.ledger.claims.values():
        if _is_admitted_after(claim.since, counted, ADMISSION_LAG_S if counted is account.since else 0):
            continue
        total += claim.amounts.get(resource, 0)
        if not _is_observed_by(claim.since, counted):
            recent += claim.amounts.get(resource, 0)
    return min(recent, total - parse_amounts(counted.object.status.used).get(resource, 0))


def _is_admitted_before(version: Version, limit: Version) -> bool:
    """Whether a request has started before a limit was set."""
    return bool(version.write and limit.write and limit.write.is_new and version.write.began < limit.write.ended)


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
    return _is_recount(quota) and version.write.ended < quota.write.began - LAG_S


def _get_namespace(life: Life) -> str:
    return life.name.partition("/")[0]


def _compute_usage(version: Version, account: Account) -> Amounts:
    """Return the least that an object uses of a quota's limits."""
    resource = version.life.resource
    limits = account.limits
    object_ = version.object
    if account.scopes and not (isinstance(object_, Pod) and all(_is_in_scope(object_.spec, scope) for scope in account.scopes)):
        return {}
    used = _compute_demand(object_) | {name: ONE for name in limits if _find_counted_resource(name) == resource}
    return {name: amount for name, amount in used.items() if amount and name in limits}


@lru_cache(maxsize=1024)
def _find_counted_resource(limit: str) -> str:
    """Return the resource whose objects a limit counts whatever their state, or ""."""
    if not limit.startswith("count/"):
        return limit if limit in COUNTED else ""
    plural, _, group = limit.removeprefix("count/").partition(".")
    return qualify_resource(plural, group)


def _compute_demand(object_: Object | None) -> Amounts:
    # A pod that is being deleted ceases to count when its grace period is over.
    if isinstance(object_, Pod) and object_.status.phase not in TERMINAL and not object_.metadata.deletion_timestamp:
        by_kind = {
            f"{kind}.{name}": amount
            for kind in ("requests", "limits")
            for name, amount in object_.spec.sum_resources(kind).items()
        }
        return object_.spec.sum_resources("requests") | by_kind | {"pods": ONE}
    if isinstance(object_, Service):
        return {"services.loadbalancers": ONE if object_.spec.type == "LoadBalancer" else 0}
    if isinstance(object_, VolumeClaim):
        storage = parse_amounts(at(msgspec.json.decode(object_.spec.resources), "requests")).get("storage", 0)
        class_prefix = f"{object_.spec.storage_class_name}.storageclass.storage.k8s.io"
        return {
            "requests.storage": storage,
            f"{class_prefix}/requests.storage": storage,
            f"{class_prefix}/persistentvolumeclaims": ONE,
        }
    return {}


def _is_in_scope(pod: PodSpec, scope: ScopeRequirement) -> bool:
    """Whether a pod is in a quota's scope. No pod is counted for a scope that is not implemented here."""
    name = scope.scope_name
    priority_class = pod.priority_class_name
    if name in ("Terminating", "NotTerminating"):
        return (pod.active_deadline_seconds is not None) == (name == "Terminating")
    if name in ("BestEffort", "NotBestEffort"):
        resources = add_amounts(pod.sum_resources("requests"), pod.sum_resources("limits"))
        return (not resources.get("cpu") and not resources.get("memory")) == (name == "BestEffort")
    is_among = priority_class in (scope.values or ())
    results = {"In": is_among, "NotIn": not is_among, "Exists": bool(priority_class), "DoesNotExist": not priority_class}
    return name == "PriorityClass" and results.get(scope.operator, False)
