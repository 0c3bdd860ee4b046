"""NodePorts: a port of a node belongs to one pod."""

from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.impl.client.requests import Object
from kubeproof.impl.release import Behaviour
from kubeproof.impl.scheduler.framework import (
    SKIP,
    Change,
    CycleState,
    NodeInfo,
    Plugin,
    PodInfo,
    Status,
    remembered,
    unschedulable,
)

REJECTION = unschedulable("node(s) didn't have free ports for the requested pod ports")
EVERY_ADDRESS = "0.0.0.0"


class HostPort(NamedTuple):
    """A port of a node. Other addresses have other ports, and those of IPv6 are not among `EVERY_ADDRESS`."""

    protocol: str
    number: int
    address: str

    def conflicts_with(self, other: HostPort) -> bool:
        """Whether only one of the two can be open."""
        return self[:2] == other[:2] and (self.address == other.address or EVERY_ADDRESS in (self.address, other.address))


class NodePorts(Plugin):
    """Ports of containers and sidecars with a `hostPort`."""

    name = "NodePorts"

    def queueing_hint(self, pod: PodInfo, change: Change) -> bool:
        if change.resource == "nodes":
            return change.old is None
        gone = change.old if change.resource == "pods" and change.new is None else None
        return isinstance(gone, PodInfo) and gone.takes_room and _have_conflict(host_ports(pod), host_ports(gone))

    def pre_filter(self, state: CycleState) -> Status | None:
        return None if host_ports(state.pod) else SKIP

    def filter(self, state: CycleState, node: NodeInfo) -> Status | None:
        wanted = host_ports(state.pod)
        used = state.data.get(self.name, _used_ports(node))
        if not state.profile.release.has(Behaviour.SIDECAR_HOST_PORTS_COUNTED):
            wanted = _collect_ports(state.pod.spec["containers"])
            used &= _collect_ports(container for pod in node.pods for container in pod.spec["containers"])
        return REJECTION if _have_conflict(wanted, used) else None

    def add_pod(self, state: CycleState, other: PodInfo, node: NodeInfo) -> None:
        if state.profile.bugs.shared_ports_freed:
            state.data[self.name] = state.data.get(self.name, _used_ports(node)) | host_ports(other)

    def remove_pod(self, state: CycleState, other: PodInfo, node: NodeInfo) -> None:
        if state.profile.bugs.shared_ports_freed:
            state.data[self.name] = state.data.get(self.name, _used_ports(node)) - host_ports(other)


def has_free_ports(pod: PodInfo, node: NodeInfo) -> bool:
    """Whether a node can open the ports that a pod needs."""
    return not _have_conflict(host_ports(pod), _used_ports(node))


@remembered
def host_ports(pod: PodInfo) -> frozenset[HostPort]:
    """The ports of its node that a pod opens."""
    sidecars = [each for each in pod.spec.get("initContainers") or () if each.get("restartPolicy") == "Always"]
    return _collect_ports([*sidecars, *pod.spec.get("containers", ())])


def _collect_ports(containers: Iterable[Object]) -> frozenset[HostPort]:
    ports = [port for container in containers for port in container.get("ports") or ()]
    return frozenset(
        [
            HostPort(port.get("protocol") or "TCP", port["hostPort"], port.get("hostIP") or EVERY_ADDRESS)
            for port in ports
            if port.get("hostPort")
        ]
    )


@remembered
def _used_ports(node: NodeInfo) -> frozenset[HostPort]:
    return frozenset().union(*map(host_ports, node.pods))


def _have_conflict(first: frozenset[HostPort], second: frozenset[HostPort]) -> bool:
    return any(one.conflicts_with(other) for one in first for other in second)
