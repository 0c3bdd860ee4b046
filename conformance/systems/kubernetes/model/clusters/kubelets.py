"""Example clusters that compare the containers running on a machine with the pods in the API.

The two can diverge when a pod is force-deleted or recreated under the same name, when a node is overcommitted, or when the
kubelet is down. Each builder returns a `Cluster` with the kubelet of `impl/node` and one property, such as "two pods of one
name never run at the same time", which the explorer checks in every interleaving.
"""

from collections.abc import Mapping
from functools import partial
from typing import Any

from kubeproof.conformance.systems.kubernetes.model import api
from kubeproof.conformance.systems.kubernetes.model.api import Sent, View
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs, Cluster, ClusterProperty, Clusters
from kubeproof.conformance.systems.kubernetes.model.clusters.controllers import build_manager
from kubeproof.conformance.systems.kubernetes.model.clusters.nodes import NODE, POD, TAINT, create_bound_pod
from kubeproof.conformance.systems.kubernetes.model.manager import Manager
from kubeproof.conformance.systems.kubernetes.model.objects import (
    ACCOUNT,
    DEFAULT,
    TEMPLATE,
    create_node,
    create_object,
    expect_object,
)
from kubeproof.conformance.systems.kubernetes.model.objects import create_pod as one_cpu
from kubeproof.conformance.systems.kubernetes.model.outside import Machines
from kubeproof.conformance.systems.kubernetes.model.programs import CLOCK
from kubeproof.conformance.systems.kubernetes.model.users import Clock, User, send
from kubeproof.impl.client.requests import PODS
from kubeproof.impl.controllers.bugs import Bugs as ControllerBugs
from kubeproof.impl.controllers.taint_eviction import taint_eviction
from kubeproof.impl.node.bugs import Bugs as NodeBugs
from kubeproof.impl.node.kubelet import pods_controller
from kubeproof.impl.node.pods import GRACE_S

FORCE_DELETE = send("DELETE", POD, {"gracePeriodSeconds": 0})
SUCCESSORS = "successors_stay", "A kubelet deletes no pod that it has not stopped."


def build_kubelet(bugs: Bugs, kind: type[Manager] = Manager, **faults: Any) -> Manager:
    """Return the kubelet of the node `n`."""
    return kind(
        lambda machine: (pods_controller(machine, bugs.apply_to(NodeBugs())),), agent="kubelet/n", outside=Machines("n"), **faults
    )


def build_restarted_kubelet(bugs: Bugs) -> Cluster:
    """A pod is force-deleted, perhaps while its kubelet is down."""

    def is_over(view: View, states: Mapping[str, Any]) -> bool:
        return len(states["user"]) == 1 and not view.all("pods") and not states["kubelet"].outside.pods

    promise = ClusterProperty("containers_end", "When a pod is removed, its containers stop.", is_over, is_goal=True)
    programs = {"kubelet": build_kubelet(bugs, crashes=True), "user": User((FORCE_DELETE,))}
    return Cluster(promise, programs, (ACCOUNT, create_node("n"), create_bound_pod()), {"crashes": 1})


def build_replaced_pod(bugs: Bugs) -> Cluster:
    """A pod that is being deleted is replaced by one with the same name."""
    promise = ClusterProperty(*SUCCESSORS, expect_object("pods", "p", requests=3))
    successor = create_object(PODS, "p", spec=TEMPLATE["spec"])
    user = User((send("DELETE", POD), FORCE_DELETE, successor))
    programs = {CLOCK: Clock(1), "kubelet": build_kubelet(bugs, has_clock=True), "user": user}
    return Cluster(promise, programs, (ACCOUNT, create_node("n"), create_bound_pod()), {"time": 0})


def _build_recreation(bugs: Bugs, promise: ClusterProperty, deletion: Sent) -> Cluster:
    """A pod is deleted, perhaps before its kubelet starts. Its workload recreates it as soon as the name is free."""
    workload = User((deletion, create_bound_pod()), is_patient=True)
    programs = {CLOCK: Clock(GRACE_S), "kubelet": build_kubelet(bugs, has_clock=True), "workload": workload}
    return Cluster(promise, programs, (ACCOUNT, create_node("n"), create_bound_pod()), {"time": 1})


def build_ended_pod(bugs: Bugs) -> Cluster:
    """A pod terminates and is recreated. The kubelet must not delete the successor."""
    promise = ClusterProperty(*SUCCESSORS, expect_object("pods", "p", "workload", requests=2))
    return _build_recreation(bugs, promise, send("DELETE", POD))


def _list_running(states: Mapping[str, Any]) -> list[Any]:
    """Return the pods with running containers."""
    return states["kubelet"].outside.list_running(api.START + states[CLOCK])  # type: ignore[no-any-return]


def _is_at_most_one_running(_view: View, states: Mapping[str, Any]) -> bool:
    return len(_list_running(states)) <= 1


def _are_known(view: View, states: Mapping[str, Any]) -> bool:
    return {pod.uid for pod in _list_running(states)} <= {pod["metadata"]["uid"] for pod in view.all("pods")}


RUNNING_PODS_ARE_KNOWN = ClusterProperty("running_pods_are_known", "No pod is removed while its containers run.", _are_known)


def build_full_node(bugs: Bugs) -> Cluster:
    """Two independent schedulers bind two pods to a node that has capacity for one."""

    def build_binder(pod: str) -> User:
        value = {"metadata": {"name": pod}, "target": {"name": "n"}}
        return User((send("POST", f"{PODS.path(DEFAULT, pod)}/binding", value),))

    promise = ClusterProperty(
        "machines_have_room", "The containers of a machine have the resources that they request.", _is_at_most_one_running
    )
    schedulers = {name: build_binder(name) for name in ("first", "second")}
    programs = {CLOCK: Clock(1), "kubelet": build_kubelet(bugs, has_clock=True), **schedulers}
    return Cluster(promise, programs, (ACCOUNT, create_node("n"), *map(one_cpu, schedulers)), {"time": 0})


def build_replaced_identity(bugs: Bugs, *, by_force: bool = False) -> Cluster:
    """A pod is deleted and recreated. The two never run concurrently, unless the first was force-deleted."""
    promise = ClusterProperty("one_of_a_name", "Two pods of one name never run at the same time.", _is_at_most_one_running)
    return _build_recreation(bugs, promise, FORCE_DELETE if by_force else send("DELETE", POD))


def build_dead_node(bugs: Bugs) -> Cluster:
    """A node is presumed dead, so its pods are evicted. Its containers keep running, and its kubelet may return."""
    taint = User((send("PATCH", NODE, {"spec": {"taints": [TAINT]}}),))
    manager = build_manager(bugs, taint_eviction(bugs.apply_to(ControllerBugs())), has_clock=True)
    programs = {CLOCK: Clock(GRACE_S), "manager": manager, "kubelet": build_kubelet(bugs, has_clock=True), "user": taint}
    return Cluster(RUNNING_PODS_ARE_KNOWN, programs, (ACCOUNT, create_node("n"), create_bound_pod()), {"time": 1})


CLUSTERS: Clusters = {
    "restarted-kubelet": build_restarted_kubelet,
    "replaced-pod": build_replaced_pod,
    "ended-pod": build_ended_pod,
    "full-node": build_full_node,
    "replaced-identity": build_replaced_identity,
    "forced-identity": partial(build_replaced_identity, by_force=True),
    "dead-node": build_dead_node,
}
