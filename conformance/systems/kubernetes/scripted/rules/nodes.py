"""Rules about nodes: silence, taints, evictions, address ranges, and the containers of their machines."""

from __future__ import annotations

from collections.abc import Callable
from ipaddress import ip_network
from itertools import combinations
from math import inf

from kubeproof.conformance.systems.kubernetes.scripted.fields import (
    Object,
    amount,
    at,
    condition,
    has,
    has_ended,
    is_deleted,
    items,
    name,
    node_of,
    seconds,
    taints,
    tolerations,
    uid,
)
from kubeproof.conformance.systems.kubernetes.scripted.history import History, Objects, Write, converged, on

NODES = "node-controller"
GRACE_S, EVICTION_PERIOD_S, QUARANTINE_S = 50, 10, 40
"""The defaults of kube-controller-manager: --node-monitor-grace-period, 1 / --node-eviction-rate, and that of podgc."""


def _ready(node: Object | None) -> str:
    return str(condition(node, "Ready").get("status"))


def _is_tainted(write: Write) -> bool:
    """Whether the node controller gives a node its first taint that evicts pods."""
    return write.actor == NODES and bool(taints(write.new, "NoExecute")) and not taints(write.old, "NoExecute")


def _since(history: History, is_so: Callable[[Objects], bool]) -> float:
    """Return the seconds since something has last become true."""
    states = zip(history.states, history.states[1:], history.writes, strict=False)
    return history.now - max((time for before, after, (_, time) in states if is_so(after) and not is_so(before)), default=0)


@on("nodes")
def only_silent_nodes_are_unknown(write: Write, history: History) -> bool | None:
    """A node is declared unreachable only if it has not renewed its Lease for the grace period."""
    if _ready(write.new) != "Unknown" or _ready(write.old) == "Unknown":
        return None
    lease = history.objects.get("leases", name(write.value), "kube-node-lease")
    return lease is not None and history.now - seconds(lease["spec"]["renewTime"]) > GRACE_S


@on("nodes")
def evictions_are_slow(write: Write, history: History) -> bool | None:
    """Only nodes that are not ready get a NoExecute taint, one in ten seconds, and none while no node is ready."""
    if not _is_tainted(write):
        return None
    earlier = [time for other, time in history.writes[:-1] if other.kind == "nodes" and _is_tainted(other)]
    is_down = any(_ready(node) != "True" for node in history.versions("nodes", uid(write.value)))
    has_ready = any(_ready(node) == "True" for state in history.recent for node in state.all("nodes"))
    return is_down and has_ready and all(history.now - time > EVICTION_PERIOD_S - 1 for time in earlier)


@converged
def taints_follow_readiness(history: History) -> bool:
    """A node has taints exactly if it is not ready, and the pods of an unreachable node are not ready."""
    nodes = history.objects.all("nodes")
    silent = [name(node) for node in nodes if _ready(node) == "Unknown"]
    are_tainted = all(bool(taints(node, "NoSchedule", "NoExecute")) == (_ready(node) != "True") for node in nodes)
    return are_tainted and not any(has(pod, "Ready") for pod in history.objects.all("pods") if node_of(pod) in silent)


@on("pods")
def evicted_for_a_taint(write: Write, history: History) -> bool | None:
    """A pod is evicted, with its grace period, only for a NoExecute taint of its node that it does not tolerate any longer."""
    if write.actor != NODES or not write.deletes:
        return None
    pod = write.value

    def is_over(taint: Object) -> bool:
        tolerated = [toleration.get("tolerationSeconds", inf) for toleration in tolerations(pod, taint)]
        tainted_s = _since(history, lambda state: bool(taints(state.get("nodes", node_of(pod)), "NoExecute")))
        return bool(tainted_s >= min(tolerated, default=0))

    found = [taint for state in history.fresh for taint in taints(state.get("nodes", node_of(pod)), "NoExecute")]
    return bool(at(write.new, "metadata", "deletionGracePeriodSeconds")) and any(map(is_over, found))


@on("pods")
def only_stranded_pods_are_collected(write: Write, history: History) -> bool | None:
    """A pod is removed by force only if it has ended, if its node is gone, or if it is terminating and no kubelet will end it."""
    if write.actor != "pod-garbage-collector" or write.old is None or has_ended(write.old):
        return None
    node = node_of(write.old)
    if is_deleted(write.old):
        versions = [state.get("nodes", node) for state in history.recent]
        return not node or any(_ready(found) != "True" and taints(found, "NoExecute") for found in versions)
    is_gone = any(state.get("nodes", node) is None for state in history.fresh)
    return bool(node) and is_gone and _since(history, lambda state: state.get("nodes", node) is None) >= QUARANTINE_S


@on("nodes")
def ranges_are_disjoint(write: Write, history: History) -> bool | None:
    """No two nodes have overlapping ranges of pod addresses."""
    ranges = [ip_network(cidr) for node in history.objects.all("nodes") for cidr in items(node, "spec", "podCIDRs")]
    return not any(one.overlaps(other) for one, other in combinations(ranges, 2)) if write.actor == NODES else None


@on("pods")
def containers_end_first(write: Write, history: History) -> bool | None:
    """A kubelet removes a pod, or reports its end, only when its containers have ended, and only a pod that was deleted."""
    if write.actor != "kubelet" or not (write.request.method == "DELETE" or has_ended(write.value)):
        return None
    is_running = any(pod.uid == uid(write.value) for pod in history.machines[node_of(write.value)].running(history.now))
    return not is_running and not write.deletes


@on("pods")
def machines_have_capacity(write: Write, history: History) -> bool | None:
    """The pods whose containers run on a machine request no more processors than its node has."""
    if write.actor != "kubelet":
        return None
    running = {pod.uid for pod in history.machines[node_of(write.value)].running(history.now)}
    pods = {uid(other.value): other.value for other, _ in history.writes if uid(other.value) in running}
    used = sum(amount(at(pod["spec"]["containers"][0], "resources", "requests", "cpu")) for pod in pods.values())
    return used <= amount(at(history.objects.get("nodes", node_of(write.value)), "status", "allocatable", "cpu"))
