"""Compares the victims of a cluster's scheduler with those of the reference.

Kubernetes takes the node with the least harm: the fewest violated budgets, then the lowest priorities, then the fewest victims.
It breaks the remaining ties by the times at which pods have started, and by chance. Clients cannot rely on either, so any node
with the least harm is right, and so is any order among pods of one priority.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import permutations

from kubeproof.conformance.conform.cluster.comparison.controllers import RESOURCES
from kubeproof.conformance.conform.cluster.comparison.pending import OF_PLACEMENT, OF_STORAGE, decide
from kubeproof.conformance.conform.cluster.comparison.syncs import StateView, search_caches
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, is_active, list_claim_names, name, node_of, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules.placement import DEFAULT_SCHEDULER
from kubeproof.conformance.systems.kubernetes.rules.rule import Check, Mismatch
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import key_of
from kubeproof.impl.release import Release
from kubeproof.impl.scheduler.plugins.default_preemption import harm

TIED_MAX = 4
"""Of more pods with one priority on one node, not every order is tried."""
SAMPLE = 100
"""Of more candidates, Kubernetes compares only a random part (minCandidateNodesAbsolute)."""
Lists = Mapping[str, Sequence[Object]]


def compare_victim(victim: Object, history: History, release: Release) -> Check:
    """Expect that the reference may preempt a pod, on some cache and for some pod that was recently pending."""
    preemptors = [pod for pod in _list_pending(history) if _get_priority(pod) > _get_priority(victim)]
    is_uncertain = any(
        pod["spec"]["schedulerName"] != DEFAULT_SCHEDULER or pod["spec"].get("resourceClaims") for pod in preemptors
    )
    kinds = (*OF_PLACEMENT, "poddisruptionbudgets", *(OF_STORAGE if any(map(list_claim_names, preemptors)) else ()))
    alternatives: list[str] = []

    def check(view: StateView) -> Check:
        nonlocal is_uncertain
        lists = {kind: view.all(RESOURCES[kind]) for kind in kinds}
        for preemptor in preemptors:
            others = [pod for pod in lists["pods"] if uid(pod) != uid(preemptor)]
            chosen = _list_victims(preemptor, victim, lists | {"pods": [*others, preemptor]}, release)
            if chosen is not None and key_of(victim) in chosen:
                return True
            alternatives.extend(key[1] for key in chosen or ())
            is_uncertain = is_uncertain or chosen is None or _has_rival(others, lists, release)
        return Mismatch("no preemption, as in the reference", f"that of {name(victim)}", code="preemption")

    result = search_caches(history, release, check)
    if isinstance(result, Mismatch) and is_uncertain:
        return None
    if isinstance(result, Mismatch) and alternatives:
        got = f"{name(victim)} on {node_of(victim)}"
        return Mismatch(f"a victim such as {alternatives[0]}, as in the reference", got, code="preemption victim")
    return result


def _get_priority(pod: Object) -> int:
    return int(pod["spec"].get("priority", 0))


def _list_pending(history: History) -> list[Object]:
    """Return the pods that the scheduler's queue may have had, once for each node for which they were nominated."""
    pods = [pod for state in history.iter_fresh_states("pods") for pod in state.list_unbound_pods() if is_active(pod)]
    return [*{(uid(pod), pod["metadata"]["generation"], at(pod, "status", "nominatedNodeName")): pod for pod in pods}.values()]


def _has_rival(pods: Sequence[Object], lists: Lists, release: Release) -> bool:
    """Whether the scheduler may have reserved a node for one of these pods. It does so before any object says so."""
    decisions = (decide(pod, lists, release) for pod in pods if is_active(pod) and not node_of(pod))
    return any(decision.node or (decision.post_filter and decision.post_filter.chosen) for decision in decisions)


def _list_victims(preemptor: Object, victim: Object, lists: Lists, release: Release) -> list[tuple[str, str]] | None:
    """Return the victims of an allowed choice, with `victim` if any choice has it. Return None if that cannot be decided."""
    tied: dict[tuple[str, int], list[Object]] = defaultdict(list)
    for pod in sorted(lists["pods"], key=lambda pod: uid(pod) == uid(victim)):
        if node_of(pod) and _get_priority(pod) < _get_priority(preemptor):
            tied[node_of(pod), _get_priority(pod)].append(pod)
    worst: dict[str, tuple[int, ...]] = {}
    with_victim = []
    chosen: list[tuple[str, str]] = []
    for pods in _iter_orders(lists["pods"], [*tied.values()]):
        found = decide(preemptor, {**lists, "pods": pods}, release).post_filter
        if not found or not found.chosen:
            return []
        chosen = chosen or [pod.key for pod in found.chosen.victims]
        for candidate in found.candidates:
            worst[candidate.node] = max(harm(candidate)[:4], worst.get(candidate.node, ()))
            if any(pod.key == key_of(victim) for pod in candidate.victims):
                with_victim.append(harm(candidate)[:4])
        # The order on one node does not change the harm on another.
        if with_victim and min(with_victim) <= min(worst.values()):
            return [key_of(victim)]
        if len(found.candidates) >= SAMPLE:
            return None
    return None if max(map(len, tied.values())) > TIED_MAX else chosen


def _iter_orders(pods: Sequence[Object], groups: Sequence[Sequence[Object]]) -> Iterator[Sequence[Object]]:
    """Yield the pods as they are, and then with start times that put the last ones of each group into each order."""
    yield pods
    largest = max(map(len, groups), default=0)
    for ranks in permutations(range(min(largest, TIED_MAX), 0, -1)) if largest > 1 else ():
        starts = {uid(pod): 0 for group in groups for pod in group}
        starts |= {uid(pod): rank for group in groups for pod, rank in zip(reversed(group), ranks, strict=False)}
        yield [
            pod | {"status": pod["status"] | {"startTime": timestamp(starts[uid(pod)])}} if uid(pod) in starts else pod
            for pod in pods
        ]
