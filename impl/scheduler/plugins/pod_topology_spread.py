"""PodTopologySpread: spreads pods over zones, nodes and other domains (kube-scheduler, plugins/podtopologyspread)."""

from collections.abc import Callable, Iterable, Sequence
from heapq import nsmallest
from math import log
from typing import NamedTuple

from kubeproof.impl.apiserver.label_selectors import NOTHING
from kubeproof.impl.apiserver.selectors import Selector
from kubeproof.impl.scheduler.framework import (
    SKIP,
    Change,
    CycleState,
    NodeInfo,
    ObjectInfo,
    PerNode,
    Plugin,
    PodInfo,
    Setting,
    Status,
    per_node,
    unresolvable,
    unschedulable,
)
from kubeproof.impl.scheduler.framework.derived import summed
from kubeproof.impl.scheduler.framework.infos import Object
from kubeproof.impl.scheduler.plugins.domains import Numbers, with_number
from kubeproof.impl.scheduler.plugins.pod_selections import pod_count
from kubeproof.impl.scheduler.plugins.spread_constraints import HOSTNAME, Constraint, constraints_of, default_constraints

REJECTION = unschedulable("node(s) didn't match pod topology spread constraints")
MISSING_LABEL = unresolvable("node(s) didn't match pod topology spread constraints (missing required label)")
HARD, SOFT = "DoNotSchedule", "ScheduleAnyway"
SCORES = "PodTopologySpread/scores"
NOT_SCORED = -1
SYSTEM_DEFAULTS: tuple[Object, ...] = (
    {"topologyKey": HOSTNAME, "maxSkew": 3, "whenUnsatisfiable": SOFT},
    {"topologyKey": "topology.kubernetes.io/zone", "maxSkew": 5, "whenUnsatisfiable": SOFT},
)


class SpreadPods(NamedTuple):
    """The pods that count for a constraint: terminating ones do not."""

    namespace: str
    selector: Selector

    def selects(self, pod: PodInfo) -> bool:
        return pod.namespace == self.namespace and not pod.is_terminating and self.selector.matches(pod.labels)


class Domains(NamedTuple):
    """The number of `pods` in each domain of a constraint, and the `most` that a domain may have before the new pod comes.

    `emptiest` are the two domains with the fewest pods, so that the fewest are known when the pods of one domain change. There is
    none if there are too few domains: then missing ones count as empty.
    """

    constraint: Constraint
    pods: Numbers
    emptiest: Sequence[tuple[int, str]]
    most: int


class Weighted(NamedTuple):
    """How the number of pods in a node's domain for a soft constraint counts for its score."""

    key: str
    pods_near: Callable[[NodeInfo], int]
    weight: float
    base: int


class PodTopologySpread(Plugin):
    """`defaults` are constraints without selectors, for pods that have no constraints of their own."""

    name = "PodTopologySpread"

    def __init__(self, defaults: Sequence[Object] = SYSTEM_DEFAULTS) -> None:
        self._defaults = defaults

    @classmethod
    def configured(cls, arguments: Setting) -> PodTopologySpread:
        arguments.allow("defaultConstraints", "defaultingType")
        constraints = arguments.at("defaultConstraints").items()
        defaulting = arguments.at("defaultingType").text("System", ("System", "List"))
        if constraints and defaulting == "System":
            raise arguments.at("defaultingType").wrong("List, as there are defaultConstraints")
        for each in constraints:
            each.allow("maxSkew", "topologyKey", "whenUnsatisfiable")
            each.at("maxSkew").number(least=1)
            each.at("topologyKey").text()
            each.at("whenUnsatisfiable").text(choices=(HARD, SOFT))
        return cls() if defaulting == "System" else cls([each.value for each in constraints])

    def queueing_hint(self, pod: PodInfo, change: Change) -> bool:
        constraints = constraints_of(pod, HARD)
        if change.resource == "nodes":
            return not constraints or _place(change.old, constraints) != _place(change.new, constraints)
        if change.resource != "pods":
            return False
        if not constraints or (change.is_toleration_of(pod) and any(each.honors_taints for each in constraints)):
            return True
        return _selected(pod, change.old, constraints) != _selected(pod, change.new, constraints)

    def pre_filter(self, state: CycleState) -> Status | None:
        constraints = self._constraints(state, HARD)
        keys = [each.key for each in constraints]
        state.data[self.name] = [_all_domains(state, each, keys) for each in constraints]
        return None if constraints else SKIP

    def filter(self, state: CycleState, node: NodeInfo) -> Status | None:
        for constraint, pods, _, most in state.data[self.name]:
            value = node.labels.get(constraint.key)
            if value is None:
                return MISSING_LABEL
            if pods.get(value, 0) > most:
                return REJECTION
        return None

    def add_pod(self, state: CycleState, other: PodInfo, node: NodeInfo) -> None:
        self._change(state, other, node, 1)

    def remove_pod(self, state: CycleState, other: PodInfo, node: NodeInfo) -> None:
        self._change(state, other, node, -1)

    def pre_score(self, state: CycleState, nodes: Sequence[NodeInfo]) -> Status | None:
        constraints = self._constraints(state, SOFT)
        if not constraints:
            return SKIP
        # With the system's defaults, nodes without zones take part.
        has_own = bool(state.pod.spec.get("topologySpreadConstraints"))
        required = [each.key for each in constraints] if has_own or self._defaults is not SYSTEM_DEFAULTS else []
        scored = [node for node in nodes if all(key in node.labels for key in required)] if required else nodes
        hosts = self.count_hosts(scored)
        state.data[SCORES] = required, [_weighted(state, each, required, scored, hosts) for each in constraints]
        return None

    def count_hosts(self, scored: Sequence[NodeInfo]) -> int:
        """The number of domains for the hostname: one for each node that is scored."""
        return len(scored)

    def score(self, state: CycleState, node: NodeInfo) -> int:
        required, constraints = state.data[SCORES]
        labels = node.labels
        for key in required:
            if key not in labels:
                return NOT_SCORED
        total = 0.0
        for key, pods_near, weight, base in constraints:
            if key in labels:
                total += pods_near(node) * weight + base
        return int(total + 0.5)

    def normalize(self, scores: Sequence[int]) -> Sequence[int]:
        highest = max(scores)
        both = highest + min([each for each in scores if each != NOT_SCORED], default=0)
        return [0 if each == NOT_SCORED else 100 * (both - each) // highest if highest else 100 for each in scores]

    def _constraints(self, state: CycleState, action: str) -> tuple[Constraint, ...]:
        if state.pod.spec.get("topologySpreadConstraints"):
            return constraints_of(state.pod, action)
        if not any(each["whenUnsatisfiable"] == action for each in self._defaults):
            return ()
        return default_constraints(self._defaults, state.pod, state.snapshot, action)

    def _change(self, state: CycleState, other: PodInfo, node: NodeInfo, difference: int) -> None:
        pod, all_domains = state.pod, state.data[self.name]
        is_ignored = other.is_terminating and not state.profile.bugs.terminating_pods_leave_domains
        if other.namespace != pod.namespace or is_ignored or any(each.constraint.key not in node.labels for each in all_domains):
            return
        state.data[self.name] = [
            _with_difference(state, each, node.labels[each.constraint.key], difference)
            if each.constraint.selector.matches(other.labels) and each.constraint.includes(pod, node.node)
            else each
            for each in all_domains
        ]


def _place(node: ObjectInfo | None, constraints: Iterable[Constraint]) -> object:
    """What decides about the domains of a node; None if it is in none."""
    if node is None or any(each.key not in node.labels for each in constraints):
        return None
    return [node.labels[each.key] for each in constraints], node.spec.get("taints") or []


def _selected(pod: PodInfo, other: ObjectInfo | None, constraints: Iterable[Constraint]) -> list[bool]:
    """Which constraints of a pod count another one."""
    counts = isinstance(other, PodInfo) and other.namespace == pod.namespace and (other.takes_room or other.key == pod.key)
    return [bool(counts and other and each.selector.matches(other.labels)) for each in constraints]


def _all_domains(state: CycleState, constraint: Constraint, required: Iterable[str]) -> Domains:
    pods = _pods_by_domain(state, constraint, required)
    is_complete = len(pods) >= constraint.min_domains
    return _domains(state, constraint, pods, [(number, domain) for domain, number in pods.items()] if is_complete else [])


def _with_difference(state: CycleState, domains: Domains, domain: str, difference: int) -> Domains:
    """The domains with another number of pods in one."""
    constraint, pods, emptiest, _ = domains
    number = pods.get(domain, 0) + difference
    candidates = [(number, domain), *[each for each in emptiest if each[1] != domain]] if emptiest else []
    return _domains(state, constraint, with_number(pods, domain, number), candidates)


def _domains(state: CycleState, constraint: Constraint, pods: Numbers, candidates: Iterable[tuple[int, str]]) -> Domains:
    emptiest = nsmallest(2, candidates)
    fewest = emptiest[0][0] if emptiest else 0
    return Domains(constraint, pods, emptiest, constraint.max_skew + fewest - constraint.selector.matches(state.pod.labels))


def _pods_by_domain(state: CycleState, constraint: Constraint, required: Iterable[str]) -> Numbers:
    """Counts pods on the nodes that have all required labels and are included by the policies."""
    pod, count = state.pod, _counts(state, constraint)
    pods_on = _pods_on(count, constraint.key, frozenset(required))
    if constraint.includes_all(pod):
        return state.snapshot.total(pods_on)
    included = [node for node in state.snapshot.nodes.values() if constraint.includes(pod, node.node)]
    return summed(pods_on, included).totals


@per_node
def _pods_on(node: NodeInfo, count: PerNode[int], key: str, required: frozenset[str]) -> Numbers:
    """The number of pods for the node's domain, also if there are none. Nodes without all required labels are in no domain."""
    return {node.labels[key]: count(node)} if key in node.labels and required <= node.labels.keys() else {}


def _counts(state: CycleState, constraint: Constraint) -> PerNode[int]:
    selector = constraint.selector
    if not selector.requirements and state.profile.bugs.empty_selector_spreads_nothing:
        selector = NOTHING
    return pod_count(SpreadPods(state.pod.namespace, selector))


def _weighted(
    state: CycleState, constraint: Constraint, required: Iterable[str], scored: Sequence[NodeInfo], hosts: int
) -> Weighted:
    """With more domains, a difference of one pod counts for more."""
    key = constraint.key
    if key == HOSTNAME:
        return Weighted(key, _counts(state, constraint), log(hosts + 2), constraint.max_skew - 1)
    pods = _pods_by_domain(state, constraint, required)
    domain_count = len({node.labels.get(key) or "" for node in scored})
    return Weighted(key, lambda node: pods.get(node.labels[key], 0), log(domain_count + 2), constraint.max_skew - 1)
