"""Says who has made a write that a watch has delivered: the test, or the component whose job it is.

Some jobs are shared. A pod on a tainted node may be deleted by its owner or by an eviction, and is rightly deleted if either may.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress

from kubeproof.conformance.conform.cluster.trace.completion import MANAGED_BY
from kubeproof.conformance.conform.cluster.trace.periods import SKEW_S
from kubeproof.conformance.conform.cluster.trace.trace import Change, Sent
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    condition,
    controller,
    finalizers,
    has_ended,
    is_deleted,
    items,
    labels,
    name,
    namespace,
    node_of,
    owners,
    taints,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Unrecorded, iter_version_chain, make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import (
    BINDS,
    CREATES,
    DELETES,
    KUBELET,
    REMOVES,
    SCHEDULER,
    UPDATES,
    WORKLOADS,
    Write,
)
from kubeproof.conformance.systems.kubernetes.rules.ownership import COLLECTOR, FOREGROUND, NAMESPACES, ORPHAN
from kubeproof.impl.controllers.volume_plugins import PROVISIONED_BY

CLUSTER = "the cluster"
"""The actor of a write that is the job of no component with rules."""
UNKNOWN = "a component"
"""The actor of a deletion for which an object of an unwatched kind may be the reason."""
NODES = "node-controller"
POD_COLLECTOR = "pod-garbage-collector"
BINDER = "persistent-volume-binder"
ENDPOINTS = "endpoint-controller"
DISRUPTIONS = "disruption-controller"
OF_WORKLOAD = {kind: actor for actor, kind in WORKLOADS.items()}
OF_DEPENDENTS = {
    ("ReplicaSet", "pods"): OF_WORKLOAD["replicasets"],
    ("ReplicationController", "pods"): OF_WORKLOAD["replicationcontrollers"],
    ("Deployment", "replicasets"): OF_WORKLOAD["deployments"],
    ("StatefulSet", "pods"): OF_WORKLOAD["statefulsets"],
    ("StatefulSet", "controllerrevisions"): OF_WORKLOAD["statefulsets"],
    ("StatefulSet", "persistentvolumeclaims"): OF_WORKLOAD["statefulsets"],
    ("DaemonSet", "pods"): OF_WORKLOAD["daemonsets"],
    ("DaemonSet", "controllerrevisions"): OF_WORKLOAD["daemonsets"],
    ("Job", "pods"): OF_WORKLOAD["jobs"],
    ("CronJob", "jobs"): OF_WORKLOAD["cronjobs"],
    ("Service", "endpointslices"): "endpointslice-controller",
    ("Endpoints", "endpointslices"): "endpointslicemirroring-controller",
    ("Pod", "persistentvolumeclaims"): "ephemeral-volume-controller",
}
"""By the kinds of an owner and of its dependent. Any other pair comes from an extension, such as a PDB for each Deployment."""
OF_MANAGER = {f"{actor}.k8s.io": actor for (_, kind), actor in OF_DEPENDENTS.items() if kind == "endpointslices"}
OF_FURNITURE = {
    ("serviceaccounts", "default"): "service-account-controller",
    ("configmaps", "kube-root-ca.crt"): "root-ca-cert-publisher",
}
"""The objects that each namespace gets."""
OF_DISRUPTION = {"PreemptionByScheduler": SCHEDULER, "DeletionByTaintManager": NODES, "DeletionByPodGC": POD_COLLECTOR}
OF_FINALIZER = {
    FOREGROUND: COLLECTOR,
    ORPHAN: COLLECTOR,
    "batch.kubernetes.io/job-tracking": "job-controller",
    "kubernetes.io/pvc-protection": "pvc-protection-controller",
    "kubernetes.io/pv-protection": "pv-protection-controller",
}


class OwnRequests:
    """The requests of the test in one period."""

    def __init__(self, requests: Sequence[Sent]) -> None:
        self._requests = requests
        self._hit: dict[Sent, str] = {}
        """The uid of the object that each request has changed."""

    def find_cause(self, change: Change, write: Write) -> Sent | None:
        """Return the request that has made a write, or may have. Writes must be passed in their order."""
        candidates = [
            sent
            for sent in self._requests
            if sent.kind == change.kind and sent.key in (change.key, (change.key[0], "")) and sent.began <= change.time
        ]
        for sent in candidates:
            if self._may_cause(sent, change, write):
                self._hit[sent] = uid(write.value)
                return sent
        return None

    def _may_cause(self, sent: Sent, change: Change, write: Write) -> bool:
        if sent.key[1] and self._hit.get(sent, uid(write.value)) != uid(write.value):
            return False
        is_near = change.time <= sent.ended + SKEW_S
        if write.change == DELETES:
            return sent.deletes
        if write.change == REMOVES:  # The response to a removal of the last finalizer has the version before.
            return not sent.creates and (sent not in self._hit or not finalizers(write.old))
        if sent.subresource == "binding":
            return write.change == BINDS
        if sent.version and change.version:
            return sent.version == change.version
        if sent.deletes:
            return write.change == UPDATES and is_deleted(write.old) and sent not in self._hit
        if sent.creates:
            return write.creates
        return sent not in self._hit or is_near or not sent.is_acknowledged


def list_actors(write: Write, history: History) -> list[str]:
    """Return the components whose job a write may be, the likeliest first. The history ends before that write."""
    if write.change == BINDS:
        return [SCHEDULER]
    if write.change == CREATES:
        with suppress(Unrecorded):
            return [_find_creator(write.kind, write.value, history)]
        return [CLUSTER]
    if write.change == DELETES:
        with suppress(Unrecorded):
            return [*dict.fromkeys(_list_deleters(write, history))] or [CLUSTER]
        return [UNKNOWN]
    return [_find_updater(write, history)]


def is_foreign(kind: str, value: Object, history: History) -> bool:
    """Whether something that the reference does not model has created an object, or controls it."""
    if any(owner.get("controller") and _is_custom(owner) for owner in owners(value)):
        return True
    versions = iter_version_chain(history.store.latest[kind].get(make_object_key(value)))
    return any(each.write.creates and each.write.actor == CLUSTER and uid(each.write.value) == uid(value) for each in versions)


def list_claiming_sets(claim: Object, history: History) -> list[Object]:
    """Return the recent StatefulSets that give one of their claims the name of this one."""
    prefix = name(claim).rpartition("-")[0]
    return [
        owner
        for state in history.iter_recent_states("statefulsets")
        for owner in state.all("statefulsets", namespace(claim))
        if any(f"{name(template)}-{name(owner)}" == prefix for template in items(owner, "spec", "volumeClaimTemplates"))
    ]


def _is_custom(owner: Object) -> bool:
    """Whether a reference is to a custom resource, whose kind may have the name of a built-in one, as Volcano's Job has."""
    return "." in owner.get("apiVersion", "").rpartition("/")[0]


def _find_creator(kind: str, value: Object, history: History) -> str:
    actor = OF_FURNITURE.get((kind, name(value))) or _find_owning_actor(kind, value)
    if actor != CLUSTER or controller(value):
        return actor
    if kind == "endpoints":  # Their label is new in Kubernetes 1.33.
        services = (state.get("services", name(value), namespace(value)) for state in history.iter_recent_states("services"))
        return ENDPOINTS if any(services) else CLUSTER
    if kind == "persistentvolumeclaims" and list_claiming_sets(value, history):
        return OF_WORKLOAD["statefulsets"]
    return CLUSTER


def _find_owning_actor(kind: str, value: Object | None) -> str:
    if kind == "endpointslices" and MANAGED_BY in labels(value):
        return OF_MANAGER.get(labels(value)[MANAGED_BY], CLUSTER)
    for owner in owners(value):
        if owner.get("controller") and not _is_custom(owner):
            return OF_DEPENDENTS.get((owner["kind"], kind), CLUSTER)
    if kind == "endpoints" and labels(value).get("endpoints.kubernetes.io/managed-by") == ENDPOINTS:
        return ENDPOINTS
    return CLUSTER


def _list_deleters(write: Write, history: History) -> Iterator[str]:
    value = write.old or {}
    history.store.require("namespaces")
    if history.is_in_terminating_namespace(value):
        yield NAMESPACES
        return
    if actor := OF_DISRUPTION.get(condition(value, "DisruptionTarget").get("reason", "")):
        yield actor
    if owners(value) and all(is_deleted(history.objects.find_owner(value, owner)) for owner in owners(value)):
        yield COLLECTOR
        if not _may_be_scaled_down(value, history):
            return
    versions = history.list_cached_versions(write.kind, uid(value))
    if write.kind == "jobs" and at(value, "spec", "ttlSecondsAfterFinished") is not None:
        yield "ttl-after-finished-controller"
    if write.kind != "persistentvolumeclaims":
        managed = [version for version in reversed(versions) if controller(version) or write.kind == "endpointslices"]
        yield from (_find_owning_actor(write.kind, version) for version in managed)
    if write.kind == "pods":
        yield from _list_evictors(value, history)
    elif write.kind == "endpoints":
        yield ENDPOINTS
    elif write.kind == "persistentvolumes" and not _has_driver(value):
        yield BINDER
    if is_foreign(write.kind, value, history):
        yield CLUSTER
    if write.kind in ("pods", "persistentvolumeclaims", "configmaps", "services", *OF_WORKLOAD):
        yield COLLECTOR


def _has_driver(volume: Object) -> bool:
    return bool(at(volume, "spec", "csi") or at(volume, "metadata", "annotations", PROVISIONED_BY))


def _may_be_scaled_down(value: Object, history: History) -> bool:
    """Whether the controller of a deleted owner may still have had work, since that had changed shortly before."""
    writes = [write for kind in OF_WORKLOAD for write in history.list_known_writes(kind) if write.change == UPDATES]
    return any(uid(write.value) == controller(value) and not is_deleted(write.new) for write in writes)


def _list_evictors(pod: Object, history: History) -> Iterator[str]:
    """Yield those that may have deleted a pod without the condition that Kubernetes sets before."""
    if has_ended(pod):
        yield POD_COLLECTOR
    if not node_of(pod):
        return
    nodes = [state.get("nodes", node_of(pod), "") for state in history.iter_recent_states("nodes")]
    if not all(nodes):
        yield POD_COLLECTOR
    if any(taints(node, "NoExecute") for node in nodes):
        yield NODES
    priority = pod["spec"].get("priority", 0)
    if any(other["spec"].get("priority", 0) > priority for other in history.objects.list_unbound_pods()):
        yield SCHEDULER


def _find_updater(write: Write, history: History) -> str:
    old = write.old or {}
    for finalizer in finalizers(old):
        if finalizer in OF_FINALIZER and finalizer not in finalizers(write.new):
            return OF_FINALIZER[finalizer]
    if write.kind == "namespaces":
        return NAMESPACES if is_deleted(old) else CLUSTER
    if write.new is None:
        return CLUSTER
    if owners(old) != owners(write.new):
        return _find_adopter(write, history)
    if write.kind in OF_WORKLOAD:
        if old["spec"] == write.new["spec"] and old["status"] != write.new["status"]:
            return OF_WORKLOAD[write.kind]
        return _find_owning_actor(write.kind, old)
    match write.kind:
        case "pods":
            return _find_pod_updater(old, write.new)
        case "nodes":
            return NODES if old["spec"] != write.new["spec"] else CLUSTER
        case "persistentvolumes" | "persistentvolumeclaims":
            return BINDER
        case "poddisruptionbudgets":
            evicted = {*(at(write.new, "status", "disruptedPods") or ())} - {*(at(old, "status", "disruptedPods") or ())}
            return CLUSTER if evicted else DISRUPTIONS
    return _find_owning_actor(write.kind, old)


def _find_pod_updater(old: Object, new: Object) -> str:
    before, after = condition(old, "DisruptionTarget"), condition(new, "DisruptionTarget")
    if (before.get("status"), after.get("status")) == ("True", "False"):
        return DISRUPTIONS
    if after.get("reason") in OF_DISRUPTION and after["reason"] != before.get("reason"):
        return OF_DISRUPTION[after["reason"]]
    return KUBELET if node_of(old) else CLUSTER


def _find_adopter(write: Write, history: History) -> str:
    """Return who has changed the owners of an object."""
    gained = [owner for owner in owners(write.new) if all(owner["uid"] != former["uid"] for former in owners(write.old))]
    lost = [owner for owner in owners(write.old) if owner not in owners(write.new)]
    try:
        if not gained and all(is_deleted(history.objects.find_owner(write.value, owner)) for owner in lost):
            return COLLECTOR
    except Unrecorded:
        return CLUSTER
    if write.kind == "persistentvolumeclaims":
        return OF_WORKLOAD["statefulsets"]
    if controller(write.old) == controller(write.new):
        return CLUSTER if gained else COLLECTOR
    return _find_owning_actor(write.kind, write.new if gained else write.old)
