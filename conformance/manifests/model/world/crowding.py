"""Detects when pods outside the searched group could change a decision of the scheduler.

`kubeproof manifests` searches each group of workloads separately, although all groups share the nodes. At each scheduling
decision, `Crowding` checks whether the other groups' pods (*rivals*) could have filled the best nodes, using the weights and
costs of `model/cluster/capacity.py`. If so, it can widen the choice to the next best nodes, and it records its `Doubts`.
`search/examination.py` then decides whether the verdict stands, or needs a joint search.

It also guards the reductions that treat nodes as interchangeable (a *block*, see `topology`), and raises an exception when
capacity makes them unsound.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import chain, groupby
from typing import Literal

from kubeproof.conformance.manifests.model.cluster.capacity import Capacity, Request, compute_request
from kubeproof.conformance.manifests.model.state import Hosts, Memo
from kubeproof.conformance.manifests.model.world.topology import Topology
from kubeproof.impl.scheduler.framework import Decision, NodeInfo, PodInfo

Mode = Literal["alone", "widened", "merged"]
"""How a search treats capacity. The last two modes over-approximate: they have all real runs, and more.

- `alone`: other groups keep out of the way, so every run is a real one.
- `widened`: a pod also goes wherever other groups might push it, or stays pending.
- `merged`: each block is a single node, and a pod goes to any that passes the filters.
"""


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
        self._costs = Memo(self._compute_costs)

    def require_depth(self, hosts: Sequence[int], spare: int = 0) -> None:
        """Raise NeedsDepth unless each node whose exact capacity is ignored surely fits another pod."""
        topology = self._topology
        if not any(topology.limited):
            return
        for node, number in enumerate(hosts):
            if topology.limited[topology.block_of[node]] and len(self._hosts.all[number].pods) >= topology.depth + spare:
                raise NeedsDepth

    def choose_nodes(self, pod: PodInfo, decision: Decision) -> tuple[list[NodeInfo], bool]:
        """Return the nodes to which a pod may go, and whether one of them certainly has capacity."""
        if self.mode == "merged":
            return [*decision.feasible], True
        ranked = sorted(zip(decision.totals, decision.feasible, strict=True), key=lambda scored: -scored[0])
        tiers = [[node for _, node in tier] for _, tier in groupby(ranked, lambda scored: scored[0])]
        if not self._capacity.has_rivals:
            return tiers[0], True
        reached: list[NodeInfo] = []
        for tier in tiers:
            reached += tier
            if not self._may_be_full(pod, reached):
                return reached if self.mode == "widened" else tiers[0], True
            self.doubts.is_crowded = True
        self._note_starvation(pod)
        return (reached, False) if self.mode == "widened" else (tiers[0], True)

    def note_unschedulable(self, pod: PodInfo, *, has_victims: bool, lacks_only_room: Callable[[], bool]) -> None:
        """Note whether a pod that fits nowhere might preempt pods of other groups, or choose its victims because of them."""
        if self.mode == "merged":
            return
        if (has_victims and self._capacity.has_rivals) or (self._may_preempt(pod) and lacks_only_room()):
            self.doubts.is_entangled = True

    def note_named_node(self, pod: PodInfo, node: NodeInfo) -> None:
        """Note whether other groups might make a kubelet reject a pod that names its node."""
        if self._capacity.has_rivals and self._may_be_full(pod, [node]):
            self.doubts.is_entangled = True

    def require_capacity(self, pod: PodInfo, blocks: Sequence[int], present: int) -> None:
        """Raise NeedsNodes unless merged blocks that hold `present` pods of the group have capacity for another one.

        Terminating pods only delay it, unless it can preempt.
        """
        request = compute_request(pod)
        capacity = self._capacity
        own = capacity.weigh([capacity.own_request], request) * (self._peak if self._may_preempt(pod) else present)
        if sum(chain.from_iterable([self._costs[block, request] for block in blocks])) <= capacity.rival_weight[request] + own:
            raise NeedsNodes

    def _may_preempt(self, pod: PodInfo) -> bool:
        return self._capacity.outranks_others(pod.priority) and pod.spec.get("preemptionPolicy") != "Never"

    def _note_starvation(self, pod: PodInfo) -> None:
        self.doubts.is_starved = True
        self.doubts.is_entangled |= self._may_preempt(pod)

    def _may_be_full(self, pod: PodInfo, nodes: Sequence[NodeInfo]) -> bool:
        """Whether rivals can fill all these nodes. By symmetry they may be any nodes of their blocks, so the cheapest count."""
        request = compute_request(pod)
        capacity = self._capacity
        topology = self._topology
        taken: dict[int, list[float]] = {}
        omitted: Counter[int] = Counter()
        for node in nodes:
            number = topology.number[node.name]
            block = topology.block_of[number]
            taken.setdefault(block, []).append(capacity.weigh(map(compute_request, node.pods), request) if node.pods else 0)
            omitted[block] += topology.omitted.get(number, 0)
        remaining: list[float] = []
        for block, weights in taken.items():
            costs, empty = self._costs[block, request], omitted[block]
            remaining += costs[:empty]
            remaining += [max(0, costs[index] - own) for index, own in enumerate(sorted(weights), empty)]
        return sum(remaining) <= capacity.rival_weight[request]

    def _compute_costs(self, key: tuple[int, Request]) -> list[float]:
        """Return the sorted costs of a block's nodes. It may stand for any of its twins, so the lowest costs count."""
        block, request = key
        topology = self._topology
        costs = [self._capacity.list_costs(topology.members[twin], request) for twin in topology.twins[block]]
        if self.mode == "merged":
            return min(costs, key=sum)
        return [*map(min, zip(*costs, strict=True))]
