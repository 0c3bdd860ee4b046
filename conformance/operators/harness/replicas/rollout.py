"""Reads how an elected program is deployed: how many replicas it has, and how its workload replaces them.

The numbers are those of the Deployment controller (pkg/controller/deployment/util, ResolveFenceposts). A program whose plan has
no `deploy` is taken to run as most elected ones do: with two replicas, and with rolling updates.

A workload with two replicas gets one standby, and a larger one gets two. With one replica and no surge, only `handover` runs,
with a new pod. Two versions overlap unless the strategy ends the older one first.
"""

from collections.abc import Callable
from math import ceil, floor
from typing import NamedTuple

from kubeproof.conformance.operators.harness.inputs import CUTS, FAILOVERS, OperatorTest, OwnContainer
from kubeproof.conformance.systems.kubernetes.objects.fields import at

REPLICAS_MAX = 3
"""The third replica is a standby before and after a takeover. A fourth would only repeat that."""


class Rollout(NamedTuple):
    """The replicas of a workload, and its strategy."""

    replicas: int = 2
    overlaps: bool = True
    """Whether a new pod runs while the leader of the old ones is still there."""
    awaits_readiness: bool = False
    """Whether the leader's pod is replaced only once a new pod is ready."""
    keeps_names: bool = False
    """Whether a pod gets the name of the one that it replaces."""
    fails_over: bool = True
    """Whether a standby takes over from a leader that has crashed. With a lock for life, that leader's container restarts."""
    overlaps_unelected: bool = False
    """Whether a program without an election is rolled out so that two versions work at the same time."""
    peers: int = 0
    """The further replicas of a program that is meant to be active in all of them."""

    @property
    def has_standby(self) -> bool:
        """Whether two replicas ever run at the same time."""
        return self.replicas > 1 or self.overlaps

    def apply(self, test: OperatorTest) -> OperatorTest:
        """Return a test with the replicas that it needs. Without a change of leader, a standby would only cost time."""
        kinds = {fault.kind for fault in test.faults}
        if "upgrade" in kinds:
            is_idle = any(fault.kind == "upgrade" and not fault.point for fault in test.faults)
            return test._replace(overlaps=self.overlaps or (self.overlaps_unelected and is_idle))
        if self.peers and kinds:
            return test._replace(peers=self.peers)
        if self.has_standby and kinds & {"standby", "handover", "lease-lost"}:
            # With one replica, the standby is the pod that a rolling update adds.
            return test._replace(replicas=max(self.replicas, 2))
        return test._replace(replicas=self.replicas) if self.fails_over and kinds & {*FAILOVERS, *CUTS} else test


ALONE = Rollout(replicas=1, overlaps=False)


def read_rollout(own: OwnContainer | None) -> Rollout:
    """Return the rollout of the operator's workload. The API server must have accepted that."""
    if own is None:
        return Rollout()
    workload = own.workload.value
    given = at(workload, "spec", "replicas")
    replicas = max(given, 1) if isinstance(given, int) else 1
    running = min(replicas, REPLICAS_MAX)
    if workload["kind"] == "StatefulSet":
        is_rolling = at(workload, "spec", "updateStrategy", "type") != "OnDelete"
        return Rollout(running, overlaps=replicas > 1, awaits_readiness=is_rolling and replicas > 1, keeps_names=True)
    if at(workload, "spec", "strategy", "type") == "Recreate":
        return Rollout(running, overlaps=False)
    surge = _resolve(at(workload, "spec", "strategy", "rollingUpdate", "maxSurge"), replicas, ceil)
    unavailable = _resolve(at(workload, "spec", "strategy", "rollingUpdate", "maxUnavailable"), replicas, floor)
    if not surge:
        unavailable = max(unavailable, 1)
    awaits_readiness = unavailable < replicas
    return Rollout(running, overlaps=surge > 0 or awaits_readiness, awaits_readiness=awaits_readiness)


def _resolve(amount: int | str | None, replicas: int, rounding: Callable[[float], int]) -> int:
    """Return the pods that a number or a percentage stands for. The default is 25%."""
    if isinstance(amount, int):
        return amount
    return rounding(int((amount or "25%").removesuffix("%")) * replicas / 100)
