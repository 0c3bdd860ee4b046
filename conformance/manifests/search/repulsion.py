"""Bounds how many pods of a workload are installed on one node, if they prefer to avoid each other.

The search of the placements (`placements`) tells that exactly, but does not end for a few dozen pods of two workloads. This
argument holds for any number. It compares a node that has k pods of the workload with the others of its block, from which it
differs only in its pods. Two scores read these:

- The default spread over nodes is lower only for a node that has more than k pods.
- The anti-affinity is not higher only for a node whose penalty is about that of k such pods, or more. "About" is a hundredth of
  all penalties, which the scheduler may lose by rounding.

If there are too few pods to make each node of the block one of those, another node wins, and so no node gets more than k.
"""

from collections.abc import Sequence

from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.plugins.affinity_terms import affinity_of
from kubeproof.impl.scheduler.plugins.spread_constraints import HOSTNAME


def weigh_repulsion(pod: PodInfo) -> int:
    """Return the penalty that a pod gets on a node for each of its siblings there. The terms of both pods count."""
    return -2 * sum(weight for term, weight in affinity_of(pod).preferred if term.key == HOSTNAME and term.selects(pod))


def count_most_on_node(pod: PodInfo, linked: Sequence[tuple[PodInfo, int]], nodes: int) -> int:
    """Return the most pods like this one on a node of a block of so many, if no filter tells those nodes apart.

    `linked` has a pod of each workload of the installation, its own included, with its replicas.
    """
    pods = sum(replicas for _, replicas in linked)
    if not all(_only_repels(other) for other, _ in linked):
        return pods
    repulsion = weigh_repulsion(pod)
    penalties = sum((_weigh_all(pod) + _weigh_all(other)) * replicas for other, replicas in linked)
    for most in range(1, pods):
        threshold = most * repulsion - (penalties // 100 + 1)
        if threshold > 0 and pods // (most + 1) + penalties // threshold < nodes:
            return most
    return pods


def _weigh_all(pod: PodInfo) -> int:
    return -sum(weight for _, weight in affinity_of(pod).preferred)


def _only_repels(pod: PodInfo) -> bool:
    """Whether a pod attracts no other, and has no further rule about the pods on a node."""
    affinity = affinity_of(pod)
    if affinity.required or any(weight > 0 or term.chosen_namespaces for term, weight in affinity.preferred):
        return False
    keys = [term.key for term in affinity.required_anti]
    keys += [constraint["topologyKey"] for constraint in pod.spec.get("topologySpreadConstraints") or ()]
    return HOSTNAME not in keys
