"""Example clusters in which an object is deleted while a component is still working on it.

Examples are a scale-down right after a creation, a pod that is deleted during its binding, and a reboot during a pod's
termination. Each builder returns a `Cluster` with one property, which the explorer checks in every interleaving. Components and
properties are shared with the neighbouring modules.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.kubernetes.model import objects
from kubeproof.conformance.systems.kubernetes.model.api import Sent, View, uid
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs, Cluster, Clusters, Promise
from kubeproof.conformance.systems.kubernetes.model.clusters import decisions, kubelets, nodes
from kubeproof.conformance.systems.kubernetes.model.clusters.controllers import NO_MORE, REPLICA_SET, run, watching
from kubeproof.conformance.systems.kubernetes.model.clusters.scheduler import ROOM, remove, scheduler
from kubeproof.conformance.systems.kubernetes.model.manager import Manager, Managing
from kubeproof.conformance.systems.kubernetes.model.objects import ACCOUNT, DEFAULT, names, new, new_node, new_pod, workload
from kubeproof.conformance.systems.kubernetes.model.programs import CLOCK, LATE, Done, Work
from kubeproof.conformance.systems.kubernetes.model.users import Clock, User, send
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, REQUIRED
from kubeproof.impl.client.requests import CONFIG_MAPS, NAMESPACES, NODES, PODS, REPLICA_SETS, STATEFUL_SETS
from kubeproof.impl.controllers.bugs import Bugs as ControllerBugs
from kubeproof.impl.controllers.garbage_collector import garbage_collector
from kubeproof.impl.controllers.namespace import GRACE_S, namespace
from kubeproof.impl.controllers.node_ipam import node_ipam
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.stateful_set import stateful_set


def scaled_down(bugs: Bugs) -> Cluster:
    """A ReplicaSet is scaled down as soon as it has its two pods."""
    change = [{"op": "test", "path": "/status/replicas", "value": 2}, {"op": "replace", "path": "/spec/replicas", "value": 1}]
    scale = Sent("PATCH", REPLICA_SET, json.dumps(change), "application/json-patch+json")

    def one_stays(view: View, states: Mapping[str, Any]) -> bool:
        return not states["user"] or bool(view.all("pods"))

    promise = Promise("only_surplus_is_deleted", "A ReplicaSet that is scaled down keeps as many pods as replicas.", one_stays)
    programs = {"manager": run(bugs, replica_set(bugs.of(ControllerBugs()))), "user": User((scale,), is_patient=True)}
    return Cluster(promise, programs, (ACCOUNT, workload(REPLICA_SETS, replicas=2)))


def rejected_pod(bugs: Bugs) -> Cluster:
    """The pod of a ReplicaSet is rejected until its service account exists. Then a user deletes all pods."""
    user = User((ACCOUNT, send("DELETE", PODS.path(DEFAULT))))
    programs = {"manager": run(bugs, replica_set(bugs.of(ControllerBugs()))), "user": user}
    return Cluster(NO_MORE, programs, (workload(REPLICA_SETS, replicas=1),))


def scaled_back(bugs: Bugs) -> Cluster:
    """A ReplicaSet is scaled from zero to one, and back."""
    user = User(tuple([send("PATCH", REPLICA_SET, {"spec": {"replicas": replicas}}) for replicas in (1, 0)]))
    programs = {"manager": run(bugs, replica_set(bugs.of(ControllerBugs()))), "user": user}
    return Cluster(NO_MORE, programs, (ACCOUNT, workload(REPLICA_SETS, replicas=0)))


def short_lived_pod(bugs: Bugs) -> Cluster:
    """A user deletes the pod of a ReplicaSet. A watch breaks, so the controller may never observe that pod."""
    user = User((send("DELETE", PODS.path(DEFAULT)),))
    programs = {"manager": run(bugs, replica_set(bugs.of(ControllerBugs())), breaks=True), "user": user}
    return Cluster(NO_MORE, programs, (ACCOUNT, workload(REPLICA_SETS, replicas=1)), {"breaks": 1})


def deleted_ordinal(bugs: Bugs) -> Cluster:
    """A user deletes the pod of a StatefulSet before it has a node."""
    user = User((send("DELETE", PODS.path(DEFAULT, "web-0")),), is_patient=True)
    programs = {"manager": run(bugs, stateful_set(bugs.of(ControllerBugs()), bugs.fixes)), "user": user}
    return Cluster(NO_MORE, programs, (ACCOUNT, workload(STATEFUL_SETS, replicas=1, serviceName="web")))


def orphaning(bugs: Bugs) -> Cluster:
    """An owner is deleted with the policy Orphan, and the garbage collector may crash."""
    owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": uid(1)}
    setup = new(CONFIG_MAPS, "owner"), new(CONFIG_MAPS, "child", metadata={"ownerReferences": [owner]})
    user = User((send("DELETE", CONFIG_MAPS.path(DEFAULT, "owner"), {"propagationPolicy": "Orphan"}),))
    manager = run(bugs, watching(garbage_collector(bugs.of(ControllerBugs())), CONFIG_MAPS), crashes=True)
    promise = Promise(
        "orphans_survive", "The dependents of an owner that orphans them stay.", objects.keeps("configmaps", "child")
    )
    return Cluster(promise, {"manager": manager, "user": user}, setup, {"crashes": 1})


def emptied_namespace(bugs: Bugs) -> Cluster:
    """A namespace with an object is deleted."""

    def is_empty(view: View, _states: object) -> bool:
        return "demo" in names(view.all("namespaces")) or not view.all("configmaps/demo")

    promise = Promise("removed_namespace_is_empty", "A namespace is removed after its objects.", is_empty)
    setup = new(NAMESPACES, "demo", ""), new(CONFIG_MAPS, "a", "demo"), send("DELETE", NAMESPACES.path("", "demo"))
    manager = run(bugs, namespace(bugs.of(ControllerBugs())), has_clock=True)
    return Cluster(promise, {CLOCK: Clock(GRACE_S + 1), "manager": manager}, setup, {"time": 1})


def leaving_node(bugs: Bugs) -> Cluster:
    """A node is replaced by another while it is being assigned the only pod CIDR."""
    manager = run(bugs, node_ipam(OPTIONS._replace(cluster_cidr="10.0.0.0/24"), bugs.of(ControllerBugs())))
    user = User((new(NODES, "b", ""), remove(NODES, "a")))
    return Cluster(nodes.OWN_RANGE, {"manager": manager, "user": user}, (new(NODES, "a", ""),), {LATE: 1})


def doubtful_binding(bugs: Bugs) -> Cluster:
    """A pod is deleted while it is being bound, and a response gets lost."""
    programs = {"scheduler": scheduler(bugs, lost_answers=True), "user": User((remove(PODS, "first"),))}
    return Cluster(ROOM, programs, (ACCOUNT, new_node("a"), new_pod("first")), {"lost answers": 1})


def repelling_pods(bugs: Bugs) -> Cluster:
    """Two pods must not share a node. The only node is deleted at some point, and the scheduler may crash."""

    def are_apart(view: View, _states: object) -> bool:
        return sum("nodeName" in pod["spec"] for pod in view.all("pods")) <= 1

    term = {"topologyKey": HOSTNAME, "labelSelector": decisions.WEB}
    alone = {"podAntiAffinity": {REQUIRED: [term]}}
    pods = [new_pod(name, metadata={"labels": {"app": "web"}}, affinity=alone) for name in ("first", "second")]
    setup = ACCOUNT, new_node("a", "2", metadata={"labels": {HOSTNAME: "a"}}), *pods
    promise = Promise("anti_affinity_is_kept", "Pods that repel each other are on different nodes.", are_apart)
    programs = {"scheduler": scheduler(bugs, crashes=True, ticks=False), "user": User((remove(NODES, "a"),))}
    return Cluster(promise, programs, setup, {"crashes": 1})


@dataclass(frozen=True)
class Rebooting(Manager):
    """A kubelet whose machine may reboot, which kills all containers."""

    def events(self, state: Managing) -> Iterator[Event]:
        yield from super().events(state)
        if state.workers is not None:
            yield Event("reboot", costs="crashes")

    def do(self, state: Managing, event: Event) -> Work:
        if event.name == "reboot":
            return Done(self.initial())
        return (yield from super().do(state, event))


def rebooted_node(bugs: Bugs) -> Cluster:
    """A pod is deleted, while its kubelet may restart and its machine may reboot."""
    kubelet = kubelets.kubelet(bugs, Rebooting, crashes=True, has_clock=True)
    programs = {CLOCK: Clock(30), "kubelet": kubelet, "user": User((send("DELETE", nodes.POD),))}
    return Cluster(kubelets.KNOWN, programs, (ACCOUNT, new_node("n"), nodes.new_pod()), {"crashes": 1, "time": 0})


CLUSTERS: Clusters = {
    "scaled-down": scaled_down,
    "rejected-pod": rejected_pod,
    "scaled-back": scaled_back,
    "short-lived-pod": short_lived_pod,
    "deleted-ordinal": deleted_ordinal,
    "orphaning": orphaning,
    "emptied-namespace": emptied_namespace,
    "leaving-node": leaving_node,
    "doubtful-binding": doubtful_binding,
    "repelling-pods": repelling_pods,
    "rebooted-node": rebooted_node,
}
