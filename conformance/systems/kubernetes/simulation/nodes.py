"""What nodes have as long as they exist: addresses for their pods that no other node has, and the route to them."""

from __future__ import annotations

from math import inf

from kubeproof.conformance.systems.kubernetes.simulation.broken import Broken
from kubeproof.conformance.systems.kubernetes.simulation.truth import Change, Object, Truth
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.requests import NODES
from kubeproof.impl.cloud import USER_AGENT
from kubeproof.impl.cloud.calls import DeleteRoute
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.messages import Call

ASKED_MS = 60_000
"""A controller goes at most so long by the answer that a node is gone, though it may have come again."""
GONE = 404


class Nodes:
    """Looks at each change of the store, and at what was asked of the cloud before."""

    def __init__(self, cluster: Cluster, truth: Truth, checked: set[str]) -> None:
        self._cluster, self._truth, self._checked = cluster, truth, checked
        self._asked = 0
        """The number of calls that were judged."""
        self._missed: dict[str, int] = {}
        """When the controller of routes was last told that a node is gone."""

    def take(self, change: Change) -> None:
        """Judge a change. Raises Broken."""
        node = change.new
        if node and node["kind"] == "Node" and _addresses(node) and not (change.old and _addresses(change.old)):
            self._has_own_addresses(node)
        calls = self._cluster.cloud.changes
        for call in calls[self._asked :]:
            if isinstance(call, DeleteRoute):
                self._may_lose_route(call)
        self._asked = len(calls)

    def take_answer(self, call: Call, response: Response) -> None:
        """Note what an API server has said about a node."""
        path, _, name = call.request.path.rpartition("/")
        if path == NODES.path("") and response.code == GONE and call.sender.startswith(USER_AGENT):
            self._missed[name] = self._cluster.world.now_ms

    def _has_own_addresses(self, node: Object) -> None:
        self._checked.add("unique_pod_cidr")
        name = node["metadata"]["name"]
        for each in self._truth.all("Node"):
            if _addresses(each) == _addresses(node) and each["metadata"]["name"] != name:
                raise Broken("unique_pod_cidr", f"{name} got {_addresses(node)}, which {each['metadata']['name']} has")

    def _may_lose_route(self, call: DeleteRoute) -> None:
        self._checked.add("routes_stay")
        has_asked = self._cluster.world.now_ms - self._missed.get(call.node, -inf) < ASKED_MS
        for each in () if has_asked else self._truth.all("Node"):
            if each["metadata"]["name"] == call.node and _addresses(each) == call.cidr:
                raise Broken("routes_stay", f"the route of {call.node} was deleted, though the node exists")


def _addresses(node: Object) -> str:
    """Those of its pods, "" if it has none yet."""
    return str(node["spec"].get("podCIDR", ""))
