"""Applies a manifest to the part of a saved cluster that its controllers and admission read."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.inputs import admission
from kubeproof.conformance.systems.kubernetes.inputs.decoding import Found, template_of
from kubeproof.conformance.systems.kubernetes.inputs.dumps import controller_of, is_finished, missing_replica_sets
from kubeproof.conformance.systems.kubernetes.inputs.files import BY_RESOURCE
from kubeproof.conformance.systems.kubernetes.inputs.replicas import replicas_of, scaled
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.registry.daemon_set import TEMPLATE_GENERATION
from kubeproof.impl.apiserver.strategy import Object

SETTINGS = ("Namespace", "ServiceAccount", "LimitRange", "ResourceQuota", "PriorityClass", "RuntimeClass", "StorageClass")
CLAIM = "PersistentVolumeClaim"
VOLUME = "PersistentVolume"
OF_SERVER = ("uid", "resourceVersion", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "ownerReferences")


class Change(NamedTuple):
    """A manifest, by what happens to its objects, and its cluster."""

    workloads: list[Found]
    """Pods, and the objects that create pods."""
    volumes: list[Found]
    """The claims and volumes that are created."""
    stored: list[Found]
    """What the API server holds before. Storing a large cluster would take long, and most of it does not change."""
    others: list[Found]
    """What only the scheduler reads."""


def change_of(cluster: Sequence[Found], manifest: Sequence[Found]) -> Change:
    """Sort the objects. Those of the manifest replace those of the cluster, but a claim that exists keeps its volume."""
    present = {each.ref: each for each in cluster if not is_finished(each)}
    present |= {each.ref: each for each in missing_replica_sets([*present.values()])}
    workloads = [_as_written(each) for each in scaled(manifest, _replicas([*present.values()])) if template_of(each.value)]
    workloads = [_succeeding(each, present) for each in {each.ref: each for each in workloads}.values()]
    present |= {each.ref: each for each in missing_replica_sets([*present.values(), *workloads])}
    volumes = []
    for each in manifest:
        if each.kind.name in (CLAIM, VOLUME) and not each.is_saved:
            volumes += [each] * (each.ref not in present)
        elif not template_of(each.value) and (each.kind.name != CLAIM or each.ref not in present):
            present[each.ref] = each
    own = {each.ref for each in workloads}
    present = {ref: each for ref, each in present.items() if ref not in own}
    own |= {ref for ref, each in present.items() if ref.kind == "ReplicaSet" and controller_of(each.value) in own}
    namespaces = {"", *[each.ref.namespace for each in (*workloads, *volumes)]}
    with_quota = {ref.namespace for ref in present if ref.kind == "ResourceQuota"}
    has_daemons = any(each.kind.name == "DaemonSet" for each in workloads)

    def is_stored(found: Found) -> bool:
        kind, namespace, name = found.ref
        if kind == VOLUME:
            return found.value["spec"].get("claimRef", {}).get("namespace", "") in namespaces
        if kind in ("Namespace", "Node"):
            return name in namespaces if kind == "Namespace" else has_daemons
        is_read = kind in (*SETTINGS, CLAIM) or (kind == "Pod" and namespace in with_quota)
        return namespace in namespaces and (is_read or controller_of(found.value) in own)

    stored = {ref: each for ref, each in present.items() if is_stored(each)}
    return Change(workloads, volumes, [*stored.values()], [each for ref, each in present.items() if ref not in stored])


def prepare(server: Alone, change: Change) -> None:
    """Store what the cluster has."""
    for each in (*change.workloads, *change.volumes):
        admission.prepare_namespace(server, each.value)
    for each in change.stored:
        admission.store(server, each)


def apply(server: Alone, found: Found) -> None:
    """Create an object, or replace the workload whose uid it has. Raises InvalidInput if the server rejects it."""
    uid = found.value["metadata"].get("uid")
    response = admission.create(server, found.kind, found.value, is_dry=bool(uid))
    if response.code >= 300:
        raise admission.rejection(found, response)
    if uid:
        # Pods of a DaemonSet count as updated if they have the generation in this annotation.
        annotations = response.body["metadata"].get("annotations", {}) | {TEMPLATE_GENERATION: "0"}
        metadata = response.body["metadata"] | {"uid": uid, "annotations": annotations}
        status = response.body["status"] | found.value.get("status", {}) | {"observedGeneration": 0}
        admission.store(server, found._replace(value=response.body | {"metadata": metadata, "status": status}))


def _replicas(cluster: Sequence[Found]) -> dict[Ref, int]:
    """A dump may have the ReplicaSets of a Deployment, but not the Deployment."""
    of_sets: Counter[Ref] = Counter()
    for each in cluster:
        if each.kind.name == "ReplicaSet" and (owner := controller_of(each.value)):
            of_sets[owner] += each.value["spec"]["replicas"]
    return dict(of_sets) | replicas_of(cluster)


def _as_written(found: Found) -> Found:
    """A workload without what a server has set. A CronJob stands for one of its Jobs, which has as much time as it needs."""
    metadata = {name: each for name, each in found.value["metadata"].items() if name not in OF_SERVER}
    kind = found.kind
    spec = found.value["spec"]
    if kind.name == "CronJob":
        kind = BY_RESOURCE["jobs"]
        spec = spec["jobTemplate"]["spec"]
    if kind.name == "Job":
        spec = {name: each for name, each in spec.items() if name != "activeDeadlineSeconds"}
        spec |= {"manualSelector": True} if "selector" in spec else {}
    return Found(kind, {"apiVersion": kind.api_version, "kind": kind.name, "metadata": metadata, "spec": spec}, found.origin)


def _succeeding(workload: Found, cluster: Mapping[Ref, Found]) -> Found:
    """A workload with the uid and status of its earlier version, which the cluster has or its objects name as their owner."""
    if "replicas" not in workload.value["spec"] and workload.kind.name != "DaemonSet":
        return workload
    earlier: Object = cluster[workload.ref].value if workload.ref in cluster else {"metadata": {}}
    owned = (each.value["metadata"] for each in cluster.values() if controller_of(each.value) == workload.ref)
    named = (owner["uid"] for each in owned for owner in each["ownerReferences"] if owner.get("controller"))
    uid = next(named, None) or earlier["metadata"].get("uid") or "-".join(workload.ref)
    metadata = workload.value["metadata"] | {"uid": uid}
    return workload._replace(value=workload.value | {"metadata": metadata, "status": earlier.get("status", {})})
