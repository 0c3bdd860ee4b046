"""Example clusters for the controllers that manage nodes.

They cover missed heartbeats, eviction by taints, the allocation of pod CIDRs, and the cloud's controllers for instances, load
balancers and routes. Each builder returns a `Cluster` with one property, which the explorer checks in every interleaving.
Kubelets are stubs that only send heartbeats, and the grace period is shortened to a step or two of the clock.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.kubernetes.model import api
from kubeproof.conformance.systems.kubernetes.model.api import Got, Sent, View
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs, Cluster, Clusters, Promise
from kubeproof.conformance.systems.kubernetes.model.clusters.controllers import run
from kubeproof.conformance.systems.kubernetes.model.manager import Manager
from kubeproof.conformance.systems.kubernetes.model.objects import (
    ACCOUNT,
    DEFAULT,
    READY,
    TEMPLATE,
    condition,
    names,
    new,
    new_node,
    report,
)
from kubeproof.conformance.systems.kubernetes.model.outside import Clouds, Kept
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


def new_pod() -> Sent:
    """Return the request that creates the pod `p` on the node `n`."""
    return new(PODS, "p", spec={"nodeName": "n", **TEMPLATE["spec"]})


@dataclass(frozen=True)
class Heart(Program):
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
class Return(Heart):
    """A kubelet that reports its node as ready after the node controller has declared it unreachable."""

    def events(self, _state: str) -> Iterator[Event]:
        yield Event("report")

    def do(self, state: str, _event: Event) -> Work:
        path = NODES.path("", self.node)
        now = api.START + (yield Call(CLOCK, None))
        node: Got = yield Call(API, send("GET", path))
        if condition(node.body, "Ready") == "True":
            return None
        ready = {"status": {"conditions": [READY[0] | {"lastHeartbeatTime": timestamp(now)}]}}
        yield Call(API, send("PATCH", f"{path}/status", ready)._replace(now=now), is_write=True)
        return Done(state)


# ---- missed heartbeats


def renewed_lease(bugs: Bugs) -> Cluster:
    """A node renews its Lease, and the node controller observes that with a delay."""

    def is_alive(view: View, _states: object) -> bool:
        """Whether the node was not declared unreachable within the grace period after a renewal."""
        (node,) = [each for each in view.all("nodes") if each["metadata"]["name"] == "n"]
        (lease,) = view.all(f"leases/{LEASE_NAMESPACE}")
        if condition(node, "Ready") != "Unknown" or "renewTime" not in lease["spec"]:
            return True
        declared = next(each["lastTransitionTime"] for each in node["status"]["conditions"] if each["type"] == "Ready")
        return not 0 < seconds(declared) - seconds(lease["spec"]["renewTime"]) < GRACE_S

    promise = Promise("alive_nodes_are_ready", "A node that renews its Lease is not declared unreachable.", is_alive)
    manager = run(bugs, node_lifecycle(TIMES, bugs.of(ControllerBugs())), has_clock=True)
    setup = new_node("n"), new(LEASES, "n", LEASE_NAMESPACE, spec={})
    return Cluster(promise, {CLOCK: Clock(STEP_S), "manager": manager, "kubelet": Heart("n")}, setup, {"time": 2})


def silent_node(bugs: Bugs) -> Cluster:
    """A node becomes unreachable, and the node controller crashes between two writes."""

    def is_marked(view: View, _states: object) -> bool:
        return all(condition(pod, "Ready") == "False" for pod in view.all("pods"))

    def has_time(states: Mapping[str, Any]) -> bool:
        return bool(states[CLOCK] <= 2 * GRACE_S)

    sentence = "The pods of an unreachable node are marked as not ready."
    promise = Promise("silent_pods_are_marked", sentence, is_marked, is_goal=True, begins=has_time)
    manager = run(bugs, node_lifecycle(TIMES, bugs.of(ControllerBugs())), has_clock=True, crashes=True)
    setup = ACCOUNT, new_node("n"), new_pod(), report("p")
    return Cluster(promise, {CLOCK: Clock(2 * GRACE_S), "manager": manager}, setup, {"time": 3, "crashes": 1, LATE: 1})


def _evicting(view: View) -> set[str]:
    """Return the names of the nodes with a NoExecute taint."""
    nodes = view.all("nodes")
    return {node["metadata"]["name"] for node in nodes if "NoExecute" in json.dumps(node["spec"].get("taints"))}


def total_outage(bugs: Bugs) -> Cluster:
    """All nodes become unreachable at the same time."""

    def nobody(view: View, _states: object) -> bool:
        return not _evicting(view)

    promise = Promise("no_eviction_in_an_outage", "While all nodes are unreachable, no pods are evicted.", nobody)
    manager = run(bugs, node_lifecycle(TIMES, bugs.of(ControllerBugs())), has_clock=True)
    return Cluster(promise, {CLOCK: Clock(STEP_S), "manager": manager}, (new_node("a"), new_node("b")), {"time": 3})


def after_an_outage(bugs: Bugs) -> Cluster:
    """Both nodes become unreachable, and only one of them recovers."""

    def is_evicted(view: View, _states: object) -> bool:
        return _evicting(view) == {"dead"}

    def has_time(states: Mapping[str, Any]) -> bool:
        return bool(states[CLOCK] == 2 * GRACE_S)

    promise = Promise(
        "dead_nodes_are_evicted", "The pods of a node that stays unreachable are evicted.", is_evicted, True, has_time
    )
    manager = run(bugs, node_lifecycle(TIMES._replace(node_eviction_rate=1), bugs.of(ControllerBugs())), has_clock=True, lag=2)
    programs = {CLOCK: Clock(2 * GRACE_S), "manager": manager, "kubelet": Return("alive")}
    return Cluster(promise, programs, (new_node("alive"), new_node("dead")), {"time": 3})


# ---- taints and ranges


def removed_taint(bugs: Bugs) -> Cluster:
    """A node has a taint for a while. After its removal, a pod is created there."""
    taint, no_taint = (send("PATCH", NODE, {"spec": {"taints": taints}}) for taints in ([TAINT], None))

    def lives(view: View, _states: object) -> bool:
        return not any(map(is_deleted, view.all("pods")))

    promise = Promise("evicted_for_a_reason", "A pod is evicted only for a taint that its node has.", lives)
    programs = {"manager": run(bugs, taint_eviction(bugs.of(ControllerBugs()))), "user": User((taint, no_taint, new_pod()))}
    return Cluster(promise, programs, (ACCOUNT, new_node("n")))


def evicted_pod(bugs: Bugs) -> Cluster:
    """A node gets a taint, and its kubelet does not reach the API server."""

    def is_there(view: View, _states: object) -> bool:
        return len(view.all("pods")) == 1

    promise = Promise("evicted_pods_stay", "An evicted pod stays until its kubelet has stopped it.", is_there)
    taint = User((send("PATCH", NODE, {"spec": {"taints": [TAINT]}}),))
    programs = {"manager": run(bugs, taint_eviction(bugs.of(ControllerBugs()))), "user": taint}
    return Cluster(promise, programs, (ACCOUNT, new_node("n"), new_pod()))


def _have_own_ranges(view: View, _states: object) -> bool:
    ranges = [node["spec"]["podCIDR"] for node in view.all("nodes") if node["spec"].get("podCIDR")]
    return len(ranges) == len({*ranges})


OWN_RANGE = Promise("own_range", "No two nodes have the same addresses.", _have_own_ranges)


def node_ranges(bugs: Bugs) -> Cluster:
    """Two nodes join, and both the leader and a former leader assign pod CIDRs."""
    manager = run(bugs, node_ipam(OPTIONS._replace(cluster_cidr="10.0.0.0/16"), bugs.of(ControllerBugs())))
    return Cluster(OWN_RANGE, {"old": manager, "new": manager, "user": User((new(NODES, "b", ""), new(NODES, "a", "")))})


# ---- the cloud

SILENT = {"conditions": [{"type": "Ready", "status": "Unknown"}]}


def _cloud_manager(bugs: Bugs, controller: Any, first: Resources, **faults: Any) -> Manager:
    return Manager(
        lambda cloud: (controller(cloud, bugs=bugs.of(CloudBugs())),),
        agent="cloud-controller-manager",
        outside=Clouds(first),
        **faults,
    )


def _stays(view: View, states: Mapping[str, Any]) -> bool:
    """Whether the node `n` exists. It may be missing while a user's two requests delete and recreate it."""
    is_being_recreated = "user" in states and len(states["user"]) < 2
    return is_being_recreated or "n" in names(view.all("nodes"))


def _instance_check(promise: str, sentence: str, resources: Resources, *setup: Sent, **programs: Program) -> Any:
    """Return the builder of a cluster in which the cloud's node lifecycle controller must not delete the node."""

    def cluster(bugs: Bugs) -> Cluster:
        manager = _cloud_manager(bugs, partial(cloud_nodes.controller, period=5), resources, has_clock=True)
        return Cluster(Promise(promise, sentence, _stays), {CLOCK: Clock(5), "manager": manager, **programs}, setup, {"time": 1})

    return cluster


NEW = {"taints": [{"key": UNINITIALIZED, "value": "true", "effect": "NoSchedule"}]}
new_instance = _instance_check(
    "new_nodes_stay",
    "A new node stays, though the cloud does not report its instance yet.",
    Resources(),
    new_node("n", spec=NEW, status=SILENT),
)
stopped_instance = _instance_check(
    "stopped_nodes_stay",
    "A node stays when its instance is shut down.",
    Resources((Instance("n", "demo://n", is_shut_down=True),)),
    new_node("n", spec={"providerID": "demo://n"}, status=SILENT),
)
renewed_instance = _instance_check(
    "successors_stay",
    "A node is deleted only if its own instance is deleted.",
    Resources(),
    new_node("n", spec={"providerID": "demo://n"}, status=SILENT),
    user=User((send("DELETE", NODE), new_node("n", spec={"providerID": "demo://n"}))),
)


def balancer(bugs: Bugs) -> Cluster:
    """A service with a load balancer is deleted, perhaps while no controller runs."""

    def is_gone(view: View, states: Mapping[str, Any]) -> bool:
        is_service_deleted = "web" not in names(view.all("services"))
        return len(states["user"]) == 1 and is_service_deleted and not states["manager"].outside.resources.balancers

    promise = Promise("balancers_go", "When its service is deleted, a load balancer is deleted, too.", is_gone, is_goal=True)
    manager = _cloud_manager(bugs, balancers.controller, Resources(), crashes=True, has_clock=True)
    service = new(SERVICES, "web", spec={"type": "LoadBalancer", "ports": [{"port": 80}]})
    programs = {CLOCK: Clock(10), "manager": manager, "user": User((send("DELETE", SERVICES.path(DEFAULT, "web")),))}
    return Cluster(promise, programs, (service,), {"crashes": 1, "time": 1})


def two_route_controllers(bugs: Bugs) -> Cluster:
    """A node joins, and both the leader and a former leader create its route."""
    cidr = "10.0.1.0/24"

    def has_route(view: View, states: Mapping[str, Any]) -> bool:
        is_reported_available = any(condition(node, "NetworkUnavailable") == "False" for node in view.all("nodes"))
        return not is_reported_available or bool(states["cloud"].resources.routes)

    cloud = Clouds(Resources())
    manager = Manager(
        lambda cloud: (routes.controller(cloud, 10, "10.0.0.0/16", bugs.of(CloudBugs())),),
        agent="cloud-controller-manager",
        outside=cloud,
        kept_by="cloud",
        has_clock=True,
    )
    promise = Promise("routes_stay", "A node whose network is available has a route.", has_route)
    joins = User((new(NODES, "n", "", spec={"podCIDR": cidr, "podCIDRs": [cidr]}),))
    programs = {CLOCK: Clock(10), "cloud": Kept(cloud), "old": manager, "new": manager, "user": joins}
    return Cluster(promise, programs, budgets={"time": 1})


CLUSTERS: Clusters = {
    "renewed-lease": renewed_lease,
    "silent-node": silent_node,
    "total-outage": total_outage,
    "after-an-outage": after_an_outage,
    "removed-taint": removed_taint,
    "evicted-pod": evicted_pod,
    "node-ranges": node_ranges,
    "new-instance": new_instance,
    "stopped-instance": stopped_instance,
    "renewed-instance": renewed_instance,
    "load-balancer": balancer,
    "two-route-controllers": two_route_controllers,
}
