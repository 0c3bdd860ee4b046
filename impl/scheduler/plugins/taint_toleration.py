"""TaintToleration: pods keep away from nodes with taints that they do not tolerate."""

from collections.abc import Sequence

from kubeproof.impl.scheduler.framework import (
    SKIP,
    Change,
    CycleState,
    NodeInfo,
    ObjectInfo,
    ObjectInfos,
    Plugin,
    PodInfo,
    Status,
    remembered,
    unresolvable,
)
from kubeproof.impl.scheduler.plugins.normalization import share_of_highest
from kubeproof.impl.scheduler.plugins.tolerations import Taint, soft_taints, strict_taints, untolerated

REJECTION = unresolvable("node(s) had untolerated taint(s)")
SOFT = "TaintToleration/soft"


class TaintToleration(Plugin):
    """The effects NoSchedule and NoExecute reject pods, PreferNoSchedule costs points."""

    name = "TaintToleration"

    def queueing_hint(self, pod: PodInfo, change: Change) -> bool:
        if change.resource == "nodes" and change.new:
            return not _rejects(change.new, pod) and (change.old is None or _rejects(change.old, pod))
        return change.is_toleration_of(pod)

    def pre_filter(self, state: CycleState) -> Status | None:
        state.data[self.name] = untolerated(state.pod, _all_strict(state.snapshot.node_objects))
        return None if state.data[self.name] else SKIP

    def filter(self, state: CycleState, node: NodeInfo) -> Status | None:
        return None if state.data[self.name].isdisjoint(strict_taints(node.node)) else REJECTION

    def pre_score(self, state: CycleState, nodes: Sequence[NodeInfo]) -> None:
        state.data[SOFT] = untolerated(state.pod, _all_soft(state.snapshot.node_objects))

    def score(self, state: CycleState, node: NodeInfo) -> int:
        avoided = state.data[SOFT]
        return sum([taint in avoided for taint in soft_taints(node.node)]) if avoided else 0

    def normalize(self, scores: Sequence[int]) -> Sequence[int]:
        return [100 - each for each in share_of_highest(scores)]


@remembered
def _all_strict(nodes: ObjectInfos) -> frozenset[Taint]:
    return frozenset([taint for node in nodes.infos for taint in strict_taints(node)])


@remembered
def _all_soft(nodes: ObjectInfos) -> frozenset[Taint]:
    return frozenset([taint for node in nodes.infos for taint in soft_taints(node)])


def _rejects(node: ObjectInfo, pod: PodInfo) -> bool:
    return bool(untolerated(pod, strict_taints(node)))
