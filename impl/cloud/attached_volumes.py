"""Where the attach-detach controller believes disks to be (volume/attachdetach: actual state of the world, statusupdater).

It reads the nodes and the VolumeAttachments when it starts. From then on it trusts the results of its own operations, and tells
each kubelet by `status.volumesAttached` what it may mount.
"""

from collections.abc import Collection, Generator
from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Work
from kubeproof.impl.client.requests import NODES, PERSISTENT_VOLUMES, PODS, Object, get, patch_by_name
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.cloud.desired_volumes import by_use_of_claims, find_volumes, is_attachable
from kubeproof.impl.cloud.volumes import ATTACHMENTS, CSI_PREFIX, Placement, Volume, get_volume_name, read_volume


class Belief(NamedTuple):
    """What the controller knows of a disk that may be attached to a node."""

    is_certain: bool
    """It is not after a failed operation, or if a start has found only the VolumeAttachment."""
    is_listed: bool
    """Whether the status of the node is to list it."""
    seems_mounted: bool = True
    """A new attachment counts as mounted until its node changes in any way, whatever that has reported before (AddVolumeNode)."""
    unneeded_since: float | None = None


class ActualState(NamedTuple):
    """The actual state of the world between two steps."""

    beliefs: frozenset[tuple[Placement, Belief]] = frozenset()
    volumes: frozenset[Volume] = frozenset()
    outdated: frozenset[str] = frozenset()


class Actual:
    """The actual state of the world during a step."""

    def __init__(self, view: View, state: ActualState) -> None:
        self.beliefs = dict(state.beliefs)
        self.volumes = {volume.unique_name: volume for volume in state.volumes}
        """The volume of each disk. It is unknown for a disk that a start has found only in the status of a node."""
        self.outdated = {*state.outdated}
        """The nodes whose status must be written."""
        self._view = view

    def export(self) -> ActualState:
        """Return the state for the next step."""
        volumes = [self.volumes[disk] for disk, _ in self.beliefs if disk in self.volumes]
        return ActualState(frozenset(self.beliefs.items()), frozenset(volumes), frozenset(self.outdated))

    def populate(self) -> None:
        """Believe what the nodes list, and be uncertain of all other attachments (populateActualStateOfWorld)."""
        for node in self._view.all(NODES):
            for disk in list_attached_disks(node):
                self.mark_attached(Placement(disk, node["metadata"]["name"]), None)
        self.trust_reports({placement.node for placement in self.beliefs})
        for attachment in self._view.all(ATTACHMENTS):
            volume = read_volume(self._view.get(PERSISTENT_VOLUMES, Key("", get_volume_name(attachment))))
            if volume and is_attachable(self._view, volume):
                placement = Placement(volume.unique_name, attachment["spec"]["nodeName"])
                if placement not in self.beliefs:
                    self.mark_uncertain(placement, volume)
        for pod in self._view.select(PODS, by_use_of_claims, True):
            for placement, volume in find_volumes(self._view, pod).items():
                if self.is_certain(placement):
                    self.volumes[placement.disk] = volume

    def trust_reports(self, nodes: Collection[str]) -> None:
        """Let only `volumesInUse` say which disks these nodes have mounted."""
        for placement, belief in self.beliefs.items():
            if placement.node in nodes:
                self.beliefs[placement] = belief._replace(seems_mounted=False)

    def is_certain(self, placement: Placement) -> bool:
        """Whether a disk is known to be attached to a node."""
        return placement in self.beliefs and self.beliefs[placement].is_certain

    def has_certain_node(self, disk: str) -> bool:
        """Whether a disk is known to be attached to any node (GetNodesForAttachedVolume).

        An uncertain attachment does not count, so a volume for one node can get two (findings/volume-on-two-nodes.md).
        """
        return any(belief.is_certain for placement, belief in self.beliefs.items() if placement.disk == disk)

    def mark_attached(self, placement: Placement, volume: Volume | None) -> None:
        """Take note that a disk is attached, and list it."""
        self.mark_uncertain(placement, volume)
        self.beliefs[placement] = self.beliefs[placement]._replace(is_certain=True)
        self.set_listed(placement, is_listed=True)

    def mark_uncertain(self, placement: Placement, volume: Volume | None) -> None:
        """Take note that a disk may be attached."""
        self.beliefs[placement] = self.beliefs.get(placement, Belief(False, False))._replace(is_certain=False)
        if volume:
            self.volumes[placement.disk] = volume

    def mark_detached(self, placement: Placement) -> None:
        """Forget an attachment."""
        if placement in self.beliefs:
            self.set_listed(placement, is_listed=False)
            del self.beliefs[placement]

    def set_listed(self, placement: Placement, *, is_listed: bool) -> None:
        """Decide whether the next status of a node lists a disk."""
        if self.beliefs[placement].is_listed != is_listed:
            self.beliefs[placement] = self.beliefs[placement]._replace(is_listed=is_listed)
            self.outdated.add(placement.node)

    def list_unconfirmed(self) -> list[Placement]:
        """Return the certain attachments that the cache does not show as attached."""
        unconfirmed = []
        for placement in sorted(self.beliefs):
            volume = self.volumes.get(placement.disk)
            is_verified = self.is_certain(placement) and volume and is_attachable(self._view, volume)
            if is_verified and not is_attached(self._view.get(ATTACHMENTS, Key("", placement.attachment_name))):
                unconfirmed.append(placement)
        return unconfirmed

    def verify(self) -> Work:
        """Forget the attachments that the driver does not confirm, also if the request fails (VerifyVolumesAreAttached)."""
        for placement in self.list_unconfirmed():
            response = yield get(ATTACHMENTS.path("", placement.attachment_name))
            if response.code >= 400 or not is_attached(response.body):
                self.mark_detached(placement)

    def report(self, name: str) -> Generator[Request, Response, bool]:
        """Write the status of a node if it is outdated. Returns False if that has failed, and must be tried again."""
        node = self._view.get(NODES, Key("", name))
        if node and name in self.outdated:
            disks = [placement.disk for placement, belief in self.beliefs.items() if placement.node == name and belief.is_listed]
            response = yield make_status_patch(node, disks)
            if response.code >= 400 and response.code != 404:
                return False
        self.outdated.discard(name)
        return True


def is_attached(attachment: Object | None) -> bool:
    """Whether a VolumeAttachment exists, and its driver has confirmed it."""
    return attachment is not None and bool(attachment["status"].get("attached"))


def list_attached_disks(node: Object) -> list[str]:
    """Return the CSI volumes that the status of a node lists."""
    return [entry["name"] for entry in node["status"].get("volumesAttached") or () if entry["name"].startswith(CSI_PREFIX)]


def make_status_patch(node: Object, disks: Collection[str]) -> Request:
    """Return the patch from the cached status of a node to one with these CSI volumes. It is sent even if it is empty."""
    cached = node["status"].get("volumesAttached") or []
    entries = [entry for entry in cached if entry["name"] in disks or not entry["name"].startswith(CSI_PREFIX)]
    entries = [entry for entry in entries if entry["name"]]  # The actual state refuses a volume without a name (AddVolumeNode).
    entries += [{"name": disk, "devicePath": ""} for disk in sorted({*disks} - {*list_attached_disks(node)})]
    change = {} if entries == cached else {"status": {"volumesAttached": entries or None}}
    return patch_by_name(f"{NODES.path('', node['metadata']['name'])}/status", change)
