"""Runs plans on a real control plane, and returns every change of the objects that an invariant can read."""

import signal
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from pathlib import Path
from typing import Any, NamedTuple

from benchmarks.real_states.plans import NAME, ZONES, Plan
from kubeproof.conformance.conform.real_replay.client import SYSTEM_NAMESPACE
from kubeproof.conformance.conform.real_replay.control_plane import Process
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive, wait_for
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client import requests
from kubeproof.impl.client.requests import LEASES, NAMESPACES, NODES, PODS, SERVICE_ACCOUNTS, Object
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER
from tools.real_cluster.cluster import TURN_S, RealCluster

RESOURCES = {
    "Pod": PODS,
    "Node": NODES,
    "Deployment": requests.DEPLOYMENTS,
    "ReplicaSet": requests.REPLICA_SETS,
    "StatefulSet": requests.STATEFUL_SETS,
    "DaemonSet": requests.DAEMON_SETS,
    "Job": requests.JOBS,
    "PodDisruptionBudget": requests.POD_DISRUPTION_BUDGETS,
}
NO_AUDIT = "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: None}]\n"
CONTROLLERS = (
    *("deployment", "replicaset", "statefulset", "daemonset", "job", "disruption"),
    *("serviceaccount", "nodelifecycle", "taint-eviction-controller"),
)
MANAGER_FLAGS = {"controllers": ",".join(CONTROLLERS), "node-monitor-grace-period": "30s"}
QUIET_S = 3.0
"""A run has ended if no object changes for so long. Of all timers, only a retry of a failed sync is shorter."""


class Change(NamedTuple):
    """A version of an object, or its removal."""

    is_removal: bool
    value: Object


class Recording(NamedTuple):
    """The objects before a plan's activity, and their changes in the order in which etcd has stored them."""

    first: list[Object]
    changes: list[Change]


class Recorder(RealCluster):
    """A real cluster that runs one plan after the other, each in its own namespace and on new nodes."""

    def __init__(self, stack: ExitStack, folder: Path) -> None:
        self._manager: tuple[Process, Mapping[str, object]]
        self._namespace = ""
        self._changes: list[Change] = []
        self._streams: list[Any] = []
        super().__init__(stack, folder / "audit.log", NO_AUDIT, MANAGER_FLAGS)
        for resource in RESOURCES.values():
            watch = Request("GET", resource.everywhere, query={"watch": "true", "resourceVersion": "0"})
            self._streams.append(self._require(watch))

    def record(self, plan: Plan, namespace: str) -> Recording:
        """Run a plan. Raises Inconclusive if the cluster does not do what the plan waits for."""
        self._prepare(namespace)
        if plan.case.activity != "run":
            self._create(plan.objects)
            self._wait_until(lambda: sum(map(fields.is_healthy, self._list_pods())) == plan.replicas, "ready pods")
        self._wait_until_quiet()
        first = [value for kind in RESOURCES for value in self._list(kind)]
        self._changes.clear()
        self._start_activity(plan)
        self._inject_fault(plan)
        if plan.case.activity == "run":
            self._wait_until(lambda: fields.has(self._list("Job")[0], "Complete"), "the Job to complete")
        self._wait_until_quiet()
        changes = sorted(self._changes, key=lambda change: int(change.value["metadata"]["resourceVersion"]))
        self._clear()
        return Recording(first, changes)

    def run_for(self, seconds: float) -> None:
        """Let the kubelets work, and collect the changes that have arrived."""
        super().run_for(seconds)
        for stream in self._streams:
            if stream.has_ended:
                raise Inconclusive("the API server has closed a watch, so the recording would lack changes")
            self._changes += [Change(event.type == "DELETED", event.object) for event in stream.take("")]

    def _choose_server_flags(self, _store_port: int) -> dict[str, object]:
        return {"default-unreachable-toleration-seconds": 1}

    def _start(self, executable: str, flags: Mapping[str, object]) -> None:
        super()._start(executable, flags)
        if executable == CONTROLLER_MANAGER:
            self._manager = self._processes[-1], flags

    def _prepare(self, namespace: str) -> None:
        self._namespace = namespace
        self._require(requests.create(NAMESPACES.everywhere, {"metadata": {"name": namespace}}))
        self.wait_until_served(SERVICE_ACCOUNTS.path(namespace, "default"))
        for name, zone in ZONES.items():
            self.add_machine(name, {"topology.kubernetes.io/zone": zone})

        def are_nodes_usable() -> bool:
            return sum(not node["spec"].get("taints") for node in self._list("Node")) == len(ZONES)

        self._wait_until(are_nodes_usable, "nodes without taints")

    def _create(self, objects: list[Object]) -> None:
        for value in objects:
            self._require(requests.create(RESOURCES[value["kind"]].path(self._namespace), value))

    def _start_activity(self, plan: Plan) -> None:
        if plan.case.activity == "run":
            self._create(plan.objects)
        elif plan.case.activity == "rollout":
            template = {"spec": {"containers": [{"name": NAME, "image": f"{NAME}:2"}]}}
            path = RESOURCES[plan.case.kind].path(self._namespace, NAME)
            self._require(requests.patch_by_name(path, {"spec": {"template": template}}))
        elif plan.case.activity == "drain":
            self._drain(fields.node_of(self._list_pods()[0]))

    def _drain(self, node: str) -> None:
        self._require(requests.merge(NODES.path("", node), {"spec": {"unschedulable": True}}))

        def evict_remaining_pods() -> bool:
            remaining = [pod for pod in self._list_pods() if fields.node_of(pod) == node]
            for name in map(fields.name, filter(fields.is_active, remaining)):
                eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
                self.admin.handle(requests.create(f"{PODS.path(self._namespace, name)}/eviction", eviction))
            return not remaining

        self._wait_until(evict_remaining_pods, "the end of the drain")

    def _inject_fault(self, plan: Plan) -> None:
        if plan.case.fault == "node_loss":
            node = fields.node_of(self._list_pods()[0])
            next(machine for machine in self.machines if machine.name == node).is_cut_off = True
            self._wait_until(lambda: self._has_lost_its_pods(node, plan), "the reaction to the lost node")
        elif plan.case.fault in ("crash", "pause"):
            self._wait_until(lambda: len(self._changes) >= plan.writes_before_fault, "the first writes")
            self._replace_leader(is_paused=plan.case.fault == "pause")

    def _has_lost_its_pods(self, node: str, plan: Plan) -> bool:
        pods = [pod for pod in self._list_pods() if fields.node_of(pod) == node]
        # The pods of a DaemonSet tolerate a lost node, so they only become unready.
        is_unaffected = fields.is_healthy if plan.case.kind == "DaemonSet" else fields.is_active
        return not any(map(is_unaffected, pods))

    def _replace_leader(self, *, is_paused: bool) -> None:
        """Stop the controller manager, and let another one take its Lease. A paused one then works for a moment."""
        former, flags = self._manager
        self._processes.remove(former)
        former.send_signal(signal.SIGSTOP if is_paused else signal.SIGKILL)
        lease = LEASES.path(SYSTEM_NAMESPACE, CONTROLLER_MANAGER)
        self._require(requests.delete_by_name(lease))
        self._start(CONTROLLER_MANAGER, flags)
        # The successor creates the account of a new namespace once its controllers run.
        self._require(requests.create(NAMESPACES.everywhere, {"metadata": {"name": f"{self._namespace}-probe"}}))
        self.wait_until_served(SERVICE_ACCOUNTS.path(f"{self._namespace}-probe", "default"))
        if is_paused:
            former.send_signal(signal.SIGCONT)
            self.run_for(3 * TURN_S)
        former.kill()

    def _clear(self) -> None:
        """Remove the objects, owners first. Neither the garbage collector nor the controller of namespaces runs."""
        self.remove_machines()
        for kind in (*RESOURCES.keys() - {"Pod", "Node", "ReplicaSet"}, "ReplicaSet", "Pod"):
            path = RESOURCES[kind].path(self._namespace)
            self._require(requests.delete_all(path, gracePeriodSeconds=0, propagationPolicy="Background"))
        self._wait_until(lambda: not self._list_pods(), "the removal of the pods")

    def _wait_until_quiet(self) -> None:
        count = None
        while count != len(self._changes):
            count = len(self._changes)
            self.run_for(QUIET_S)

    def _wait_until(self, is_done: Callable[[], bool], what: str) -> None:
        def work_and_check() -> bool:
            self.run_for(TURN_S)
            return is_done()

        wait_for(work_and_check, what, Limits())

    def _list_pods(self) -> list[Object]:
        return self._list("Pod")

    def _list(self, kind: str) -> list[Object]:
        listed = self._require(requests.get(RESOURCES[kind].path("" if kind == "Node" else self._namespace)))
        return [value | {"apiVersion": listed["apiVersion"], "kind": kind} for value in listed["items"]]

    def _require(self, request: Request) -> Any:
        response = self.admin.handle(request)
        if response.code >= 400:
            raise Inconclusive(f"the API server responds to {request.method} {request.path} with {response.code}")
        return response.body
