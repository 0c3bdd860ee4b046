"""Example clusters in which an object is deleted while a component is still working on it.

Examples are a scale-down right after a creation, a pod that is deleted during its binding, and a reboot during a pod's
termination. Each builder returns a `Cluster` with one property, which the explorer checks in every interleaving. Components and
properties are shared with the neighbouring modules.
"""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.kubernetes.model import objects
from kubeproof.conformance.systems.kubernetes.model.api import Sent, View, make_uid
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs, Cluster, ClusterProperty, Clusters
from kubeproof.conformance.systems.kubernetes.model.clusters import decisions, kubelets, nodes
from kubeproof.conformance.systems.kubernetes.model.clusters.controllers import (
    NO_SURPLUS_PODS,
    REPLICA_SET,
    build_manager,
    restrict_watches,
)
from kubeproof.conformance.systems.kubernetes.model.clusters.scheduler import NO_OVERCOMMIT, build_scheduler, delete_immediately
from kubeproof.conformance.systems.kubernetes.model.manager import Manager, Managing
from kubeproof.conformance.systems.kubernetes.model.objects import (
    ACCOUNT,
    DEFAULT,
    collect_names,
    create_node,
    create_object,
    create_pod,
    create_workload,
)
from kubeproof.conformance.systems.kubernetes.model.programs import CLOCK, LATE, Done, Work
from kubeproof.conformance.systems.kubernetes.model.users import Clock, User, send
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, REQUIRED
from kubeproof.impl.client.requests import CONFIG_MAPS, NAMESPACES, NODES, PODS, REPLICA_SETS, STATEFUL_SETS, Object, merge
from kubeproof.impl.controllers.bugs import Bugs as ControllerBugs
from kubeproof.impl.controllers.garbage_collector import garbage_collector
from kubeproof.impl.controllers.namespace import GRACE_S, namespace
from kubeproof.impl.controllers.node_ipam import node_ipam
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.stateful_set import stateful_set


def build_scaled_down(bugs: Bugs) -> Cluster:
    """A ReplicaSet is scaled down as soon as it has its two pods."""
    change = [{"op": "test", "path": "/status/replicas", "value": 2}, {"op": "replace", "path": "/spec/replicas", "value": 1}]
    scale = Sent("PATCH", REPLICA_SET, json.dumps(change), "application/json-patch+json")

    def is_one_pod_left(view: View, states: Mapping[str, Any]) -> bool:
        return not states["user"] or bool(view.all("pods"))

    promise = ClusterProperty(
        "only_surplus_is_deleted", "A ReplicaSet that is scaled down keeps as many pods as replicas.", is_one_pod_left
    )
    programs = {
        "manager": build_manager(bugs, replica_set(bugs.apply_to(ControllerBugs()))),
        "user": User((scale,), is_patient=True),
    }
    return Cluster(promise, programs, (ACCOUNT, create_workload(REPLICA_SETS, replicas=2)))


def build_rejected_pod(bugs: Bugs) -> Cluster:
    """The pod of a ReplicaSet is rejected until its service account exists. Then a user deletes all pods."""
    user = User((ACCOUNT, send("DELETE", PODS.path(DEFAULT))))
    programs = {"manager": build_manager(bugs, replica_set(bugs.apply_to(ControllerBugs()))), "user": user}
    return Cluster(NO_SURPLUS_PODS, programs, (create_workload(REPLICA_SETS, replicas=1),))


def build_scaled_back(bugs: Bugs) -> Cluster:
    """A ReplicaSet is scaled from zero to one, and back."""
    user = User(tuple([send("PATCH", REPLICA_SET, {"spec": {"replicas": replicas}}) for replicas in (1, 0)]))
    programs = {"manager": build_manager(bugs, replica_set(bugs.apply_to(ControllerBugs()))), "user": user}
    return Cluster(NO_SURPLUS_PODS, programs, (ACCOUNT, create_workload(REPLICA_SETS, replicas=0)))


def build_short_lived_pod(bugs: Bugs) -> Cluster:
    """A user deletes the pod of a ReplicaSet. A watch breaks, so the controller may never observe that pod."""
    user = User((send("DELETE", PODS.path(DEFAULT)),))
    programs = {"manager": build_manager(bugs, replica_set(bugs.apply_to(ControllerBugs())), breaks=True), "user": user}
    return Cluster(NO_SURPLUS_PODS, programs, (ACCOUNT, create_workload(REPLICA_SETS, replicas=1)), {"breaks": 1})


def build_late_orphan(bugs: Bugs) -> Cluster:
    """A ReplicaSet is deleted and created again with another selector. Then a pod appears that the former one would select."""

    def is_orphan(view: View, _states: object) -> bool:
        return not any(pod["metadata"].get("ownerReferences") for pod in view.all("pods"))

    other = {"app": "other"}
    template = objects.TEMPLATE | {"metadata": {"labels": other}}
    successor = create_workload(REPLICA_SETS, replicas=0, selector={"matchLabels": other}, template=template)
    user = User((send("DELETE", REPLICA_SET), successor, create_pod("late", metadata={"labels": objects.LABELS})))
    programs = {"manager": build_manager(bugs, replica_set(bugs.apply_to(ControllerBugs()))), "user": user}
    promise = ClusterProperty("no_removed_adopter", "A ReplicaSet adopts no pod that was created after its removal.", is_orphan)
    return Cluster(promise, programs, (ACCOUNT, create_workload(REPLICA_SETS, replicas=0)))


def build_deleted_ordinal(bugs: Bugs) -> Cluster:
    """A user deletes the pod of a StatefulSet before it has a node."""
    user = User((send("DELETE", PODS.path(DEFAULT, "web-0")),), is_patient=True)
    programs = {"manager": build_manager(bugs, stateful_set(bugs.apply_to(ControllerBugs()), bugs.fixes)), "user": user}
    return Cluster(NO_SURPLUS_PODS, programs, (ACCOUNT, create_workload(STATEFUL_SETS, replicas=1, serviceName="web")))


def build_orphaning(bugs: Bugs) -> Cluster:
    """An owner is deleted with the policy Orphan, and the garbage collector may crash."""
    owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": make_uid(1)}
    setup = create_object(CONFIG_MAPS, "owner"), create_object(CONFIG_MAPS, "child", metadata={"ownerReferences": [owner]})
    user = User((send("DELETE", CONFIG_MAPS.path(DEFAULT, "owner"), {"propagationPolicy": "Orphan"}),))
    manager = build_manager(bugs, restrict_watches(garbage_collector(bugs.apply_to(ControllerBugs())), CONFIG_MAPS), crashes=True)
    promise = ClusterProperty(
        "orphans_survive", "The dependents of an owner that orphans them stay.", objects.expect_object("configmaps", "child")
    )
    return Cluster(promise, {"manager": manager, "user": user}, setup, {"crashes": 1})


def build_changed_policy(bugs: Bugs) -> Cluster:
    """An owner is deleted with the policy Orphan, and then again in the foreground."""

    def is_justified(view: View, _states: object) -> bool:
        stored = {value["metadata"]["name"]: value["metadata"] for value in view.all("configmaps")}
        return "child" in stored or "owner" not in stored or "foregroundDeletion" in stored["owner"].get("finalizers", ())

    owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": make_uid(1)}
    setup = create_object(CONFIG_MAPS, "owner"), create_object(CONFIG_MAPS, "child", metadata={"ownerReferences": [owner]})
    path = CONFIG_MAPS.path(DEFAULT, "owner")
    user = User(tuple([send("DELETE", path, {"propagationPolicy": policy}) for policy in ("Orphan", "Foreground")]))
    manager = build_manager(bugs, restrict_watches(garbage_collector(bugs.apply_to(ControllerBugs())), CONFIG_MAPS))
    promise = ClusterProperty("no_live_owner", "A dependent goes before its owner only in a foreground deletion.", is_justified)
    return Cluster(promise, {"manager": manager, "user": user}, setup)


def build_rescued_object(bugs: Bugs) -> Cluster:
    """An object has lost its owner. It gets a label and a new owner, each while a DELETE may be in flight."""

    def refer_to(name: str, number: int) -> Object:
        return {"ownerReferences": [{"apiVersion": "v1", "kind": "ConfigMap", "name": name, "uid": make_uid(number)}]}

    def change(metadata: Object) -> User:
        return User((Sent.from_request(merge(CONFIG_MAPS.path(DEFAULT, "child"), {"metadata": metadata})),))

    def is_kept(view: View, states: Mapping[str, Any]) -> bool:
        writers = {user for user in ("adopter", "labeler") for response in states[user] if response.code == 200}
        return writers != {"adopter"} or "child" in collect_names(view.all("configmaps"))

    setup = (
        create_object(CONFIG_MAPS, "old"),
        create_object(CONFIG_MAPS, "new"),
        create_object(CONFIG_MAPS, "child", metadata=refer_to("old", 1)),
    )
    programs = {
        "manager": build_manager(bugs, restrict_watches(garbage_collector(bugs.apply_to(ControllerBugs())), CONFIG_MAPS)),
        "user": User((send("DELETE", CONFIG_MAPS.path(DEFAULT, "old")),)),
        "adopter": change(refer_to("new", 2)),
        "labeler": change({"labels": {"changed": "yes"}}),
    }
    promise = ClusterProperty("no_live_owner", "An object whose only change is a new, live owner is not collected.", is_kept)
    return Cluster(promise, programs, setup, {"late": 1})


def build_emptied_namespace(bugs: Bugs) -> Cluster:
    """A namespace with an object is deleted."""

    def is_empty(view: View, _states: object) -> bool:
        return "demo" in collect_names(view.all("namespaces")) or not view.all("configmaps/demo")

    promise = ClusterProperty("removed_namespace_is_empty", "A namespace is removed after its objects.", is_empty)
    setup = (
        create_object(NAMESPACES, "demo", ""),
        create_object(CONFIG_MAPS, "a", "demo"),
        send("DELETE", NAMESPACES.path("", "demo")),
    )
    manager = build_manager(bugs, namespace(bugs.apply_to(ControllerBugs())), has_clock=True)
    return Cluster(promise, {CLOCK: Clock(GRACE_S + 1), "manager": manager}, setup, {"time": 1})


def build_leaving_node(bugs: Bugs) -> Cluster:
    """A node is replaced by another while it is being assigned the only pod CIDR."""
    manager = build_manager(bugs, node_ipam(OPTIONS._replace(cluster_cidr="10.0.0.0/24"), bugs.apply_to(ControllerBugs())))
    user = User((create_object(NODES, "b", ""), delete_immediately(NODES, "a")))
    return Cluster(nodes.OWN_RANGE, {"manager": manager, "user": user}, (create_object(NODES, "a", ""),), {LATE: 1})


def build_doubtful_binding(bugs: Bugs) -> Cluster:
    """A pod is deleted while it is being bound, and a response gets lost."""
    programs = {"scheduler": build_scheduler(bugs, lost_answers=True), "user": User((delete_immediately(PODS, "first"),))}
    return Cluster(NO_OVERCOMMIT, programs, (ACCOUNT, create_node("a"), create_pod("first")), {"lost answers": 1})


def build_repelling_pods(bugs: Bugs) -> Cluster:
    """Two pods must not share a node. The only node is deleted at some point, and the scheduler may crash."""

    def are_apart(view: View, _states: object) -> bool:
        return sum("nodeName" in pod["spec"] for pod in view.all("pods")) <= 1

    term = {"topologyKey": HOSTNAME, "labelSelector": decisions.WEB}
    alone = {"podAntiAffinity": {REQUIRED: [term]}}
    pods = [create_pod(name, metadata={"labels": {"app": "web"}}, affinity=alone) for name in ("first", "second")]
    setup = ACCOUNT, create_node("a", "2", metadata={"labels": {HOSTNAME: "a"}}), *pods
    promise = ClusterProperty("anti_affinity_is_kept", "Pods that repel each other are on different nodes.", are_apart)
    programs = {"scheduler": build_scheduler(bugs, crashes=True, ticks=False), "user": User((delete_immediately(NODES, "a"),))}
    return Cluster(promise, programs, setup, {"crashes": 1})


@dataclass(frozen=True)
class RebootingKubelet(Manager):
    """A kubelet whose machine may reboot, which kills all containers."""

    def events(self, state: Managing) -> Iterator[Event]:
        yield from super().events(state)
        if state.workers is not None:
            yield Event("reboot", costs="crashes")

    def do(self, state: Managing, event: Event) -> Work:
        if event.name == "reboot":
            return Done(self.initial())
        return (yield from super().do(state, event))


def build_rebooted_node(bugs: Bugs) -> Cluster:
    """A pod is deleted, while its kubelet may restart and its machine may reboot."""
    kubelet = kubelets.build_kubelet(bugs, RebootingKubelet, crashes=True, has_clock=True)
    programs = {CLOCK: Clock(30), "kubelet": kubelet, "user": User((send("DELETE", nodes.POD),))}
    return Cluster(
        kubelets.RUNNING_PODS_ARE_KNOWN,
        programs,
        (ACCOUNT, create_node("n"), nodes.create_bound_pod()),
        {"crashes": 1, "time": 0},
    )


CLUSTERS: Clusters = {
    "scaled-down": build_scaled_down,
    "rejected-pod": build_rejected_pod,
    "scaled-back": build_scaled_back,
    "short-lived-pod": build_short_lived_pod,
    "late-orphan": build_late_orphan,
    "deleted-ordinal": build_deleted_ordinal,
    "orphaning": build_orphaning,
    "rescued-object": build_rescued_object,
    "changed-policy": build_changed_policy,
    "emptied-namespace": build_emptied_namespace,
    "leaving-node": build_leaving_node,
    "doubtful-binding": build_doubtful_binding,
    "repelling-pods": build_repelling_pods,
    "rebooted-node": build_rebooted_node,
}
