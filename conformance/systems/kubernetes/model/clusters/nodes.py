"""Example clusters for the controllers that manage nodes.

They cover missed heartbeats, eviction by taints, the allocation of pod CIDRs, and the cloud's controllers for instances, load
balancers and routes. Each builder returns a `Cluster` with one property, which the explorer checks in every interleaving.
Kubelets are stubs that only send heartbeats, and the grace period is shortened to a step or two of the clock.
"""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.kubernetes.model import api
from kubeproof.conformance.systems.kubernetes.model.api import Got, Sent, View
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs, Cluster, ClusterProperty, Clusters
from kubeproof.conformance.systems.kubernetes.model.clusters.controllers import build_manager
from kubeproof.conformance.systems.kubernetes.model.manager import Manager
from kubeproof.conformance.systems.kubernetes.model.objects import (
    ACCOUNT,
    DEFAULT,
    READY,
    TEMPLATE,
    collect_names,
    create_node,
    create_object,
    get_condition_status,
    report_running,
)
from kubeproof.conformance.systems.kubernetes.model.outside import Clouds, SharedOutside
from kubeproof.conformance.systems.kubernetes.model.programs import API, CLOCK, LATE, Call, Done, Program, Work
from kubeproof.conformance.systems.kubernetes.model.users import Clock, User, send
from kubeproof.conformance.systems.kubernetes.objects.fields import is_deleted
from kubeproof.impl.client.requests import LEASES, NODES, PODS, SERVICES
from kubeproof.impl.client.times import micro_timestamp, seconds, timestamp
from kubeproof.impl.cloud import node_lifecycle as cloud_nodes
from kubeproof.impl.cloud import routes
from kubeproof.impl.cloud import services as balancers
from kubeproof.impl.cloud.bugs import Bugs as CloudBugs
from kubeproof.impl.cloud.resources import Instance, Resources
from kubeproof.impl.cloud.taints import UNINITIALIZED
from kubeproof.impl.controllers.bugs import Bugs as ControllerBugs
from kubeproof.impl.controllers.node_ipam import node_ipam
from kubeproof.impl.controllers.node_lifecycle import LEASE_NAMESPACE, node_lifecycle
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.taint_eviction import taint_eviction

NODE = NODES.path("", "n")
POD = PODS.path(DEFAULT, "p")
GRACE_S = 15
STEP_S = 10
TIMES = OPTIONS._replace(node_monitor_grace_period=GRACE_S, node_monitor_period=5)
TAINT = {"key": "x", "effect": "NoExecute"}


def create_bound_pod() -> Sent:
    """Return the request that creates the pod `p` on the node `n`."""
    return create_object(PODS, "p", spec={"nodeName": "n", **TEMPLATE["spec"]})


@dataclass(frozen=True)
class HeartbeatKubelet(Program):
    """A kubelet that renews the Lease of its node at any time."""

    node: str

    def initial(self) -> str:
        return "beats"

    def events(self, _state: str) -> Iterator[Event]:
        yield Event("renew")

    def do(self, state: str, _event: Event) -> Work:
        now = api.START + (yield Call(CLOCK, None))
        change = {"spec": {"renewTime": micro_timestamp(now)}}
        yield Call(API, send("PATCH", LEASES.path(LEASE_NAMESPACE, self.node), change)._replace(now=now), is_write=True)
        return Done(state)


@dataclass(frozen=True)
class ReturningKubelet(HeartbeatKubelet):
    """A kubelet that reports its node as ready after the node controller has declared it unreachable."""

    def events(self, _state: str) -> Iterator[Event]:
        yield Event("report")

    def do(self, state: str, _event: Event) -> Work:
        path = NODES.path("", self.node)
        now = api.START + (yield Call(CLOCK, None))
        node: Got = yield Call(API, send("GET", path))
        if get_condition_status(node.body, "Ready") == "True":
            return None
        ready = {"status": {"conditions": [READY[0] | {"lastHeartbeatTime": timestamp(now)}]}}
        yield Call(API, send("PATCH", f"{path}/status", ready)._replace(now=now), is_write=True)
        return Done(state)


# ---- missed heartbeats


def build_renewed_lease(bugs: Bugs) -> Cluster:
    """A node renews its Lease, and the node controller observes that with a delay."""

    def is_alive(view: View, _states: object) -> bool:
        """Whether the node was not declared unreachable within the grace period after a renewal."""
        (node,) = [each for each in view.all("nodes") if each["metadata"]["name"] == "n"]
        (lease,) = view.all(f"leases/{LEASE_NAMESPACE}")
        if get_condition_status(node, "Ready") != "Unknown" or "renewTime" not in lease["spec"]:
            return True
        declared = next(each["lastTransitionTime"] for each in node["status"]["conditions"] if each["type"] == "Ready")
        return not 0 < seconds(declared) - seconds(lease["spec"]["renewTime"]) < GRACE_S

    promise = ClusterProperty("alive_nodes_are_ready", "A node that renews its Lease is not declared unreachable.", is_alive)
    manager = build_manager(bugs, node_lifecycle(TIMES, bugs.apply_to(ControllerBugs())), has_clock=True)
    setup = create_node("n"), create_object(LEASES, "n", LEASE_NAMESPACE, spec={})
    return Cluster(promise, {CLOCK: Clock(STEP_S), "manager": manager, "kubelet": HeartbeatKubelet("n")}, setup, {"time": 2})


def build_silent_node(bugs: Bugs) -> Cluster:
    """A node becomes unreachable, and the node controller crashes between two writes."""

    def is_marked(view: View, _states: object) -> bool:
        return all(get_condition_status(pod, "Ready") == "False" for pod in view.all("pods"))

    def has_time(states: Mapping[str, Any]) -> bool:
        return bool(states[CLOCK] <= 2 * GRACE_S)

    sentence = "The pods of an unreachable node are marked as not ready."
    promise = ClusterProperty("silent_pods_are_marked", sentence, is_marked, is_goal=True, begins=has_time)
    manager = build_manager(bugs, node_lifecycle(TIMES, bugs.apply_to(ControllerBugs())), has_clock=True, crashes=True)
    setup = ACCOUNT, create_node("n"), create_bound_pod(), report_running("p")
    return Cluster(promise, {CLOCK: Clock(2 * GRACE_S), "manager": manager}, setup, {"time": 3, "crashes": 1, LATE: 1})


def _find_tainted_nodes(view: View) -> set[str]:
    """Return the names of the nodes with a NoExecute taint."""
    nodes = view.all("nodes")
    return {node["metadata"]["name"] for node in nodes if "NoExecute" in json.dumps(node["spec"].get("taints"))}


def build_total_outage(bugs: Bugs) -> Cluster:
    """All nodes become unreachable at the same time."""

    def has_no_eviction(view: View, _states: object) -> bool:
        return not _find_tainted_nodes(view)

    promise = ClusterProperty(
        "no_eviction_in_an_outage",
        "While all nodes are unreachable, none gets a NoExecute taint, which evicts its pods.",
        has_no_eviction,
    )
    manager = build_manager(bugs, node_lifecycle(TIMES, bugs.apply_to(ControllerBugs())), has_clock=True)
    return Cluster(promise, {CLOCK: Clock(STEP_S), "manager": manager}, (create_node("a"), create_node("b")), {"time": 3})


def build_after_an_outage(bugs: Bugs) -> Cluster:
    """Both nodes become unreachable, and only one of them recovers."""

    def is_evicted(view: View, _states: object) -> bool:
        return _find_tainted_nodes(view) == {"dead"}

    def has_time(states: Mapping[str, Any]) -> bool:
        return bool(states[CLOCK] == 2 * GRACE_S)

    promise = ClusterProperty(
        "dead_nodes_are_evicted", "The pods of a node that stays unreachable are evicted.", is_evicted, True, has_time
    )
    manager = build_manager(
        bugs, node_lifecycle(TIMES._replace(node_eviction_rate=1), bugs.apply_to(ControllerBugs())), has_clock=True, lag=2
    )
    programs = {CLOCK: Clock(2 * GRACE_S), "manager": manager, "kubelet": ReturningKubelet("alive")}
    return Cluster(promise, programs, (create_node("alive"), create_node("dead")), {"time": 3})


# ---- taints and ranges


def build_removed_taint(bugs: Bugs) -> Cluster:
    """A node has a taint for a while. After its removal, a pod is created there."""
    taint, no_taint = (send("PATCH", NODE, {"spec": {"taints": taints}}) for taints in ([TAINT], None))

    def is_spared(view: View, _states: object) -> bool:
        return not any(map(is_deleted, view.all("pods")))

    promise = ClusterProperty("evicted_for_a_reason", "A pod is evicted only for a taint that its node has.", is_spared)
    programs = {
        "manager": build_manager(bugs, taint_eviction(bugs.apply_to(ControllerBugs()))),
        "user": User((taint, no_taint, create_bound_pod())),
    }
    return Cluster(promise, programs, (ACCOUNT, create_node("n")))


def build_evicted_pod(bugs: Bugs) -> Cluster:
    """A node gets a taint, and its kubelet does not reach the API server."""

    def is_there(view: View, _states: object) -> bool:
        return len(view.all("pods")) == 1

    promise = ClusterProperty("evicted_pods_stay", "An evicted pod stays until its kubelet has stopped it.", is_there)
    taint = User((send("PATCH", NODE, {"spec": {"taints": [TAINT]}}),))
    programs = {"manager": build_manager(bugs, taint_eviction(bugs.apply_to(ControllerBugs()))), "user": taint}
    return Cluster(promise, programs, (ACCOUNT, create_node("n"), create_bound_pod()))


def _have_own_ranges(view: View, _states: object) -> bool:
    ranges = [node["spec"]["podCIDR"] for node in view.all("nodes") if node["spec"].get("podCIDR")]
    return len(ranges) == len({*ranges})


OWN_RANGE = ClusterProperty("own_range", "No two nodes have the same addresses.", _have_own_ranges)


def build_node_ranges(bugs: Bugs) -> Cluster:
    """Two nodes join, and both the leader and a former leader assign pod CIDRs."""
    manager = build_manager(bugs, node_ipam(OPTIONS._replace(cluster_cidr="10.0.0.0/16"), bugs.apply_to(ControllerBugs())))
    return Cluster(
        OWN_RANGE, {"old": manager, "new": manager, "user": User((create_object(NODES, "b", ""), create_object(NODES, "a", "")))}
    )


# ---- the cloud

UNREACHABLE_STATUS = {"conditions": [{"type": "Ready", "status": "Unknown"}]}


def _build_cloud_manager(bugs: Bugs, controllers: Any, first: Resources, **faults: Any) -> Manager:
    return Manager(
        lambda cloud: controllers(cloud, bugs.apply_to(CloudBugs())),
        agent="cloud-controller-manager",
        outside=Clouds(first),
        **faults,
    )


def _is_node_kept(view: View, states: Mapping[str, Any]) -> bool:
    """Whether the node `n` exists. It may be missing while a user's two requests delete and recreate it."""
    is_being_recreated = "user" in states and len(states["user"]) < 2
    return is_being_recreated or "n" in collect_names(view.all("nodes"))


def _define_instance_check(promise: str, sentence: str, resources: Resources, *setup: Sent, **programs: Program) -> Any:
    """Return the builder of a cluster in which the cloud's node lifecycle controller must not delete the node."""

    def build(bugs: Bugs) -> Cluster:
        manager = _build_cloud_manager(
            bugs, lambda cloud, bugs: [cloud_nodes.controller(cloud, 5, bugs)], resources, has_clock=True
        )
        return Cluster(
            ClusterProperty(promise, sentence, _is_node_kept),
            {CLOCK: Clock(5), "manager": manager, **programs},
            setup,
            {"time": 1},
        )

    return build


UNINITIALIZED_SPEC = {"taints": [{"key": UNINITIALIZED, "value": "true", "effect": "NoSchedule"}]}
new_instance = _define_instance_check(
    "new_nodes_stay",
    "A new node stays, though the cloud does not report its instance yet.",
    Resources(),
    create_node("n", spec=UNINITIALIZED_SPEC, status=UNREACHABLE_STATUS),
)
stopped_instance = _define_instance_check(
    "stopped_nodes_stay",
    "A node stays when its instance is shut down.",
    Resources((Instance("n", "demo://n", is_shut_down=True),)),
    create_node("n", spec={"providerID": "demo://n"}, status=UNREACHABLE_STATUS),
)
renewed_instance = _define_instance_check(
    "successors_stay",
    "A node is deleted only if its own instance is deleted.",
    Resources(),
    create_node("n", spec={"providerID": "demo://n"}, status=UNREACHABLE_STATUS),
    user=User((send("DELETE", NODE), create_node("n", spec={"providerID": "demo://n"}))),
)


def build_load_balancer(bugs: Bugs) -> Cluster:
    """A service with a load balancer is deleted, perhaps while no controller runs."""

    def is_cleaned_up(view: View, states: Mapping[str, Any]) -> bool:
        is_service_deleted = "web" not in collect_names(view.all("services"))
        return len(states["user"]) == 1 and is_service_deleted and not states["manager"].outside.resources.balancers

    promise = ClusterProperty(
        "balancers_go", "When its service is deleted, a load balancer is deleted, too.", is_cleaned_up, is_goal=True
    )
    manager = _build_cloud_manager(bugs, balancers.controllers, Resources(), crashes=True, has_clock=True)
    service = create_object(SERVICES, "web", spec={"type": "LoadBalancer", "ports": [{"port": 80}]})
    programs = {CLOCK: Clock(10), "manager": manager, "user": User((send("DELETE", SERVICES.path(DEFAULT, "web")),))}
    return Cluster(promise, programs, (service,), {"crashes": 1, "time": 1})


def build_two_route_controllers(bugs: Bugs) -> Cluster:
    """A node joins, and both the leader and a former leader create its route."""
    cidr = "10.0.1.0/24"

    def has_route(view: View, states: Mapping[str, Any]) -> bool:
        is_reported_available = any(get_condition_status(node, "NetworkUnavailable") == "False" for node in view.all("nodes"))
        return not is_reported_available or bool(states["cloud"].resources.routes)

    cloud = Clouds(Resources())
    manager = Manager(
        lambda cloud: (routes.controller(cloud, 10, "10.0.0.0/16", bugs.apply_to(CloudBugs())),),
        agent="cloud-controller-manager",
        outside=cloud,
        kept_by="cloud",
        has_clock=True,
    )
    promise = ClusterProperty("routes_stay", "A node whose network is available has a route.", has_route)
    joins = User((create_object(NODES, "n", "", spec={"podCIDR": cidr, "podCIDRs": [cidr]}),))
    programs = {CLOCK: Clock(10), "cloud": SharedOutside(cloud), "old": manager, "new": manager, "user": joins}
    return Cluster(promise, programs, budgets={"time": 1})


CLUSTERS: Clusters = {
    "renewed-lease": build_renewed_lease,
    "silent-node": build_silent_node,
    "total-outage": build_total_outage,
    "after-an-outage": build_after_an_outage,
    "removed-taint": build_removed_taint,
    "evicted-pod": build_evicted_pod,
    "node-ranges": build_node_ranges,
    "new-instance": new_instance,
    "stopped-instance": stopped_instance,
    "renewed-instance": renewed_instance,
    "load-balancer": build_load_balancer,
    "two-route-controllers": build_two_route_controllers,
}
