"""Terms of pod affinity and anti-affinity: which other pods a pod wants to be near to, or far from."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import NamedTuple

from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.selectors import Selector
from kubeproof.impl.scheduler.framework import PodInfo, Snapshot, remembered
from kubeproof.impl.scheduler.framework.infos import Object

Labels = Mapping[str, str]
NO_LABELS: Labels = {}


@dataclass(frozen=True, eq=False, slots=True)
class AffinityTerm:
    """Selects pods of some `namespaces`, and of those that `chosen_namespaces` selects by their labels.

    Nodes with the same value of the label `key` are near to each other. Make terms with `affinity_term`: equal ones are the same
    object, which is found quickly.
    """

    key: str
    selector: Selector
    namespaces: frozenset[str]
    chosen_namespaces: Selector | None

    def selects(self, pod: PodInfo, namespace_labels: Labels = NO_LABELS) -> bool:
        """Whether the term selects a pod whose namespace has these labels."""
        is_there = pod.namespace in self.namespaces or (
            self.chosen_namespaces is not None and self.chosen_namespaces.matches(namespace_labels)
        )
        return is_there and self.selector.matches(pod.labels)

    def resolved(self, snapshot: Snapshot, keeps_selector: bool) -> AffinityTerm:
        """The term with the names of the namespaces that it chooses, so that their labels are not needed any more.

        `keeps_selector` is the bug excluded_namespaces_match.
        """
        chosen = self.chosen_namespaces
        if chosen is None or not chosen.requirements:
            return self
        names = [each.name for each in snapshot.all("namespaces") if chosen.matches(each.labels)]
        return affinity_term(self.key, self.selector, self.namespaces.union(names), chosen if keeps_selector else None)


affinity_term = lru_cache(maxsize=10_000)(AffinityTerm)


class AllTerms(NamedTuple):
    """Selects pods that all terms select."""

    terms: tuple[AffinityTerm, ...]

    def selects(self, pod: PodInfo) -> bool:
        return all(term.selects(pod) for term in self.terms)


class Affinity(NamedTuple):
    """The terms of a pod. Preferred ones have a weight, which is negative for anti-affinity."""

    required: tuple[AffinityTerm, ...]
    required_anti: tuple[AffinityTerm, ...]
    preferred: tuple[tuple[AffinityTerm, int], ...]


@remembered
def affinity_of(pod: PodInfo) -> Affinity:
    """The pod affinity and anti-affinity of a pod."""
    affinity = pod.spec.get("affinity") or {}
    near, far = affinity.get("podAffinity") or {}, affinity.get("podAntiAffinity") or {}
    required, preferred = "requiredDuringSchedulingIgnoredDuringExecution", "preferredDuringSchedulingIgnoredDuringExecution"
    return Affinity(
        tuple([_term(pod, each) for each in near.get(required) or ()]),
        tuple([_term(pod, each) for each in far.get(required) or ()]),
        (*_weighted(pod, near.get(preferred) or (), 1), *_weighted(pod, far.get(preferred) or (), -1)),
    )


def _weighted(pod: PodInfo, values: Iterable[Object], sign: int) -> list[tuple[AffinityTerm, int]]:
    return [(_term(pod, each["podAffinityTerm"]), sign * each["weight"]) for each in values]


def _term(pod: PodInfo, value: Object) -> AffinityTerm:
    """Without namespaces and a selector of them, a term is about the pod's own namespace."""
    chosen, names = value.get("namespaceSelector"), frozenset(value.get("namespaces") or ())
    if chosen is None and not names:
        names = frozenset([pod.namespace])
    selector = selector_of(value.get("labelSelector"))
    return affinity_term(value["topologyKey"], selector, names, None if chosen is None else selector_of(chosen))
