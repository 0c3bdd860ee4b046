"""PersistentVolume: storage of the cluster, which one claim may use."""

from collections.abc import Iterator
from posixpath import normpath

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, not_supported, required
from kubeproof.impl.apiserver.names import SUBDOMAIN
from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.apiserver.registry import volume_sources
from kubeproof.impl.apiserver.registry.pod_scheduling import node_selector_problems
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

ACCESS_MODES = ("ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod")
RECLAIM_POLICIES = ("Delete", "Recycle", "Retain")
VOLUME_MODES = ("Block", "Filesystem")
ISCSI_MAX = 64
LABELS = {
    "failure-domain.beta.kubernetes.io/zone": "topology.kubernetes.io/zone",
    "failure-domain.beta.kubernetes.io/region": "topology.kubernetes.io/region",
    "beta.kubernetes.io/os": "kubernetes.io/os",
    "beta.kubernetes.io/arch": "kubernetes.io/arch",
    "beta.kubernetes.io/instance-type": "node.kubernetes.io/instance-type",
}
"""Former names of labels, which volumes may exchange for the present ones."""
SOURCES = (
    "hostPath", "gcePersistentDisk", "awsElasticBlockStore", "glusterfs", "flocker", "nfs", "rbd", "quobyte", "cephfs", "iscsi",
    "cinder", "fc", "flexVolume", "azureFile", "vsphereVolume", "photonPersistentDisk", "portworxVolume", "azureDisk", "scaleIO",
    "local", "storageos", "csi",
)  # fmt: skip
"""The kinds of storage, in the order in which the server looks."""


class PersistentVolumeStrategy(Strategy):
    """The storage behind a volume does not change. The server notes when the phase does."""

    subresources = ("status",)
    returns_deleted = True

    def default(self, value: Object) -> None:
        spec = value["spec"]
        fill(spec, persistentVolumeReclaimPolicy="Retain", volumeMode="Filesystem")
        volume_sources.default(spec)
        value["status"] = {"phase": "Pending"} | (value.get("status") or {})

    def prepare_for_create(self, value: Object) -> None:
        value["status"] = {"phase": "Pending"}

    def note_time(self, value: Object, old: Object | None, now: str) -> None:
        status, before, field = value["status"], old["status"] if old else {}, "lastPhaseTransitionTime"
        if status["phase"] == before.get("phase"):
            if field in before:
                status.setdefault(field, before[field])
        elif status.get(field) in (None, before.get(field)):
            status[field] = now

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        if subresource == "status":
            return
        spec = value["spec"]
        if not spec.get("accessModes"):
            yield required("spec.accessModes")
        yield from mode_problems(spec, "spec")
        yield from _validated_capacity(spec.get("capacity") or {})
        yield from checks.choice("spec.persistentVolumeReclaimPolicy", spec["persistentVolumeReclaimPolicy"], RECLAIM_POLICIES)
        if (affinity := spec.get("nodeAffinity")) is not None:
            yield from _affinity(affinity, "spec.nodeAffinity")
        yield from _source(spec, value["metadata"].get("name") or "")
        if spec.get("storageClassName"):
            yield from checks.formed("spec.storageClassName", spec["storageClassName"], SUBDOMAIN)
        if spec.get("volumeAttributesClassName") is not None:
            yield from checks.named("spec.volumeAttributesClassName", spec["volumeAttributesClassName"], SUBDOMAIN)
            if spec.get("csi") is None:
                yield required("spec.csi", "has to be specified when using volumeAttributesClassName")
        if old is not None:
            yield from _validated_change(spec, old["spec"])


def mode_problems(spec: Object, field: str) -> Iterator[Cause]:
    """Problems with the access modes of a volume or claim."""
    modes, mode = spec.get("accessModes") or [], spec.get("volumeMode")
    for each in modes:
        if each not in ACCESS_MODES:
            yield not_supported(f"{field}.accessModes", each, ACCESS_MODES)
    if "ReadWriteOncePod" in modes and {*ACCESS_MODES[:-1]} & {*modes}:
        yield forbidden_field(f"{field}.accessModes", "may not use ReadWriteOncePod with other access modes")
    if mode is not None and mode not in VOLUME_MODES:
        yield not_supported(f"{field}.volumeMode", mode, VOLUME_MODES)


def _affinity(affinity: Object, field: str) -> Iterator[Cause]:
    if affinity.get("required") is None:
        yield required(f"{field}.required", "must specify required node constraints")
    else:
        yield from node_selector_problems(affinity["required"], f"{field}.required")


def _validated_capacity(capacity: Object) -> Iterator[Cause]:
    if not capacity:
        yield required("spec.capacity")
    if capacity.keys() != {"storage"}:
        yield not_supported("spec.capacity", capacity, ("storage",))
    for name, amount in capacity.items():
        if parse(amount).nanos <= 0:
            yield invalid_value(f"spec.capacity[{name}]", amount, "must be greater than zero")


def _source(spec: Object, volume: str) -> Iterator[Cause]:
    found = volume_sources.present(spec, SOURCES)
    if not found:
        yield required("spec", "must specify a volume type")
        return
    if "flexVolume" in found[1:]:  # Kubernetes forgets to ask whether it is the first source (ValidatePersistentVolumeSpec).
        found.remove("flexVolume")
        yield from volume_sources.problems("flexVolume", spec["flexVolume"], "spec", is_persistent=True)
    yield from volume_sources.additional_problems(found, "spec")
    name, source = found[0], spec[found[0]]
    yield from volume_sources.problems(name, source, "spec", is_persistent=True)
    if name == "iscsi" and source.get("initiatorName") is not None:
        portal = source.get("targetPortal") or ""
        if len(f"{volume}:{portal}") > ISCSI_MAX:
            yield invalid_value("spec.iscsi.targetportal", portal, f"must be under {ISCSI_MAX} characters with the volume's name")
    if name == "local" and spec.get("nodeAffinity") is None:
        yield required("spec.nodeAffinity", "Local volume requires node affinity")
    if name == "hostPath" and spec["persistentVolumeReclaimPolicy"] == "Recycle" and normpath(source.get("path") or "") == "/":
        yield forbidden_field("spec.persistentVolumeReclaimPolicy", "may not be 'recycle' for a hostPath mount of '/'")


def _validated_change(spec: Object, old: Object) -> Iterator[Cause]:
    sources, before = ({name: each.get(name) for name in SOURCES} for each in (spec, old))
    if sources["csi"] and before["csi"] and before["csi"].get("controllerExpandSecretRef") is None:
        sources["csi"] = sources["csi"] | {"controllerExpandSecretRef": None}
        before["csi"] = before["csi"] | {"controllerExpandSecretRef": None}
    if sources != before:
        yield forbidden_field("spec.persistentvolumesource", "spec.persistentvolumesource is immutable after creation")
    yield from checks.immutable("volumeMode", spec["volumeMode"], old["volumeMode"])
    if old.get("nodeAffinity") is not None and spec.get("nodeAffinity") not in (
        old["nodeAffinity"],
        _renamed(old["nodeAffinity"]),
    ):
        message = "field is immutable, except for updating from beta label to GA"
        yield invalid_value("nodeAffinity", spec.get("nodeAffinity"), message)
    if old.get("volumeAttributesClassName") is not None and spec.get("volumeAttributesClassName") is None:
        yield forbidden_field("spec.volumeAttributesClassName", "update from non-nil value to nil is forbidden")


def _renamed(affinity: Object) -> Object:
    """The affinity with the present names of labels."""
    terms = [
        term | {"matchExpressions": [each | {"key": LABELS.get(each["key"], each["key"])} for each in term["matchExpressions"]]}
        if term.get("matchExpressions")
        else term
        for term in affinity["required"]["nodeSelectorTerms"]
    ]
    return {"required": {"nodeSelectorTerms": terms}}


PERSISTENT_VOLUME = Kind(
    "", "v1", "PersistentVolume", "persistentvolumes", PersistentVolumeStrategy(), namespaced=False, short_names=("pv",)
)
