"""Each property of the store's state accepts a right history, and rejects a wrong one."""

from __future__ import annotations

import json
from contextlib import nullcontext
from types import SimpleNamespace
from typing import Any

import pytest

from kubeproof.conformance.systems.kubernetes.simulation.broken import Broken
from kubeproof.conformance.systems.kubernetes.simulation.evictions import MOMENT_MS
from kubeproof.conformance.systems.kubernetes.simulation.nodes import ASKED_MS as ROUTE_ASKED_MS
from kubeproof.conformance.systems.kubernetes.simulation.safety import ASKED_MS, LATE_MS, Safety
from kubeproof.conformance.systems.kubernetes.simulation.truth import Truth
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.cloud.calls import DeleteRoute
from kubeproof.impl.cloud.resources import Instance
from kubeproof.impl.control_plane.messages import Call
from kubeproof.impl.control_plane.workloads.inventory import FILED
from kubeproof.impl.store.records import Event, EventType, KeyValue

ROOM = {"allocatable": {"cpu": "4"}}
OWNER = {"uid": "set", "controller": True}


class History:
    """Changes of a store, one after the other. Creations are answered, unless `unanswered_ms` says otherwise."""

    def __init__(self, unanswered_ms: int = -LATE_MS) -> None:
        self.machine = SimpleNamespace(name="n", is_up=True)
        resources = SimpleNamespace(instances=(Instance("n", "n"),))
        cluster: Any = SimpleNamespace(
            world=SimpleNamespace(now_ms=0),
            options=SimpleNamespace(times=SimpleNamespace(silence_s=20)),
            connections=SimpleNamespace(unanswered_ms=unanswered_ms, late_until_ms=0),
            kubelets=[SimpleNamespace(machine=self.machine)],
            cloud=SimpleNamespace(state=SimpleNamespace(resources=resources), changes=[]),
        )
        self.truth, self.world, self.cloud = Truth(), cluster.world, cluster.cloud
        self._safety = Safety(cluster, self.truth)

    def put(self, kind: str, name: str, **fields: Any) -> None:
        """Store an object."""
        metadata = {"name": name, "uid": name, **fields.pop("metadata", {})}
        self._take(EventType.PUT, kind, name, json.dumps({"kind": kind, "metadata": metadata, **fields}).encode())

    def delete(self, kind: str, name: str) -> None:
        """Delete an object."""
        self._take(EventType.DELETE, kind, name, b"")

    def answer(self, path: str, code: int) -> None:
        """Answer the cloud-controller-manager."""
        self._safety.take_answer(Call("cloud-controller-manager-1", 1, Request("GET", path), 1.0), Response(code, {}))

    def _take(self, type_: EventType, kind: str, name: str, value: bytes) -> None:
        revision = self.truth.revision + 1
        pair = KeyValue(f"/registry/{kind}/{name}".encode(), revision, revision, 1, value)
        for change in self.truth.take([Event(type_, pair, None)]):
            self._safety.take(change)

    def pod(self, name: str, node: str = "", cpu: str = "1000m", **fields: Any) -> None:
        """Store a pod of the ReplicaSet `set`."""
        containers = [{"resources": {"requests": {"cpu": cpu}}}]
        spec = {"containers": containers} | ({"nodeName": node} if node else {}) | fields
        self.put(
            "Pod", name, metadata={"ownerReferences": [OWNER], "labels": {"app": "a"}}, spec=spec, status={"phase": "Pending"}
        )


def test_a_replica_set_has_no_more_pods_than_it_has_wanted() -> None:
    history = History()
    history.put("ReplicaSet", "set", spec={"replicas": 2})
    history.pod("a")
    history.pod("b")
    history.put("ReplicaSet", "set", spec={"replicas": 1})
    history.delete("Pod", "a")
    history.pod("c")  # its controller may not have seen the change
    with pytest.raises(Broken, match="3 pods like d, where 2 were wanted"):
        history.pod("d")


def test_what_was_wanted_long_ago_does_not_count() -> None:
    history = History()
    history.put("ReplicaSet", "set", spec={"replicas": 2})
    history.pod("a")
    history.put("ReplicaSet", "set", spec={"replicas": 1})
    history.world.now_ms = LATE_MS + 1
    with pytest.raises(Broken, match="2 pods like b, where 1 were wanted"):
        history.pod("b")


def test_a_creation_without_an_answer_may_be_repeated() -> None:
    history = History(unanswered_ms=0)
    history.put("ReplicaSet", "set", spec={"replicas": 1})
    history.pod("a")
    history.pod("b")


def test_pods_are_bound_where_there_is_room() -> None:
    history = History()
    history.put("Node", "n", spec={}, status={"allocatable": {"cpu": "3"}})
    for name in "abc":
        history.pod(name)
    history.pod("a", node="n", cpu="2")
    history.pod("b", node="n")
    with pytest.raises(Broken, match="c was bound to n, which has no capacity for it"):
        history.pod("c", node="n")


def test_pods_are_not_bound_to_nodes_that_are_gone() -> None:
    history = History()
    history.machine.is_up = False
    history.put("Node", "n", spec={}, status=ROOM)
    history.pod("a")
    history.pod("b")
    history.delete("Node", "n")
    history.pod("a", node="n")  # the scheduler may not have seen it
    history.world.now_ms = ASKED_MS + 1
    with pytest.raises(Broken, match="b was bound to n, which was deleted long ago"):
        history.pod("b", node="n")


def test_pods_that_are_spread_run_on_different_nodes() -> None:
    history = History()
    for node in "nm":
        history.put("Node", node, spec={}, status=ROOM)
    for name in "abc":
        history.pod(name, affinity={})
    history.pod("a", node="n", affinity={"podAntiAffinity": {}})
    history.pod("b", node="m", affinity={"podAntiAffinity": {}})
    with pytest.raises(Broken, match="c was bound to m, where b is"):
        history.pod("c", node="m", affinity={"podAntiAffinity": {}})


def test_operators_may_delete_nodes() -> None:
    history = History()
    history.put("Node", "n", metadata={"labels": {FILED: "yes"}}, spec={}, status={})
    history.delete("Node", "n")


def test_nodes_may_go_with_their_machines() -> None:
    history = History()
    history.put("Node", "n", spec={}, status={})
    history.machine.is_up = False
    history.delete("Node", "n")


def test_nodes_stay_as_long_as_their_machines() -> None:
    history = History()
    history.put("Node", "n", spec={}, status={})
    with pytest.raises(Broken, match="the Node n was deleted"):
        history.delete("Node", "n")


def test_nodes_have_addresses_of_their_own() -> None:
    history = History()
    history.put("Node", "n", spec={"podCIDR": "10.0.1.0/24"}, status={})
    history.put("Node", "m", spec={}, status={})
    with pytest.raises(Broken, match=r"m got 10\.0\.1\.0/24, which n has"):
        history.put("Node", "m", spec={"podCIDR": "10.0.1.0/24"}, status={})


def test_the_route_of_a_node_stays() -> None:
    history = History()
    history.put("Node", "n", spec={"podCIDR": "10.0.1.0/24"}, status={})
    history.answer("/api/v1/nodes/n", 404)  # it has come again since
    history.cloud.changes.append(DeleteRoute("n", "10.0.1.0/24"))
    history.put("Node", "m", spec={}, status={})
    history.world.now_ms = ROUTE_ASKED_MS + 1
    history.cloud.changes.append(DeleteRoute("n", "10.0.1.0/24"))
    with pytest.raises(Broken, match="the route of n was deleted"):
        history.put("Node", "m", spec={}, status={})


def member(ordinal: int, is_ready: str) -> dict[str, Any]:
    """A pod of a StatefulSet."""
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": is_ready}]}
    return {"metadata": {"labels": {"apps.kubernetes.io/pod-index": str(ordinal)}}, "spec": {}, "status": status}


def test_a_stateful_set_creates_its_pods_in_order() -> None:
    history = History()
    history.put("Pod", "own-0", **member(0, "True"))
    history.put("Pod", "own-1", **member(1, "False"))
    with pytest.raises(Broken, match="own-2 was created, though own-1 is not ready"):
        history.put("Pod", "own-2", **member(2, "False"))


def node(ready: str) -> dict[str, Any]:
    """A node whose condition Ready has this status."""
    return {"spec": {}, "status": ROOM | {"conditions": [{"type": "Ready", "status": ready}]}}


def test_pods_are_evicted_from_nodes_with_a_taint() -> None:
    history = History()
    evicted = {"phase": "Running", "conditions": [{"type": "DisruptionTarget", "reason": "DeletionByTaintManager"}]}
    history.put("Node", "n", **node("True") | {"spec": {"taints": [{"key": "unreachable", "effect": "NoExecute"}]}})
    history.world.now_ms = 2 * MOMENT_MS
    for name in "ab":
        history.pod(name, node="n")
    history.put("Pod", "a", spec={"nodeName": "n"}, status=evicted)
    history.put("Node", "n", **node("True"))
    history.world.now_ms = 4 * MOMENT_MS
    with pytest.raises(Broken, match="b was evicted from n, which has no taint"):
        history.put("Pod", "b", spec={"nodeName": "n"}, status=evicted)


@pytest.mark.parametrize("is_marked_first", [True, False])
def test_pods_have_time_to_end(is_marked_first: bool) -> None:
    history = History()
    history.put("Node", "n", spec={}, status=ROOM)
    history.world.now_ms = 2 * MOMENT_MS
    history.pod("a", node="n")
    if is_marked_first:
        marks = {"deletionTimestamp": "2026-01-01T00:00:00Z", "deletionGracePeriodSeconds": 30}
        history.put("Pod", "a", metadata=marks, spec={"nodeName": "n"}, status={"phase": "Running"})
    with nullcontext() if is_marked_first else pytest.raises(Broken, match="a was deleted immediately, though it runs on n"):
        history.delete("Pod", "a")


@pytest.mark.parametrize("label", ["examined", "other"])
def test_pods_that_were_taken_away_are_left_alone(label: str) -> None:
    history = History()
    metadata = {"labels": {"app": "shop-examined", label: "true"}}
    history.put("Pod", "a", metadata=metadata, spec={}, status={"phase": "Running"})
    with nullcontext() if label == "examined" else pytest.raises(Broken, match="a was deleted, though it was taken away"):
        history.delete("Pod", "a")


@pytest.mark.parametrize("has_account", [False, True])
def test_what_belongs_to_an_account_stays_as_long_as_it(has_account: bool) -> None:
    history = History()
    history.put("ServiceAccount", "robot")
    history.put("Secret", "token", metadata={"annotations": {"kubernetes.io/service-account.name": "robot"}})
    history.put("ConfigMap", "settings", metadata={"ownerReferences": [{"kind": "ServiceAccount", "name": "robot"}]})
    if not has_account:
        history.delete("ServiceAccount", "robot")
    for kind, name in (("Secret", "token"), ("ConfigMap", "settings")):
        with pytest.raises(Broken, match=f"the {kind} {name} was deleted") if has_account else nullcontext():
            history.delete(kind, name)


def test_only_silent_nodes_are_given_up() -> None:
    history = History()
    history.put("Node", "n", **node("True"))
    for history.world.now_ms in (0, 5000):
        history.put("Lease", "n", metadata={"namespace": "kube-node-lease"})
    history.world.now_ms = 30_000
    history.put("Node", "n", **node("Unknown"))
    history.put("Node", "n", **node("True"))
    for history.world.now_ms in (31_000, 36_000):
        history.put("Lease", "n", metadata={"namespace": "kube-node-lease"})
    with pytest.raises(Broken, match="n was declared unreachable, though it renews its Lease"):
        history.put("Node", "n", **node("Unknown"))


@pytest.mark.parametrize("key", ["node.kubernetes.io/unreachable", "maintenance"])
def test_nobody_is_evicted_while_no_node_is_reachable(key: str) -> None:
    history = History()
    unknown = node("Unknown")
    unknown["spec"] = {"taints": [{"key": key, "effect": "NoExecute"}]}
    history.put("Node", "n", **unknown)
    history.world.now_ms = 2 * MOMENT_MS
    history.pod("a", node="n")
    evicted = {"phase": "Running", "conditions": [{"type": "DisruptionTarget", "reason": "DeletionByTaintManager"}]}
    raises = pytest.raises(Broken, match="a was evicted from n, though no node is reachable")
    with nullcontext() if key == "maintenance" else raises:
        history.put("Pod", "a", spec={"nodeName": "n"}, status=evicted)
