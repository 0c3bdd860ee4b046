"""Checks `bind_within_capacity` in logs: a binding does not make a node's pods request more than it can allocate.

That is a hazard if the logs show two schedulers (rivals.py). A ledger for each node (ledger.py) sums the requests of its pods.
The logs may lack a pod's deletion, so an excess is a violation only once they prove that enough of these pods were still there.
"""

from __future__ import annotations

from collections import defaultdict
from functools import partial

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import Citation
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import IN_NODE_LEASES, TERMINAL, Lease, Node, Object, Pod
from kubeproof.conformance.systems.kubernetes.logs.history.history import Life, Version
from kubeproof.conformance.systems.kubernetes.logs.rules.ledger import Claim, Ledger
from kubeproof.conformance.systems.kubernetes.logs.rules.rivals import Placement, cite_rival
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared
from kubeproof.conformance.systems.kubernetes.objects.amounts import ONE, Amounts, format_amount, parse_amounts, take_maxima

ID = "bind_within_capacity"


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
        self._holders: dict[str, str] = {}
        """By the Lease of a scheduler, its last holder."""
        self._pending: set[Life] = set()
        self._takeovers: dict[Life, Citation] = {}
        """By pod, the last change of such a holder while it was pending."""

    def changed(self, version: Version, known: Version | None) -> None:
        new = version.object
        if type(new) is Pod:
            if new.spec.node_name:
                self._pending.discard(version.life)
                self._take_pod(version, new, known.object if known is not None else None)
            else:
                self._pending.add(version.life)
        elif type(new) is Lease and new.spec.holder_identity:
            self._take_lease(version, new.spec.holder_identity)
        elif type(new) is Node and new.status.allocatable:
            allocatable = self._allocatable.setdefault(version.life.name[1:], {})
            allocatable |= take_maxima(allocatable, parse_amounts(new.status.allocatable))

    def _take_lease(self, version: Version, holder: str) -> None:
        lease = version.life.name
        if "scheduler" not in lease or lease.startswith(IN_NODE_LEASES):
            return
        former = self._holders.get(lease, holder)
        self._holders[lease] = holder
        if former != holder:
            self._takeovers |= dict.fromkeys(self._pending, (version.place, f"{holder} takes Lease {lease} from {former}"))

    def _take_pod(self, version: Version, new: Pod, old: Object | None) -> None:
        life = version.life
        node = new.spec.node_name
        if new.status.phase in TERMINAL:
            self.retired(life)
        elif life in self._nodes:
            ledger = self._ledgers[self._nodes[life]]
            claim = ledger.claims[life]
            claim.version = version
            if old is not None and new.metadata.generation != old.metadata.generation:
                ledger.add(
                    version, {name: min(amount, claim.amounts.get(name, 0)) for name, amount in _sum_requests(new).items()}
                )
        elif version.change != facts.DELETED:
            is_bound = type(old) is Pod and not old.spec.node_name
            if is_bound or new.status.phase == "Running" or (old is None and version.change != facts.ADDED):
                self._nodes[life] = node
                requests = _sum_requests(new)
                self._ledgers[node].add(version, requests)
                if is_bound and node in self._allocatable:
                    self._check(version, node, requests)

    def retired(self, life: Life) -> None:
        self._pending.discard(life)
        self._takeovers.pop(life, None)
        if (node := self._nodes.pop(life, None)) is not None:
            self._ledgers[node].remove(life)
            if not self._ledgers[node].claims:
                del self._ledgers[node]
        elif life.resource == "nodes" and life.name[1:] not in self._ledgers:
            self._allocatable.pop(life.name[1:], None)

    def _check(self, version: Version, node: str, requests: Amounts) -> None:
        self.checked(ID)
        ledger = self._ledgers[node]
        limits = self._allocatable[node]
        if not requests.keys() <= limits.keys():
            self._check_unlisted(version, self.history.latest["nodes"].get(f"/{node}"), requests, limits)
        for resource in ledger.find_exceeded(requests, limits):
            total = ledger.totals[resource]
            proven = ledger.make_proven_sum(self.history, resource, version.at)
            others = [
                (Placement(claim.since, self._takeovers.get(life)), claim.amounts[resource])
                for life, claim in ledger.claims.items()
                if life is not version.life and claim.amounts.get(resource)
            ]
            own = Placement(version, self._takeovers.get(version.life))
            self.findings.report_suspicion(
                ID,
                version.life,
                f"pod {version.life.name} overcommits {node}: "
                f"its pods request {format_amount(total)} {resource} of {format_amount(limits[resource])}",
                *ledger.cite_users(resource, partial(_describe_claim, node, resource)),
                is_proven=lambda: proven() > limits[resource],  # noqa: B023 - the loop ends here
                lacks="recorded watch of pods",
                cite_hazard=partial(self._cite_rivals, own, others, total - limits[resource]),
            )
            return

    def _cite_rivals(self, own: Placement, others: list[tuple[Placement, int]], excess: int) -> list[Citation]:
        """Return the lines that show a second scheduler, if a pod would fit without what that one has placed."""
        lines = []
        for other, amount in reversed(others):
            if cited := cite_rival(own, other, self.processes):
                lines += cited
                excess -= amount
            if excess <= 0:
                return lines
        return []

    def _check_unlisted(self, version: Version, node: Version | None, requests: Amounts, limits: Amounts) -> None:
        """Suspect a pod that requests a resource which its node does not list.

        A device plugin may add it in an unlogged version.
        """
        resource = next((name for name, amount in requests.items() if amount and name not in limits and name != "pods"), None)
        if node is None or resource is None:
            return
        self.findings.report_suspicion(
            ID,
            version.life,
            f"pod {version.life.name} requests {format_amount(requests[resource])} {resource}, but {node.life.name[1:]} has none",
            (node.place, f"its status.allocatable lacks {resource}"),
            (version.place, "the pod is bound"),
            is_proven=lambda: (
                self.history.has_outlasted(node, version.at) or (node.next_at > version.at and resource not in limits)
            ),
            lacks="recorded watch of nodes",
        )


def _describe_claim(node: str, resource: str, claim: Claim) -> str:
    placement = f"{claim.version.life.name} is on {node}"
    if resource == "pods":
        return placement
    return f"{placement} and requests {format_amount(claim.amounts[resource])} {resource}"


def _sum_requests(pod: Pod) -> Amounts:
    return pod.spec.sum_resources("requests") | {"pods": ONE}
