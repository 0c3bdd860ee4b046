"""NodeResourcesBalancedAllocation: prefers nodes that a pod makes more balanced, with as much of each resource in use."""

from collections.abc import Iterable, Sequence
from math import sqrt

from kubeproof.impl.release import Behaviour
from kubeproof.impl.scheduler.framework import SKIP, CycleState, NodeInfo, PerNode, Plugin, Setting, Status, per_node
from kubeproof.impl.scheduler.plugins.requests import allocatable, is_scalar, requests, used
from kubeproof.impl.scheduler.plugins.scoring_strategies import weights_of


class NodeResourcesBalancedAllocation(Plugin):
    """Compares the `resources` with each other."""

    name = "NodeResourcesBalancedAllocation"

    def __init__(self, resources: tuple[str, ...] = ("cpu", "memory")) -> None:
        self._resources = resources

    @classmethod
    def configured(cls, arguments: Setting) -> NodeResourcesBalancedAllocation:
        arguments.allow("resources")
        resources = weights_of(arguments.at("resources"), most=1)
        return cls(tuple([name for name, _ in resources])) if resources else cls()

    def pre_score(self, state: CycleState, nodes: Sequence[NodeInfo]) -> Status | None:
        requested = requests(state.pod)
        wanted = [(name, requested.get(name, 0)) for name in self._resources]
        scores_change = state.profile.release.has(Behaviour.BALANCE_SCORES_CHANGE)
        state.data[self.name] = _score(tuple([each for each in wanted if each[1] or not is_scalar(each[0])]), scores_change)
        return None if any(amount for _, amount in wanted) else SKIP

    def score(self, state: CycleState, node: NodeInfo) -> int:
        return self.score_of(state)(node)

    def score_of(self, state: CycleState) -> PerNode[int]:
        score: PerNode[int] = state.data[self.name]
        return score


@per_node
def _score(node: NodeInfo, wanted: tuple[tuple[str, int], ...], scores_change: bool) -> int:
    """Score the change of the balance, with 75 for none, or else the balance with the pod."""
    offered, taken = allocatable(node.node), used(node)
    amounts = [(taken.get(name, 0), amount, offered[name]) for name, amount in wanted if offered.get(name)]
    without_pod = _balance([min(before / total, 1.0) for before, _, total in amounts])
    with_pod = _balance([min((before + amount) / total, 1.0) for before, amount, total in amounts])
    return 50 + (50 + with_pod - without_pod) // 2 if scores_change else with_pod


def _balance(shares: Sequence[float]) -> int:
    """100 if the same share of every resource is used, less with the standard deviation."""
    if len(shares) == 2:
        deviation = abs((shares[0] - shares[1]) / 2)
    elif len(shares) > 2:
        mean = _sum(shares) / len(shares)
        deviation = sqrt(_sum([(each - mean) * (each - mean) for each in shares]) / len(shares))
    else:
        deviation = 0.0
    return int((1 - deviation) * 100)


def _sum(numbers: Iterable[float]) -> float:
    """The sum as Go computes it: `sum` rounds better."""
    total = 0.0
    for number in numbers:
        total += number
    return total
