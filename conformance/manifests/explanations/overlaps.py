"""Finds the remedies that make pods overlap which the user has kept apart.

No container runs in the search, so it cannot notice that two databases write to one volume, or that two versions cannot work
side by side. Such a remedy passes its test and may still destroy data. It therefore names that, and is offered last.
"""

from collections.abc import Iterator, Mapping

from kubeproof.conformance.manifests.explanations.paces import Pace
from kubeproof.conformance.manifests.explanations.remedies import SCALED, Remedy
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref


def mark_overlaps(remedy: Remedy, objects: Mapping[Ref, Json]) -> Remedy:
    """Return a remedy for these objects with the overlaps that it causes among its drawbacks."""
    changed = {ref: value for ref, value in {**objects, **remedy.objects}.items() if value is not None}
    workloads = [ref for ref in remedy.objects if ref.kind in SCALED and ref in objects and ref in changed]
    overlaps = [text for ref in workloads for text in _list_overlaps(Pace.read(ref, objects), Pace.read(ref, changed))]
    if not overlaps:
        return remedy
    return remedy._replace(drawback="; ".join(filter(None, [*overlaps, remedy.drawback])), causes_overlap=True)


def _list_overlaps(before: Pace, after: Pace) -> Iterator[str]:
    if _recreates(before.workload) and not _recreates(after.workload):
        yield "old and new pods then run together, which Recreate has prevented"
    claims = _list_written_claims(after.workload)
    is_doubled = after.most > 1 or (_surges(after.workload) and not _surges(before.workload))
    if claims and before.most == 1 and is_doubled:
        yield f"two pods then write to the volume of {join_with_and(claims)}, which can corrupt its data"


def _recreates(workload: Json) -> bool:
    return (workload["spec"].get("strategy") or {}).get("type") == "Recreate"


def _surges(workload: Json) -> bool:
    limits = (workload["spec"].get("strategy") or {}).get("rollingUpdate") or {}
    return limits.get("maxSurge") not in (None, 0, "0%")


def _list_written_claims(workload: Json) -> list[str]:
    """Return the claims that all pods of a workload share, and can write to. A claim template gives each pod its own."""
    pod = workload["spec"]["template"]["spec"]
    containers = [*pod.get("initContainers", ()), *pod["containers"]]
    mounts = [mount for each in containers for mount in (*each.get("volumeMounts", ()), *each.get("volumeDevices", ()))]
    read_only = {mount["name"] for mount in mounts} - {mount["name"] for mount in mounts if not mount.get("readOnly")}
    own = {template["metadata"]["name"] for template in workload["spec"].get("volumeClaimTemplates", ())}
    claims = [volume.get("persistentVolumeClaim") for volume in pod.get("volumes", ()) if volume["name"] not in read_only | own]
    return [f"PersistentVolumeClaim {claim['claimName']}" for claim in claims if claim and not claim.get("readOnly")]
