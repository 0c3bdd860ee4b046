"""A kubelet reports in `status.volumesInUse` the disks of its pods, so that they are not detached (pkg/kubelet/volumemanager).

A disk is in use from the admission of its pod until the containers have exited, even if the pod was deleted by force.
"""

from collections.abc import Generator
from contextlib import suppress

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Failed, Work, sent, sent_unless_gone
from kubeproof.impl.client.requests import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, get, patch_by_name
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.cloud.volumes import CSI_DRIVERS, get_bound_name, list_claims, read_volume, requires_attachment
from kubeproof.impl.node.machine import Machine


def sync_mounts(machine: Machine, view: View) -> Work:
    """Mount the claims of the admitted pods, unmount all others, and report that. What fails is tried at the next heartbeat."""
    reported = _list_disks(machine)
    claims = [(uid, claim) for uid, pod in machine.admitted.items() for claim in list_claims(pod.object)]
    mounts = {key: machine.mounts[key] for key in claims if key in machine.mounts}
    for uid, claim in claims:
        if (uid, claim) not in mounts:
            with suppress(Failed):
                mounts[uid, claim] = yield from _find_disk(claim)
    machine.mounts = mounts
    disks = _list_disks(machine)
    node = view.get(NODES, Key("", machine.name))
    # The cache may lack the last report, so a change is reported even if it leads back to what is cached.
    if node and not disks == reported == node["status"].get("volumesInUse", []):
        yield patch_by_name(f"{NODES.path('', machine.name)}/status", {"status": {"volumesInUse": disks or None}})


def _list_disks(machine: Machine) -> list[str]:
    return sorted({*machine.mounts.values()} - {""})


def _find_disk(claim: Key) -> Generator[Request, Response, str]:
    """Return the unique name of a claim's disk, or "" if its volume needs no attachment. Raises Failed."""
    name = get_bound_name((yield from sent(get(PERSISTENT_VOLUME_CLAIMS.path(*claim)))))
    if not name:
        raise Failed(f"the claim {claim.name} is not bound")
    volume = read_volume((yield from sent(get(PERSISTENT_VOLUMES.path("", name)))))
    if volume and requires_attachment((yield from sent_unless_gone(get(CSI_DRIVERS.path("", volume.driver))))):
        return volume.unique_name
    return ""
