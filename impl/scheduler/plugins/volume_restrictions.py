"""VolumeRestrictions: disks that pods cannot share (kube-scheduler, plugins/volumerestrictions)."""

from typing import NamedTuple

from kubeproof.impl.scheduler.framework import (
    SKIP,
    Change,
    CycleState,
    NodeInfo,
    Plugin,
    PodInfo,
    Snapshot,
    Status,
    remembered,
    unresolvable,
    unschedulable,
)
from kubeproof.impl.scheduler.plugins.claims import claim, claim_names, no_claim

DISK_IN_USE = unschedulable("node(s) had no available disk")
CLAIM_IN_USE = unschedulable(
    "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already in-use by another pod"
)


class Disk(NamedTuple):
    """A disk that is mounted without a claim. RBD images are reached by several `monitors`."""

    kind: str
    id: tuple[str, ...]
    is_read_only: bool
    monitors: frozenset[str] = frozenset()

    def conflicts_with(self, other: Disk) -> bool:
        """Whether pods on the same node cannot mount both."""
        is_same = self[:2] == other[:2] and (not self.monitors or not self.monitors.isdisjoint(other.monitors))
        return is_same and not (self.is_read_only and other.is_read_only)


class VolumeRestrictions(Plugin):
    """Also allows only one pod in the cluster to use a claim with the access mode ReadWriteOncePod."""

    name = "VolumeRestrictions"

    def queueing_hint(self, pod: PodInfo, change: Change) -> bool:
        if change.resource == "nodes":
            return change.old is None
        if change.resource == "persistentvolumeclaims" and change.new and change.old is None:
            return change.new.namespace == pod.namespace and change.new.name in claim_names(pod)
        gone = change.old if change.resource == "pods" and change.new is None else None
        if not isinstance(gone, PodInfo) or gone.namespace != pod.namespace:
            return False
        return _have_conflict(pod, gone) or not set(claim_names(pod)).isdisjoint(claim_names(gone))

    def pre_filter(self, state: CycleState) -> Status | None:
        pod = state.pod
        exclusive = set()
        for name in claim_names(pod):
            found = claim(state.snapshot, pod.namespace, name)
            if found is None:
                return unresolvable(no_claim(name))
            if "ReadWriteOncePod" in (found.spec.get("accessModes") or ()):
                exclusive.add(name)
        in_use = len([name for name in exclusive if (pod.namespace, name) in _claims_in_use(state.snapshot)]) if exclusive else 0
        state.data[self.name] = exclusive, in_use
        return None if in_use or _disks(pod) else SKIP

    def filter(self, state: CycleState, node: NodeInfo) -> Status | None:
        if _disks(state.pod) and any(_have_conflict(state.pod, other) for other in node.pods):
            return DISK_IN_USE
        return CLAIM_IN_USE if state.data[self.name][1] > 0 else None

    def add_pod(self, state: CycleState, other: PodInfo, node: NodeInfo) -> None:
        self._change(state, other, 1)

    def remove_pod(self, state: CycleState, other: PodInfo, node: NodeInfo) -> None:
        self._change(state, other, -1)

    def _change(self, state: CycleState, other: PodInfo, difference: int) -> None:
        if other.namespace == state.pod.namespace or state.profile.bugs.claims_of_others_freed:
            exclusive, in_use = state.data[self.name]
            count = len([name for name in claim_names(other) if name in exclusive])
            state.data[self.name] = exclusive, in_use + difference * count


@remembered
def _claims_in_use(snapshot: Snapshot) -> set[tuple[str, str]]:
    return {(pod.namespace, name) for node in snapshot.nodes.values() for pod in node.pods for name in claim_names(pod)}


@remembered
def _disks(pod: PodInfo) -> tuple[Disk, ...]:
    disks = []
    for volume in pod.spec.get("volumes") or ():
        if source := volume.get("gcePersistentDisk"):
            disks.append(Disk("gce", (source["pdName"],), bool(source.get("readOnly"))))
        if source := volume.get("awsElasticBlockStore"):
            disks.append(Disk("aws", (source["volumeID"],), False))
        if source := volume.get("iscsi"):
            disks.append(Disk("iscsi", (source["iqn"],), bool(source.get("readOnly"))))
        if source := volume.get("rbd"):
            image = source.get("pool") or "rbd", source["image"]
            disks.append(Disk("rbd", image, bool(source.get("readOnly")), frozenset(source["monitors"])))
    return tuple(disks)


def _have_conflict(pod: PodInfo, other: PodInfo) -> bool:
    return any(one.conflicts_with(another) for one in _disks(pod) for another in _disks(other))
