"""One scheduling cycle: finds the best node for a pod, or makes room for it (kube-scheduler, schedule_one.go)."""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import lru_cache
from itertools import chain, islice
from typing import NamedTuple

from kubeproof.impl.scheduler.framework.infos import NodeInfo, PerNode, PodInfo
from kubeproof.impl.scheduler.framework.plugin import Choose, CycleState, Plugin, PostFilterResult
from kubeproof.impl.scheduler.framework.profile import Profile
from kubeproof.impl.scheduler.framework.snapshot import Snapshot
from kubeproof.impl.scheduler.framework.status import SKIP, Code, Status, unresolvable

NODES_MIN = 100
"""So many feasible nodes are looked for, whatever their percentage is."""
PERCENTAGE_MIN = 5


class Decision(NamedTuple):
    """All that was decided about a pod. Either it has a `node`, or `post_filter` may have made room for it.

    - `rejection`: what a PreFilter plugin has against all nodes; a status with the code ERROR ends the cycle.
    - `rejected`: the first rejection of each node that was looked at in vain.
    - `feasible`: the nodes that fit. With several, `scores` has a list for each plugin, times its weight, and `totals` their sum.
    - `next_start`: where the search for feasible nodes of the next pod begins.
    """

    state: CycleState
    node: str = ""
    rejection: Status | None = None
    rejected: Mapping[str, Status] = {}
    feasible: Sequence[NodeInfo] = ()
    scores: Mapping[str, Sequence[int]] = {}
    totals: Sequence[int] = ()
    post_filter: PostFilterResult | None = None
    next_start: int = 0

    @property
    def best(self) -> tuple[str, ...]:
        """The nodes with the highest total."""
        highest = max(self.totals, default=0)
        return tuple([node.name for node, total in zip(self.feasible, self.totals, strict=True) if total == highest])

    @property
    def rejected_by(self) -> frozenset[str]:
        """The plugins that have rejected nodes."""
        return frozenset([status.plugin for status in self.rejected.values() if status.plugin]) | self.state.restricted_by

    @property
    def message(self) -> str:
        """The reason why the pod has no node, as events and conditions have it."""
        if self.node:
            return ""
        if not self.state.snapshot.nodes:
            return "no nodes available to schedule pods"
        if self.rejection and not self.rejection.is_rejection:
            return ", ".join(self.rejection.reasons)
        reasons = f" {', '.join(self.rejection.reasons)}." if self.rejection else ""
        text = no_fit(len(self.state.snapshot.nodes), () if reasons else self.rejected.values()) + reasons
        return " ".join([text, ", ".join(self.post_filter.reasons)]) if self.post_filter and self.post_filter.reasons else text


def schedule(
    profile: Profile, pod: PodInfo, snapshot: Snapshot, choose: Choose = lambda equal: equal[0], start: int = 0
) -> Decision:
    """Decide where a pod goes. `choose` breaks ties; the search for feasible nodes begins at the node number `start`."""
    state = CycleState(pod, snapshot, profile, choose)
    nothing = Decision(state, next_start=start)
    if not snapshot.nodes:
        return nothing
    names = pre_filter(state)
    if isinstance(names, Status):
        if not names.is_rejection:
            return nothing._replace(rejection=names)
        rejected = dict.fromkeys(snapshot.nodes, names)
        return nothing._replace(rejection=names, rejected=rejected, post_filter=_post_filter(state, rejected))
    tried: dict[str, Status] = {}
    if pod.nominated_node in snapshot.nodes:
        node = snapshot.nodes[pod.nominated_node]
        status = filter_node(state, node)
        if status is None:
            return nothing._replace(node=node.name, feasible=(node,), totals=(0,))
        tried[node.name] = status
        if names is not None:  # The release has one set for both, so this plugin is also blamed for the omitted nodes.
            state.restricted_by |= {status.plugin}
    feasible, rejected, next_start = _filter(state, names, start)
    rejected |= {name: status for name, status in tried.items() if names is not None and name not in names}
    found = nothing._replace(feasible=feasible, rejected=rejected, next_start=next_start)
    if error := next((each for each in rejected.values() if each.code is Code.ERROR), None):
        return found._replace(rejection=error)
    if not feasible:
        return found._replace(post_filter=_post_filter(state, rejected))
    if len(feasible) == 1:
        return found._replace(node=feasible[0].name, totals=(0,))
    scores = score(state, feasible)
    if isinstance(scores, Status):
        return found._replace(rejection=scores)
    found = found._replace(scores=scores, totals=list(map(sum, zip(*scores.values(), strict=True))) or [0] * len(feasible))
    return found._replace(node=choose(found.best))


def pre_filter(state: CycleState) -> Status | Collection[str] | None:
    """Prepare all filters. Returns a rejection for all nodes, or the names of the only nodes that may fit, or None for all."""
    rejection: Status | None = None
    names: frozenset[str] | None = None
    restricted_by: frozenset[str] = frozenset()
    skipped = []
    for plugin in state.profile.pre_filter:
        result = plugin.pre_filter(state)
        if result == SKIP:
            skipped.append(plugin.name)
        elif isinstance(result, Status):
            rejection = attributed(result, plugin.name)
            if result.code is not Code.UNSCHEDULABLE:  # preemption needs what the others prepare
                return rejection
        elif result is not None:
            restricted_by |= {plugin.name}
            names = frozenset(result) if names is None else names.intersection(result)
            if not names:
                state.restricted_by, several = restricted_by, len(restricted_by) > 1
                plugins = f"s) [{' '.join(sorted(restricted_by))}] simultaneously" if several else f" {plugin.name}"
                return unresolvable(f"node(s) didn't satisfy plugin{'(' if several else ''}{plugins}")
    state.skipped, state.restricted_by = frozenset(skipped), restricted_by
    return rejection or names


def filter_node(state: CycleState, node: NodeInfo) -> Status | None:
    """The first rejection of a node. Waiting pods of the same or a higher priority that are nominated for it count as there.

    The pod must fit without them, too: they might go elsewhere.
    """
    if node.name in state.snapshot.nominated:
        nominated = [
            each
            for each in state.snapshot.nominated[node.name]
            if each.priority >= state.pod.priority and each.key != state.pod.key
        ]
        if nominated:
            crowded, trial = node, state.copy()
            for each in nominated:
                crowded = crowded.with_pod(each)
                add_pod(trial, each, crowded)
            rejection = _first_rejection(_active(trial), trial, crowded)
            if rejection:
                return rejection
    return _first_rejection(_active(state), state, node)


def add_pod(state: CycleState, other: PodInfo, node: NodeInfo) -> None:
    """Let all plugins count another pod, which is on the node now."""
    for plugin in state.profile.pre_filter:
        if plugin.name not in state.skipped:
            plugin.add_pod(state, other, node)


def remove_pod(state: CycleState, other: PodInfo, node: NodeInfo) -> None:
    """Let all plugins count one pod less, which is no longer on the node."""
    for plugin in state.profile.pre_filter:
        if plugin.name not in state.skipped:
            plugin.remove_pod(state, other, node)


def score(state: CycleState, nodes: Sequence[NodeInfo]) -> dict[str, Sequence[int]] | Status:
    """The scores of the nodes by each plugin, times its weight, or an error. Plugins that have nothing to score are missing."""
    skipped = set()
    for plugin in state.profile.pre_score:
        status = plugin.pre_score(state, nodes)
        if status == SKIP:
            skipped.add(plugin.name)
        elif status is not None:
            return Status(Code.ERROR, (f'running PreScore plugin "{plugin.name}": {", ".join(status.reasons)}',), plugin.name)
    names = [node.name for node in nodes]
    scores: dict[str, Sequence[int]] = {}
    for plugin in state.profile.score:
        if plugin.name not in skipped:
            own = plugin.normalize([*map(_by_name(state, plugin.score_of(state)), names)])
            weight = state.profile.weights.get(plugin.name, 1)
            scores[plugin.name] = own if weight == 1 else [weight * each for each in own]
    return scores


def no_fit(node_count: int, rejections: Iterable[Status]) -> str:
    """The sentence that counts the reasons of all nodes."""
    counts = Counter(chain.from_iterable([each.reasons for each in rejections]))
    reasons = ", ".join(sorted([f"{count} {reason}" for reason, count in counts.items()]))
    return f"0/{node_count} nodes are available:" + (f" {reasons}." if reasons else "")


@lru_cache(maxsize=1000)
def attributed(status: Status, plugin: str) -> Status:
    """The status with the name of its plugin. Most nodes have one of a few."""
    return status._replace(plugin=plugin)


def _filter(state: CycleState, names: Collection[str] | None, start: int) -> tuple[list[NodeInfo], dict[str, Status], int]:
    """Feasible nodes until there are enough, the rejections of others, and the number of the node behind the last one."""
    nodes, nominated = state.snapshot.nodes, state.snapshot.nominated
    candidates = list(nodes)
    rejected: dict[str, Status] = {}
    if names is not None:
        candidates = [name for name in nodes if name in names]
        reason = unresolvable(f"node(s) didn't satisfy plugin(s) [{' '.join(sorted(state.restricted_by))}]")
        rejected = {name: reason for name in nodes if name not in names}
    enough = _enough(len(candidates), state.profile.percentage_of_nodes_to_score) if state.profile.score else 1
    filters = [(plugin.name, _by_name(state, plugin.filter_of(state))) for plugin in _active(state)]
    feasible: list[NodeInfo] = []
    first = start % max(len(candidates), 1)
    seen = 0
    for name in chain(islice(candidates, first, None), islice(candidates, first)):
        seen += 1
        rejection = None
        if nominated and name in nominated:
            rejection = filter_node(state, nodes[name])
        else:
            for plugin, rejection_of in filters:
                rejection = rejection_of(name)
                if rejection is not None:
                    rejection = attributed(rejection, plugin)
                    break
        if rejection is not None:
            rejected[name] = rejection
        else:
            feasible.append(nodes[name])
            if len(feasible) == enough:
                break
    return feasible, rejected, (start + seen) % len(nodes)


def _by_name[Fact](state: CycleState, of_node: Callable[[NodeInfo], Fact]) -> Callable[[str], Fact]:
    """The filter or score as a function of a node's name. Results that are remembered are found without the node."""
    if isinstance(of_node, PerNode):
        return state.snapshot.results(of_node).__getitem__
    nodes = state.snapshot.nodes
    return lambda name: of_node(nodes[name])


def _active(state: CycleState) -> list[Plugin]:
    return [plugin for plugin in state.profile.filter if plugin.name not in state.skipped]


def _first_rejection(filters: Iterable[Plugin], state: CycleState, node: NodeInfo) -> Status | None:
    for plugin in filters:
        status = plugin.filter(state, node)
        if status is not None:
            return attributed(status, plugin.name)
    return None


def _enough(count: int, percentage: int) -> int:
    """The number of feasible nodes to look for: in large clusters a part of all nodes."""
    if count < NODES_MIN:
        return count
    percentage = percentage or max(50 - count // 125, PERCENTAGE_MIN)
    return max(count * percentage // 100, NODES_MIN)


def _post_filter(state: CycleState, rejected: Mapping[str, Status]) -> PostFilterResult:
    """The result of the first plugin that makes room, or the reasons why none does."""
    outcome = PostFilterResult()
    for plugin in state.profile.post_filter:
        result = plugin.post_filter(state, rejected)
        if isinstance(result, Status):
            if result.code is Code.ERROR:
                return PostFilterResult(reasons=result.reasons)
            outcome = outcome._replace(reasons=outcome.reasons + result.reasons)
        elif result is not None:
            if result.chosen:
                return result
            outcome = result._replace(reasons=outcome.reasons + result.reasons)
    return outcome
