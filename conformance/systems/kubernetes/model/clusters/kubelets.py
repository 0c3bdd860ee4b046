"""Example clusters that compare the containers running on a machine with the pods in the API.

The two can diverge when a pod is force-deleted or recreated under the same name, when a node is overcommitted, or when the
kubelet is down. Each builder returns a `Cluster` with the kubelet of `impl/node` and one property, such as "two pods of one
name never run at the same time", which the explorer checks in every interleaving.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Any

from kubeproof.conformance.systems.kubernetes.model import api
from kubeproof.conformance.systems.kubernetes.model.api import Sent, View
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs, Cluster, Clusters, Promise
from kubeproof.conformance.systems.kubernetes.model.clusters.controllers import run
from kubeproof.conformance.systems.kubernetes.model.clusters.nodes import NODE, POD, TAINT, new_pod
from kubeproof.conformance.systems.kubernetes.model.manager import Manager
from kubeproof.conformance.systems.kubernetes.model.objects import ACCOUNT, DEFAULT, TEMPLATE, keeps, new, new_node
from kubeproof.conformance.systems.kubernetes.model.objects import new_pod as one_cpu
from kubeproof.conformance.systems.kubernetes.model.outside import Machines
from kubeproof.conformance.systems.kubernetes.model.programs import CLOCK
from kubeproof.conformance.systems.kubernetes.model.users import Clock, User, send
from kubeproof.impl.client.requests import PODS
from kubeproof.impl.controllers.bugs import Bugs as ControllerBugs
from kubeproof.impl.controllers.taint_eviction import taint_eviction
from kubeproof.impl.node.bugs import Bugs as NodeBugs
from kubeproof.impl.node.kubelet import pods_controller
from kubeproof.impl.node.pods import GRACE_S

FORCE = send("DELETE", POD, {"gracePeriodSeconds": 0})
SUCCESSORS = "successors_stay", "A kubelet deletes no pod that it has not stopped."


def kubelet(bugs: Bugs, kind: type[Manager] = Manager, **faults: Any) -> Manager:
    """Return the kubelet of the node `n`."""
    return kind(
        lambda machine: (pods_controller(machine, bugs.of(NodeBugs())),), agent="kubelet/n", outside=Machines("n"), **faults
    )


def restarted_kubelet(bugs: Bugs) -> Cluster:
    """A pod is force-deleted, perhaps while its kubelet is down."""

    def is_over(view: View, states: Mapping[str, Any]) -> bool:
        return len(states["user"]) == 1 and not view.all("pods") and not states["kubelet"].outside.pods

    promise = Promise("containers_end", "When a pod is removed, its containers stop.", is_over, is_goal=True)
    programs = {"kubelet": kubelet(bugs, crashes=True), "user": User((FORCE,))}
    return Cluster(promise, programs, (ACCOUNT, new_node("n"), new_pod()), {"crashes": 1})


def replaced_pod(bugs: Bugs) -> Cluster:
    """A pod that is being deleted is replaced by one with the same name."""
    promise = Promise(*SUCCESSORS, keeps("pods", "p", requests=3))
    successor = new(PODS, "p", spec=TEMPLATE["spec"])
    user = User((send("DELETE", POD), FORCE, successor))
    programs = {CLOCK: Clock(1), "kubelet": kubelet(bugs, has_clock=True), "user": user}
    return Cluster(promise, programs, (ACCOUNT, new_node("n"), new_pod()), {"time": 0})


def _created_again(bugs: Bugs, promise: Promise, deletion: Sent) -> Cluster:
    """A pod is deleted, perhaps before its kubelet starts. Its workload recreates it as soon as the name is free."""
    workload = User((deletion, new_pod()), is_patient=True)
    programs = {CLOCK: Clock(GRACE_S), "kubelet": kubelet(bugs, has_clock=True), "workload": workload}
    return Cluster(promise, programs, (ACCOUNT, new_node("n"), new_pod()), {"time": 1})


def ended_pod(bugs: Bugs) -> Cluster:
    """A pod terminates and is recreated. The kubelet must not delete the successor."""
    promise = Promise(*SUCCESSORS, keeps("pods", "p", "workload", requests=2))
    return _created_again(bugs, promise, send("DELETE", POD))


def _running(states: Mapping[str, Any]) -> list[Any]:
    """Return the pods with running containers."""
    return states["kubelet"].outside.running(api.START + states[CLOCK])  # type: ignore[no-any-return]


def _one_runs(_view: View, states: Mapping[str, Any]) -> bool:
    return len(_running(states)) <= 1


def _are_known(view: View, states: Mapping[str, Any]) -> bool:
    return {pod.uid for pod in _running(states)} <= {pod["metadata"]["uid"] for pod in view.all("pods")}


KNOWN = Promise("running_pods_are_known", "No pod is removed while its containers run.", _are_known)


def full_node(bugs: Bugs) -> Cluster:
    """Two independent schedulers bind two pods to a node that has capacity for one."""

    def binding(pod: str) -> User:
        value = {"metadata": {"name": pod}, "target": {"name": "n"}}
        return User((send("POST", f"{PODS.path(DEFAULT, pod)}/binding", value),))

    promise = Promise("machines_have_room", "The containers of a machine have the resources that they request.", _one_runs)
    schedulers = {name: binding(name) for name in ("first", "second")}
    programs = {CLOCK: Clock(1), "kubelet": kubelet(bugs, has_clock=True), **schedulers}
    return Cluster(promise, programs, (ACCOUNT, new_node("n"), *map(one_cpu, schedulers)), {"time": 0})


def replaced_identity(bugs: Bugs, *, by_force: bool = False) -> Cluster:
    """A pod is deleted and recreated. The two never run concurrently, unless the first was force-deleted."""
    promise = Promise("one_of_a_name", "Two pods of one name never run at the same time.", _one_runs)
    return _created_again(bugs, promise, FORCE if by_force else send("DELETE", POD))


def dead_node(bugs: Bugs) -> Cluster:
    """A node is presumed dead, so its pods are evicted. Its containers keep running, and its kubelet may return."""
    taint = User((send("PATCH", NODE, {"spec": {"taints": [TAINT]}}),))
    manager = run(bugs, taint_eviction(bugs.of(ControllerBugs())), has_clock=True)
    programs = {CLOCK: Clock(GRACE_S), "manager": manager, "kubelet": kubelet(bugs, has_clock=True), "user": taint}
    return Cluster(KNOWN, programs, (ACCOUNT, new_node("n"), new_pod()), {"time": 1})


CLUSTERS: Clusters = {
    "restarted-kubelet": restarted_kubelet,
    "replaced-pod": replaced_pod,
    "ended-pod": ended_pod,
    "full-node": full_node,
    "replaced-identity": replaced_identity,
    "forced-identity": partial(replaced_identity, by_force=True),
    "dead-node": dead_node,
}
