"""DefaultPreemption: evicts pods of a lower priority (kube-scheduler, framework/preemption and plugins/defaultpreemption)."""

from collections.abc import Iterable, Mapping, Sequence

from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.scheduler.framework import (
    Candidate,
    Change,
    Code,
    CycleState,
    NodeInfo,
    ObjectInfo,
    Plugin,
    PodInfo,
    PostFilterResult,
    Setting,
    Status,
    unresolvable,
    unschedulable,
)
from kubeproof.impl.scheduler.framework.scheduling import add_pod, filter_node, no_fit, remove_pod

NO_VICTIMS = unresolvable("No preemption victims found for incoming pod")
NOT_HELPFUL = unresolvable("Preemption is not helpful for scheduling")
NOW = "now"
"""Follows every time. A pod without a start time counts as started now."""


class DefaultPreemption(Plugin):
    """Looks at a percentage of the nodes, and at `candidates_min` at least."""

    name = "DefaultPreemption"

    def __init__(self, percentage: int = 10, candidates_min: int = 100) -> None:
        self._percentage, self._candidates_min = percentage, candidates_min

    @classmethod
    def configured(cls, arguments: Setting) -> DefaultPreemption:
        arguments.allow("minCandidateNodesPercentage", "minCandidateNodesAbsolute")
        percentage = arguments.at("minCandidateNodesPercentage").number(10, most=100)
        minimum = arguments.at("minCandidateNodesAbsolute").number(100, least=0 if percentage else 1)
        return cls(percentage, minimum)

    def queueing_hint(self, pod: PodInfo, change: Change) -> bool:
        """The plugins that have rejected the pod decide."""
        return False

    def post_filter(self, state: CycleState, rejected: Mapping[str, Status]) -> PostFilterResult | Status:
        if reason := _why_not_eligible(state, rejected):
            return unschedulable(f"preemption: {reason}")
        nodes = [node for node in state.snapshot.nodes.values() if rejected[node.name].code is Code.UNSCHEDULABLE]
        wanted = min(max(len(nodes) * self._percentage // 100, self._candidates_min), len(nodes))
        if nodes and not state.profile.bugs.small_clusters_spared:
            wanted = max(wanted, 1)
        start = state.choose(range(len(nodes))) if nodes else 0
        candidates: list[Candidate] = []
        reasons = dict.fromkeys(state.snapshot.nodes, NOT_HELPFUL)
        for node in [*nodes[start:], *nodes[:start]]:
            found = _victims(state, node)
            if isinstance(found, Status):
                reasons[node.name] = found
            elif wanted:
                candidates.append(found)
                if len(candidates) >= wanted and not all(each.violations for each in candidates):
                    break
        if not candidates:
            return PostFilterResult(reasons=(f"preemption: {no_fit(len(reasons), reasons.values())}",), loses_nomination=True)
        best = _best(candidates)
        chosen = state.choose(best)
        nominated = state.snapshot.nominated.get(chosen.node, ())
        lesser = [pod for pod in nominated if pod.priority < state.pod.priority and pod.key != state.pod.key]
        has_work = bool(chosen.list_evicted(state.profile.release))
        names = tuple([each.node for each in best])
        return PostFilterResult(chosen, tuple(lesser) if has_work else (), candidates=tuple(candidates), best=names)


def _why_not_eligible(state: CycleState, rejected: Mapping[str, Status]) -> str | None:
    pod = state.pod
    if pod.spec.get("preemptionPolicy") == "Never":
        return "not eligible due to preemptionPolicy=Never."
    node = state.snapshot.nodes.get(pod.nominated_node)
    if node is None or rejected[node.name].code is Code.UNRESOLVABLE:
        return None
    if any(each.priority < pod.priority and _is_evicted(each) for each in node.pods):
        return "not eligible due to a terminating pod on the nominated node."
    return None


def _is_evicted(pod: PodInfo) -> bool:
    """Whether the pod is ending because the scheduler has made room for another."""
    targets = [each for each in pod.status.get("conditions") or () if each["type"] == "DisruptionTarget"]
    expected = ("True", "PreemptionByScheduler")
    return pod.is_terminating and bool(targets) and (targets[0]["status"], targets[0].get("reason")) == expected


def _victims(state: CycleState, node: NodeInfo) -> Candidate | Status:
    """The pods to evict, or what is still in the way without all possible victims.

    Those that may stay are found one by one: first those whose budgets do not allow an eviction, the most important ones first.
    """
    possible = [pod for pod in node.pods if pod.priority < state.pod.priority]
    if not possible:
        return NO_VICTIMS
    trial = state.copy()
    for pod in possible:
        node = node.without_pod(pod)
        remove_pod(trial, pod, node)
    if rejection := filter_node(trial, node):
        return rejection
    possible = _by_importance(possible)
    violating = _violating(state, possible)
    victims = []
    for pod in sorted(possible, key=lambda each: each.key not in violating):
        with_pod = node.with_pod(pod)
        add_pod(trial, pod, with_pod)
        if filter_node(trial, with_pod) is None:
            node = with_pod
        else:
            remove_pod(trial, pod, node)
            victims.append(pod)
    if 0 < len(violating) < len(possible):
        victims = _by_importance(victims)
    return Candidate(node.name, tuple(victims), len([pod for pod in victims if pod.key in violating]))


def _by_importance(pods: Iterable[PodInfo]) -> list[PodInfo]:
    """By priority, then by who has started first.

    Of those that have not started, the last one becomes the first: in Go, they start now at every comparison anew.
    """
    numbered = [(-pod.priority, _start(pod), -number if _start(pod) == NOW else number, pod) for number, pod in enumerate(pods)]
    return [pod for *_, pod in sorted(numbered, key=lambda each: each[:3])]


def _start(pod: PodInfo) -> str:
    return pod.status.get("startTime") or NOW


def _violating(state: CycleState, pods: Sequence[PodInfo]) -> set[tuple[str, str]]:
    """The pods whose budgets do not allow that they are evicted, too."""
    found = set()
    allowed: dict[tuple[str, str], int] = {}
    for pod in pods:
        for budget in state.snapshot.all("poddisruptionbudgets", pod.namespace):
            if _protects(state, budget, pod):
                allowed.setdefault(budget.key, budget.status.get("disruptionsAllowed") or 0)
                allowed[budget.key] -= 1
                if allowed[budget.key] < 0:
                    found.add(pod.key)
    return found


def _protects(state: CycleState, budget: ObjectInfo, pod: PodInfo) -> bool:
    """Whether an eviction counts for the budget. It has counted already if the API server has noted it."""
    selector = selector_of(budget.spec.get("selector"))
    if pod.name in (budget.status.get("disruptedPods") or ()) or not selector.matches(pod.labels):
        return False
    return not state.profile.bugs.empty_selector_protects_nothing or bool(selector.requirements and pod.labels)


def _best(candidates: Sequence[Candidate]) -> list[Candidate]:
    """The candidates that do the least harm."""
    harms = [harm(each) for each in candidates]
    least = min(harms, key=lambda each: each[:4])[:4]
    latest = max([start for *rest, start in harms if tuple(rest) == least])
    return [each for each, (*rest, start) in zip(candidates, harms, strict=True) if tuple(rest) == least and start == latest]


def harm(candidate: Candidate) -> tuple[int, int, int, int, str]:
    """Violated budgets, the highest priority, the sum of priorities and the number of victims; at last the earliest start among
    the most important ones, which should be late."""
    victims = candidate.victims
    highest = victims[0].priority
    total = sum([pod.priority + 2**31 for pod in victims])
    start = min([_start(pod) for pod in victims if pod.priority == highest])
    return candidate.violations, highest, total, len(victims), start
