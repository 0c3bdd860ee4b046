"""NodeResourcesFit: a node needs room for what a pod requests (kube-scheduler, plugins/noderesources/fit.go)."""

from collections.abc import Sequence
from functools import cache

from kubeproof.impl.scheduler.framework import (
    Change,
    Code,
    CycleState,
    NodeInfo,
    PerNode,
    Plugin,
    PodInfo,
    Setting,
    Status,
    per_node,
    remembered,
)
from kubeproof.impl.scheduler.plugins.requests import (
    Amounts,
    allocatable,
    is_extended,
    is_scalar,
    requests,
    scored_container_requests,
    scored_requests,
    scored_used,
    specified_requests,
    used,
)
from kubeproof.impl.scheduler.plugins.scoring_strategies import DEFAULT_STRATEGY, ScoringStrategy, strategy_of

TOO_MANY_PODS = "Too many pods"
SCORED = "NodeResourcesFit/scored"
Requested = tuple[tuple[str, int], ...]
"""Resources with their amounts."""


class NodeResourcesFit(Plugin):
    """Extended resources can be ignored by name or by group, which is the part before the slash."""

    name = "NodeResourcesFit"

    def __init__(
        self,
        strategy: ScoringStrategy = DEFAULT_STRATEGY,
        ignored_resources: frozenset[str] = frozenset(),
        ignored_groups: frozenset[str] = frozenset(),
    ) -> None:
        self._strategy, self._ignored, self._ignored_groups = strategy, ignored_resources, ignored_groups

    @classmethod
    def configured(cls, arguments: Setting) -> NodeResourcesFit:
        arguments.allow("ignoredResources", "ignoredResourceGroups", "scoringStrategy")
        groups = arguments.at("ignoredResourceGroups").items()
        for each in groups:
            if "/" in each.text():
                raise each.wrong("a name without a slash")
        resources = frozenset([each.text() for each in arguments.at("ignoredResources").items()])
        return cls(strategy_of(arguments.at("scoringStrategy")), resources, frozenset([each.text() for each in groups]))

    def queueing_hint(self, pod: PodInfo, change: Change) -> bool:
        if change.resource == "nodes" and change.new:
            offered, wanted = allocatable(change.new), _wanted(pod)  # also what the filter ignores
            if any(amount > offered.get(name, 0) for name, amount in wanted):
                return False
            before = allocatable(change.old) if change.old else {}
            return change.old is None or any(offered.get(name, 0) > before.get(name, 0) for name, _ in wanted)
        old, new = change.old, change.new
        if not isinstance(old, PodInfo) or new is None:
            return isinstance(old, PodInfo) and old.takes_room
        assert isinstance(new, PodInfo)
        if change.is_update_of(pod):
            now = requests(new)
            return any(amount > now.get(name, -1) for name, amount in requests(old).items())
        return bool(new.node_name) and _needs_less(old, new, requests(pod))

    def pre_filter(self, state: CycleState) -> None:
        state.data[self.name] = _rejection(tuple([each for each in _wanted(state.pod) if not self._is_ignored(each[0])]))

    def filter(self, state: CycleState, node: NodeInfo) -> Status | None:
        return self.filter_of(state)(node)

    def filter_of(self, state: CycleState) -> PerNode[Status | None]:
        rejection: PerNode[Status | None] = state.data[self.name]
        return rejection

    def pre_score(self, state: CycleState, nodes: Sequence[NodeInfo]) -> None:
        is_wrong = state.profile.bugs.pod_level_requests_not_scored
        wanted = scored_container_requests(state.pod) if is_wrong else scored_requests(state.pod)
        counted = [(name, wanted.get(name, 0)) for name, _ in self._strategy.resources]
        state.data[SCORED] = _score(self._strategy, tuple([each for each in counted if each[1] or not is_scalar(each[0])]))

    def score(self, state: CycleState, node: NodeInfo) -> int:
        return self.score_of(state)(node)

    def score_of(self, state: CycleState) -> PerNode[int]:
        score: PerNode[int] = state.data[SCORED]
        return score

    def _is_ignored(self, name: str) -> bool:
        return is_extended(name) and (name in self._ignored or name.split("/")[0] in self._ignored_groups)


def _wanted(pod: PodInfo) -> Requested:
    """The requests that are not 0, and a place for the pod itself."""
    return (("pods", 1), *[(name, amount) for name, amount in specified_requests(pod).items() if amount])


@per_node
def _rejection(node: NodeInfo, wanted: Requested) -> Status | None:
    """Names all that is missing. Evictions do not help if the whole node is too small."""
    free = _free(node)
    missing = [(name, amount) for name, amount in wanted if amount > free.get(name, 0)]
    if not missing:
        return None
    offered = allocatable(node.node)
    is_too_small = any(amount > offered.get(name, 0) for name, amount in missing if name != "pods")
    return _status(tuple([name for name, _ in missing]), is_too_small)


@per_node
def _score(node: NodeInfo, strategy: ScoringStrategy, wanted: Requested) -> int:
    offered, taken = allocatable(node.node), scored_used(node)
    weights = dict(strategy.resources)
    return strategy.score(
        [(weights[name], taken.get(name, 0) + amount, offered[name]) for name, amount in wanted if offered.get(name)]
    )


@remembered
def _free(node: NodeInfo) -> Amounts:
    taken = used(node)
    free = {name: amount - taken.get(name, 0) for name, amount in allocatable(node.node).items()}
    return free | {"pods": free.get("pods", 0) - len(node.pods)}


@cache
def _status(missing: tuple[str, ...], is_too_small: bool) -> Status:
    reasons = tuple([TOO_MANY_PODS if name == "pods" else f"Insufficient {name}" for name in missing])
    return Status(Code.UNRESOLVABLE if is_too_small else Code.UNSCHEDULABLE, reasons)


def _needs_less(old: PodInfo, new: PodInfo, wanted: Amounts) -> bool:
    """Whether a pod needs less than before of something that is wanted."""
    before, after = requests(old), requests(new)
    return any(amount and before.get(name, 0) > after.get(name, 0) for name, amount in wanted.items())
