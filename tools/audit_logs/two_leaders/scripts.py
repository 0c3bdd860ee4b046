"""What happens in each recording. A script ends only if the damage that it describes has occurred."""

from collections.abc import Callable

from kubeproof.conformance.systems.kubernetes.objects.fields import at, is_deleted, name, uid
from kubeproof.impl.client.requests import (
    DAEMON_SETS,
    DEPLOYMENTS,
    ENDPOINT_SLICES,
    JOBS,
    NODES,
    PODS,
    REPLICA_SETS,
    SERVICES,
    STATEFUL_SETS,
    Object,
    Resource,
)
from tests.models.unfenced.cluster import Cluster
from tests.models.unfenced.leader import Leader
from tests.models.unfenced.link import RESOURCES
from tests.models.unfenced.user import LABELS, POD_SPEC
from tests.timing import wait_until

REST_S = 6
"""A log goes on for so long after the last write, so that none seems to be in flight at its end."""
NODE = "node-1"
EVICTORS = "nodelifecycle,taint-eviction-controller"
"""The second finds no pod without the index that the first adds to their informer."""


def overfill_node(cluster: Cluster) -> None:
    """Each leader binds a pod to a node that has room for one."""
    former = cluster.elect("scheduler")
    cluster.create_pod("a")
    cluster.create_pod("b")
    successor = _replace(cluster, former, "scheduler")
    cluster.create_node(NODE)
    _wait(lambda: any(at(pod, "spec", "nodeName") for pod in cluster.list_objects(PODS)))
    _resume(former, successor, NODES)
    _wait(lambda: all(at(pod, "spec", "nodeName") for pod in cluster.list_objects(PODS)))
    cluster.report("b", "Failed", reason="OutOfcpu")
    _end(former, successor)


def exceed_replicas(cluster: Cluster) -> None:
    """A ReplicaSet of one replica gets three pods."""
    _create_surplus(cluster, "replicaset", REPLICA_SETS)


def exceed_parallelism(cluster: Cluster) -> None:
    """A Job with a parallelism of one gets three pods."""
    _create_surplus(cluster, "job", JOBS)


def double_daemon(cluster: Cluster) -> None:
    """Each leader creates a pod of a DaemonSet for a new node."""
    former = cluster.elect("daemonset")
    cluster.create_workload(DAEMON_SETS)
    successor = _replace(cluster, former, "daemonset")
    cluster.create_node(NODE)
    cluster.wait_for_pods(1)
    _resume(former, successor, NODES)
    cluster.wait_for_pods(2)
    _end(former, successor)
    cluster.wait_for_pods(1)


def count_twice(cluster: Cluster) -> None:
    """Each leader counts the success of the same pod."""
    former = cluster.elect("job")
    cluster.create_node(NODE, 9)
    cluster.create_workload(JOBS, {"nodeName": NODE}, completions=3)
    (pod,) = cluster.wait_for_pods(1)
    successor = _replace(cluster, former, "job")
    cluster.report(pod, "Succeeded")
    _wait(lambda: at(cluster.get(JOBS, "web"), "status", "succeeded") == 1)
    former.release_events(JOBS)
    _resume(former, successor, PODS)
    _wait(lambda: at(cluster.get(JOBS, "web"), "status", "succeeded") == 2)
    _end(former, successor)


def exceed_surge(cluster: Cluster) -> None:
    """Each leader creates a ReplicaSet for another template, and uses the whole surge for it."""
    former = cluster.elect("deployment,replicaset")
    cluster.create_node(NODE, 9)
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}
    cluster.create_workload(DEPLOYMENTS, {"nodeName": NODE}, replicas=1, strategy=strategy)
    (old,) = cluster.wait_for_pods(1)
    cluster.report(old)
    _wait(lambda: at(cluster.get(DEPLOYMENTS, "web"), "status", "availableReplicas"))
    former.hold_events(DEPLOYMENTS)
    for version in ("2", "3"):
        cluster.patch(DEPLOYMENTS, "web", spec={"template": {"metadata": {"annotations": {"version": version}}}})
    successor = _replace(cluster, former, "deployment,replicaset")
    (new,) = {*cluster.wait_for_pods(2)} - {old}
    _resume(former, successor, DEPLOYMENTS)
    _wait(lambda: sum(value["spec"]["replicas"] for value in cluster.list_objects(REPLICA_SETS)) == 3)
    _end(former, successor)
    cluster.report(new)
    _wait(lambda: cluster.list_active_pods() == [new])
    successor.settle(REST_S)


def delete_needed_ordinal(cluster: Cluster) -> None:
    """A StatefulSet is scaled down and up. The former leader observes only the first, and deletes the new pod by its name."""
    former = cluster.elect("statefulset")
    cluster.create_node(NODE, 9)
    cluster.create_workload(STATEFUL_SETS, {"nodeName": NODE}, replicas=2)
    for count in (1, 2):
        cluster.report(cluster.wait_for_pods(count)[-1])
    successor = _replace(cluster, former, "statefulset")
    cluster.patch(STATEFUL_SETS, "web", spec={"replicas": 1})
    _confirm_deletion(cluster, "web-1")
    cluster.patch(STATEFUL_SETS, "web", spec={"replicas": 2})
    cluster.report(cluster.wait_for_pods(2)[-1])
    _resume(former, successor, STATEFUL_SETS)
    _confirm_deletion(cluster, "web-1")
    _end(former, successor)
    cluster.wait_for_pods(2)


def collect_garbage(cluster: Cluster) -> None:
    """Each leader collects a pod. The former spares one that has got a living owner, although its cache lacks that."""
    former = cluster.elect("garbagecollector")
    owners = {owner: _create_owner(cluster, owner) for owner in ("first", "second", "living")}
    for pod, owner in (("a", "first"), ("b", "second"), ("adopted", "first")):
        cluster.create_pod(pod, owners[owner])
    successor = _replace(cluster, former, "garbagecollector")
    cluster.patch(PODS, "adopted", metadata=owners["living"])
    cluster.delete(REPLICA_SETS, "first")
    cluster.wait_for_pods(2)
    _resume(former, successor, REPLICA_SETS)
    cluster.delete(REPLICA_SETS, "second")
    former.release_events(REPLICA_SETS)
    _wait(lambda: cluster.list_active_pods() == ["adopted"])
    _end(former, successor)


def evict_namesake(cluster: Cluster) -> None:
    """The successor evicts a pod from a tainted node. The former leader then evicts its namesake from a healthy one."""
    former = cluster.elect(EVICTORS)
    cluster.create_node(NODE)
    cluster.create_node("node-2")
    cluster.create_pod("web", nodeName=NODE)
    successor = _replace(cluster, former, EVICTORS)
    cluster.patch(NODES, f"{NODE}/status", status={"conditions": [{"type": "Ready", "status": "Unknown"}]})
    _confirm_deletion(cluster, "web")
    cluster.create_pod("web", nodeName="node-2")
    _resume(former, successor, NODES)
    former.release_events(NODES)
    _confirm_deletion(cluster, "web")
    _end(former, successor)


def publish_removed_pod(cluster: Cluster) -> None:
    """Each leader creates an EndpointSlice for a new Service. That of the former has a pod which is gone."""
    former = cluster.elect("endpointslice")
    cluster.create_node(NODE, 9)
    for pod, address in (("a", "10.244.1.1"), ("b", "10.244.1.2")):
        cluster.create_pod(pod, nodeName=NODE)
        cluster.report(pod, podIP=address, podIPs=[{"ip": address}])
    successor = _replace(cluster, former, "endpointslice")
    cluster.delete(PODS, "b")
    _confirm_deletion(cluster, "b")
    successor.settle()
    cluster.create(SERVICES, "web", spec={"selector": LABELS, "ports": [{"port": 80}]})
    _wait(lambda: _list_endpoints(cluster) == ["a"])
    _resume(former, successor, SERVICES)
    _wait(lambda: _list_endpoints(cluster) == ["a", "a", "b"])
    _end(former, successor)
    _wait(lambda: _list_endpoints(cluster) == ["a"])


def _create_surplus(cluster: Cluster, controller: str, resource: Resource) -> None:
    """The former leader takes a pod of the successor for its own, observes its removal, and creates another."""
    former = cluster.elect(controller)
    successor = _replace(cluster, former, controller)
    cluster.create_workload(resource)
    cluster.delete(PODS, *cluster.wait_for_pods(1))
    cluster.wait_for_pods(1)
    _resume(former, successor, resource)
    cluster.wait_for_pods(2)
    while (event := former.deliver_event(PODS)) and event["type"] != "DELETED":
        pass
    cluster.wait_for_pods(3)
    _end(former, successor)
    cluster.wait_for_pods(1)


def _replace(cluster: Cluster, former: Leader, controllers: str) -> Leader:
    former.hold_events(*RESOURCES)
    former.pause()
    return cluster.elect(controllers)


def _resume(former: Leader, successor: Leader, resource: Resource) -> None:
    """Resume the former leader with one more event, while the watches of the successor lag."""
    successor.hold_events(*RESOURCES)
    former.deliver_event(resource)
    former.resume()


def _end(former: Leader, successor: Leader) -> None:
    former.settle()
    former.kill()
    successor.release_events(*RESOURCES)
    successor.settle(REST_S)


def _confirm_deletion(cluster: Cluster, pod: str) -> None:
    _wait(lambda: is_deleted(cluster.get(PODS, pod) or {}))
    cluster.delete(PODS, pod, gracePeriodSeconds=0)


def _create_owner(cluster: Cluster, owner: str) -> Object:
    """Return the metadata of its dependents."""
    spec = {"selector": {"matchLabels": LABELS}, "template": {"metadata": {"labels": LABELS}, "spec": POD_SPEC}}
    created = cluster.create(REPLICA_SETS, owner, spec=spec)
    return {"ownerReferences": [{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": name(created), "uid": uid(created)}]}


def _list_endpoints(cluster: Cluster) -> list[str]:
    slices = cluster.list_objects(ENDPOINT_SLICES)
    return sorted(endpoint["targetRef"]["name"] for value in slices for endpoint in value["endpoints"] or ())


def _wait(condition: Callable[[], object]) -> None:
    wait_until(condition, every_s=0.2)


SCRIPTS = {
    "placement": overfill_node,
    "replicas": exceed_replicas,
    "tasks": exceed_parallelism,
    "daemons": double_daemon,
    "count": count_twice,
    "rollout": exceed_surge,
    "ordinals": delete_needed_ordinal,
    "owners": collect_garbage,
    "evictions": evict_namesake,
    "slices": publish_removed_pod,
}
