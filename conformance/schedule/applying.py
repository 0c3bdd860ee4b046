"""Applies a manifest on top of a cluster dump in an in-process API server, for `kubeproof schedule`.

Loading a large dump into the server would be slow, and most of it is read only by the scheduler. So `plan_change` selects the
part that admission and the manifest's controllers need, such as quotas, classes and the workloads' own pods, and `prepare`
stores just that. A workload that already exists in the cluster keeps its UID, so that `apply` starts a rollout of its pods
instead of a second installation.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.inputs.applying import admission
from kubeproof.conformance.systems.kubernetes.inputs.applying.dumps import find_controller_ref, infer_replica_sets, is_finished
from kubeproof.conformance.systems.kubernetes.inputs.applying.replicas import collect_replicas, resolve_replicas
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found, find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import BY_RESOURCE
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.registry.daemon_set import TEMPLATE_GENERATION
from kubeproof.impl.apiserver.strategy import Object

ADMISSION_KINDS = ("Namespace", "ServiceAccount", "LimitRange", "ResourceQuota", "PriorityClass", "RuntimeClass", "StorageClass")
CLAIM = "PersistentVolumeClaim"
VOLUME = "PersistentVolume"
SERVER_METADATA = (
    "uid",
    "resourceVersion",
    "creationTimestamp",
    "deletionTimestamp",
    "deletionGracePeriodSeconds",
    "ownerReferences",
)


class Change(NamedTuple):
    """The objects of a manifest and of its cluster, sorted by what is done with them."""

    workloads: list[Found]
    """Pods, and the objects that create pods."""
    volumes: list[Found]
    """The claims and volumes that are created."""
    stored: list[Found]
    """What the API server holds before. Storing a large cluster would take long, and most of it does not change."""
    others: list[Found]
    """What only the scheduler reads."""


def plan_change(cluster: Sequence[Found], manifest: Sequence[Found]) -> Change:
    """Sort the objects. Those of the manifest replace those of the cluster, but a claim that exists keeps its volume."""
    present = {entry.ref: entry for entry in cluster if not is_finished(entry)}
    present |= {entry.ref: entry for entry in infer_replica_sets([*present.values()])}
    workloads = [
        _strip_server_fields(entry)
        for entry in resolve_replicas(manifest, _count_replicas([*present.values()]))
        if find_pod_template(entry.value)
    ]
    workloads = [_inherit_identity(entry, present) for entry in {entry.ref: entry for entry in workloads}.values()]
    present |= {entry.ref: entry for entry in infer_replica_sets([*present.values(), *workloads])}
    volumes = []
    for entry in manifest:
        if entry.kind.name in (CLAIM, VOLUME) and not entry.is_saved:
            if entry.ref not in present:
                volumes.append(entry)
        elif not find_pod_template(entry.value) and (entry.kind.name != CLAIM or entry.ref not in present):
            present[entry.ref] = entry
    own = {entry.ref for entry in workloads}
    present = {ref: entry for ref, entry in present.items() if ref not in own}
    own |= {ref for ref, entry in present.items() if ref.kind == "ReplicaSet" and find_controller_ref(entry.value) in own}
    namespaces = {"", *[entry.ref.namespace for entry in (*workloads, *volumes)]}
    with_quota = {ref.namespace for ref in present if ref.kind == "ResourceQuota"}
    has_daemons = any(entry.kind.name == "DaemonSet" for entry in workloads)

    def is_stored(found: Found) -> bool:
        kind, namespace, name = found.ref
        if kind == VOLUME:
            return found.value["spec"].get("claimRef", {}).get("namespace", "") in namespaces
        if kind in ("Namespace", "Node"):
            return name in namespaces if kind == "Namespace" else has_daemons
        is_read = kind in (*ADMISSION_KINDS, CLAIM) or (kind == "Pod" and namespace in with_quota)
        return namespace in namespaces and (is_read or find_controller_ref(found.value) in own)

    stored = {ref: entry for ref, entry in present.items() if is_stored(entry)}
    return Change(workloads, volumes, [*stored.values()], [entry for ref, entry in present.items() if ref not in stored])


def prepare(server: Alone, change: Change) -> None:
    """Store what the cluster has."""
    for found in (*change.workloads, *change.volumes):
        admission.prepare_namespace(server, found.value)
    for found in change.stored:
        admission.store(server, found)


def apply(server: Alone, found: Found) -> None:
    """Create an object, or replace the workload whose uid it has. Raises InvalidInput if the server rejects it."""
    uid = found.value["metadata"].get("uid")
    response = admission.create(server, found.kind, found.value, is_dry=bool(uid))
    if response.code >= 300:
        raise admission.make_rejection_error(found, response)
    if uid:
        # Pods of a DaemonSet count as updated if they have the generation in this annotation.
        annotations = response.body["metadata"].get("annotations", {}) | {TEMPLATE_GENERATION: "0"}
        metadata = response.body["metadata"] | {"uid": uid, "annotations": annotations}
        status = response.body["status"] | found.value.get("status", {}) | {"observedGeneration": 0}
        admission.store(server, found._replace(value=response.body | {"metadata": metadata, "status": status}))


def _count_replicas(cluster: Sequence[Found]) -> dict[Ref, int]:
    """Return the replicas of each workload. A dump may lack a Deployment, and then those of its ReplicaSets are summed."""
    of_sets: Counter[Ref] = Counter()
    for found in cluster:
        if found.kind.name == "ReplicaSet" and (owner := find_controller_ref(found.value)):
            of_sets[owner] += found.value["spec"]["replicas"]
    return dict(of_sets) | collect_replicas(cluster)


def _strip_server_fields(found: Found) -> Found:
    """Remove from a workload what a server has set. A CronJob becomes one of its Jobs, and a Job loses its deadline."""
    metadata = {name: content for name, content in found.value["metadata"].items() if name not in SERVER_METADATA}
    kind = found.kind
    spec = found.value["spec"]
    if kind.name == "CronJob":
        kind = BY_RESOURCE["jobs"]
        spec = spec["jobTemplate"]["spec"]
    if kind.name == "Job":
        spec = {name: content for name, content in spec.items() if name != "activeDeadlineSeconds"}
        if "selector" in spec:
            spec["manualSelector"] = True
    return Found(kind, {"apiVersion": kind.api_version, "kind": kind.name, "metadata": metadata, "spec": spec}, found.origin)


def _inherit_identity(workload: Found, cluster: Mapping[Ref, Found]) -> Found:
    """Give a workload the UID and status of its earlier version, which is in the dump or in its dependents' references."""
    if "replicas" not in workload.value["spec"] and workload.kind.name != "DaemonSet":
        return workload
    earlier: Object = cluster[workload.ref].value if workload.ref in cluster else {"metadata": {}}
    owned = (found.value["metadata"] for found in cluster.values() if find_controller_ref(found.value) == workload.ref)
    named = (owner["uid"] for dependent in owned for owner in dependent["ownerReferences"] if owner.get("controller"))
    uid = next(named, None) or earlier["metadata"].get("uid") or "-".join(workload.ref)
    metadata = workload.value["metadata"] | {"uid": uid}
    return workload._replace(value=workload.value | {"metadata": metadata, "status": earlier.get("status", {})})
