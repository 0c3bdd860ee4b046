"""Says how long the faults of a path must last. The model has no time, but some of its steps wait for a timer."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.model.failover import faults
from kubeproof.conformance.systems.kubernetes.model.failover.given_plane import GivenPlane
from kubeproof.conformance.systems.kubernetes.model.failover.state import FORMER, NETWORK
from kubeproof.conformance.systems.kubernetes.model.failover.steps import ARRIVE, DISCONNECT, STALE, Move
from kubeproof.conformance.systems.kubernetes.model.failover.syncs import EVICTION, NODE_MONITOR


class Duration(NamedTuple):
    """A minimum, if a timer sets one, and its reason."""

    seconds: float | None = None
    reason: str = ""


def compute_duration(hazard: str, path: Sequence[Move], plane: GivenPlane) -> Duration:
    """Return the longest of the times that the faults of a path need."""
    durations = [_time_fault(hazard, move, path[number + 1 :], plane) for number, move in enumerate(path) if move.fault]
    if timed := [duration for duration in durations if duration]:
        return max(timed)
    if any(move.name == STALE for move in path):
        return Duration(None, "no timer protects: a watch need only lag until its controller syncs again")
    if any(move.name == ARRIVE for move in path):
        return Duration(None, "no timer protects: a request need only be overtaken by the other steps")
    return Duration()


def _time_fault(hazard: str, fault: Move, later: Sequence[Move], plane: GivenPlane) -> Duration | None:
    if fault.name == DISCONNECT:
        return _time_disconnection(later, plane)
    if fault.name not in (faults.PAUSE, faults.PARTITION, faults.MACHINE):
        return None
    process = fault.task.process
    lease = plane.find_lease(process)
    acts_late = any(move.holder in (FORMER, NETWORK) and move.task.process == process for move in later)
    if acts_late or hazard == "two_leaders":
        subject = "it" if fault.name == faults.PAUSE else "a request in the network"
        reason = (
            f"{subject} must outlast the {process}'s Lease of {lease.duration:g} s, which may be {lease.retry_period:g} s old"
        )
        return Duration(lease.takeover, reason)
    if fault.name == faults.MACHINE:
        return None
    reason = f"the {process} must miss its renew deadline of {lease.renew_deadline:g} s; less can do if its requests hang"
    return Duration(lease.survivable, reason)


def _time_disconnection(later: Sequence[Move], plane: GivenPlane) -> Duration | None:
    actors = {move.task.kind for move in later}
    if NODE_MONITOR not in actors:
        return None
    noticed = max(0, plane.node_grace - plane.heartbeat)
    reason = f"it must outlast a grace period of {plane.node_grace:g} s from a heartbeat that may be {plane.heartbeat:g} s old"
    if EVICTION in actors:
        return Duration(noticed + plane.toleration, f"{reason}, and the pods' toleration of {plane.toleration:g} s")
    return Duration(noticed, reason)
