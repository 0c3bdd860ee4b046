"""PrioritySort: pods of a higher priority come first."""

from kubeproof.impl.scheduler.framework import Plugin, PodInfo


class PrioritySort(Plugin):
    """The order of the scheduling queue."""

    name = "PrioritySort"

    def queue_sort(self, pod: PodInfo) -> int:
        return -pod.priority
