"""The driver of the cloud's disks: it creates, enlarges and deletes volumes (external-provisioner, external-resizer).

A disk is in one zone, and only nodes of that zone can use it. The default StorageClass waits for the first pod of a claim, so
that the disk is made where the scheduler has found room for the pod.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import partial

from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.apiserver.registry.persistent_volume_claim import storage_class
from kubeproof.impl.client.controller import Change, Controller, Next, Reporting, Watched, Work, no_keys, sent, sent_unless_gone
from kubeproof.impl.client.reports import WARNING, Report
from kubeproof.impl.client.requests import (
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    STORAGE_CLASSES,
    Object,
    create,
    delete,
    patch,
)
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.cloud.cloud import Cloud
from kubeproof.impl.cloud.resources import find
from kubeproof.impl.cloud.volumes import ATTACHMENTS, by_place
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.pods import is_deleted
from kubeproof.impl.controllers.volume_binder import DEFAULT_CLASSES
from kubeproof.impl.controllers.volume_plugins import PROVISIONED_BY, PROVISIONERS
from kubeproof.impl.controllers.volumes import SELECTED_NODE

DRIVER = "disk.kubeproof.io"
ZONE = "topology.kubernetes.io/zone"
ZONES = ("zone-a", "zone-b", "zone-c")
STANDARD: Object = {
    "metadata": {"name": "standard", "annotations": {DEFAULT_CLASSES[0]: "true"}},
    "provisioner": DRIVER,
    "volumeBindingMode": "WaitForFirstConsumer",
    "allowVolumeExpansion": True,
}


def provisioner(cloud: Cloud) -> tuple[Controller, ...]:
    """The controllers of the driver."""
    nodes, classes = Watched(NODES, no_keys), Watched(STORAGE_CLASSES, no_keys)
    claims = (Watched(PERSISTENT_VOLUME_CLAIMS), Watched(PERSISTENT_VOLUMES, no_keys))
    return (
        Controller("addon-manager", (classes,), _install, (Key("", STANDARD["metadata"]["name"]),)),
        Controller("node-driver-registrar", (Watched(NODES),), partial(_register, cloud)),
        Controller(DRIVER, (*claims, nodes, classes), _provision),
        Controller("external-resizer", claims, _resize),
        Controller(DRIVER, (Watched(PERSISTENT_VOLUMES), Watched(ATTACHMENTS, _attached_volume)), _reclaim),
    )


def _install(view: View, _memory: None, key: Key, _now: float) -> Work:
    """Create the default class at the start, unless the cluster has one. Users may delete or replace it."""
    has_default = any("true" in map(_annotations(each).get, DEFAULT_CLASSES) for each in view.all(STORAGE_CLASSES))
    if not has_default and view.get(STORAGE_CLASSES, key) is None:
        yield from sent(create(STORAGE_CLASSES.path(""), STANDARD))


def _register(cloud: Cloud, view: View, _memory: None, key: Key, _now: float) -> Work:
    """Give the node of an instance the label of a zone, unless it has one. The instances take turns among the zones."""
    node, instances = view.get(NODES, key), cloud.state.resources.instances
    if node and ZONE not in labels_of(node) and (instance := find(instances, key.name)):
        zone, uid = instance.zone or ZONES[instances.index(instance) % len(ZONES)], node["metadata"]["uid"]
        yield from sent_unless_gone(patch(NODES.path(*key), uid, {"metadata": {"uid": uid, "labels": {ZONE: zone}}}))


# ---- creation


def _provision(view: View, _memory: None, key: Key, _now: float) -> Reporting:
    """Create a volume for a claim that the binder has handed to this driver. The binder binds them."""
    claim = view.get(PERSISTENT_VOLUME_CLAIMS, key)
    if (
        claim is None
        or claim["spec"].get("volumeName")
        or is_deleted(claim)
        or _annotations(claim).get(PROVISIONERS[1]) != DRIVER
    ):
        return None
    name, class_ = f"pvc-{claim['metadata']['uid']}", view.get(STORAGE_CLASSES, ("", storage_class(claim)))
    if class_ is None:
        return Next(has_failed=True)
    selected = _annotations(claim).get(SELECTED_NODE)
    if view.get(PERSISTENT_VOLUMES, ("", name)) or (class_["volumeBindingMode"] != "Immediate" and not selected):
        return None
    yield Report(claim, "Provisioning", f'External provisioner is provisioning volume for claim "{key.namespace}/{key.name}"')
    nodes = [each for each in view.all(NODES) if _is_allowed(class_, each) and selected in (None, each["metadata"]["name"])]
    if problem := _problem(claim, nodes):
        message = f'failed to provision volume with StorageClass "{storage_class(claim)}": {problem}'
        yield Report(claim, "ProvisioningFailed", message, WARNING)
        if selected and not nodes:  # the scheduler chooses again
            uid = claim["metadata"]["uid"]
            change = {"metadata": {"uid": uid, "annotations": {SELECTED_NODE: None}}}
            yield from sent_unless_gone(patch(PERSISTENT_VOLUME_CLAIMS.path(*key), uid, change))
        return Next(has_failed=True)
    yield from sent(create(PERSISTENT_VOLUMES.path(""), _volume(name, claim, class_, _emptiest_zone(view, nodes))))
    yield Report(claim, "ProvisioningSucceeded", f"Successfully provisioned volume {name}")
    return None


def _is_allowed(class_: Object, node: Object) -> bool:
    """Whether a class may have disks where a node is."""
    terms = [each.get("matchLabelExpressions") or () for each in class_.get("allowedTopologies") or ()]
    return not terms or any(all(labels_of(node).get(each["key"]) in each["values"] for each in term) for term in terms)


def _problem(claim: Object, nodes: Sequence[Object]) -> str:
    if claim["spec"].get("selector"):
        return "claim Selector is not supported"
    if shared := sorted({*claim["spec"]["accessModes"]} - {"ReadWriteOnce", "ReadWriteOncePod"}):
        return f"a disk is attached to one node, so {shared[0]} is not supported: create a PersistentVolume for this claim"
    return "" if nodes else "no node is in a zone that the class allows"


def _emptiest_zone(view: View, nodes: Iterable[Object]) -> str:
    """Of the zones of some nodes, the one with the fewest disks; "" if none of them is in a zone."""
    zones = sorted({labels_of(each)[ZONE] for each in nodes if ZONE in labels_of(each)})
    return min(zones, key=lambda zone: len(view.select(PERSISTENT_VOLUMES, _by_zone, zone)), default="")


def _by_zone(volume: Object) -> Iterator[str]:
    if zone := ((volume["spec"].get("csi") or {}).get("volumeAttributes") or {}).get("zone"):
        yield zone


def _volume(name: str, claim: Object, class_: Object, zone: str) -> Object:
    wanted, owner = claim["spec"], {each: claim["metadata"][each] for each in ("namespace", "name", "uid", "resourceVersion")}
    spec = {
        "capacity": {"storage": wanted["resources"]["requests"]["storage"]},
        "claimRef": {"apiVersion": "v1", "kind": "PersistentVolumeClaim", **owner},
        "csi": {"driver": DRIVER, "volumeHandle": name},
        "storageClassName": class_["metadata"]["name"],
        "persistentVolumeReclaimPolicy": class_["reclaimPolicy"],
        "mountOptions": class_.get("mountOptions"),
        **{each: wanted[each] for each in ("accessModes", "volumeMode", "volumeAttributesClassName") if wanted.get(each)},
    }
    if zone:
        term = {"matchExpressions": [{"key": ZONE, "operator": "In", "values": [zone]}]}
        spec["csi"]["volumeAttributes"] = {"zone": zone}
        spec["nodeAffinity"] = {"required": {"nodeSelectorTerms": [term]}}
    return {"metadata": {"name": name, "annotations": {PROVISIONED_BY: DRIVER}}, "spec": spec}


# ---- expansion and deletion


def _resize(view: View, _memory: None, key: Key, _now: float) -> Reporting:
    """Enlarge the volume of a claim that requests more than it has, then say so in the claim. No pod has to start again."""
    claim = view.get(PERSISTENT_VOLUME_CLAIMS, key)
    if claim is None or claim["status"].get("phase") != "Bound":
        return None
    name, wanted = claim["spec"].get("volumeName", ""), parse(claim["spec"]["resources"]["requests"]["storage"])
    volume, present = view.get(PERSISTENT_VOLUMES, ("", name)), parse((claim["status"].get("capacity") or {}).get("storage", 0))
    if volume is None or (volume["spec"].get("csi") or {}).get("driver") != DRIVER or wanted.nanos <= present.nanos:
        return None
    yield Report(claim, "Resizing", f"External resizer is resizing volume {name}")
    size = {"storage": str(max(wanted, parse(volume["spec"]["capacity"]["storage"])))}
    yield from sent(patch(PERSISTENT_VOLUMES.path("", name), volume["metadata"]["uid"], {"spec": {"capacity": size}}))
    status = {"capacity": size, "allocatedResources": size}
    yield from sent(patch(f"{PERSISTENT_VOLUME_CLAIMS.path(*key)}/status", claim["metadata"]["uid"], {"status": status}))
    yield Report(claim, "VolumeResizeSuccessful", "Resize volume succeeded")
    return None


def _reclaim(view: View, _memory: None, key: Key, _now: float) -> Work:
    """Delete a volume of this driver whose claim is gone, once no node has it."""
    volume = view.get(PERSISTENT_VOLUMES, key)
    if volume is None or is_deleted(volume) or _annotations(volume).get(PROVISIONED_BY) != DRIVER:
        return
    is_surplus = volume["status"].get("phase") == "Released" and volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete"
    if is_surplus and not view.select(ATTACHMENTS, by_place, ("volume", key.name)):
        seen = {name: volume["metadata"][name] for name in ("uid", "resourceVersion")}
        yield from sent_unless_gone(delete(PERSISTENT_VOLUMES.path(*key), seen["uid"], preconditions=seen))


def _attached_volume(_view: View, change: Change) -> Iterable[Key]:
    return (Key("", change.value["spec"]["source"].get("persistentVolumeName", "")),)


def _annotations(value: Object) -> dict[str, str]:
    return value["metadata"].get("annotations") or {}
