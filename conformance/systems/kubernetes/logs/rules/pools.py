"""Supplies the rule of kubernetes/rules/pools.py with what logs with gaps know about nodes, quotas and addresses.

That module says what an object uses, when that is too much, and how to say so. This one chooses the versions that count, and
keeps their sums in ledgers (ledger.py), so that no write costs a count of all objects. The logs may lack a deletion, so a
shortage is a violation only once they prove that enough of its objects have existed together. rivals.py and recounts.py find
the known causes for which Kubernetes allows one.

Where an object does not tell what it uses, it counts with the least that it can use. A recording without `--all-fields` lacks
node ports, the statuses of resized containers and `extendedResourceClaimStatus`, so what depends on these is not checked. A pod
that is created with a `nodeName` bypasses the scheduler, so it counts on its node only once it runs.
"""

from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import Findings, make_finding
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import TERMINAL, Lease, Node, Pod, Quota, Service, VolumeClaim
from kubeproof.conformance.systems.kubernetes.logs.history.history import Life, Version
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import RECOUNTED, Excess, match_hazards
from kubeproof.conformance.systems.kubernetes.logs.rules.ledger import Claim, Ledger
from kubeproof.conformance.systems.kubernetes.logs.rules.plain import apply_to_plain
from kubeproof.conformance.systems.kubernetes.logs.rules.recounts import is_recount, sum_missed
from kubeproof.conformance.systems.kubernetes.logs.rules.rivals import Rivals
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared
from kubeproof.conformance.systems.kubernetes.objects.amounts import Amounts, format_amount, parse_amounts, take_maxima
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.rules import pools
from kubeproof.conformance.systems.kubernetes.rules.checker import describe
from kubeproof.conformance.systems.kubernetes.rules.pools import Pool, Shortage

CAPACITY = "bind_within_capacity"
QUOTA = "quota_never_exceeded"
ADDRESS = "unique_cluster_ip"


def _get_generation(version: Version) -> int:
    return version.object.metadata.generation if version.object else 0


def _may_be_resized(version: Version) -> bool:
    """Whether a pod's spec has ever changed. Then its status may show at any time that a resize is infeasible."""
    return type(version.object) is Pod and _get_generation(version) > 1


def _measure_pod(measure: Callable[[Object], Amounts], pod: Version, id_: str, findings: Findings) -> Amounts:
    """Return the least that a pod uses. If it may use more, the property `id_` cannot hold."""
    is_suspect = _may_be_resized(pod) and pod.fullest.form == facts.REDUCED
    if is_suspect and apply_to_plain(pools.has_pending_resize, pod, id_, findings):
        lack = f"a recording without --all-fields omits what pod {pod.life.name} uses while its resize is pending"
        findings.obstacles.setdefault(id_, lack)
    return apply_to_plain(measure, pod, id_, findings) or {}


class Capacity(Rule):
    """Checks only bindings. A pod that is created with a node passes no scheduler, and its kubelet rejects it if need be.

    A scheduler may not have observed such a pod until it runs, nor that a node has shrunk or a pod has grown. So the rule
    counts such a pod only once it runs, and uses a node's largest size and a pod's smallest.
    """

    resources = ("pods", "nodes", "leases")
    on_heartbeat = ""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._allocatable: dict[str, Amounts] = {}
        """By node, the most that it has had."""
        self._ledgers: dict[str, Ledger] = defaultdict(Ledger)
        self._nodes: dict[Life, str] = {}
        self._rivals = Rivals(self.processes)

    def changed(self, version: Version, known: Version | None) -> None:
        new = version.object
        if type(new) is Pod:
            self._rivals.take_pod(version.life, is_pending=not new.spec.node_name)
            if new.spec.node_name:
                self._take_pod(version, new, known)
        elif type(new) is Lease and new.spec.holder_identity:
            self._rivals.take_lease(version, new.spec.holder_identity)
        elif type(new) is Node and new.status.allocatable:
            allocatable = self._allocatable.setdefault(version.life.name[1:], {})
            allocatable |= take_maxima(allocatable, parse_amounts(new.status.allocatable))

    def retired(self, life: Life) -> None:
        self._rivals.forget(life)
        if (node := self._nodes.pop(life, None)) is not None:
            self._ledgers[node].remove(life)
            if not self._ledgers[node].claims:
                del self._ledgers[node]
        elif life.resource == "nodes" and life.name[1:] not in self._ledgers:
            self._allocatable.pop(life.name[1:], None)

    def _take_pod(self, version: Version, new: Pod, known: Version | None) -> None:
        life = version.life
        node = new.spec.node_name
        if new.status.phase in TERMINAL:
            self.retired(life)
        elif life in self._nodes:
            self._shrink(self._ledgers[self._nodes[life]], version)
        elif version.change != facts.DELETED:
            is_bound = known is not None and type(known.object) is Pod and not known.object.spec.node_name
            if is_bound or new.status.phase == "Running" or (known is None and version.change != facts.ADDED):
                self._nodes[life] = node
                requests = self._measure(version)
                self._ledgers[node].add(version, requests)
                if is_bound and node in self._allocatable:
                    self._check(version, node, requests)

    def _measure(self, pod: Version) -> Amounts:
        return _measure_pod(pools.sum_pod_requests, pod, CAPACITY, self.findings)

    def _shrink(self, ledger: Ledger, pod: Version) -> None:
        claim = ledger.claims[pod.life]
        changes = _get_generation(pod) - _get_generation(claim.version)
        least = claim.amounts
        # An infeasible resize takes nothing from a pod whose first spec is known.
        if changes or _may_be_resized(claim.since):
            requests = self._measure(pod)
            least = {resource: min(amount, requests.get(resource, 0)) for resource, amount in least.items()}
        if least == claim.amounts and changes < 2:
            claim.version = pod
        else:
            ledger.add(pod, least)  # It may have been smaller in a gap, so this version proves no earlier shortage.

    def _check(self, binding: Version, node: str, requests: Amounts) -> None:
        self.checked(CAPACITY)
        allocatable = self._allocatable[node]
        for shortage in pools.make_node_pool(allocatable).find_shortages(requests, self._ledgers[node].totals):
            if shortage.resource == "pods" and "pods" not in allocatable:
                continue  # Each kubelet reports its number of pods, so a node without one has no limit in this trace.
            reason = f"pod {binding.life.name} overcommits {node}: {describe(pools.explain_node_shortage(shortage))}"
            if pools.may_be_claimed(shortage) and binding.fullest.form == facts.REDUCED:
                lack = f"a recording without --all-fields may omit a claim for a device, so it cannot tell whether {reason}"
                self.findings.obstacles.setdefault(CAPACITY, lack)
            elif shortage.resource in allocatable:
                ledger = self._ledgers[node]
                self.findings.report_suspicion(
                    CAPACITY,
                    binding.life,
                    reason,
                    *ledger.cite_users(shortage.resource, partial(_describe_claim, node, shortage.resource)),
                    is_proven=ledger.make_proof(self.history, shortage, binding.at),
                    lacks="recorded watch of pods",
                    cite_hazard=self._rivals.make_citer(binding, ledger, shortage),
                )
                return
            elif latest := self.history.latest["nodes"].get(f"/{node}"):
                self._suspect_unlisted(binding, latest, shortage.resource, reason)

    def _suspect_unlisted(self, binding: Version, node: Version, resource: str, reason: str) -> None:
        """Suspect a pod that requests what its node does not list. A device plugin may add that in an unlogged version."""
        allocatable = self._allocatable[node.life.name[1:]]
        self.findings.report_suspicion(
            CAPACITY,
            binding.life,
            reason,
            (node.place, f"its status.allocatable lacks {resource}"),
            (binding.place, "the pod is bound"),
            is_proven=lambda: (
                self.history.has_outlasted(node, binding.at) or (node.next_at > binding.at and resource not in allocatable)
            ),
            lacks="recorded watch of nodes",
        )


def _describe_claim(node: str, resource: str, claim: Claim) -> str:
    placement = f"{claim.version.life.name} is on {node}"
    if resource == "pods":
        return placement
    return f"{placement} and requests {format_amount(claim.amounts[resource])} {resource}"


@dataclass(slots=True)
class Account:
    """A quota: its `pool`, the first and the `latest` version with these limits, and its objects."""

    since: Version
    latest: Version
    pool: Pool
    ledger: Ledger = field(default_factory=Ledger)
    counted: Version | None = None
    """The last recount. If that may precede the logs, their first version of the quota stands in for it."""

    def sum_missed(self, resource: str) -> int:
        """Return how much of a resource the last recount may rightly lack."""
        return sum_missed(self.counted, self.ledger, resource, is_first=self.counted is self.since) if self.counted else 0


class Quotas(Rule):
    """Checks both the objects of a quota's namespace, and the usage that admission writes into its status."""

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
        namespace = _get_namespace(version.life)
        account = self._accounts[namespace].get(version.life)
        if account is not None and account.pool.limits == parse_amounts(quota.status.hard):
            account.latest = version
            if is_recount(version):
                account.counted = version  # It only reports an excess, which is checked where it arises.
            elif known is not None and isinstance(known.object, Quota):
                before = parse_amounts(known.object.status.used)
                used = {resource: amount for resource, amount in parse_amounts(quota.status.used).items() if resource in before}
                self.check_status(version, used, known, before, account.pool)
        elif pool := apply_to_plain(pools.make_quota_pool, version, QUOTA, self.findings):
            account = self._accounts[namespace][version.life] = Account(version, version, pool)
            if is_recount(version) or (known is None and version.change != facts.ADDED):
                account.counted = version
            for resource in list(self.history.latest):
                for existing in self.history.iter_live(resource, namespace):
                    if used := self._measure(pool, existing):
                        account.ledger.add(existing, used)

    def check_status(self, version: Version, used: Amounts, known: Version, before: Amounts, pool: Pool) -> None:
        """Check a version of a quota whose usage admission has written."""
        self.checked(QUOTA)
        for shortage in pool.find_shortages(pools.compute_growth(before, used), used):
            self.violated(
                QUOTA,
                version.life,
                f"the usage of quota {version.life.name} grows too far: {describe(pools.explain_quota_shortage(shortage))}",
                (known.place, f"{format_amount(before[shortage.resource])} are used"),
                (version.place, f"{format_amount(shortage.total)} are used"),
            )

    def _measure(self, pool: Pool, version: Version) -> Amounts:
        measure = partial(pool.measure, version.life.resource)
        if isinstance(version.object, Pod):
            return _measure_pod(measure, version, QUOTA, self.findings)
        if isinstance(version.object, Service | VolumeClaim):
            return apply_to_plain(measure, version, QUOTA, self.findings) or {}
        return measure({})

    def _count(self, account: Account, version: Version) -> None:
        ledger = account.ledger
        claim = ledger.claims.get(version.life)
        is_same = claim is not None and claim.version.object == version.object and not _may_be_resized(version)
        used = claim.amounts if claim and is_same else self._measure(account.pool, version)
        if claim is not None and (used == claim.amounts or version.object is None):
            if used == claim.amounts:
                claim.version = version
        elif not used or version.change == facts.DELETED:
            ledger.remove(version.life)
        else:
            added = pools.compute_growth(ledger.add(version, used), used)
            is_admitted = _has_other_spec(version, claim.version) if claim else version.change == facts.ADDED
            if is_admitted and not _is_admitted_before(version, account.since):
                self.check_usage(account, version, added)

    def check_usage(self, account: Account, version: Version, added: Amounts) -> None:
        """Check a version that has added to the usage."""
        self.checked(QUOTA)
        for shortage in account.pool.find_shortages(added, account.ledger.totals):
            self._suspect(account, version, shortage)

    def _suspect(self, account: Account, version: Version, shortage: Shortage) -> None:
        quota = account.since
        resource, total, limit = shortage
        reason = f"{version.what} exceeds quota {quota.life.name}: {describe(pools.explain_quota_shortage(shortage))}"
        evidence = [
            (quota.place, f"the limit is {format_amount(limit)} {resource}"),
            *account.ledger.cite_users(resource, lambda claim: f"{claim.version.what} counts"),
        ]
        excess = Excess(total - limit, account.sum_missed(resource))
        finding = match_hazards(make_finding(QUOTA, version.life, reason, *evidence), excess, RECOUNTED)
        if not finding.excuse:
            have_existed = account.ledger.make_proof(self.history, shortage, version.at)
            self.findings.report_suspicion(
                QUOTA,
                version.life,
                reason,
                *evidence,
                is_proven=lambda: have_existed() and self.history.has_outlasted(account.latest, version.at),
                lacks=f"recorded watch of {version.life.resource} and resourcequotas",
            )
        elif account.counted and not is_recount(account.counted):
            self.findings.obstacles.setdefault(QUOTA, f"the logs lack the last recount, which may explain that {reason}")
        else:
            self.findings.add(finding)


def _has_other_spec(version: Version, former: Version) -> bool:
    """Whether admission has decided on a change. A pod's status passes none, and uses more once a resize becomes feasible."""
    old = getattr(former.object, "spec", None)
    return old is not None and old != getattr(version.object, "spec", old)


def _is_admitted_before(version: Version, limit: Version) -> bool:
    """Whether a request has started before a limit was set."""
    return bool(version.write and limit.write and limit.write.is_new and version.write.began < limit.write.ended)


def _get_namespace(life: Life) -> str:
    return life.name.partition("/")[0]


class ClusterIps(Rule):
    """Checks each address that the logs first show in a Service, even if that was created before their start."""

    resources = ("services",)
    what = "cluster IP"
    pool = pools.CLUSTER_IPS
    is_lasting = True
    """Whether a Service that has an address before and after a gap has had it in between."""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self.ledger = Ledger()

    def changed(self, version: Version, _known: Version | None) -> None:
        if not isinstance(version.object, Service):
            return
        addresses = apply_to_plain(partial(self.pool.measure, "services"), version, ADDRESS, self.findings) or {}
        claim = self.ledger.claims.get(version.life)
        if claim is not None and claim.amounts == addresses and self.is_lasting:
            claim.version = version
        elif version.exists and (added := pools.compute_growth(self.ledger.add(version, addresses), addresses)):
            self.check_usage(version, added)

    def retired(self, life: Life) -> None:
        self.ledger.remove(life)

    def check_usage(self, version: Version, added: Amounts) -> None:
        """Check a version that has new addresses."""
        if len(self.ledger.claims) > 1:
            self.checked(ADDRESS)
        for shortage in self.pool.find_shortages(added, self.ledger.totals):
            users = self.ledger.list_users(shortage.resource)
            mismatch = pools.explain_address_shortage(shortage, users[-2].version.life.name)
            self.findings.report_suspicion(
                ADDRESS,
                version.life,
                f"{version.what} shares a {self.what}: {describe(mismatch)}",
                *[(user.version.place, f"{user.version.life.name} has {shortage.resource}") for user in users],
                is_proven=self.ledger.make_proof(self.history, shortage, version.at),
                lacks="recorded watch of services",
            )


class NodePorts(ClusterIps):
    """Checks node ports likewise. Any update may change them, so a Service may give one up and take it again in a gap."""

    what = "node port"
    pool = pools.NODE_PORTS
    is_lasting = False
