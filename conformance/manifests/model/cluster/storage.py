"""Prepares the PersistentVolumeClaims and volumes for the search of `kubeproof manifests`.

Volumes restrict where a pod can go: a provisioned volume stays in its zones or on its node, and a ReadWriteOnce volume is
attached to one node at a time. `Storage` numbers all claims, including those that StatefulSets will create, binds them to the
given volumes where possible, and works out these restrictions for the others (`drivers`).

The reference scheduler then decides where a pod may use a claim. Provisioning and attaching are only imitated, so every guess
is recorded in `assumptions` for the report.
"""

import json
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.api import Api, resume
from kubeproof.conformance.manifests.model.cluster.drivers import Reach, attaches, find_reach, is_attachable
from kubeproof.conformance.manifests.model.cluster.workloads import Workload, get_pod_template
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.apiserver.registry.persistent_volume_claim import storage_class
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS
from kubeproof.impl.client.view import Key, View, key_of
from kubeproof.impl.controllers.volume_claims import create_claims
from kubeproof.impl.controllers.volumes import best_match
from kubeproof.impl.scheduler.plugins.claims import BIND_COMPLETED, LATE, SELECTED_NODE
from kubeproof.impl.scheduler.plugins.volume_matching import NO_PROVISIONER

ASSUMED = "kubeproof-assumed"
WHERE = {
    "node": "stays on its node",
    "zone": "stays in its zone",
    "two zones": "has a replica in any one other zone",
    "anywhere": "can be used in every zone",
}


class Claim(NamedTuple):
    """A claim as the scheduler reads it before a pod has used it."""

    object: Json
    reach: Reach
    """Where a volume that is provisioned for it can be used."""
    is_attached: bool
    """Whether only one node can use it at a time."""
    is_immediate: bool = False
    """Whether its volume is provisioned in any zone, without regard to the pod."""
    rejection: str = ""
    """Why a quota does not let the StatefulSet create it."""


class Storage:
    """All claims: those in the input, those of StatefulSets, and those that pods name although the input lacks them."""

    def __init__(self, api: Api, objects: Sequence[Json], workloads: Iterable[Workload]) -> None:
        self._api = api
        self.assumptions: dict[str, None] = {}
        self.classes = {
            given["metadata"]["name"]: api.apply_defaults(given) for given in objects if given["kind"] == "StorageClass"
        }
        self.classes[ASSUMED] = {"metadata": {"name": ASSUMED}, "provisioner": ASSUMED, "volumeBindingMode": LATE}
        self.volumes = {
            given["metadata"]["name"]: _prepare_volume(api, given) for given in objects if given["kind"] == "PersistentVolume"
        }
        self._drivers = {
            given["metadata"]["name"]: api.apply_defaults(given) for given in objects if given["kind"] == "CSIDriver"
        }
        self.claims: list[Claim] = []
        self.numbers: dict[Key, int] = {}
        for given in objects:
            if given["kind"] == "PersistentVolumeClaim":
                self._add(api.apply_defaults(given))
        versions = [(workload, value) for workload in workloads for value in workload.versions]
        for workload, value in versions:
            self._add_template_claims(value, workload.count_ordinals(is_scaled=False))
        for workload, value in versions:  # after all others, so that claims which may never exist use no quota
            self._add_template_claims(value, workload.count_ordinals(is_scaled=True))
        for _, value in versions:
            self._add_missing(value)

    def find_free_volumes(self, claim: Claim) -> list[Json]:
        """Return the volumes of the input to which an unbound claim might be bound."""
        name = storage_class(claim.object)
        if claim.object["spec"].get("volumeName"):
            return []
        return [
            volume
            for volume in self.volumes.values()
            if storage_class(volume) == name and volume["status"]["phase"] == "Available"
        ]

    def number_claim(self, namespace: str, name: str) -> int:
        """Return the number of a claim. An unknown claim is assumed to exist, and is added."""
        if Key(namespace, name) not in self.numbers:
            self.assumptions[f"The claim {name} is not in the input: it exists, and every node can use it."] = None
            spec = {"accessModes": ["ReadWriteMany"], "storageClassName": ASSUMED}
            value = {"kind": "PersistentVolumeClaim", "metadata": {"namespace": namespace, "name": name}, "spec": spec}
            self._register(Claim(value, "anywhere", is_attached=False))
        return self.numbers[Key(namespace, name)]

    def _add_template_claims(self, value: Json, replicas: int) -> None:
        """Add the claims that the StatefulSet controller creates for the first `replicas` pods."""
        namespace = value["metadata"]["namespace"]
        start = (value["spec"].get("ordinals") or {}).get("start", 0)
        if not value["spec"].get("volumeClaimTemplates"):
            return
        for ordinal in range(start, start + replicas):
            step = create_claims(View(), value, ordinal)
            response = None
            while request := resume(step, response):
                body = json.loads(request.body)
                response = Response(201, {})
                if Key(namespace, body["metadata"]["name"]) not in self.numbers:
                    present = (known.object for known in self.claims if not known.rejection and "status" in known.object)
                    rejection = self._api.find_quota_rejection(PERSISTENT_VOLUME_CLAIMS, namespace, body, present)
                    claim = body | {"kind": "PersistentVolumeClaim", "metadata": body["metadata"] | {"namespace": namespace}}
                    self._add(self._api.apply_defaults(claim), rejection)

    def _add_missing(self, value: Json) -> None:
        own = {claim["metadata"]["name"] for claim in value["spec"].get("volumeClaimTemplates") or ()}
        for volume in get_pod_template(value)["spec"].get("volumes") or ():
            if "persistentVolumeClaim" in volume and volume["name"] not in own:
                self.number_claim(value["metadata"]["namespace"], volume["persistentVolumeClaim"]["claimName"])

    def _add(self, value: Json, rejection: str = "") -> None:
        annotations = value["metadata"].get("annotations") or {}
        annotations = {name: text for name, text in annotations.items() if name not in (BIND_COMPLETED, SELECTED_NODE)}
        value = value | {"metadata": value["metadata"] | {"annotations": annotations}}
        is_shared = bool({"ReadWriteMany", "ReadOnlyMany"} & {*value["spec"]["accessModes"]})
        class_ = self.classes.get(storage_class(value))
        waits_for_consumer = class_ is not None and class_.get("volumeBindingMode") == LATE
        volume = self.volumes.get(value["spec"].get("volumeName", ""))
        if volume is None and not value["spec"].get("volumeName"):
            volume = best_match(value, self.volumes.values(), waits_for_pod=waits_for_consumer)
        if volume is not None:
            name = volume["metadata"]["name"]
            self.volumes[name] = bind_volume(volume, value)
            is_attached = not is_shared and is_attachable(volume, self._drivers)
            self._register(Claim(bind_claim(value, name), "anywhere", is_attached, rejection=rejection))
        else:
            self._register(self._make_unbound(value, is_shared=is_shared)._replace(rejection=rejection))

    def _make_unbound(self, value: Json, *, is_shared: bool) -> Claim:
        """Return the `Claim` for a claim without a volume in the input.

        It is assumed to get one, unless its class has no provisioner and the input lists the volumes of that class.
        """
        name = storage_class(value)
        was_bound = bool(value["spec"].get("volumeName"))
        class_ = self.classes.get(name, self.classes[ASSUMED])
        provisioner = class_["provisioner"]
        is_static = provisioner in NO_PROVISIONER or name not in self.classes
        if is_static and not was_bound and any(storage_class(volume) == name for volume in self.volumes.values()):
            return Claim(value, "anywhere", is_attached=not is_shared)
        reach = find_reach(class_, is_shared=is_shared)
        is_attached = not is_shared and attaches(provisioner, self._drivers)
        which = f"of the class {name}" if name else "without a class"
        attached = ", and is attached to one node at a time" if is_attached else ""
        self.assumptions[f"A claim {which} gets a volume that {WHERE[reach]}{attached}."] = None
        is_immediate = reach in ("zone", "two zones") and class_.get("volumeBindingMode") != LATE and not was_bound
        # The scheduler is to place the pod first wherever the order does not matter.
        stand_in = f"{ASSUMED}-{name}"
        self.classes[stand_in] = class_ | {"metadata": {"name": stand_in}, "provisioner": ASSUMED, "volumeBindingMode": LATE}
        keeps_class = not is_static and not was_bound and class_.get("volumeBindingMode") == LATE
        spec = {field: content for field, content in value["spec"].items() if field != "volumeName"}
        if not keeps_class:
            spec["storageClassName"] = stand_in
        return Claim(value | {"spec": spec}, reach, is_attached, is_immediate)

    def _register(self, claim: Claim) -> None:
        self.numbers[key_of(claim.object)] = len(self.claims)
        self.claims.append(claim)


def bind_claim(claim: Json, volume: str) -> Json:
    """Return a claim as it is once it is bound to a volume."""
    annotations = (claim["metadata"].get("annotations") or {}) | {BIND_COMPLETED: "yes"}
    return claim | {"metadata": claim["metadata"] | {"annotations": annotations}, "spec": claim["spec"] | {"volumeName": volume}}


def bind_volume(volume: Json, claim: Json) -> Json:
    """Return a volume as it is once it is bound to a claim."""
    reference = key_of(claim)._asdict()
    return volume | {"spec": volume["spec"] | {"claimRef": reference}, "status": {"phase": "Bound"}}


def provision_volume(name: str, label: str, values: Sequence[str]) -> Json:
    """Return a volume that only the nodes with one of these values of a label can use."""
    terms = [{"matchExpressions": [{"key": label, "operator": "In", "values": [*values]}]}]
    return {"metadata": {"name": name}, "spec": {"nodeAffinity": {"required": {"nodeSelectorTerms": terms}}}}


def _prepare_volume(api: Api, given: Json) -> Json:
    """Return a given volume with its phase. Its claimRef loses the UID, since the UIDs of claims are not kept."""
    volume = api.apply_defaults(given)
    reference = volume["spec"].get("claimRef")
    if not reference:
        return volume | {"status": {"phase": "Available"}}
    if given.get("status", {}).get("phase") in ("Released", "Failed"):
        return volume | {"status": {"phase": "Released"}}
    return bind_volume(volume, {"metadata": reference})
