"""Helpers for dumps of live clusters, above all the reconstruction of missing ReplicaSets.

A dump has only the kinds that its user has requested, and `kubectl get deployments,pods` lacks the ReplicaSets that link the
two. `infer_replica_sets` rebuilds them from the pods' owner references and `pod-template-hash` labels, so that the pods are
recognized as those of their Deployment, also in the middle of a rollout.
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import BY_RESOURCE
from kubeproof.conformance.systems.kubernetes.objects.fields import has_ended, owners
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.controllers.template_hash import template_hash

HASH = "pod-template-hash"
REVISION = "deployment.kubernetes.io/revision"


def is_finished(found: Found) -> bool:
    """Whether an object is a pod that has ended, and takes no capacity any more."""
    return found.kind.name == "Pod" and has_ended(found.value)


def find_controller_ref(value: Object) -> Ref | None:
    """Return the reference to an object's controlling owner, if it has one."""
    owner = _find_owner_reference(value)
    return Ref(owner["kind"], value["metadata"].get("namespace", ""), owner["name"]) if owner else None


def infer_replica_sets(objects: Sequence[Found]) -> Iterator[Found]:
    """Yield the ReplicaSets that a dump lacks between its Deployments and their pods. A set's name reveals its Deployment."""
    by_ref = {found.ref: found for found in objects}
    pods: dict[Ref, dict[str, list[Object]]] = {}
    for pod in (found.value for found in objects if found.kind.name == "Pod"):
        owner = find_controller_ref(pod)
        suffix = f"-{pod['metadata'].get('labels', {}).get(HASH)}"
        if owner and owner.kind == "ReplicaSet" and owner not in by_ref and owner.name.endswith(suffix):
            ref = Ref("Deployment", owner.namespace, owner.name.removesuffix(suffix))
            pods.setdefault(ref, {}).setdefault(owner.name, []).append(pod)
    for ref, by_set in pods.items():
        if deployment := by_ref.get(ref):
            # In the middle of a rollout, the set whose first pod is the youngest has the template of the Deployment.
            ordered = sorted(
                by_set.values(), key=lambda members: min(pod["metadata"].get("creationTimestamp", "") for pod in members)
            )
            latest = ordered[-1][0]["metadata"]["labels"][HASH]
            is_changed = not deployment.is_saved and latest != template_hash(deployment.value["spec"]["template"], None)
            # If the manifest has a new template, even the youngest set is an earlier one.
            for age, members in enumerate(reversed(ordered), 1 if is_changed else 0):
                yield Found(
                    BY_RESOURCE["replicasets"], _build_replica_set(deployment.value, members, age), deployment.origin, True
                )


def _find_owner_reference(value: Object) -> Object | None:
    return next((owner for owner in owners(value) if owner.get("controller")), None)


def _build_replica_set(deployment: Object, pods: Sequence[Object], age: int) -> Object:
    """Return the ReplicaSet of some pods. An `age` above 0 means an earlier template, of which only the hash is known."""
    metadata = deployment["metadata"]
    spec = deployment["spec"]
    first = pods[0]["metadata"]
    hashed = {HASH: first["labels"][HASH]}
    owner = _find_owner_reference(pods[0]) or {}
    pod_metadata = spec["template"]["metadata"] | {"labels": spec["template"]["metadata"].get("labels", {}) | hashed}
    if age:
        pod_metadata["annotations"] = pod_metadata.get("annotations", {}) | {"kubeproof.io/earlier-template": hashed[HASH]}
    latest = metadata.get("annotations", {}).get(REVISION, "")
    revision = max(1, (int(latest) if latest.isdecimal() else 2) - age)
    replicas = sum("deletionTimestamp" not in pod["metadata"] for pod in pods)
    selector = spec.get("selector", {})
    return {
        "apiVersion": "apps/v1",
        "kind": "ReplicaSet",
        "metadata": {
            "name": owner["name"],
            "namespace": metadata["namespace"],
            "uid": owner["uid"],
            **{name: first[name] for name in ("creationTimestamp", "resourceVersion") if name in first},
            "labels": pod_metadata["labels"],
            "annotations": {REVISION: str(revision)},
            "ownerReferences": [owner | {"kind": "Deployment", "name": metadata["name"], "uid": metadata.get("uid", "")}],
        },
        "spec": {
            "replicas": replicas,
            **{name: spec[name] for name in ("minReadySeconds",) if name in spec},
            "selector": selector | {"matchLabels": selector.get("matchLabels", {}) | hashed},
            "template": spec["template"] | {"metadata": pod_metadata},
        },
        "status": {"replicas": replicas},
    }
