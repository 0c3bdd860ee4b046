"""Rules about nodes: silence, taints, evictions and address ranges."""

from __future__ import annotations

from collections.abc import Callable
from ipaddress import ip_network
from itertools import combinations
from math import inf

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    ZONE,
    Object,
    at,
    condition,
    has,
    has_ended,
    is_deleted,
    items,
    labels,
    name,
    node_of,
    seconds,
    taints,
    tolerations,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.rule import Finding, converged, on

NODES = "node-controller"
GRACE_S, EVICTION_PERIOD_S, QUARANTINE_S = 50, 10, 40
"""The defaults of kube-controller-manager: --node-monitor-grace-period, 1 / --node-eviction-rate, and that of podgc."""
STARTUP_S, SECONDARY_PERIOD_S, UNHEALTHY = 60, 100, 0.55
"""Those of --node-startup-grace-period, 1 / --secondary-node-eviction-rate, and --unhealthy-zone-threshold."""
LARGE, ENDED_MAX = 4, 2
"""What scripts choose as --large-cluster-size-threshold and --terminated-pod-gc-threshold."""
PODS_CIDR, RANGES = "10.0.0.0/22", 4
"""What scripts choose as --cluster-cidr, and the number of nodes for which that suffices."""
COLLECTOR = "pod-garbage-collector"
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"


def _ready(node: Object | None) -> str:
    return str(condition(node, "Ready").get("status"))


def _is_tainted(write: Write) -> bool:
    """Whether the node controller gives a node its first taint that evicts pods."""
    return write.actor == NODES and bool(taints(write.new, "NoExecute")) and not taints(write.old, "NoExecute")


def _since(history: History, is_so: Callable[[Objects], bool]) -> float:
    """Return the seconds since something has last become true."""
    states = [(history.state(n), history.state(n + 1), w.time) for n, w in enumerate(history.writes)]
    return history.now - max((time for before, after, time in states if is_so(after) and not is_so(before)), default=0)


@on("nodes")
def only_silent_nodes_are_unknown(write: Write, history: History) -> Finding:
    """A node is declared unreachable only after the grace period without a renewal or a report. A new one has longer."""
    if write.actor != NODES or _ready(write.new) != "Unknown" or _ready(write.old) == "Unknown":
        return None
    lease = history.objects.get("leases", name(write.value), "kube-node-lease")
    signs = [time for time in (condition(write.old, "Ready").get("lastHeartbeatTime"), at(lease, "spec", "renewTime")) if time]
    if not signs:
        return history.now - seconds(write.value["metadata"]["creationTimestamp"]) > STARTUP_S
    return history.now - max(map(seconds, signs)) > GRACE_S


@on("nodes")
def evictions_are_slow(write: Write, history: History) -> Finding:
    """Only nodes that are not ready get a NoExecute taint, one in ten seconds, and none while no node is ready."""
    if not _is_tainted(write):
        return None
    earlier = [other.time for other in history.writes[:-1] if other.kind == "nodes" and _is_tainted(other)]
    is_down = any(_ready(node) != "True" for node in history.versions("nodes", uid(write.value)))
    has_ready = any(_ready(node) == "True" for state in history.recent() for node in state.all("nodes"))
    return is_down and has_ready and all(history.now - time > EVICTION_PERIOD_S - 1 for time in earlier)


@on("nodes")
def zones_limit_evictions(write: Write, history: History) -> Finding:
    """If most but not all nodes of a zone are down, none of a small zone gets a NoExecute taint, and fewer of a large one."""
    if not _is_tainted(write):
        return None
    zone = labels(write.value).get(ZONE)
    nodes = [node for node in history.objects.all("nodes") if labels(node).get(ZONE) == zone]
    down = sum(_ready(node) != "True" for node in nodes)
    period_s: float = EVICTION_PERIOD_S
    if 2 < down < len(nodes) and down >= UNHEALTHY * len(nodes):
        period_s = SECONDARY_PERIOD_S if len(nodes) > LARGE else inf
    earlier = [other.time for other in history.writes[:-1] if _is_tainted(other) and labels(other.value).get(ZONE) == zone]
    return _ready(write.old) != "True" and period_s < inf and all(history.now - time > period_s - 1 for time in earlier)


@on("nodes")
def foreign_taints_stay(write: Write, _history: History) -> Finding:
    """The node controller removes no taint of a user."""
    foreign = [taint for taint in items(write.old, "spec", "taints") if "kubernetes.io/" not in taint["key"]]
    return all(taint in items(write.new, "spec", "taints") for taint in foreign) if foreign and write.actor == NODES else None


@converged()
def taints_follow_readiness(history: History) -> bool:
    """A node has taints exactly if it is not ready, and the pods of an unreachable node are not ready."""
    nodes = history.objects.all("nodes")
    silent = [name(node) for node in nodes if _ready(node) == "Unknown"]
    are_tainted = all(bool(taints(node, "NoSchedule", "NoExecute")) == (_ready(node) != "True") for node in nodes)
    return are_tainted and not any(has(pod, "Ready") for pod in history.objects.all("pods") if node_of(pod) in silent)


@on("pods")
def only_pods_of_failed_nodes_are_unready(write: Write, history: History) -> Finding:
    """The node controller marks a pod as not ready only if its node is not ready."""
    if write.actor != NODES or not has(write.old, "Ready") or has(write.new, "Ready"):
        return None
    return any(_ready(state.get("nodes", node_of(write.old))) != "True" for state in history.recent())


@on("pods")
def evicted_for_a_taint(write: Write, history: History) -> Finding:
    """A pod is evicted, with its grace period, only for a NoExecute taint of its node that it does not tolerate any longer."""
    if write.actor != NODES or not write.deletes:
        return None
    is_due = any(_has_outstayed(write.value, state, history) for state in history.fresh())
    return bool(at(write.new, "metadata", "deletionGracePeriodSeconds")) and is_due


def _has_outstayed(pod: Object, objects: Objects, history: History) -> bool:
    """Whether a pod's node has had NoExecute taints for longer than the pod tolerates one of them."""
    tainted_s = _since(history, lambda state: bool(taints(state.get("nodes", node_of(pod)), "NoExecute")))
    matching = [tolerations(pod, taint) for taint in taints(objects.get("nodes", node_of(pod)), "NoExecute")]
    return any(tainted_s >= min((one.get("tolerationSeconds", inf) for one in its), default=0) for its in matching)


@converged()
def intolerant_pods_are_evicted(history: History) -> bool:
    """No pod stays on a node for longer than it tolerates any of its NoExecute taints."""
    return all(is_deleted(pod) or not _has_outstayed(pod, history.objects, history) for pod in history.objects.all("pods"))


@on("pods")
def ended_pods_are_kept(write: Write, history: History) -> Finding:
    """Of the pods that have terminated on their own, only the oldest beyond the threshold are collected."""
    if write.actor != COLLECTOR or not write.deletes or history.objects.get("nodes", node_of(write.value)) is None:
        return None
    left = [pod["metadata"]["creationTimestamp"] for pod in history.objects.all("pods") if has_ended(pod) and not is_deleted(pod)]
    return len(left) >= ENDED_MAX and min(left) >= write.value["metadata"]["creationTimestamp"]


@on("pods")
def only_stranded_pods_are_collected(write: Write, history: History) -> Finding:
    """A pod is removed by force only if it has terminated, its node is deleted, or it is terminating without a kubelet."""
    if write.actor != COLLECTOR or write.old is None or has_ended(write.old):
        return None
    node = node_of(write.old)
    if is_deleted(write.old):
        versions = [state.get("nodes", node) for state in history.recent()]
        return not node or any(
            _ready(found) != "True" and OUT_OF_SERVICE in [taint["key"] for taint in taints(found, "NoExecute")]
            for found in versions
        )
    is_gone = any(state.get("nodes", node) is None for state in history.fresh())
    return bool(node) and is_gone and _since(history, lambda state: state.get("nodes", node) is None) >= QUARANTINE_S


@on("nodes")
def ranges_are_disjoint(write: Write, history: History) -> Finding:
    """No two nodes have overlapping ranges of pod addresses."""
    ranges = [ip_network(cidr) for node in history.objects.all("nodes") for cidr in items(node, "spec", "podCIDRs")]
    return not any(one.overlaps(other) for one, other in combinations(ranges, 2)) if write.actor == NODES else None


@converged()
def nodes_get_ranges(history: History) -> bool:
    """Nodes lack a range of pod addresses only if the cluster has none left."""
    nodes = history.objects.all("nodes")
    ranges = [ip_network(cidr) for node in nodes for cidr in items(node, "spec", "podCIDRs")]
    return len(ranges) == min(len(nodes), RANGES) and all(found.overlaps(ip_network(PODS_CIDR)) for found in ranges)


@converged()
def taints_follow_conditions(history: History) -> bool:
    """A node that is cordoned, is not ready or has a problem has a NoSchedule taint for each reason, and for no other."""
    problems = {
        "DiskPressure": "disk-pressure",
        "MemoryPressure": "memory-pressure",
        "PIDPressure": "pid-pressure",
        "NetworkUnavailable": "network-unavailable",
    }
    for node in history.objects.all("nodes"):
        reasons = {key: has(node, type_) for type_, key in problems.items()}
        reasons |= {
            "not-ready": _ready(node) == "False",
            "unreachable": _ready(node) == "Unknown",
            "unschedulable": bool(node["spec"].get("unschedulable")),
        }
        present = {taint["key"] for taint in taints(node, "NoSchedule")}
        if any((f"node.kubernetes.io/{key}" in present) != is_so for key, is_so in reasons.items()):
            return False
    return True
