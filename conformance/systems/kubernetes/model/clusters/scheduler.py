"""Example clusters for races between the scheduler's cache, its informers and its asynchronous bindings.

There are two families. In the first, nodes and pods come and go, and the cache must match the cluster once the scheduler has
caught up. In the second, a binding is delayed, loses its response or races with another scheduler, and no node may be
overcommitted. The explorer checks each property in every interleaving.
"""

from collections.abc import Mapping
from functools import partial
from typing import Any

from kubeproof.conformance.systems.kubernetes.model import api
from kubeproof.conformance.systems.kubernetes.model.api import View
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs, Cluster, ClusterProperty, Clusters, Requests
from kubeproof.conformance.systems.kubernetes.model.objects import ACCOUNT, DEFAULT, create_node, create_object, create_pod
from kubeproof.conformance.systems.kubernetes.model.scheduling import SchedulerProgram, Scheduling
from kubeproof.conformance.systems.kubernetes.model.users import User, send
from kubeproof.conformance.systems.kubernetes.objects.fields import node_of
from kubeproof.conformance.systems.kubernetes.rules.pools import find_node_shortages
from kubeproof.impl.client.requests import NODES, PODS, Resource
from kubeproof.impl.scheduler.bugs import Bugs as SchedulerBugs
from kubeproof.impl.scheduler.configuration import DEFAULT as ONE_PROFILE
from kubeproof.impl.scheduler.scheduler import Scheduler

(PROFILE,) = ONE_PROFILE.profiles
TWO_PROFILES = ONE_PROFILE._replace(profiles=(PROFILE, PROFILE._replace(scheduler_name="other")))
PRIORITIES = Resource("/apis/scheduling.k8s.io/v1", "priorityclasses")


def delete_immediately(resource: Resource, name: str) -> api.Sent:
    """Return the request that deletes an object without a grace period."""
    namespace = "" if resource == NODES else DEFAULT
    return send("DELETE", resource.path(namespace, name), {"gracePeriodSeconds": 0})


def build_scheduler(bugs: Bugs, **faults: Any) -> SchedulerProgram:
    """Return the scheduler with the injected bugs."""
    return SchedulerProgram(bugs.apply_to(SchedulerBugs()), **faults)


# ---- the scheduler's cache


def _is_cache_correct(bugs: SchedulerBugs, view: View, states: Mapping[str, Any]) -> bool:
    """Whether the scheduler's cache has the right nodes and pods. This is checked only when nothing is pending or in flight."""
    state = states["scheduler"]
    if not isinstance(state, Scheduling) or any(state.pending) or state.calls or state.scheduler.tasks:
        return True
    snapshot = Scheduler.restore(state.scheduler, api.START, ONE_PROFILE, bugs).snapshot(PROFILE)
    cached = {
        name: (node.node.object["status"]["allocatable"], {pod.uid for pod in node.pods}) for name, node in snapshot.nodes.items()
    }
    pods = view.all("pods")
    actual = {
        node["metadata"]["name"]: (
            node["status"]["allocatable"],
            {pod["metadata"]["uid"] for pod in pods if pod["spec"].get("nodeName") == node["metadata"]["name"]},
        )
        for node in view.all("nodes")
    }
    nominated = {pod.uid for nominees in snapshot.nominated.values() for pod in nominees}
    return cached == actual and nominated <= {pod["metadata"]["uid"] for pod in pods}


def define_cache_check(*requests: api.Sent, setup: Requests = (), breaks: int = 0) -> Any:
    """Return the builder of a cluster in which a user sends `requests` while pods are scheduled and watches may break."""

    def build(bugs: Bugs) -> Cluster:
        program = build_scheduler(bugs, breaks=bool(breaks), ticks=False)
        sentence = "Once the scheduler has observed every change, its cache matches the cluster."
        promise = ClusterProperty("memory_is_right", sentence, partial(_is_cache_correct, program.bugs))
        budgets = {"breaks": breaks} if breaks else {}
        return Cluster(promise, {"scheduler": program, "user": User(requests)}, (ACCOUNT, create_node("a"), *setup), budgets)

    return build


# ---- the capacity of nodes


def is_within_capacity(view: View, _states: object) -> bool:
    """Whether the CPU requests of each node's pods fit on that node."""
    nodes = {node["metadata"]["name"]: node for node in view.all("nodes")}
    pods = view.all("pods")
    return not any(
        shortage.resource == "cpu"
        for node in {*map(node_of, pods)} - {""}
        for shortage in find_node_shortages(nodes.get(node), [pod for pod in pods if node_of(pod) == node])
    )


NO_OVERCOMMIT = ClusterProperty("nodes_have_room", "No node has more pods than it has capacity for.", is_within_capacity)


def build_unknown_binding(bugs: Bugs) -> Cluster:
    """The response to a binding is lost."""
    setup = ACCOUNT, create_node("a"), create_pod("first"), create_pod("second")
    return Cluster(NO_OVERCOMMIT, {"scheduler": build_scheduler(bugs, lost_answers=True)}, setup, {"lost answers": 1})


def build_late_binding(bugs: Bugs) -> Cluster:
    """The watch event of a binding is delayed."""
    setup = ACCOUNT, create_node("a"), create_pod("first"), create_pod("second")
    return Cluster(NO_OVERCOMMIT, {"scheduler": build_scheduler(bugs)}, setup)


def build_changed_pod(bugs: Bugs) -> Cluster:
    """A pod is changed while it is being bound."""
    change = send("PATCH", PODS.path(DEFAULT, "first"), {"metadata": {"labels": {"changed": "yes"}}})
    user = User((change, create_pod("second"), create_pod("third")))
    setup = ACCOUNT, create_node("a"), create_node("b"), create_pod("first")
    return Cluster(NO_OVERCOMMIT, {"scheduler": build_scheduler(bugs, ticks=False), "user": user}, setup)


def build_replaced_pod(bugs: Bugs) -> Cluster:
    """A pod is replaced by one of the same name while it is being bound."""
    user = User((delete_immediately(PODS, "first"), create_pod("first"), create_pod("second")))
    return Cluster(
        NO_OVERCOMMIT,
        {"scheduler": build_scheduler(bugs, ticks=False), "user": user},
        (ACCOUNT, create_node("a"), create_pod("first")),
    )


def build_two_profiles(bugs: Bugs) -> Cluster:
    """Two pods name two profiles of a scheduler."""
    setup = ACCOUNT, create_node("a"), create_pod("first"), create_pod("second", schedulerName="other")
    return Cluster(NO_OVERCOMMIT, {"scheduler": build_scheduler(bugs, configuration=TWO_PROFILES, ticks=False)}, setup)


def build_two_schedulers(_bugs: Bugs, others: int = 1) -> Cluster:
    """A scheduler has lost its Lease and binds one more pod, while its successor is already leader."""
    program = SchedulerProgram(ticks=False)
    setup = ACCOUNT, create_node("a"), create_pod("first"), create_pod("second")
    return Cluster(NO_OVERCOMMIT, {f"scheduler {number}": program for number in range(1 + others)}, setup)


IMPORTANT = create_object(PRIORITIES, "high", "", value=1000)
CLUSTERS: Clusters = {
    "deleted-node": define_cache_check(delete_immediately(NODES, "a"), create_node("b"), breaks=1),
    "deleted-pod": define_cache_check(delete_immediately(PODS, "old"), setup=(create_pod("old"),), breaks=1),
    "returned-node": define_cache_check(delete_immediately(NODES, "a"), create_node("a", "500m"), setup=(create_pod("old"),)),
    "freed-node": define_cache_check(delete_immediately(PODS, "first"), setup=(create_pod("first"), create_pod("second"))),
    "recreated-pod": define_cache_check(delete_immediately(PODS, "first"), create_pod("first"), setup=(create_pod("first"),)),
    "added-node": define_cache_check(create_node("b"), setup=(create_pod("first"), create_pod("second"))),
    "deleted-preemptor": define_cache_check(
        create_pod("important", priorityClassName="high"),
        delete_immediately(PODS, "important"),
        setup=(IMPORTANT, create_pod("victim", nodeName="a")),
    ),
    "unknown-binding": build_unknown_binding,
    "late-binding": build_late_binding,
    "changed-pod": build_changed_pod,
    "namesake": build_replaced_pod,
    "two-profiles": build_two_profiles,
    "two-schedulers": build_two_schedulers,
    "one-scheduler": lambda bugs: build_two_schedulers(bugs, others=0),
}
