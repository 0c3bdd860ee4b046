"""The work of a cluster's operators: restoring etcd, upgrading masters, and the machines in the cloud."""

from dataclasses import replace

from kubeproof.impl.cloud import Behaviour
from kubeproof.impl.cloud.resources import put, without
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.components import instance
from kubeproof.impl.control_plane.etcd import EtcdProcess
from kubeproof.impl.control_plane.machine import Machine
from kubeproof.impl.etcd import backup
from kubeproof.impl.node.machine import Machine as NodeMachine
from kubeproof.impl.store.versions import Version

BUMP = 1000
"""Revisions that a restored store leaves out: more than the old one may have had since the backup."""
OLD, NEW = Version.V3_5, Version.V3_6
"""The versions of etcd before and after an upgrade."""


def restore_etcd(cluster: Cluster) -> bool:
    """Replace all members of etcd by new ones, which begin with a backup of the newest state. Returns False if one is down.

    With revisions left out and marked as compacted, API servers and their clients notice that they have to begin again.
    """
    members = [each.member for each in cluster.etcd if each.member]
    if len(members) < len(cluster.etcd):
        return False
    newest = max(members, key=lambda member: member.server.kv.store.revision)
    snapshot = backup.save(newest.server.kv.backend)
    urls = {each.name: (f"https://{each.name}:2380",) for each in cluster.etcd}
    token = f"etcd-cluster-{newest.server.kv.store.revision}"
    for each in cluster.etcd:
        each.crash()
        restored = backup.restore(snapshot, each.name, urls, token, bump_revision=BUMP, mark_compacted=True)
        each.id, each.disk = restored.member_id, restored.disk
    for each in cluster.etcd:
        each.start()
    return True


def upgrade(cluster: Cluster, machine: Machine, version: Version = NEW) -> None:
    """Let the member of etcd on a machine start with another version."""
    for each in cluster.etcd:
        if each.machine is machine:
            _set_version(each, version)


def _set_version(member: EtcdProcess, version: Version) -> None:
    server = member.options.server
    member.options = replace(member.options, server=replace(server, store=replace(server.store, version=version)))


def shut_down(cluster: Cluster, node: str, *, is_down: bool) -> None:
    """Stop the instance of a node in the cloud, or start it."""
    instances = cluster.cloud.state.resources.instances
    changed = tuple(each._replace(is_shut_down=is_down) if each.name == node else each for each in instances)
    cluster.cloud.set(cluster.masters[0].now, instances=changed)


def delete_instance(cluster: Cluster, node: str) -> None:
    """Delete the machine of a node in the cloud."""
    cluster.cloud.set(cluster.masters[0].now, instances=without(cluster.cloud.state.resources.instances, node))


def create_instance(cluster: Cluster, node: NodeMachine, provider_id: str = "") -> None:
    """Create the machine of a node in the cloud, with an id of its own if one is given."""
    new = instance(node)
    new = new._replace(provider_id=provider_id or new.provider_id)
    cluster.cloud.set(cluster.masters[0].now, instances=put(cluster.cloud.state.resources.instances, new))


def turn_off(cluster: Cluster, machine: Machine) -> None:
    """Turn a machine off. All of its processes end."""
    machine.is_up = False
    for process in cluster.connections.on(machine):
        process.crash()


def turn_on(cluster: Cluster, machine: Machine) -> None:
    """Turn a machine on, unless it is lost. Its processes start."""
    machine.is_up = not machine.is_lost
    for process in cluster.connections.on(machine):
        process.start()


def set_clock(cluster: Cluster, machine: Machine, ahead_s: float) -> None:
    """Set the wall clock of a machine wrong. A node whose clock goes back seems silent: only a later `renewTime` counts."""
    machine.ahead_s = ahead_s
    if not cluster.options.has_short_timeouts:
        for node in cluster.nodes:
            if node.name == machine.name:
                node.clock_s = ahead_s


def change_cloud(cluster: Cluster, behaviour: Behaviour) -> None:
    """Let the cloud answer in another way."""
    cluster.cloud.set(cluster.masters[0].now, behaviour)
