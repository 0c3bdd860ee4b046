"""Prepares a user's objects for a sweep, and chooses what happens to each workload, as the search does."""

from collections.abc import Collection, Iterator, Sequence
from typing import Any

from kubeproof.conformance.sweep.given import Change
from kubeproof.conformance.systems.kubernetes.failover_model.checks.observer import update_template
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import CREATION, EVICTION, ROLLOUT, SCALING, Activity
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer, collect_values
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.conformance.systems.kubernetes.workload_reduction.owners import JOBS, UserWorkload, get_job_spec
from kubeproof.impl.cloud.provisioner import DRIVER, STANDARD
from kubeproof.impl.control_plane.manifests import SILENT
from kubeproof.impl.controllers.volume_binder import DEFAULT_CLASSES

SURROUNDINGS = (
    *("Namespace", "PriorityClass", "RuntimeClass", "StorageClass", "PersistentVolume", "ServiceAccount", "LimitRange"),
    *("ResourceQuota", "PersistentVolumeClaim", "Service", "PodDisruptionBudget", "Pod"),
)
"""The kinds that a sweep creates before the workloads, in this order. No controller of a sweep reads any other."""
STATIC = "kubernetes.io/no-provisioner"
USUAL_TOLERATION_S = 300


def prepare(value: Json, objects: Sequence[Json], words: Collection[str], toleration_s: float) -> Json:
    """Return an object as a user would create it, without the secrets that the `words` of invariants do not name."""
    metadata = {key: own for key, own in value["metadata"].items() if key in ("name", "namespace", "labels", "annotations")}
    written = {key: own for key, own in value.items() if key != "status"} | {"metadata": metadata}
    concealer = Concealer(lambda field: field[0] in words, known=collect_values(objects), shows_annotations=True)
    own: Json = concealer.conceal(written if "annotations" in words else _omit_annotations(written))
    spec = own.get("spec", {})
    match own["kind"]:
        case "Service" if spec.get("clusterIP") != "None":
            own["spec"] = {key: part for key, part in spec.items() if key not in ("clusterIP", "clusterIPs")}
        case "PersistentVolume" if "claimRef" in spec:
            spec["claimRef"] = {key: spec["claimRef"].get(key) for key in ("namespace", "name")}
        case "StorageClass":
            own["provisioner"] = STATIC if value["provisioner"] == STATIC else DRIVER
            if _is_default(value):
                own["metadata"]["annotations"] = STANDARD["metadata"]["annotations"]
        case "CronJob":
            spec.pop("timeZone", None)  # The clocks start shortly before it is due, in any zone.
    if toleration_s != USUAL_TOLERATION_S and own["kind"] != "DaemonSet" and (template := find_pod_template(own)):
        for taint in ({"key": key, "effect": "NoExecute"} for key in SILENT):
            if not fields.find_tolerations(template, taint):  # The user's API servers would add this.
                toleration = taint | {"operator": "Exists", "tolerationSeconds": round(toleration_s)}
                template["spec"]["tolerations"] = [*fields.items(template, "spec", "tolerations"), toleration]
    return own


def _omit_annotations(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: _omit_annotations(own) for key, own in value.items() if key != "annotations" or isinstance(own, str)}
    return [*map(_omit_annotations, value)] if isinstance(value, list) else value


def _is_default(storage_class: Json) -> bool:
    return any(fields.at(storage_class, "metadata", "annotations", key) == "true" for key in DEFAULT_CLASSES)


def list_surroundings(objects: Sequence[Json], owners: Sequence[UserWorkload]) -> list[Json]:
    """Return what exists before the workloads, with the namespaces, accounts and storage classes that the files only name."""
    own = [value for value in objects if value["kind"] in SURROUNDINGS and not (value["kind"] == "Pod" and fields.owners(value))]
    own = [value for value in own if not (value["kind"] == "PriorityClass" and fields.name(value).startswith("system-"))]
    known = {(value["kind"], fields.namespace(value), fields.name(value)) for value in own}
    for value in _list_named([*own], owners):
        if (key := (value["kind"], fields.namespace(value), fields.name(value))) not in known:
            known.add(key)
            own.append(value)
    return sorted(own, key=lambda value: SURROUNDINGS.index(value["kind"]))


def _list_named(objects: Sequence[Json], owners: Sequence[UserWorkload]) -> Iterator[Json]:
    for name in filter(None, map(fields.namespace, (*objects, *[owner.value for owner in owners]))):
        yield {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}
    claims = [value for value in objects if value["kind"] == "PersistentVolumeClaim"]
    for owner in owners:
        pod = get_job_spec(owner.value)["template"]["spec"]
        if account := pod.get("serviceAccountName"):
            yield {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": account, "namespace": owner.ref.namespace}}
        claims += fields.items(owner.value, "spec", "volumeClaimTemplates")
        claims += [volume["ephemeral"]["volumeClaimTemplate"] for volume in pod.get("volumes", ()) if "ephemeral" in volume]
    has_default = any(value["kind"] == "StorageClass" and _is_default(value) for value in objects)
    standard = STANDARD | {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass"}
    for claim in claims:
        if name := claim["spec"].get("storageClassName"):
            yield standard | {"metadata": {"name": name}}
        elif name is None and not has_default:
            yield standard | {"metadata": STANDARD["metadata"] | {"name": "assumed-default"}}


def list_changes(owner: UserWorkload, value: Json, activity: Activity) -> Iterator[tuple[str, Change]]:
    """Yield the changes of an activity with their names. `value` is the prepared workload."""
    budgets = owner.count_budgets(activity, owner.replicas)
    name = f"the {activity} of {owner.ref}"
    if activity == SCALING:
        for step in owner.scale_steps:
            sizes = (owner.replicas + step, owner.replicas)[: budgets["scalings"]]
            yield f"{name} to {sizes[0]}{' and back' if sizes[1:] else ''}", Change(activity, value, sizes=sizes)
    elif activity == EVICTION:
        yield f"the eviction of pods of {owner.ref}", Change(activity, value, evictions=budgets["deletions"])
    elif activity == CREATION:
        yield name, Change(activity, value)
    else:
        template = update_template(value["spec"]["template"]) if activity == ROLLOUT else None
        deletions = 1 if owner.ref.kind in JOBS else budgets["deletions"]
        if deletions:
            is_all = not template and owner.ref.kind not in JOBS
            name = f"the deletion of a pod of {owner.ref}" if is_all else f"{name} with the deletion of a pod"
        yield name, Change(activity, value, template, deletions=deletions)
