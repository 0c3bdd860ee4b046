"""Chooses the numbers for a suggested budget or strategy, so that they fit the workload's size and the pace of its rollouts.

One pod at a time suits three replicas. For a hundred it makes each drain and rollout take hours, and a team that replaces
40 of them at a time has shown that it can spare those.
"""

from collections.abc import Mapping
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.inventory import find_autoscaler_limits
from kubeproof.conformance.manifests.planning.sizes import DEFAULT_UNAVAILABLE, count_replaced
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.controllers.limits import pods_of_limit

Limit = int | str
"""A number of pods, or a percentage."""
CAUTIOUS = "10%"
"""The budget of a large Deployment whose rollouts only surge, and so do not show what it can spare."""


class Pace(NamedTuple):
    """A workload, with the fewest and the most replicas that it may have."""

    workload: Json
    least: int
    most: int

    @classmethod
    def read(cls, ref: Ref, objects: Mapping[Ref, Json]) -> Pace:
        """Return the pace of one of some objects."""
        replicas = objects[ref]["spec"].get("replicas", 1)
        least, most = find_autoscaler_limits(objects.values()).get(ref, (replicas, replicas))
        return cls(objects[ref], max(1, least), most)

    @property
    def _limits(self) -> Json:
        spec = self.workload["spec"]
        return (spec.get("strategy") or spec.get("updateStrategy") or {}).get("rollingUpdate") or {}

    def choose_budget(self) -> Limit:
        """Return the `maxUnavailable` of a budget that lets a drain take what a rollout does, but never the last pod."""
        candidates: list[Limit] = []
        if self.workload["kind"] in ("Deployment", "StatefulSet"):
            replaced = count_replaced(self.workload, self.most)
            if replaced > 1:
                candidates = [self._limits.get("maxUnavailable", DEFAULT_UNAVAILABLE), DEFAULT_UNAVAILABLE]
            elif not replaced:
                candidates = [CAUTIOUS]
        fitting = (each for each in candidates if _count(each, self.most) > 1 and _count(each, self.least) < max(2, self.least))
        return next(fitting, 1)

    def choose_surge(self) -> Limit:
        """Return the `maxSurge` with which a rollout that takes no pod away replaces as many at a time as it does now."""
        limits = [self._limits.get(name) or 0 for name in ("maxSurge", "maxUnavailable")]
        fastest: Limit = max(limits, key=lambda limit: _count(limit, self.most))
        return fastest if _count(fastest, self.most) > 1 else 1

    def choose_unavailable(self) -> Limit:
        """Return the `maxUnavailable` that comes closest to that pace without a surge, within Kubernetes' default."""
        slowest: Limit = min(self.choose_surge(), DEFAULT_UNAVAILABLE, key=lambda limit: _count(limit, self.most))
        return slowest if pods_of_limit(slowest, self.most, rounds_up=False) > 1 else 1


def _count(limit: Limit, replicas: int) -> int:
    return pods_of_limit(limit, replicas, rounds_up=True)
