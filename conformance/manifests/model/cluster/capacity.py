"""Bounds how much node capacity the pods outside a group may take, so that groups can be searched separately.

A search sees only its own group, but all groups share the nodes. The other pods are of two sorts. Those of a dump that the
event does not move are *load*, and are simply subtracted from their nodes. The rest are *rivals*, which might be anywhere.

A counting argument limits what rivals can do. The *weight* of a pod is the largest share of a node that it requests of any
resource. The *cost* of a node is the weight that rivals must put there to keep a pod of the group off it. If the costs of some
nodes add up to more than the weight of all rivals, they cannot all be full. `model/world/crowding.py` applies this during the
search.

What all workloads take during an event is added up once. Each group then subtracts its own part.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator
from fractions import Fraction
from functools import lru_cache
from itertools import accumulate, islice
from math import ceil

from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.workloads import Workload
from kubeproof.conformance.manifests.model.events import FAULTS, Stage
from kubeproof.conformance.manifests.model.state import Memo
from kubeproof.impl.scheduler.framework import ObjectInfo, PodInfo, remembered
from kubeproof.impl.scheduler.plugins.requests import allocatable, requests

ZONE = "topology.kubernetes.io/zone"
ROUNDING = 1e-12
"""Weights are floating-point numbers, so a sum of them may be too low by this share."""
COSTS_MAX = 128
"""The costs of all nodes are kept for so many requests."""
Request = tuple[tuple[str, int], ...]
"""What a pod takes of each resource, including `pods`."""


@remembered
def compute_request(pod: PodInfo) -> Request:
    """Return what a pod requests of each resource."""
    return tuple(sorted([(name, amount) for name, amount in (requests(pod) | {"pods": 1}).items() if amount]))


def take_largest(all_requests: Iterable[Request]) -> Request:
    """Return the maximum of several requests for each resource."""
    # The pairs are sorted, so the dictionary keeps the largest amount for each name.
    return tuple(dict(sorted([pair for request in all_requests for pair in request])).items())


class Demand:
    """What the pods of all workloads request, and what the nodes offer."""

    def __init__(self, inventory: Inventory) -> None:
        nodes = [*map(ObjectInfo, inventory.nodes)]
        self.offered = {node.name: allocatable(node) for node in nodes}
        self.zones = {node.name: node.labels.get(ZONE, "") for node in nodes}
        self.scale = dict(take_largest([tuple(amounts.items()) for amounts in self.offered.values()]))
        self.requests = {workload: take_largest(map(compute_request, pods)) for workload, pods in inventory.samples.items()}
        self.priorities = {workload: {pod.priority for pod in pods} for workload, pods in inventory.samples.items()}
        self.placed = {
            workload: [
                (pod.node_name, compute_request(pod)) for pod in map(PodInfo, workload.pods) if pod.node_name in self.offered
            ]
            for workload in inventory.workloads
        }
        self.weights: Memo[tuple[Request, tuple[str, ...]], float] = Memo(self._compute_weight)
        """The weight of a request, given the names of the resources that count."""
        self.motion: Memo[tuple[Stage, ...], dict[Workload, tuple[bool, int]]] = Memo(self._classify_workloads)
        """For an event and each workload: whether its existing pods are load, and how many rivals it may have."""
        self.usage: Memo[tuple[Stage, ...], Usage] = Memo(lambda stages: Usage(self, self.placed, stages))
        """What all workloads take during an event."""
        self.free: Memo[tuple[tuple[Stage, ...], str], dict[str, int]] = Memo(self._subtract_load)
        """For an event and a resource: how much of it each node has left after the load of all workloads."""
        self.costs = lru_cache(COSTS_MAX)(self._compute_costs)
        """The cost of each node after the load of all workloads, given an event and the amounts that a pod needs."""

    def compute_cost(self, free: Iterable[int], needed: Request) -> float:
        """Return the cost of a node that has so much left of each resource that a pod needs."""
        costs = [(left - amount + 1) / (self.scale.get(name) or 1) for left, (name, amount) in zip(free, needed, strict=True)]
        return max(0, min(costs))

    def _compute_costs(self, stages: tuple[Stage, ...], needed: Request) -> dict[str, float]:
        rows = zip(*[self.free[stages, name].values() for name, _ in needed], strict=True)
        # Many nodes have the same amounts left.
        costs = Memo[tuple[int, ...], float](lambda row: self.compute_cost(row, needed))
        return dict(zip(self.offered, map(costs.__getitem__, rows), strict=True))

    def _subtract_load(self, key: tuple[tuple[Stage, ...], str]) -> dict[str, int]:
        stages, resource = key
        load = self.usage[stages].load[resource]
        return {node: amounts.get(resource, 0) - load[node] for node, amounts in self.offered.items()}

    def _compute_weight(self, key: tuple[Request, tuple[str, ...]]) -> float:
        request, names = key
        return max(amount / (self.scale.get(name) or 1) for name, amount in request if name in names)

    def _classify_workloads(self, stages: tuple[Stage, ...]) -> dict[Workload, tuple[bool, int]]:
        events = {event for stage in stages for event in stage.events}
        motion = {}
        for workload, placed in self.placed.items():
            is_daemon = workload.ref.kind == "DaemonSet"
            is_moved = "upgrade" in events and workload.ref.kind not in ("DaemonSet", "Pod")
            is_load = bool(placed) and not (is_moved or workload.count_changes(stages) or ("scale" in events and workload.limits))
            missing = 0 if is_daemon else max(0, workload.count_peak_pods(stages) - len(placed))
            motion[workload] = is_load, missing if is_load else workload.count_peak_pods(stages)
        return motion


class Usage:
    """What some workloads take of the nodes during an event. Weights are exact here, since they are subtracted."""

    def __init__(self, demand: Demand, workloads: Iterable[Workload], stages: tuple[Stage, ...]) -> None:
        self._demand = demand
        self.faults = [event for stage in stages for event in stage.events if event in FAULTS]
        self.priorities: Counter[int] = Counter()
        self.load: defaultdict[str, Counter[str]] = defaultdict(Counter)
        """For each resource, what the load takes of each node."""
        self.reserved: Counter[str] = Counter()
        """What DaemonSets may take on every node."""
        self._rivals: Counter[Request] = Counter()
        self._displaced: list[tuple[str, Request]] = []
        """The load that a drain or a failure would turn into rivals, each pod with its node."""
        for workload in workloads:
            if not workload.is_transient:  # A transient pod returns what it takes, so it can only delay others.
                self._add(workload, *demand.motion[stages][workload])
        self.movable = _add_up([*self._rivals.items(), *[(request, 1) for _, request in self._displaced]])
        """What the rivals and the displaced pods request together."""
        self.rival_weight: Memo[tuple[str, ...], Fraction] = Memo(self._weigh_rivals)
        """The weight of the rivals, given the names of the resources that count."""
        self.domains: Memo[tuple[bool, tuple[str, ...]], dict[str, Fraction]] = Memo(self._weigh_domains)
        """The weight that is displaced from each zone, or else from each node, with the heaviest first."""

    def _add(self, workload: Workload, is_load: bool, count: int) -> None:
        self.priorities.update(self._demand.priorities[workload])
        request = self._demand.requests[workload]
        if workload.ref.kind == "DaemonSet":
            self.reserved.update(_add_up([(request, count)]))
        else:
            self._rivals[request] += count
        if not is_load:
            return
        for node, taken in self._demand.placed[workload]:
            for name, amount in taken:
                self.load[name][node] += amount
            if self.faults and workload.ref.kind != "DaemonSet" and (workload.ref.kind != "Pod" or workload.is_load):
                self._displaced.append((node, taken))

    def _weigh_rivals(self, names: tuple[str, ...]) -> Fraction:
        return sum([count * Fraction(self._demand.weights[rival, names]) for rival, count in self._rivals.items()], Fraction())

    def _weigh_domains(self, key: tuple[bool, tuple[str, ...]]) -> dict[str, Fraction]:
        is_by_zone, names = key
        weights: defaultdict[str, Fraction] = defaultdict(Fraction)
        for node, taken in self._displaced:
            weights[self._demand.zones[node] if is_by_zone else node] += Fraction(self._demand.weights[taken, names])
        return dict(sorted(weights.items(), key=lambda item: -item[1]))


def _add_up(pods: Iterable[tuple[Request, int]]) -> Counter[str]:
    """Return what so many pods with each request take together."""
    total: Counter[str] = Counter()
    for request, count in pods:
        for name, amount in request:
            total[name] += amount * count
    return total


class Capacity:
    """What the other workloads leave to a group during an event."""

    def __init__(self, demand: Demand, own: Collection[Workload], stages: tuple[Stage, ...]) -> None:
        self._demand = demand
        self._stages = stages
        self._all = demand.usage[stages]
        self._own = Usage(demand, own, stages)
        self.free: Memo[str, dict[str, int]] = Memo(self._return_own_load)
        """For each resource, how much of it each node has left after the load."""
        self.own_request = take_largest([demand.requests[member] for member in own])
        distinct_requests = {demand.requests[member] for member in own}
        self.has_equal_requests = len(distinct_requests) == 1 and all(len(member.versions) == 1 for member in own)
        # The difference of Counters has only the entries that are positive.
        self._reserved = self._all.reserved - self._own.reserved
        self._lowest_priority = min(self._all.priorities - self._own.priorities, default=None)
        contested = self._reserved + (self._all.movable - self._own.movable)
        needed = contested + _add_up([(demand.requests[member], member.count_peak_pods(stages)) for member in own])
        least = {name: min(self.free[name].values()) for name, _ in self.own_request}
        self.is_ample = all(amount >= needed[name] for name, amount in least.items())
        """Whether each node can take all pods of the group together with all rivals. Then capacity decides nothing."""
        self.fewest_slots = max(0, min([least[name] // amount for name, amount in self.own_request], default=0))
        """How many pods of the group fit on the fullest node if all have the largest request."""
        self.has_rivals = not self.is_ample and bool(contested)
        self._costs: Memo[Request, dict[str, float]] = Memo(self._compute_costs)
        self.rival_weight: Memo[Request, float] = Memo(self._weigh_rivals)
        """The weight of all rivals against a request."""

    def get_allocatable(self, node: str) -> dict[str, int]:
        """Return how much a node has left of each resource that it offers."""
        return {name: max(0, self.free[name][node]) for name in self._demand.offered[node]}

    def list_slots(self, nodes: Collection[str]) -> list[int]:
        """Return how many pods of the group fit on each node if all have the largest request."""
        by_resource = [
            [free // amount if free > 0 else 0 for free in self._list_free(name, nodes)] for name, amount in self.own_request
        ]
        return [*map(min, zip(*by_resource, strict=True))]

    def list_costs(self, nodes: Collection[str], request: Request) -> list[float]:
        """Return the sorted costs for a request of nodes that have no pods of the group."""
        return sorted(map(self._costs[request].__getitem__, nodes))

    def count_sure_slots(self, nodes: Collection[str], *, is_one_per_node: bool) -> int:
        """Return how many pods of the group some nodes take together, wherever the rivals are."""
        request = self.own_request
        costs = [cost * (1 - ROUNDING) for cost in self.list_costs(nodes, request)]
        rivals = self.rival_weight[request]
        if is_one_per_node:
            return sum(total > rivals for total in accumulate(costs))
        return max(0, ceil((sum(costs) - rivals) / self.weigh([request], request)))

    def are_equal(self, nodes: Collection[str]) -> bool:
        """Return whether some nodes have the same amount left of each resource that the group requests."""
        return all(len({*self._list_free(name, nodes)}) <= 1 for name, _ in self.own_request)

    def weigh(self, pods: Iterable[Request], request: Request) -> float:
        """Return the total weight of some pods, counting only the resources that `request` needs."""
        names = tuple([name for name, _ in request])
        return sum(self._demand.weights[pod, names] for pod in pods)

    def outranks_others(self, priority: int) -> bool:
        """Whether a pod may preempt pods outside the group."""
        return self._lowest_priority is not None and priority > self._lowest_priority

    def _list_free(self, resource: str, nodes: Iterable[str]) -> Iterator[int]:
        return map(self.free[resource].__getitem__, nodes)

    def _return_own_load(self, resource: str) -> dict[str, int]:
        free = self._demand.free[self._stages, resource]
        return free | {node: free[node] + amount for node, amount in self._own.load[resource].items()}

    def _compute_costs(self, request: Request) -> dict[str, float]:
        needed = tuple([(name, self._reserved[name] + amount) for name, amount in request])
        own = {
            node: self._demand.compute_cost([self.free[name][node] for name, _ in needed], needed)
            for node in self._own.load["pods"]
        }
        return self._demand.costs(self._stages, needed) | own

    def _weigh_rivals(self, request: Request) -> float:
        """Return the weight of all rivals. Each fault adds the load of the heaviest node or zone, which it may displace."""
        names = tuple([name for name, _ in request])
        displaced = [self._weigh_heaviest(names, is_by_zone=fault == "zone_loss") for fault in self._all.faults]
        return float(sum(displaced) + self._all.rival_weight[names] - self._own.rival_weight[names])

    def _weigh_heaviest(self, names: tuple[str, ...], *, is_by_zone: bool) -> Fraction:
        own = self._own.domains[is_by_zone, names]
        # The domains that follow weigh no more than the first one in which the group has no pod.
        heaviest = islice(self._all.domains[is_by_zone, names].items(), len(own) + 1)
        return max([weight - own.get(domain, 0) for domain, weight in heaviest], default=Fraction())
