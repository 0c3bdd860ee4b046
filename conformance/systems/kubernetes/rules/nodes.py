"""Rules about failing nodes: heartbeats, taints, evictions, garbage collection of pods, and pod CIDRs.

When a node stops sending heartbeats, the node controller marks it unreachable, taints it, and later evicts its pods. Acting too
early restarts healthy workloads, and never acting leaves them down. So the rules about writes check that each step was
justified and rate-limited, and the `@converged` rules check that it did happen in the end (see rule.py).
"""

from collections.abc import Iterator
from functools import partial
from ipaddress import ip_network
from math import inf

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    ZONE,
    Object,
    at,
    condition,
    find_tolerations,
    has,
    has_ended,
    is_deleted,
    items,
    labels,
    name,
    namespace,
    node_of,
    parse_epoch_seconds,
    taints,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, DELETES, KUBELET, SCHEDULER, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.rules.rule import (
    FLAGS,
    REFERENCE,
    SCRIPT,
    Check,
    Mismatch,
    converged,
    expect,
    on,
)
from kubeproof.impl.apiserver.addresses import normalize

NODE_CONTROLLER = "node-controller"
COLLECTOR = "pod-garbage-collector"
EVICTION_PERIOD_S = 10  # the default of 1 / --node-eviction-rate
SECONDARY_PERIOD_S = 100  # the default of 1 / --secondary-node-eviction-rate
UNHEALTHY = 0.55  # the default of --unhealthy-zone-threshold
QUARANTINE_S = 40  # podgc's quarantineTime
NODE_PREFIX = 24  # the default of --node-cidr-mask-size
LARGE = 4  # --large-cluster-size-threshold in scripts
ENDED_MAX = 2  # --terminated-pod-gc-threshold in scripts
PASS_S = 30
"""How long the node controller may act on an outdated health of a node: it updates the node's pods one by one."""
SUCCESSOR_EVICTED = "eviction_hits_successor"
"""The eviction was due for an earlier pod of the same name."""
PREFIX = "node.kubernetes.io/"
FAILURES = {f"{PREFIX}not-ready", f"{PREFIX}unreachable"}
OUT_OF_SERVICE = f"{PREFIX}out-of-service"
LEASE_NAMESPACE = "kube-node-lease"
PROBLEMS = {
    ("Ready", "False"): "not-ready",
    ("Ready", "Unknown"): "unreachable",
    ("DiskPressure", "True"): "disk-pressure",
    ("MemoryPressure", "True"): "memory-pressure",
    ("PIDPressure", "True"): "pid-pressure",
    ("NetworkUnavailable", "True"): "network-unavailable",
}
"""The taint for each condition of a node and its status."""
GRACEFUL = NODE_CONTROLLER, KUBELET, SCHEDULER, "generic-garbage-collector", "namespace-controller", "replicaset-controller"
"""Components that delete pods, but never by force."""
HEALTH = "concepts/architecture/nodes/#node-controller"
TAINTS = "concepts/scheduling-eviction/taint-and-toleration/"
PODS = "concepts/workloads/pods/pod-lifecycle/"
RANGES = "concepts/cluster-administration/networking/"
on_node_update = partial(on, "nodes", by=NODE_CONTROLLER, when=UPDATES, source=HEALTH)
on_eviction = partial(on, "pods", by=NODE_CONTROLLER, when=DELETES, reads="nodes", source=f"{TAINTS}#taint-based-evictions")
on_collection = partial(on, "pods", by=COLLECTOR, reads="nodes", source=f"{PODS}#pod-garbage-collection")


def collect_taint_keys(node: Object | None, effects: tuple[str, ...] = ("NoSchedule", "NoExecute")) -> set[str]:
    """Return the keys of a node's taints."""
    return {taint["key"] for taint in taints(node, *effects)}


def _get_ready_status(node: Object | None) -> str:
    return str(condition(node, "Ready").get("status"))


def _adds_eviction_taint(write: Write) -> bool:
    """Whether the node controller gives a node its first taint that evicts pods."""
    return write.actor == NODE_CONTROLLER and bool(taints(write.new, "NoExecute")) and not taints(write.old, "NoExecute")


def _expect_failure(node_name: str, history: History) -> Check:
    """Expect that a node is not ready, or has recovered so recently that the controller may not have noticed."""
    since = condition(history.objects.get("nodes", node_name), "Ready").get("lastTransitionTime")
    has_recovered = since and history.now - parse_epoch_seconds(since) < PASS_S + history.skew_s
    has_failed = has_recovered or any(
        not has(state.get("nodes", node_name), "Ready") for state in history.iter_recent_states("nodes")
    )
    return expect(has_failed, f"that node {node_name} is not ready", "Ready")


def _expect_pause(period_s: float, earlier: list[Write], history: History) -> Check:
    """Expect that `period_s` has passed since any of the `earlier` writes gave a node a NoExecute taint."""
    pause_s = history.now - max((write.time for write in earlier if _adds_eviction_taint(write)), default=-inf)
    return expect(pause_s > period_s - 1, f"{period_s} s since the last node got a NoExecute taint", f"{pause_s:.0f} s")


@on_node_update(reads="leases", needs=FLAGS)
def only_silent_nodes_are_unknown(write: Write, history: History) -> Check:
    """A node is declared unreachable only after the grace period without a renewal or a report. A new one has longer.
    Otherwise the pods of a healthy node are taken out of service."""
    if _get_ready_status(write.new) != "Unknown" or _get_ready_status(write.old) == "Unknown":
        return None
    renewals = [
        at(state.get("leases", name(write.value), LEASE_NAMESPACE), "spec", "renewTime") for state in history.iter_fresh_states()
    ]
    heartbeats = [
        parse_epoch_seconds(time) for time in (condition(write.old, "Ready").get("lastHeartbeatTime"), renewals[-1]) if time
    ]
    # Any Ready condition ends the start-up, even one without a time (tryUpdateNodeHealth).
    has_started = heartbeats or condition(write.old, "Ready")
    grace_s = history.flags.node_monitor_grace_period if has_started else history.flags.node_startup_grace_period
    heartbeat_age_s = history.now - max(heartbeats, default=parse_epoch_seconds(write.value["metadata"]["creationTimestamp"]))
    return expect(
        heartbeat_age_s + history.skew_s > grace_s, f"no heartbeat for {grace_s:g} s", f"one {heartbeat_age_s:.0f} s ago"
    )


@on_node_update()
def only_failed_nodes_are_tainted(write: Write, history: History) -> Check:
    """The node controller gives a NoExecute taint only to a node that is not ready. Otherwise healthy pods are evicted."""
    return _expect_failure(name(write.value), history) if _adds_eviction_taint(write) else None


@on_node_update(needs=SCRIPT)
def evictions_are_slow(write: Write, history: History) -> Check:
    """Until the node controller restarts, one node in ten seconds gets a NoExecute taint, and none while no node is ready.
    Otherwise a network failure evicts all pods."""
    if not _adds_eviction_taint(write):
        return None
    has_ready = any(has(node, "Ready") for state in history.iter_recent_states("nodes") for node in state.all("nodes"))
    return expect(has_ready, "a ready node", "none") and _expect_pause(EVICTION_PERIOD_S, history.writes[:-1], history)


@on_node_update(needs=SCRIPT)
def zones_limit_evictions(write: Write, history: History) -> Check:
    """If most but not all nodes of a zone are down, none of a small zone gets a NoExecute taint, and fewer of a large one.
    Otherwise a partition overloads the remaining nodes."""
    if not _adds_eviction_taint(write):
        return None
    zone = labels(write.value).get(ZONE)
    nodes = [node for node in history.objects.all("nodes") if labels(node).get(ZONE) == zone]
    down = sum(not has(node, "Ready") for node in nodes)
    is_unhealthy = 2 < down < len(nodes) and down >= UNHEALTHY * len(nodes)
    if is_unhealthy and len(nodes) <= LARGE:
        return Mismatch(f"no NoExecute taint while {down} of {len(nodes)} nodes of the zone are down", "one")
    earlier = [other for other in history.writes[:-1] if labels(other.value).get(ZONE) == zone]
    return _expect_pause(SECONDARY_PERIOD_S if is_unhealthy else EVICTION_PERIOD_S, earlier, history)


@on_node_update(source=TAINTS)
def foreign_taints_stay(write: Write, _history: History) -> Check:
    """The node controller removes no taint of a user. Otherwise pods are bound to a node that is reserved for others."""
    foreign = {key for key in collect_taint_keys(write.old) if "kubernetes.io/" not in key}
    lost = sorted(foreign - collect_taint_keys(write.new))
    return expect(not lost, f"that the taints {lost} stay", "a node without them") if foreign else None


@converged("nodes", "pods", source=HEALTH)
def taints_follow_readiness(history: History) -> Iterator[Check]:
    """A node has the taint of a failure exactly if it is not ready, and the pods of an unreachable node are not ready.
    Otherwise pods and traffic go to a failed node."""
    for node in history.objects.all("nodes"):
        failures = sorted(collect_taint_keys(node) & FAILURES)
        if condition(node, "Ready") and bool(failures) == has(node, "Ready"):
            yield Mismatch(
                f"the taints for Ready={_get_ready_status(node)}", failures, node, code="surplus" if failures else "missing"
            )
        for pod in history.objects.list_on_node("pods", name(node)):
            if _get_ready_status(node) == "Unknown" and has(pod, "Ready"):
                yield Mismatch(
                    f"that it is not ready on the unreachable node {name(node)}", "Ready", pod, code="ready-pod", related=[node]
                )
    yield True


@converged("nodes", source=f"{TAINTS}#taint-nodes-by-condition")
def taints_follow_conditions(history: History) -> Iterator[Check]:
    """A node that is cordoned, is not ready or has a problem has a NoSchedule taint for each reason, and for no other.
    Otherwise it gets pods that it cannot run, or none although it could."""
    for node in history.objects.all("nodes"):
        wanted, present = _compare_taints(node)
        yield expect(wanted <= present, f"the taints {sorted(wanted)}", sorted(present), node, code="missing")
        yield expect(present <= wanted, f"the taints {sorted(wanted)}", sorted(present), node, code="surplus")


def collect_wrong_taints(node: Object) -> set[str]:
    """Return the keys of the NoSchedule taints that a node lacks despite their reasons, or has without them."""
    wanted, present = _compare_taints(node)
    return wanted ^ present


def _compare_taints(node: Object) -> tuple[set[str], set[str]]:
    managed = {PREFIX + key for key in (*PROBLEMS.values(), "unschedulable")}
    wanted = {PREFIX + key for (type_, status), key in PROBLEMS.items() if condition(node, type_).get("status") == status}
    if at(node, "spec", "unschedulable"):
        wanted.add(f"{PREFIX}unschedulable")
    return wanted, collect_taint_keys(node, ("NoSchedule",)) & managed


@on("pods", by=NODE_CONTROLLER, when=UPDATES, reads="nodes", source=HEALTH)
def only_pods_of_failed_nodes_are_unready(write: Write, history: History) -> Check:
    """The node controller marks a pod as not ready only if its node is not ready. Otherwise a healthy pod gets no traffic."""
    return _expect_failure(node_of(write.old), history) if has(write.old, "Ready") and not has(write.new, "Ready") else None


def compute_toleration_s(pod: Object, node: Object | None) -> float:
    """Return for how long a pod tolerates the NoExecute taints of a node. The first toleration that matches a taint counts."""
    matching = [find_tolerations(pod, taint) for taint in taints(node, "NoExecute")]
    return min((candidates[0].get("tolerationSeconds", inf) if candidates else 0 for candidates in matching), default=inf)


@on_eviction()
def evicted_for_a_taint(write: Write, history: History) -> Check:
    """A pod is evicted only for a NoExecute taint of its node that it does not tolerate any longer. Otherwise a short failure
    of a node restarts its pods."""
    pod = write.value
    result = _check_eviction(node_of(pod), history.list_cached_versions("pods", uid(pod)), history)
    if isinstance(result, Mismatch):
        for state in history.iter_recent_states("pods"):
            earlier = state.get("pods", name(pod), namespace(pod))
            if (
                earlier
                and uid(earlier) != uid(pod)
                and node_of(earlier)
                and _check_eviction(node_of(earlier), [earlier], history)
            ):
                return result._replace(code=SUCCESSOR_EVICTED)
    return result


def _check_eviction(node: str, pods: list[Object], history: History) -> Check:
    """Expect that one of the versions of a pod no longer tolerates the taints of its node."""
    # The removal of a node cancels no timer (pkg/controller/tainteviction, handleNodeUpdate).
    removed = {"spec": {"taints": history.last_taints.get(node, [])}}
    versions = [state.get("nodes", node) or removed for state in history.iter_fresh_states("nodes")]
    tolerated_s = min(compute_toleration_s(pod, version) for version in versions for pod in pods)
    if tolerated_s == inf:
        return Mismatch(f"a NoExecute taint on node {node} that the pod does not tolerate permanently", "none")
    # The timer of a taint keeps running when another taint replaces it (pkg/controller/tainteviction, processPodOnNode).
    least_s = min(
        [tolerated_s, *[toleration.get("tolerationSeconds", inf) for toleration in items(pods[0], "spec", "tolerations")]]
    )
    tainted_s = history.now - history.tainted_at.get(node, -inf)
    return expect(tainted_s + history.skew_s >= least_s, f"a taint on node {node} for {least_s} s", f"{tainted_s:.0f} s")


@on_eviction(needs=REFERENCE, source="concepts/architecture/nodes/#rate-limits-on-eviction")
def outage_evicts_nobody(write: Write, history: History) -> Check:
    """While no node is ready, no pod is evicted for the failure of its node; Kubernetes may evict those of one (k/k#111385).
    Otherwise a failure of the control plane's network restarts healthy pods."""
    states = [*history.iter_fresh_states("nodes")]
    is_drained = any(collect_taint_keys(state.get("nodes", node_of(write.old)), ("NoExecute",)) - FAILURES for state in states)
    return expect(
        is_drained or any(has(node, "Ready") for state in states for node in state.all("nodes")), "a ready node", "none"
    )


@converged("nodes", "pods", source=f"{TAINTS}#taint-based-evictions")
def intolerant_pods_are_evicted(history: History) -> Iterator[Check]:
    """No pod stays on a node for longer than it tolerates any of its NoExecute taints. Otherwise it is never replaced."""
    for pod in history.objects.all("pods"):
        node = node_of(pod)
        tolerated_s = compute_toleration_s(pod, history.objects.get("nodes", node))
        stayed_s = history.now - max(
            history.tainted_at.get(node, -inf), parse_epoch_seconds(pod["metadata"]["creationTimestamp"])
        )
        if not is_deleted(pod) and max(0, stayed_s - history.skew_s) >= tolerated_s:
            yield Mismatch(f"its eviction from node {node} after {tolerated_s} s", f"none in {stayed_s:.0f} s", pod)
    yield True if history.objects.all("pods") else None


@on("pods", by=GRACEFUL, when=DELETES, source=f"{PODS}#pod-termination")
def pods_end_first(write: Write, history: History) -> Check:
    """Components leave a running pod its grace period, except for the pod garbage collector. Otherwise its successor runs
    while it still does."""
    pod = write.old or {}
    grace_s = at(pod, "spec", "terminationGracePeriodSeconds")
    is_mirror = at(pod, "metadata", "annotations", "kubernetes.io/config.mirror")
    if not node_of(pod) or has_ended(pod) or is_mirror or not grace_s:
        return None
    # The API server chooses no grace period for an unbound pod, and keeps that choice if a binding comes in between.
    if write.actor not in (NODE_CONTROLLER, KUBELET) and not all(map(node_of, history.list_cached_versions("pods", uid(pod)))):
        return None
    return expect(at(write.new, "metadata", "deletionGracePeriodSeconds"), f"a grace period on node {node_of(pod)}", "none")


@on_collection(when=DELETES, needs=SCRIPT)
def ended_pods_are_kept(write: Write, history: History) -> Check:
    """Of the pods that have terminated on their own, only the oldest beyond the threshold are collected. Otherwise their logs
    and results are lost early."""
    if history.objects.get("nodes", node_of(write.value)) is None:
        return None
    left = [pod["metadata"]["creationTimestamp"] for pod in history.objects.all("pods") if has_ended(pod) and not is_deleted(pod)]
    is_oldest = len(left) >= ENDED_MAX and min(left) >= write.value["metadata"]["creationTimestamp"]
    return expect(is_oldest, f"that the {ENDED_MAX} latest terminated pods stay", f"pods of {left}")


@on_collection()
def only_stranded_pods_are_collected(write: Write, history: History) -> Check:
    """A pod is removed by force only if it has terminated, its node is deleted, or it is terminating without a kubelet.
    Otherwise its successor runs while it still does."""
    node = node_of(write.old)
    if write.old is None or has_ended(write.old):
        return None
    if node and any(state.get("nodes", node) is None for state in history.iter_fresh_states("nodes")):
        return True
    versions = (state.get("nodes", node) for state in history.iter_recent_states("nodes"))
    has_no_kubelet = not node or any(
        not has(version, "Ready") and OUT_OF_SERVICE in collect_taint_keys(version) for version in versions
    )
    return expect(has_no_kubelet and is_deleted(write.old), "a pod that no kubelet can end", f"one on {node or 'no node'}")


@on_collection(needs=SCRIPT)
def deleted_nodes_may_return(write: Write, history: History) -> Check:
    """The pods of a node that was deleted once are collected only after 40 seconds. Otherwise a node that registers again
    loses them."""
    for other in reversed(history.writes):
        if other.kind == "nodes" and other.new is None and name(other.value) == node_of(write.old):
            waited_s = history.now - other.time
            return expect(waited_s >= QUARANTINE_S, f"{QUARANTINE_S} s since the deletion of its node", f"{waited_s:.0f} s")
    return None


@on("pods", by=SCHEDULER, when=BINDS, reads="nodes", source="concepts/scheduling-eviction/kube-scheduler/")
def gone_nodes_get_no_pods(write: Write, history: History) -> Check:
    """A pod is bound only to a node that the scheduler may have cached. Otherwise it never starts."""
    exists = any(state.get("nodes", node_of(write.new)) for state in history.iter_recent_states("nodes"))
    return expect(exists, "a node that exists", f"the deleted {node_of(write.new)}")


def _assigns_range(write: Write) -> bool:
    return bool(items(write.new, "spec", "podCIDRs")) and not items(write.old, "spec", "podCIDRs")


@on("nodes", by=(NODE_CONTROLLER, KUBELET), source=RANGES, monotone="nodes")
def ranges_are_disjoint(write: Write, history: History) -> Check:
    """A node gets a range of pod addresses that overlaps with that of no other node. Otherwise two pods get one address."""
    if not _assigns_range(write):
        return None
    ranges = [ip_network(normalize(cidr), strict=False) for cidr in write.value["spec"]["podCIDRs"]]
    # The allocator may not have observed yet that a user has assigned a range.
    assigned = filter(_assigns_range, history.list_recent_writes("nodes"))
    unobserved = {uid(other.value) for other in assigned if other.actor not in (NODE_CONTROLLER, KUBELET)}
    for node in history.before.all("nodes"):
        for cidr in items(node, "spec", "podCIDRs"):
            if any(map(ip_network(normalize(cidr), strict=False).overlaps, ranges)) and uid(node) not in unobserved:
                return Mismatch("a range that no other node has", f"{cidr}, which node {name(node)} has")
    return True


@converged("nodes", needs=FLAGS, source=RANGES)
def nodes_get_ranges(history: History) -> Check:
    """Nodes lack a range of pod addresses only if the cluster has none left. Otherwise they cannot start pods."""
    cluster = ip_network(history.flags.cluster_cidr)
    nodes = history.objects.all("nodes")
    ranges = [cidr for node in nodes for cidr in items(node, "spec", "podCIDRs") if cluster.overlaps(ip_network(cidr))]
    wanted = min(len(nodes), 2 ** (NODE_PREFIX - cluster.prefixlen))
    return expect(len(ranges) == wanted, f"{wanted} nodes with a range of {cluster}", len(ranges))
