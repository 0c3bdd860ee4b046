"""How many pods an event leaves a Deployment or StatefulSet, wherever they are. This is the arithmetic of `bounds`.

Nothing but the event makes a pod unready. A controller deletes an available pod, and the API server evicts one, only while its
count stays within the limit. A rollout that changes the size is no exception: both controllers scale first, and then replace
pods within the limits of the new size. If an autoscaler raises that size meanwhile, no ReplicaSet shrinks. If it lowers
it, they shrink in proportion, whichever of their pods are ready (`Tally._fewest_if_lowered`).
"""

from typing import NamedTuple

from kubeproof.conformance.manifests.planning.sizes import count_replaced
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.controllers.rollout import Rollout

EVICTING = ("drain", "upgrade")


class Tally(NamedTuple):
    """One workload under one event."""

    event: str
    workload: Json
    """Its last version."""
    sizes: tuple[int, ...]
    """The installed replicas, then those that a rollout applies, and then those to which an autoscaler corrects these."""
    is_replacing: bool
    """Whether a rollout replaces its pods."""
    evictions: int
    """How many of its pods the budgets can spare."""

    @property
    def is_deployment(self) -> bool:
        """Whether it is not a StatefulSet."""
        return bool(self.workload["kind"] == "Deployment")

    @property
    def recreates(self) -> bool:
        """Whether its strategy is Recreate."""
        return self.is_deployment and Rollout(self.workload, None, ()).recreates

    @property
    def is_resized(self) -> bool:
        """Whether the event changes its replicas."""
        return len({*self.sizes}) > 1

    @property
    def is_corrected(self) -> bool:
        """Whether its autoscaler acts during the rollout."""
        return len(self.sizes) > 2

    @property
    def is_lowered(self) -> bool:
        """Whether the rollout applies more replicas than its autoscaler allows."""
        return self.is_corrected and self.sizes[1] > self.sizes[2]

    @property
    def surge(self) -> int:
        """By how much the sizes of its ReplicaSets may exceed the replicas, once these are applied."""
        return self.count_surge(max(self.sizes[1:] or self.sizes))

    def count_surge(self, replicas: int) -> int:
        """Return how many pods the rollout may add to so many replicas."""
        if not (self.is_deployment and self.is_replacing):
            return 0
        return Rollout({"spec": self.workload["spec"] | {"replicas": replicas}}, None, ()).max_surge

    @property
    def may_overshoot(self) -> bool:
        """Whether the correction can leave the new ReplicaSet with more than the replicas, so that it deletes pods.

        While the old one has a pod, each gets its rounded share of the replicas and the surge, and the larger one the rest.
        """
        if not self.is_corrected or self.is_lowered:
            return self.is_lowered
        _, applied, corrected = self.sizes
        before, after = self._list_totals()
        if before < 2:
            return False
        share, least_of_old = (int(size * after / before + 0.5) for size in (min(applied, before - 1), 1))
        return max(share, after - least_of_old) > corrected

    def _list_totals(self) -> list[int]:
        """Return the most pods that the ReplicaSets may request together, before and after the correction."""
        return [size + self.count_surge(size) for size in self.sizes[1:]]

    def count_unavailable(self, replicas: int) -> int:
        """Return how many of so many replicas the rollout may take at a time."""
        return count_replaced(self.workload, replicas) if self.is_replacing else 0

    @property
    def fewest_ready(self) -> int:
        """So many pods stay ready."""
        installed, *later = self.sizes
        if self.event in EVICTING:
            return max(0, installed - self.evictions)
        if self.is_lowered:
            return max(0, min(installed, self._fewest_if_lowered))
        if self.event in ("install", "rollout"):
            return max(0, min([installed, *[size - self.count_unavailable(size) for size in later]]))
        return 0

    @property
    def _fewest_if_lowered(self) -> int:
        """So many pods stay ready through a correction downwards, if as many were installed.

        The Deployment controller keeps the size of the old ReplicaSet, plus the available pods that the new one reports, at the
        required number. That report may be from before both shrank in proportion. Rounding takes two more pods at most.
        """
        _, applied, corrected = self.sizes
        if not (self.is_deployment and self.is_replacing) or self.recreates:
            return corrected - self.count_unavailable(applied)
        before, after = self._list_totals()
        return min(size - self.count_unavailable(size) for size in (applied, corrected)) * after // before - 2

    @property
    def most_undeleted(self) -> int:
        """The most pods that are not being deleted.

        The sizes of two ReplicaSets add up to `replicas + maxSurge`. The old one shrinks by at most `maxSurge + maxUnavailable`,
        and not again until it reports that it has deleted those pods.
        """
        final = self.sizes[-1]
        if not (self.is_deployment and self.is_replacing) or self.recreates:
            return max(self.sizes)
        largest = max(self._list_totals()) if self.is_corrected else final
        both = max(self.sizes[0], largest) + largest
        if self.is_resized or self.workload["spec"].get("minReadySeconds"):  # An old pod may then be missing from that report.
            return both
        return min(both, final + 2 * self.surge + self.count_unavailable(final))

    @property
    def most_pods(self) -> int:
        """The most pods, terminating ones included. A drain ends only when its pods are gone, so each replica has two at most."""
        if not self.is_deployment or self.event == "install":
            return max(self.sizes)
        return 3 * max(self.sizes) + 2 * self.surge if self.is_corrected else 2 * max(self.sizes)
