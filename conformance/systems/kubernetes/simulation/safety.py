"""What must be true in a simulated cluster at any time, besides what its logs show: numbers of pods, room, and machines."""

from __future__ import annotations

from collections.abc import Iterator
from math import inf

from kubeproof.conformance.systems.kubernetes.simulation.broken import Broken
from kubeproof.conformance.systems.kubernetes.simulation.evictions import ENDED, Evictions
from kubeproof.conformance.systems.kubernetes.simulation.nodes import Nodes
from kubeproof.conformance.systems.kubernetes.simulation.ownership import Ownership
from kubeproof.conformance.systems.kubernetes.simulation.renewals import Renewals
from kubeproof.conformance.systems.kubernetes.simulation.truth import Change, Object, Truth
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.conditions import has_condition
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.view import Key, key_of
from kubeproof.impl.cloud.resources import find
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.messages import Call
from kubeproof.impl.control_plane.workloads.inventory import FILED

LATE_MS = 60_000
"""Components may see changes so late, and go by what they have seen."""
ASKED_MS = 15_000
"""A controller that has asked for a pod goes by the answer for so long."""


class Safety:
    """Looks at each change of the store."""

    def __init__(self, cluster: Cluster, truth: Truth) -> None:
        self._cluster, self._truth = cluster, truth
        self._replicas: dict[str, list[tuple[int, int]]] = {}
        """The replicas that each ReplicaSet has wanted, and until when."""
        self._ready: dict[Key, int] = {}
        """When each pod was ready that is not any more."""
        self._gone: dict[str, int] = {}
        """When each node was deleted."""
        self.checked: set[str] = set()
        """The properties that a change could have violated."""
        self._nodes, self.renewals = Nodes(cluster, truth, self.checked), Renewals(truth, self.checked)
        self._parts = Evictions(cluster, truth, self.checked), Ownership(truth, self.checked), self._nodes

    def take(self, change: Change) -> None:
        """Judge a change. Raises Broken."""
        value = change.new or change.old or {}
        for part in self._parts:
            part.take(change)
        if change.old and _is_ready(change.old):
            self._ready[key_of(change.old)] = self._cluster.world.now_ms
        match value.get("kind"):
            case "ReplicaSet":
                self._note_replicas(value)
            case "Pod" if change.new and change.old is None:
                self._created(value)
            case "Pod" if change.new and change.old and not change.old["spec"].get("nodeName") and value["spec"].get("nodeName"):
                self._bound(value)
            case "Namespace" if change.new and _is_empty(change.new):
                self._has_ended(change.new["metadata"]["name"])
            case "Node" if change.new is None:
                name = value["metadata"]["name"]
                self._gone[name] = self._cluster.world.now_ms
                self.checked.add("node_has_instance")
                if self._has_machine(name) and FILED not in value["metadata"].get("labels", {}):
                    raise Broken("node_has_instance", f"the Node {name} was deleted, though its machine exists")

    def take_answer(self, call: Call, response: Response) -> None:
        """Judge an answer of an API server. Raises Broken."""
        self._nodes.take_answer(call, response)
        self.renewals.take(call, response)

    def _has_machine(self, node: str) -> bool:
        """Whether it runs, or could. One that is new in the cloud may still lose the Node of the one before."""
        found = find(self._cluster.cloud.state.resources.instances, node)
        is_up = any(each.machine.is_up for each in self._cluster.kubelets if each.machine.name == node)
        return found is not None and (is_up or found.is_shut_down)

    def _note_replicas(self, value: Object) -> None:
        now = self._cluster.world.now_ms
        wanted = self._replicas.setdefault(value["metadata"]["uid"], [])
        if wanted:
            wanted[-1] = now, wanted[-1][1]
        wanted.append((now, value["spec"]["replicas"]))

    def _created(self, pod: Object) -> None:
        """A ReplicaSet has no more pods than it has wanted lately, unless the outcome of a creation was unknown."""
        now, owner = self._cluster.world.now_ms, controller_of(pod)
        if "apps.kubernetes.io/pod-index" in pod["metadata"].get("labels", {}):
            self._is_next(pod, now)
        wanted = self._replicas.get(owner)
        if not wanted or now - self._cluster.connections.unanswered_ms < LATE_MS:
            return
        most = max([replicas for until, replicas in wanted if until > now - LATE_MS] + [wanted[-1][1]])
        present = sum(1 for each in self._active() if controller_of(each) == owner)
        self.checked.add("replicas_not_exceeded")
        if present > most:
            raise Broken("replicas_not_exceeded", f"{present} pods like {pod['metadata']['name']}, where {most} were wanted")

    def _is_next(self, pod: Object, now: int) -> None:
        """A StatefulSet creates a pod when the one before is ready."""
        (namespace, name), ordinal = key_of(pod), int(pod["metadata"]["labels"]["apps.kubernetes.io/pod-index"])
        before = Key(namespace, f"{name.rpartition('-')[0]}-{ordinal - 1}")
        is_ready = any(_is_ready(each) for each in self._truth.all("Pod") if key_of(each) == before)
        if ordinal:
            self.checked.add("pods_in_order")
        if ordinal and not is_ready and now - self._ready.get(before, -inf) > ASKED_MS:
            raise Broken("pods_in_order", f"{name} was created, though {before.name} is not ready")

    def _has_ended(self, namespace: str) -> None:
        """A namespace that is said to be empty has no pods that are still being deleted."""
        self.checked.add("remaining_objects_shown")
        for each in self._truth.all("Pod"):
            if each["metadata"]["namespace"] == namespace and "deletionTimestamp" in each["metadata"]:
                name = each["metadata"]["name"]
                raise Broken("remaining_objects_shown", f"{name} remains in {namespace}, which is said to be empty")

    def _bound(self, pod: Object) -> None:
        """A node has room for a new pod."""
        name = pod["spec"]["nodeName"]
        node = next((each for each in self._truth.all("Node") if each["metadata"]["name"] == name), None)
        if self._gone:
            self.checked.add("gone_nodes_get_no_pods")
        if node is None:
            self._is_new(pod, name)
            return
        used = sum(_millicores(each) for each in self._active() if each["spec"].get("nodeName") == name)
        self.checked.add("room_on_nodes")
        if used > 1000 * int(node["status"]["allocatable"]["cpu"]):
            raise Broken("room_on_nodes", f"{pod['metadata']['name']} was bound to {name}, which has no capacity for it")
        if pod["spec"].get("affinity"):
            self._is_alone(pod, name)

    def _is_new(self, pod: Object, node: str) -> None:
        """A scheduler knows after a while that a node is gone, unless it sees changes late, or repeats a binding."""
        connections = self._cluster.connections
        since = max(self._gone.get(node, 0), connections.late_until_ms, connections.unanswered_ms)
        if self._cluster.world.now_ms - since > ASKED_MS:
            raise Broken("gone_nodes_get_no_pods", f"{pod['metadata']['name']} was bound to {node}, which was deleted long ago")

    def _is_alone(self, pod: Object, node: str) -> None:
        """A pod that must not be beside others of its application is the only one on its node."""
        self.checked.add("spread_over_nodes")
        application = pod["metadata"]["labels"]["app"]
        on_node = [each for each in self._active() if each["spec"].get("nodeName") == node]
        for each in on_node:
            if each["metadata"].get("labels", {}).get("app") == application and each["metadata"]["uid"] != pod["metadata"]["uid"]:
                raise Broken(
                    "spread_over_nodes", f"{pod['metadata']['name']} was bound to {node}, where {each['metadata']['name']} is"
                )

    def _active(self) -> Iterator[Object]:
        for pod in self._truth.all("Pod"):
            if "deletionTimestamp" not in pod["metadata"] and pod["status"]["phase"] not in ENDED:
                yield pod


def _is_empty(namespace: Object) -> bool:
    return any(each["reason"] == "ContentRemoved" for each in namespace.get("status", {}).get("conditions") or ())


def _is_ready(pod: Object) -> bool:
    return pod["kind"] == "Pod" and has_condition(pod, "Ready") and "deletionTimestamp" not in pod["metadata"]


def _millicores(pod: Object) -> int:
    """What a pod requests. Servers write `2000m` as `2`."""
    requests = [each["resources"]["requests"]["cpu"] for each in pod["spec"]["containers"]]
    return sum(int(each[:-1]) if each.endswith("m") else 1000 * int(each) for each in requests)
