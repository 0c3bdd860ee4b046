"""What a cluster at rest must be like: everything as its users have specified it."""

from __future__ import annotations

from collections.abc import Iterator
from operator import attrgetter

from kubeproof.conformance.systems.kubernetes.simulation.evictions import ENDED
from kubeproof.conformance.systems.kubernetes.simulation.truth import Object, Truth
from kubeproof.impl.apiserver.storage.objects import PREFIX, end_of_prefix
from kubeproof.impl.client.conditions import has_condition
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.workloads.quotas import COUNTED

ALL = b"\0"
OBJECTS = f"{PREFIX}/".encode()


def problems(truth: Truth, cluster: Cluster) -> Iterator[str]:
    """What is not as it should be, if anything."""
    yield from _masters(cluster)
    yield from _lost_machines(truth, cluster)
    yield from _nodes(truth, cluster)
    yield from _workloads(truth)
    yield from _endpoints(truth)
    yield from _balancers(truth, cluster)
    yield from _containers(truth, cluster)
    yield from _namespaces(truth)
    yield from _quotas(truth, cluster)
    yield from _members(cluster)


def _masters(cluster: Cluster) -> Iterator[str]:
    for lease in {each.lease for each in cluster.components}:
        leaders = [each.name for each in cluster.components if each.lease == lease and each.leads]
        if len(leaders) != 1:
            yield f"{lease} has {len(leaders)} leaders"


def _lost_machines(truth: Truth, cluster: Cluster) -> Iterator[str]:
    """Nothing leads to servers and pods that are gone for good."""
    lost = {each.machine.name for each in cluster.kubelets if each.machine.is_lost}
    for pod in truth.all("Pod"):
        if pod["spec"].get("nodeName") in lost and has_condition(pod, "Ready"):
            yield f"the pod {pod['metadata']['name']} is ready on {pod['spec']['nodeName']}, which has failed permanently"
    gone = {each.address for each in cluster.servers if each.machine.is_lost}
    for endpoints in truth.all("Endpoints") if gone else ():
        shown = {each["ip"] for subset in endpoints.get("subsets") or () for each in subset.get("addresses") or ()}
        if endpoints["metadata"]["name"] == "kubernetes" and gone & shown:
            yield f"the Service kubernetes points to {', '.join(sorted(gone & shown))}, which has failed permanently"


def _nodes(truth: Truth, cluster: Cluster) -> Iterator[str]:
    """Each machine has a node, which is ready."""
    ready = {
        each["metadata"]["name"] for each in truth.all("Node") if has_condition(each, "Ready") and not each["spec"].get("taints")
    }
    for kubelet, node in zip(cluster.kubelets, cluster.nodes, strict=True):
        if node.name not in ready and not kubelet.machine.is_lost:
            yield f"the node {node.name} is not ready"


def _workloads(truth: Truth) -> Iterator[str]:
    """Each Deployment has one ReplicaSet with pods, all of which are available and of the newest template."""
    pods: dict[str, list[Object]] = {}
    for pod in truth.all("Pod"):
        pods.setdefault(controller_of(pod), []).append(pod)
    sets: dict[str, list[Object]] = {}
    for replica_set in truth.all("ReplicaSet"):
        sets.setdefault(controller_of(replica_set), []).append(replica_set)
    for deployment in truth.all("Deployment"):
        of_this = [pod for each in sets.pop(deployment["metadata"]["uid"], ()) for pod in pods.pop(each["metadata"]["uid"], ())]
        yield from _replicas(deployment, of_this)
    for stateful_set in truth.all("StatefulSet"):
        of_this = pods.pop(stateful_set["metadata"]["uid"], [])
        yield from _replicas(stateful_set, of_this)
        name = stateful_set["metadata"]["name"]
        if {each["metadata"]["name"] for each in of_this} != {f"{name}-{number}" for number in range(len(of_this))}:
            yield f"the pods of the StatefulSet {name} have wrong names"
    for daemon_set in truth.all("DaemonSet"):
        pods.pop(daemon_set["metadata"]["uid"], None)
    for left in (*sets.values(), *pods.values()):
        yield f"the {left[0]['kind']} {left[0]['metadata']['name']} has no owner any more"


def _replicas(owner: Object, pods: list[Object]) -> Iterator[str]:
    """It has as many pods as specified, all ready and with the newest image, and its status says so."""
    metadata, spec, status = owner["metadata"], owner["spec"], owner.get("status", {})
    what = f"the {owner['kind']} {metadata['name']}"
    pods = [each for each in pods if each["status"]["phase"] not in ENDED]
    images = {container["image"] for pod in pods for container in pod["spec"]["containers"]}
    wanted = {container["image"] for container in spec["template"]["spec"]["containers"]}
    ready = [each for each in pods if has_condition(each, "Ready") and "deletionTimestamp" not in each["metadata"]]
    if not len(ready) == len(pods) == spec["replicas"] or images != wanted:
        yield f"{what} has {len(ready)} of {spec['replicas']} pods ready, {len(pods)} in all"
    elif status.get("observedGeneration") != metadata["generation"] or status.get("availableReplicas", 0) != spec["replicas"]:
        yield f"the status of {what} is old"


def _endpoints(truth: Truth) -> Iterator[str]:
    """The EndpointSlices of each Service have the addresses of its ready pods."""
    found: dict[str, set[str]] = {}
    for each in truth.all("EndpointSlice"):
        name = each["metadata"].get("labels", {}).get("kubernetes.io/service-name", "")
        ready = [endpoint for endpoint in each.get("endpoints") or () if endpoint["conditions"].get("ready")]
        found.setdefault(name, set()).update(address for endpoint in ready for address in endpoint["addresses"])
    for service in truth.all("Service"):
        selector = service["spec"].get("selector")
        if not selector:
            continue
        pods = [each for each in truth.all("Pod") if selector.items() <= each["metadata"].get("labels", {}).items()]
        wanted = {each["status"]["podIP"] for each in pods if has_condition(each, "Ready")}
        if found.pop(service["metadata"]["name"], set()) != wanted:
            yield f"the endpoints of the Service {service['metadata']['name']} are wrong"


def _balancers(truth: Truth, cluster: Cluster) -> Iterator[str]:
    """The cloud has a load balancer for each Service that wants one, and no other."""
    services = [each for each in truth.all("Service") if each["spec"].get("type") == "LoadBalancer"]
    wanted = {f"{each['metadata']['namespace']}/{each['metadata']['name']}" for each in services}
    present = {each.service for each in cluster.cloud.state.resources.balancers}
    for name in sorted(wanted ^ present):
        yield f"the load balancer of {name} is {'missing' if name in wanted else 'leaked'}"


def _containers(truth: Truth, cluster: Cluster) -> Iterator[str]:
    """Nodes run the pods that the API shows, and no others."""
    shown = {each["metadata"]["uid"] for each in truth.all("Pod")}
    for kubelet, node in zip(cluster.kubelets, cluster.nodes, strict=True):
        for pod in () if kubelet.machine.is_lost else node.running(kubelet.machine.now):
            if pod.uid not in shown:
                yield f"{node.name} still runs the pod {pod.name}, which was deleted"


def _namespaces(truth: Truth) -> Iterator[str]:
    """Objects are in namespaces that exist, and no namespace is still being deleted."""
    present = {each["metadata"]["name"] for each in truth.all("Namespace") if "deletionTimestamp" not in each["metadata"]}
    for each in truth.everything():
        namespace = each["metadata"].get("namespace")
        if namespace and namespace not in present:
            yield f"the {each['kind']} {each['metadata']['name']} is in the namespace {namespace}, which is deleted"


def _quotas(truth: Truth, cluster: Cluster) -> Iterator[str]:
    """ResourceQuotas count the Secrets that there are. A creation without an answer may stay counted for a while."""
    for quota in () if cluster.connections.unanswered_ms else truth.all("ResourceQuota"):
        name, namespace = quota["metadata"]["name"], quota["metadata"]["namespace"]
        count = sum(each["metadata"]["namespace"] == namespace for each in truth.all("Secret"))
        counted = quota["status"].get("used", {}).get(COUNTED, "0")
        if int(counted) != count:
            yield f"the quota {name} counts {counted} Secrets, where there are {count}"


def _members(cluster: Cluster) -> Iterator[str]:
    """All members of etcd have the same content, as far as all have come, and each API server shows that of some version."""
    stores = {each.name: each.member.server.kv.store for each in cluster.etcd if each.member}
    revision = min(store.revision for store in stores.values())
    contents = {name: store.range(ALL, b"", revision).kvs for name, store in stores.items()}
    first = next(iter(contents))
    for name, content in contents.items():
        if content != contents[first]:
            yield f"{name} has another content than {first} at revision {revision}"
    newest = max(stores.values(), key=lambda store: store.revision)
    for server in [each for each in cluster.servers if not each.machine.is_lost]:
        if server.api is None:
            yield f"{server.name} does not serve"
            continue
        version = server.api.caches.version
        shown = sorted(server.api.caches.stored(), key=attrgetter("key"))
        if version < newest.compact_revision:
            yield f"{server.name} serves revision {version}, which is stale"
        elif shown != newest.range(OBJECTS, end_of_prefix(f"{PREFIX}/"), version).kvs:
            yield f"{server.name} does not serve what etcd has at revision {version}"
