"""Finds volumes for claims that wait for their pod (component-helpers, storage/volume/pv_helpers.go; kube-scheduler,
plugins/volumebinding/binder.go)."""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.apiserver.selectors import Selector
from kubeproof.impl.scheduler.framework import NodeInfo, ObjectInfo, Snapshot, remembered
from kubeproof.impl.scheduler.framework.infos import Object
from kubeproof.impl.scheduler.plugins.claims import SELECTED_NODE, class_name, storage_class
from kubeproof.impl.scheduler.plugins.node_selectors import Term, terms_of

CANNOT_BIND = "node(s) didn't find available persistent volumes to bind"
NO_SPACE = "node(s) did not have enough free storage"
NO_PROVISIONER = ("", "kubernetes.io/no-provisioner")


class Found(NamedTuple):
    """What happens to claims if the pod runs on a node: some are bound to volumes, for others volumes are provisioned."""

    bound: tuple[tuple[ObjectInfo, ObjectInfo], ...] = ()
    """Claims and volumes."""
    provisioned: tuple[ObjectInfo, ...] = ()


def find(snapshot: Snapshot, claims: Iterable[ObjectInfo], node: NodeInfo) -> Found | str:
    """Volumes for all claims, or the reason why there are none. The smallest claim chooses first."""
    to_provision = []
    to_bind = []
    for claim in claims:
        if SELECTED_NODE not in claim.annotations:
            to_bind.append(claim)
        elif claim.annotations[SELECTED_NODE] == node.name:
            to_provision.append(claim)
        else:
            return CANNOT_BIND
    taken: dict[str, tuple[ObjectInfo, ObjectInfo]] = {}
    for claim in sorted(to_bind, key=_size):
        volume = _smallest(snapshot, claim, node, taken)
        if volume:
            taken[volume.name] = claim, volume
        else:
            to_provision.append(claim)
    for claim in to_provision:
        if problem := _why_not_provisioned(snapshot, claim, node):
            return problem
    return Found(tuple(taken.values()), tuple(to_provision))


def is_near(volume: ObjectInfo, node: NodeInfo) -> bool:
    """Whether the node can reach the volume."""
    terms = node_terms(volume)
    return terms is None or any(term.labels.matches(node.labels) for term in terms)


def _smallest(snapshot: Snapshot, claim: ObjectInfo, node: NodeInfo, taken: Iterable[str]) -> ObjectInfo | None:
    """The volume that was made for the claim, else the smallest one that is free, suits the claim, and is near."""
    suitable = [each for each in snapshot.all("persistentvolumes") if each.name not in taken and _suits(each, claim)]
    for volume in suitable:
        if volume.spec.get("claimRef"):
            return volume if is_near(volume, node) else None
    free = [each for each in suitable if _is_free(each, claim) and is_near(each, node)]
    return min(free, key=_size, default=None)


def _suits(volume: ObjectInfo, claim: ObjectInfo) -> bool:
    """Whether the volume has the right class, size and mode, and is not there for another claim."""
    wanted, offered = claim.spec, volume.spec
    return (
        not volume.is_terminating
        and class_name(volume) == class_name(claim)
        and (offered.get("claimRef") is None or _is_reserved_for(offered["claimRef"], claim))
        and _size(volume) >= _size(claim)
        and (offered.get("volumeMode") or "Filesystem") == (wanted.get("volumeMode") or "Filesystem")
        and (offered.get("volumeAttributesClassName") or "") == (wanted.get("volumeAttributesClassName") or "")
    )


def _is_reserved_for(reference: Object, claim: ObjectInfo) -> bool:
    is_named = (reference.get("namespace"), reference.get("name")) == claim.key
    return is_named and reference.get("uid") in (None, "", claim.uid)


def _is_free(volume: ObjectInfo, claim: ObjectInfo) -> bool:
    modes = volume.spec.get("accessModes") or ()
    return (
        volume.status.get("phase") == "Available"
        and all(mode in modes for mode in claim.spec.get("accessModes") or ())
        and _volume_selector(claim).matches(volume.labels)
    )


def _why_not_provisioned(snapshot: Snapshot, claim: ObjectInfo, node: NodeInfo) -> str | None:
    """The reason why a new volume for the claim cannot be made near the node."""
    found = storage_class(snapshot, claim)
    if found is None or (found.object.get("provisioner") or "") in NO_PROVISIONER:
        return CANNOT_BIND
    if not allows(found.object, node.labels):
        return CANNOT_BIND
    driver = snapshot.get("csidrivers", found.object["provisioner"])
    if driver is None or not driver.spec.get("storageCapacity") or not _size(claim):
        return None
    capacities = [each for each in _capacities(snapshot) if each.object.get("storageClassName") == found.name]
    return None if any(_has_space(each, claim, node) for each in capacities) else NO_SPACE


def allows(storage_class: Object, labels: Mapping[str, str]) -> bool:
    """Whether the class makes volumes for a node with these labels."""
    terms = [each.get("matchLabelExpressions") for each in storage_class.get("allowedTopologies") or ()]
    return not terms or any(
        all(labels.get(each["key"]) in each["values"] for each in expressions) for expressions in terms if expressions
    )


def _has_space(capacity: ObjectInfo, claim: ObjectInfo, node: NodeInfo) -> bool:
    """Each claim is compared alone: they are not added up."""
    return volume_limit(capacity) >= _size(claim) and selector_of(capacity.object.get("nodeTopology")).matches(node.labels)


def volume_limit(capacity: ObjectInfo) -> int:
    """The size of the largest volume that can be made, in billionths of a byte; -1 if it is unknown."""
    limit = capacity.object.get("maximumVolumeSize") or capacity.object.get("capacity")
    return -1 if limit is None else parse(limit).nanos


@remembered
def _capacities(snapshot: Snapshot) -> list[ObjectInfo]:
    return snapshot.list_everywhere("csistoragecapacities")


@remembered
def _size(info: ObjectInfo) -> int:
    """What a claim requests, or a volume has, in billionths of a byte."""
    amounts = info.spec.get("capacity") or (info.spec.get("resources") or {}).get("requests") or {}
    return parse(amounts.get("storage", 0)).nanos


@remembered
def _volume_selector(claim: ObjectInfo) -> Selector:
    return selector_of(claim.spec.get("selector") or {})


@remembered
def node_terms(volume: ObjectInfo) -> tuple[Term, ...] | None:
    """The terms of the volume's node affinity. Its fields do not count."""
    required = (volume.spec.get("nodeAffinity") or {}).get("required")
    return terms_of(required["nodeSelectorTerms"]) if required else None
