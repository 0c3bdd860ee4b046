"""Rules about PersistentVolumes and their claims: binding, reclaiming, in-use protection, provisioning and resizing.

A binding takes two writes, one to the volume and one to the claim, by controllers whose caches may be stale. A mistake gives a
pod the data of another, or deletes data that is in use. Each decorated function is one rule (see rule.py). The rules about
disks check the storage driver of the reference's simulated cloud, and run only in scripts.
"""

from functools import partial

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    ZONE,
    Object,
    at,
    condition,
    controller,
    finalizers,
    has,
    is_active,
    is_deleted,
    items,
    labels,
    list_claim_names,
    name,
    namespace,
    node_of,
    parse_amount,
    selects,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.quotas import may_reject_claims
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, DELETES, KUBELET, SCHEDULER, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.rules.rule import (
    CONFORM,
    SCRIPT,
    Check,
    Mismatch,
    converged,
    each_of,
    expect,
    on,
)

VOLUMES = "persistentvolumes"
CLAIMS = "persistentvolumeclaims"
ATTACHMENTS = "volumeattachments"
BINDER = "persistent-volume-binder"
ATTACHER = "attachdetach-controller"
RESIZER = "external-resizer"
PROTECTOR = "pvc-protection-controller"
PROTECTION = "kubernetes.io/pvc-protection"
POD_LIST_SHARED = "shared_pod_list_misses_pod"
"""The code of a claim that is released under its pod, if one LIST of pods may have served it and another claim."""
DRIVER = "disk.kubeproof.io"
"""The provisioner of the reference's cloud. In logs, the provisioners of real clouds cannot be told from users."""
PAGE = "concepts/storage/persistent-volumes/"
on_binding = partial(on, when=UPDATES, source=f"{PAGE}#binding")
on_disk = partial(on, VOLUMES, needs=SCRIPT, source="concepts/storage/dynamic-provisioning/")


def get_attached_volume(attachment: Object) -> str:
    """Return the name of the PersistentVolume of an attachment, or "" for an inline volume."""
    return at(attachment, "spec", "source", "persistentVolumeName") or ""


def list_attachments(objects: Objects, volume: str) -> list[Object]:
    """Return the attachments of the PersistentVolume with a name."""
    return [attachment for attachment in objects.all(ATTACHMENTS) if get_attached_volume(attachment) == volume]


def is_shareable(value: Object | None) -> bool:
    """Whether a volume offers, or a claim asks for, an access mode for several nodes."""
    return any(mode.endswith("Many") for mode in items(value, "spec", "accessModes"))


def _get_annotation(value: Object | None, key: str) -> str:
    return at(value, "metadata", "annotations", key) or ""


def get_claim_uid(volume: Object | None) -> str:
    """Return the UID of the claim that a volume names, or ""."""
    return at(volume, "spec", "claimRef", "uid") or ""


def get_bound_volume(claim: Object | None) -> str:
    """Return the name of the volume to which a claim is bound, or ""."""
    return (at(claim, "spec", "volumeName") or "") if _get_annotation(claim, "pv.kubernetes.io/bind-completed") else ""


def _get_storage_class(value: Object) -> str:
    return _get_annotation(value, "volume.beta.kubernetes.io/storage-class") or value["spec"].get("storageClassName") or ""


def _get_capacity(value: Object | None, part: str = "spec") -> str | None:
    return at(value, part, "capacity", "storage") or None


def satisfies(volume: Object, claim: Object) -> bool:
    """Whether a volume has the size, modes, class and labels that a claim requests, and is reserved for no other."""
    offered = volume["spec"]
    wanted = claim["spec"]
    reservation = offered.get("claimRef")
    if reservation and (reservation.get("namespace"), reservation.get("name")) != (namespace(claim), name(claim)):
        return False
    is_named = wanted.get("volumeName") == name(volume)
    return (
        parse_amount(_get_capacity(volume)) >= parse_amount(at(wanted, "resources", "requests", "storage"))
        and {*items(wanted, "accessModes")} <= {*items(offered, "accessModes")}
        and offered.get("volumeMode", "Filesystem") == wanted.get("volumeMode", "Filesystem")
        and offered.get("volumeAttributesClassName", "") == wanted.get("volumeAttributesClassName", "")
        and (bool(reservation) or _get_storage_class(volume) == _get_storage_class(claim))
        and (bool(reservation) or is_named or selects(wanted.get("selector", {}), labels(volume)))
    )


def may_bind(claim: Object, volume: Object) -> bool:
    """Whether the binder may give a volume to a claim.

    It checks nothing if the two name each other, or if the claim was restored as bound (pv_controller.go).
    """
    if at(claim, "spec", "volumeName") == name(volume):
        reserved_for = at(volume, "spec", "claimRef", "name")
        if reserved_for == name(claim) or (get_bound_volume(claim) and not reserved_for):
            return True
    return not is_deleted(volume) and satisfies(volume, claim)


def _name_claimant(volume: Object | None) -> str:
    """Return the namespace and the name in a volume's claimRef, or ""."""
    reference = at(volume, "spec", "claimRef") or {}
    return f"{reference.get('namespace', '')}/{reference['name']}" if reference.get("name") else ""


@on_binding(VOLUMES, by=(BINDER, SCHEDULER), reads=CLAIMS)
def volumes_keep_their_claim(write: Write, history: History) -> Check:
    """A volume is given to a claim only if it is free and satisfies it, and is taken only from a claim that has another, or to
    be recycled. Otherwise a pod gets the data of another."""
    old = get_claim_uid(write.old)
    new = get_claim_uid(write.new)
    if write.old is None or old == new:
        return None
    if not old:
        reserved, given = (_name_claimant(value) for value in (write.old, write.new))
        if reserved not in ("", given):
            return Mismatch(f"the claim {reserved}, for which it is reserved", given)
        is_suited = any(may_bind(claim, write.old) for claim in history.list_cached_versions(CLAIMS, new))
        return expect(is_suited, "a claim that it satisfies", at(write.new, "spec", "claimRef", "name"))
    if new:
        return Mismatch(f"the claim with the UID {old}", new)
    has_another = any(
        at(claim, "spec", "volumeName") not in (None, name(write.old)) for claim in history.list_cached_versions(CLAIMS, old)
    )
    is_recycled = _get_reclaim_policy(write.old) == "Recycle" and not history.objects.get_by_uid(CLAIMS, old)
    return expect(has_another or is_recycled, f"the claim with the UID {old}", "none")


@on_binding(CLAIMS, by=BINDER, reads=VOLUMES)
def claims_get_their_own_volume(write: Write, history: History) -> Check:
    """A claim is bound only to a volume that names it. Otherwise two claims share one volume."""
    volume = get_bound_volume(write.new)
    if not volume or get_bound_volume(write.old):
        return None
    is_named = any(
        get_claim_uid(state.get(VOLUMES, volume, "")) == uid(write.value) for state in history.iter_recent_states(VOLUMES)
    )
    return expect(is_named, "a volume that names it", volume)


def _get_reclaim_policy(volume: Object | None) -> str:
    return at(volume, "spec", "persistentVolumeReclaimPolicy") or "Retain"


@on(VOLUMES, by=(BINDER, "pv-protection-controller", DRIVER), reads=CLAIMS, source=f"{PAGE}#reclaiming")
def data_is_retained(write: Write, history: History) -> Check:
    """A volume is released or removed only when its claim is deleted, and a controller deletes it only with policy Delete.
    Otherwise data is lost."""
    volume = write.value
    if not (write.deletes or write.new is None or at(volume, "status", "phase") == "Released"):
        return None
    if write.deletes and all(
        _get_reclaim_policy(state.get(VOLUMES, name(volume), "")) != "Delete" for state in history.iter_fresh_states(VOLUMES)
    ):
        return Mismatch("the reclaim policy Delete", _get_reclaim_policy(volume))
    claim = history.objects.get_by_uid(CLAIMS, get_claim_uid(volume)) if get_claim_uid(volume) else None
    if claim is None:
        return True
    is_used = at(claim, "spec", "volumeName") in (None, name(volume)) if write.new else get_bound_volume(claim) == name(volume)
    return expect(not is_used, "no claim", f"{namespace(claim)}/{name(claim)}")


def _uses(pod: Object, claim: Object) -> bool:
    """Whether a bound pod uses a claim.

    An ephemeral volume counts only for its own pod, until that has shut down (pvc_protection_controller.go).
    """
    if not node_of(pod) or name(claim) not in list_claim_names(pod):
        return False
    is_named = any(at(volume, "persistentVolumeClaim", "claimName") == name(claim) for volume in pod["spec"]["volumes"])
    return is_named or (controller(claim) == uid(pod) and pod["metadata"].get("deletionGracePeriodSeconds") != 0)


def ends_protection(write: Write) -> bool:
    """Whether a write takes the finalizer of the protection from a claim, which may remove that claim."""
    return write.kind == CLAIMS and PROTECTION in finalizers(write.old) and PROTECTION not in finalizers(write.new)


@on(CLAIMS, by=PROTECTOR, reads="pods", source=f"{PAGE}#storage-object-in-use-protection", monotone="pods")
def claims_in_use_stay(write: Write, history: History) -> Check:
    """A claim keeps its protection while a pod uses it that had its node before the claim was deleted, or before the controller
    listed the pods. Otherwise the volume is deleted under a running pod."""
    if not ends_protection(write):
        return None
    claim = write.value
    if not (users := _list_users(claim, history.before)):
        return True
    earlier = _select_earlier(users, claim, history)
    is_unlisted = any(not _list_users(claim, state) for state in history.iter_fresh_states("pods"))
    if is_unlisted and not earlier:
        return True  # No write of the controller can depend on the pods. A kubelet starts none whose claim is being deleted.
    code = POD_LIST_SHARED if _may_share_list(claim, users, history) else ""
    return Mismatch("no pod that uses it", ", ".join(map(name, earlier or users)), code=code, related=earlier or users)


def _list_users(claim: Object, objects: Objects) -> list[Object]:
    return [pod for pod in objects.list_naming("pods", claim) if _uses(pod, claim)]


def _select_earlier(pods: list[Object], claim: Object, history: History) -> list[Object]:
    """Return those pods that are known to have used a claim before its deletion. That is none if the deletion is not recent."""
    for state in history.iter_recent_states(CLAIMS):
        version = state.get_by_uid(CLAIMS, uid(claim))
        if version and not is_deleted(version):
            users = {uid(pod) for pod in _list_users(claim, state)}
            return [pod for pod in pods if uid(pod) in users]
    return []


def _may_share_list(claim: Object, users: list[Object], history: History) -> bool:
    """Whether another claim has recently awaited its release, and may have made the controller list the pods before these came.

    A batch can outlast the recent states. Then only the timestamps show that the other claim was deleted first. A claim whose pod
    is in the cache causes no LIST, however long it terminates.
    """
    scheduled = min(condition(pod, "PodScheduled").get("lastTransitionTime") or _get_time(pod, "creation") for pod in users)
    earlier = {
        uid(other): other
        for state in history.iter_recent_states("pods", CLAIMS)
        for other in state.all(CLAIMS, namespace(claim))
        if is_deleted(other) and PROTECTION in finalizers(other) and uid(other) != uid(claim)
        if _get_time(other, "deletion") < scheduled or not _list_users(claim, state)
    }
    return any(not _list_users(other, state) for other in earlier.values() for state in history.iter_recent_states("pods"))


def _get_time(value: Object, event: str) -> str:
    return at(value, "metadata", f"{event}Timestamp") or ""


@converged(CLAIMS, "pods", needs=CONFORM, source=f"{PAGE}#storage-object-in-use-protection")
def unused_claims_are_released(history: History) -> Check:
    """A deleted claim loses its protection once no pod names it. Otherwise it terminates for ever, and so does its namespace."""

    def check(claim: Object) -> Check:
        is_used = any(name(claim) in list_claim_names(pod) for pod in history.objects.all("pods", namespace(claim)))
        is_held = is_deleted(claim) and PROTECTION in finalizers(claim)
        return expect(is_used or not is_held, "no protection without a pod", PROTECTION, claim)

    return each_of(map(check, history.objects.all(CLAIMS)))


def _waits_for_pod(claim: Object, history: History) -> bool:
    storage_class = history.objects.get("storageclasses", _get_storage_class(claim), "")
    return bool(at(storage_class, "volumeBindingMode") == "WaitForFirstConsumer")


@converged(CLAIMS, VOLUMES, "storageclasses", needs=CONFORM, source=f"{PAGE}#binding")
def claims_that_fit_are_bound(history: History) -> Check:
    """No claim is Pending while a free volume satisfies it, unless its class leaves the choice to the scheduler.
    Otherwise its pod never starts."""

    def check(claim: Object, volume: Object) -> Check:
        named = claim["spec"].get("volumeName")
        is_free = get_claim_uid(volume) in ("", uid(claim)) and not is_deleted(volume)
        is_choosable = named == name(volume) if named else volume["spec"].get("claimRef") or not _waits_for_pod(claim, history)
        if is_deleted(claim) or not (is_free and is_choosable and satisfies(volume, claim)):
            return None
        return expect(claim["status"]["phase"] != "Pending", f"a volume such as {name(volume)}", "the phase Pending", claim)

    return each_of(check(claim, volume) for claim in history.objects.all(CLAIMS) for volume in history.objects.all(VOLUMES))


@converged(CLAIMS, VOLUMES, needs=CONFORM, source=f"{PAGE}#phase")
def volumes_report_their_phase(history: History) -> Check:
    """A volume is Available without a claim, Bound with one, and Released or Failed once that is removed. Otherwise it is
    never used, or never reclaimed."""

    def check(volume: Object) -> Check:
        claim = history.objects.get_by_uid(CLAIMS, get_claim_uid(volume))
        if not get_claim_uid(volume):
            phases = ["Available"]
        elif claim is None:
            phases = ["Released", "Failed"]
        elif get_bound_volume(claim) == name(volume):
            phases = ["Bound"]
        else:
            return None
        phase = at(volume, "status", "phase")
        return expect(phase in phases, f"the phase {' or '.join(phases)}", phase, volume)

    return each_of(map(check, history.objects.all(VOLUMES)))


@converged(CLAIMS, "pods", "resourcequotas", needs=CONFORM, source="concepts/storage/ephemeral-volumes/")
def ephemeral_volumes_get_claims(history: History) -> Check:
    """Each ephemeral volume of an active pod has a claim, unless a quota has run out. Otherwise the pod never starts."""

    def check(pod: Object, volume: Object) -> Check:
        template = at(volume, "ephemeral", "volumeClaimTemplate")
        if not template or may_reject_claims(history.get_headroom(pod), [template]):
            return None
        claim = f"{name(pod)}-{volume['name']}"
        return expect(history.objects.get(CLAIMS, claim, namespace(pod)), f"the claim {claim}", "none", pod)

    pods = filter(is_active, history.objects.all("pods"))
    return each_of(check(pod, volume) for pod in pods for volume in items(pod, "spec", "volumes"))


@converged(ATTACHMENTS, CLAIMS, "pods", "nodes", needs=CONFORM, source=f"{PAGE}#access-modes")
def unused_volumes_are_detached(history: History) -> Check:
    """A VolumeAttachment is deleted once its node is ready and has no pod with that volume. Otherwise no other node can use the
    volume."""
    objects = history.objects

    def check(attachment: Object) -> Check:
        volume = get_attached_volume(attachment)
        node = objects.get("nodes", node_of(attachment), "")
        if not volume or not has(node, "Ready") or items(node, "status", "volumesInUse"):
            return None
        pods = objects.list_on_node("pods", node_of(attachment))
        claims = [objects.get(CLAIMS, claim, namespace(pod)) for pod in pods for claim in list_claim_names(pod)]
        is_used = any(at(claim, "spec", "volumeName") == volume for claim in claims)
        expected = f"its deletion, since no pod on {node_of(attachment)} has the volume {volume}"
        return expect(is_used or is_deleted(attachment), expected, "none", attachment)

    return each_of(map(check, objects.all(ATTACHMENTS)))


@converged(CLAIMS, VOLUMES, "storageclasses", needs=SCRIPT, source=f"{PAGE}#binding")
def bindings_are_mutual(history: History) -> Check:
    """A claim is Bound only while its volume names it. If its class waits for a pod, it gets no volume that it does not name
    while no scheduler runs. Otherwise its pod may never reach the volume."""
    objects = history.objects
    for claim in objects.all(CLAIMS):
        if at(claim, "status", "phase") != "Bound":
            continue
        volume = objects.get(VOLUMES, get_bound_volume(claim))
        if get_claim_uid(volume) != uid(claim):
            return Mismatch("a volume that names it", get_bound_volume(claim), claim)
        waits = _waits_for_pod(claim, history)
        if waits and all(_get_annotation(value, "pv.kubernetes.io/bound-by-controller") for value in (claim, volume)):
            return Mismatch("no volume before it has a pod", get_bound_volume(claim), claim)
    return True


@on_disk(by=DRIVER, when=CREATES, reads=(CLAIMS, "storageclasses", "nodes"))
def disks_suit_their_claim(write: Write, history: History) -> Check:
    """The reference's provisioner creates one disk for a claim of its own class: as large as requested, and in a zone that the
    class allows. If the class waits for a pod, it is the zone of the selected node. Otherwise the disk is of no use."""
    volume = write.value
    objects = history.objects
    claim = history.list_cached_versions(CLAIMS, get_claim_uid(volume))[-1]
    storage_class = objects.get("storageclasses", _get_storage_class(claim)) or {}
    (zone,) = volume["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchExpressions"][0]["values"]
    allowed = [term["matchLabelExpressions"][0]["values"] for term in items(storage_class, "allowedTopologies")]
    selected = objects.get("nodes", _get_annotation(claim, "volume.kubernetes.io/selected-node"))
    is_in_node_zone = labels(selected).get(ZONE) == zone or storage_class["volumeBindingMode"] == "Immediate"
    if not is_in_node_zone or not all(zone in zones for zones in allowed):
        return Mismatch("a zone that the class and the selected node allow", zone)
    is_own = (
        storage_class["provisioner"] == DRIVER
        and storage_class["reclaimPolicy"] == _get_reclaim_policy(volume)
        and _get_storage_class(volume) == name(storage_class)
    )
    is_only = sum(get_claim_uid(other) == uid(claim) for other in objects.all(VOLUMES)) == 1
    is_suited = is_own and is_only and items(claim, "spec", "accessModes") == ["ReadWriteOnce"] and satisfies(volume, claim)
    return expect(is_suited, "one disk as its spec and its class demand", volume["spec"], claim)


@on_disk(by=(DRIVER, RESIZER), when=(UPDATES, DELETES), reads=ATTACHMENTS)
def disks_are_changed_safely(write: Write, history: History) -> Check:
    """The reference's driver changes only its own volumes. It never shrinks one, and deletes none that is attached.
    Otherwise data is lost."""
    if not write.deletes and write.actor != RESIZER:
        return None
    if (driver := at(write.old, "spec", "csi", "driver")) != DRIVER:
        return Mismatch(f"a volume of {DRIVER}", driver)
    for attachment in history.objects.all(ATTACHMENTS):
        if write.deletes and at(attachment, "spec", "source", "persistentVolumeName") == name(write.value):
            return Mismatch("no attachment", name(attachment))
    old = _get_capacity(write.old)
    new = _get_capacity(write.value)
    return expect(parse_amount(new) >= parse_amount(old), f"at least {old}", new)


@on(
    CLAIMS,
    by=(BINDER, RESIZER, "expand-controller", KUBELET),
    reads=VOLUMES,
    source=f"{PAGE}#expanding-persistent-volumes-claims",
)
def claims_have_their_capacity(write: Write, history: History) -> Check:
    """A claim's status gets no more capacity than its volume has. Otherwise its pod counts on space that does not exist."""
    reported = _get_capacity(write.new, "status")
    if reported in (None, _get_capacity(write.old, "status")) or not get_bound_volume(write.new):
        return None
    sizes = (_get_capacity(state.get(VOLUMES, get_bound_volume(write.new), "")) for state in history.iter_recent_states(VOLUMES))
    largest = max(sizes, key=parse_amount)
    return expect(parse_amount(reported) <= parse_amount(largest), f"a capacity of at most {largest}", reported)


@converged(CLAIMS, "storageclasses", needs=SCRIPT, source="concepts/storage/dynamic-provisioning/")
def claims_are_provisioned(history: History) -> Check:
    """A claim for one node gets a disk, if it is of a class of the reference's driver that does not wait for a pod.
    Otherwise its pod never starts."""
    for claim in history.objects.all(CLAIMS):
        storage_class = history.objects.get("storageclasses", _get_storage_class(claim)) or {}
        is_due = (storage_class.get("provisioner"), storage_class.get("volumeBindingMode")) == (DRIVER, "Immediate")
        if is_due and items(claim, "spec", "accessModes") == ["ReadWriteOnce"] and not get_bound_volume(claim):
            return Mismatch("a volume", "none", claim)
    return True
