"""NodeVolumeLimits: a node can attach only so many volumes of a driver (kube-scheduler, plugins/nodevolumelimits)."""

from collections import Counter

from kubeproof.impl.release import Behaviour, Release
from kubeproof.impl.scheduler.framework import (
    SKIP,
    Change,
    CycleState,
    NodeInfo,
    ObjectInfo,
    Plugin,
    PodInfo,
    Snapshot,
    Status,
    remembered,
    unresolvable,
    unschedulable,
)
from kubeproof.impl.scheduler.framework.infos import Object
from kubeproof.impl.scheduler.plugins.claims import all_claim_names, claim, claim_names, no_claim, storage_class
from kubeproof.impl.scheduler.plugins.csi_migration import MIGRATIONS, PORTWORX, Migration, find_migration, list_migrated_plugins

REJECTION = unschedulable("node(s) exceed max volume count")
Volume = tuple[str, str]
"""A driver and its name for a volume."""


class NodeVolumeLimits(Plugin):
    """The limits are in the CSINode. A volume counts once, however many pods use it."""

    name = "NodeVolumeLimits"

    def queueing_hint(self, pod: PodInfo, change: Change) -> bool:
        old, new = change.old, change.new
        match change.resource:
            case "csinodes" if new:
                before, after = _limits(old), _limits(new)
                return old is None or any(limit > before.get(driver, 0) for driver, limit in after.items())
            case "pods":
                return new is None and isinstance(old, PodInfo) and old.takes_room and _has_volumes(old)
            case "persistentvolumeclaims":
                return old is None and new is not None and new.namespace == pod.namespace and new.name in all_claim_names(pod)
            case "volumeattachments" if old and new is None:
                return bool(claim_names(pod)) or old.spec.get("attacher") in _list_inline_drivers(pod)
        return False

    def pre_filter(self, state: CycleState) -> Status | None:
        return None if _has_volumes(state.pod) else SKIP

    def filter(self, state: CycleState, node: NodeInfo) -> Status | None:
        pod, snapshot = state.pod, state.snapshot
        for name in all_claim_names(pod):
            if claim(snapshot, pod.namespace, name) is None:
                return unresolvable(f"looking up PVC {pod.namespace}/{name}: {no_claim(name)}")
        csi_node = snapshot.get("csinodes", node.name)
        limits = _limits(csi_node)
        if not limits:
            return None
        counted = _list_counted(csi_node, state.profile.release)
        there = set().union(*[_volumes(snapshot, other, counted) for other in node.pods])
        wanted = Counter([driver for driver, _ in _volumes(snapshot, pod, counted) - there])
        in_use = Counter([driver for driver, _ in there | _attached(snapshot, node.name)])
        return (
            REJECTION
            if any(in_use[driver] + count > limits.get(driver, in_use[driver] + count) for driver, count in wanted.items())
            else None
        )


def _has_volumes(pod: PodInfo) -> bool:
    return bool(all_claim_names(pod) or _list_inline_drivers(pod))


def _limits(csi_node: ObjectInfo | None) -> dict[str, int]:
    """The limit of each driver that has one."""
    drivers = (csi_node.spec.get("drivers") or ()) if csi_node else ()
    counts = {each["name"]: (each.get("allocatable") or {}).get("count") for each in drivers}
    return {name: count for name, count in counts.items() if count is not None}


def _list_counted(csi_node: ObjectInfo | None, release: Release) -> list[Migration]:
    """Return the in-tree plugins whose volumes count against the limits of their drivers (isCSIMigrationOn)."""
    has_portworx = release.has(Behaviour.PORTWORX_ALWAYS_COUNTED) or PORTWORX.plugin in list_migrated_plugins(csi_node)
    return [each for each in MIGRATIONS if each.id_field and (each is not PORTWORX or has_portworx)]


def _list_inline_drivers(pod: PodInfo) -> list[str]:
    return [migration.driver for volume in pod.spec.get("volumes") or () if (migration := find_migration(volume))]


def _volumes(snapshot: Snapshot, pod: PodInfo, counted: list[Migration]) -> set[Volume]:
    """The volumes of a pod that drivers attach to its node."""
    claims = [claim(snapshot, pod.namespace, name) for name in all_claim_names(pod)]
    volumes = [_of_claim(snapshot, each, counted) for each in claims if each]
    volumes += [_migrated(each, counted) for each in pod.spec.get("volumes") or ()]
    return {each for each in volumes if each}


def _of_claim(snapshot: Snapshot, claim: ObjectInfo, counted: list[Migration]) -> Volume | None:
    """The volume of a claim. One that is still to be made is known by the claim."""
    volume = snapshot.get("persistentvolumes", claim.spec.get("volumeName") or "")
    if volume:
        source = volume.spec.get("csi")
        return (source["driver"], source["volumeHandle"]) if source else _migrated(volume.spec, counted)
    found = storage_class(snapshot, claim)
    provisioner = found.object["provisioner"] if found else ""
    driver = next((each.driver for each in counted if each.plugin == provisioner), provisioner)
    return (driver, f"{claim.namespace}/{claim.name}") if driver else None


def _migrated(sources: Object, counted: list[Migration]) -> Volume | None:
    return next(((each.driver, each.read_handle(sources)) for each in counted if sources.get(each.source)), None)


def _attached(snapshot: Snapshot, node: str) -> set[Volume]:
    """The volumes that are attached to a node, also if no pod there uses them."""
    return _all_attached(snapshot).get(node, set())


@remembered
def _all_attached(snapshot: Snapshot) -> dict[str, set[Volume]]:
    attached: dict[str, set[Volume]] = {}
    for each in snapshot.all("volumeattachments"):
        volume = snapshot.get("persistentvolumes", (each.spec.get("source") or {}).get("persistentVolumeName") or "")
        if volume and volume.spec.get("csi"):
            attached.setdefault(each.spec["nodeName"], set()).add((each.spec["attacher"], volume.spec["csi"]["volumeHandle"]))
    return attached
