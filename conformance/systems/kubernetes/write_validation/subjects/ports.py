"""The host ports that kube-scheduler's cache may have lost, for snapshots.py.

The cache keeps a set of used ports for each node. When one of two pods with the same port leaves, that port is free until the
next write of the other (the bug `shared_ports_freed`). The reference computes the set from the pods, so a pod loses the port.
"""

from collections.abc import Iterable, Set
from copy import copy
from itertools import pairwise
from math import inf

from kubeproof.conformance.systems.kubernetes.write_validation.caches import Cache
from kubeproof.conformance.systems.kubernetes.write_validation.versions import Version
from kubeproof.impl.client.requests import PODS
from kubeproof.impl.client.view import Key, by_node
from kubeproof.impl.scheduler.framework import NodeInfo, PodInfo, Snapshot
from kubeproof.impl.scheduler.plugins.node_ports import HostPort, host_ports


def forget_shared_ports(snapshot: Snapshot, pod: PodInfo, view: Cache) -> Snapshot | None:
    """Return a snapshot without the lost ports that keep a pod from a node, or None if there are none."""
    changed = {}
    for name, node in snapshot.nodes.items():
        pods = tuple(_forget_ports(other, host_ports(pod), view) for other in node.pods)
        if any(new is not old for new, old in zip(pods, node.pods, strict=True)):
            changed[name] = NodeInfo(node.node, pods)
    if not changed:
        return None
    forgetful = copy(snapshot)
    forgetful.nodes = {**snapshot.nodes, **changed}
    forgetful.facts = {}
    return forgetful


def _forget_ports(holder: PodInfo, wanted: Iterable[HostPort], view: Cache) -> PodInfo:
    blocking = {own for own in host_ports(holder) if any(map(own.conflicts_with, wanted))}
    if not blocking or not _find_freed(holder, view) >= blocking:
        return holder
    spec = {**holder.spec}
    for kind in spec.keys() & {"containers", "initContainers"}:
        spec[kind] = [{**container, "ports": []} for container in spec[kind]]
    return PodInfo({**holder.object, "spec": spec})


def _find_freed(holder: PodInfo, view: Cache) -> Set[HostPort]:
    """Return the ports of the pods that have left the node of a pod since its last write that every cache has."""
    store = view.store
    recent = store.list_recent(PODS, Key(*holder.key), view.since, view.until)
    present = [version for version in recent if (info := _read_occupant(version, holder.node_name)) and info.uid == holder.uid]
    if not present:
        return set()
    last = present[-1]
    if last.began == -inf or not last.call.is_logged or last.call.method == "GET":
        view.note_lack("the logs lack the pods that may have shared a host port, which kube-scheduler then takes for free")
        return set()
    freed: set[HostPort] = set()
    for key in store.select_keys(PODS, by_node, holder.node_name, last.began, view.until):
        for before, after in pairwise(store.list_versions(PODS, key)):
            if key != holder.key and last.began < after.ended and after.began < view.until:
                leaving = _read_occupant(before, holder.node_name)
                if leaving and not _read_occupant(after, holder.node_name):
                    freed |= host_ports(leaving)
    return freed


def _read_occupant(version: Version, node: str) -> PodInfo | None:
    """Return a version of a pod if the scheduler counts it on a node."""
    pod = PodInfo(version.value) if version.value else None
    return pod if pod and pod.node_name == node and not pod.has_ended else None
