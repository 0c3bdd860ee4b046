"""Decides which cases share a control plane.

Namespaces keep the cases of one family apart. But a controller acts in all namespaces, so two families can share a control plane
only if neither has objects that concern a component of the other.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from math import ceil, sqrt

from kubeproof.conformance.systems.kubernetes.corpus.case import Case
from kubeproof.conformance.systems.kubernetes.corpus.families import FAMILIES

CONCERNS = {
    "job": {"Job"},
    "statefulset": {"StatefulSet"},
    "daemonset": {"DaemonSet", "Node"},
    "replicaset": {"ReplicaSet", "ReplicationController"},
    "deployment": {"Deployment"},
    "endpoints": {"Service", "Endpoints", "Node"},
    "disruption": {"PodDisruptionBudget", "Pod"},
    "quota": {"ResourceQuota"},
    "volumes": {"PersistentVolume", "PersistentVolumeClaim", "Pod"},
    "attachments": {"Node", "Pod", "VolumeAttachment"},
    "taints": {"Node", "Pod"},
    "nodes": {"Node", "Pod"},
    "namespaces": {"Namespace"},
    "roles": {"ClusterRole"},
    "autoscalers": {"HorizontalPodAutoscaler"},
    "scheduler": {"Node", "Pod"},
    "scheduler-volumes": {"Node", "Pod", "PersistentVolume", "PersistentVolumeClaim"},
}
"""The kinds whose objects make the components of a family act, or change what they do in other namespaces.

Any other family runs alone: the garbage collector acts on everything, every case has a namespace that gets a service account, the
steps of CronJobs follow the minutes, topology hints follow all nodes, and an old release has no cleaner of legacy tokens.
"""
CASES_MAX = 60
"""When the components start, they get the work of all cases at the same moment. So much of it takes two or three seconds."""
WEIGHTS = {"namespaces": 8, "autoscalers": 2}
"""A case of these families counts as several. The deletion of a namespace takes two requests for each resource."""


def can_share(one: str, other: str) -> bool:
    """Whether the cases of two families may run in one control plane."""
    if one == other or not CONCERNS.keys() >= {one, other}:
        return one == other
    return CONCERNS[one].isdisjoint(FAMILIES[other].kinds) and CONCERNS[other].isdisjoint(FAMILIES[one].kinds)


def make_batches(cases: Iterable[Case], *, isolates: bool = False) -> list[list[Case]]:
    """Return the cases of each control plane, the longest first. Copies of a case get different ones.

    With `isolates`, no two cases meet in both their first and their second batch. So a case that crashes a program is the only
    one that loses both runs.
    """
    copies = Counter[tuple[str, str]]()
    rounds = defaultdict[int, list[Case]](list)
    for case in cases:
        copies[case.family, case.name] += 1
        rounds[copies[case.family, case.name]].append(case)
    batches: list[list[Case]] = []
    for copy, distinct in rounds.items():
        for group in _group(distinct):
            for part in _cut_square(group, into_rows=copy == 1) if isolates else [group]:
                batches += _split(part)
    return sorted(batches, key=lambda batch: -len(batch[0].steps))


def _group(cases: Sequence[Case]) -> list[list[Case]]:
    """Put each family into the first group with whose families it can share."""
    groups: list[set[str]] = []
    for family in dict.fromkeys(case.family for case in cases):
        for group in groups:
            if all(can_share(family, member) for member in group):
                group.add(family)
                break
        else:
            groups.append({family})
    return [[case for case in cases if case.family in group] for group in groups]


def _cut_square(cases: list[Case], *, into_rows: bool) -> list[list[Case]]:
    """Lay the cases out in a square, and return its rows or its columns."""
    width = ceil(sqrt(len(cases)))
    if into_rows:
        return [cases[first : first + width] for first in range(0, len(cases), width)]
    return [cases[first::width] for first in range(width)]


def _split(cases: Sequence[Case]) -> Iterator[list[Case]]:
    """Yield batches of about the same weight. Cases of one length stay together, so that some batches end early."""
    total = sum(map(_weigh, cases))
    share = total / ceil(total / CASES_MAX)
    batch: list[Case] = []
    for case in sorted(cases, key=lambda case: -len(case.steps)):
        batch.append(case)
        if sum(map(_weigh, batch)) >= share:
            yield batch
            batch = []
    if batch:
        yield batch


def _weigh(case: Case) -> int:
    return WEIGHTS.get(case.family, 1)
