"""Example clusters for wrong decisions of scheduler plugins: spreading, affinity, host ports, volumes and preemption.

Each builder sets up the nodes and pods that trigger one mistake of released Kubernetes versions, and states the property that
the mistake violates. A user creates or deletes pods while the scheduler runs. The mistakes are switches in
`impl/scheduler/framework/bugs.py`, so a cluster can be explored with and without its bug.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from kubeproof.conformance.systems.kubernetes.model.api import Sent, View
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs, Cluster, Clusters, Promise, Requests
from kubeproof.conformance.systems.kubernetes.model.clusters.scheduler import IMPORTANT, PRIORITIES, remove
from kubeproof.conformance.systems.kubernetes.model.objects import ACCOUNT, DEFAULT, TEMPLATE, new, new_node
from kubeproof.conformance.systems.kubernetes.model.scheduling import WATCHED, SchedulerProgram
from kubeproof.conformance.systems.kubernetes.model.users import User, send
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, REQUIRED, ZONE, is_deleted, node_of
from kubeproof.impl.client.requests import (
    NAMESPACES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    POD_DISRUPTION_BUDGETS,
    PODS,
    SERVICE_ACCOUNTS,
    Resource,
)
from kubeproof.impl.scheduler.configuration import API_VERSION, KIND, Configuration, read
from kubeproof.impl.scheduler.configuration import DEFAULT as ONE_PROFILE
from kubeproof.impl.scheduler.framework.bugs import CORRECT

HIGH: dict[str, Any] = {"priorityClassName": "high"}
WEB = {"matchLabels": {"app": "web"}}


def pod(name: str, cpu: str = "1", app: str = "", port: int | None = None, **spec: Any) -> Sent:
    """Return the request that creates a pod, optionally with an `app` label and a host port."""
    container: dict[str, Any] = {"name": "c", "image": "app", "resources": {"requests": {"cpu": cpu}}}
    if port:
        container["ports"] = [{"containerPort": port, "hostPort": port}]
    return new(PODS, name, metadata={"labels": {"app": app}} if app else {}, spec={"containers": [container], **spec})


def open_node(name: str, cpu: str = "1", **fields: Any) -> tuple[Sent, Sent]:
    """Return the requests that create a node and remove the not-ready taint that every new node gets."""
    return new_node(name, cpu, **fields), send("PATCH", NODES.path("", name), {"spec": {"taints": None}})


def cluster(
    bugs: Bugs,
    promise: Promise,
    requests: Requests,
    *setup: Sent,
    reads: Sequence[Resource] = (),
    configuration: Configuration = ONE_PROFILE,
) -> Cluster:
    """Return a cluster with a scheduler and a user. The scheduler watches pods, nodes and the resources in `reads`."""
    (profile,) = configuration.profiles
    configuration = configuration._replace(profiles=(profile._replace(bugs=bugs.of(CORRECT)),))
    watched = WATCHED | {resource.plural: resource.everywhere for resource in reads}
    scheduler = SchedulerProgram(configuration=configuration, watched=watched)
    return Cluster(promise, {"scheduler": scheduler, "user": User(requests)}, (ACCOUNT, IMPORTANT, *setup))


def stays(name: str, sentence: str = "A pod is evicted only for one that can run in its place.") -> Promise:
    """Return the invariant that a pod is not evicted."""

    def is_there(view: View, _states: object) -> bool:
        return not any(is_deleted(each) for each in view.all("pods") if each["metadata"]["name"] == name)

    return Promise("evicted_for_a_reason", sentence, is_there)


def avoids(node: str, id_: str, sentence: str) -> Promise:
    """Return the invariant that the pod `new` is not bound to a node."""

    def is_elsewhere(view: View, _states: object) -> bool:
        return not any(each["spec"].get("nodeName") == node for each in view.all("pods") if each["metadata"]["name"] == "new")

    return Promise(id_, sentence, is_elsewhere)


def runs(name: str, id_: str, sentence: str, requests: int) -> Promise:
    """Return the goal that a pod is bound, which applies once the user has sent `requests` requests."""

    def is_bound(view: View, _states: object) -> bool:
        return any(node_of(each) for each in view.all("pods") if each["metadata"]["name"] == name)

    return Promise(id_, sentence, is_bound, is_goal=True, begins=_after(requests))


def _after(requests: int) -> Callable[[Mapping[str, Any]], bool]:
    return lambda states: len(states["user"]) == requests


def ending_pod(bugs: Bugs) -> Cluster:
    """Pods are spread over two zones, one of which is tainted. One pod is terminating when a new one arrives."""
    zones = {name: {"metadata": {"labels": {ZONE: name, HOSTNAME: name}}} for name in "ab"}
    closed = {"taints": [{"key": "closed", "effect": "NoSchedule"}]}
    spread = [{"topologyKey": ZONE, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": WEB}]
    return cluster(
        bugs,
        stays("bystander"),
        (send("DELETE", PODS.path(DEFAULT, "old")), pod("new", "2", "web", topologySpreadConstraints=spread, **HIGH)),
        *open_node("a", "4", **zones["a"]),
        new_node("b", "4", **zones["b"], spec=closed),
        pod("web", "1", "web", nodeName="a", **HIGH),
        pod("old", "1", "web", nodeName="a"),
        pod("bystander", "2", nodeName="a"),
    )


def promised_place(bugs: Bugs) -> Cluster:
    """A pod with anti-affinity is nominated to a node and waits for its victim. Meanwhile a pod that it repels arrives."""
    alone = {REQUIRED: [{"topologyKey": HOSTNAME, "labelSelector": WEB}]}

    def waits(view: View, _states: object) -> bool:
        return not any(each["spec"].get("nodeName") for each in view.all("pods") if each["metadata"]["name"] == "web")

    return cluster(
        bugs,
        Promise("promises_are_kept", "A pod avoids the node of a nominated pod that it must not run with.", waits),
        (pod("loner", port=80, affinity={"podAntiAffinity": alone}, **HIGH), pod("web", app="web", **HIGH)),
        *open_node("a", "4", metadata={"labels": {HOSTNAME: "a"}}),
        pod("old", port=80, nodeName="a"),
    )


def impossible_pod(bugs: Bugs) -> Cluster:
    """A pod is nominated to a node, but its volume claim does not exist. Another pod would fit there."""
    nomination = send("PATCH", f"{PODS.path(DEFAULT, 'db')}/status", {"status": {"nominatedNodeName": "a"}})
    claim: dict[str, Any] = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
    return cluster(
        bugs,
        runs("small", "room_is_given_back", "A pod that cannot run reserves no capacity.", requests=2),
        (nomination, pod("small")),
        *open_node("a", metadata={"labels": {HOSTNAME: "a"}}),
        pod("db", **claim, **HIGH),
    )


def departed_neighbour(bugs: Bugs) -> Cluster:
    """A pod has anti-affinity to two apps. One of them runs on the only node, and is deleted."""
    apps = {"matchLabels": {"app": "db"}}, WEB
    terms = [{"topologyKey": HOSTNAME, "labelSelector": selector} for selector in apps]
    alone = {"podAntiAffinity": {REQUIRED: terms}}
    return cluster(
        bugs,
        runs("loner", "pods_that_fit_run", "A pod that fits on a node gets one.", requests=1),
        (remove(PODS, "db"),),
        *open_node("a", "4", metadata={"labels": {HOSTNAME: "a"}}),
        pod("db", app="db", nodeName="a"),
        pod("loner", affinity=alone),
    )


def excluded_namespace(bugs: Bugs) -> Cluster:
    """A pod has affinity to a cache outside the namespace `infra`, but the only cache is in `infra`."""
    others = {"matchExpressions": [{"key": "team", "operator": "NotIn", "values": ["infra"]}]}
    term = {"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": {"app": "cache"}}, "namespaceSelector": others}
    affinity = {"podAffinity": {REQUIRED: [term]}}
    return cluster(
        bugs,
        avoids("a", "affinity_is_kept", "A pod runs with pods of the namespaces that its affinity selects."),
        (pod("new", affinity=affinity),),
        new(NAMESPACES, "infra", "", metadata={"labels": {"team": "infra"}}),
        new(SERVICE_ACCOUNTS, DEFAULT, "infra"),
        *open_node("a", "4", metadata={"labels": {HOSTNAME: "a"}}),
        new(PODS, "cache", "infra", metadata={"labels": {"app": "cache"}}, spec=TEMPLATE["spec"] | {"nodeName": "a"}),
        reads=(NAMESPACES,),
    )


def requests_as_a_whole(bugs: Bugs) -> Cluster:
    """A pod has a pod-level CPU request. With it, one node would be 75 % allocated, and the other 50 %."""
    whole = {"resources": {"requests": {"cpu": "3"}}, "containers": TEMPLATE["spec"]["containers"]}
    return cluster(
        bugs,
        avoids("small", "least_used_first", "A pod is bound to the node that is least allocated with it."),
        (new(PODS, "new", spec=whole),),
        *open_node("small", "4"),
        *open_node("large", "16"),
        pod("old", "5", nodeName="large"),
    )


def claim_of_another(bugs: Bugs) -> Cluster:
    """A ReadWriteOncePod claim is in use. A pod in another namespace uses a claim with the same name."""

    def claim(namespace: str) -> tuple[Sent, ...]:
        size = {"storage": "1Gi"}
        modes = ["ReadWriteOncePod"]
        disk = {"driver": "example.com", "volumeHandle": namespace}
        holder = {"namespace": namespace, "name": "data"}
        volume = {"accessModes": modes, "capacity": size, "csi": disk, "claimRef": holder}
        wanted = {"accessModes": modes, "resources": {"requests": size}, "storageClassName": "", "volumeName": namespace}
        bound_metadata = {"annotations": {"pv.kubernetes.io/bind-completed": "yes"}}
        return (
            new(PERSISTENT_VOLUMES, namespace, "", spec=volume),
            new(PERSISTENT_VOLUME_CLAIMS, "data", namespace, metadata=bound_metadata, spec=wanted),
        )

    spec = TEMPLATE["spec"] | {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
    return cluster(
        bugs,
        stays("bystander"),
        (new(PODS, "new", spec=spec | HIGH),),
        new(NAMESPACES, "batch", ""),
        new(SERVICE_ACCOUNTS, DEFAULT, "batch"),
        *claim(DEFAULT),
        *claim("batch"),
        *open_node("a"),
        *open_node("b"),
        new(PODS, "db", spec=spec | HIGH | {"nodeName": "a"}),
        new(PODS, "bystander", "batch", spec=spec | {"nodeName": "b"}),
        reads=(PERSISTENT_VOLUMES, PERSISTENT_VOLUME_CLAIMS),
    )


def shared_port(bugs: Bugs) -> Cluster:
    """Two pods that bypassed the scheduler have the same host port on one node. A third pod needs that port, too."""
    return cluster(
        bugs,
        stays("bystander"),
        (pod("new", port=80, **HIGH),),
        *open_node("a", "4", metadata={"labels": {HOSTNAME: "a"}}),
        pod("proxy", port=80, nodeName="a", **HIGH),
        pod("bystander", port=80, nodeName="a"),
    )


def uneven_zones(bugs: Bugs) -> Cluster:
    """All pods of a namespace are spread over two zones. One has two of them, and the other one takes no pods."""
    spread = [{"topologyKey": ZONE, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {}}]
    closed = {"taints": [{"key": "closed", "effect": "NoSchedule"}]}
    return cluster(
        bugs,
        avoids("a", "spread_evenly", "A pod is bound in no zone that has too many already."),
        (pod("new", topologySpreadConstraints=spread),),
        *open_node("a", "4", metadata={"labels": {ZONE: "a"}}),
        new_node("b", "4", metadata={"labels": {ZONE: "b"}}, spec=closed),
        pod("first", nodeName="a"),
        pod("second", nodeName="a"),
    )


def protected_pod(bugs: Bugs) -> Cluster:
    """A pod can preempt one that a disruption budget protects, or an unprotected one of higher priority."""
    counts = {"disruptionsAllowed": 0, "currentHealthy": 1, "desiredHealthy": 1, "expectedPods": 1}
    budget = POD_DISRUPTION_BUDGETS.path(DEFAULT, "keep")
    return cluster(
        bugs,
        stays("protected", "Preemption spares a pod that a disruption budget protects, if another one will do."),
        (pod("new", **HIGH),),
        new(PRIORITIES, "low", "", value=10),
        new(NAMESPACES, "other", ""),
        new(SERVICE_ACCOUNTS, DEFAULT, "other"),
        new(POD_DISRUPTION_BUDGETS, "keep", spec={"minAvailable": 1, "selector": {}}),
        send("PATCH", f"{budget}/status", {"status": counts}),
        *open_node("a"),
        *open_node("b"),
        pod("protected", nodeName="a"),
        pod("plain", nodeName="b", priorityClassName="low")._replace(url=PODS.path("other")),
        reads=(POD_DISRUPTION_BUDGETS,),
    )


def small_cluster(bugs: Bugs) -> Cluster:
    """Preemption is configured to consider 10 % of the nodes, with no minimum. The cluster has one node."""
    few = {"name": "DefaultPreemption", "args": {"minCandidateNodesAbsolute": 0}}
    sentence = "A pod of higher priority preempts another one."

    def gives_way(view: View, _states: Mapping[str, Any]) -> bool:
        return any(is_deleted(each) for each in view.all("pods") if each["metadata"]["name"] == "old")

    return cluster(
        bugs,
        Promise("important_pods_run", sentence, gives_way, is_goal=True, begins=_after(1)),
        (pod("new", **HIGH),),
        *open_node("a"),
        pod("old", nodeName="a"),
        configuration=read({"apiVersion": API_VERSION, "kind": KIND, "profiles": [{"pluginConfig": [few]}]}),
    )


CLUSTERS: Clusters = {
    "ending-pod": ending_pod,
    "promised-place": promised_place,
    "impossible-pod": impossible_pod,
    "departed-neighbour": departed_neighbour,
    "excluded-namespace": excluded_namespace,
    "requests-as-a-whole": requests_as_a_whole,
    "claim-of-another": claim_of_another,
    "shared-port": shared_port,
    "uneven-zones": uneven_zones,
    "protected-pod": protected_pod,
    "small-cluster": small_cluster,
}
