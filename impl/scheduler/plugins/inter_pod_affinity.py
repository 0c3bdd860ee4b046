"""InterPodAffinity: pods that want to be near to each other, or far apart (kube-scheduler, plugins/interpodaffinity)."""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from kubeproof.impl.release import DEFAULT_RELEASE, Behaviour, Release
from kubeproof.impl.scheduler.framework import (
    SKIP,
    Change,
    CycleState,
    NodeInfo,
    Plugin,
    PodInfo,
    Setting,
    Status,
    per_node,
    unresolvable,
    unschedulable,
)
from kubeproof.impl.scheduler.plugins.affinity_terms import NO_LABELS, Affinity, AffinityTerm, AllTerms, Labels, affinity_of
from kubeproof.impl.scheduler.plugins.domains import Numbers, with_number
from kubeproof.impl.scheduler.plugins.pod_selections import pod_count

NOT_NEAR = unresolvable("node(s) didn't match pod affinity rules")
NOT_FAR = unschedulable("node(s) didn't match pod anti-affinity rules")
REJECTED_BY_OTHERS = unschedulable("node(s) didn't satisfy existing pods anti-affinity rules")
SCORES = "InterPodAffinity/scores"
Domains = Mapping[str, Numbers]
"""Numbers for the domains of each label."""
Counted = dict[str, dict[str, int]]
"""The same while they are being counted."""
Terms = tuple[AffinityTerm, ...]
ANTI_AFFINITY, AFFINITY, PREFERENCES = range(3)


class Neighbours(NamedTuple):
    """The terms of the new pod, and how often pods in each domain match.

    `near` has pods that match all terms of `affinity`, in all `near_count`, `far` matches of `anti_affinity`, and `others`
    matches of the anti-affinity that pods there have against the new one.
    """

    affinity: Terms
    anti_affinity: Terms
    near: Domains
    far: Domains
    others: Domains
    near_count: int


class InterPodAffinity(Plugin):
    """`required_weight` is what a required affinity of a pod that is there counts in the scores of others."""

    name = "InterPodAffinity"

    def __init__(self, required_weight: int = 1, ignores_preferences_of_others: bool = False) -> None:
        self._required_weight, self._ignores_others = required_weight, ignores_preferences_of_others

    @classmethod
    def configured(cls, arguments: Setting) -> InterPodAffinity:
        arguments.allow("hardPodAffinityWeight", "ignorePreferredTermsOfExistingPods")
        weight = arguments.at("hardPodAffinityWeight").number(1, most=100)
        return cls(weight, arguments.at("ignorePreferredTermsOfExistingPods").flag())

    def queueing_hint(self, pod: PodInfo, change: Change, release: Release = DEFAULT_RELEASE) -> bool:
        affinity, old, new = affinity_of(pod), change.old, change.new
        if change.resource == "nodes" and new:
            before = old.labels if old else NO_LABELS
            changed = {key for key in before.keys() | new.labels.keys() if before.get(key) != new.labels.get(key)}
            joined, left = changed & new.labels.keys(), changed & before.keys()
            return (old is None and bool(affinity.required_anti)) or bool(
                joined.intersection([term.key for term in affinity.required])
                or left.intersection([term.key for term in affinity.required_anti])
            )
        if change.resource != "pods":
            return False
        requeues_repelled = release.has(Behaviour.REPELLED_PODS_REQUEUED)
        if change.is_update_of(pod):
            return requeues_repelled and bool(old and new and old.labels != new.labels)
        if any(isinstance(each, PodInfo) and not each.takes_room for each in (old, new)):
            return False
        has_come = _is_selected(affinity.required, new) and not _is_selected(affinity.required, old)
        repels = _is_selected_by_any if release.has(Behaviour.ANY_ANTI_AFFINITY_TERM_REQUEUES) else _is_selected
        has_gone = repels(affinity.required_anti, old) and not repels(affinity.required_anti, new)
        rejected_it = new is None and isinstance(old, PodInfo) and repels(affinity_of(old).required_anti, pod)
        return has_come or has_gone or (rejected_it and requeues_repelled)

    def pre_filter(self, state: CycleState) -> Status | None:
        pod, bugs = state.pod, state.profile.bugs
        own = affinity_of(pod)
        affinity = _resolved(state, own.required)
        anti_affinity = _resolved(state, own.required_anti)
        others = _matches_of_others(state, ANTI_AFFINITY)
        near: Counted = {}
        far: Counted = {}
        if affinity:
            _count_pods(near, state, AllTerms(affinity), [(term.key, 1) for term in affinity])
        for term in anti_affinity:
            _count_pods(far, state, AllTerms((term,)), [(term.key, 1)])
        near_count = sum([sum(numbers.values()) for numbers in near.values()])
        state.data[self.name] = Neighbours(affinity, anti_affinity, near, far, others, near_count)
        has_rules = others or affinity or anti_affinity
        return None if has_rules or (not bugs.nominated_anti_affinity_unseen and _some_nominated_pod_rejects(state)) else SKIP

    def filter(self, state: CycleState, node: NodeInfo) -> Status | None:
        neighbours: Neighbours = state.data[self.name]
        if neighbours.affinity and not _is_near(state.pod, neighbours, node.labels):
            return NOT_NEAR
        if neighbours.far and _is_in(neighbours.far, node.labels):
            return NOT_FAR
        if neighbours.others and _is_in(neighbours.others, node.labels):
            return REJECTED_BY_OTHERS
        return None

    def add_pod(self, state: CycleState, other: PodInfo, node: NodeInfo) -> None:
        self._change(state, other, node, 1)

    def remove_pod(self, state: CycleState, other: PodInfo, node: NodeInfo) -> None:
        self._change(state, other, node, -1)

    def pre_score(self, state: CycleState, nodes: Sequence[NodeInfo]) -> Status | None:
        preferred = affinity_of(state.pod).preferred
        if self._ignores_others and not preferred:
            return SKIP
        scores = _matches_of_others(state, PREFERENCES)
        if self._required_weight:
            required = _matches_of_others(state, AFFINITY, self._required_weight)
            for key, numbers in required.items():
                _add(scores, key, numbers)
        for term, weight in preferred:
            _count_pods(scores, state, AllTerms(_resolved(state, (term,))), [(term.key, weight)])
        state.data[SCORES] = scores
        return None if scores else SKIP

    def score(self, state: CycleState, node: NodeInfo) -> int:
        return sum([values.get(node.labels.get(key, ""), 0) for key, values in state.data[SCORES].items() if key in node.labels])

    def normalize(self, scores: Sequence[int]) -> Sequence[int]:
        lowest = min(scores)
        difference = max(scores) - lowest
        return [int(100 * ((each - lowest) / difference)) if difference else 0 for each in scores]

    def _change(self, state: CycleState, other: PodInfo, node: NodeInfo, difference: int) -> None:
        affinity, anti_affinity, near, far, others, near_count = state.data[self.name]
        own = [term for term in affinity if term.key in node.labels] if AllTerms(affinity).selects(other) else []
        against_other = [term for term in anti_affinity if term.selects(other)]
        namespace_labels = _namespace_labels(state)
        against_pod = [term for term in affinity_of(other).required_anti if term.selects(state.pod, namespace_labels)]
        state.data[self.name] = Neighbours(
            affinity,
            anti_affinity,
            _changed(near, own, node.labels, difference),
            _changed(far, against_other, node.labels, difference),
            _changed(others, against_pod, node.labels, difference),
            near_count + difference * len(own),
        )


@per_node
def _terms_on(node: NodeInfo, kind: int) -> Mapping[AffinityTerm, int]:
    """The terms of the pods on a node, with the number of pods that have them, or the sum of their weights."""
    totals: dict[AffinityTerm, int] = {}
    for pod in node.pods_with_affinity:
        affinity = affinity_of(pod)
        of_pod = affinity.preferred if kind == PREFERENCES else [(term, 1) for term in _required(affinity, kind)]
        for term, number in of_pod:
            totals[term] = totals.get(term, 0) + number
    return totals


def _required(affinity: Affinity, kind: int) -> Terms:
    return affinity.required_anti if kind == ANTI_AFFINITY else affinity.required


@per_node
def _term_on(node: NodeInfo, kind: int, term: AffinityTerm) -> Numbers:
    """The number of one of these terms, for the node's domain."""
    number = _terms_on(kind)(node).get(term)
    return {} if number is None or term.key not in node.labels else {node.labels[term.key]: number}


@per_node
def _pods_on(node: NodeInfo, selection: AllTerms, key: str) -> Numbers:
    """The number of selected pods on a node, for its domain."""
    count = pod_count(selection)(node)
    return {node.labels[key]: count} if count and key in node.labels else {}


def _matches_of_others(state: CycleState, kind: int, factor: int = 1) -> Counted:
    """The numbers of the terms of pods that select the new pod, in each domain."""
    pod, namespace_labels = state.pod, _namespace_labels(state)
    domains: Counted = {}
    for term in state.snapshot.total(_terms_on(kind)):
        if term.selects(pod, namespace_labels):
            _add(domains, term.key, state.snapshot.total(_term_on(kind, term)), factor)
    return domains


def _count_pods(domains: Counted, state: CycleState, selection: AllTerms, keys: Sequence[tuple[str, int]]) -> None:
    """Add the number of selected pods on each node, times a weight, to its domain for each key."""
    for key, weight in keys:
        _add(domains, key, state.snapshot.total(_pods_on(selection, key)), weight)


def _changed(domains: Domains, terms: Iterable[AffinityTerm], labels: Labels, difference: int) -> Domains:
    """The domains when a pod that the terms select has come to a node with these labels, or has gone."""
    for term in terms:
        if term.key in labels:
            domain, numbers = labels[term.key], domains.get(term.key, {})
            domains = {**domains, term.key: with_number(numbers, domain, numbers.get(domain, 0) + difference)}
    return domains


def _add(domains: Counted, key: str, numbers: Numbers, factor: int = 1) -> None:
    """Add numbers, times a factor, to those of the domains for a key."""
    if key in domains or factor != 1:
        numbers = {value: domains.get(key, {}).get(value, 0) + factor * number for value, number in numbers.items()}
    if numbers:
        domains[key] = {**domains.get(key, {}), **numbers}


def _is_near(pod: PodInfo, neighbours: Neighbours, labels: Labels) -> bool:
    """Whether all terms are met. The first of several pods that want to be together may go anywhere."""
    if any(term.key not in labels for term in neighbours.affinity):
        return False
    if not neighbours.near_count:
        return AllTerms(neighbours.affinity).selects(pod)
    return all(neighbours.near.get(term.key, {}).get(labels[term.key]) for term in neighbours.affinity)


def _is_in(domains: Domains, labels: Labels) -> bool:
    """Whether a node with these labels is in a domain whose number is not 0."""
    return any(key in labels and numbers.get(labels[key]) for key, numbers in domains.items())


def _resolved(state: CycleState, terms: Terms) -> Terms:
    profile = state.profile
    keeps_selector = profile.bugs.excluded_namespaces_match and not profile.release.has(Behaviour.EXCLUDED_NAMESPACES_RESPECTED)
    return tuple([term.resolved(state.snapshot, keeps_selector) for term in terms])


def _namespace_labels(state: CycleState) -> Labels:
    namespace = state.snapshot.get("namespaces", state.pod.namespace)
    return namespace.labels if namespace else NO_LABELS


def _some_nominated_pod_rejects(state: CycleState) -> bool:
    return any(affinity_of(pod).required_anti for pods in state.snapshot.nominated.values() for pod in pods)


def _is_selected_by_any(terms: Terms, other: object) -> bool:
    return any(_is_selected((term,), other) for term in terms)


def _is_selected(terms: Terms, other: object) -> bool:
    """Whether there is a pod that all terms select."""
    return bool(terms) and isinstance(other, PodInfo) and AllTerms(terms).selects(other)
