"""Says how long the faults of a path must last. The model has no time, but some of its steps wait for a timer.

The time is the minimum for which the failure must last, if it starts at the worst moment. If a longer path works with a shorter
failure, that shorter time is given.

- A write of a paused or partitioned leader after a takeover needs the lease duration minus the retry period.
- A new leader alone needs the longest outage that a leader survives.
- A node that is reported as lost needs `node-monitor-grace-period` minus one heartbeat interval.
- An eviction from that node needs the same, plus the pods' toleration.
- If a new leader's cache lacks the last write of the former one, it must lag by the lease duration minus the retry period.
- A watch that lags after a lost response must do so until the controller's first retry. Only `-v` prints this.
- Any other lagging watch, or a delayed request, needs only the time until the next sync.

A partition that is shorter than these times can still lose a response, which the search covers as `apiserver_loss`. For
`stranded_pod`, the time is when Kubernetes has done everything that it will do. The pod itself is unreachable from the start.
"""

from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import EVICTION, NODE_MONITOR, is_healthy
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import GivenPlane
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import CURRENT, FORMER, NETWORK, REPLICA, State
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import ARRIVE, DISCONNECT, STALE, Move
from kubeproof.conformance.systems.kubernetes.objects import fields

TAKEOVERS = (faults.CRASH, faults.PAUSE, faults.PARTITION, faults.MACHINE)
RETRIES = {"jobs": "1 s"} | dict.fromkeys(("replicasets", "deployments", "statefulsets", "daemonsets", "cronjobs"), "5 ms")
"""The first backoff of each controller's queue: `DefaultJobApiBackOff`, or that of `DefaultTypedControllerRateLimiter`."""


class Duration(NamedTuple):
    """A minimum, if a timer sets one, and its reason."""

    seconds: float | None = None
    reason: str = ""
    is_lag: bool = False


def lacks_former_writes(state: State) -> bool:
    """Whether nothing is left of a former leader that could still write. A path of such states outlasts no Lease."""
    return not any(delay.holder in (FORMER, NETWORK) for delay in state.delays)


def lacks_own_delays(state: State) -> bool:
    """Whether the present leaders are up to date. A path of such states needs no lag beside its fault."""
    return not any(delay.holder == CURRENT for delay in state.delays)


def lacks_lost_nodes(state: State) -> bool:
    """Whether no node is reported as lost. A path of such states outlasts no grace period."""
    return all(map(is_healthy, select_collection(state.items, "nodes")))


def lacks_evicting_taints(state: State) -> bool:
    """Whether no node evicts its pods. A path of such states outlasts no toleration."""
    taints = [taint for node in select_collection(state.items, "nodes") for taint in fields.items(node.value, "spec", "taints")]
    return not any(taint["effect"] == "NoExecute" for taint in taints)


def compute_duration(hazard: str, path: Sequence[Move], plane: GivenPlane) -> Duration:
    """Return the longest of the times that the faults of a path need."""
    durations = [_time_fault(hazard, move, path[number + 1 :], plane) for number, move in enumerate(path) if move.fault]
    durations += [_time_stale_start(path[: number + 1], plane) for number, move in enumerate(path) if move.name in TAKEOVERS]
    if timed := [duration for duration in durations if duration]:
        return max(timed)
    if stale := next((move for move in path if move.name == STALE), None):
        return Duration(None, f"no timer prevents this, since {_state_lag(stale, path)}")
    if any(move.name == ARRIVE for move in path):
        return Duration(None, "no timer prevents this, since a request need only be overtaken by the other steps")
    return Duration()


def _state_lag(stale: Move, path: Sequence[Move]) -> str:
    has_failed = any(move.name in (faults.API_SERVER, faults.ETCD_LEADER) and move.task == stale.task for move in path)
    if has_failed and stale.task.kind in RETRIES:
        return f"a watch need only lag until its controller retries, {RETRIES[stale.task.kind]} after the error"
    return "a watch need only lag until another event starts a sync"


def _time_stale_start(path: Sequence[Move], plane: GivenPlane) -> Duration | None:
    """Return the lag with which a leader that takes over in the last step misses a write of its predecessor."""
    *earlier, takeover = path
    process = takeover.task.process
    lags = any(move.begun and move.begun.holder == REPLICA and move.begun.task.process == process for move in earlier)
    if not (lags or faults.starts_stale_scheduler(takeover)):
        return None
    lease = plane.find_lease(process)
    reason = f"a cache must lack the last write of the {process} until its Lease of {lease.duration:g} s has expired"
    return Duration(lease.takeover, reason, is_lag=True)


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
