"""Where the attach-detach controller wants disks to be (volume/attachdetach: its desired state of the world, and the populator).

It looks at a pod only when that pod or one of its bound claims changes. If the node, the volume or the driver is not as needed
at that moment, the pod waits for a periodic pass.
"""

from collections.abc import Collection, Hashable, Iterable, Iterator
from typing import NamedTuple

from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.requests import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, Object
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.cloud.volumes import (
    CSI_DRIVERS,
    MANAGED,
    Placement,
    Volume,
    get_bound_name,
    list_claims,
    read_volume,
    requires_attachment,
)

STATUSES = ("initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses")


class Need(NamedTuple):
    """A pod, by its uid, needs a disk at its node."""

    pod: str
    placement: Placement
    volume: Volume
    is_traceable: bool = True
    """Whether the claim still leads to the disk. If it does not, the end of the pod leaves the need behind."""


class Desired(NamedTuple):
    """The desired state of the world."""

    nodes: frozenset[str] = frozenset()
    """The nodes whose disks it manages."""
    needs: frozenset[Need] = frozenset()
    handled: frozenset[tuple[str, str]] = frozenset()
    """The uid of each pod with its version, and with those of its bound claims. Any other version is an event."""

    def collect_placements(self) -> dict[Placement, Volume]:
        """Return where disks are needed."""
        return {need.placement: need.volume for need in self.needs}


def by_use_of_claims(pod: Object) -> Iterable[Hashable]:
    """Index under True the pods that have a node and a claim."""
    return (True,) if pod["spec"].get("nodeName") and list_claims(pod) else ()


def is_managed(node: Object) -> bool:
    """Whether a node asks the controller to attach its disks."""
    return MANAGED in (node["metadata"].get("annotations") or ())


def is_terminated(pod: Object) -> bool:
    """Whether a pod needs no volume any more. A deleted one that reports no containers needs none (IsPodTerminated)."""
    if pod["status"].get("phase") in ("Succeeded", "Failed"):
        return True
    states = [container.get("state") or {} for field in STATUSES for container in pod["status"].get(field) or ()]
    return "deletionTimestamp" in pod["metadata"] and all("terminated" in state or "waiting" in state for state in states)


def is_attachable(view: View, volume: Volume) -> bool:
    """Whether the driver of a volume attaches it."""
    return requires_attachment(view.get(CSI_DRIVERS, Key("", volume.driver)))


def find_volumes(view: View, pod: Object) -> dict[Placement, Volume]:
    """Return the attachable volumes that are bound to the claims of a pod (CreateVolumeSpec)."""
    volumes: dict[Placement, Volume] = {}
    for key, is_ephemeral in list_claims(pod).items():
        claim = view.get(PERSISTENT_VOLUME_CLAIMS, key)
        if claim is None or not get_bound_name(claim):
            continue
        if is_ephemeral and controller_of(claim) != pod["metadata"]["uid"]:
            continue
        bound = view.get(PERSISTENT_VOLUMES, Key("", get_bound_name(claim)))
        if bound is None or bound["spec"].get("claimRef", {}).get("uid") != claim["metadata"]["uid"]:
            continue
        if (volume := read_volume(bound)) and is_attachable(view, volume):
            volumes.setdefault(Placement(volume.unique_name, pod["spec"]["nodeName"]), volume)
    return volumes


def follow_nodes(view: View, desired: Desired, deleted: Collection[str]) -> Desired:
    """Manage the nodes that ask for it. One that is deleted while a pod needs a disk there stays managed (DeleteNode)."""
    released = {*deleted} - {need.placement.node for need in desired.needs}
    annotated = {node["metadata"]["name"] for node in view.all(NODES) if is_managed(node)}
    return desired._replace(nodes=(desired.nodes - released) | annotated)


def follow_pods(view: View, desired: Desired) -> Desired:
    """Add the needs of the pods that have had an event, and remove those of the pods that have ended (ProcessPodVolumes)."""
    pods = _collect_active_pods(view)
    volumes = {uid: find_volumes(view, pod) for uid, pod in pods.items()}
    needs = {need._replace(is_traceable=need.placement in volumes[need.pod]) for need in desired.needs if need.pod in pods}
    needs |= {need for need in desired.needs if need.pod not in pods and not need.is_traceable}
    versions = frozenset((uid, version) for uid, pod in pods.items() for version in _iter_versions(view, pod))
    placements = {need.placement: need.volume for need in needs}
    for uid in sorted({uid for uid, _ in versions - desired.handled}):
        for placement, volume in volumes[uid].items():
            if placement.node in desired.nodes:
                # A disk keeps the modes and the name that its volume had when the first pod on this node needed it.
                needs.add(Need(uid, placement, placements.setdefault(placement, volume)))
    return Desired(desired.nodes, frozenset(needs), versions)


def remove_obsolete_needs(view: View, desired: Desired) -> Desired:
    """Remove the needs whose pod has ended, or whose driver attaches no volumes any more (findAndRemoveDeletedPods)."""
    pods = _collect_active_pods(view)
    needs = [need for need in desired.needs if need.pod in pods and is_attachable(view, need.volume)]
    return desired._replace(needs=frozenset(needs))


def _collect_active_pods(view: View) -> dict[str, Object]:
    return {pod["metadata"]["uid"]: pod for pod in view.select(PODS, by_use_of_claims, True) if not is_terminated(pod)}


def _iter_versions(view: View, pod: Object) -> Iterator[str]:
    yield pod["metadata"]["resourceVersion"]
    for key in list_claims(pod):
        claim = view.get(PERSISTENT_VOLUME_CLAIMS, key)
        if claim and get_bound_name(claim):
            yield claim["metadata"]["resourceVersion"]
