"""Divides the processors of nodes among their pods, for specifications in which a node is a set of units."""

from __future__ import annotations

from math import ceil
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.amounts import ONE, total_of
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, amount, at, name, uid


class Share(NamedTuple):
    """Some processors of a node, by their numbers."""

    node: str
    processors: tuple[int, ...]

    @property
    def units(self) -> list[tuple[str, int]]:
        """The processors, as elements that differ from those of other nodes."""
        return [(self.node, number) for number in self.processors]


def _processors(pod: Object) -> float:
    return total_of(pod["spec"], "requests").get("cpu", 0) / ONE


def has_whole_processors(pods: list[Object]) -> bool:
    """Whether no pod requests a part of a processor."""
    return all(_processors(pod).is_integer() for pod in pods)


def share_for(pod: Object, node: Object, taken: dict[str, Share]) -> Share:
    """Return the processors for a pod, beside those that are taken by UID. If too few are free, it gets some of the others."""
    used = {unit for other, share in taken.items() if other != uid(pod) for unit in share.units}
    numbers = range(int(amount(at(node, "status", "allocatable", "cpu"))))
    free_first = sorted(numbers, key=lambda number: (name(node), number) in used)
    return Share(name(node), tuple(free_first[: ceil(_processors(pod))]))
