"""When pods have to leave their nodes."""

from __future__ import annotations

from math import inf

from kubeproof.conformance.systems.kubernetes.simulation.broken import Broken
from kubeproof.conformance.systems.kubernetes.simulation.truth import Change, Object, Truth
from kubeproof.impl.client.conditions import has_condition
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.manifests import SILENT
from kubeproof.impl.controllers.node_taints import taints_of
from kubeproof.impl.node.heartbeats import LEASE_NAMESPACE

ENDED = "Succeeded", "Failed"
MOMENT_MS = 11_000
"""A component may go by what it has asked so long ago: the time for which a leader may write, and a timeout."""
ALIVE_SHARE = 0.6
"""A node is alive that has renewed its Lease twice in this share of the time after which it counts as silent."""


class Evictions:
    """Looks at each change of the store."""

    def __init__(self, cluster: Cluster, truth: Truth, checked: set[str]) -> None:
        self._cluster, self._truth, self._checked = cluster, truth, checked
        self._came: dict[str, int] = {}
        """When each node was created."""
        self._tainted: dict[str, int] = {}
        """When each node has lost its taints."""
        self._maintained: dict[str, int] = {}
        """When each node has last had a taint because somebody wanted it empty."""
        self._reachable = 0
        """When a node was known to be ready."""
        self._renewed: dict[str, tuple[float, float]] = {}
        """When the Lease of each node has changed: the last time but one, and the last time."""

    def take(self, change: Change) -> None:
        """Judge a change. Raises Broken."""
        value, now = change.new or change.old or {}, self._cluster.world.now_ms
        if value["kind"] == "Pod" and change.old and (node := change.old["spec"].get("nodeName")):
            self._judge(change.old, change.new, node, now)
        elif value["kind"] == "Lease" and value["metadata"]["namespace"] == LEASE_NAMESPACE:
            name = value["metadata"]["name"]
            self._renewed[name] = self._renewed.get(name, (-inf, -inf))[1], now
        elif value["kind"] == "Node":
            if any(has_condition(each, "Ready") for each in (*self._truth.all("Node"), change.old) if each):
                self._reachable = now
            elif self._is_outage(now):
                self._checked.add("outage_evicts_nobody")
            name = value["metadata"]["name"]
            self._is_silent(name, change, now)
            if any(_is_maintained(each) for each in (change.old, change.new) if each):
                self._maintained[name] = now
            if change.old is None:
                self._came[name] = now
            elif taints_of(change.old, "NoExecute"):
                self._tainted[name] = now

    def _is_silent(self, name: str, change: Change, now: int) -> None:
        """Only a node that has fallen silent is given up."""
        was_unknown, is_unknown = (each is not None and _is_unknown(each) for each in (change.old, change.new))
        alive_ms = ALIVE_SHARE * self._cluster.options.times.silence_s * 1000
        if is_unknown and not was_unknown:
            self._checked.add("silent_nodes_only")
        if is_unknown and not was_unknown and now - self._renewed.get(name, (-inf, -inf))[0] < alive_ms:
            raise Broken("silent_nodes_only", f"{name} was declared unreachable, though it renews its Lease")

    def _judge(self, old: Object, new: Object | None, name: str, now: int) -> None:
        """A pod is evicted only from a node with a taint, and has time to end there."""
        node = next((each for each in self._truth.all("Node") if each["metadata"]["name"] == name), None)
        if node is None or now - self._came.get(name, -inf) < MOMENT_MS:
            return  # the pod may be one of the node before
        pod, is_tainted = old["metadata"]["name"], taints_of(node, "NoExecute") or now - self._tainted.get(name, -inf) < MOMENT_MS
        is_evicted = new is not None and _is_evicted(new) and not _is_evicted(old)
        if is_evicted:
            self._checked.add("evicted_for_a_taint")
        if is_evicted and not is_tainted:
            raise Broken("evicted_for_a_taint", f"{pod} was evicted from {name}, which has no taint")
        is_maintained = _is_maintained(node) or now - self._maintained.get(name, -inf) < MOMENT_MS
        if is_evicted and not is_maintained and self._is_outage(now):
            raise Broken("outage_evicts_nobody", f"{pod} was evicted from {name}, though no node is reachable")
        marks = new["metadata"] if new else {"deletionTimestamp": ""}
        if "deletionTimestamp" not in marks or "deletionTimestamp" in old["metadata"] or old["status"]["phase"] in ENDED:
            return
        self._checked.add("pods_end_first")
        if not marks.get("deletionGracePeriodSeconds"):
            raise Broken("pods_end_first", f"{pod} was deleted immediately, though it runs on {name}")

    def _is_outage(self, now: int) -> bool:
        """Whether all nodes have been silent for a while."""
        return now - self._reachable > MOMENT_MS and not any(has_condition(each, "Ready") for each in self._truth.all("Node"))


def _is_maintained(node: Object) -> bool:
    """Whether somebody wants a node to be empty, reachable or not."""
    return any(each["key"] not in SILENT for each in taints_of(node, "NoExecute"))


def _is_unknown(node: Object) -> bool:
    return any((each["type"], each["status"]) == ("Ready", "Unknown") for each in node["status"].get("conditions") or ())


def _is_evicted(pod: Object) -> bool:
    return any(each.get("reason") == "DeletionByTaintManager" for each in pod["status"].get("conditions") or ())
