"""Finds the changes that let pods overlap which the user has kept apart.

No container runs in the search, so it cannot notice that two databases write to one volume, that a new pod waits for the lock of
the old one, or that two versions cannot work side by side.
"""

from collections.abc import Collection, Iterator, Mapping

from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.review.risks import Risk, locate, make_withdrawal
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.applying.replicas import collect_replicas, find_autoscalers
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import get_field
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

KINDS = ("Deployment", "StatefulSet", "DaemonSet", "CronJob")
FIELDS = ("strategy", "updateStrategy", "concurrencyPolicy", "replicas")
"""The fields of a workload that keep its pods apart."""


def find_overlaps(old: AppVersion, new: AppVersion) -> Iterator[Risk]:
    """Yield a warning for each workload whose pods can overlap only after a change."""
    former_most = _find_most_replicas(old)
    most = _find_most_replicas(new)
    for after in new.objects:
        before = _find_predecessor(after.ref, old, new) if after.ref.kind in KINDS and not after.is_saved else None
        if before is None or most.get(after.ref) == 0:
            continue
        versions = before.value, former_most.get(before.ref, 0), after.value, most.get(after.ref, 0)
        # A surge has always given such a claim two writers.
        shared = _list_shared_claims(old, before.ref.namespace) if _surges(before.value) else ()
        if effect := "; ".join(list_overlaps(*versions, shared)) or _explain_lost_turns(*versions):
            changed = [name for name in FIELDS if before.value["spec"].get(name) != after.value["spec"].get(name)]
            keys = ("spec", *changed[:1]) if before.ref == after.ref else ("kind",)
            yield make_withdrawal(after.ref, locate(after.origin, *keys), f"lets pods overlap: {effect}", "overlap")


def list_overlaps(before: Json, most_before: int, after: Json, most_after: int, shared: Collection[str] = ()) -> Iterator[str]:
    """Yield what is new about two versions, or two writers of a claim that is not `shared`, given the most replicas."""
    if _recreates(before) and not _recreates(after):
        yield "old and new pods then run together, which Recreate has prevented"
    is_doubled = most_after > 1 or (_surges(after) and not _surges(before))
    if most_before == 1 and is_doubled:
        unshared = {*_list_written_claims(before)}.difference(shared)
        if claims := [f"PersistentVolumeClaim {name}" for name in _list_written_claims(after) if name in unshared]:
            yield f"two pods then write to the volume of {join_with_and(claims)}, which can corrupt its data"


def _explain_lost_turns(before: Json, most_before: int, after: Json, most_after: int) -> str:
    """Return why a pod no longer waits for the one that it replaces, or nothing. A surge among several replicas is ordinary."""
    if before["kind"] == "StatefulSet" and after["kind"] == "Deployment":
        return "a pod can then start before the one that it replaces has stopped, which the StatefulSet has prevented"
    if after["kind"] == "CronJob":
        policy = before["spec"].get("concurrencyPolicy")
        if policy in ("Forbid", "Replace") and after["spec"].get("concurrencyPolicy") == "Allow":
            return f"two of its Jobs can then run together, which `concurrencyPolicy: {policy}` has prevented"
    elif _surges(after) and not _surges(before):
        if after["kind"] == "DaemonSet":
            return "an old and a new pod then run together on each node, which `maxSurge: 0` has prevented"
        if most_before == most_after == 1:
            return "a new pod then starts while the only old one still serves, which `maxSurge: 0` has prevented"
    return ""


def _find_predecessor(ref: Ref, old: AppVersion, new: AppVersion) -> Found | None:
    """Return the deployed version of a workload, or the StatefulSet of its name whose place a Deployment takes."""
    stateful_set = ref._replace(kind="StatefulSet")
    if ref.kind == "Deployment" and ref not in old.by_ref and stateful_set not in new.by_ref:
        return old.by_ref.get(stateful_set)
    return old.by_ref.get(ref)


def _find_most_replicas(version: AppVersion) -> Mapping[Ref, int]:
    replicas = collect_replicas(version.objects)
    autoscalers = find_autoscalers(version.objects)
    return replicas | {ref: spec["maxReplicas"] for ref, spec in autoscalers.items() if replicas.get(ref)}


def _recreates(workload: Json) -> bool:
    return bool(get_field(workload, ("spec", "strategy", "type")) == "Recreate")


def _surges(workload: Json) -> bool:
    strategy = workload["spec"].get("strategy") or workload["spec"].get("updateStrategy") or {}
    if strategy.get("type") == "OnDelete":
        return False
    return get_field(strategy, ("rollingUpdate", "maxSurge")) not in (None, 0, "0%")


def _list_shared_claims(version: AppVersion, namespace: str) -> list[str]:
    claims = [found for found in version.list_kind("PersistentVolumeClaim") if found.ref.namespace == namespace]
    return [found.ref.name for found in claims if "ReadWriteMany" in found.value["spec"].get("accessModes", ())]


def _list_written_claims(workload: Json) -> list[str]:
    """Return the claims that all pods of a workload share, and can write to. A claim template gives each pod its own."""
    pod = workload["spec"]["template"]["spec"]
    containers = [*pod.get("initContainers", ()), *pod["containers"]]
    mounts = [mount for each in containers for mount in (*each.get("volumeMounts", ()), *each.get("volumeDevices", ()))]
    read_only = {mount["name"] for mount in mounts} - {mount["name"] for mount in mounts if not mount.get("readOnly")}
    own = {template["metadata"]["name"] for template in workload["spec"].get("volumeClaimTemplates", ())}
    claims = [volume.get("persistentVolumeClaim") for volume in pod.get("volumes", ()) if volume["name"] not in read_only | own]
    return [claim["claimName"] for claim in claims if claim and not claim.get("readOnly")]
