"""Example clusters for wrong decisions of scheduler plugins: spreading, affinity, host ports, volumes and preemption.

Each builder sets up the nodes and pods that trigger one mistake of released Kubernetes versions, and states the property that
the mistake violates. A user creates or deletes pods while the scheduler runs. The mistakes are switches in
`impl/scheduler/framework/bugs.py`, so a cluster can be explored with and without its bug.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from kubeproof.conformance.systems.kubernetes.model.api import Sent, View
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs, Cluster, ClusterProperty, Clusters, Requests
from kubeproof.conformance.systems.kubernetes.model.clusters.scheduler import IMPORTANT, PRIORITIES, delete_immediately
from kubeproof.conformance.systems.kubernetes.model.objects import ACCOUNT, DEFAULT, TEMPLATE, create_node, create_object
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


def create_app_pod(name: str, cpu: str = "1", app: str = "", port: int | None = None, **spec: Any) -> Sent:
    """Return the request that creates a pod, optionally with an `app` label and a host port."""
    container: dict[str, Any] = {"name": "c", "image": "app", "resources": {"requests": {"cpu": cpu}}}
    if port:
        container["ports"] = [{"containerPort": port, "hostPort": port}]
    return create_object(PODS, name, metadata={"labels": {"app": app}} if app else {}, spec={"containers": [container], **spec})


def create_untainted_node(name: str, cpu: str = "1", **fields: Any) -> tuple[Sent, Sent]:
    """Return the requests that create a node and remove the not-ready taint that every new node gets."""
    return create_node(name, cpu, **fields), send("PATCH", NODES.path("", name), {"spec": {"taints": None}})


def build_cluster(
    bugs: Bugs,
    promise: ClusterProperty,
    requests: Requests,
    *setup: Sent,
    reads: Sequence[Resource] = (),
    configuration: Configuration = ONE_PROFILE,
) -> Cluster:
    """Return a cluster with a scheduler and a user. The scheduler watches pods, nodes and the resources in `reads`."""
    (profile,) = configuration.profiles
    configuration = configuration._replace(profiles=(profile._replace(bugs=bugs.apply_to(CORRECT)),))
    watched = WATCHED | {resource.plural: resource.everywhere for resource in reads}
    scheduler = SchedulerProgram(configuration=configuration, watched=watched)
    return Cluster(promise, {"scheduler": scheduler, "user": User(requests)}, (ACCOUNT, IMPORTANT, *setup))


def expect_not_evicted(name: str, sentence: str = "A pod is evicted only for one that can run in its place.") -> ClusterProperty:
    """Return the invariant that a pod is not evicted."""

    def is_there(view: View, _states: object) -> bool:
        return not any(is_deleted(each) for each in view.all("pods") if each["metadata"]["name"] == name)

    return ClusterProperty("evicted_for_a_reason", sentence, is_there)


def expect_not_bound_to(node: str, id_: str, sentence: str) -> ClusterProperty:
    """Return the invariant that the pod `create_object` is not bound to a node."""

    def is_elsewhere(view: View, _states: object) -> bool:
        return not any(each["spec"].get("nodeName") == node for each in view.all("pods") if each["metadata"]["name"] == "new")

    return ClusterProperty(id_, sentence, is_elsewhere)


def expect_bound(name: str, id_: str, sentence: str, requests: int) -> ClusterProperty:
    """Return the goal that a pod is bound, which applies once the user has sent `requests` requests."""

    def is_bound(view: View, _states: object) -> bool:
        return any(node_of(each) for each in view.all("pods") if each["metadata"]["name"] == name)

    return ClusterProperty(id_, sentence, is_bound, is_goal=True, begins=_await_requests(requests))


def _await_requests(requests: int) -> Callable[[Mapping[str, Any]], bool]:
    return lambda states: len(states["user"]) == requests


def build_ending_pod(bugs: Bugs) -> Cluster:
    """Pods are spread over two zones, one of which is tainted. One pod is terminating when a new one arrives."""
    zones = {name: {"metadata": {"labels": {ZONE: name, HOSTNAME: name}}} for name in "ab"}
    closed = {"taints": [{"key": "closed", "effect": "NoSchedule"}]}
    spread = [{"topologyKey": ZONE, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": WEB}]
    return build_cluster(
        bugs,
        expect_not_evicted("bystander"),
        (send("DELETE", PODS.path(DEFAULT, "old")), create_app_pod("new", "2", "web", topologySpreadConstraints=spread, **HIGH)),
        *create_untainted_node("a", "4", **zones["a"]),
        create_node("b", "4", **zones["b"], spec=closed),
        create_app_pod("web", "1", "web", nodeName="a", **HIGH),
        create_app_pod("old", "1", "web", nodeName="a"),
        create_app_pod("bystander", "2", nodeName="a"),
    )


def build_promised_place(bugs: Bugs) -> Cluster:
    """A pod with anti-affinity is nominated to a node and waits for its victim. Meanwhile a pod that it repels arrives."""
    alone = {REQUIRED: [{"topologyKey": HOSTNAME, "labelSelector": WEB}]}

    def is_pending(view: View, _states: object) -> bool:
        return not any(each["spec"].get("nodeName") for each in view.all("pods") if each["metadata"]["name"] == "web")

    return build_cluster(
        bugs,
        ClusterProperty("promises_are_kept", "A pod avoids the node of a nominated pod that it must not run with.", is_pending),
        (create_app_pod("loner", port=80, affinity={"podAntiAffinity": alone}, **HIGH), create_app_pod("web", app="web", **HIGH)),
        *create_untainted_node("a", "4", metadata={"labels": {HOSTNAME: "a"}}),
        create_app_pod("old", port=80, nodeName="a"),
    )


def build_impossible_pod(bugs: Bugs) -> Cluster:
    """A pod is nominated to a node, but its volume claim does not exist. Another pod would fit there."""
    nomination = send("PATCH", f"{PODS.path(DEFAULT, 'db')}/status", {"status": {"nominatedNodeName": "a"}})
    claim: dict[str, Any] = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
    return build_cluster(
        bugs,
        expect_bound("small", "room_is_given_back", "A pod that cannot run reserves no capacity.", requests=2),
        (nomination, create_app_pod("small")),
        *create_untainted_node("a", metadata={"labels": {HOSTNAME: "a"}}),
        create_app_pod("db", **claim, **HIGH),
    )


def build_departed_neighbour(bugs: Bugs) -> Cluster:
    """A pod has anti-affinity to two apps. One of them runs on the only node, and is deleted."""
    apps = {"matchLabels": {"app": "db"}}, WEB
    terms = [{"topologyKey": HOSTNAME, "labelSelector": selector} for selector in apps]
    alone = {"podAntiAffinity": {REQUIRED: terms}}
    return build_cluster(
        bugs,
        expect_bound("loner", "pods_that_fit_run", "A pod that fits on a node gets one.", requests=1),
        (delete_immediately(PODS, "db"),),
        *create_untainted_node("a", "4", metadata={"labels": {HOSTNAME: "a"}}),
        create_app_pod("db", app="db", nodeName="a"),
        create_app_pod("loner", affinity=alone),
    )


def build_terminating_peer(bugs: Bugs) -> Cluster:
    """A pod waits for its spread over two nodes, one of which is tainted. Its peer on the other starts to terminate."""
    spread = [{"topologyKey": HOSTNAME, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": WEB}]
    return build_cluster(
        bugs,
        expect_bound("new", "pods_that_fit_run", "A pod that fits on a node gets one.", requests=1),
        (send("DELETE", PODS.path(DEFAULT, "old")),),
        *create_untainted_node("a", "4", metadata={"labels": {HOSTNAME: "a"}}),
        create_node("b", "4", metadata={"labels": {HOSTNAME: "b"}}),
        create_app_pod("old", app="web", nodeName="a"),
        create_app_pod("new", app="web", topologySpreadConstraints=spread),
    )


def build_excluded_namespace(bugs: Bugs) -> Cluster:
    """A pod has affinity to a cache outside the namespace `infra`, but the only cache is in `infra`."""
    others = {"matchExpressions": [{"key": "team", "operator": "NotIn", "values": ["infra"]}]}
    term = {"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": {"app": "cache"}}, "namespaceSelector": others}
    affinity = {"podAffinity": {REQUIRED: [term]}}
    return build_cluster(
        bugs,
        expect_not_bound_to("a", "affinity_is_kept", "A pod runs with pods of the namespaces that its affinity selects."),
        (create_app_pod("new", affinity=affinity),),
        create_object(NAMESPACES, "infra", "", metadata={"labels": {"team": "infra"}}),
        create_object(SERVICE_ACCOUNTS, DEFAULT, "infra"),
        *create_untainted_node("a", "4", metadata={"labels": {HOSTNAME: "a"}}),
        create_object(PODS, "cache", "infra", metadata={"labels": {"app": "cache"}}, spec=TEMPLATE["spec"] | {"nodeName": "a"}),
        reads=(NAMESPACES,),
    )


def build_requests_as_a_whole(bugs: Bugs) -> Cluster:
    """A pod has a pod-level CPU request. With it, one node would be 75 % allocated, and the other 50 %."""
    whole = {"resources": {"requests": {"cpu": "3"}}, "containers": TEMPLATE["spec"]["containers"]}
    return build_cluster(
        bugs,
        expect_not_bound_to("small", "least_used_first", "A pod is bound to the node that is least allocated with it."),
        (create_object(PODS, "new", spec=whole),),
        *create_untainted_node("small", "4"),
        *create_untainted_node("large", "16"),
        create_app_pod("old", "5", nodeName="large"),
    )


def build_claim_of_another(bugs: Bugs) -> Cluster:
    """A ReadWriteOncePod claim is in use. A pod in another namespace uses a claim with the same name."""

    def create_bound_claim(namespace: str) -> tuple[Sent, ...]:
        size = {"storage": "1Gi"}
        modes = ["ReadWriteOncePod"]
        disk = {"driver": "example.com", "volumeHandle": namespace}
        holder = {"namespace": namespace, "name": "data"}
        volume = {"accessModes": modes, "capacity": size, "csi": disk, "claimRef": holder}
        wanted = {"accessModes": modes, "resources": {"requests": size}, "storageClassName": "", "volumeName": namespace}
        bound_metadata = {"annotations": {"pv.kubernetes.io/bind-completed": "yes"}}
        return (
            create_object(PERSISTENT_VOLUMES, namespace, "", spec=volume),
            create_object(PERSISTENT_VOLUME_CLAIMS, "data", namespace, metadata=bound_metadata, spec=wanted),
        )

    spec = TEMPLATE["spec"] | {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
    return build_cluster(
        bugs,
        expect_not_evicted("bystander"),
        (create_object(PODS, "new", spec=spec | HIGH),),
        create_object(NAMESPACES, "batch", ""),
        create_object(SERVICE_ACCOUNTS, DEFAULT, "batch"),
        *create_bound_claim(DEFAULT),
        *create_bound_claim("batch"),
        *create_untainted_node("a"),
        *create_untainted_node("b"),
        create_object(PODS, "db", spec=spec | HIGH | {"nodeName": "a"}),
        create_object(PODS, "bystander", "batch", spec=spec | {"nodeName": "b"}),
        reads=(PERSISTENT_VOLUMES, PERSISTENT_VOLUME_CLAIMS),
    )


def build_shared_port(bugs: Bugs) -> Cluster:
    """Two pods that bypassed the scheduler have the same host port on one node. A third pod needs that port, too."""
    return build_cluster(
        bugs,
        expect_not_evicted("bystander"),
        (create_app_pod("new", port=80, **HIGH),),
        *create_untainted_node("a", "4", metadata={"labels": {HOSTNAME: "a"}}),
        create_app_pod("proxy", port=80, nodeName="a", **HIGH),
        create_app_pod("bystander", port=80, nodeName="a"),
    )


def build_uneven_zones(bugs: Bugs) -> Cluster:
    """All pods of a namespace are spread over two zones. One has two of them, and the other one takes no pods."""
    spread = [{"topologyKey": ZONE, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {}}]
    closed = {"taints": [{"key": "closed", "effect": "NoSchedule"}]}
    return build_cluster(
        bugs,
        expect_not_bound_to("a", "spread_evenly", "A pod is bound in no zone that has too many already."),
        (create_app_pod("new", topologySpreadConstraints=spread),),
        *create_untainted_node("a", "4", metadata={"labels": {ZONE: "a"}}),
        create_node("b", "4", metadata={"labels": {ZONE: "b"}}, spec=closed),
        create_app_pod("first", nodeName="a"),
        create_app_pod("second", nodeName="a"),
    )


def build_protected_pod(bugs: Bugs) -> Cluster:
    """A pod can preempt one that a disruption budget protects, or an unprotected one of higher priority."""
    counts = {"disruptionsAllowed": 0, "currentHealthy": 1, "desiredHealthy": 1, "expectedPods": 1}
    budget = POD_DISRUPTION_BUDGETS.path(DEFAULT, "keep")
    return build_cluster(
        bugs,
        expect_not_evicted("protected", "Preemption spares a pod that a disruption budget protects, if another one will do."),
        (create_app_pod("new", **HIGH),),
        create_object(PRIORITIES, "low", "", value=10),
        create_object(NAMESPACES, "other", ""),
        create_object(SERVICE_ACCOUNTS, DEFAULT, "other"),
        create_object(POD_DISRUPTION_BUDGETS, "keep", spec={"minAvailable": 1, "selector": {}}),
        send("PATCH", f"{budget}/status", {"status": counts}),
        *create_untainted_node("a"),
        *create_untainted_node("b"),
        create_app_pod("protected", nodeName="a"),
        create_app_pod("plain", nodeName="b", priorityClassName="low")._replace(url=PODS.path("other")),
        reads=(POD_DISRUPTION_BUDGETS,),
    )


def build_small_cluster(bugs: Bugs) -> Cluster:
    """Preemption is configured to consider 10 % of the nodes, with no minimum. The cluster has one node."""
    few = {"name": "DefaultPreemption", "args": {"minCandidateNodesAbsolute": 0}}
    sentence = "A pod of higher priority preempts another one."

    def is_preempted(view: View, _states: Mapping[str, Any]) -> bool:
        return any(is_deleted(each) for each in view.all("pods") if each["metadata"]["name"] == "old")

    return build_cluster(
        bugs,
        ClusterProperty("important_pods_run", sentence, is_preempted, is_goal=True, begins=_await_requests(1)),
        (create_app_pod("new", **HIGH),),
        *create_untainted_node("a"),
        create_app_pod("old", nodeName="a"),
        configuration=read({"apiVersion": API_VERSION, "kind": KIND, "profiles": [{"pluginConfig": [few]}]}),
    )


CLUSTERS: Clusters = {
    "ending-pod": build_ending_pod,
    "promised-place": build_promised_place,
    "impossible-pod": build_impossible_pod,
    "departed-neighbour": build_departed_neighbour,
    "terminating-peer": build_terminating_peer,
    "excluded-namespace": build_excluded_namespace,
    "requests-as-a-whole": build_requests_as_a_whole,
    "claim-of-another": build_claim_of_another,
    "shared-port": build_shared_port,
    "uneven-zones": build_uneven_zones,
    "protected-pod": build_protected_pod,
    "small-cluster": build_small_cluster,
}
