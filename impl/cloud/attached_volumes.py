"""A node's `status.volumesAttached`, which tells its kubelet what it may mount (kube-controller-manager, volume/attachdetach).

The kubelets of the reference need no such list, so this only explains recorded writes.
"""

from __future__ import annotations

from collections.abc import Callable

from kubeproof.impl.client.conditions import has_condition
from kubeproof.impl.client.controller import Work, sent_unless_gone
from kubeproof.impl.client.requests import NODES, PERSISTENT_VOLUMES, Object, patch_by_name
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.cloud.taints import has_taint
from kubeproof.impl.cloud.volumes import ATTACHMENTS, OUT_OF_SERVICE, by_place, find_disk, find_needed, get_volume_name


def report_volumes(view: View, name: str, is_due: Callable[[str], bool]) -> Work:
    """List the volumes that have been attached to a node, and drop those that are about to be detached.

    Each volume has an operation of its own, so only the entries change that are due. The time for unmounting is taken to be over.
    """
    node = view.get(NODES, Key("", name))
    if node is None:
        return
    listed = {entry["name"]: entry for entry in node["status"].get("volumesAttached") or ()}
    attached = {_name_attached(view, each) for each in view.select(ATTACHMENTS, by_place, name) if each["status"].get("attached")}
    held = {_name_volume(volume) for volume in find_needed(view, name).values()}
    if has_condition(node, "Ready") and not has_taint(node, OUT_OF_SERVICE):
        held.update(node["status"].get("volumesInUse") or ())
    kept = [entry for volume, entry in listed.items() if not is_due(volume) or volume in attached & held]
    added = [{"name": volume, "devicePath": ""} for volume in sorted(attached - {"", *listed}) if is_due(volume)]
    entries = [*kept, *added]
    change = {} if entries == [*listed.values()] else {"status": {"volumesAttached": entries or None}}
    yield from sent_unless_gone(patch_by_name(f"{NODES.path('', name)}/status", change))


def _name_attached(view: View, attachment: Object) -> str:
    if inline := attachment["spec"]["source"].get("inlineVolumeSpec"):
        return _name_volume({"spec": inline})
    volume = view.get(PERSISTENT_VOLUMES, Key("", get_volume_name(attachment)))
    return _name_volume(volume) if volume else ""


def _name_volume(volume: Object) -> str:
    """Return the name of a volume in the status of nodes, or "" if it is no disk (GetUniqueVolumeName)."""
    disk = find_disk(volume)
    return f"kubernetes.io/csi/{disk['driver']}^{disk['volumeHandle']}" if disk else ""
