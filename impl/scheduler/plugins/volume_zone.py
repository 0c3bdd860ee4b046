"""VolumeZone: pods run in the zones and regions of their volumes (kube-scheduler, plugins/volumezone)."""

from kubeproof.impl.scheduler.framework import (
    SKIP,
    Change,
    CycleState,
    NodeInfo,
    ObjectInfo,
    Plugin,
    PodInfo,
    Status,
    remembered,
    unresolvable,
)
from kubeproof.impl.scheduler.plugins.claims import LATE, claim, claim_names, class_name, no_claim

REJECTION = unresolvable("node(s) had no available volume zone")
CURRENT_LABELS = {
    "failure-domain.beta.kubernetes.io/zone": "topology.kubernetes.io/zone",
    "failure-domain.beta.kubernetes.io/region": "topology.kubernetes.io/region",
}
"""The present names of labels by their former ones."""
LABELS = (*CURRENT_LABELS, *CURRENT_LABELS.values())
Places = tuple[tuple[str, frozenset[str]], ...]
"""Labels, and the values that a node may have there."""


class VolumeZone(Plugin):
    """Reads the labels of volumes. Volumes that are still to be made follow the pod."""

    name = "VolumeZone"

    def queueing_hint(self, pod: PodInfo, change: Change) -> bool:
        if change.new is None:
            return False
        match change.resource:
            case "nodes":
                return change.old is None or change.old.labels != change.new.labels
            case "storageclasses":
                return change.old is None and change.new.object.get("volumeBindingMode") == LATE
            case "persistentvolumeclaims":
                return change.new.namespace == pod.namespace and change.new.name in claim_names(pod)
            case "persistentvolumes":
                return change.old is None or _places(change.old) != _places(change.new)
        return False

    def pre_filter(self, state: CycleState) -> Status | None:
        places: Places = ()
        for name in claim_names(state.pod):
            found = claim(state.snapshot, state.pod.namespace, name)
            if found is None:
                return unresolvable(no_claim(name))
            volume_name = found.spec.get("volumeName")
            if volume_name:
                volume = state.snapshot.get("persistentvolumes", volume_name)
                if volume is None:
                    return unresolvable(f'persistentvolume "{volume_name}" not found')
                places += _places(volume)
            elif problem := _why_unbound(state, found):
                return unresolvable(problem)
        state.data[self.name] = places
        return None if places else SKIP

    def filter(self, state: CycleState, node: NodeInfo) -> Status | None:
        labels = node.labels
        if not any(key in labels for key in LABELS):
            return None
        for key, values in state.data[self.name]:
            if labels.get(key, labels.get(CURRENT_LABELS.get(key, key))) not in values:
                return REJECTION
        return None


@remembered
def _places(volume: ObjectInfo) -> Places:
    """Values are separated by `__`. Labels with an empty one do not count."""
    places = [(key, [zone.strip() for zone in volume.labels[key].split("__")]) for key in LABELS if key in volume.labels]
    return tuple([(key, frozenset(zones)) for key, zones in places if all(zones)])


def _why_unbound(state: CycleState, claim: ObjectInfo) -> str | None:
    """The reason why a claim has no volume, unless its class waits for the pod."""
    name = class_name(claim)
    if not name:
        return "PersistentVolumeClaim had no pv name and storageClass name"
    storage_class = state.snapshot.get("storageclasses", name)
    if storage_class is None:
        return f'storageclass.storage.k8s.io "{name}" not found'
    return None if storage_class.object.get("volumeBindingMode") == LATE else "PersistentVolume had no name"
