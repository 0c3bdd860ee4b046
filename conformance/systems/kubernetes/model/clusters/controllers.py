"""Example clusters in which a controller has a stale cache, crashes, or overlaps with a former leader.

They cover workloads, endpoints, garbage collection, namespaces and tokens. Each builder returns a `Cluster` with one controller
of `impl/`, a few objects and one property, such as "never more pods than replicas". The explorer checks it in every
interleaving, with the bugs that a scenario injects.
"""

from collections.abc import Mapping
from functools import partial
from typing import Any

from kubeproof.conformance.systems.kubernetes.model.api import Answers, Sent, View, make_uid
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs, Cluster, ClusterProperty, Clusters
from kubeproof.conformance.systems.kubernetes.model.manager import Manager
from kubeproof.conformance.systems.kubernetes.model.objects import (
    ACCOUNT,
    DEFAULT,
    LABELS,
    TEMPLATE,
    collect_names,
    create_node,
    create_object,
    create_workload,
    expect_object,
    get_condition_status,
    report_running,
)
from kubeproof.conformance.systems.kubernetes.model.programs import CLOCK
from kubeproof.conformance.systems.kubernetes.model.users import Clock, User, send
from kubeproof.conformance.systems.kubernetes.objects.fields import is_deleted
from kubeproof.impl.client.bugs import Bugs as ClientBugs
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.requests import (
    CONFIG_MAPS,
    DAEMON_SETS,
    NAMESPACES,
    NODES,
    PODS,
    REPLICA_SETS,
    SECRETS,
    SERVICE_ACCOUNTS,
    SERVICES,
    STATEFUL_SETS,
    Object,
    Resource,
)
from kubeproof.impl.client.workers import PATIENCE
from kubeproof.impl.controllers.bugs import Bugs as ControllerBugs
from kubeproof.impl.controllers.daemon_set import DAEMON_SET
from kubeproof.impl.controllers.endpoints import ENDPOINTS_OF_SERVICES
from kubeproof.impl.controllers.garbage_collector import garbage_collector
from kubeproof.impl.controllers.namespace import GRACE_S, namespace
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.stateful_set import stateful_set
from kubeproof.impl.controllers.tokens import tokens

REPLICA_SET = REPLICA_SETS.path(DEFAULT, "web")
STATEFUL_SET = STATEFUL_SETS.path(DEFAULT, "web")


def build_manager(bugs: Bugs, controller: Controller, **faults: Any) -> Manager:
    """Return a controller manager that runs only one controller."""
    return Manager(lambda _: (bugs.fixes.apply(controller),), bugs.apply_to(ClientBugs()), **faults)


def restrict_watches(controller: Controller, *resources: Resource) -> Controller:
    """Restrict a controller's watches to the resources that the cluster uses. The others would never deliver an event."""
    return controller._replace(watches=tuple([watch for watch in controller.watches if watch.resource in resources]))


def has_at_most_one_pod(view: View, _states: object) -> bool:
    """Whether there is at most one pod."""
    return len(view.all("pods")) <= 1


# ---- workloads

NO_SURPLUS_PODS = ClusterProperty("no_more_pods", "There are never more pods than replicas.", has_at_most_one_pod)


def build_replica_set(bugs: Bugs, *faults: str) -> Cluster:
    """A ReplicaSet has one replica. The manager may crash or lose its watches, and reconnect to a stale API server."""
    manager = build_manager(bugs, replica_set(bugs.apply_to(ControllerBugs())), servers=(0, 1), **dict.fromkeys(faults, True))
    setup = ACCOUNT, create_workload(REPLICA_SETS, replicas=1)
    return Cluster(NO_SURPLUS_PODS, {"manager": manager}, setup, dict.fromkeys(faults, 1), lagging=1)


def build_restored_store(bugs: Bugs, *, cancels_watches: bool = False) -> Cluster:
    """The store is restored from a backup that lacks the last write, while controllers run."""

    def is_there(view: View, _states: object) -> bool:
        return len(view.all("pods")) == 1

    promise = ClusterProperty("replicas_come_back", "After a restore, a ReplicaSet gets its pods again.", is_there, is_goal=True)
    programs = {"manager": build_manager(bugs, replica_set(bugs.apply_to(ControllerBugs())))}
    setup = ACCOUNT, create_workload(REPLICA_SETS, replicas=1)
    return Cluster(promise, programs, setup, {"restores": 2}, cancels_watches=cancels_watches)


def build_late_events(bugs: Bugs) -> Cluster:
    """Pod events are delayed by more than five minutes, so the controller's expectations expire."""
    manager = build_manager(bugs, replica_set(bugs.apply_to(ControllerBugs())), has_clock=True)
    programs = {CLOCK: Clock(PATIENCE.own_writes_s + 1), "manager": manager}
    return Cluster(NO_SURPLUS_PODS, programs, (ACCOUNT, create_workload(REPLICA_SETS, replicas=1)), {"time": 1})


def build_daemon_set(bugs: Bugs) -> Cluster:
    """A DaemonSet is changed while its first pod is created."""
    no_taints = send("PATCH", NODES.path("", "n"), {"spec": {"taints": None}})
    change = send("PATCH", DAEMON_SETS.path(DEFAULT, "web"), {"metadata": {"annotations": {"a": "b"}}})
    setup = ACCOUNT, create_node("n"), no_taints, create_workload(DAEMON_SETS)
    promise = ClusterProperty("one_daemon", "A DaemonSet has one pod on each node.", has_at_most_one_pod)
    return Cluster(promise, {"manager": build_manager(bugs, DAEMON_SET), "user": User((change,))}, setup)


def build_released_pod(bugs: Bugs) -> Cluster:
    """A user detaches a pod from its ReplicaSet to debug it, and then scales down."""
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": make_uid(2), "controller": True}
    pod = create_object(PODS, "web-1", metadata={"labels": LABELS, "ownerReferences": [owner]}, spec=TEMPLATE["spec"])
    release = send("PATCH", PODS.path(DEFAULT, "web-1"), {"metadata": {"ownerReferences": None, "labels": {"app": "mine"}}})
    scale = send("PATCH", REPLICA_SET, {"spec": {"replicas": 0}})

    def is_there(view: View, _states: object) -> bool:
        return len(list_released(view)) == 1 or any(stored["metadata"].get("ownerReferences") for stored in view.all("pods"))

    def list_released(view: View) -> list[Object]:
        return [
            stored for stored in view.all("pods") if stored["metadata"]["labels"] == {"app": "mine"} and not is_deleted(stored)
        ]

    promise = ClusterProperty("released_pods_stay", "A ReplicaSet deletes no pod that was taken away from it.", is_there)
    programs = {"manager": build_manager(bugs, replica_set(bugs.apply_to(ControllerBugs()))), "user": User((release, scale))}
    return Cluster(promise, programs, (ACCOUNT, create_workload(REPLICA_SETS, replicas=1), pod))


def build_stateful_set(bugs: Bugs) -> Cluster:
    """The first pod of a StatefulSet becomes ready and then unready. Then the set is scaled up."""
    requests = report_running("web-0"), report_running("web-0", "False"), send("PATCH", STATEFUL_SET, {"spec": {"replicas": 2}})

    def is_alone(view: View, _states: object) -> bool:
        return collect_names(view.all("pods")) <= {"web-0"}

    promise = ClusterProperty("in_order", "A pod of a StatefulSet is created when the one before is ready.", is_alone)
    manager = build_manager(bugs, stateful_set(bugs.apply_to(ControllerBugs()), bugs.fixes))
    setup = ACCOUNT, create_workload(STATEFUL_SETS, replicas=1, serviceName="web")
    return Cluster(promise, {"manager": manager, "kubelet": User(requests, is_patient=True)}, setup)


def build_failed_ordinal(bugs: Bugs) -> Cluster:
    """The pod of a StatefulSet fails and is replaced. A former leader also deletes it, with any delay."""
    path = PODS.path(DEFAULT, "web-0")

    def delete_as_former_leader(responses: Answers) -> Sent:
        options = {"preconditions": {"uid": responses[0].body["metadata"]["uid"]}} if bugs.fixes.deletes_with_uid else {}
        return send("DELETE", path, options)._replace(agent="statefulset-controller")

    former = User((send("PATCH", f"{path}/status", {"status": {"phase": "Failed"}}), delete_as_former_leader), is_patient=True)
    manager = build_manager(bugs, stateful_set(bugs.apply_to(ControllerBugs()), bugs.fixes))
    setup = ACCOUNT, create_workload(STATEFUL_SETS, replicas=1, serviceName="web")
    return Cluster(NO_SURPLUS_PODS, {"manager": manager, "former": former}, setup)


def build_endpoints(bugs: Bugs) -> Cluster:
    """A pod becomes not ready, and soon after ready again."""

    def are_right(view: View, states: Mapping[str, Any]) -> bool:
        found = [value for value in view.all("endpoints") if value["metadata"]["name"] == "web"]
        return len(states["kubelet"]) == 2 and any("addresses" in subset for value in found for subset in value["subsets"])

    promise = ClusterProperty(
        "endpoints_converge", "When pods change no more, the endpoints become right.", are_right, is_goal=True
    )
    pod = create_object(PODS, "p", metadata={"labels": LABELS}, spec=TEMPLATE["spec"] | {"nodeName": "a"})
    setup = ACCOUNT, create_object(SERVICES, "web", spec={"selector": LABELS, "ports": [{"port": 80}]}), pod, report_running("p")
    kubelet = User((report_running("p", "False"), report_running("p")))
    return Cluster(promise, {"manager": build_manager(bugs, ENDPOINTS_OF_SERVICES), "kubelet": kubelet}, setup)


# ---- owners and namespaces


def _create_dependent(responses: Answers) -> Sent:
    """Return the request that creates a ConfigMap owned by the most recently created object."""
    owner = responses[-1].body
    reference = {"apiVersion": "v1", "kind": owner["kind"], "name": "owner", "uid": owner["metadata"]["uid"]}
    return create_object(CONFIG_MAPS, "child", metadata={"ownerReferences": [reference]})


def build_owner_and_child(bugs: Bugs) -> Cluster:
    """An owner and its dependent are created. The garbage collector may observe the dependent first."""
    promise = ClusterProperty(
        "dependents_live", "An object lives as long as its owner.", expect_object("configmaps", "child", requests=2)
    )
    collector = restrict_watches(garbage_collector(bugs.apply_to(ControllerBugs())), SECRETS, CONFIG_MAPS)
    return Cluster(
        promise, {"manager": build_manager(bugs, collector), "user": User((create_object(SECRETS, "owner"), _create_dependent))}
    )


def build_late_collector(bugs: Bugs) -> Cluster:
    """An owner is deleted, perhaps while no garbage collector runs."""

    def is_clean(view: View, states: Mapping[str, Any]) -> bool:
        return len(states["user"]) == 1 and not view.all(f"configmaps/{DEFAULT}")

    promise = ClusterProperty("dependents_go", "When its owner is deleted, an object is deleted, too.", is_clean, is_goal=True)
    collector = restrict_watches(garbage_collector(bugs.apply_to(ControllerBugs())), CONFIG_MAPS)
    programs = {
        "manager": build_manager(bugs, collector, crashes=True),
        "user": User((send("DELETE", CONFIG_MAPS.path(DEFAULT, "owner")),)),
    }
    return Cluster(promise, programs, (create_object(CONFIG_MAPS, "owner"), _create_dependent), {"crashes": 1})


def build_held_namespace(bugs: Bugs) -> Cluster:
    """A namespace is deleted in which a finalizer holds a pod."""

    def is_reported(view: View, _states: object) -> bool:
        found = [each for each in view.all("namespaces") if each["metadata"]["name"] == "demo"]
        return not view.all("pods/demo") or all(
            get_condition_status(each, "NamespaceContentRemaining") != "False" for each in found
        )

    promise = ClusterProperty("conditions_are_right", "The conditions of a namespace say what is left in it.", is_reported)
    pod = create_object(PODS, "p", "demo", metadata={"finalizers": ["example.com/hold"]}, spec=TEMPLATE["spec"])
    setup = create_object(NAMESPACES, "demo", ""), create_object(SERVICE_ACCOUNTS, DEFAULT, "demo"), pod
    manager = build_manager(bugs, namespace(bugs.apply_to(ControllerBugs())), has_clock=True)
    programs = {CLOCK: Clock(GRACE_S + 1), "manager": manager, "user": User((send("DELETE", NAMESPACES.path("", "demo")),))}
    return Cluster(promise, programs, setup, {"time": 2})


def build_account_and_token(bugs: Bugs) -> Cluster:
    """A service account and its token are created. The controller may observe the token first."""
    annotations = {"kubernetes.io/service-account.name": "bot"}
    token = create_object(SECRETS, "t", metadata={"annotations": annotations}, type="kubernetes.io/service-account-token")
    promise = ClusterProperty(
        "tokens_stay", "A token stays as long as its service account.", expect_object("secrets", "t", requests=2)
    )
    manager = build_manager(bugs, tokens(OPTIONS, bugs.apply_to(ControllerBugs())))
    return Cluster(promise, {"manager": manager, "user": User((create_object(SERVICE_ACCOUNTS, "bot"), token))})


CLUSTERS: Clusters = {
    "replica-set": build_replica_set,
    "replica-set-crash": lambda bugs: build_replica_set(bugs, "crashes"),
    "replica-set-break": lambda bugs: build_replica_set(bugs, "breaks"),
    "late-events": build_late_events,
    "restored-store": build_restored_store,
    "restored-store-noticed": partial(build_restored_store, cancels_watches=True),
    "daemon-set": build_daemon_set,
    "released-pod": build_released_pod,
    "stateful-set": build_stateful_set,
    "failed-ordinal": build_failed_ordinal,
    "endpoints": build_endpoints,
    "owner-and-child": build_owner_and_child,
    "late-collector": build_late_collector,
    "held-namespace": build_held_namespace,
    "account-and-token": build_account_and_token,
}
