"""Whether pods of other groups might change a decision of the scheduler, and what the search does then."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import Literal

from kubeproof.conformance.systems.kubernetes.manifests.cluster.capacity import Capacity, Request, request_of
from kubeproof.conformance.systems.kubernetes.manifests.state import Hosts, Memo
from kubeproof.conformance.systems.kubernetes.manifests.world.topology import Topology
from kubeproof.impl.scheduler.framework import Decision, NodeInfo, PodInfo

Mode = Literal["alone", "widened", "merged"]
"""`alone`: other groups keep out of the way, so that every run is a real one. `widened`: a pod also goes wherever they might
push it, or waits. `merged`: a block is one node, and a pod goes to any that fits. The last two have all real runs, and more."""


class NeedsDepth(Exception):
    """A node holds so many pods that nodes which were taken for equal differ in whether the next one fits."""


class NeedsNodes(Exception):
    """A block may be full, so it cannot stand for its nodes."""


@dataclass
class Doubts:
    """What a search has met that it could not decide by itself."""

    is_crowded: bool = False
    """Other groups might fill the best nodes for a pod."""
    is_starved: bool = False
    """They might fill all its nodes."""
    is_entangled: bool = False
    """A pod might preempt theirs, or choose its victims by them."""
    has_untried_victims: bool = False


class Crowding:
    """Compares what rivals weigh with what it costs to fill nodes."""

    def __init__(self, capacity: Capacity, topology: Topology, hosts: Hosts, mode: Mode, peak: int) -> None:
        self._capacity = capacity
        self._topology = topology
        self._hosts = hosts
        self.mode = mode
        self._peak = peak
        self.doubts = Doubts()
        self._costs = Memo(self._sorted_costs)

    def require_depth(self, hosts: Sequence[int], spare: int = 0) -> None:
        """Raise NeedsDepth unless each node that is taken for roomy has room for another pod."""
        topology = self._topology
        for node, number in enumerate(hosts) if any(topology.limited) else ():
            if topology.limited[topology.block_of[node]] and len(self._hosts.all[number].pods) >= topology.depth + spare:
                raise NeedsDepth

    def choices(self, pod: PodInfo, decision: Decision) -> tuple[list[NodeInfo], bool]:
        """The nodes to which a pod may go, and whether one of them certainly has room."""
        if self.mode == "merged":
            return [*decision.feasible], True
        ranked = sorted(zip(decision.totals, decision.feasible, strict=True), key=lambda each: -each[0])
        tiers = [[node for _, node in tier] for _, tier in groupby(ranked, lambda each: each[0])]
        if not self._capacity.has_rivals:
            return tiers[0], True
        reached: list[NodeInfo] = []
        for tier in tiers:
            reached += tier
            if not self._may_be_full(pod, reached):
                return reached if self.mode == "widened" else tiers[0], True
            self.doubts.is_crowded = True
        self._starves(pod)
        return (reached, False) if self.mode == "widened" else (tiers[0], True)

    def without_node(self, pod: PodInfo, *, has_victims: bool, lacks_only_room: Callable[[], bool]) -> None:
        """Note what other groups may have to do with a pod that fits nowhere."""
        if self.mode == "merged":
            return
        if (has_victims and self._capacity.has_rivals) or (self._may_preempt(pod) and lacks_only_room()):
            self.doubts.is_entangled = True

    def on_named_node(self, pod: PodInfo, node: NodeInfo) -> None:
        """Note whether other groups might make a kubelet reject a pod that names its node."""
        if self._capacity.has_rivals and self._may_be_full(pod, [node]):
            self.doubts.is_entangled = True

    def require_room(self, pod: PodInfo, blocks: Sequence[int], present: int) -> None:
        """Raise NeedsNodes unless merged blocks that hold so many pods of the group have room for another one.

        Terminating pods only delay it, unless it can preempt.
        """
        request = request_of(pod)
        capacity = self._capacity
        own = capacity.weight([capacity.own_request], request) * (self._peak if self._may_preempt(pod) else present)
        if sum(max(0, cost) for block in blocks for cost in self._costs[block, request]) <= capacity.rival_weight[request] + own:
            raise NeedsNodes

    def _may_preempt(self, pod: PodInfo) -> bool:
        return self._capacity.outranks_others(pod.priority) and pod.spec.get("preemptionPolicy") != "Never"

    def _starves(self, pod: PodInfo) -> None:
        self.doubts.is_starved = True
        self.doubts.is_entangled |= self._may_preempt(pod)

    def _may_be_full(self, pod: PodInfo, nodes: Sequence[NodeInfo]) -> bool:
        """In a symmetric state these may be any nodes of their blocks, so the cheapest ones count."""
        request = request_of(pod)
        capacity = self._capacity
        topology = self._topology
        taken: dict[int, list[float]] = {}
        for node in nodes:
            block = topology.block_of[topology.number[node.name]]
            taken.setdefault(block, []).append(capacity.weight(map(request_of, node.pods), request) if node.pods else 0)
        cost = sum(
            max(0, each - own)
            for block, weights in taken.items()
            for each, own in zip(self._costs[block, request], sorted(weights), strict=False)
        )
        return cost <= capacity.rival_weight[request]

    def _sorted_costs(self, key: tuple[int, Request]) -> list[float]:
        block, request = key
        topology = self._topology
        costs = [
            sorted([self._capacity.cost[name, request] for name in topology.members[each]]) for each in topology.twins[block]
        ]
        return (
            min(costs, key=lambda some: sum(max(0, each) for each in some))
            if self.mode == "merged"
            else [*map(min, zip(*costs, strict=True))]
        )
