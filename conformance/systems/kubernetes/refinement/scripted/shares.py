"""Assigns numbered CPUs of a node to its pods, for the refinement mappings about capacity.

The specifications avoid arithmetic: a node is a set of units, and pods fit if their shares of these units are disjoint. So
conditional_binding.py and control_plane.py must turn "requests 2 CPUs" into a share such as "CPUs 0 and 1 of node-a". On an
overcommitted node the shares overlap, which the specification rejects.
"""

from math import ceil
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.amounts import ONE, sum_pod_resources
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, name, parse_amount, uid


class Share(NamedTuple):
    """Some processors of a node, by their numbers."""

    node: str
    processors: tuple[int, ...]

    @property
    def units(self) -> list[tuple[str, int]]:
        """The processors, as elements that differ from those of other nodes."""
        return [(self.node, number) for number in self.processors]


def _count_requested_cpus(pod: Object) -> float:
    return sum_pod_resources(pod["spec"], "requests").get("cpu", 0) / ONE


def has_whole_processors(pods: list[Object]) -> bool:
    """Whether no pod requests a part of a processor."""
    return all(_count_requested_cpus(pod).is_integer() for pod in pods)


def choose_share(pod: Object, node: Object, taken: dict[str, Share]) -> Share:
    """Choose processors for a pod, given the shares that are `taken` by pod UID. If too few are free, it also gets used ones."""
    used = {unit for other, share in taken.items() if other != uid(pod) for unit in share.units}
    numbers = range(int(parse_amount(at(node, "status", "allocatable", "cpu"))))
    free_first = sorted(numbers, key=lambda number: (name(node), number) in used)
    return Share(name(node), tuple(free_first[: ceil(_count_requested_cpus(pod))]))
