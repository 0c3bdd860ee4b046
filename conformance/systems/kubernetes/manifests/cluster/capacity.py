"""The capacity of nodes: what pods outside a group take, and whether they might leave too little.

Pods of a dump that an event does not move are load. All other pods are rivals, which might be anywhere. The weight of a pod is
the largest share of a node that it requests of any resource. To keep a pod off a node, rivals must add some weight there: the
node's cost. Nodes whose costs add up to more than the weight of all rivals cannot all be full.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence

from kubeproof.conformance.systems.kubernetes.manifests.cluster.inventory import Inventory
from kubeproof.conformance.systems.kubernetes.manifests.cluster.workloads import Workload
from kubeproof.conformance.systems.kubernetes.manifests.events import FAULTS, Stage
from kubeproof.conformance.systems.kubernetes.manifests.state import Memo
from kubeproof.impl.scheduler.framework import ObjectInfo, PodInfo, remembered
from kubeproof.impl.scheduler.plugins.requests import allocatable, requests

ZONE = "topology.kubernetes.io/zone"
Request = tuple[tuple[str, int], ...]
"""What a pod takes of each resource, including `pods`."""


@remembered
def request_of(pod: PodInfo) -> Request:
    """What a pod takes."""
    return tuple(sorted([(name, amount) for name, amount in (requests(pod) | {"pods": 1}).items() if amount]))


def largest(all_requests: Iterable[Request]) -> Request:
    """The most that any of them takes of each resource."""
    return tuple(dict(sorted([each for request in all_requests for each in request])).items())


class Demand:
    """What the pods of all workloads request, and what the nodes offer."""

    def __init__(self, inventory: Inventory) -> None:
        nodes = [*map(ObjectInfo, inventory.nodes)]
        self.offered = {node.name: allocatable(node) for node in nodes}
        self.zones = {node.name: node.labels.get(ZONE, "") for node in nodes}
        self.scale = dict(largest([tuple(each.items()) for each in self.offered.values()]))
        self.requests = {workload: largest(map(request_of, pods)) for workload, pods in inventory.samples.items()}
        self.priorities = {workload: {pod.priority for pod in pods} for workload, pods in inventory.samples.items()}
        self.placed = {
            workload: [(pod.node_name, request_of(pod)) for pod in map(PodInfo, workload.pods) if pod.node_name in self.offered]
            for workload in inventory.workloads
        }
        self.weights: Memo[tuple[Request, tuple[str, ...]], float] = Memo(self._weight)
        """By a request, and the resources that count."""
        self.motion: Memo[tuple[Stage, ...], dict[Workload, tuple[bool, int]]] = Memo(self._motion)
        """For each workload whether its pods are load, and how many others it may have."""

    def _weight(self, key: tuple[Request, tuple[str, ...]]) -> float:
        request, names = key
        return max(amount / (self.scale.get(name) or 1) for name, amount in request if name in names)

    def _motion(self, stages: tuple[Stage, ...]) -> dict[Workload, tuple[bool, int]]:
        events = {each for stage in stages for each in stage.events}
        motion = {}
        for workload, placed in self.placed.items():
            is_daemon = workload.ref.kind == "DaemonSet"
            is_moved = "upgrade" in events and workload.ref.kind not in ("DaemonSet", "Pod")
            is_load = bool(placed) and not (is_moved or workload.changes_in(stages) or ("scale" in events and workload.limits))
            missing = 0 if is_daemon else max(0, workload.peak(stages) - len(placed))
            motion[workload] = is_load, missing if is_load else workload.peak(stages)
        return motion


class Capacity:
    """What the other workloads leave to a group during an event."""

    def __init__(self, demand: Demand, own: Collection[Workload], stages: tuple[Stage, ...]) -> None:
        self._demand = demand
        self._faults = [each for stage in stages for each in stage.events if each in FAULTS]
        self.free = {node: dict(amounts) for node, amounts in demand.offered.items()}
        """What the load leaves."""
        self.own_request = largest([demand.requests[each] for each in own])
        self.has_equal_requests = len({demand.requests[each] for each in own}) == 1 and all(
            len(each.versions) == 1 for each in own
        )
        self._rivals: Counter[Request] = Counter()
        self._reserved: Counter[str] = Counter()
        """What DaemonSets may take on every node."""
        self._displaced: list[tuple[str, Request]] = []
        members = set(own)
        others = [each for each in demand.placed if each not in members]
        self._lowest_priority = min([priority for each in others for priority in demand.priorities[each]], default=None)
        for workload in others:
            self._add(workload, *demand.motion[stages][workload])
        self.is_ample = self._fits_everywhere([(demand.requests[each], each.peak(stages)) for each in own])
        """Whether each node can take all pods of the group together with all rivals. Then capacity decides nothing."""
        self.has_rivals = not self.is_ample and bool(+self._rivals or +self._reserved or (self._displaced and self._faults))
        self.rival_weight: Memo[Request, float] = Memo(self._rival_weight)
        """The weight of all rivals against a request."""
        self.cost: Memo[tuple[str, Request], float] = Memo(self._cost)
        """By a node without pods of the group, and a request."""

    def slots(self, node: str) -> int:
        """How many pods of the group a node takes at least."""
        return max(0, min(self.free[node].get(name, 0) // amount for name, amount in self.own_request))

    def weight(self, pods: Iterable[Request], request: Request) -> float:
        """The weight of some pods against a request."""
        names = tuple([name for name, _ in request])
        return sum(self._demand.weights[each, names] for each in pods)

    def outranks_others(self, priority: int) -> bool:
        """Whether a pod may preempt pods outside the group."""
        return self._lowest_priority is not None and priority > self._lowest_priority

    def _add(self, workload: Workload, is_load: bool, count: int) -> None:
        request = self._demand.requests[workload]
        if workload.ref.kind == "DaemonSet":
            self._reserved.update({name: amount * count for name, amount in request})
        else:
            self._rivals[request] += count
        for node, taken in self._demand.placed[workload] if is_load else ():
            free = self.free[node]
            for name, amount in taken:
                free[name] = free.get(name, 0) - amount
            if workload.ref.kind != "DaemonSet" and (workload.ref.kind != "Pod" or workload.is_load):
                self._displaced.append((node, taken))

    def _fits_everywhere(self, own: Sequence[tuple[Request, int]]) -> bool:
        needed = self._reserved.copy()
        pods = [*own, *self._rivals.items()]
        if self._faults:
            pods += [(request, 1) for _, request in self._displaced]
        for request, count in pods:
            for name, amount in request:
                needed[name] += amount * count
        return all(free.get(name, 0) >= needed[name] for free in self.free.values() for name, _ in self.own_request)

    def _rival_weight(self, request: Request) -> float:
        by_node: dict[str, list[Request]] = {}
        by_zone: dict[str, list[Request]] = {}
        for node, taken in self._displaced if self._faults else ():
            by_node.setdefault(node, []).append(taken)
            by_zone.setdefault(self._demand.zones[node], []).append(taken)
        displaced = [self._heaviest(by_zone if fault == "zone_loss" else by_node, request) for fault in self._faults]
        return sum(displaced) + sum(count * self.weight([each], request) for each, count in self._rivals.items())

    def _heaviest(self, places: Mapping[str, Sequence[Request]], request: Request) -> float:
        return max([self.weight(pods, request) for pods in places.values()], default=0)

    def _cost(self, key: tuple[str, Request]) -> float:
        node, request = key
        free = self.free[node]
        scale = self._demand.scale
        return min((free.get(name, 0) - self._reserved[name] - amount + 1) / (scale.get(name) or 1) for name, amount in request)
