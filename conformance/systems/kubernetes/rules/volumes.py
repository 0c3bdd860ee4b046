"""Rules about volumes and their claims."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    ZONE,
    Object,
    amount,
    at,
    claims,
    is_deleted,
    items,
    labels,
    name,
    namespace,
    node_of,
    selects,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.rule import Finding, converged, on
from kubeproof.impl.cloud.provisioner import DRIVER

VOLUMES, CLAIMS = "persistentvolumes", "persistentvolumeclaims"
ATTACHMENTS = "volumeattachments"


def claimant(volume: Object | None) -> str:
    """Return the UID of the claim that a volume names, or ""."""
    return at(volume, "spec", "claimRef", "uid") or ""


def bound_volume(claim: Object | None) -> str:
    """Return the name of the volume to which a claim is bound, or ""."""
    return at(claim, "spec", "volumeName") if at(claim, "metadata", "annotations", "pv.kubernetes.io/bind-completed") else ""


def satisfies(volume: Object, claim: Object) -> bool:
    """Whether a volume has the size, modes, class and labels that a claim requests, and is reserved for no other."""
    offered, wanted = volume["spec"], claim["spec"]
    is_named = at(offered, "claimRef", "name") == name(claim) or wanted.get("volumeName") == name(volume)
    return (
        amount(offered["capacity"]["storage"]) >= amount(wanted["resources"]["requests"]["storage"])
        and {*wanted["accessModes"]} <= {*offered["accessModes"]}
        and offered["volumeMode"] == wanted["volumeMode"]
        and offered.get("volumeAttributesClassName") == wanted.get("volumeAttributesClassName")
        and at(offered, "claimRef", "namespace") in (None, namespace(claim))
        and offered.get("storageClassName", "") == wanted.get("storageClassName", "")
        and (is_named or selects(wanted.get("selector", {}), labels(volume)))
        and at(offered, "claimRef", "name") in (None, name(claim))
    )


@on(VOLUMES)
def volumes_keep_their_claim(write: Write, history: History) -> Finding:
    """A volume is given to a claim only if it is free and satisfies it, and is taken only from a claim that has another."""
    was, is_ = claimant(write.old), claimant(write.new)
    if write.old is None or write.new is None or was == is_:
        return None
    if was:
        return not is_ and at(history.objects.with_uid(CLAIMS, was), "spec", "volumeName") not in (None, name(write.old))
    return not is_deleted(write.old) and any(satisfies(write.old, claim) for claim in history.versions(CLAIMS, is_))


@on(CLAIMS)
def claims_get_their_own_volume(write: Write, history: History) -> Finding:
    """A claim is bound only to a volume that names it."""
    volume = bound_volume(write.new)
    if write.creates or not volume or bound_volume(write.old):
        return None
    return claimant(history.objects.get(VOLUMES, volume)) == uid(write.value)


@on(VOLUMES)
def data_is_retained(write: Write, history: History) -> Finding:
    """A volume is released or removed only when its claim is deleted, and a controller deletes it only with policy Delete."""
    is_released = at(write.new, "status", "phase") == "Released"
    if not (is_released or write.new is None or (write.deletes and write.actor != "user")):
        return None
    may_delete = write.actor == "user" or write.value["spec"]["persistentVolumeReclaimPolicy"] == "Delete"
    claim = history.objects.with_uid(CLAIMS, claimant(write.value))
    is_claimed = claim is not None and at(claim, "spec", "volumeName") in (None, name(write.value))
    is_bound = bound_volume(claim) == name(write.value)
    return not (is_claimed if write.new else is_bound) and (may_delete or not write.deletes)


@on(CLAIMS)
def claims_in_use_stay(write: Write, history: History) -> Finding:
    """A claim is not removed while a pod on a node uses it."""
    if write.new is not None:
        return None
    return any(
        all(name(write.value) not in claims(pod) for pod in state.all("pods") if node_of(pod)) for state in history.fresh()
    )


@converged()
def bindings_are_mutual(history: History) -> bool:
    """A claim is Bound only while its volume names it. If its class waits for a pod, it has no volume that it did not ask for."""
    objects = history.objects
    for claim in (found for found in objects.all(CLAIMS) if found["status"]["phase"] == "Bound"):
        volume = objects.get(VOLUMES, claim["spec"]["volumeName"])
        waits = (
            at(objects.get("storageclasses", claim["spec"]["storageClassName"]), "volumeBindingMode") == "WaitForFirstConsumer"
        )
        is_chosen = all(at(value, "metadata", "annotations", "pv.kubernetes.io/bound-by-controller") for value in (claim, volume))
        if claimant(volume) != uid(claim) or (waits and is_chosen):
            return False
    return True


@on(VOLUMES)
def disks_suit_their_claim(write: Write, history: History) -> Finding:
    """A provisioner creates one disk for a claim of its own class: as large as requested, and in a zone that the class allows.
    If the class waits for a pod, it is the zone of the selected node."""
    if not write.creates or write.actor == "user":
        return None
    volume, objects = write.value, history.objects
    claim = history.versions(CLAIMS, claimant(volume))[-1]
    class_ = objects.get("storageclasses", claim["spec"]["storageClassName"]) or {}
    (zone,) = volume["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchExpressions"][0]["values"]
    allowed = [term["matchLabelExpressions"][0]["values"] for term in items(class_, "allowedTopologies")]
    selected = objects.get("nodes", at(claim, "metadata", "annotations", "volume.kubernetes.io/selected-node") or "")
    is_near = labels(selected).get(ZONE) == zone or class_["volumeBindingMode"] == "Immediate"
    is_own = class_["provisioner"] == write.actor and class_["reclaimPolicy"] == volume["spec"]["persistentVolumeReclaimPolicy"]
    is_only = sum(claimant(other) == uid(claim) for other in objects.all(VOLUMES)) == 1
    is_possible = claim["spec"]["accessModes"] == ["ReadWriteOnce"] and all(zone in zones for zones in allowed)
    return is_own and is_only and is_near and is_possible and satisfies(volume, claim)


@on(VOLUMES)
def disks_are_changed_safely(write: Write, history: History) -> Finding:
    """A driver changes only its own volumes. It never shrinks one, and deletes none that is attached."""
    if write.old is None or write.actor == "user" or not (write.deletes or write.actor == "external-resizer"):
        return None
    old, new = (amount(value["spec"]["capacity"]["storage"]) for value in (write.old, write.value))
    attached = [at(found, "spec", "source", "persistentVolumeName") for found in history.objects.all("volumeattachments")]
    return write.old["spec"]["csi"]["driver"] == DRIVER and new >= old and not (write.deletes and name(write.old) in attached)


@on(CLAIMS)
def claims_have_their_capacity(write: Write, history: History) -> Finding:
    """A claim shows no more capacity than its volume has."""
    volume = history.objects.get(VOLUMES, bound_volume(write.new))
    return (
        amount(at(write.new, "status", "capacity", "storage")) <= amount(volume["spec"]["capacity"]["storage"])
        if volume
        else None
    )


@converged()
def claims_are_provisioned(history: History) -> bool:
    """A claim for one node gets a disk, if it is of a class of the driver that does not wait for a pod."""
    classes = [
        name(found)
        for found in history.objects.all("storageclasses")
        if (found["provisioner"], found["volumeBindingMode"]) == (DRIVER, "Immediate")
    ]
    wanted = [claim for claim in history.objects.all(CLAIMS) if claim["spec"]["storageClassName"] in classes]
    return all(bound_volume(claim) for claim in wanted if claim["spec"]["accessModes"] == ["ReadWriteOnce"])
