"""The liveness check of a cluster simulation: whether the cluster has converged after the faults have ended.

A simulation polls `find_convergence_problems` until it yields nothing, or until the time is up, which violates the property
`convergence`. In a converged cluster each component has one leader, nodes and pods are ready, workloads match their specs,
and the etcd members and the API servers' watch caches agree.
"""

from collections.abc import Container, Iterator
from operator import attrgetter

from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    condition,
    controller,
    has,
    has_ended,
    is_deleted,
    is_healthy,
    items,
    name,
    node_of,
    owners,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.rules.checker import describe
from kubeproof.conformance.systems.kubernetes.rules.placement import fits_node
from kubeproof.conformance.systems.kubernetes.rules.rule import CONVERGED, list_mismatches
from kubeproof.conformance.systems.kubernetes.simulation.safety import Safety, list_names
from kubeproof.impl.apiserver.storage.objects import PREFIX, end_of_prefix
from kubeproof.impl.control_plane.cluster import Cluster

CONVERGENCE = "convergence"
ALL = b"\0"
OBJECTS = f"{PREFIX}/".encode()
PROPAGATION_S = 0.2
"""The time in which a write reaches all members and watch caches, if there is no fault."""
Problem = Finding[str, object]
"""Its objects are names."""


def find_convergence_problems(safety: Safety, cluster: Cluster, rules: Container[str]) -> Iterator[Problem]:
    """Yield a finding for each way in which the cluster has not converged."""
    safety.catch_up()
    objects = safety.history.objects
    yield from _check_leaders(cluster)
    yield from _check_machines(objects, cluster)
    yield from _check_workloads(objects)
    for rule in safety.checker.rules:
        if CONVERGED in rule.kinds and rule.id in rules:
            for mismatch in list_mismatches(rule.holds(None, safety.history)):
                if not (rule.id == "quotas_show_the_usage" and _awaits_resync(mismatch.about, safety)):
                    yield _report(f"{describe(mismatch)} ({rule.id})", *list_names(mismatch))
    yield from _check_stores(cluster)
    yield from _check_progress(cluster, safety.find_revision(PROPAGATION_S))


def _awaits_resync(quota: Object | None, safety: Safety) -> bool:
    """A creation without a response stays counted until the quota's next resync, which comes after the run."""
    scope = f"/namespaces/{at(quota, 'metadata', 'namespace')}/"
    return any(request.method == "POST" and scope in request.path for request in safety.unknown)


def _report(message: str, *names: str) -> Problem:
    return Finding(CONVERGENCE, message, objects=names)


def _check_leaders(cluster: Cluster) -> Iterator[Problem]:
    for lease in {component.lease for component in cluster.components}:
        leaders = [component.name for component in cluster.components if component.lease == lease and component.leads]
        if len(leaders) != 1:
            yield _report(f"{lease} has {len(leaders)} leaders")


def _check_machines(objects: Objects, cluster: Cluster) -> Iterator[Problem]:
    """Check that each machine has a ready node and runs no deleted pod, and that no traffic goes to a lost machine."""
    for kubelet, machine in zip(cluster.kubelets, cluster.nodes, strict=True):
        node = objects.get("nodes", machine.name)
        if kubelet.machine.is_lost:
            for pod in objects.list_on_node("pods", machine.name):
                if has(pod, "Ready"):
                    yield _report(
                        f"the pod {name(pod)} is ready on {machine.name}, which has failed permanently", name(pod), machine.name
                    )
            continue
        own = [taint["key"] for taint in machine.taints]
        if not has(node, "Ready") or any(taint["key"] not in own for taint in items(node, "spec", "taints")):
            yield _report(f"the node {machine.name} is not ready", machine.name)
        for running in machine.running(kubelet.machine.now):
            if not objects.get_by_uid("pods", running.uid):
                yield _report(f"{machine.name} still runs the pod {running.name}, which was deleted", machine.name, running.name)
    lost = {server.address for server in cluster.servers if server.machine.is_lost}
    for subset in items(objects.get("endpoints", "kubernetes"), "subsets"):
        for address in items(subset, "addresses"):
            if address["ip"] in lost:
                yield _report(f"the Service kubernetes points to {address['ip']}, which has failed permanently", "kubernetes")


def _check_workloads(objects: Objects) -> Iterator[Problem]:
    """Check that pods are ready, deleted namespaces are empty, and the statuses of workloads are current.

    The rules allow pods that cannot start. Simulated users create none, but their pods can fill a cluster of few nodes.
    Only a DaemonSet's pod may be on a lost machine.
    """
    waiting = [pod for pod in objects.all("pods") if _lacks_room(pod, objects)]
    for pod in objects.all("pods"):
        is_daemon = any(owner["kind"] == "DaemonSet" for owner in owners(pod))
        if not (is_healthy(pod) or has_ended(pod) or is_daemon or pod in waiting):
            yield _report(f"the pod {name(pod)} is not ready", name(pod))
    for namespace in filter(is_deleted, objects.all("namespaces")):
        for value in objects.list_in_namespace(name(namespace)):
            yield _report(
                f"the {value['kind']} {name(value)} is in the namespace {name(namespace)}, which is deleted",
                name(value),
                name(namespace),
            )
    for workload in objects.all("deployments") + objects.all("statefulsets"):
        is_observed = at(workload, "status", "observedGeneration") == workload["metadata"]["generation"]
        available = at(workload, "status", "availableReplicas") or 0
        own = {uid(workload), *map(uid, objects.list_dependents(uid(workload), "replicasets"))}
        expected = workload["spec"]["replicas"]
        if any(controller(pod) in own for pod in waiting):
            expected = len([pod for pod in objects.all("pods") if controller(pod) in own and is_healthy(pod)])
        if not is_observed or available != expected:
            yield _report(f"the status of the {workload['kind']} {name(workload)} is old", name(workload))


def _lacks_room(pod: Object, objects: Objects) -> bool:
    """Whether the scheduler reports that the nodes are too full for a pod, and the rules agree that it fits none of them."""
    is_reported = not node_of(pod) and "Insufficient" in condition(pod, "PodScheduled").get("message", "")
    return is_reported and not any(fits_node(pod, node, objects) for node in objects.all("nodes"))


def _check_progress(cluster: Cluster, revision: int) -> Iterator[Problem]:
    """Check that each member and each watch cache has reached a revision. Equal contents at an old one do not show that."""
    reached = {process.name: process.member.server.kv.store.revision for process in cluster.etcd if process.member}
    reached |= {server.name: server.api.caches.version for server in cluster.servers if server.api}
    for process, its_revision in reached.items():
        if its_revision < revision:
            yield _report(f"{process} stays at revision {its_revision}, although {revision} is committed")


def _check_stores(cluster: Cluster) -> Iterator[Problem]:
    """Check that etcd's members agree at their common revision, and that each watch cache equals etcd at its own."""
    stores = {process.name: process.member.server.kv.store for process in cluster.etcd if process.member}
    revision = min(store.revision for store in stores.values())
    contents = {member: store.range(ALL, b"", revision).kvs for member, store in stores.items()}
    first = next(iter(contents))
    for member, content in contents.items():
        if content != contents[first]:
            yield _report(f"{member} has another content than {first} at revision {revision}")
    latest = max(stores.values(), key=lambda store: store.revision)
    for server in cluster.servers:
        if server.machine.is_lost:
            continue
        if server.api is None:
            yield _report(f"{server.name} does not serve")
            continue
        version = server.api.caches.version
        cached = sorted(server.api.caches.stored(), key=attrgetter("key"))
        if version > latest.revision:  # A member that has just restarted has not applied its log yet.
            yield _report(f"etcd is behind {server.name}, which serves revision {version}")
        elif version < latest.compact_revision:
            yield _report(f"{server.name} serves revision {version}, which is stale")
        elif cached != latest.range(OBJECTS, end_of_prefix(f"{PREFIX}/"), version).kvs:
            yield _report(f"{server.name} does not serve what etcd has at revision {version}")
