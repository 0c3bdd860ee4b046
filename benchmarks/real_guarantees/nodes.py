"""Guarantees of the scheduler, and of evictions for taints."""

import time
from collections import Counter

from benchmarks.real_guarantees.cluster import Cluster, Json, Outcome, eventually, pod_spec, require, wait

NOT_READY, UNREACHABLE = "node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"


def bound(cluster: Cluster, pods: str) -> dict[str, str]:
    return {pod["metadata"]["name"]: pod["spec"]["nodeName"] for pod in cluster.items(pods) if "nodeName" in pod["spec"]}


def wait_for_scheduler(cluster: Cluster, pods: str) -> None:
    """Waits until the scheduler has bound or refused each pod."""

    def is_tried(pod: Json) -> bool:
        return "nodeName" in pod["spec"] or any(c.get("reason") == "Unschedulable" for c in pod["status"].get("conditions", []))

    wait(lambda: all(map(is_tried, cluster.items(pods))))


def nodes_are_acceptable(cluster: Cluster) -> Outcome:
    """Nominates a tainted node, tolerates nearly, and narrows a selector in the write that drops a gate."""
    pods, taint = cluster.namespace("filters") + "/pods", {"key": "k", "value": "v", "effect": "NoSchedule"}
    cluster.node("tainted", [taint])
    selector = {"name": "tainted"}
    for name, change in {"value": {"value": ""}, "effect": {"effect": "NoExecute"}}.items():
        cluster.create(pods, name, spec=pod_spec(nodeSelector=selector, tolerations=[taint | change]))
        cluster.patch(f"{pods}/{name}/status", status={"nominatedNodeName": "tainted"})
        cluster.patch(f"{pods}/{name}", metadata={"labels": {"retry": "now"}})
    cluster.create(pods, "gated", spec=pod_spec(nodeSelector=selector, tolerations=[taint], schedulingGates=[{"name": "g"}]))
    cluster.patch(f"{pods}/gated", spec={"schedulingGates": None, "nodeSelector": {"absent": ""}})
    cluster.create(pods, "control", spec=pod_spec(nodeSelector=selector, tolerations=[taint]))
    wait(lambda: "control" in bound(cluster, pods))
    cluster.patch("/api/v1/nodes/tainted", spec={"taints": [taint, {"key": "x", "effect": "PreferNoSchedule"}]})
    time.sleep(12)
    wait_for_scheduler(cluster, pods)
    placed = bound(cluster, pods)
    return Outcome(set(placed) != {"control"}, f"bound: {placed}")


def overcommitment_needs_missed_pods(cluster: Cluster) -> Outcome:
    """Requests more than a node has: in a sidecar, for the whole pod, and in amounts that exceed 64 bits."""
    pods = cluster.namespace("overcommit") + "/pods"
    for node in ("one-cpu", "overflowing"):
        cluster.node(node, cpu="1")
    sidecar = pod_spec({"cpu": "600m"})["containers"][0] | {"name": "side", "restartPolicy": "Always"}
    specs = {
        "sidecar": pod_spec({"cpu": "600m"}, initContainers=[sidecar]),
        "pod-level": pod_spec(resources={"requests": {"cpu": "2"}}),
        "cpu-9p": pod_spec({"cpu": "9P"}),
        "control": pod_spec({"cpu": "1m"}),
    }
    excluded = {"cpu-10p": pod_spec({"cpu": "10P"}), "memory-10e": pod_spec({"memory": "10E"})}
    for name, spec in (excluded | specs).items():
        cluster.create(pods, name, spec=spec | {"nodeSelector": {"name": "overflowing" if name in excluded else "one-cpu"}})
    wait_for_scheduler(cluster, pods)
    placed = {*bound(cluster, pods)}
    broken = bool(placed - {"control", *excluded})
    require(broken or "control" in placed, "the scheduler has refused a pod that fits")
    return Outcome(broken, f"bound to a node with 1 CPU and no memory: {sorted(placed)}", bool(placed & {*excluded}))


def only_missed_pods_block(cluster: Cluster) -> Outcome:
    """Fills the memory of two nodes exactly, one of them by requests that are no whole numbers of bytes."""
    pods = cluster.namespace("rounding") + "/pods"
    for node, (count, memory) in {"whole": (8, "128Mi"), "fractions": (10, "0.1Gi")}.items():
        cluster.node(node, memory="1Gi")
        for number in range(count):
            cluster.create(pods, f"{node}-{number}", spec=pod_spec({"memory": memory}, nodeSelector={"name": node}))
    wait_for_scheduler(cluster, pods)
    cluster.start_scheduler()  # A new scheduler tries each pending pod, as the periodic retry would.
    cluster.create(pods, "control", spec=pod_spec(nodeSelector={"name": "fractions"}))
    wait(lambda: "control" in bound(cluster, pods))
    eventually(lambda: len(bound(cluster, pods)) == 19, 8)
    placed = Counter(node for name, node in bound(cluster, pods).items() if name != "control")
    observed = f"{placed['whole']} of 8 pods of 128Mi are on 1Gi, and {placed['fractions']} of 10 pods of 0.1Gi"
    return Outcome(placed["whole"] < 8, observed, placed["fractions"] < 10)


def no_eviction_without_cause(cluster: Cluster) -> Outcome:
    """Tolerates a lost node for a time that exceeds 64 bits of nanoseconds."""
    pods = cluster.namespace("evictions") + "/pods"
    cluster.node("healthy")
    node = cluster.node("failing")
    for seconds in (3, 3600, 9_999_999_999, 18_446_744_074):
        toleration: Json = {"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": seconds}
        cluster.create(pods, f"s{seconds}", spec=pod_spec(nodeName="failing", tolerations=[toleration]))
    cluster.set_ready(node, "False")
    wait(lambda: f"{pods}/s3" not in cluster.active(pods))
    evicted = [pod["metadata"]["name"] for pod in cluster.items(pods) if "deletionTimestamp" in pod["metadata"]]
    require("s3" in evicted, "the pod with the shortest toleration was not evicted")
    return Outcome("s3600" in evicted, f"evicted within a minute, by tolerationSeconds: {evicted}", evicted != ["s3"])


def taints_recover(cluster: Cluster) -> Outcome:
    """Strips the taint from a lost node, changes how it is lost, and gives both taints to a ready one."""

    def taints(path: str) -> list[str]:
        return [each["key"] for each in cluster.get(path)["spec"].get("taints", []) if each["effect"] == "NoExecute"]

    ready, lost = cluster.node("ready"), cluster.node("lost")
    cluster.set_ready(lost, "False")
    wait(lambda: taints(lost))
    cluster.patch(lost, spec={"taints": None})
    cluster.patch(ready, spec={"taints": [{"key": key, "effect": "NoExecute"} for key in (NOT_READY, UNREACHABLE)]})
    steps = [eventually(lambda: taints(lost) and not taints(ready))]
    cluster.set_ready(lost, "Unknown")
    steps.append(eventually(lambda: taints(lost) == [UNREACHABLE]))
    cluster.set_ready(lost)
    steps.append(eventually(lambda: not taints(lost)))
    return Outcome(not all(steps), f"recovered after each step: {steps}")
