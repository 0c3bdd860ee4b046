"""Rules about which fields of an object each built-in component may change.

RBAC grants a whole object or its whole status, although the fields belong to several parties. The scheduler, for example, may
add a condition to a pod, whose phase only the kubelet knows. `WRITABLE` has each component's share.
"""

import re
from collections.abc import Iterator
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, finalizers, items, labels, name, namespace
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, SCHEDULER, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.rules.replicas import REPLICA_CONTROLLERS
from kubeproof.conformance.systems.kubernetes.rules.rule import BODIES, CONFORM, Check, expect, on
from kubeproof.conformance.systems.kubernetes.rules.volumes import CLAIMS, VOLUMES

OWNERS = "metadata.ownerReferences"
FINALIZERS = "metadata.finalizers"
ANNOTATIONS = "metadata.annotations"
LABELS = "metadata.labels"
STATUS = "status"
DISRUPTION = "status.conditions.DisruptionTarget"
ROLLBACK = "deprecated.deployment.rollback.to"
SCALABLE = ("deployments", "replicasets", "statefulsets", "replicationcontrollers")
KINDS = (*SCALABLE, "daemonsets", "jobs", "cronjobs", "pods", "nodes", "services", "poddisruptionbudgets", CLAIMS, VOLUMES)
WRITABLE: dict[str, dict[str, tuple[str, ...]]] = {
    SCHEDULER: {
        "pods": (
            "spec.nodeName",
            "status.conditions.PodScheduled",
            DISRUPTION,
            "status.nominatedNodeName",
            "status.extendedResourceClaimStatus",
            "status.nodeAllocatableResourceClaimStatuses",
            f"{LABELS}.topology.kubernetes.io/zone",  # Admission copies these two from the node at a binding.
            f"{LABELS}.topology.kubernetes.io/region",
        ),
        CLAIMS: (ANNOTATIONS,),
        VOLUMES: (ANNOTATIONS, "spec.claimRef"),
    },
    "attachdetach-controller": {"nodes": ("status.volumesAttached",)},
    "cronjob-controller": {"cronjobs": (STATUS,)},
    "daemon-set-controller": {"daemonsets": (STATUS,), "pods": (OWNERS, f"{LABELS}.controller-revision-hash")},
    "deployment-controller": {
        "deployments": (STATUS, ANNOTATIONS),
        "replicasets": (OWNERS, ANNOTATIONS, "spec.replicas", "spec.minReadySeconds"),
    },
    "disruption-controller": {"poddisruptionbudgets": (STATUS,), "pods": (DISRUPTION,)},
    "endpoint-controller": {},
    "endpointslice-controller": {},
    "endpointslicemirroring-controller": {},
    "ephemeral-volume-controller": {},
    "generic-garbage-collector": dict.fromkeys(KINDS, (OWNERS, FINALIZERS)),
    "horizontal-pod-autoscaler": dict.fromkeys(SCALABLE, ("spec.replicas",)),
    "job-controller": {"jobs": (STATUS,), "pods": (OWNERS, FINALIZERS)},
    "node-controller": {
        "nodes": (LABELS, "spec.taints", "spec.podCIDR", "spec.podCIDRs", "status.conditions"),
        "pods": ("status.conditions.Ready", DISRUPTION),
    },
    "persistent-volume-binder": {
        CLAIMS: (STATUS, ANNOTATIONS, "spec.volumeName", "spec.storageClassName"),
        VOLUMES: (STATUS, ANNOTATIONS, FINALIZERS, "spec.claimRef"),
    },
    "pod-garbage-collector": {"pods": ("status.phase", "status.observedGeneration", DISRUPTION)},
    "pv-protection-controller": {VOLUMES: (FINALIZERS,)},
    "pvc-protection-controller": {CLAIMS: (FINALIZERS, "status.conditions")},
    "replicaset-controller": {"replicasets": (STATUS,), "pods": (OWNERS,)},
    "replication-controller": {"replicationcontrollers": (STATUS,), "pods": (OWNERS,)},
    "resource-claim-controller": {"pods": ("status.resourceClaimStatuses",)},
    "resourcequota-controller": {},
    "statefulset-controller": {"statefulsets": (STATUS,), "pods": (OWNERS, LABELS), CLAIMS: (OWNERS,)},
    "ttl-after-finished-controller": {},
}
"""For each component and kind, the fields that it may change, with all that they contain."""
OF_THE_SERVER = ("metadata.resourceVersion", "metadata.generation", "metadata.managedFields")
OWN_DOMAIN = re.compile(r"(^|\.)(kubernetes|k8s)\.io/")
MUTATORS = ("mutatingwebhookconfigurations", "mutatingadmissionpolicies")


def _list_changes(path: str, old: Any, new: Any) -> Iterator[tuple[str, Any]]:
    """Yield the path and the new value of each changed field. A path ends in a dot, and names a condition by its type."""
    if old == new:
        return
    if path == "status.conditions.":
        old, new = ({condition["type"]: condition for condition in conditions or ()} for conditions in (old, new))
    if isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for before, after in zip(old, new, strict=True):
            yield from _list_changes(path, before, after)
    elif isinstance(old, dict | None) and isinstance(new, dict | None):
        old = old or {}
        new = new or {}
        for key in old | new:
            if f"{path}{key}" not in OF_THE_SERVER:
                yield from _list_changes(f"{path}{key}.", old.get(key), new.get(key))
    else:
        yield path, new


@on(*KINDS, by=WRITABLE, when=(UPDATES, BINDS), reads=MUTATORS, needs=BODIES, source="concepts/architecture/controller/#design")
def only_own_fields_are_written(write: Write, history: History) -> Check:
    """A controller or the scheduler changes only the fields that it is responsible for, unless admission mutates its writes.
    Otherwise it overwrites what a user has specified, or what a kubelet has reported."""
    if write.request.method == "DELETE":
        return None  # The API server chooses the fields that a repeated deletion changes.
    allowed = WRITABLE[write.actor].get(write.kind, ())
    if _is_rollback(write):
        allowed += ("spec.template",)
    prefixes = tuple(f"{path}." for path in allowed)
    changes = [(path, new) for path, new in _list_changes("", write.old, write.new) if not path.startswith(prefixes)]
    if write.request.method == "PUT":
        # A client that is older than the object drops the fields that it does not know.
        changes = [(path, new) for path, new in changes if new is not None]
    if changes and any(history.objects.all(kind) for kind in MUTATORS):
        return None
    foreign = dict.fromkeys(".".join(path.split(".")[:3]).rstrip(".") for path, _ in changes)
    return expect(not foreign, "changes only of the fields that it is responsible for", f"changes of {', '.join(foreign)}")


def _is_rollback(write: Write) -> bool:
    """Whether a write fulfils a user's request for the template and the annotations of an earlier revision."""
    if (write.actor, write.kind) != ("deployment-controller", "deployments"):
        return False
    return bool(at(write.old, "metadata", "annotations", ROLLBACK)) and not at(write.new, "metadata", "annotations", ROLLBACK)


def _list_foreign_entries(value: Object | None) -> set[str]:
    """Return the entries of an object whose keys have the domain of another project."""
    keys = {
        "annotation": at(value, "metadata", "annotations") or (),
        "label": labels(value),
        "finalizer": finalizers(value),
        "taint": [taint["key"] for taint in items(value, "spec", "taints")],
        "condition": [condition["type"] for condition in items(value, "status", "conditions")],
    }
    return {f"the {sort} {key}" for sort in keys for key in keys[sort] if "/" in key and not OWN_DOMAIN.search(key)}


@on(*KINDS, by=WRITABLE, when=UPDATES, reads=MUTATORS, needs=CONFORM, source="concepts/architecture/controller/#design")
def foreign_entries_stay(write: Write, history: History) -> Check:
    """A controller or the scheduler keeps the conditions, labels, annotations, finalizers and taints of other projects that it
    has observed. Otherwise it undoes the work of another controller."""
    # The status of a StatefulSet is built anew in each sync, and has no conditions (updateStatefulSet).
    if write.kind == "statefulsets" or not (entries := _list_foreign_entries(write.old)):
        return None
    if any(history.objects.all(kind) for kind in MUTATORS):
        return None
    lost = entries - _list_foreign_entries(write.value)
    if _is_rollback(write):
        lost -= _list_foreign_entries({"metadata": {"annotations": at(write.old, "metadata", "annotations")}})
    # An update proves which version was observed. But after a conflict, updateReplicaSetStatus sends the same status again.
    if write.request.method != "PUT" or write.actor in REPLICA_CONTROLLERS:
        for state in history.iter_recent_states(write.kind):
            cached = state.get(write.kind, name(write.value), namespace(write.value))
            if cached and cached is not write.new:
                lost &= _list_foreign_entries(cached)
    return expect(not lost, f"to keep {', '.join(sorted(lost))}", "its removal")
